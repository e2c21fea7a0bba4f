"""The expensive tests of ``../test_node_recipe.py``."""

from __future__ import annotations

import json
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.e2e.plugins.test_node_recipe import HOSTS, PLUGIN, PROJECT, code_block, write
from tests.e2e.plugins.test_node_recipe import pytestmark as pytestmark
from tests.support.command import preflight
from tests.support.git_server import git_server

WITH_IMPORTS = """
import {caption} from './lib/caption.js';
HANDLERS.check = async () => ({needs_change: false, message: caption});
"""


def build(folder: Path, word: str) -> str:
    files = {
        "src/plugin.js": code_block("protocol.md", "js") + WITH_IMPORTS,
        "src/lib/caption.js": "import word from 'word'; export const caption = `water ${word}`;",
        "node_modules/word/index.js": f"module.exports = require('path').basename('/a/{word}');",
        "node_modules/word/package.json": "{}",
        "build.sh": code_block("share-a-plugin.md", "sh"),
    }
    write(folder, files)
    subprocess.run(["sh", "build.sh"], cwd=folder, check=True)
    return (folder / PLUGIN).read_text("utf-8")


def assert_says(project: Path, message: str) -> None:
    outcome = preflight(project, "check", "site.yml", "--output", "json")
    assert (outcome.code, message in outcome.out) == (0, True), outcome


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


@pytest.mark.parametrize("kind", ["commonjs", "module"])
def test_pin_covers_the_packages(kind: str, tmp_path: Path) -> None:
    write(tmp_path, PROJECT | {"package.json": json.dumps({"type": kind})})
    build(tmp_path, "lilies")
    assert preflight(tmp_path, "plugin", "lock").code == 0
    assert_says(tmp_path, "water lilies")
    build(tmp_path, "mills")
    refused = preflight(tmp_path, "check", "site.yml")
    assert (refused.code, "plugins.lock" in refused.err) == (2, True), refused


@pytest.mark.parametrize(
    ("command", "code", "advice"),
    [
        ("check", "require('word');", "preflight help esbuild"),
        ("check", "import('word');", "preflight help esbuild"),
        ("check", "process.exit();", "until stdin closes"),
        ("stage", "require('./lib/caption.js');", "preflight help esbuild"),
    ],
)
def test_advice_fits_node(command: str, code: str, advice: str, tmp_path: Path) -> None:
    rest = code_block("protocol.md", "js").partition("\n")[2] if command == "stage" else ""
    files = {PLUGIN: f"#!/usr/bin/env node\n{code}\n{rest}", "plugins/lib/caption.js": ""}
    write(tmp_path, PROJECT | files)
    outcome = preflight(tmp_path, command, "site.yml")
    text = outcome.out + outcome.err
    assert advice in text
    assert "Python" not in text
    assert "does not import" not in text
