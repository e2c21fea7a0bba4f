"""What the Windows launcher makes of real programs in Wine. The tests share one launcher."""

import json
import re
import shutil
import socket
import threading
import time
import uuid
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, HTTPServer

import psutil
import pytest

from tests.support.folders import write_tree
from tests.support.labs import require_lab
from tests.support.waiting import wait_until
from tests.support.windows.apps import WineApp
from tests.support.wine import TIMEOUT_S, windows_path, wine_prefix
from tests.support.x11 import x_server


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


def test_after_the_first_hour_only_a_second_crash_is_unhealthy(app):
    app.start(app.wine.python_exe, "window.py", "show", "200", age_s=3700)
    app.end("show", 0)
    app.wait_for("starting", 2)
    app.end("show", 7)
    assert app.wait_status(crashes=1, cause="exit code 7")["unhealthyUntil"] == 0
    app.end("show", 0xC0000135 - 2**32)
    app.wait_status(crashes=2)
    health = app.control("health", "show")
    assert re.search(r"crashed 2 times \(exit code 0xC0000135: a DLL is missing", health)
    assert len(health.splitlines()) == 1
    assert app.log().count("last words of show ✓") == 3
    write_tree(app.folder.parent, {"changed": b"font-1\n"})
    assert app.wait_status(token="font-1", crashes=0)["unhealthyUntil"] == 0
    app.end("show", 7)  # in a new first hour
    assert app.wait_status(crashes=1)["unhealthyUntil"]


def test_crash_from_just_before_a_repair_does_not_count(app):
    app.start(app.wine.python_exe, "window.py", "show", "200")
    app.wait_for("has a window")
    assert app.processes("show", "200")
    with app.frozen_launcher():  # so it finds the crash and the repair at the same look
        app.end("show", 7)
        wait_until(lambda: not app.processes("show", "200"), app.log, TIMEOUT_S)
        write_tree(app.folder.parent, {"changed": b"font-2\n"})
    app.wait_for("has a window", 2)
    status = app.wait_status(token="font-2")
    assert (status["crashes"], status["forgiven"], status["unhealthyUntil"]) == (0, 1, 0)


def test_window_that_was_lost_before_a_repair_does_not_count(app):
    app.start_beside_helper()
    app.end("show", 0)
    app.wait_for("python ended")
    write_tree(app.folder.parent, {"changed": b"font-3\n"})
    app.wait_for("has a window", 2)
    status = app.wait_status(token="font-3")
    assert (status["crashes"], status["forgiven"], status["unhealthyUntil"]) == (0, 1, 0)
    app.end("show", 0)
    app.wait_status(crashes=1, cause="its window closed")


def test_exhibit_gets_the_focus_and_is_restarted_beside_a_helper_and_its_script(app):
    app.start_batch("start /b WINDOW tracker 150", "WINDOW show 300", "WINDOW again 300")
    app.wait_for("has a window", 2)
    app.wait_for("show has the focus")
    app.end("show", 1)
    app.wait_for("show has the focus", 2)
    write_tree(app.folder, {"build": "größe-1.4.zip 3f9a1c2b\n".encode()})
    (row,) = json.loads(app.control("status", "--json"))
    assert (row["state"], row["crashes"], row["build"]) == (
        "unhealthy",
        1,
        "größe-1.4.zip 3f9a1c2b",
    )


def test_script_does_not_hide_the_failure_of_its_last_program(app):
    python = app.wine.python_exe
    write_tree(app.dest, {"helper.py": b"import time; time.sleep(900)"})
    failing = f'{python} -c "import time; time.sleep(1); import nosuch"'
    app.start_batch(f"start /b {python} helper.py", failing, "pause")
    app.wait_status(cause="exit code 1")
    assert "No module named 'nosuch'" in app.log()
    write_tree(app.dest, {"server.ps1": failing.encode()})
    app.start("server.ps1")
    app.wait_status(cause="exit code 1")


