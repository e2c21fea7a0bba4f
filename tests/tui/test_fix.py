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
