"""Deploy an app, kill it, break it, go back and remove it, in the desktop that runs this test."""

import ctypes
import getpass
import json
import shutil
import sys

from tests.real_windows.trial import StepFailed
from tests.support.folders import read_tree, write_tree
from tests.support.waiting import wait_until

NAME = "preflight-trial"
MINIMIZE = 6
LOG = rf"C:\Program Files\Preflight Apps\{NAME}\log\{NAME}.log"
# A virtual environment's python.exe would be a second process.
PYTHON = rf"{sys.base_prefix}\python.exe"
STUB = b'@start "" /b "%PYTHON%" trial-app.py\r\n'
# The firewall ignores a listener on 127.0.0.1. This one accepts no connection.
WINDOW = b"""
import socket, tkinter
with open("film"), socket.create_server(("", 0)):
    tkinter.Tk().mainloop()
open("closed", "w").close()
"""
MESSAGE_BOX = b"import ctypes; ctypes.windll.user32.MessageBoxW(None, 'no film', 'Error', 0x10)"
# Electron shows this kind of box.
TASK_DIALOG = b"""
import ctypes
ctypes.windll.comctl32.TaskDialog(None, None, "Error", "It failed", "no module", 1, None, None)
"""
# Input that stays unread makes Windows replace the hung window by a ghost.
HANG = b"""
import ctypes, time, tkinter
window = tkinter.Tk()
window.after(45_000, window.quit)
window.mainloop()
print("hanging")
for flags in (0, 2):  # press Shift, and release it
    ctypes.windll.user32.keybd_event(0x10, 0, flags, 0)
time.sleep(900)
"""
BUFFERING = """
import ctypes
print("from Python")
ctypes.cdll.ucrtbase.puts(b"from C")
ctypes.windll.kernel32.TerminateProcess(ctypes.c_void_p(-1), 9)
"""
SCRIPT = 'Write-Host "Łódź"; exit 4'.encode("utf-8-sig")
GOOD = {"start.cmd": STUB, "trial-app.py": WINDOW, "film": b"1"}
BAD = {**GOOD, "trial-app.py": b"raise SystemExit('no licence')", "film": b"22", "plugin": b""}


def run_own_app(trial):
    dest = trial.project / "app"

    def deploy(step, files, state="running", command="start.cmd", args=()):
        shutil.rmtree(trial.project / "build", ignore_errors=True)
        write_tree(trial.project / "build", files)
        inputs = {
            "name": NAME,
            "username": getpass.getuser(),
            "command": command,
            "args": args,
            "environment": {"PYTHON": PYTHON},
            "build": "build",
            "folder": str(dest),
            "state": state,
        }
        playbook = {"tasks": [{"uses": "preflight/windows-app", "with": inputs}]}
        if state == "running":
            playbook["health"] = [{"shell": {"cmd": "preflight-app", "args": ["health", NAME]}}]
        (trial.project / "app.yml").write_text(json.dumps(playbook), "utf-8")
        return trial.apply(f"app-{step}", "app.yml", "-t", "shop")

    try:
        rules = trial.fixture("list-python-rules")
        deploy("first", GOOD)
        first = _only_copy()
        _expect(_focused_process() == first.pid, "the app does not have the focus")
        _expect(trial.fixture("list-python-rules") == rules, "the listener has got a firewall rule")
        trial.fixture("expect-no-firewall-prompt")
        ctypes.windll.user32.ShowWindow(ctypes.windll.user32.GetForegroundWindow(), MINIMIZE)
        wait_until(lambda: _focused_process() == first.pid)
        first.kill()
        wait_until(lambda: _focused_process() in {app.pid for app in _copies()} - {first.pid})
        _only_copy()
        health = ("health", "app.yml", "-t", "shop")
        _expect_failure("in its first hour", trial.preflight, "app-killed", *health)
        status = trial.run("app-status", ["preflight-app.cmd", "status", "--json"], None)
        crashes = {app["name"]: app["crashes"] for app in json.loads(status)}
        _expect(crashes[NAME] == 1, status)

        _expect_failure("Error: no film", deploy, "box", {**GOOD, "trial-app.py": MESSAGE_BOX})
        _expect_failure("no module", deploy, "dialog", {**GOOD, "trial-app.py": TASK_DIALOG})
        deploy("hang", {**GOOD, "trial-app.py": HANG})
        wait_until(lambda: _state(trial) == "unhealthy", timeout_s=90, poll_s=5)
        _expect_failure("does not answer", trial.preflight, "app-hung", *health)
        isolated = ("-I", "-c", BUFFERING)  # ignores PYTHONUNBUFFERED
        _expect_failure("exit code 9", deploy, "buffer", GOOD, command=PYTHON, args=isolated)
        _expect_failure("exit code 4", deploy, "script", {"s.ps1": SCRIPT}, command="s.ps1")
        _expect_failure("has crashed", deploy, "bad", BAD)
        trial.preflight("app-log", "fetch", "-t", "shop", LOG)
        (log,) = (trial.project / "fetched").rglob(f"{NAME}.log")
        for text in ("no licence", "from Python", "from C", "Łódź"):
            _expect(text.encode() in log.read_bytes(), f"the log lacks {text!a}")
        _expect((dest / "closed").exists(), "the app was killed instead of closed")

        deploy("back", GOOD)
        _expect(read_tree(dest) == {**GOOD, "closed": b""}, "the builds are mixed")
        restored = _only_copy()
        changed = trial.changed_tasks(deploy("again", GOOD))
        _expect(not changed and _only_copy() == restored, f"the second apply changed {changed}")
    finally:
        deploy("remove", GOOD, "absent")
    _expect(not _copies(), "the app has survived its removal")


def _state(trial):
    status = trial.run("app-state", ["preflight-app.cmd", "status", "--json"], None)
    return next(app["state"] for app in json.loads(status) if app["name"] == NAME)


def _copies():
    import psutil  # the Wine lab imports the steps, and lacks it

    processes = psutil.process_iter(["cmdline"])
    return [process for process in processes if "trial-app.py" in (process.info["cmdline"] or ())]


def _only_copy():
    copies = _copies()
    _expect(len(copies) == 1, f"{len(copies)} copies of the app run")
    return copies[0]


def _focused_process():
    user32, pid = ctypes.windll.user32, ctypes.c_ulong()
    user32.GetWindowThreadProcessId(user32.GetForegroundWindow(), ctypes.byref(pid))
    return pid.value


def _expect_failure(text, step, *arguments, **options):
    try:
        step(*arguments, **options)
    except StepFailed as failure:
        _expect(text in str(failure), str(failure))
    else:
        raise StepFailed(f"the app was healthy, instead of failing with {text!r}")


def _expect(condition, problem):
    if not condition:
        raise StepFailed(problem)
