"""OpenSSH's own programs judge what ``file_line`` does to their configuration."""

import os
import random
import subprocess
from itertools import count

import pytest

from preflight.module_support.line_edit import LineEdit, Preceding
from preflight.module_support.sections import SSH_CLIENT, SSHD
from tests.support import sshd as server
from tests.support.site import Site
from tests.support.waiting import TIMEOUT_S

SKIP_REASON = server.accounts_skip_reason() if os.getuid() == 0 else server.sshd_skip_reason()
pytestmark = pytest.mark.skipif(bool(SKIP_REASON), reason=SKIP_REASON)

# As root, sshd needs a folder in /run.
PRIVATE_RUN = 'mount -t tmpfs -o mode=755 run /run && mkdir -m 755 /run/sshd && exec "$@"'
PREFIX = ["unshare", "--mount", "sh", "-c", PRIVATE_RUN, "sh"] if os.getuid() == 0 else []
NO_PASSWORDS = "PasswordAuthentication no"


def output_of(*command):
    done = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout.splitlines()


def values(lines, keyword):
    return [line.split(" ", 1)[1] for line in lines if line.startswith(f"{keyword.lower()} ")]


class Server:
    """A copy of sshd's configuration that includes its drop-ins."""

    def __init__(self, folder):
        self.path, self.key = folder / "sshd_config", folder / "key"
        self.drop_ins = folder / "sshd_config.d"
        self.drop_ins.mkdir()
        self.include = f"Include {self.drop_ins}/*.conf\n"
        output_of("ssh-keygen", "-qt", "ed25519", "-N", "", "-f", self.key)

    def uses(self, keyword, user="other"):
        options = ["-f", self.path, "-h", self.key, "-C", f"user={user},host=pc,addr=127.0.0.1"]
        return values(output_of(*PREFIX, server.SSHD, "-T", *options), keyword)

    def edit(self, line, path=None, **params):
        return {"file_line": {"path": str(path or self.path), "line": line, **params}}


@pytest.fixture
def sshd(tmp_path):
    return Server(tmp_path)


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path / "project")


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


def test_listed_keywords_of_the_client_add_up(tmp_path):
    forwards = ("1 127.0.0.1:1", "2 127.0.0.1:2")
    forms = {"localforward": forwards, "remoteforward": forwards, "dynamicforward": "12"}
    keywords = set(SSH_CLIENT.adds_up) - {"include"}
    lines = [f"{keyword} {value}\n" for keyword in keywords for value in forms.get(keyword, "ab")]
    (tmp_path / "config").write_text("".join(lines))
    used = output_of("ssh", "-G", "-F", tmp_path / "config", "127.0.0.1")
    assert {len(values(used, keyword)) for keyword in keywords} == {2}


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


def test_setting_after_a_bare_match_is_refused_and_the_advice_works(sshd, site):
    sshd.path.write_text("")
    site.playbook(sshd.edit("Match User kiosk"), sshd.edit(NO_PASSWORDS))
    assert "write after: 'Match User kiosk'" in " ".join(site.apply(code=1).split())
    assert sshd.path.read_text() == "Match User kiosk\n"
    site.playbook(sshd.edit("Match User kiosk"), sshd.edit(NO_PASSWORDS, after="Match User kiosk"))
    site.apply()
    used = [sshd.uses("passwordauthentication", user) for user in ("kiosk", "other")]
    assert used == [["no"], ["yes"]]


def test_reviewed_loop_sets_the_values_of_its_own_match(sshd, site):
    sshd.path.write_text("PasswordAuthentication yes\n")
    site.playbook({**sshd.edit("{{ item }}"), "for_each": ["Match User kiosk", NO_PASSWORDS]})
    site.run("check", "site.yml", "--save", "review.json")
    site.run("apply", "--reviewed", "review.json")
    used = [sshd.uses("passwordauthentication", user) for user in ("kiosk", "other")]
    assert used == [["no"], ["yes"]]
