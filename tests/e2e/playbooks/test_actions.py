"""A playbook with an import and actions, from the command line to the record."""

from __future__ import annotations

from pathlib import Path

from tests.support.command import preflight


def test_plan_aligns_task_names(tmp_path: Path) -> None:
    tasks = ["name: Up, uses: preflight/linux-screen", "name: End, shell: {cmd: x}"]
    (tmp_path / "play.yml").write_text(f"tasks: [{{{tasks[0]}}}, {{{tasks[1]}}}]", encoding="utf-8")
    _, first, *_, last = preflight(tmp_path, "plan", "play.yml").out.splitlines()
    assert first.index("Up") == last.index("End")
