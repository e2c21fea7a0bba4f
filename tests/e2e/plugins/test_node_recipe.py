"""The manual's Node plugin, with a package and a file of its own, built by the manual's recipe."""

from __future__ import annotations

import json
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.support.command import preflight

pytestmark = pytest.mark.skipif(
    not (shutil.which("node") and shutil.which("esbuild")),
    reason="node or esbuild is not installed",
)

DOCS = Path(__file__).parents[3] / "docs/plugins"
PLUGIN = "plugins/preflight-plugin-browser_policy"
HOSTS = "inventory: {hosts: [{name: a, transport: local}]}\n"
PROJECT = {"preflight.yml": HOSTS, "site.yml": "tasks: [{module: browser_policy}]"}
WITH_IMPORTS = """
import {caption} from './lib/caption.js';
HANDLERS.check = async () => ({needs_change: false, message: caption});
"""


def code_block(page: str, language: str) -> str:
    return (DOCS / page).read_text("utf-8").partition(f"```{language}\n")[2].partition("```")[0]


def write(folder: Path, files: dict[str, str]) -> None:
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text, "utf-8")
        (folder / name).chmod(0o755)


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


@pytest.mark.full_for("commonjs")
@pytest.mark.parametrize("kind", ["commonjs", "module"])
def test_pin_covers_the_packages(kind: str, tmp_path: Path) -> None:
    write(tmp_path, PROJECT | {"package.json": json.dumps({"type": kind})})
    build(tmp_path, "lilies")
    assert preflight(tmp_path, "plugin", "lock").code == 0
    assert_says(tmp_path, "water lilies")
    build(tmp_path, "mills")
    refused = preflight(tmp_path, "check", "site.yml")
    assert (refused.code, "plugins.lock" in refused.err) == (2, True), refused


def test_sample_starts_as_an_es_module(tmp_path: Path) -> None:
    files = {"package.json": '{"type": "module"}', PLUGIN: code_block("protocol.md", "js")}
    write(tmp_path, PROJECT | files)
    outcome = preflight(tmp_path, "plugin", "info", "browser_policy")
    assert (outcome.code, "1.0.0" in outcome.out) == (0, True), outcome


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
