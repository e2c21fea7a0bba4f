"""The command line as a Windows program in Wine, with local and WinRM targets."""

import json
import re
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.support.lock_probe import LOCKS_BETWEEN_PROCESSES
from tests.support.waiting import wait_until
from tests.support.windows.machine import count_sleeping
from tests.support.windows.targets import write_project
from tests.support.windows.timeouts import SET_LONG_TIMEOUTS
from tests.support.wine import HEADLESS_ARGS, TIMEOUT_S, terminal, windows_path
from tests.support.wine import wine as wine

pytestmark = pytest.mark.xdist_group("wine-controller")


@pytest.fixture(autouse=True)
def leaves_nothing_behind(wine):
    yield
    wait_until(lambda: not wine.processes(), lambda: f"still running: {wine.processes()}")
    assert not list(wine.drive_c.glob("users/**/Temp/preflight-*/journal"))


PRIVATE_DIRECTORIES = r"""
import json, os, sys
from pathlib import Path
from preflight.system.paths import make_private_directory

calls = []

def record(event, args):
    if event == "os.mkdir" and str(args[0]).endswith("private"):
        calls[-1].append(oct(args[1]))
    elif event == "subprocess.Popen":
        calls[-1].append(args[1].replace(os.getlogin(), "ME").lower())

sys.addaudithook(record)
for path in (Path.home() / "private", Path("C:/private"), Path("C:/private")):
    calls.append([])
    make_private_directory(path)
    assert path.is_dir()
print(json.dumps(calls))
"""

# Runs Python, and interrupts it at the first task output with the given text after a file appears.
INTERRUPT = """
import os, signal, subprocess, sys
action, text, ready_file, *args = sys.argv[1:]
argv = [sys.executable, *args, "--output", "json"]
run = subprocess.Popen(argv, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)
signal.signal(signal.SIGINT, signal.SIG_IGN)
for line in run.stdout:
    sys.stdout.buffer.write(line)
    if action and b'"task_output"' in line and text.encode() in line and os.path.exists(ready_file):
        run.kill() if action == "kill" else os.kill(0, signal.CTRL_C_EVENT)
        action = None
sys.exit(run.wait())
"""
# Runs Python with the token that UAC gives an administrator who has not elevated.
UNELEVATED = """
import ctypes, subprocess, sys
from ctypes import byref, c_void_p
process, token, limited = c_void_p(-1), c_void_p(), c_void_p()
administrators = (c_void_p * 2)()
api = ctypes.windll.advapi32
assert api.ConvertStringSidToSidW("S-1-5-32-544", administrators)
assert api.OpenProcessToken(process, 0xF01FF, byref(token))
assert api.CreateRestrictedToken(token, 0, 1, administrators, 0, None, 0, None, byref(limited))
line = subprocess.list2cmdline([sys.executable, *sys.argv[1:]])
startup, child, code = (c_void_p * 13)(104), (c_void_p * 3)(), ctypes.c_ulong()
assert api.CreateProcessAsUserW(limited, None, line, None, None, 1, 0, None, None, startup, child)
ctypes.windll.kernel32.WaitForSingleObject(child[0], -1)
ctypes.windll.kernel32.GetExitCodeProcess(child[0], byref(code))
sys.exit(code.value)
"""
# Cancels a module script that waits for a program, then prints how many console hosts were lost.
CANCEL_CALL = """
import asyncio
from preflight.interfaces.target import Script
from preflight.targets.windows.local import LocalWindowsTarget
hosts = Script(name="hosts", text="Send-PreflightResult @{ ids = @((Get-Process conhost).Id) }")
block = Script(name="block", text='''
    $child = [Diagnostics.Process]::Start('pwsh.exe', '-NoProfile -Command Start-Sleep 300')
    'started'; $child.WaitForExit()''')
async def main():
    async with LocalWindowsTarget("here") as target:
        before = await target.call(hosts, {})
        call = asyncio.create_task(target.call(
            block, {}, on_line=lambda *_: call.cancel(), on_kill=lambda report: print(report.how)))
        await asyncio.wait([call])
        print(len(set(before["ids"]) - set((await target.call(hosts, {}))["ids"])))
asyncio.run(main())
"""


def events(result, kind):
    return [event for event in map(json.loads, result.stdout.splitlines()) if event["type"] == kind]


