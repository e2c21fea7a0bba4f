"""The expensive tests of ``../test_node_recipe.py``."""

from __future__ import annotations

import shutil
from pathlib import Path

from tests.e2e.plugins.test_node_recipe import HOSTS, PLUGIN, PROJECT, assert_says, build, write
from tests.e2e.plugins.test_node_recipe import pytestmark as pytestmark
from tests.support.command import preflight
from tests.support.git_server import git_server


def test_built_file_is_fetched_and_staged_without_its_sources(tmp_path: Path) -> None:
    built, project = build(tmp_path / "author", "lilies"), tmp_path / "project"
    shutil.rmtree(tmp_path / "author")
    with git_server(tmp_path / "repositories") as server:
        server.commit("org/repo", {})
        write(server.root / "org/repo.git", {PLUGIN: built})
        server.commit("org/repo", {}, "v1")
        config = f"{HOSTS}plugins: {{browser_policy: '{server.host}/org/repo/plugins@v1'}}"
        write(project, PROJECT | {"preflight.yml": config})
        server.configure(project / "home")
        assert_says(project, "water lilies")
    staged = preflight(project, "stage", "site.yml")
    assert staged.code == 0, staged
