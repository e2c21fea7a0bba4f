"""The expensive tests of ``../test_login_prompt.py``."""

import json
import os
import signal
from pathlib import Path

import pytest
import yaml

from tests.e2e.ssh.test_login_prompt import PROMPT, answer, logged
from tests.e2e.ssh.test_login_prompt import project as project
from tests.e2e.ssh.test_login_prompt import pytestmark as pytestmark
from tests.e2e.ssh.test_login_prompt import server as server
from tests.support.command import environment, preflight
from tests.support.on_terminal import finish, start
from tests.support.sshd import PASSWORD, new_key, sshd
from tests.support.sudo_project import files_with_password, remove_keys, write_project
from tests.support.waiting import wait_until


@pytest.mark.parametrize("processes", ["1", "2"])
def test_a_wrong_password_is_sent_once_each_time_and_kept_nowhere(project, server, processes):
    command = start(project, "apply", "site.yml", "--debug", "--processes", processes)
    answer(command, f"login password of asks@127.0.0.1:{server.port}", f"\tnot {PASSWORD}\r")
    answer(command, "refused the password", f"\tnot {PASSWORD}\r")
    answer(command, "refused the password", f"\t{PASSWORD}\r")
    answer(command, "sudo needs a password", "\t")
    done = finish(command)
    assert (done.code, done.out.count(PROMPT)) == (0, 4), done
    assert logged(server, "Failed password") == 2
    assert "pässword" not in command.shown
    assert files_with_password(project) == []


@pytest.mark.parametrize("server", [["MaxAuthTries 1"]], indirect=True)
def test_a_new_machine_that_hangs_up_on_our_keys_is_asked_about_once(project, server, tmp_path):
    new_key(server.key_file)
    write_project(project, server, one="asks")
    server.known_hosts().unlink()
    hang = {"shell": {"script": "sleep 60"}, "ignore_errors": True}
    after = {"shell": {"script": "true"}}
    (project / "site.yml").write_text(json.dumps({"tasks": [hang, after]}))
    command = start(project, "apply", "site.yml")
    answer(command, f"is new: {server.host_key.get_fingerprint()}", "wrong\r")
    answer(command, "refused the password", f"{PASSWORD}\r")
    wait_until(lambda: any(process.command == "sleep 60" for process in server.ops()))
    server.cut()
    done = finish(command)
    assert done.out.count(PROMPT) == 2, done
    assert logged(server, "Failed password") == 1
    assert logged(server, "Accepted password") > 1, done


def test_without_a_terminal_the_error_says_how_to_store_a_password(project):
    done = preflight(project, "apply", "site.yml")
    assert "`preflight secret encrypt login`" in " ".join(done.out.split())
    env = environment(project.parent)
    done = preflight(project, "secret", "encrypt", "login", "--from-stdin", env=env, stdin=PASSWORD)
    assert done.code == 0, done
    config = project / "preflight.yml"
    config.write_text(config.read_text().replace('"port"', '"password": "secret:login", "port"'))
    assert preflight(project, "facts", "-t", "one", env=env).code == 0


def test_the_waves_of_a_rollout_ask_no_more(project):
    flags = "--waves=1,rest", "--soak=1s", "--processes=2"
    command = start(project, "apply", "site.yml", *flags)
    answer(command, "needs the login password", f"\t{PASSWORD}\r")
    answer(command, "sudo needs a password", "\t")
    done = finish(command)
    assert (done.code, done.out.count(PROMPT)) == (0, 2), done


@pytest.mark.parametrize("server", [["LoginGraceTime 2"]], indirect=True)
def test_other_machines_go_on_and_typing_is_no_timeout(project, server):
    """The task of ``two`` outlasts the time limits of the other's login."""
    config = project / "preflight.yml"
    hosts = config.read_text().replace('"two"', f'"two", "private_key": "{server.key_file}"')
    config.write_text(hosts.replace('"one"', '"one", "timeout": "2s"'))
    mark = server.home("asks") / "done"
    script = f"[ -e {mark} ] || sleep 3; touch {mark}"
    command = start(project, "exec", "-t", "all", "--", "sh", "-c", script)
    command.until(PROMPT)
    wait_until(mark.exists)
    command.type(f"{PASSWORD}\r")
    assert finish(command).code == 0


