"""The expensive tests of ``../test_sudo_password.py``."""

import pytest

from tests.e2e.ssh.test_sudo_password import project as project
from tests.e2e.ssh.test_sudo_password import pytestmark as pytestmark
from tests.e2e.ssh.test_sudo_password import write_playbook
from tests.support.command import preflight
from tests.support.sshd import PASSWORD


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