def interrupt_probes(wine, are_sleeping, *args, cwd=None):
    """Run the command line, and press Ctrl-C once its ``slow_probe`` tasks are sleeping."""
    ready = wine.drive_c / "ready"
    ready.unlink(missing_ok=True)
    argv = ["-c", INTERRUPT, "ctrl-c", "probing: ", windows_path(ready), *HEADLESS_ARGS, *args]
    with ThreadPoolExecutor() as pool:
        run = pool.submit(wine.python, *argv, cwd=cwd)
        wait_until(lambda: run.done() or are_sleeping(), timeout_s=TIMEOUT_S, poll_s=0.5)
        ready.touch()
        return run.result()


def write_local_project(folder, *tasks):
    inventory = {"hosts": [{"name": "here", "transport": "local"}]}
    (folder / "preflight.yml").write_text(json.dumps({"inventory": inventory}))
    (folder / "site.yml").write_text(json.dumps({"tasks": tasks}))
    return "apply", "site.yml"


@pytest.mark.timeout(3 * TIMEOUT_S)
def test_demo_converges_in_the_console_and_cancels_headless(wine):
    argv = ["wine", wine.python_exe, "-m", "preflight_tui", "demo", "--concurrency", "3"]
    with terminal() as (tty, screen, press):
        streams = {"stdin": tty, "stdout": tty, "stderr": tty}
        console = subprocess.Popen(
            argv, cwd=wine.drive_c, env=wine.env | wine.python_env, **streams
        )

        try:
            # Wine's console does not interpret escape sequences, and wraps lines in between them.
            wait_until(
                lambda: b"FINISHED" in re.sub(rb"\x1b\[[?\d;]*\w|\s", b"", bytes(screen)),
                lambda: repr(screen[-2000:]),
                timeout_s=TIMEOUT_S,
                poll_s=0.5,
            )
            press(b"q")
            assert console.wait(TIMEOUT_S) == 0
        finally:
            console.kill()
            console.wait()

    assert len(list(wine.drive_c.glob("users/**/kiosks/*/slides/*.txt"))) == 12

    second = wine.preflight("demo", "--output", "json")
    assert second.returncode == 0, second.stdout
    assert {event["status"] for event in events(second, "task_finished")} == {"ok", "skipped"}

    def all_kiosks_sleep():
        return count_sleeping(process.pid for process in wine.processes()) == 3

    cancelled = interrupt_probes(wine, all_kiosks_sleep, "demo", "--probe", "600")
    assert cancelled.returncode == 130, cancelled.stdout
    stops = events(cancelled, "target_op_cancelled")
    assert len(stops) == 3
    assert all(stop["how"] != "unconfirmed" and not stop.get("survivors") for stop in stops)


def test_killing_the_engine_ends_the_running_task(wine, tmp_path):
    task = {"name": "Sleep", "powershell": {"script": "'asleep'; Start-Sleep 300"}}
    args = write_local_project(tmp_path, task)
    result = wine.python(
        "-c", INTERRUPT, "kill", "asleep", ".", *HEADLESS_ARGS, *args, cwd=tmp_path
    )
    assert "asleep" in str(events(result, "task_output"))
    assert not events(result, "task_finished")


def test_a_forced_cancel_spares_the_console_of_the_agent(wine):
    result = wine.python("-c", SET_LONG_TIMEOUTS + CANCEL_CALL)
    assert result.stdout.split() == ["SIGKILL", "0"], result.stderr


def test_tasks_that_need_elevation_are_refused_before_any_change(wine, tmp_path):
    registry = {"path": "{{ item }}\\Software\\Exhibit", "values": {"OS": "{{ facts.os.name }}"}}
    args = write_local_project(
        tmp_path,
        {"name": "Folder", "directory": {"path": "C:\\exhibit"}},
        {"name": "Own key", "registry": registry, "for_each": ["HKCU:"]},
        {"name": "Both keys", "registry": registry, "for_each": ["HKCU:", "HKLM:"]},
    )
    refused = wine.python("-c", UNELEVATED, *HEADLESS_ARGS, *args, "--output", "json", cwd=tmp_path)
    assert refused.returncode == 3, refused.stderr
    lines = map(json.loads, refused.stdout.splitlines())
    (violation,) = [violation for event in lines for violation in event.get("violations", ())]
    assert (violation["task"], violation["reason"]) == ("both-keys", "requires-root-violation")
    assert "Run as administrator" in violation["message"]
    assert not (wine.drive_c / "exhibit").exists()

    elevated = wine.preflight(*args, cwd=tmp_path)
    assert elevated.returncode == 0, elevated.stdout
    assert "Windows 10" in wine.run("reg", "query", "HKLM\\Software\\Exhibit").stdout


