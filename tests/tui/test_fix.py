"""Edit a failed task from the console, and continue the run."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight_tui.console.actions import task_source
from preflight_tui.console.app import ConsoleApp
from tests.tui.harness import open_app

PLAYBOOK = """\
tasks:
  - name: First
    shell: {script: echo once >> first.txt}
  - name: Player
    shell:
      script: |
        echo "no display" >&2
        exit 3
  - name: Restart
    on_change: [First]
    shell: {script: echo restarted >> handler.txt}
"""


class Editor:
    """Saves the next of ``texts`` each time it is opened."""

    def __init__(self):
        self.texts, self.opened = [], []

    def __call__(self, _app, _program, line, file):
        self.opened.append(f"{Path(file).name}:{line[1:]}")
        Path(file).write_text(self.texts.pop(0))


@pytest.fixture
def editor(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("preflight.yml").write_text("inventory: {hosts: [{name: alpha, transport: local}]}")
    Path("site.yml").write_text(PLAYBOOK)
    monkeypatch.delenv("VISUAL", raising=False)
    monkeypatch.delenv("EDITOR", raising=False)
    monkeypatch.setattr(task_source, "run_program", editor := Editor())
    return editor


async def start(ui, *argv):
    ui.app.start_run([*argv, "site.yml"])
    await ui.until(lambda: not ui.app.at_home and ui.app.over)


async def succeeds(ui):
    await ui.until(
        lambda: (
            not ui.app.store.is_check and (end := ui.app.store.grid.finished) and not end.exit_code
        )
    )


def edit_another_file(monkeypatch, path, text):
    """Let the editor, which is opened at the task, save only ``path``."""

    def save(*_arguments):
        Path(path).parent.mkdir(exist_ok=True)
        Path(path).write_text(text)

    monkeypatch.setattr(task_source, "run_program", save)


@pytest.mark.full_for("host_vars/alpha.yml", "common.yml")
@pytest.mark.parametrize("path", ["group_vars/all.yml", "host_vars/alpha.yml", "common.yml"])
@pytest.mark.usefixtures("editor")
async def test_an_edit_of_a_variables_file_counts_as_a_fix(monkeypatch, path):
    is_import = path == "common.yml"
    inventory = "{vars_dir: ., hosts: [{name: alpha, transport: local}]}"
    Path("preflight.yml").write_text(f"inventory: {inventory}")
    Path("group_vars").mkdir()
    Path("group_vars/all.yml").write_text("other: 1\n" if is_import else "code: 3\n")
    Path("common.yml").write_text("vars: {code: 3}\n" if is_import else "tasks: []\n")
    task = "{name: Player, shell: {script: 'exit {{ vars.code }}'}}"
    Path("site.yml").write_text(f"import: [common.yml]\ntasks: [{task}]")
    edit_another_file(monkeypatch, path, "vars: {code: 0}\n" if is_import else "code: 0\n")
    async with open_app(ConsoleApp(), (80, 24)) as ui:
        await start(ui, "apply")
        await ui.sees("E edit")
        await ui.press("E")
        await ui.sees("Continue with this edit?", path, "code: 0")
        await ui.press("enter")
        await succeeds(ui)


@pytest.mark.usefixtures("editor")
async def test_the_diff_of_a_variables_file_shows_no_password(monkeypatch):
    config = Path("preflight.yml").read_text() + "\nvars: {cms_password: hunter2-long}\n"
    edit_another_file(monkeypatch, "preflight.yml", config)
    async with open_app(ConsoleApp(), (80, 24)) as ui:
        await start(ui, "apply")
        await ui.sees("E edit")
        await ui.press("E")
        await ui.sees("Continue with this edit?", "preflight.yml  changed", "lines not shown")
        assert "hunter2" not in ui.text


async def test_a_step_of_a_built_in_action_opens_where_the_action_is_used(editor):
    inputs = "{repo: /nonexistent/site.git, dest: copy}"
    text = f"name: Site\ntasks:\n  - {{uses: preflight/linux-git-sync, with: {inputs}}}\n"
    Path("site.yml").write_text(text)
    editor.texts = [text]
    async with open_app(ConsoleApp(), (80, 24)) as ui:
        await start(ui, "apply")
        await ui.press("E")
    assert editor.opened == ["site.yml:3"]


@pytest.mark.full_for("r")
@pytest.mark.parametrize("key", ["R", "r"])
async def test_after_a_source_file_was_fixed_no_retry_starts_only_to_be_refused(editor, key):
    Path("word.txt").write_text("wrong")
    Path("site.yml").write_text(
        "tasks:\n"
        "  - {name: Copy, file: {src: word.txt, dest: copy.txt}}\n"
        "  - {name: Read, shell: {script: grep right copy.txt}}\n"
    )
    async with open_app(ConsoleApp(), (80, 24)) as ui:
        await start(ui, "apply")
        Path("word.txt").write_text("right")
        await ui.press(key)
        await ui.sees("Apply again: the whole playbook, on alpha")
        await ui.press("y")
        await succeeds(ui)
    assert len(list(Path(".preflight/runs").glob("*/events.ndjson"))) == 2
