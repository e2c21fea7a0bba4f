"""The expensive tests of ``../test_add_machine.py``."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest
from textual.widgets import Input

from preflight.engine.queries import resolve_hosts
from preflight.project.inventory.loader import find_project
from preflight_tui.console.app import ConsoleApp
from tests.support.doctor import short_pause as short_pause
from tests.support.ssh_fixtures import servers as servers
from tests.support.sshd import PASSWORD
from tests.tui.harness import open_app
from tests.tui.test_add_machine import CONFIG, submitted
from tests.tui.test_add_machine import known_hosts as known_hosts


def fingerprint(server, folder: Path) -> str:
    server.host_key.write_public_key(folder / "host.pub")
    return subprocess.check_output(["ssh-keygen", "-lf", folder / "host.pub"], text=True).split()[1]


async def test_a_machine_is_verified_tested_and_added(servers, known_hosts, tmp_path):
    server = servers.get()
    async with submitted(server, username=server.me, private_key=str(server.key_file)) as ui:
        await ui.sees("New host key", fingerprint(server, tmp_path))
        assert not known_hosts.exists()
        await ui.press("y")
        await ui.sees("lobby is ready", "login")
        assert Path("preflight.yml").read_text() == CONFIG
        await ui.press("enter")
        await ui.sees("Added lobby", "Machines (2)", "online · just now")
        assert ui.app.screen.selected == "lobby"
        await ui.press("n")
        await ui.sees("Add machine")
        filled = {field.id: field.value for field in ui.app.screen.query(Input) if field.value}
        assert filled == {"username": server.me, "private_key": str(server.key_file)}
    assert Path("preflight.yml").read_text().startswith(f"{CONFIG}    - name: lobby\n")
    assert find_project(Path.cwd()).hosts[1].port == server.port
    subprocess.run(
        ["ssh-keygen", "-F", f"[127.0.0.1]:{server.port}", "-f", known_hosts], check=True
    )


async def test_a_name_that_is_also_a_group_is_pointed_out(servers, known_hosts):
    async with submitted(servers.get(), username="nobody-here", groups="lobby") as ui:
        await ui.sees("New host key")
        await ui.press("y")
        await ui.sees("lobby is also a group")


async def test_a_refresh_shows_a_stored_key_even_if_the_login_fails(servers, known_hosts, tmp_path):
    server = servers.get()
    host = f"{{name: lobby, address: 127.0.0.1, port: {server.port}, username: nobody-here}}"
    Path("preflight.yml").write_text(f"inventory: {{hosts: [{host}]}}")
    async with open_app(ConsoleApp()) as ui:
        await ui.press("r")
        await ui.sees("needs the login password")
        await ui.until(lambda: ui.app.monotonic() > ui.app.screen.ignores_until)
        await ui.press("escape")
        await ui.sees("Saved 1 new host key")
        await ui.press("2")
        await ui.sees("Playbooks (")
        await ui.press(":", *"report", "enter")
        await ui.sees("New host keys", fingerprint(server, tmp_path))
    assert known_hosts.exists()


async def test_a_wrong_password_gets_advice_on_passwords(servers, known_hosts):
    async with submitted(servers.isolated(), username="asks", password="wrong") as ui:
        await ui.sees("New host key")
        await ui.press("y")
        await ui.sees("lobby failed the test", "Check the user and the password")
        assert "authorized_keys" not in ui.text


async def test_a_missing_password_leads_back_to_the_form(servers, known_hosts):
    async with submitted(servers.isolated(), username="asks") as ui:
        await ui.sees("New host key")
        await ui.press("y")
        await ui.sees("lobby failed the test", "fill in Password")
        assert "secret:login" not in ui.text


async def test_nothing_is_stored_if_the_key_is_not_trusted(servers, known_hosts):
    async with submitted(servers.get()) as ui:
        await ui.sees("New host key")
        await ui.press("escape")
        await ui.sees("Add machine", "lobby")
        await ui.press("escape")
        await ui.until(lambda: not ui.app.jobs.activities)
    assert not known_hosts.exists()
    assert Path("preflight.yml").read_text() == CONFIG


async def test_a_key_that_was_meant_for_the_list_does_not_trust_a_host_key(servers, known_hosts):
    async with submitted(servers.get()) as ui:
        ui.app.monotonic = lambda: 0.0
        await ui.until(lambda: "Trust this key" in ui.text)
        await ui.press("y", "down", "enter")
        assert "Trust this key" in ui.text
    assert not known_hosts.exists()


@pytest.mark.parametrize(("key", "stored"), [("a", PASSWORD), ("w", "")])
async def test_a_password_is_never_stored_as_plain_text(
    servers, known_hosts, tmp_path, key, stored
):
    async with submitted(servers.isolated(), username="asks", password=PASSWORD) as ui:
        await ui.sees("New host key")
        await ui.press("y")
        await ui.sees(
            "lobby works, and root needs a password", "The console asks for it", "lobby-password"
        )
        await ui.press(key)
        await ui.sees("Added lobby")
        assert (await ui.app.jobs.run_command(["facts", "lobby"])).code == 0
    assert resolve_hosts(find_project(Path.cwd()), ["lobby"])[0].password == stored
    files = [path for path in tmp_path.rglob("*") if path.is_file()]
    assert not [path for path in files if PASSWORD.encode() in path.read_bytes()]


@pytest.mark.parametrize(("user", "outcome"), [("asks", "kept for sudo"), ("plain", "not kept")])
async def test_a_new_key_replaces_the_login_password(servers, known_hosts, user, outcome):
    server = servers.isolated("AuthorizedKeysFile .ssh/authorized_keys")
    async with submitted(server, username=user, password=PASSWORD) as ui:
        await ui.sees("New host key")
        await ui.press("y")
        await ui.sees("You have no SSH key", "Create an SSH key")
        assert not known_hosts.with_name("id_ed25519").exists()
        await ui.press("i")
        await ui.sees("Added lobby", outcome)
        become = ["--become"] if user == "asks" else []
        result = await ui.app.jobs.run_command(["exec", "-t", "lobby", *become, "--", "true"])
        assert result.code == 0, result.output
    project = find_project(Path.cwd())
    assert project.hosts[1].password == ""
    assert list(project.secrets.entries or ()) == (["lobby-password"] if become else [])
