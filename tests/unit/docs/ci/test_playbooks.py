"""The playbook and module references match the code."""

from __future__ import annotations

import re
from pathlib import Path

from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import RawProject
from preflight.project.playbook.raw import RawPlaybook, RawTask
from preflight.templating.dialect import Dialect
from tests.support.command import preflight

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


def test_action_example_is_valid(tmp_path: Path) -> None:
    introduction = section("Reuse tasks with actions and roles")
    examples = re.findall(r"```yaml\n(.*?)```", introduction, re.DOTALL)
    file = tmp_path / "actions" / "media" / "player" / "action.yml"
    file.parent.mkdir(parents=True)
    for path, text in zip((file, tmp_path / "play.yml"), examples, strict=True):
        path.write_text(text, encoding="utf-8")
    assert "ok; targets 1, tasks 2" in preflight(tmp_path, "validate", "play.yml").out
