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
from tests.support.ssh_fixtures import Servers, ssh_target
from tests.support.sshd import PASSWORD, Sshd
from tests.support.waiting import default_timeout, eventually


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
