"""The expensive tests of ``../test_new_shells.py``."""

import json
import os

import pytest

from tests.e2e.ssh.test_new_shells import ROOT, shell_pid
from tests.e2e.ssh.test_new_shells import pytestmark as pytestmark
from tests.e2e.ssh.test_new_shells import server as server
from tests.support.become_fixtures import BecomeSandbox
from tests.support.command import preflight
from tests.support.ssh_fixtures import ssh_target
from tests.support.waiting import default_timeout, eventually


def playbook(tasks):
    named = [{"name": f"task {number}", **task} for number, task in enumerate(tasks)]
    return json.dumps({"become": True, "tasks": named})


def join_and_use_a_group(account, folder):
    become = {"user": account}
    return [
        {"directory": {"path": f"{folder}/films", "group": "video", "mode": "0770"}},
        {"directory": {"path": f"{folder}/films"}, "become": become},
        {"user": {"name": account, "groups": ["video"]}},
        {"directory": {"path": f"{folder}/films/day"}, "become": become},
    ]


def test_a_local_account_can_use_its_new_group(folder):
    sandbox = BecomeSandbox(folder, "free")
    sandbox.write(playbook(join_and_use_a_group("plain", folder)))
    outcome = sandbox.run("apply", "site.yml", "-t", "localhost")
    assert (folder / "films/day").is_dir(), outcome


def test_the_old_local_shell_goes_on_if_sudo_refuses(folder):
    sandbox = BecomeSandbox(folder, "plain")
    sandbox.rule("%films ALL=(ALL) NOPASSWD: ALL\nDefaults !authenticate")
    with (folder / "etc/group").open("a") as groups:
        groups.write("films:x:47100:plain\n")
    (folder / "etc/sudo.conf").write_text("Set group_source dynamic\n")
    leave = {"user": {"name": "plain", "groups": ["video"], "only_groups": True}}
    leave["ignore_warnings"] = ["login_key_removed"]  # losing sudo is the point of this test
    sandbox.write(
        playbook(
            [{"directory": {"path": f"{folder}/a"}}, leave, {"directory": {"path": f"{folder}/b"}}]
        )
    )
    outcome = sandbox.run("apply", "site.yml", "-t", "localhost")
    assert (folder / "b").is_dir(), outcome


@pytest.fixture
def apply(server, tmp_path):
    def run(*tasks):
        host = {"name": "far", "address": "127.0.0.1", "port": server.port, "username": "free"}
        hosts = [{**host, "private_key": str(server.key_file)}]
        (tmp_path / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
        (tmp_path / "site.yml").write_text(playbook(tasks))
        outcome = preflight(tmp_path, "apply", "site.yml")
        assert outcome.code == 0, outcome

    return run


@pytest.mark.parametrize("account", ["plain", "free"], ids=["another", "the login"])
def test_an_account_can_use_its_new_group(apply, folder, account):
    apply(*join_and_use_a_group(account, folder))
    assert (folder / "films/day").is_dir()


def test_an_account_gets_the_new_id_of_its_group(apply, folder):
    become = {"user": "plain"}
    apply(
        {"user": {"name": "plain", "groups": ["video"]}},
        {"directory": {"path": str(folder)}, "become": become},
        {"group": {"name": "video", "gid": 47200}},
        {"directory": {"path": f"{folder}/films", "group": "video", "mode": "0770"}},
        {"directory": {"path": f"{folder}/films/day"}, "become": become},
    )
    assert (folder / "films/day").is_dir()


@pytest.mark.parametrize("way", ["file", "file_line", "link", "loop", "sync"])
def test_the_next_check_runs_with_the_new_environment(apply, server, folder, tmp_path, way):
    """The new Path has a ``stat`` that leaves a trace, and the last task only checks."""
    (folder / "stat").write_text(f'#!/bin/sh\ntouch {folder}/seen\nexec /usr/bin/stat "$@"\n')
    (folder / "stat").chmod(0o755)
    (folder / "link").symlink_to("/etc")
    (folder / "room").mkdir(0o700)
    with (server.folder / "etc/sudoers").open("a") as rules:
        rules.write("Defaults !secure_path, env_keep -= PATH\n")
    line = f"PATH={folder}:/usr/bin:/bin"
    (tmp_path / "etc").mkdir()
    (tmp_path / "etc/environment").write_text(text := f"{line}\n")
    changes = {
        "file": {"file": {"dest": "/etc/environment", "content": text}},
        "file_line": {"file_line": {"path": "/etc/environment", "line": line}},
        "link": {"file": {"dest": f"{folder}/link/environment", "content": text}},
        "loop": {
            "file": {"dest": "/etc/{{ item }}", "content": text},
            "for_each": ["environment", "other"],
        },
        "sync": {"sync": {"src": "etc", "dest": "/etc"}},
    }
    apply(
        changes[way],
        {
            "file": {
                "dest": f"{folder}/stat",
                "content": (folder / "stat").read_text(),
                "mode": "0755",
            }
        },
    )
    assert (folder / "seen").exists()


def test_other_tasks_keep_the_shell(apply, folder):
    apply(
        {"shell": {"script": "echo SITE=hall >/etc/environment"}},
        {"file_line": {"path": "/etc/environment", "line": "SITE=hall"}},
        {"user": {"name": "plain"}},
        {"file": {"dest": "/etc/other", "content": "text"}},
        {"shell": {"script": f'echo "[$SITE]" >{folder}/seen'}},
    )
    assert (folder / "seen").read_text() == "[]\n"


async def test_a_shell_is_replaced_once_and_frees_its_channel(server):
    async with default_timeout(), ssh_target(server) as target:
        pids = set()
        for _ in range(12):  # OpenSSH allows ten channels
            target.outdate_sudo_shells()
            pids |= {await shell_pid(target), await shell_pid(target)}
    assert len(pids) == 12
    assert (server.folder / "sshd.log").read_text().count("Accepted publickey") == 1


async def test_a_daemon_of_the_old_shell_can_still_write(server, folder):
    os.mkfifo(folder / "go")
    daemon = f"read line <{folder}/go; echo out && echo err >&2 && touch {folder}/alive"
    async with default_timeout(), ssh_target(server) as target:
        await target.exec(f"setsid sh -c '{daemon}' &", become=ROOT)
        target.outdate_sudo_shells()
        await target.exec(f"echo >{folder}/go", become=ROOT)
        await eventually((folder / "alive").exists)


async def test_work_in_the_background_keeps_its_temporary_file(server):
    async with default_timeout(), ssh_target(server) as target:
        files = await target.session()._files_for(ROOT)
        async with files.scratch_file(b"input") as path:
            old = await shell_pid(target)
            target.outdate_sudo_shells()
            assert await shell_pid(target) != old
            assert (await target.exec(f"kill -0 {old} && cat {path}", become=ROOT)).text == "input"