@pytest.mark.parametrize("is_command", [True, False])
def test_program_answers_for_the_windows_that_it_opens(app, is_command):
    menu = b"""
import subprocess, sys, time
print("film:", subprocess.call([sys.executable, "window.py", "film", "200"]))
time.sleep(900)
"""
    write_tree(app.dest, {"menu.py": menu})
    if is_command:
        app.start(app.wine.python_exe, "menu.py")
    else:
        app.start_batch(f"{app.wine.python_exe} menu.py")
    app.wait_for("film has the focus")
    app.end("film", 3)
    app.wait_for("film: 3")
    assert "has been running" in app.control("health", "show")
    assert app.log().count("starting") == 1


def test_minimised_exhibit_comes_back_after_a_pause_and_a_hidden_hang_is_a_hang(app):
    app.start_batch("start /b WINDOW tracker 150", "WINDOW show 300")
    app.wait_for("has a window", 2)
    app.wait_for("show has the focus")
    write_tree(app.folder, {"log/paused": b""})
    write_tree(app.dest, {"tracker.minimise": b"", "show.minimise": b""})
    app.wait_for("is minimised", 2)
    assert "paused" in app.control("status")
    assert "is back" not in app.log()
    (app.folder / "log/paused").unlink()
    app.wait_for("show is back")
    app.wait_for("tracker is back")  # the exhibit does not fill the screen
    write_tree(app.dest, {"show.ghost": b""})
    app.wait_status(phase="unhealthy", detail="has a window that does not answer")
    assert "does not answer; last output: " in app.control("health", "show")
    app.close()
    assert app.wait_status()["killed"]
    assert "python did not close within 5 s, and was killed" in app.log()


def test_probe_command_runs_beside_the_app_and_leaves_nothing_behind(app):
    probe = b"""
import os, subprocess, sys
subprocess.Popen([sys.executable, "-c", "import time; time.sleep(900)", "left-by-probe"])
print(end=".", file=open("tries", "a"), flush=True)
sys.exit(0 if os.path.exists(sys.argv[1]) else 4)
"""
    python = app.wine.python_exe
    write_tree(app.dest, {"probe.py": probe})
    app.start(python, "window.py", "show", "200", probe=[python, "probe.py", "it works"])
    app.wait_status(phase="loading", detail="fails its probe (exit code 4)")
    (app.dest / "it works").touch()
    app.wait_status(phase="running")
    assert sum("left-by-probe" in process.cmdline() for process in app.wine.processes()) <= 1
    (app.dest / "it works").unlink()
    app.wait_status(crashes=1, cause="its probe failed")
    assert "killed" not in app.log()

    (app.dest / "it works").touch()
    app.wait_status(phase="running")
    (app.folder / "log/paused").touch()
    (app.dest / "it works").unlink()
    app.wait_status(phase="unhealthy")
    tries = app.dest / "tries"
    tries.write_text("")
    wait_until(lambda: len(tries.read_text()) > 4, app.log, TIMEOUT_S)  # past the restart's time
    assert app.log().count("closing it") == 1
    (app.folder / "log/paused").unlink()
    assert app.wait_status(phase="loading")["crashes"] == 1


@contextmanager
def web_server(status):
    """Yield a server that answers every request with its ``status``."""

    class Handler(BaseHTTPRequestHandler):
        timeout = 1

        def do_GET(self):
            self.send_response(server.status)
            self.send_header("Location", "/nowhere")
            self.end_headers()

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        server.status, server.address = status, f"127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()


def test_url_answers_with_a_status_below_400(app):
    with web_server(503) as server:
        url = f"http://{server.address}/ready"
        app.start(app.wine.python_exe, "window.py", "show", "200", wait_for=url, probe=url)
        app.wait_status(phase="waiting", detail=f"waits for {url} (HTTP status 503)")
        server.status = 302
        app.wait_status(phase="running")
        app.close()


