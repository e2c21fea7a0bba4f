"""The playbook and module references match the code."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from preflight.engine.preparation import try_prepare
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import RawProject
from preflight.project.playbook.raw import RawPlaybook, RawTask
from preflight.request import Request
from preflight.templating.dialect import Dialect
from tests.support.command import preflight
from tests.support.pages import PAGES

DOCS = Path(__file__).parents[4] / "docs"
PAGE = "".join(
    (DOCS / f"reference/{name}.md").read_text(encoding="utf-8")
    for name in ("playbooks", "templates", "project", "actions")
)


def section(title: str) -> str:
    match = re.search(rf"^#+ {re.escape(title)}\n(.*?)(?=^#|\Z)", PAGE, re.MULTILINE | re.DOTALL)
    assert match is not None, f"there is no section {title}"
    return match[1]


def rows(title: str) -> set[str]:
    cells = re.findall(r"^\| (`[^|]*) \|", section(title), re.MULTILINE)
    return {name for cell in cells for name in re.findall(r"`([^`]+)`", cell)}


def test_every_key_of_a_task_is_explained() -> None:
    assert rows("Tasks and their keys") == set(RawTask.__struct_encode_fields__)
    assert rows("Keys of a playbook") == set(RawPlaybook.__struct_encode_fields__)


def test_every_key_of_the_project_is_explained() -> None:
    assert rows("Keys of preflight.yml") == set(RawProject.__struct_encode_fields__)


def test_every_filter_is_listed() -> None:
    text = section("Template filters").partition("filters are available:")[2]
    known = {name for name in Dialect(blocks=False).filters if not name.startswith("_")}
    assert set(re.findall(r"`(\w+)`", text)) == known


def test_documented_target_variables_exist() -> None:
    lines = section("Where templates work, and what they can read").splitlines()
    (line,) = (line for line in lines if line.startswith("| `target`"))
    assert set(re.findall(r"`(\w+)`", line)) <= {"target", *Host(name="x").names()}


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


def test_action_example_is_valid(tmp_path: Path) -> None:
    introduction = section("Reuse tasks with actions and roles")
    examples = re.findall(r"```yaml\n(.*?)```", introduction, re.DOTALL)
    file = tmp_path / "actions" / "media" / "player" / "action.yml"
    file.parent.mkdir(parents=True)
    for path, text in zip((file, tmp_path / "play.yml"), examples, strict=True):
        path.write_text(text, encoding="utf-8")
    assert "ok; targets 1, tasks 2" in preflight(tmp_path, "validate", "play.yml").out