def test_explains_a_missing_powershell(wine, tmp_path):
    args = write_local_project(tmp_path, {"name": "Folder", "directory": {"path": "C:\\x"}})
    result = wine.preflight(*args, cwd=tmp_path, env={"WINEPATH": "C:\\none"})
    assert result.returncode == 1
    assert "nor pwsh.exe on PATH" in result.stdout


def test_runs_and_cancels_plugins_over_winrm(wine, server, tmp_path):
    marker = {"path": f"{server.machine.drive}/marker", "content": "x"}
    args = write_project(
        tmp_path,
        server,
        {"name": "Mark", "module": "marker_file", "params": marker},
        {"name": "Fail", "powershell": {"script": "exit 3"}, "ignore_errors": True},
        {"name": "Probe", "module": "slow_probe", "params": {"seconds": 300}},
    )
    args = [windows_path(arg) if arg.startswith("/") else arg for arg in args]
    result = interrupt_probes(
        wine, lambda: count_sleeping(server.machine.processes()), *args, cwd=tmp_path
    )
    assert result.returncode == 130, result.stdout
    assert (server.machine.drive / "marker").read_text() == "x"
    assert "exit code 3" in str(events(result, "task_finished")[1])
    (stop,) = events(result, "target_op_cancelled")
    # A PowerShell that is still starting can miss the Ctrl-C, and is then killed.
    assert stop["how"] in ("SIGINT", "SIGKILL")
    assert not stop.get("survivors")


@pytest.mark.timeout(2 * TIMEOUT_S)
def test_doctor_passes_locally(wine, tmp_path):
    write_local_project(tmp_path)
    result = wine.preflight("doctor", "--output", "json", cwd=tmp_path, timeout=TIMEOUT_S)
    assert result.returncode == 0, (result.stdout, result.stderr)
    (target,) = json.loads(result.stdout)["targets"]
    assert [step["status"] for step in target["steps"]] == ["ok"] * 7, target
    assert not list(wine.drive_c.glob("users/**/Temp/pfdoctor-*"))


def test_fetch_takes_drives_variables_and_any_case(wine, tmp_path):
    write_local_project(tmp_path)
    logs = wine.drive_c / "ProgramData/Fetch [1]"
    (logs / "old").mkdir(parents=True)
    for name in ("App.LOG", "old/first.txt"):
        (logs / name).write_text(name)
    paths = r"%ProgramData%\Fetch [1]\*.log", r"C:\ProgramData\Fetch [1]\OLD"
    result = wine.preflight("fetch", "-t", "all", *paths, cwd=tmp_path, timeout=TIMEOUT_S)
    assert result.returncode == 0, (result.stdout, result.stderr)
    (copies,) = (path for path in (tmp_path / "fetched").iterdir() if path.is_dir())
    assert (copies / "ProgramData/Fetch [1]/App.LOG").read_text() == "App.LOG"
    assert (copies / "C/ProgramData/Fetch [1]/old/first.txt").read_text() == "old/first.txt"


def test_resource_locks_of_two_processes_exclude_only_overlapping_changes(wine):
    assert wine.python("-c", LOCKS_BETWEEN_PROCESSES).stdout.strip() == "as expected"


FIND_WRITERS = """
from preflight.system.writers import OPEN_FILES
for mode in "wb", "ab", "r+b", "rb":
    with open("film-\\u0142.mp4", mode) as film:
        print(OPEN_FILES.has_writer(film.name, 0))
print(OPEN_FILES.has_writer(film.name, 0), OPEN_FILES.has_writer("missing", 0))
"""


def test_sharing_mode_tells_a_writer_from_a_reader(wine):
    result = wine.python("-c", FIND_WRITERS)
    assert result.stdout.split() == ["True"] * 3 + ["False"] * 3, result.stderr


def test_contended_lock_is_refused(wine):
    script = (
        "import pathlib; from preflight.system.locks import lock_until_exit; "
        "print([lock_until_exit(pathlib.Path('C:/locked')) for _ in range(2)])"
    )
    assert wine.python("-c", script).stdout.strip() == "[True, False]"


def test_private_directory_never_shuts_out_its_own_account(wine):
    """Wine keeps no ACLs, so this observes the calls. Mode 0o700 would admit only the owner."""
    result = wine.python("-c", PRIVATE_DIRECTORIES)
    assert result.returncode == 0, result.stderr
    grant = r"c:\windows\system32\icacls.exe c:\private /grant me:(oi)(ci)f"
    assert json.loads(result.stdout) == [["0o777"], ["0o700", grant], []]