def test_message_box_that_stays_over_a_window_is_an_error(app):
    window = "user32.CreateWindowExW(0, 'STATIC', '', 0x10CF0000, 0, 0, 200, 200, 0, 0, 0, 0)"
    box = "user32.MessageBoxW(None, 'no COM3', 'Error', 0x10)"
    program = f"import ctypes; user32 = ctypes.windll.user32; {window}; {box}"
    app.start(app.wine.python_exe, "-c", program)
    app.wait_status(phase="message-box")
    app.wait_for("it shows a message box: Error: no COM3")
    app.wait_status(phase="error-box", detail="Error: no COM3")


def test_log_names_the_failed_program_that_a_script_left_behind(app):
    app.start_batch(f'start "" {app.wine.python_exe} -c "import time; time.sleep(2); exit(5)"')
    app.wait_status(cause="exit code 5")
    assert "python ended with exit code 5" in app.log()


@pytest.mark.parametrize("prefix", ["", 'start "own console" '])
def test_server_without_a_window_gets_to_save(app, prefix):
    server = b"import time\ntry: open('serving', 'w'); time.sleep(900)\nfinally: open('saved', 'w')"
    write_tree(app.dest, {"server.py": server})
    app.start_batch(f"{prefix}{app.wine.python_exe} server.py")
    wait_until((app.dest / "serving").exists, app.log, TIMEOUT_S)
    app.close()
    assert (app.dest / "saved").exists()
    for name in ("serving", "saved"):
        (app.dest / name).unlink()


def test_splash_killed_logo_closed_helper_and_dialog_are_no_faults(app):
    """Wine's taskkill leaves the code 0, unlike that of Windows, so a Python takes its name."""
    shutil.copy(app.wine.runtime / "python.exe", app.dest / "taskkill.exe")
    write_tree(app.dest, {"killing.py": b"import time; print('killing'); time.sleep(900)"})
    home = windows_path(app.wine.runtime)
    app.start_batch(
        f"set PATH=%PATH%;{home}",
        f"set PYTHONHOME={home}",
        r"start /b C:\Show\taskkill.exe killing.py",
        "start /b WINDOW tracker 150",
        "start /b WINDOW logo 100",
        "WINDOW splash 400",
        "WINDOW quiz 300 dialog",
    )
    app.wait_for("killing")
    app.wait_for("has a window", 3)
    app.end("logo", 1)
    app.end("splash", 0)
    app.wait_for("quiz has the focus")
    app.end("tracker", 0)
    app.wait_for("python ended with exit code 0", 2)
    app.wait_for("python ended with exit code 1")
    assert re.search(r"show  healthy  \d+ \w+ +0 ", app.control("status"))
    assert app.log().count("starting") == 1


def test_error_boxes_of_a_pyinstaller_build_are_quoted(app):
    program = require_lab("wine") / "quiz/quiz.exe"
    assert program.exists(), "the Wine lab is outdated: run tests/labs/wine.sh"
    shutil.copy(program, app.dest / "without-dll.exe")
    app.start(windows_path(program))
    app.wait_status(phase="error-box")
    health = app.control("health", "show")
    assert re.search(r'show shows an error box: "Unhandled exception.*questions\.json', health)
    app.start("without-dll")
    assert "Failed to load Python DLL" in app.wait_status(phase="error-box")["detail"]


def test_script_document_and_jar_as_the_command(app):
    script = b'param($Town) Write-Host "got $args in $Town"; exit 4'
    files = {"a b.ps1": script, "a b.toe": b"import sys; print(sys.argv)", "a.jar": b"PK"}
    write_tree(app.dest, files)
    app.start("a b.ps1", "-Town", "Łódź", "one &  two", "it's", '"$x"', "--full")
    app.wait_status(cause="exit code 4")
    assert """got one &  two it's "$x" --full in Łódź""" in app.log()
    app.start("a b.toe", "one")
    app.wait_for("cannot start: no program opens .toe files", None)
    opener = f'"{app.wine.python_exe}" "%1"'
    for key, value in {r"Touch\shell\open\command": opener, ".toe": "Touch"}.items():
        app.wine.run("reg", "add", rf"HKCR\{key}", "/ve", "/d", value)
    app.wait_for(str([r"C:\Show\a b.toe", "one"]), None)
    app.start("a.jar", "one")
    app.wait_for("cannot start: a .jar file needs Java", None)
    write_tree(app.wine.drive_c, {"windows/java.cmd": b"@echo java %*"})
    app.wait_for(r"java -jar C:\Show\a.jar one", None)


