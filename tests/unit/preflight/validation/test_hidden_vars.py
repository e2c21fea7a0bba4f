"""The warning about an input's default that hides a variable."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from preflight.engine.preparation import prepare
from preflight.request import Request
from tests.support.command import preflight

ACTION = """\
inputs: {page: {default: "it's \\"on\\""}, size: {type: int, default: 3}}
tasks: [{file: {dest: "{{ target.name }}.txt", content: "{{ page }} {{ size }}"}}]
"""
CALL = "tasks:\n  - uses: screen\n"


def warnings(folder: Path, playbook: str, host_vars: str = "", *overrides: str) -> list[str]:
    (folder / "actions/screen").mkdir(parents=True, exist_ok=True)
    (folder / "actions/screen/action.yml").write_text(ACTION)
    hosts = f"[{{name: a, transport: local}}, {{name: b, transport: local, vars: {{{host_vars}}}}}]"
    (folder / "preflight.yml").write_text(f"inventory: {{hosts: {hosts}}}")
    (folder / "play.yml").write_text(playbook)
    prepared = prepare(Request(playbook=folder / "play.yml", overrides=overrides))
    return [f"{problem.line}: {problem.message}" for problem in prepared.warnings()]


def test_the_fix_keeps_the_default_for_other_hosts(tmp_path: Path) -> None:
    (warning,) = warnings(tmp_path, CALL, "page: lobby")
    assert re.match(r"2: .*input 'page' hides the variable 'page' of b", warning)
    fix = warning.partition(" add ")[2].partition(" under ")[0]
    assert warnings(tmp_path, f"{CALL}    with:\n      {fix}\n", "page: lobby") == []
    assert preflight(tmp_path, "apply", "play.yml").code == 0
    assert (tmp_path / "a.txt").read_text() == 'it\'s "on" 3'
    assert (tmp_path / "b.txt").read_text() == "lobby 3"


def test_flags_and_unused_playbook_variables_count(tmp_path: Path) -> None:
    assert "hides -e size" in warnings(tmp_path, CALL, "", "size=4")[0]
    assert "hides the playbook's variable" in warnings(tmp_path, f"vars: {{size: 4}}\n{CALL}")[0]


@pytest.mark.parametrize(
    ("playbook", "host_vars"),
    [
        (CALL, "size: '3'"),
        (CALL + "    with: {page: welcome}", "page: lobby"),
        (f"vars: {{size: 4}}\n{CALL}  - shell: {{cmd: echo, args: ['{{{{ size }}}}']}}", ""),
    ],
)
def test_no_warning_if_nothing_is_lost(tmp_path: Path, playbook: str, host_vars: str) -> None:
    assert warnings(tmp_path, playbook, host_vars) == []
