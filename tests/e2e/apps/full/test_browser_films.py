"""Real Chromium plays a film with sound, untouched, when a browser action's script starts it."""

import io
import json
import os
import queue
import shutil
import subprocess
import tempfile
import threading
import wave
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

from tests.support.command import preflight
from tests.support.kiosk import ENTER, Kiosk, needs_namespaces
from tests.support.processes import kill_and_wait
from tests.support.stub_programs import write_program
from tests.support.waiting import TIMEOUT_S
from tests.support.windows.machine import processes_with
from tests.support.windows.targets import write_project
from tests.support.wsman.server import wsman
from tests.support.x11 import x_server

pytestmark = [
    pytest.mark.xdist_group("films"),
    pytest.mark.skipif(not shutil.which("chromium"), reason="chromium is not installed"),
]

PAGE = b"""<video id="film" src="/film.wav"></video>
<script>
film.play().then(() => "plays", error => error.name)
    .then(result => fetch("/", {method: "POST", body: result}))
</script>"""
AWKWARD = '--note=größe "a b" \'c\' $(id) `id` %PATH% $env:PATH & | ; * \\" \\'
ARGS = [
    "--no-sandbox",
    "--disable-gpu",
    "--disable-background-networking",
    "--disable-component-update",
    AWKWARD,
    "--lines=a\nb\\\n",
]
# Notes its arguments, because Chromium rewrites its command line.
BROWSER = """printf '%s\\0' "$@" >'{folder}/arguments'
TMPDIR=$FILM_TEST exec chromium "$@" >/dev/null 2>&1"""


def sound():
    data = io.BytesIO()
    with wave.open(data, "wb") as file:
        file.setparams((1, 1, 8000, 0, "NONE", ""))
        file.writeframes(bytes(range(256)) * 200)
    return data.getvalue()


class Cinema(BaseHTTPRequestHandler):
    def do_GET(self):
        is_film = self.path == "/film.wav"
        with suppress(ConnectionError):
            self.send_response(200)
            self.send_header("Content-Type", "audio/wav" if is_film else "text/html")
            self.end_headers()
            self.wfile.write(sound() if is_film else PAGE)

    def do_POST(self):
        self.server.results.put(self.rfile.read(int(self.headers["Content-Length"])).decode())

    def log_message(self, *_args):
        pass


@pytest.fixture
def cinema():
    """A web server whose page tries to play a film, and reports the result."""
    with ThreadingHTTPServer(("127.0.0.1", 0), Cinema) as server:
        server.results, server.url = queue.Queue(), f"http://127.0.0.1:{server.server_port}/"
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        yield server
        server.shutdown()


@contextmanager
def desktop(folder, command):
    """Run a start script on a screen of its own, and end all that it has started."""
    # Chromium's socket needs a temporary folder with a short path.
    with x_server(":89", "640x480") as screen, tempfile.TemporaryDirectory(dir="/tmp") as short:
        env = screen | {"HOME": str(folder), "FILM_TEST": short}
        with subprocess.Popen(command, env=env, stdin=subprocess.DEVNULL):
            try:
                yield
            finally:
                while pids := processes_with("FILM_TEST", short):
                    kill_and_wait(*pids)


def arguments_in(folder):
    return (folder / "arguments").read_text("utf-8").split("\0")[:-1]


@needs_namespaces
def test_linux_browser(tmp_path, cinema):
    kiosk = Kiosk(tmp_path)
    browser = tmp_path / "bin/browser"
    write_program(browser, BROWSER.format(folder=tmp_path))
    inputs = {"url": cinema.url, "browser": browser, "package": "", "args": ARGS}
    kiosk.write("linux-browser", inputs)
    kiosk.preflight("apply", 0)
    with desktop(tmp_path, [*ENTER, tmp_path, "sh", "/etc/preflight/browser.sh", "show"]):
        assert cinema.results.get(timeout=TIMEOUT_S) == "plays"
    assert arguments_in(tmp_path)[-len(ARGS) - 1 :] == [*ARGS, cinema.url]


def test_windows_browser(tmp_path, cinema):
    with wsman(tmp_path / "machine") as server:
        machine = server.machine
        write_program(machine.path("C:/browser"), BROWSER.format(folder=tmp_path))
        inputs = {"url": cinema.url, "browser": "C:/browser", "username": "kiosk", "args": ARGS}
        write_project(tmp_path, server, {"uses": "preflight/windows-browser", "with": inputs})
        result = preflight(tmp_path, "apply", "site.yml")
        assert result.code == 0, result.out
    folder = machine.path(r"C:\Program Files\Preflight Browser")
    settings = json.loads((folder / "browser.json").read_bytes())
    settings["browser"] = os.fspath(machine.path("C:/browser"))  # here, a script has no drive C:
    (folder / "browser.json").write_text(json.dumps(settings))
    with desktop(tmp_path, [machine.bin / "powershell.exe", "-File", folder / "browser.ps1"]):
        assert cinema.results.get(timeout=TIMEOUT_S) == "plays"
    assert arguments_in(tmp_path)[-len(ARGS) :] == ARGS
