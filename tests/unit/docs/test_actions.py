"""The manual has a current table of inputs for every built-in action."""

from pathlib import Path

import pytest

from preflight.engine.queries import read_action
from preflight.project.actions import builtin_actions, find_action
from preflight_tui.command.shared.docs.module_reference import COMMAND, generated_pages, input_table

REFERENCE = Path(__file__).parents[3] / "docs/reference"
HEADER = "| input | default | description |"
HELPERS = ("preflight/linux-desktop", "preflight/linux-hours", "preflight/windows-launcher")


@pytest.mark.parametrize("action", builtin_actions())
def test_inputs_are_described(action):
    inputs = read_action(action, Path()).inputs
    missing = [name for name, spec in inputs.items() if not spec.description]
    assert not missing, f"add a description to {missing} in {find_action(action, Path())}"


@pytest.mark.parametrize("action", builtin_actions())
def test_table_is_current(action):
    page = REFERENCE / ("linux-actions.md" if "/linux-" in action else "windows-actions.md")
    if action in HELPERS:
        page = REFERENCE.parent / "internals/helper-actions.md"
    section = page.read_text("utf-8").partition(f"## {action}\n")[2].partition("\n## ")[0]
    if action in ("preflight/linux-app", "preflight/windows-app"):
        page = REFERENCE.parent / "guides/own-app.md"
        action, section = "preflight/linux-app", page.read_text("utf-8")
    advice = f"run: uv run {COMMAND}"
    assert HEADER in section, f"add '## {action}' and the line '{HEADER}' to {page}, and {advice}"
    table = section[section.index(HEADER) :].partition("\n\n")[0].strip()
    assert table == input_table(action), f"edit action.yml, not the table, and {advice}"


def test_both_app_actions_fit_their_shared_table():
    rows = input_table("preflight/linux-app").splitlines()
    shared = {row for row in rows if "| Linux only: " not in row}
    assert set(input_table("preflight/windows-app").splitlines()) == shared, (
        "declare the input alike in the action.yml of linux-app and of windows-app, "
        "or begin its description in linux-app with 'Linux only: '"
    )


def test_generator_rewrites_only_the_tables_of_inputs(tmp_path):
    layout = (
        "## Inputs of linux-app and windows-app\n\n{}\n\n| input | limit |\n\n"
        "## preflight/windows-browser\n\nText.\n\n{}\n"
    )
    page = tmp_path / "reference/page.md"
    page.parent.mkdir()
    page.write_text(layout.format(HEADER, f"{HEADER}\n| `removed` | | old |"))
    tables = map(input_table, ("preflight/linux-app", "preflight/windows-browser"))
    assert generated_pages(tmp_path)[page] == layout.format(*tables)
