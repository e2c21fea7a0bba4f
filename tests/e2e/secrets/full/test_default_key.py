"""The expensive tests of ``../test_default_key.py``."""

import subprocess

import pytest

from tests.e2e.secrets.test_default_key import ENCRYPT, GENERATE, KEY
from tests.e2e.secrets.test_default_key import folder as folder
from tests.support.command import environment, preflight
from tests.support.secret_project import make_key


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
