"""The expensive tests of ``../test_login_passwords.py``."""

import shutil
from contextlib import nullcontext

import pytest

from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.home.target_tools import open_shell, run_doctor
from tests.support.sshd import PASSWORD
from tests.support.sudo_project import files_with_password, remove_keys, write_project
from tests.tui.harness import open_app
from tests.tui.terminal import PYTHON, tmux
from tests.tui.test_login_passwords import logged
from tests.tui.test_login_passwords import pytestmark as pytestmark
from tests.tui.test_login_passwords import server as server
from tests.tui.test_sudo import answer, exit_code
from tests.tui.test_sudo import project as project


async def test_only_the_first_login_fails(server, project):
    remove_keys(project, server)
    async with open_app(ConsoleApp()) as ui:
        await ui.sees("Machines (2)")
        run_doctor(ui.app.home, ["one"])
        await ui.sees("one needs the login password")
        await answer(ui, PASSWORD)
        await ui.sees("Doctor on one: passed")
        assert (await ui.app.jobs.run_command(["facts", "one"])).code == 0
        assert await exit_code(ui, "exec", "--target=one", "--", "id") == 0
        assert logged(server, r"authenticating user asks .*\[preauth\]") == 1
        assert (await ui.app.jobs.run_command(["facts", "two"])).code == 1
    assert logged(server, "password for plain") == 0
    assert files_with_password(project) == []


async def test_the_shell_sends_an_outdated_password_once(server, project, monkeypatch):
    remove_keys(project, server)
    async with open_app(ConsoleApp()) as ui:
        await ui.sees("Machines (2)")
        monkeypatch.setattr(ui.app, "suspend", nullcontext)  # there is no terminal to hand over
        ui.app.jobs.sudo.logins["one", f"asks@127.0.0.1:{server.port}"] = "outdated"
        for _ in range(2):
            open_shell(ui.app.home, ["one"])
    assert logged(server, "Failed password") == 1


@pytest.mark.skipif(not shutil.which("tmux"), reason="needs tmux")
def test_the_shell_gets_the_password_that_doctor_asked_for(server, project):
    write_project(project, server, one="asks")
    remove_keys(project, server)
    with tmux(project) as terminal:
        terminal.start(["env", f"HOME={project.parent}", *PYTHON])
        terminal.sees("Machines (1)")
        terminal.keys("D")
        terminal.sees("one needs the login password")
        terminal.keys("-l", f"\x1b[200~{PASSWORD}\x1b[201~")  # pasted
        terminal.sees("•••")
        terminal.keys("Enter")
        terminal.sees("Doctor on one: passed")
        terminal.keys("Escape")
        terminal.lacks("Doctor on one")
        terminal.keys("S")
        terminal.sees("Shell on one")
        terminal.run("echo ${SSH_TTY:+remote} $(id -un)")
        terminal.sees("remote asks")
    assert logged(server, r"authenticating user asks .*\[preauth\]") == 1
