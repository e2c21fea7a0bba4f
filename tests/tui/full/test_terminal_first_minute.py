"""The expensive tests of ``../test_terminal_first_minute.py``."""

import shutil

import pytest

from tests.tui.terminal import tmux
from tests.tui.test_terminal_first_minute import pytestmark as pytestmark
from tests.tui.test_terminal_first_minute import start


@pytest.mark.parametrize("size", [(80, 24), (160, 45)])
def test_the_first_project_needs_no_edit(tmp_path, servers, size):
    folder, server = tmp_path / "museum", servers.isolated()
    folder.mkdir()
    kiosk = server.home("plain") / "example-kiosk"
    shutil.rmtree(kiosk, ignore_errors=True)
    with tmux(folder, size) as terminal:

        def press(keys, *texts):
            terminal.keys(*keys.split())
            terminal.sees(*texts)

        start(terminal, tmp_path)
        terminal.sees("Create a project")
        press("i", "Machines (1)", "n adds a machine")
        press("n", "Add machine")
        for value in (f"{server.address}:{server.port}", "lobby", "", "plain", "", server.key_file):
            terminal.keys("-l", str(value))
            terminal.keys("Tab")
        press("C-s", "New host key")
        terminal.reads()
        press("y", "lobby works, and root needs a password")
        terminal.reads()
        press("y", "Added lobby", "online · just now")
        press("c", "CHECK", "V review")
        press("V", "What would change")
        press("a A", "Apply them")
        press("y", "APPLY", "1 changed", "FINISHED")
        press("Escape", "1 up to date")
    assert (kiosk / "welcome.txt").read_text() == "Welcome to lobby\n"
