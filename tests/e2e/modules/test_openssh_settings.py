"""OpenSSH's own programs judge what ``file_line`` does to their configuration."""

import pytest

from preflight.module_support.line_edit import LineEdit
from preflight.module_support.sections import SSH_CLIENT
from tests.support.site import Site
from tests.support.sshd_config import Server, needs_sshd, output_of, values

pytestmark = needs_sshd

NO_PASSWORDS = "PasswordAuthentication no"


@pytest.fixture
def sshd(tmp_path):
    return Server(tmp_path)


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path / "project")


def test_listed_keywords_of_the_client_add_up(tmp_path):
    forwards = ("1 127.0.0.1:1", "2 127.0.0.1:2")
    forms = {"localforward": forwards, "remoteforward": forwards, "dynamicforward": "12"}
    keywords = set(SSH_CLIENT.adds_up) - {"include"}
    lines = [f"{keyword} {value}\n" for keyword in keywords for value in forms.get(keyword, "ab")]
    (tmp_path / "config").write_text("".join(lines))
    used = output_of("ssh", "-G", "-F", tmp_path / "config", "127.0.0.1")
    assert {len(values(used, keyword)) for keyword in keywords} == {2}


def test_setting_after_a_bare_match_is_refused_and_the_advice_works(sshd, site):
    sshd.path.write_text("")
    site.playbook(sshd.edit("Match User kiosk"), sshd.edit(NO_PASSWORDS))
    assert "write after: 'Match User kiosk'" in " ".join(site.apply(code=1).split())
    assert sshd.path.read_text() == "Match User kiosk\n"
    site.playbook(sshd.edit("Match User kiosk"), sshd.edit(NO_PASSWORDS, after="Match User kiosk"))
    site.apply()
    used = [sshd.uses("passwordauthentication", user) for user in ("kiosk", "other")]
    assert used == [["no"], ["yes"]]


def test_new_pattern_stays_below_the_hosts_if_no_default_competes():
    text = "Host *\n  Compression yes\nHost hall\n  User own\n"
    edit = LineEdit(block="Host h*\n  User pi", marker="# {mark}", format=SSH_CLIENT)
    assert edit.apply(text.encode()).content.decode().startswith(text)
