"""The expensive tests of ``../test_sudo.py``."""

from __future__ import annotations

import json

from preflight.project.inventory.loader import find_project
from preflight.records.gallery import Gallery
from preflight.watch.refresh.messages import Order
from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.home.fetch_files import ask_path
from preflight_tui.console.home.health import check_health
from tests.support.command import environment, preflight
from tests.support.ssh_fixtures import servers as servers
from tests.support.sshd import PASSWORD
from tests.support.sudo_project import (
    files_with_password,
    remove_keys,
    store_old_password,
    write_project,
)
from tests.tui.harness import open_app
from tests.tui.test_sudo import answer, exit_code
from tests.tui.test_sudo import project as project


async def test_a_health_check_asks_and_stores_in_a_project_without_a_key(servers, project):
    write_project(project, servers.isolated(), one="asks", two="asks", free="free")
    async with open_app(ConsoleApp()) as ui:
        await ui.sees("Machines (3)")
        check_health(ui.app.home, ["one", "two", "free"])
        await ui.sees("sudo needs a password on one, two.")
        await ui.until(lambda: ui.app.monotonic() > ui.app.screen.ignores_until)
        await ui.press("tab", "space")
        await ui.sees("[x] Store")
        await answer(ui, PASSWORD)
        await ui.sees("is stored", "Keep a copy")
        await ui.until(lambda: not ui.app.jobs.activities)
    stored = {host.name: host.vars.get("become_password") for host in find_project(project).hosts}
    assert stored == {"one": "secret:sudo", "two": "secret:sudo", "free": None}
    assert (project / "preflight.yml").read_text().count("# a comment") == 3
    assert files_with_password(project) == []
    assert preflight(project, "apply", "site.yml", env=environment(project.parent)).code == 0


async def test_a_review_stays_valid_when_its_check_stores_the_password(servers, project):
    write_project(project, servers.isolated(), one="asks")
    task = {"file": {"dest": str(project.parent / "page"), "content": "x"}}
    (project / "site.yml").write_text(json.dumps({"become": True, "tasks": [task]}))
    async with open_app(ConsoleApp()) as ui:
        ui.app.start_run(["check", "site.yml", "--save", "review.json"])
        await ui.sees("sudo needs a password")
        await ui.click("Store it as a secret")
        await answer(ui, PASSWORD)
        await ui.sees("is stored")
        await ui.until(lambda: ui.app.bridge.ended and (project / "review.json").exists())
        assert await exit_code(ui, "apply", "--reviewed", "review.json") == 0
    assert files_with_password(project) == []


async def test_escape_declines_and_a_refresh_never_asks(servers, project):
    write_project(project, servers.isolated(), one="asks")
    async with open_app(ConsoleApp()) as ui:
        result = await ui.app.jobs.run_command(["health", "site.yml"])
        assert "sudo requires a password" in result.output
        ui.app.start_run(["apply", "site.yml"])
        await ui.sees("sudo needs a password on one.")
        await ui.until(lambda: ui.app.monotonic() > ui.app.screen.ignores_until)
        await ui.press("escape")
        assert await exit_code(ui) == 1


async def test_the_log_viewer_asks_and_a_later_command_uses_the_answer(servers, project):
    write_project(project, servers.isolated(), one="asks")
    (log := project.parent / "app.log").write_text("for root alone\n")
    log.chmod(0o600)
    async with open_app(ConsoleApp()) as ui:
        await ui.sees("Machines (1)")
        lines = []
        following = ui.app.home.follow_log(
            "one", str(log), lambda update: lines.extend(update.lines), as_root=True
        )
        worker = ui.app.run_worker(following)
        await ui.sees("sudo needs a password on one.")
        await answer(ui, PASSWORD)
        await ui.until(lambda: lines == ["for root alone"])
        worker.cancel()
        fetched = await ui.app.jobs.run_command(["fetch", "-t", "one", "--become", str(log)])
        assert fetched.code == 0, fetched.output
        ask_path(ui.app.home, ["one"])
        await ui.sees("fetch from one")
        ui.app.screen.dismiss(str(log))
        await ui.sees("Fetch from one: failed", "Fetch as root")
        assert "--become" not in ui.text
    assert files_with_password(project) == []


