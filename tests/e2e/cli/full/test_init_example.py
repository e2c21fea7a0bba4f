"""The expensive tests of ``../test_init_example.py``."""

import re

from tests.support.command import preflight
from tests.support.example import SECRETS


def test_copy_is_valid_after_the_steps_of_its_readme(tmp_path):
    assert preflight(tmp_path, "init", "--example", "museum").code == 0
    museum = tmp_path / "museum"
    (museum / "films/first.mp4").touch()
    for name, value in SECRETS.items():
        assert preflight(museum, "secret", "encrypt", name, "--from-stdin", stdin=value).code == 0
    assert preflight(museum, "plugin", "list").code == 0
    done = preflight(museum, "validate", "site.yml", "--strict")
    assert (done.code, done.err) == (0, "")
    assert (museum / ".gitignore").exists()
    links = re.findall(r"\]\(([^)#]+)", (museum / "README.md").read_text("utf-8"))
    assert links
    assert [link for link in links if not (museum / link).exists()] == []
