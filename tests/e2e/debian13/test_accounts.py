"""``user`` and ``group`` tasks leave Debian 13 usable: its folders, the login and its sudo."""

import subprocess

import pytest

from tests.support.debian13 import TIMEOUT_S, Debian13, write_inventory
from tests.support.site import Site

pytestmark = [pytest.mark.xdist_group("debian13"), pytest.mark.timeout(TIMEOUT_S)]

ACCOUNT_FILES = "cat /etc/passwd /etc/shadow /etc/group /etc/gshadow"
SUDO_THROUGH_GROUP = """
usermod -aG sudo,video admin
echo '%sudo ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/admin
"""


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path / "project")


@pytest.fixture
def machine(tmp_path, site, request):
    has_sudo_rs = getattr(request, "param", "") == "sudo-rs"
    with Debian13(tmp_path / "lab", rust_tools=has_sudo_rs) as machine:
        write_inventory(site.folder, lab=machine)
        yield machine


both_sudos = pytest.mark.parametrize("machine", ["sudo", "sudo-rs"], indirect=True)


def apply(site, *tasks, code=0):
    site.playbook(*tasks, become=True)
    return " ".join(site.apply(code=code).split())


def admin(**params):
    return {"user": {"name": "admin", **params}}


def log_in(machine, command="sudo -n id -u"):
    """Return what a command prints in a new login of ``admin``."""
    options = ["-oBatchMode=yes", "-oStrictHostKeyChecking=no", "-oUserKnownHostsFile=/dev/null"]
    address = ["-i", machine.key, f"-p{machine.port}", "admin@127.0.0.1"]
    ssh = ["ssh", "-F/dev/null", *options, *address, command]
    return subprocess.run(ssh, capture_output=True, text=True, check=False).stdout.strip()


def assert_refused(site, machine, task, cause):
    before = machine.run(ACCOUNT_FILES)
    output = apply(site, task, code=1)
    assert cause in output
    assert "--ignore-warning login_key_removed" in output
    assert machine.run(ACCOUNT_FILES) == before


@pytest.mark.full_except("sudo")
@both_sudos
def test_login_keeps_the_group_that_grants_sudo(site, machine):
    machine.run(SUDO_THROUGH_GROUP)
    leave = admin(groups=["audio"], only_groups=True, shell="/bin/bash")
    assert_refused(site, machine, leave, "could no longer use sudo")
    remove = {"group": {"name": "sudo", "ensure": "absent"}}
    assert_refused(site, machine, remove, "could no longer use sudo")
    assert log_in(machine) == "0"


def test_login_stays_acceptable_to_sshd(site, machine):
    machine.run("""
        groupadd remote; groupadd sftp; groupadd banned; usermod -aG remote admin -p '*'
        printf '%s\\n' 'UsePAM no' 'AllowGroups rem*' 'DenyGroups banned' \\
          'Match Group sftp Address *' 'ForceCommand internal-sftp' >/etc/ssh/sshd_config.d/a.conf
    """)
    assert_refused(site, machine, admin(only_groups=True), "AllowGroups or DenyGroups")
    assert_refused(site, machine, admin(groups=["banned"]), "AllowGroups or DenyGroups")
    assert_refused(site, machine, admin(groups=["sftp"]), "restrict it to SFTP")
    assert_refused(site, machine, admin(password_hash="!"), "UsePAM no")
    assert log_in(machine) == "0"
