"""``become`` over SSH, with the real sudo."""

from __future__ import annotations

import asyncio
from pathlib import Path

import pytest

from preflight.errors import Reason, TargetError
from preflight.interfaces.target import Become
from preflight.targets.ssh.target import SshTarget
from tests.support.ssh_fixtures import Servers, ssh_over, ssh_target
from tests.support.sshd import PASSWORD, sudo_skip_reason
from tests.support.tcp_proxy import proxy
from tests.support.waiting import default_timeout, eventually

pytestmark = pytest.mark.skipif(bool(sudo_skip_reason()), reason=sudo_skip_reason() or "-")

CASES = {
    "NOPASSWD": ("free", Become()),
    "NOPASSWD, unused password": ("free", Become(password=PASSWORD)),
    "a password": ("asks", Become(password=PASSWORD)),
    "already root": ("root", Become()),
    "already root, unused password": ("root", Become(password=PASSWORD)),
    "root becomes another": ("root", Become(user="plain", password=PASSWORD)),
    "another": ("asks", Become(user="plain", password=PASSWORD)),
}


@pytest.mark.parametrize("name", CASES)
async def test_command_runs_as_the_user_and_reads_only_its_own_stdin(
    servers: Servers, name: str
) -> None:
    account, become = CASES[name]
    async with default_timeout(), ssh_target(servers.isolated(), account) as target:
        for stdin in (b"", b"data\n", b"x" * 70_000):
            result = await target.exec("id -un; cat", stdin=stdin, become=become)
            assert result.stdout == become.user.encode() + b"\n" + stdin
            assert result.stderr == b""
        assert (await target.exec("id -un")).text == f"{account}\n"


async def test_files_are_written_and_read_as_the_user(servers: Servers, folder: Path) -> None:
    become = Become(password=PASSWORD)
    async with default_timeout(), ssh_target(servers.isolated(), "asks") as target:
        for size in (10, 200_000, 1_200_000):
            path = folder / "f"
            await target.put_file(str(path), b"z" * size, mode=0o600, become=become)
            assert path.read_bytes() == b"z" * size
            assert path.stat().st_uid == 0
            with pytest.raises(TargetError, match="Permission denied"):
                await target.get_file(str(path))
            assert await target.get_file(str(path), become=become) == b"z" * size


@pytest.mark.usefixtures("quiet_control_shell")
async def test_a_second_command_costs_one_round_trip(servers: Servers) -> None:
    server = servers.isolated()
    async with proxy(server.port) as line, ssh_over(line, server, "free") as target:
        await target.exec("true", become=Become())
        before = line.turns
        assert (await target.exec("id -u", become=Become())).text == "0\n"
        assert line.turns - before == 1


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


@pytest.mark.full_for("1")
@pytest.mark.parametrize("tries", [1, 3])
async def test_wrong_password_is_tried_once_across_users_and_operations(
    servers: Servers, tries: int
) -> None:
    server = servers.isolated(f"ClientAliveInterval {95 + tries}")
    log = server.folder / "sudo.log"
    with (server.folder / "etc" / "sudoers").open("a", encoding="ascii") as rules:
        rules.write(f'Defaults logfile="{log}"\nDefaults passwd_tries={tries}\n')

    async def refused(target: SshTarget, user: str) -> None:
        become = Become(user=user, password="wrong")
        for work in (
            target.exec("true", become=become),
            target.get_file("/x", become=become),
            target.put_file("/dev/null/x", bytes(200_000), become=become),
        ):
            with pytest.raises(TargetError) as caught:
                await work
            assert caught.value.reason is Reason.SUDO_AUTH_FAILED

    async with default_timeout(), ssh_target(server, "asks") as target:
        async with asyncio.TaskGroup() as group:
            for user in ("root", "root", "free"):
                group.create_task(refused(target, user))
        await refused(target, "plain")
        await eventually(lambda: log.exists() and "incorrect password" in log.read_text())
    assert log.read_text(encoding="utf-8").count("incorrect password attempt") == 1
