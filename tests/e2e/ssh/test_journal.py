"""The journal over SSH: its bounds, its lost connections, and its cost compared with 0.18.0."""

import pytest

from preflight.interfaces.logins import without_logins
from preflight.notes.storage import write_file
from tests.support.ssh_fixtures import ssh_target
from tests.support.sshd import accounts_skip_reason

pytestmark = pytest.mark.skipif(bool(accounts_skip_reason()), reason=accounts_skip_reason() or "-")

OWN_HOME = "SetEnv XDG_STATE_HOME="


async def test_a_closing_write_never_reconnects(servers):
    async with ssh_target(servers.isolated(OWN_HOME), "free") as target:
        target._connections.abort()
        with without_logins():
            assert not await write_file(target, "closing", b"x")
        assert not target._connections.is_open
        assert await write_file(target, "closing", b"x")
