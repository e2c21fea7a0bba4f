"""The expensive tests of ``../test_become.py``."""

from __future__ import annotations

import asyncio
import json
from pathlib import Path

import pytest

from preflight.errors import Reason, TargetError
from preflight.interfaces.target import Become
from preflight.targets.ssh.target import SshTarget
from tests.e2e.ssh.test_become import pytestmark as pytestmark
from tests.support.command import preflight
from tests.support.ssh_fixtures import Servers, ssh_over, ssh_target
from tests.support.sshd import PASSWORD, Sshd
from tests.support.tcp_proxy import proxy
from tests.support.waiting import default_timeout, eventually

CASES = {
    "NOPASSWD": ("free", Become()),
    "NOPASSWD, unused password": ("free", Become(password=PASSWORD)),
    "a password": ("asks", Become(password=PASSWORD)),
    "already root": ("root", Become()),
    "already root, unused password": ("root", Become(password=PASSWORD)),
    "root becomes another": ("root", Become(user="plain", password=PASSWORD)),
    "another": ("asks", Become(user="plain", password=PASSWORD)),
}


async def test_wrong_password_is_detected_in_any_locale(servers: Servers) -> None:
    """The cases run concurrently, because sudo takes two seconds to refuse."""
    started = [
        servers.isolated("AcceptEnv NOTHING", f"SetEnv LC_ALL={language} LANG={language}")
        for language in ("C", "fr_FR.UTF-8", "ja_JP.UTF-8")
    ]
    async with asyncio.TaskGroup() as group:
        for server in started:
            group.create_task(assert_wrong_password_is_refused(server))


async def assert_wrong_password_is_refused(server: Sshd) -> None:
    log = server.folder / "sshd.log"
    async with default_timeout(), ssh_target(server, "asks") as target:
        with pytest.raises(TargetError) as caught:
            await target.exec("true", become=Become(password="wr'ong $x"))
        assert caught.value.reason is Reason.SUDO_AUTH_FAILED
        assert "wr'ong" not in caught.value.message
        assert (await target.exec("id -u", become=Become(password=PASSWORD))).text == "0\n"
    assert "wr'ong" not in log.read_text(errors="replace")


async def test_wrong_password_is_tried_once_for_concurrent_commands(servers: Servers) -> None:
    """More attempts could lock the account."""
    server = servers.isolated("ClientAliveInterval 95")  # a dedicated server
    log = server.folder / "sudo.log"
    with (server.folder / "etc" / "sudoers").open("a", encoding="ascii") as rules:
        rules.write(f'Defaults logfile="{log}"\n')
    become = Become(password="wrong")

    async def attempt(target: SshTarget) -> Reason:
        with pytest.raises(TargetError) as caught:
            await target.exec("true", become=become)
        return caught.value.reason

    async with default_timeout(), ssh_target(server, "asks") as target:
        async with asyncio.TaskGroup() as group:
            tries = [group.create_task(attempt(target)) for _ in range(3)]
        assert {task.result() for task in tries} == {Reason.SUDO_AUTH_FAILED}
        assert await attempt(target) is Reason.SUDO_AUTH_FAILED
        await eventually(lambda: log.exists() and "incorrect password" in log.read_text())
    assert log.read_text(encoding="utf-8").count("incorrect password attempt") == 1


def test_exec_becomes_root_with_the_password_variable(servers: Servers, tmp_path: Path) -> None:
    server = servers.isolated()
    login = {
        "address": server.address,
        "port": server.port,
        "private_key": str(server.key_file),
        "known_hosts_file": str(server.known_hosts()),
    }
    hosts = [
        {"name": "free", "username": "free", **login},
        {"name": "asks", "username": "asks", **login},
        {"name": "known", "username": "asks", "vars": {"become_password": PASSWORD}, **login},
    ]
    (tmp_path / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    (tmp_path / "password").write_text(PASSWORD)

    def roots(*flags: str) -> tuple[list[str], str]:
        done = preflight(tmp_path, "exec", "-t", "all", "--become", *flags, "--", "id", "-un")
        assert PASSWORD not in done.out + done.err
        words = [line.split()[1:] for line in done.out.splitlines()]
        return sorted(line[0] for line in words if line[1:] == ["out", "root"]), done.out

    names, out = roots()
    assert names == ["free", "known"]
    assert "set become_password" in out
    assert roots("--secret-var", "become_password=@password")[0] == ["asks", "free", "known"]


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
