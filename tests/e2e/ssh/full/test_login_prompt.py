"""The expensive tests of ``../test_login_prompt.py``."""

import json
from pathlib import Path

import pytest

from tests.e2e.ssh.test_login_prompt import PROMPT, answer, logged
from tests.e2e.ssh.test_login_prompt import project as project
from tests.e2e.ssh.test_login_prompt import pytestmark as pytestmark
from tests.e2e.ssh.test_login_prompt import server as server
from tests.support.command import environment, preflight
from tests.support.on_terminal import finish, start
from tests.support.sshd import PASSWORD, new_key, sshd
from tests.support.sudo_project import files_with_password, write_project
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
