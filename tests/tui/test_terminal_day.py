"""A technician's round in tmux, on a real SSH server, by keys and by mouse."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from tests.support.ssh_fixtures import open_folder
from tests.support.waiting import wait_until
from tests.tui.terminal import PYTHON, Tmux, record, tmux

pytestmark = pytest.mark.skipif(not shutil.which("tmux"), reason="needs tmux")

LEAVE_ALTERNATE_SCREEN = b"\x1b[?1049l"
PLAYBOOK = """\
tasks:
  - name: Greeting
    file: {dest: "%s", content: hello}
  - name: Slow task
    shell: {cmd: sh, args: [-c, 'echo "waiting $((6*7))"; exec sleep 300']}
"""


@pytest.fixture
def shared():
    """A folder that the server's account can write to."""
    with open_folder() as path:
        yield path


def start(terminal: Tmux, tmp_path: Path) -> None:
    terminal.start(["env", f"HOME={tmp_path}", f"XDG_STATE_HOME={tmp_path}", *PYTHON])


@pytest.mark.full_except("mouse-160x45")
@pytest.mark.parametrize("size", [(80, 24), (160, 45)], ids=["80x24", "160x45"])
@pytest.mark.parametrize("device", ["keys", "mouse"])
def test_add_check_review_apply_cancel_and_return(tmp_path, servers, shared, size, device):
    folder, greeting, output = tmp_path / "museum", shared / "greeting", tmp_path / "output"
    folder.mkdir()
    server = servers.get()
    (folder / "preflight.yml").write_text("project: museum\n")
    (folder / "site.yml").write_text(PLAYBOOK % greeting)
    with tmux(folder, size) as terminal:

        def step(keys: str, clicks: list[str], *texts: str) -> None:
            if device == "keys":
                terminal.keys(*keys.split())
            for text in clicks if device == "mouse" else ():
                terminal.click(text)
            terminal.sees(*texts)

        terminal.copy_output_to(output)
        start(terminal, tmp_path)
        terminal.sees("Machines (1)")
        step("n", ["n add"], "Add machine")
        address = f"{server.address}:{server.port}"
        values = {"Address": address, "Name": "kiosk", "Connection": "", "User": server.me}
        for label, value in (values | {"Password": "", "Key file": str(server.key_file)}).items():
            if device == "mouse":
                terminal.click(label, right=20)
            elif label != "Address":
                terminal.keys("Tab")
            terminal.keys("-l", value)
            terminal.sees(value[-8:])
        step("C-s", ["Connect "], "New host key", "SHA256:")
        terminal.reads()
        step("y", ["Trust this key"], "kiosk is ready")
        terminal.reads()
        step("y", ["▸ a or y"], "Added kiosk")  # already selected
        step("Space", ["␣ mark"], "1 marked")
        step("c", ["c check"], "CHECK", "FINISHED")
        step("Escape", ["esc home"], "1 marked", "1 to apply")
        assert not greeting.exists()
        step("V", ["V review"], "What would change", "␣ select")
        step("a A", ["a all", "A apply"], "Apply them")
        step("y", ["Apply them"], "APPLY", "waiting 42")
        assert greeting.read_text() == "hello"
        step("c", ["c cancel"], "Keep running")
        step("C", ["Cancel the whole run"], "CANCELLED", "esc close")
        step("y", ["preflight    site"])  # the header, beside the dialog
        terminal.lacks("esc close")
        step("Escape", ["esc home"], "Machines (1)", "1 marked", "cancelled")
        terminal.sees("Slow task was cancelled")  # until the state is known, the keys still move
        assert LEAVE_ALTERNATE_SCREEN not in output.read_bytes()
        step("q", ["q quit"], "exit code 130")
        wait_until(lambda: LEAVE_ALTERNATE_SCREEN in output.read_bytes())
        terminal.assert_restored()
    assert record(folder)[-1]["status"] == "cancelled"
