"""Deploy an app for the standard account, and do to it what visitors and bad builds do.

Each step starts from a new, healthy app and removes it, so a failure leaves the next step alone.
"""

import json
import shutil
from contextlib import ExitStack, contextmanager
from pathlib import Path

from tests.real_windows.launcher import require_desktop, running_launcher
from tests.real_windows.trial import KIOSK
from tests.support.folders import read_tree, write_tree

NAME = "preflight-trial"
FOLDER = rf"C:\Apps\{NAME}"
LOG = rf"C:\Program Files\Preflight Apps\{NAME}\log\{NAME}.log"
# The Python that runs this test is usually in a profile that the standard account cannot read.
PYTHON_FOLDER = rf"C:\Apps\{NAME}-python"
PYTHON = rf"{PYTHON_FOLDER}\python.exe"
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


class App:
    """The app of one step, whose ``label`` goes into the names of its logs."""

    def __init__(self, trial, label):
        self.trial, self.label = trial, label

    def deploy(self, stage, files, *options, state="running", command="start.cmd", args=()):
        project = self.trial.project
        shutil.rmtree(project / "build", ignore_errors=True)
        write_tree(project / "build", files)
        inputs = {
            "name": NAME,
            "username": KIOSK,
            "command": command,
            "args": args,
            "environment": {"PYTHON": PYTHON},
            "build": "build",
            "state": state,
        }
        playbook = {"targets": "shop", "tasks": [{"uses": "preflight/windows-app", "with": inputs}]}
        if state == "running":
            check = {"cmd": "preflight-app", "args": ["health", NAME]}
            playbook["health"] = [{"shell": check, "tags": "health"}]
        (project / "app.yml").write_text(json.dumps(playbook), "utf-8")
        return self.trial.apply(f"app-{self.label}-{stage}", "app.yml", *options)

    def check_health(self, stage):
        self.trial.preflight(f"app-{self.label}-{stage}", "health", "app.yml")

    def expect_in_log(self, *texts):
        fetched = self.trial.project / "fetched"
        shutil.rmtree(fetched, ignore_errors=True)
        self.trial.preflight(f"app-{self.label}-log", "fetch", "-t", "shop", LOG)
        log = b"".join(file.read_bytes() for file in fetched.rglob(f"{NAME}.log"))
        for text in texts:
            self.trial.expect(text.encode() in log, f"the log lacks {text!a}")

    def copies(self):
        """Return the IDs of the app's processes that run as the standard account."""
        return self.trial.desktop.processes(KIOSK, "trial-app.py")

    def only_copy(self):
        copies = self.copies()
        self.trial.expect(len(copies) == 1, f"{len(copies)} copies of the app run as {KIOSK}")
        return copies[0]

    def wait_for_focus(self, problem, *, replacing=None):
        def has_focus():
            return self.trial.desktop.focused_process() in set(self.copies()) - {replacing}

        self.trial.wait_until(has_focus, problem)


@contextmanager
def healthy_app(trial, label):
    require_desktop(trial)
    app = App(trial, label)
    with ExitStack() as cleanup:
        for folder in (FOLDER, PYTHON_FOLDER):
            cleanup.callback(shutil.rmtree, folder, ignore_errors=True)
        trial.desktop.copy_python(PYTHON_FOLDER)
        cleanup.callback(app.deploy, "remove", GOOD, state="absent")
        app.deploy("first", GOOD, "--skip-tags", "health")  # its account is still signed out
        with trial.desktop.front_window_aside(), running_launcher(trial, NAME):
            app.check_health("started")
            yield app


def app_runs_as_standard_account(trial):
    with healthy_app(trial, "plain") as app:
        first = app.only_copy()
        app.wait_for_focus("the app does not get the focus")
        trial.expect_no_change(app.deploy("again", GOOD))
        trial.expect(app.only_copy() == first, "the second apply restarted the app")
        app.deploy("absent", GOOD, state="absent")
        trial.expect(not app.copies(), "the app has survived its removal")


def app_listens_without_firewall_prompt(trial):
    rules = trial.fixture("list-python-rules")
    with healthy_app(trial, "firewall"):
        trial.expect(trial.fixture("list-python-rules") == rules, "the app has got a firewall rule")
        trial.fixture("expect-no-firewall-prompt")


def minimised_app_comes_back(trial):
    with healthy_app(trial, "minimised") as app:
        app.wait_for_focus("the app does not get the focus")
        is_minimised = trial.desktop.minimise_focused_window()
        trial.wait_until(lambda: not is_minimised(), "the app stays minimised")


def killed_app_is_restarted(trial):
    with healthy_app(trial, "killed") as app:
        first = app.only_copy()
        trial.desktop.kill(first)
        app.wait_for_focus("no new copy of the app has the focus", replacing=first)
        app.only_copy()
        with trial.expecting_failure("in its first hour"):
            app.check_health("health")
        status = trial.app_status(NAME)
        trial.expect(status.get("crashes") == 1, f"expected one crash: {status}")


def app_with_message_box_is_unhealthy(trial):
    with healthy_app(trial, "box") as app, trial.expecting_failure("Error: no film"):
        app.deploy("faulty", {**GOOD, "trial-app.py": MESSAGE_BOX})


def app_with_task_dialog_is_unhealthy(trial):
    with healthy_app(trial, "dialog") as app, trial.expecting_failure("no module"):
        app.deploy("faulty", {**GOOD, "trial-app.py": TASK_DIALOG})


def hung_app_is_unhealthy(trial):
    with healthy_app(trial, "hung") as app:
        app.deploy("faulty", {**GOOD, "trial-app.py": HANG})
        trial.wait_until(
            lambda: trial.app_status(NAME).get("state") == "unhealthy", "the app stays healthy"
        )
        with trial.expecting_failure("does not answer"):
            app.check_health("health")


def output_of_crashed_app_is_logged(trial):
    with healthy_app(trial, "output") as app:
        isolated = ("-I", "-c", BUFFERING)  # ignores PYTHONUNBUFFERED
        with trial.expecting_failure("exit code 9"):
            app.deploy("buffered", GOOD, command=PYTHON, args=isolated)
        with trial.expecting_failure("exit code 4"):
            app.deploy("script", {"s.ps1": SCRIPT}, command="s.ps1")
        app.expect_in_log("from Python", "from C", "Łódź")


def bad_build_is_replaced_by_the_old_one(trial):
    with healthy_app(trial, "builds") as app:
        with trial.expecting_failure("has crashed"):
            app.deploy("bad", BAD)
        app.expect_in_log("no licence")
        trial.expect(Path(FOLDER, "closed").exists(), "the app was killed instead of closed")
        app.deploy("back", GOOD)
        trial.expect(read_tree(Path(FOLDER)) == {**GOOD, "closed": b""}, "the builds are mixed")
        app.only_copy()


STEPS = [
    app_runs_as_standard_account,
    app_listens_without_firewall_prompt,
    minimised_app_comes_back,
    killed_app_is_restarted,
    app_with_message_box_is_unhealthy,
    app_with_task_dialog_is_unhealthy,
    hung_app_is_unhealthy,
    output_of_crashed_app_is_logged,
    bad_build_is_replaced_by_the_old_one,
]
