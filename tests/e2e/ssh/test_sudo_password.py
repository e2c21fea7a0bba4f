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


def test_secret_variable_replaces_the_stored_password(project):
    (project / "key.txt").unlink()
    flag = f"--secret-var=become_password={PASSWORD}"
    assert preflight(project, "apply", "site.yml", flag).code == 0
