"""The processes and round trips that the fleet benchmark's workloads cost a target."""

from __future__ import annotations

from unittest import mock

import pytest

from preflight.notes.changes import file_prefix
from preflight.notes.storage import write_file
from preflight.targets.ssh.shell import RemoteShell
from tests.support.ssh_fixtures import ssh_target
from tests.support.sshd import accounts_skip_reason

pytestmark = pytest.mark.skipif(bool(accounts_skip_reason()), reason=accounts_skip_reason() or "-")


async def test_a_login_brings_the_change_notes_without_another_script(servers, monkeypatch):
    server = servers.isolated("SetEnv XDG_STATE_HOME=")  # the notes go into the account's home
    async with ssh_target(server, "free") as target:
        assert await write_file(target, f"{file_prefix(target.name)}test.json", b"noted\n")
        assert await write_file(target, "0123.json", "né \\ $x".encode())
    scripts = mock.create_autospec(RemoteShell.run, side_effect=RemoteShell.run)
    monkeypatch.setattr(RemoteShell, "run", scripts)
    target = ssh_target(server, "free")
    target.note_file = "0123.json"
    async with target:
        assert "noted" in target.account.change_notes
        assert target.account.note == "né \\ $x"
        assert scripts.call_count == 0
