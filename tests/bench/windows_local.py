"""Benchmark satisfied local tasks in Wine, beside one PowerShell process per task.

Usage: ``python -m tests.bench.windows_local [SAMPLES]``. It needs the Wine lab. Our time is
reported for the run, which includes the start of PowerShell, and for the whole command, which adds
the start of Python. The peer runs only the module's check script; it is timed SAMPLES times
(default 15), and scaled to the number of tasks.
"""

import json
import statistics
import sys
import tempfile
import time
from pathlib import Path

from preflight.modules.windows.support.scripted import script
from tests.support.wine import windows_path, wine_prefix

TASKS = 100


def time_preflight(wine):
    start = time.perf_counter()
    result = wine.preflight("apply", "site.yml", "--output", "json")
    finished = json.loads(result.stdout.splitlines()[-1])
    assert finished["tasks"]["ok"] == TASKS, result.stdout
    return time.perf_counter() - start, finished["elapsed_ms"] / 1000


def time_one_process(wine):
    path = wine.drive_c / "check.ps1"
    path.write_text(script("directory-check").text)
    command = (
        "function Send-PreflightResult { ConvertTo-Json $args[0] -Compress }; "
        f"& '{windows_path(path)}' @{{ path = 'C:\\folder0'; grants = @() }}"
    )
    start = time.perf_counter()
    result = wine.run(wine.pwsh_exe, "-NoProfile", "-ExecutionPolicy", "Bypass", "-c", command)
    assert json.loads(result.stdout)["kind"] == "directory"
    return time.perf_counter() - start


def main(samples=15):
    with tempfile.TemporaryDirectory() as folder, wine_prefix(Path(folder, "prefix")) as wine:
        names = [f"folder{number}" for number in range(TASKS)]
        for name in names:
            (wine.drive_c / name).mkdir()
        tasks = [{"name": name, "directory": {"path": f"C:\\{name}"}} for name in names]
        inventory = {"hosts": [{"name": "here", "transport": "local"}]}
        (wine.drive_c / "preflight.yml").write_text(json.dumps({"inventory": inventory}))
        (wine.drive_c / "site.yml").write_text(json.dumps({"tasks": tasks}))
        time_preflight(wine)  # fills the caches of Python and PowerShell
        command, run = statistics.median_low(time_preflight(wine) for _ in range(3))
        peer = TASKS * statistics.median(time_one_process(wine) for _ in range(samples))
    print(f"{TASKS} satisfied tasks, one PowerShell process per task: {peer:.0f} s")
    for label, seconds in (("run", run), ("whole command", command)):
        print(f"preflight, {label}: {seconds:.1f} s, {peer / seconds:.0f} times faster")


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
