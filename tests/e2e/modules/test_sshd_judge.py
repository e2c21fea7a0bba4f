"""The real sshd judges what tasks do to a configuration in a temporary folder."""

import pytest

from tests.support.site import Site, sh
from tests.support.sshd_config import Server, needs_sshd, run_with_sshd

pytestmark = needs_sshd

NO_PASSWORDS = "PasswordAuthentication no"
TYPO = "PasswordAuthentication maybe"


@pytest.fixture
def sshd(tmp_path):
    server = Server(tmp_path / "ssh")
    server.path.write_text(
        f"{server.include}HostKey {server.key}\nKbdInteractiveAuthentication no\n"
    )
    (server.drop_ins / "old.conf").write_text("MaxSessions 7\n")
    (server.drop_ins / "old.conf").chmod(0o640)
    return server


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path / "project")


def apply(site, *flags, code=0):
    actual, output = run_with_sshd(site, "apply", "site.yml", *flags)
    assert actual == code, output
    return output


# A configuration that sshd rejects


def test_host_key_that_no_task_creates_is_refused_at_the_end(sshd, site):
    before = sshd.files()
    site.playbook(sshd.edit(f"HostKey {sshd.key}.new", like="HostKey *"), sh("touch later"))
    assert "create the host key first" in apply(site, code=1)
    assert (sshd.files(), site.read("later")) == (before, "")


def test_task_may_ignore_the_guard(sshd, site):
    site.playbook({**sshd.edit(TYPO), "ignore_warnings": ["sshd_config_rejected"]})
    apply(site)
    assert TYPO in sshd.path.read_text()


# A line that sshd ignores


@pytest.mark.full_for(edited="sshd_config")
@pytest.mark.parametrize("edited", ["sshd_config", "sshd_config.d/99-keys.conf"])
def test_value_from_an_earlier_include_fails_and_the_advice_works(sshd, site, edited):
    (rival := sshd.drop_ins / "50-cloud.conf").write_text("# cloud\npasswordauthentication yes\n")
    task = sshd.edit(NO_PASSWORDS, sshd.path.parent / edited)
    site.playbook(task)
    output = apply(site, code=1)
    assert "uses 'passwordauthentication yes'" in output
    assert f"line 2 of {rival}" in output
    assert "[setting_without_effect]" in output
    site.playbook(task, sshd.edit(NO_PASSWORDS, rival))
    apply(site)
    assert sshd.uses("passwordauthentication") == ["no"]