@pytest.mark.parametrize("args", [["check", "site.yml"], ["check", "site.yml", "-q"], ["doctor"]])
def test_a_machine_without_sudo_gets_one_remedy(project, server, args):
    (tools := server.folder / "bin").mkdir()
    for tool in Path("/usr/bin").iterdir():
        if tool.name != "sudo":
            (tools / tool.name).symlink_to(tool)
    with sshd(f"SetEnv PATH={tools}") as bare:
        write_project(project, bare, one="plain")
        tasks = [{"name": f"Task {n}", "shell": {"script": f"echo {n}"}} for n in range(6)]
        (project / "site.yml").write_text(json.dumps({"become": True, "tasks": tasks}))
        remedy = (
            "su -c \"sed -i '/^deb.*cdrom:/s/^/#/' /etc/apt/sources.list; apt-get update; "
            'apt-get install -y sudo && /usr/sbin/usermod -aG sudo $USER"'
        )
        for done in preflight(project, *args), finish(start(project, *args)):
            assert done.out.count(remedy) == 1, done.out
            assert "log in as root" not in done.out


def test_the_question_says_that_a_key_is_locked(project, tmp_path):
    locked = new_key(tmp_path / "key").export_private_key("pkcs8-pem", "sesame")
    (folder := project / "home/.ssh").mkdir(parents=True, exist_ok=True)
    (folder / "id_ed25519").write_bytes(locked)
    command = start(project, "exec", "-t", "one", "--", "id")
    answer(command, "id_ed25519 is encrypted", f"{PASSWORD}\r")
    assert finish(command).code == 0


def test_a_password_is_for_one_machine_and_escape_leaves_sudo_its_question(project, server):
    write_project(project, server, one="asks", two="asks", three="asks")
    remove_keys(project, server)
    command = start(project, "exec", "-t", "all", "--become", "--", "id")
    answer(command, "needs the login password", f"{PASSWORD}\r")
    answer(command, "needs the login password", "\x1b")
    answer(command, "sudo needs a password", "\t")
    done = finish(command)
    assert done.out.count(PROMPT) == 3, done
    assert "uid=0" in done.out
    assert logged(server, "Accepted password") == 1


@pytest.mark.parametrize("server", [["PasswordAuthentication no"]], indirect=True)
def test_a_server_that_takes_no_password_causes_no_question(project):
    done = finish(start(project, "facts", "-t", "one"))
    assert "refused by" in done.out
    assert "store a password" not in done.out
    assert "authorized_keys" in done.out


def test_the_question_stays_in_view_when_another_machine_prints(project):
    settings = yaml.safe_load((project / "preflight.yml").read_text())
    settings["inventory"]["hosts"][1] = {"name": "here", "transport": "local"}
    (project / "preflight.yml").write_text(json.dumps(settings))
    late = f"until [ -e {project}/asked ]; do sleep 0.1; done; echo hello"
    command = start(project, "exec", "-t", "all", "--", late)
    command.until(PROMPT)
    (project / "asked").touch()
    command.until("Still waiting for the password: ")
    command.type("\x1b")
    assert finish(command).code == 1


def test_a_changed_host_key_causes_no_question(project, server, tmp_path):
    server.host_key = new_key(tmp_path / "other")
    server.known_hosts()
    assert "has changed" in finish(start(project, "facts", "-t", "one")).out


@pytest.mark.parametrize("name", ["facts", "doctor"])
def test_a_query_asks_for_the_login_but_not_for_sudo(project, name):
    command = start(project, name, "-t", "one")
    answer(command, "45 seconds counts as Esc", f"{PASSWORD}\r")
    done = finish(command)
    assert (done.code, done.out.count(PROMPT)) == (0, 1), done
    assert files_with_password(project) == []


@pytest.mark.parametrize("args", [["facts"], ["exec", "-t", "all", "--", "touch", "done"]])
def test_a_new_host_key_is_announced_after_the_question(project, server, args):
    with sshd() as late:
        settings = yaml.safe_load((project / "preflight.yml").read_text())
        known = project / "known"
        login = {"port": late.port, "private_key": str(late.key_file)}
        settings["inventory"]["hosts"][1] |= {**login, "known_hosts_file": str(known)}
        (project / "preflight.yml").write_text(json.dumps(settings))
        parent = late.process.pid  # unshare, whose only child is sshd
        listener = int(Path(f"/proc/{parent}/task/{parent}/children").read_text())
        os.kill(listener, signal.SIGSTOP)
        try:
            command = start(project, *args)
            command.until(PROMPT)
        finally:
            os.kill(listener, signal.SIGCONT)
        wait_until(known.exists if args == ["facts"] else (late.home("asks") / "done").exists)
        command.type("\t\x1b")
        during, after = finish(command).out.split(PROMPT)[1].split("Password for all machines")
    assert during.strip() == ""
    assert "host key of" in after
