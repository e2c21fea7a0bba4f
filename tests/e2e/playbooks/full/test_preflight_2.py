"""The expensive tests of ``../test_preflight_2.py``."""

from pathlib import Path

import pytest

from tests.e2e.playbooks.test_preflight_2 import validate
from tests.support.site import Site


@pytest.mark.parametrize("module", ["winget_package", "choco_package"])
def test_package_ids_conflict_in_any_case(tmp_path: Path, module: str) -> None:
    packages = "[{id: Git.Git, version: '1'}, {id: git.git, version: '2'}]"
    code, output = validate(tmp_path, f"{module}: {{packages: {packages}}}")
    assert (code, "both set the 'version' of git.git" in output) == (0, True), output


def test_windows_action_for_a_linux_host_is_reported_once(tmp_path):
    site = Site(tmp_path)
    site.playbook({"uses": "preflight/windows-quiet-mode"}, {"registry": {"path": "HKLM:\\A"}})
    assert site.run("validate", "site.yml", code=2).count("cannot run on") == 2
