"""The expensive tests of ``../ci/test_playbooks.py``."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from preflight.engine.preparation import try_prepare
from preflight.request import Request
from tests.support.command import preflight
from tests.support.pages import PAGES
from tests.unit.docs.ci.test_playbooks import DOCS, PAGE


def test_first_example_runs(tmp_path: Path) -> None:
    example = re.search(r"```yaml\n(.*?)```", PAGE, re.DOTALL)
    assert example is not None
    (tmp_path / "hello.yml").write_text(example[1], encoding="utf-8")
    for status in ("2 changed", "2 ok"):
        result = preflight(tmp_path, "apply", "hello.yml", "-e", f"folder={tmp_path / 'hello'}")
        assert f"tasks {status}; exit 0" in result.out
    assert (tmp_path / "hello" / "note.txt").read_text() == "Good morning\n"


def examples_of_tasks() -> list[str]:
    pages = [DOCS.parent / page for page in PAGES]
    text = "\n".join(page.read_text(encoding="utf-8") for page in pages)
    examples = re.findall(r"^```yaml\n(.*?)^```", text, re.MULTILINE | re.DOTALL)
    lists = [f"tasks:\n{entry}" if entry.startswith("- ") else entry for entry in examples]
    return [
        entry
        for entry in lists
        if re.search("^tasks:", entry, re.MULTILINE) and "inputs:" not in entry
    ]


@pytest.mark.parametrize("example", examples_of_tasks())
def test_example_tasks_are_valid(tmp_path: Path, example: str) -> None:
    (tmp_path / "play.yml").write_text(example, encoding="utf-8")
    _, problems = try_prepare(Request(playbook=tmp_path / "play.yml"))
    # Examples may refer to files, plugins and actions that the reader provides.
    wrong = [entry for entry in map(str, problems) if "; looked for " not in entry]
    assert not wrong
