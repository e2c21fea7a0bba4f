"""Run the examples of the pages for plugin authors. tests/e2e/manual runs their commands."""

from __future__ import annotations

import re
import shutil
from pathlib import Path

import pytest
import yaml

from preflight_sdk import RunResult
from preflight_sdk.testing import FakeTarget, Harness, load
from tests.wire.sdk.conftest import PLUGINS

DOCS = PLUGINS.parent / "docs/plugins"
PAGES = ("write-a-plugin", "sdk", "verify", "share-a-plugin", "protocol")
TEXT = "".join((DOCS / f"{name}.md").read_text("utf-8") for name in PAGES)
BLOCKS = re.findall(r"^```(\w*)(?: (\w+)=(\S+))?\n(.*?)^```$", TEXT, re.M | re.S)


def blocks(language: str) -> list[tuple[str, str]]:
    """Return the label and text of each block in a language."""
    return [(value, text) for kind, _, value, text in BLOCKS if kind == language]


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """The pages' files, with the SDK beside them and nothing installed."""
    shutil.copytree(
        PLUGINS / "preflight_sdk",
        tmp_path / "preflight_sdk",
        ignore=shutil.ignore_patterns("__pycache__"),
    )
    for name, text in blocks("python"):
        if name:
            (tmp_path / name).write_text(text, encoding="utf-8")
            (tmp_path / name).chmod(0o755)
    return tmp_path


def test_every_python_example_is_run() -> None:
    assert len(BLOCKS) * 2 == TEXT.count("```")
    assert [name for name, text in blocks("python") if not text.startswith("# /// script")] == [
        "preflight-plugin-ini",
        "preflight-plugin-motd",
        "preflight-plugin-running",
        "preflight-plugin-banner",
        "preflight-plugin-film",
        "preflight-plugin-patient",
        "preflight-plugin-absent",
        "test_motd.py",
        "test_more.py",
        "own_files.py",
    ]


def test_task_names_the_plugin_on_the_page() -> None:
    _, text = blocks("yaml")[0]
    (task,) = yaml.safe_load(text)["tasks"]
    assert f"preflight-plugin-{task['module']}" in [name for name, _ in blocks("python")]
    assert set(task["params"]) == {"path", "section", "key", "value"}


def test_film_is_fetched_once_for_each_version(folder: Path) -> None:
    film = load(folder / "preflight-plugin-film").Film
    args = {"url": folder.as_uri(), "dest": "/srv/film"}
    for name, text in {"latest": "v1\n", "v1": "one", "v2": "two"}.items():
        (folder / name).write_text(text)

    def install() -> bytes:
        harness = Harness(film, cache_dir=folder / "cache")
        assert harness.check(args).needs_change
        assert not harness.apply(args).error
        return harness.target.files["/srv/film"]

    assert install() == b"one"
    (folder / "v1").unlink()
    assert install() == b"one"
    (folder / "latest").write_text("v2")
    assert install() == b"two"


def test_own_files_are_found_from_another_folder(folder: Path) -> None:
    files = folder / "preflight-plugin-logo.files"
    files.mkdir()
    (files / "logo.png").write_bytes(b"picture")
    assert Path.cwd() != folder
    assert load(folder / "own_files.py").LOGO == b"picture"


@pytest.mark.parametrize(
    ("plugin", "call"), [("Running", "apply"), ("Absent", "check"), ("Absent", "apply")]
)
def test_failed_command_fails_the_example(folder: Path, plugin: str, call: str) -> None:
    target = FakeTarget()
    target.on_run("", RunResult(stderr="no way", exit_code=1))
    module = load(folder / f"preflight-plugin-{plugin.lower()}")
    harness = Harness(getattr(module, plugin), target)
    outcome = getattr(harness, call)({"service": "player", "path": "/a"})
    assert outcome.error == "no way (the command ended with exit code 1)"
