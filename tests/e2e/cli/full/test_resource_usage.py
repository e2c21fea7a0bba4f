"""Large inventories and long loops stay within CPU and memory bounds."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

from tests.support.command import ROOT, environment

# Ten times the targets, in the CPU time of the short list with its start. Measured: 4 and 110 MB.
LIST_CPU_FACTOR, LIST_MB = 7, 200
# Ten times the items, in the CPU time of the small loop with its start. Measured: 4 and 40 MB.
LOOP_CPU_FACTOR, LOOP_MB = 7, 200

PLUGIN = """\
#!{python}
import sys
sys.path.insert(0, {sdk!r})
from preflight_sdk import ApplyResult, CheckResult, serve

class Noop:
    name = "noop"
    version = "1.0.0"

    def check(self, ctx, args, handle):
        return CheckResult(args["n"] % 2 == 0)

    def apply(self, ctx, args, handle):
        return ApplyResult("done")

serve(Noop())
"""


# A child inherits its parent's peak RSS, so a small intermediate process does the measuring.
MEASURE = """\
import json, resource, subprocess, sys
with open("out", "wb") as out:
    code = subprocess.call(sys.argv[1:], stdout=out)
used = resource.getrusage(resource.RUSAGE_CHILDREN)
print(json.dumps([code, used.ru_utime + used.ru_stime, used.ru_maxrss / 1024]))
"""


class Usage(NamedTuple):
    """The result and resource usage of a command and its children."""

    code: int
    out: bytes
    cpu_s: float
    peak_mb: float


def measure(folder: Path, *args: str) -> Usage:
    """Run a command and measure its resource usage."""
    argv = [sys.executable, "-c", MEASURE, sys.executable, "-m", "preflight_tui", "--no-ui"]
    result = subprocess.run(
        [*argv, *args], cwd=folder, env=environment(folder), capture_output=True, check=True
    )
    code, cpu_s, peak_mb = json.loads(result.stdout)
    return Usage(code, (folder / "out").read_bytes(), cpu_s, peak_mb)


def list_targets(folder: Path, targets: int) -> Usage:
    lines = [
        f"    - {{name: web-{n:05}, address: 10.0.{n // 250}.{n % 250 + 1}, username: ops, "
        f"groups: [web], vars: {{n: {n}}}, jump: gate}}"
        for n in range(targets)
    ]
    head = "inventory:\n  groups: {web: {}}\n  hosts:\n    - {name: gate, address: gate.example}\n"
    (folder / "preflight.yml").write_text(head + "\n".join(lines) + "\n", encoding="utf-8")
    return measure(folder, "inventory", "list")


def test_lists_ten_thousand_targets(tmp_path: Path) -> None:
    result, small = list_targets(tmp_path, 10_000), list_targets(tmp_path, 1_000)
    assert result.code == 0
    assert result.out.count(b"\n") == 10_002
    assert result.cpu_s < LIST_CPU_FACTOR * small.cpu_s
    assert result.peak_mb < LIST_MB


def apply_loop(folder: Path, items: int) -> Usage:
    plugin = folder / "plugins" / "preflight-plugin-noop"
    plugin.parent.mkdir(parents=True)
    plugin.write_text(PLUGIN.format(python=sys.executable, sdk=str(ROOT / "plugins")))
    plugin.chmod(0o755)
    task = {
        "name": "Loop",
        "for_each": f"{{{{ range({items}) | list }}}}",
        "module": "noop",
        "params": {"n": "{{ item }}"},
    }
    (folder / "site.yml").write_text(json.dumps({"tasks": [task]}), encoding="utf-8")
    (folder / "preflight.yml").write_text("{}")
    return measure(
        folder,
        "apply",
        "site.yml",
        "--output",
        "json",
        "--plugin-dir-only",
        "--plugin-dir",
        "plugins",
    )


def test_applies_ten_thousand_items(tmp_path: Path) -> None:
    result, small = apply_loop(tmp_path / "large", 10_000), apply_loop(tmp_path / "small", 1_000)
    events = [json.loads(line) for line in result.out.splitlines()]
    (finished,) = (event for event in events if event["type"] == "task_finished")
    assert (result.code, finished["status"]) == (0, "changed")
    assert finished["message"] == "5000 changed, 5000 ok"
    assert result.cpu_s < LOOP_CPU_FACTOR * small.cpu_s
    assert result.peak_mb < LOOP_MB
