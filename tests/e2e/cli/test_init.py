"""The safeguards of a project from ``init``."""

import re

from tests.support.command import preflight
from tests.support.pages import ROOT, blocks
from tests.support.tutorial import write_block


def test_project_of_the_readme_is_valid_with_a_stored_password(tmp_path):
    preflight(tmp_path, "init")
    hosts, playbook = blocks("README.md", "yaml")[:2]
    login, sudo = re.findall(r"`([^`]+secret:login}?)`", (ROOT / "README.md").read_text("utf-8"))
    write_block(tmp_path, re.sub(r"192[.\d]+", f"127.0.0.1, {login}, {sudo}", hosts))
    write_block(tmp_path, playbook)
    (tmp_path / "site").mkdir()
    (tmp_path / "site/index.html").touch()
    preflight(tmp_path, "secret", "encrypt", "login", "--from-stdin", stdin="rosebud")
    outcome = preflight(tmp_path, "validate", "--strict", "site.yml")
    assert (outcome.code, "targets 3" in outcome.out) == (0, True), outcome
