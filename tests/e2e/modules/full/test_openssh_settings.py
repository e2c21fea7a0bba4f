"""The expensive tests of ``../test_openssh_settings.py``."""

import random
from itertools import count

import pytest

from preflight.module_support.line_edit import LineEdit, Preceding
from preflight.module_support.sections import SSH_CLIENT, SSHD
from tests.e2e.modules.test_openssh_settings import NO_PASSWORDS
from tests.e2e.modules.test_openssh_settings import pytestmark as pytestmark
from tests.e2e.modules.test_openssh_settings import site as site
from tests.e2e.modules.test_openssh_settings import sshd as sshd
from tests.support.sshd_config import output_of, values


def test_listed_keywords_of_sshd_add_up(sshd):
    for name in "ab":
        output_of("ssh-keygen", "-qt", "ed25519", "-N", "", "-f", sshd.drop_ins / name)
        (sshd.drop_ins / f"{name}.conf").write_text(f"AcceptEnv FROM_{name}\n")
    forms = {
        "port": ("22", "23"),
        "listenaddress": ("127.0.0.1:22", "127.0.0.1:23"),
        "subsystem": ("a /a", "b /b"),
        "hostkey": (sshd.drop_ins / "a", sshd.drop_ins / "b"),
        "hostcertificate": ("/a", "/b"),
    }
    for keyword in set(SSHD.adds_up) - {"include"}:
        first, second = map(str, forms.get(keyword, "ab"))
        sshd.path.write_text(f"{keyword} {first}\n{keyword} {second}\n")
        assert {first, second} <= set(sshd.uses(keyword)), keyword
    sshd.path.write_text("".join(f"Include {sshd.drop_ins}/{name}.conf\n" for name in "ab"))
    assert sshd.uses("acceptenv") == ["FROM_a", "FROM_b"]


@pytest.mark.parametrize(
    ("keyword", "first", "second"),
    [
        ("SetEnv", "A=1", "B=2"),
        ("PermitOpen", "127.0.0.1:1", "127.0.0.1:2"),
        ("AuthorizedKeysFile", "/a", "/b"),
        ("AuthenticationMethods", "password", "publickey"),
    ],
)
def test_other_lists_of_sshd_do_not_add_up(sshd, keyword, first, second):
    sshd.path.write_text(f"{keyword} {first}\n{keyword} {second}\n")
    assert sshd.uses(keyword) == [first]


def random_file(rng, keyword, headings, numbers, own):
    """Return a file in which no value repeats. ``own`` gets the values under a condition."""
    lines, is_conditional = [], False
    for _ in range(rng.randrange(7)):
        if rng.random() < 0.4:
            lines.append(rng.choice(headings))
            is_conditional = not lines[-1].endswith(("all", "*"))
        else:
            value = next(numbers)
            spelling = rng.choice([f"{keyword} ", f"  {keyword.lower()}=", f"#{keyword} "])
            lines.append(f"{spelling}{value}")
            own.update([str(value)] if is_conditional else [])
    return "".join(f"{line}\n" for line in lines)


def random_edit(rng, file_format, keyword, heading, text):
    """Return an edit that sets 99, and whether it is meant only for ``heading``."""
    pattern = rng.choice([{}, {"like": f"{keyword} *"}, {"regex": f"^#?{keyword}"}])
    way = rng.choice(["all", "all", "loop", "indented", "anchor" if heading in text else "all"])
    preceding = Preceding(heading, is_in_loop=way == "loop")
    edit = LineEdit(
        line=f"{' ' * (way == 'indented')}{keyword} 99",
        after=heading if way == "anchor" else "",
        format=file_format,
        preceding=lambda _: preceding,
        **pattern,
    )
    return edit, way != "all"


def test_client_uses_the_value_and_other_hosts_keep_theirs(tmp_path):
    rng, keyword, path = random.Random(7), "ConnectTimeout", tmp_path / "config"

    def uses(host):
        return values(output_of("ssh", "-G", "-F", path, host), keyword)

    for _ in range(60):
        own = set()
        text = random_file(rng, keyword, ["Host a", "host b", "Host *"], count(11), own)
        path.write_text(text)
        edit, is_for_a = random_edit(rng, SSH_CLIENT, keyword, "Host a", text)
        before, had_general_value = uses("b"), uses("other") != ["none"]
        path.write_bytes(edit.apply(text.encode()).content)
        if not (is_for_a and had_general_value):  # an earlier `Host *` overrides every host
            assert uses("a" if is_for_a else "other") == ["99"], (edit, text)
        if is_for_a or before[0] in own:
            assert uses("b") == before, (edit, text)


def test_reviewed_loop_sets_the_values_of_its_own_match(sshd, site):
    sshd.path.write_text("PasswordAuthentication yes\n")
    site.playbook({**sshd.edit("{{ item }}"), "for_each": ["Match User kiosk", NO_PASSWORDS]})
    site.run("check", "site.yml", "--save", "review.json")
    site.run("apply", "--reviewed", "review.json")
    used = [sshd.uses("passwordauthentication", user) for user in ("kiosk", "other")]
    assert used == [["no"], ["yes"]]


@pytest.mark.parametrize(
    "tasks",
    [
        [{"file_line": {"block": "Host lobby\n  User pi\n"}}],
        [{"file_line": {"line": "{{ item }}"}, "for_each": ["Host lobby", "  User pi"]}],
    ],
    ids=["block", "loop"],
)
def test_new_host_goes_above_leading_defaults_with_its_keyword(tmp_path, site, tasks):
    path = tmp_path / "ssh_config"
    path.write_text("Host *\n  User admin\nHost hall\n  Port 2200\n")
    site.playbook(*({**it, "file_line": {**it["file_line"], "path": str(path)}} for it in tasks))
    site.apply()
    users = [values(output_of("ssh", "-G", "-F", path, host), "user") for host in ("lobby", "hall")]
    assert users == [["pi"], ["admin"]]