def test_browser_waits_for_its_server_and_restarts_when_that_comes_late(app):
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{server.getsockname()[1]}"
        app.start(app.wine.python_exe, "window.py", "page", "200", page=f"http://{address}/a")
        app.wait_for("has a window")
        assert app.log().splitlines()[0].endswith(f"waiting for {address}")
        server.listen()
        app.wait_for("has a window", 2)
    assert app.wait_status(phase="running")["crashes"] == 0
    assert app.log().count("waiting for") == 1


@pytest.mark.parametrize("status", [502, 503, 504])
def test_browser_keeps_its_cache_until_the_site_behind_a_gateway_is_back(app, status):
    with web_server(status) as server:
        page = f"http://{server.address}/?key=hunter2"
        app.start(app.wine.python_exe, "page.py", "page", "200", page=page)
        app.wait_status(detail=f"waits for {server.address} (HTTP status {status})")
        app.wait_for("has a window")
        server.status = 200
        app.wait_for("has a window", 2)
        app.end("page", 0)
        app.wait_for("has a window", 3)
    assert re.findall(r"fresh: (\w+)", app.log()) == ["False", "True", "False"]
    assert app.wait_status()["crashes"] == 0
    assert "hunter2" not in app.log()


@pytest.mark.parametrize(("scheme", "status"), [("http", 401), ("http", 500), ("https", 502)])
def test_browser_does_not_wait_for_a_login_an_error_page_or_a_tls_error(app, scheme, status):
    with web_server(status) as server:
        page = f"{scheme}://{server.address}/"
        app.start(app.wine.python_exe, "window.py", "page", "200", page=page)
        app.wait_for("has a window")
    assert "does not answer" not in app.log()


def test_browser_drops_its_cache_after_a_restart_but_not_at_the_sign_in(tmp_path):
    program = "import os, time; print('fresh:', os.getenv('PREFLIGHT_FRESH_PAGE')); time.sleep(900)"
    with wine_prefix(tmp_path / "prefix") as wine, web_server(200) as server:
        settings = {"command": wine.python_exe, "args": ["-c", program], "page": server.address}
        app = Exhibit(wine, settings)
        write_tree(app.folder, {"request": b"of-yesterday"})
        with app.launcher():
            app.wait_for("fresh: None")
            assert app.control("restart", "SHOW") == "SHOW is started\n"
            app.wait_for("fresh: 1")


def test_browser_that_closes_when_idle_has_not_crashed(app):
    app.start_beside_helper(closes_when_idle=True)
    app.end("show", 0)
    app.wait_for("has a window", 2)
    assert app.wait_status(phase="running")["crashes"] == 0
    app.end("show", 7)
    app.wait_status(crashes=1, cause="exit code 7")


def test_log_has_the_last_lines_of_a_program_that_buffers(app):
    """With -I, Python ignores PYTHONUNBUFFERED, as a PyInstaller build does."""
    crash = "ctypes.windll.kernel32.TerminateProcess(ctypes.c_void_p(-1), 9)"
    program = f"import ctypes; print('from Python'); ctypes.cdll.ucrtbase.puts(b'from C'); {crash}"
    app.start(app.wine.python_exe, "-I", "-c", program)
    app.wait_status(cause="exit code 9")
    assert "from Python" in app.log()
    assert "from C" in app.log()