async def test_a_refresh_tries_no_capture_after_sudo_has_refused_its_password(servers, project):
    server = servers.isolated("SetEnv PATH=/etc/bin:/usr/bin:/bin")  # it has its own /etc
    (server.folder / "etc/bin").mkdir()
    (server.folder / "etc/bin/preflight-app").symlink_to("/bin/true")  # listing apps takes sudo
    write_project(project, server, one="asks", two="asks", free="free")
    store_old_password(project)
    config = project / "preflight.yml"
    config.write_text(config.read_text().replace("inventory:", "inventory:\n  vars_dir: ."))
    (project / "group_vars").mkdir()
    (project / "group_vars/all.yml").write_text("screenshot_display: /missing.png\n")
    async with open_app(ConsoleApp()) as ui:
        await ui.sees("Machines (3)")
        for name in ("one", "free"):
            order = Order(target=name, kind="health", with_picture=True)
            assert not (await ui.app.home.live.refresher.carry_out(order)).error
    assert [*Gallery.of_project(project).read()] == ["free"]


async def test_a_session_asks_once_and_keeps_the_password_in_no_file(servers, project):
    write_project(project, servers.isolated(), one="asks", two="asks", free="free")
    async with open_app(ConsoleApp()) as ui:
        ui.app.start_run(["exec", "--become", "--target=all", "--", "id"])
        await ui.sees("sudo needs a password on one, two.")
        assert "login password" not in ui.text
        await answer(ui, "wrong")
        await ui.sees("refused the password")
        await answer(ui, PASSWORD)
        assert await exit_code(ui) == 0
        assert await exit_code(ui, "apply", "site.yml", "--processes=2") == 0
    assert files_with_password(project) == []


async def test_a_session_asks_for_each_login_until_a_password_is_shared(servers, project):
    server = servers.isolated()
    write_project(project, server, one="asks", two="plain", three="asks")
    remove_keys(project, server)
    command = "exec", "--target=all", "--concurrency=1", "--fail-fast", "--", "id"
    async with open_app(ConsoleApp()) as ui:
        ui.app.start_run(list(command))
        await ui.sees("one needs the login password of asks@", server.host_key.get_fingerprint())
        await answer(ui, PASSWORD)
        await ui.sees("two needs the login password of plain@")
        await ui.click("Use it for all machines")
        await answer(ui, PASSWORD)
        assert await exit_code(ui) == 0
        assert await exit_code(ui, *command) == 0
    assert files_with_password(project) == []


async def test_a_new_playbook_is_valid_and_overwrites_nothing(project, monkeypatch):
    monkeypatch.setattr("preflight_tui.console.home.session.open_editor", lambda *_: None)
    async with open_app(ConsoleApp()) as ui:
        await ui.sees("n add")
        await ui.press("2")
        await ui.sees("N creates a playbook", "N new")
        await ui.press("N", *"no", "enter")
        await ui.sees("no.yml", "✓ valid")
        (project / "no.yml").write_text("tasks: []\n")
        await ui.press("N", *"no", "enter")
        await ui.sees("Cannot create no.yml")
    assert (project / "no.yml").read_text() == "tasks: []\n"


async def test_a_refresh_that_was_asked_for_gets_the_typed_login_password(servers, project):
    server = servers.isolated()
    write_project(project, server, one="asks")
    remove_keys(project, server)
    (project / "site.yml").write_text(
        "targets: all\ntasks: [{debug: {msg: hello}}]\nhealth: [{shell: {cmd: id}}]"
    )
    async with open_app(ConsoleApp(), (120, 35)) as ui:
        await ui.sees("Machines (1)")
        await ui.press("r")
        await ui.sees("one needs the login password")
        await answer(ui, PASSWORD)
        await ui.sees("1 healthy")
    assert files_with_password(project) == []
