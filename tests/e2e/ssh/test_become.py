"""``become`` over SSH, with the real sudo."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight.errors import Reason, TargetError
from preflight.interfaces.target import Become
from tests.support.ssh_fixtures import Servers, ssh_target
from tests.support.sshd import PASSWORD, sudo_skip_reason
from tests.support.waiting import default_timeout

pytestmark = pytest.mark.skipif(bool(sudo_skip_reason()), reason=sudo_skip_reason() or "-")


async def test_missing_password_is_reported(servers: Servers) -> None:
    async with default_timeout(), ssh_target(servers.isolated(), "asks") as target:
        with pytest.raises(TargetError) as caught:
            await target.exec("true", become=Become())
        assert caught.value.reason is Reason.SUDO_PASSWORD_REQUIRED
        assert (await target.exec("echo on")).text == "on\n"


async def test_policy_refusal_quotes_sudo(servers: Servers) -> None:
    async with default_timeout(), ssh_target(servers.isolated(), "plain") as target:
        with pytest.raises(TargetError, match=r"plain is not in the sudoers file.*su -c.*usermod"):
            await target.exec("true", become=Become(password=PASSWORD))


async def test_missing_sudo_is_reported(servers: Servers) -> None:
    server = servers.isolated("SetEnv PATH=/nowhere")
    (Path(server.folder) / "bin").mkdir(exist_ok=True)
    for tool in ("sh", "cat", "grep", "sleep", "id", "uname", "setsid", "env", "hostname"):
        link = server.folder / "bin" / tool
        if not link.exists():
            link.symlink_to(f"/usr/bin/{tool}")
    server = servers.isolated(f"SetEnv PATH={server.folder}/bin")
    async with default_timeout(), ssh_target(server, "free") as target:
        with pytest.raises(TargetError) as caught:
            await target.exec("true", become=Become())
        assert caught.value.reason is Reason.SUDO_MISSING


async def test_the_password_is_in_no_argument_and_no_environment(servers: Servers) -> None:
    server = servers.isolated()
    canary = PASSWORD.encode()
    secret = "s3cret-canary"
    become = Become(password=PASSWORD)
    async with default_timeout(), ssh_target(server, "asks") as target:
        seen = await target.exec(
            "cat >/dev/null; cat /proc/[0-9]*/cmdline; cat /proc/[0-9]*/environ",
            stdin=secret.encode(),
            become=become,
            keep_bytes=10_000_000,
        )
        assert canary not in seen.stdout
        assert secret.encode() not in seen.stdout
        shown = await target.exec(
            "cat /proc/[0-9]*/cmdline", env={"S": secret}, keep_bytes=10_000_000
        )
        assert secret.encode() not in shown.stdout
        shown = await target.exec(f": {secret}; cat /proc/[0-9]*/cmdline", keep_bytes=10_000_000)
        assert secret.encode() not in shown.stdout
