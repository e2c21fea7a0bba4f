"""The default key, and the warning about a key that Git would commit."""

import subprocess

import pytest

from tests.support.command import environment, preflight
from tests.support.secret_project import decrypt, make_key

KEY = "home/.config/preflight/key.txt"
ENCRYPT = ("secret", "encrypt", "db", "--from-stdin")
GENERATE = ("secret", "identity", "generate")


@pytest.fixture
def folder(tmp_path):
    (tmp_path / "preflight.yml").write_text("project: hall\n")
    return tmp_path


def test_first_secret_creates_the_key(folder):
    result = preflight(folder, *ENCRYPT, stdin="rosebud")
    assert (result.code, result.err) == (0, "")
    assert "Keep a copy" in result.out
    assert (folder / KEY).stat().st_mode & 0o777 == 0o600
    assert decrypt(folder / "secrets/db.age", folder / KEY) == b"rosebud"
    assert "identity: ~/.config/preflight/key.txt" in (folder / "preflight.yml").read_text()


def test_existing_key_is_used_and_never_replaced(folder):
    public_key = preflight(folder, *GENERATE).out.split()[-1]
    key = (folder / KEY).read_bytes()
    assert preflight(folder, *GENERATE).code == 2
    assert preflight(folder, "secret", "identity", "recipient").out.strip() == public_key
    assert "Created" not in preflight(folder, *ENCRYPT, stdin="rosebud").out
    assert (folder / KEY).read_bytes() == key
    assert decrypt(folder / "secrets/db.age", folder / KEY) == b"rosebud"


@pytest.mark.parametrize("place", ["--recipient", "--identity", "recipients", "identity", "env"])
def test_no_key_is_created_if_another_is_named(folder, place):
    public_key = make_key(folder)
    flags = {"--recipient": [place, public_key], "--identity": [place, "key.txt"]}.get(place, [])
    if setting := {"recipients": [public_key], "identity": "key.txt"}.get(place):
        (folder / "preflight.yml").write_text(f"secrets:\n  {place}: {setting}\n")
    env = environment(folder, PREFLIGHT_AGE_IDENTITY="key.txt" if place == "env" else "")
    assert preflight(folder, *ENCRYPT, *flags, env=env, stdin="rosebud").code == 0
    assert not (folder / KEY).exists()


@pytest.mark.parametrize("ignored", ["", "key.txt"])
@pytest.mark.parametrize("args", [(*GENERATE, "--out", "key.txt"), ENCRYPT])
def test_warns_exactly_if_git_would_commit_the_key(folder, args, ignored):
    subprocess.run(["git", "init", "-q"], cwd=folder, check=True)
    (folder / ".gitignore").write_text(ignored)
    result = preflight(folder, *args, stdin="rosebud")
    added = subprocess.check_output(["git", "add", "-An"], cwd=folder, text=True)
    assert result.code == 0
    assert ("warning: Git would commit" in result.err) == ("key.txt" in added) == (not ignored)
