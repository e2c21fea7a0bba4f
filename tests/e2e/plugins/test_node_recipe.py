"""The manual's Node plugin, with a package and a file of its own, built by the manual's recipe."""

from __future__ import annotations

import shutil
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


def code_block(page: str, language: str) -> str:
    return (DOCS / page).read_text("utf-8").partition(f"```{language}\n")[2].partition("```")[0]


def write(folder: Path, files: dict[str, str]) -> None:
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text, "utf-8")
        (folder / name).chmod(0o755)


def test_sample_starts_as_an_es_module(tmp_path: Path) -> None:
    files = {"package.json": '{"type": "module"}', PLUGIN: code_block("protocol.md", "js")}
    write(tmp_path, PROJECT | files)
    outcome = preflight(tmp_path, "plugin", "info", "browser_policy")
    assert (outcome.code, "1.0.0" in outcome.out) == (0, True), outcome
