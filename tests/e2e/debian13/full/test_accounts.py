"""The expensive tests of ``../test_accounts.py``."""

import pytest

from tests.e2e.debian13.test_accounts import (
    SUDO_THROUGH_GROUP,
    admin,
    apply,
    assert_refused,
    both_sudos,
    log_in,
)
from tests.e2e.debian13.test_accounts import machine as machine
from tests.e2e.debian13.test_accounts import pytestmark as pytestmark
from tests.e2e.debian13.test_accounts import site as site


@both_sudos
def test_login_keeps_sudo_however_it_is_granted(site, machine):
    machine.run("echo '%admin ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/admin")
    assert_refused(site, machine, admin(group="users"), "could no longer use sudo")
    assert machine.run("stat -c %G /home/admin") == "admin"

    machine.run("echo 'admin ALL=(root) /usr/bin/uptime' >/etc/sudoers.d/a-single-command")
    assert_refused(site, machine, admin(group="users"), "could no longer use sudo")

    machine.run("""
        groupadd -g 4000 operators; usermod -aG operators admin
        echo '%#4000 ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/admin
    """)
    renumber = {"group": {"name": "operators", "gid": 4001}}
    assert_refused(site, machine, renumber, "could no longer use sudo")

    machine.run("echo '%sudo ALL=(ALL) ALL' >/etc/sudoers.d/later")  # the last match wins
    assert_refused(site, machine, admin(groups=["sudo"]), "a password that it does not have")
    assert log_in(machine) == "0"
    apply(site, admin(groups=["sudo"], password="s3cret"))
    assert log_in(machine, "echo s3cret | sudo -S id -u") == "0"


@both_sudos
def test_harmless_changes_of_the_login_are_applied(site, machine):
    machine.run(SUDO_THROUGH_GROUP + "echo admin:s3cret | chpasswd")
    apply(
        site,
        {"group": {"name": "video", "gid": 4044}},
        {"group": {"name": "video", "ensure": "absent"}},
        admin(groups=["sudo", "audio"], only_groups=True, shell="/bin/bash", password_hash="!"),
    )
    assert log_in(machine, "id -nG; sudo -n id -u") == "admin sudo audio\n0"


def test_password_of_the_login_is_locked_only_after_it_has_a_key(site, machine):
    machine.run("rm /etc/ssh/sshd_config.d/lab.conf; echo admin:correct-horse | chpasswd")
    site.edit("preflight.yml", '"username"', '"password": "correct-horse", "username"')
    lock = admin(password_hash="!")
    assert_refused(site, machine, lock, "neither a password nor an SSH key")
    key = machine.key.with_suffix(".pub").read_text()
    apply(site, {"authorized_key": {"user": "admin", "key": key}}, lock)
    assert log_in(machine) == "0"


@both_sudos
def test_login_needs_no_password_if_sudo_asks_for_that_of_root(site, machine):
    machine.run("""
        echo root:correct-horse | chpasswd
        printf '%s\\n' 'Defaults rootpw' '%sudo ALL=(ALL) ALL' >/etc/sudoers.d/later
    """)
    apply(site, admin(groups=["sudo"]))
    assert log_in(machine, "echo correct-horse | sudo -S id -u") == "0"


def test_login_keeps_a_shell_and_its_account(site, machine):
    machine.run("ln -s /usr/sbin/nologin /usr/local/bin/closed")
    for shell in ("/usr/sbin/nologin", "/bin/false", "/usr/local/bin/closed", "/bin/zhs", "/bin"):
        assert_refused(site, machine, admin(shell=shell), "could not run commands over SSH")
    for params in ({"ensure": "absent"}, {"uid": 4000}, {"home": "/srv/admin"}):
        site.playbook(admin(**params), become=True)
        assert "another account" in " ".join(site.run("check", "site.yml", code=1).split())
    assert log_in(machine) == "0"


@pytest.mark.parametrize("level", ["ignore", "warn"])
def test_project_can_allow_the_loss(site, machine, level):
    machine.run(SUDO_THROUGH_GROUP)
    site.edit("preflight.yml", '{"inv', f'{{"warnings": {{"login_key_removed": "{level}"}}, "inv')
    output = apply(site, admin(only_groups=True))
    assert ("could no longer use sudo" in output) == (level == "warn")
    assert log_in(machine, "id -nG") == "admin"


@both_sudos
def test_move_to_another_disk_is_complete_or_not_made(site, machine):
    machine.run("""
        useradd -m anna; head -c 2M /dev/zero >/home/anna/video; ln -s video /home/anna/link
        chown -hR anna: /home/anna; chmod 640 /home/anna/video
        mkdir /data; mount -t tmpfs -o size=1M,mode=755 tmpfs /data
    """)
    # The cp of uutils gives a copied link to root, which does not affect its use.
    describe = "cd ~anna && stat -c '%n %U %G %a %Y' . video && readlink link"
    before = machine.run(describe)
    move = {"user": {"name": "anna", "home": "/data/anna", "shell": "/bin/bash"}}
    for _ in range(2):
        assert "No space left" in apply(site, move, code=1)
        assert machine.run("getent passwd anna; ls -A /data").endswith(":/home/anna:/bin/sh")
    machine.run("mount -o remount,size=4M /data")
    apply(site, move)
    assert machine.run(describe) == before
    assert machine.run("echo ~anna; ls -A /home /data").split() == [
        *("/data/anna", "/data:", "anna", "/home:", "admin")
    ]


@both_sudos
@pytest.mark.parametrize("rule", ["", "admin ALL=(ALL) NOPASSWD: /usr/bin/true"])
def test_account_that_sudo_refuses_learns_the_cause(machine, site, rule):
    machine.run(f"echo admin:sesame | chpasswd; echo '{rule}' >/etc/sudoers.d/admin")
    assert "sudoers" in apply(site, admin(), code=1)
    output = " ".join(site.apply("-e", "become_password=sesame", code=1).split())
    assert "sudoers must allow the account to run all commands" in output
    assert "usermod -aG sudo" in output


@both_sudos
def test_new_home_for_each_shipped_account_moves_only_its_own_folder(site, machine):
    entries = [line.split(":") for line in machine.run("cat /etc/passwd").splitlines()]
    shipped = {entry[0]: entry[5] for entry in entries if entry[0] != "admin"}
    assert {"root", "sync", "backup", "www-data", "sys", "nobody"} <= shipped.keys()
    machine.run("install -d -o www-data /var/www")
    foreign = [
        home
        for name, home in shipped.items()
        if machine.run(f"stat -L -c %U {home} || :") not in ("", name)
    ]
    describe = f"stat -c '%n %i %U %a' /root /var/www {' '.join(foreign)}"
    before = machine.run(describe)
    busy = {name for name in shipped if machine.run(f"pgrep -U {name} || :")}
    assert "root" in busy

    task = {"user": {"name": "{{ item }}", "home": "/srv/homes/{{ item }}"}}
    output = apply(site, {**task, "for_each": sorted(shipped.keys() - busy)})
    assert "/bin stays where it is" in output
    for name in busy:
        assert "runs a service" in apply(site, {**task, "for_each": [name]}, code=1)

    assert machine.run(describe) == before
    for name, old_home in shipped.items():
        home = machine.run(f"getent passwd {name}").split(":")[5]
        assert home == (old_home if name in busy else f"/srv/homes/{name}")
        assert name in busy or machine.run(f"stat -c %U {home}") == name
    assert log_in(machine) == "0"
