"""The console asks for the password that the real sudo wants."""

from __future__ import annotations

from pathlib import Path

import pytest
from textual import events
from textual.widgets import Input

from preflight.project.inventory.loader import find_project
from preflight.run.sudo.messages import SudoAnswer
from preflight.run.sudo.questions import Question
from preflight_tui.console.actions.store_sudo import SudoStore
from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.screens.sudo import SudoDialog
from preflight_tui.views.run_screens.sudo_question import describe
from tests.support.ssh_fixtures import servers as servers
from tests.support.sshd import PASSWORD
from tests.support.sudo_project import (
    files_with_password,
    store_old_password,
    write_project,
)
from tests.tui.harness import open_app


@pytest.fixture
def project(tmp_path, monkeypatch) -> Path:
    for name in ("home", "project"):
        (tmp_path / name).mkdir()
    (tmp_path / "project/preflight.yml").write_text("project: museum\n")
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    monkeypatch.chdir(tmp_path / "project")
    return tmp_path / "project"


async def answer(ui, password: str) -> None:
    ui.app.post_message(events.Paste(password))
    await ui.until(lambda: ui.app.screen.query_one(Input).value)
    await ui.press("enter")


async def exit_code(ui, *argv: str) -> int:
    before = ui.app.options.run_id
    if argv:
        ui.app.start_run(list(argv))
    await ui.until(lambda: (not argv or ui.app.options.run_id != before) and ui.app.over)
    return ui.app.store.grid.finished.exit_code


async def test_a_new_password_never_overwrites_the_refused_secret(servers, project):
    write_project(project, servers.isolated(), one="asks", two="asks", free="free")
    store_old_password(project)
    config = project / "preflight.yml"
    config.write_text(config.read_text().replace("inventory:", "inventory:\n  vars_dir: ."))
    (project / "host_vars").mkdir()
    (project / "host_vars/two.yml").write_text("become_password: secret:sudo\n")
    old = {path: path.read_bytes() for path in project.rglob("*.age")}
    async with open_app(ConsoleApp()) as ui:
        await ui.app.jobs.run_command(["health", "site.yml", "-t", "one,free"])
        assert ui.app.jobs.sudo.outdated == {"one"}
        ui.app.start_run(["apply", "site.yml"])
        await ui.sees("one, two refused the stored password.")
        await ui.click("Store it as a secret")
        await answer(ui, PASSWORD)
        await ui.sees("is stored", "overrides")
        assert await exit_code(ui) == 0
        assert "one" not in ui.app.jobs.sudo.outdated
    stored = {host.name: host.vars.get("become_password") for host in find_project(project).hosts}
    assert stored == {"one": "secret:sudo-2", "two": "secret:sudo-2", "free": None}
    assert old
    assert {path: path.read_bytes() for path in old} == old
    assert files_with_password(project) == []


async def test_the_last_toast_names_every_machine_that_has_accepted_the_password(project):
    hosts = "".join(f"    - name: {name}\n      address: 127.0.0.1\n" for name in ("one", "two"))
    (project / "preflight.yml").write_text(f"project: museum\ninventory:\n  hosts:\n{hosts}")
    async with open_app(ConsoleApp()) as ui:
        store = SudoStore(ui.app, ui.app.jobs.run_command)
        store.add(project, "one", SudoAnswer(password=PASSWORD))
        await ui.sees("password of one is stored")
        store.add(project, "two", SudoAnswer(password=PASSWORD))
        await ui.sees("password of one, two is stored")


async def test_keys_are_no_password_and_a_password_is_no_keys(project):
    async with open_app(ConsoleApp()) as ui:
        now = [100.0]
        ui.app.monotonic = lambda: now[0]
        dialog = SudoDialog(lambda: describe(Question(["one"], [], True, [])), can_store=True)
        await ui.app.push_screen(dialog)
        await ui.sees("sudo needs a password")
        for key in ("j", "j", "tab", "enter"):  # a series that began before the dialog
            await ui.press(key)
            now[0] += 0.2
        await ui.sees("were ignored")
        assert (dialog.query_one(Input).value, "Trying" in ui.text) == ("", False)
        now[0] += 1
        await ui.press("q", "?")
        dialog.finish()  # the run has ended in mid-word
        await ui.press("q")
        await ui.sees("no longer needed")
        assert dialog.query_one(Input).value == "q?q"
