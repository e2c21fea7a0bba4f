"""The expensive tests of ``../test_failure_causes.py``."""

import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import pytest

from preflight_tui.console.app import ConsoleApp
from tests.support.probe_plugin import write
from tests.tui.harness import open_app
from tests.tui.test_failure_causes import task_that_runs

INVENTORY = "inventory: {hosts: [{name: lobby, transport: local}, {name: hall, transport: local}]}"
PROGRAMS = {
    "curl": ("curl --noproxy '*' -f -o /dev/null {url}", "curl: (22) The requested URL"),
    "gcc": ("gcc -fdiagnostics-color=always -fsyntax-only a.c", "a.c:1:29: error: 'y' undeclared"),
    "git": ("git ls-remote ./gone", "fatal: './gone' does not appear"),
}


class Missing(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_error(404)

    def log_message(self, format, *args):
        pass


@pytest.fixture
def url():
    with HTTPServer(("127.0.0.1", 0), Missing) as server:
        thread = threading.Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        yield f"http://127.0.0.1:{server.server_port}/video.mp4"
        server.shutdown()
        thread.join()


@pytest.mark.parametrize("through", ["shell", "plugin"])
@pytest.mark.parametrize("program", PROGRAMS)
async def test_the_grid_shows_the_cause(tmp_path, monkeypatch, url, program, through):
    command, cause = PROGRAMS[program]
    monkeypatch.chdir(tmp_path)
    Path("preflight.yml").write_text(INVENTORY)
    Path("a.c").write_text("int main(void) { return x + y; }\n")
    write(tmp_path, task_that_runs(f"cd {tmp_path}\nLC_ALL=C {command.format(url=url)}", through))
    async with open_app(ConsoleApp(), (80, 24)) as ui:
        ui.app.start_run(["apply", "site.yml"])
        await ui.until(lambda: not ui.app.at_home and ui.app.over)
        await ui.press("1")
        await ui.sees(cause)
        rows = [row for row in ui.text.splitlines() if "lobby" in row or "hall" in row]
        assert any(f"Run: {cause}" in row for row in rows), ui.text
        assert "x1b" not in ui.text
