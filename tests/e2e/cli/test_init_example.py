"""``init --example``."""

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


def test_existing_project_is_left_alone(tmp_path):
    (tmp_path / "preflight.yml").write_text("project: mine\n")
    done = preflight(tmp_path, "init", "--example")
    assert done.code == 2
    assert "name a new folder" in done.err
    assert not (tmp_path / "site.yml").exists()
