"""What the Windows launcher makes of real programs in Wine. The tests share one launcher."""

import json
import time
import uuid
from contextlib import contextmanager, suppress

import psutil
import pytest

from tests.support.folders import write_tree
from tests.support.waiting import wait_until
from tests.support.windows.apps import WineApp
from tests.support.wine import TIMEOUT_S, wine_prefix
from tests.support.x11 import x_server

pytestmark = [
    pytest.mark.timeout(900),
    pytest.mark.xdist_group("launcher"),
]

# window.py NAME SIZE [KIND] opens a window without activating it. It ends abruptly, with the exit
# code that appears in the file NAME.end.
WINDOW = b"""
import ctypes, os, signal, sys, time
user32, (name, size, *kind) = ctypes.windll.user32, sys.argv[1:]
def say(text):  # in one write, unlike print, because several programs share the log
    os.write(1, f"{name} {text}{os.linesep}".encode())
def create(kind, style, size, parent=0, id=0):
    return user32.CreateWindowExW(0, kind, name, style, 0, 0, size, size, parent, id, None, None)
window = create("#32770" if kind else "STATIC", 0xC80000, int(size))
if kind:
    create("STATIC", 0x50000003, 20, window)
    create("STATIC", 0x50000000, 20, window, 0xFFFF)
    create("BUTTON", 0x50000000, 20, window, 1000)
user32.ShowWindow(window, 4)
message, had_focus, was_minimised = ctypes.create_string_buffer(64), False, False
while not os.path.exists(name + ".end"):
    while user32.PeekMessageW(message, None, 0, 0, 1):
        user32.DispatchMessageW(message)
    if os.path.exists(name + ".minimise"):
        os.remove(name + ".minimise")
        user32.ShowWindow(window, 6)
        say("is minimised")
        was_minimised = True
    elif was_minimised and not (was_minimised := user32.IsIconic(window)):
        say("is back")
    if os.path.exists(name + ".ghost"):  # Windows hides a hung window, and shows a copy
        os.remove(name + ".ghost")
        signal.signal(signal.SIGINT, signal.SIG_IGN)
        time.sleep(5)
        user32.ShowWindow(window, 0)
        time.sleep(900)
    if not user32.IsWindow(window):
        sys.exit()
    if not had_focus and (had_focus := user32.GetForegroundWindow() == window):
        say("has the focus")
    time.sleep(0.05)
with open(name + ".end") as file:
    code = int(file.read())
os.remove(name + ".end")
print("last words of", name, chr(0x2713), end="")
os._exit(code)
"""
PAGE = b"import os; print('fresh:', 'PREFLIGHT_FRESH_PAGE' in os.environ)" + WINDOW


class Exhibit(WineApp):
    def close(self):
        """Ask through the launcher's files, which saves the seconds of starting a PowerShell."""
        request = str(uuid.uuid4())
        write_tree(self.folder, {"held": b"", "new": request.encode()})
        (self.folder / "new").replace(self.folder / "request")
        self.wait_status(request=request)
        return request

    def start(self, command, *args, age_s=None, **settings):
        request = self.close()
        settings |= {"folder": "C:/Show", "command": command, "args": args}
        files = {"settings.json": json.dumps(settings).encode(), "log/show.log": b""}
        if age_s:
            occasion = request + self.wait_status()["token"]
            files["log/first-start"] = f"{occasion} {int(time.time()) - age_s}".encode()
        write_tree(self.folder, files)
        (self.folder / "held").unlink()

    def start_batch(self, *lines, **settings):
        text = "\n".join(lines).replace("WINDOW", f"{self.wine.python_exe} window.py")
        self.close()  # a running batch file would go on in the new one
        (self.dest / "start.bat").write_text(f"@echo off\n{text}\n", newline="\r\n")
        self.start("start.bat", **settings)

    def start_beside_helper(self, **settings):
        """Leave the window "show" and a program without one behind, as a browser's script does."""
        helper = f'start /b {self.wine.python_exe} -c "import time; time.sleep(900)"'
        self.start_batch(helper, "start /b WINDOW show 200", **settings)
        self.wait_for("cmd ended")
        self.wait_for("has a window")

    def end(self, name, code):
        (self.dest / "code").write_text(str(code))
        (self.dest / "code").replace(self.dest / f"{name}.end")

    def wait_status(self, **expected):
        status = {}

        def matches():
            with suppress(OSError, ValueError):
                status.update(
                    json.loads((self.folder / "log/status").read_text().partition(" ")[2])
                )
                return expected.items() <= status.items()

        wait_until(matches, lambda: f"{status}\n{self.log()}\n{self.screen}", TIMEOUT_S)
        return status

    def processes(self, *last_words):
        found = []
        for process in self.wine.processes():
            with suppress(psutil.Error):
                if " ".join(process.cmdline()).strip().endswith(" ".join(last_words)):
                    found.append(process)
        return found

    @contextmanager
    def frozen_launcher(self):
        launchers = self.processes("preflight-app.ps1", "run", "show")
        assert launchers
        for process in launchers:
            process.suspend()
        try:
            yield
        finally:
            for process in launchers:
                process.resume()

    def control(self, *args):
        return self.wine.run("cmd", "/c", "preflight-app", *args, "2>&1").stdout


@pytest.fixture(scope="module")
def app(tmp_path_factory):
    prefix = tmp_path_factory.mktemp("launcher") / "prefix"
    with x_server(":94", "640x480"), wine_prefix(prefix, DISPLAY=":94") as wine:
        faults = {"Splash": 0, "Fault": 1, "Window": 6, "ProbeFail": 3, "SlowStart": 900}
        app = Exhibit(wine, {}, Healthy=0, Server=8, IdleEnd=1, Probe=1, Answer=3, **faults)
        write_tree(app.dest, {"window.py": WINDOW, "page.py": PAGE})
        write_tree(app.folder, {"held": b""})
        with app.launcher():
            # The launcher takes a request that it finds at its start for one from before the
            # sign-in, after which a browser keeps its cache. So no test may send one earlier.
            app.wait_status(phase="waiting")
            yield app


def test_log_has_the_last_lines_of_a_program_that_buffers(app):
    """With -I, Python ignores PYTHONUNBUFFERED, as a PyInstaller build does."""
    crash = "ctypes.windll.kernel32.TerminateProcess(ctypes.c_void_p(-1), 9)"
    program = f"import ctypes; print('from Python'); ctypes.cdll.ucrtbase.puts(b'from C'); {crash}"
    app.start(app.wine.python_exe, "-I", "-c", program)
    app.wait_status(cause="exit code 9")
    assert "from Python" in app.log()
    assert "from C" in app.log()
