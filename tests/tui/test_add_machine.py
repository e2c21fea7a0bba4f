"""Adding a machine from the console, against OpenSSH."""

from __future__ import annotations

from contextlib import asynccontextmanager
from pathlib import Path

import pytest
from textual.widgets import Input

from preflight.engine.queries import resolve_hosts
from preflight.project.inventory.loader import find_project
from preflight_tui.console.app import ConsoleApp
from tests.support.doctor import short_pause as short_pause
from tests.support.ssh_fixtures import servers as servers
from tests.support.sshd import PASSWORD, new_key
from tests.tui.harness import open_app

CONFIG = (
    "# the museum\ninventory:\n  hosts:\n    - name: here  # the desk\n      transport: local\n"
)


@pytest.fixture
def known_hosts(tmp_path, monkeypatch) -> Path:
    """Enter a project, with a home folder of its own."""
    for name in ("home", "project"):
        (tmp_path / name).mkdir()
    (tmp_path / "project/preflight.yml").write_text(CONFIG)
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    monkeypatch.delenv("SSH_AUTH_SOCK", raising=False)
    monkeypatch.chdir(tmp_path / "project")
    return tmp_path / "home/.ssh/known_hosts"


@asynccontextmanager
async def submitted(server, **fields):
    async with open_app(ConsoleApp()) as ui:
        await ui.press("n")
        await ui.sees("Add machine")
        values = {"address": f"127.0.0.1:{server.port}", "name": "lobby", **fields}
        for name, value in values.items():
            ui.app.screen.query_one(f"#{name}", Input).value = value
        await ui.click("Connect")
        yield ui


async def test_a_changed_key_is_not_offered_for_trust(servers, known_hosts, tmp_path):
    server = servers.get()
    other = new_key(tmp_path / "other").export_public_key().decode()
    known_hosts.parent.mkdir()
    known_hosts.write_text(f"[127.0.0.1]:{server.port} {other}")
    async with submitted(server) as ui:
        await ui.sees("lobby failed the test", "has changed")
        await ui.press("enter")
        await ui.sees("Add machine", f"127.0.0.1:{server.port}")
    assert known_hosts.read_text() == f"[127.0.0.1]:{server.port} {other}"


async def test_the_password_stays_if_the_server_refuses_the_key(servers, known_hosts):
    server = servers.isolated("PubkeyAuthentication no")
    async with submitted(server, username="asks", password=PASSWORD) as ui:
        await ui.sees("New host key")
        await ui.press("y")
        await ui.sees("Create an SSH key")
        await ui.press("i")
        await ui.sees("lobby still needs its password", "PubkeyAuthentication")
        assert Path("preflight.yml").read_text() == CONFIG
        await ui.press("enter")
        await ui.sees("Added lobby")
    assert resolve_hosts(find_project(Path.cwd()), ["lobby"])[0].password == PASSWORD


async def test_the_form_explains_what_is_wrong(servers, known_hosts):
    async with submitted(servers.get(), name="here") as ui:
        await ui.sees("Add machine", "already has a host named here")
