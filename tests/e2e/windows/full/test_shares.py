"""The expensive tests of ``../test_shares.py``."""

import pytest
import yaml

from preflight.errors import TargetError
from preflight.interfaces.target import Become
from preflight.project.playbook.ansible_windows import SHARE_LOGIN
from tests.e2e.windows.test_shares import PASSWORD, SHARE
from tests.support.site import Site
from tests.support.windows.scripts import ECHO, script
from tests.support.windows.targets import connect, write_project

ACCOUNTS = {SHARE: {"user": r"nas\builds", "password": PASSWORD}}


def test_check_apply_and_retry_each_log_in_for_the_task_alone(server, tmp_path):
    machine, site = server.machine, Site(tmp_path)
    machine.write("C:/Server/player/a.exe", b"build")
    copy = {"sync": {"remote_src": "C:/Share/player", "dest": "C:/Exhibit"}}
    write_project(tmp_path, server)
    probe = {"directory": {"path": "C:/Share/player", "ensure": "absent"}}  # changes if connected
    copy |= yaml.safe_load(SHARE_LOGIN)
    site.playbook(copy, probe, vars={"nas_password": PASSWORD})

    assert "the server has no share of this name" in site.apply(code=1)
    machine["shares"] = ACCOUNTS
    assert PASSWORD not in site.run("retry", "--verbose")
    assert machine.path("C:/Exhibit/a.exe").read_bytes() == b"build"
    assert machine.path("C:/Server/player/a.exe").exists()
    assert "would change" not in site.run("check", "site.yml")
    assert len(machine["share_logins"]["attempts"]) == 3


async def test_logs_in_once_per_agent_and_tries_a_wrong_password_once(server):
    server.machine["shares"] = ACCOUNTS
    right = Become(share="//nas/builds/player", user="builds", password=PASSWORD)
    wrong = Become(share=SHARE, user="builds", password="wrong")
    async with connect(server) as target:
        for _ in range(2):
            await target.call(ECHO, {}, become=right)
            with pytest.raises(TargetError, match=r"rejected become\.password"):
                await target.call(ECHO, {}, become=wrong)
        with pytest.raises(TargetError, match="in single quotes"):
            await target.call(ECHO, {}, become=Become(share="nas", user="a", password="b"))
        with pytest.raises(TargetError, match="outcome is unknown"):
            await target.call(script("end", "Stop-Process -Id $PID"), {})
        async with target.using_shares():  # a task in the background
            async with target.using_shares():
                await target.call(ECHO, {}, become=right)
            assert server.machine.path("C:/Share").is_symlink()
        assert not server.machine.path("C:/Share").is_symlink()
        async with target.using_shares():  # a program that knows the path by itself
            await target.exec("exit 0")
            assert server.machine.path("C:/Share").is_symlink()
        assert not server.machine.path("C:/Share").is_symlink()
        await target.call(ECHO, {"path": r"\\NAS\builds\setup.exe"})  # a later task without become
        assert server.machine.path("C:/Share").is_symlink()
    assert not server.machine.path("C:/Share").is_symlink()
    first, second, third, *later = server.machine["share_logins"]["attempts"]
    assert first == second != third
    assert later == [third, third]
