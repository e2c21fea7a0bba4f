"""Ordinary mistakes and conversions neither destroy a secret nor reveal it."""

import subprocess

import pytest

from tests.support.command import environment, preflight
from tests.support.secret_project import decrypt, make_project

CANARY = "C4nary-Välue&'1"
PIN = "90817263"


@pytest.fixture
def project(tmp_path):
    make_project(tmp_path, {"db": CANARY, "line": "\ufeffc4nary-line\r\n", "pin": PIN})
    return tmp_path


def stored(project):
    return decrypt(project / "secrets/db.age", project / "key.txt").decode()


@pytest.mark.parametrize(
    ("args", "stdin"),
    [
        ("encrypt db --from-stdin", ""),
        ("encrypt db --from-stdin", "\ufeff\r\n\r\n"),
        ("encrypt db --from-file /dev/null", ""),
        ("edit db", ""),
    ],
)
def test_empty_value_does_not_overwrite_a_secret(project, args, stdin):
    env = environment(project, VISUAL="cp /dev/null")
    result = preflight(project, "secret", *args.split(), stdin=stdin, env=env)
    assert (result.code, "--allow-empty" in result.err, stored(project)) == (2, True, CANARY)


@pytest.mark.parametrize(
    "args",
    [
        "rekey --recipient KEY",
        "rekey --identity KEY",
        "rekey --recipient id",
        "identity recipient KEY",
    ],
)
def test_misplaced_private_key_is_not_echoed(project, args):
    key = (project / "key.txt").read_text().splitlines()[-1]
    subprocess.run(["ssh-keygen", "-qt", "ed25519", "-N", "", "-f", project / "id"], check=True)
    result = preflight(project, "secret", *args.replace("KEY", key).split())
    assert (result.code, "private key" in result.err) == (2, True)
    for line in (key, *(project / "id").read_text().splitlines()[1:-1]):
        assert line not in result.out + result.err


def test_unquoted_password_is_not_echoed_as_a_yaml_tag(tmp_path):
    (tmp_path / "preflight.yml").write_text("vars:\n  password: !c4nary\n")
    result = preflight(tmp_path, "secret", "list")
    assert "needs quotes" in result.err
    assert "c4nary" not in result.err
