"""The variable ``become_password`` serves every command, with the real sudo."""

import json

import pytest

from tests.support.command import preflight
from tests.support.example import store_secrets
from tests.support.sshd import PASSWORD, sudo_skip_reason

pytestmark = pytest.mark.skipif(bool(sudo_skip_reason()), reason=sudo_skip_reason() or "-")

IS_ROOT = {"name": "Root", "shell": {"script": '[ "$(id -u)" = 0 ]'}}


@pytest.fixture
def project(servers, tmp_path):
    server = servers.isolated()
    login = {
        "address": server.address,
        "port": server.port,
        "private_key": str(server.key_file),
        "known_hosts_file": str(server.known_hosts()),
    }
    hosts = [{"name": name, "username": name, **login} for name in ("asks", "free")]
    config = {
        "inventory": {"vars": {"become_password": "secret:sudo"}, "hosts": hosts},
        "secrets": store_secrets(tmp_path, {"sudo": f"{PASSWORD}\n"}),
    }
    (tmp_path / "preflight.yml").write_text(json.dumps(config))
    write_playbook(tmp_path, True)
    return tmp_path


def write_playbook(project, become):
    playbook = {"become": become, "tasks": [IS_ROOT], "health": [IS_ROOT]}
    (project / "site.yml").write_text(json.dumps(playbook))


@pytest.mark.full_for(
    "apply site.yml --processes 2-Root",
    "doctor asks-root through sudo",
    "exec -t asks --become -- id-uid=0",
)
@pytest.mark.parametrize(
    ("command", "shows"),
    [
        ("apply site.yml", "Root"),
        ("apply site.yml --processes 2", "Root"),
        ("health site.yml", "healthy"),
        ("exec -t asks --become -- id", "uid=0"),
        ("fetch -t asks --become /etc/sudoers", "fetched/asks/etc/sudoers"),
        ("doctor asks", "root through sudo"),
    ],
)
def test_one_variable_serves_every_command(project, command, shows):
    done = preflight(project, *command.split())
    assert done.code == 0, done
    assert shows in done.out
    assert PASSWORD not in done.out + done.err
    stored = [path for path in project.rglob("*") if path.is_file()]
    assert not [path for path in stored if PASSWORD.encode() in path.read_bytes()]


def test_password_of_the_playbook_wins(project):
    write_playbook(project, {"password": PASSWORD})
    assert preflight(project, "apply", "site.yml", "-e", "become_password=outdated").code == 0


def test_unreadable_password_fails_only_where_sudo_asks(project):
    (project / "key.txt").unlink()
    assert preflight(project, "apply", "site.yml", "-t", "free").code == 0
    done = preflight(project, "apply", "site.yml")
    assert done.code == 1
    assert (done.out + done.err).count("become_password cannot be read") == 1


def test_secret_variable_replaces_the_stored_password(project):
    (project / "key.txt").unlink()
    flag = f"--secret-var=become_password={PASSWORD}"
    assert preflight(project, "apply", "site.yml", flag).code == 0
