"""The expensive tests of ``../test_like_openssh.py``."""

from __future__ import annotations

from pathlib import Path

import asyncssh

from tests.e2e.ssh.test_like_openssh import assert_both_log_in
from tests.e2e.ssh.test_like_openssh import home as home
from tests.e2e.ssh.test_like_openssh import pytestmark as pytestmark
from tests.support.sshd import new_key, sshd


async def test_rsa_key_prefers_sha512(home: Path) -> None:
    key = asyncssh.generate_private_key("ssh-rsa", key_size=2048)  # pyright: ignore[reportUnknownMemberType]  # asyncssh
    (home / "rsa").write_bytes(key.export_private_key())
    (home / "rsa").chmod(0o600)
    (home / "keys").write_bytes(key.export_public_key())
    keys = f"AuthorizedKeysCommand {Path('/bin/cat').resolve()} {home}/keys"
    lines = [keys, "AuthorizedKeysCommandUser root", "AuthorizedKeysFile none"]
    with sshd(*lines, "PubkeyAcceptedAlgorithms rsa-sha2-512") as server:
        new_key(server.folder / "authority")
        await assert_both_log_in(server, home, config="IdentityFile ~/rsa")
