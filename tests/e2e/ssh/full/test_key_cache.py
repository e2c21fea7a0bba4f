"""The cache of the key that each server accepted last."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from preflight.targets.ssh.auth import key_digest
from tests.support.ssh_fixtures import Servers, ssh_target
from tests.support.sshd import new_key, sshd_skip_reason

pytestmark = pytest.mark.skipif(bool(sshd_skip_reason()), reason=sshd_skip_reason() or "-")


async def test_last_accepted_key_is_offered_first(
    servers: Servers, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("HOME", str(folder))
    monkeypatch.delenv("XDG_CACHE_HOME", raising=False)
    monkeypatch.delenv("SSH_AUTH_SOCK", raising=False)
    server = servers.get("LogLevel VERBOSE")
    keys = folder / ".ssh"
    keys.mkdir()
    shutil.copy(server.key_file, keys / "id_ed25519")
    other = new_key(keys / "id_ecdsa")  # earlier in the default order

    async def refused() -> int:
        """Log in, and return the number of refused keys."""
        log = server.folder / "sshd.log"
        before = log.read_bytes().count(b"Failed publickey")
        async with ssh_target(server, private_key="") as target:
            assert (await target.exec("echo in")).text == "in\n"
        return log.read_bytes().count(b"Failed publickey") - before

    assert [await refused(), await refused()] == [1, 0]
    (entry,) = (folder / ".cache/preflight-tui/keys").iterdir()
    key_list = entry.read_text(encoding="ascii").partition(" ")[0]
    # a stale entry
    entry.write_text(f"{key_list} {key_digest(other.public_data)}", encoding="ascii")
    assert [await refused(), await refused()] == [1, 0]
    new_key(keys / "id_rsa")  # a changed key list invalidates the cache
    assert [await refused(), await refused()] == [2, 0]
    shutil.rmtree(folder / ".cache")
    (folder / ".cache").touch()  # the cache is not writable
    assert [await refused(), await refused()] == [2, 2]
