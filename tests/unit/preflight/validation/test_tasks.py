"""Params that cannot work on any target are rejected before connecting."""

from __future__ import annotations

import subprocess
from pathlib import Path
from textwrap import dedent

import pytest

from preflight.engine.preparation import prepare
from preflight.engine.validation import param_errors
from preflight.errors import ConfigError
from preflight.request import Request


def validation_errors(folder: Path, playbook: str) -> list[str]:
    """Return the playbook's problems, each with the line of its task."""
    path = folder / "site.yml"
    path.write_text(dedent(playbook), encoding="utf-8")
    try:
        prepared = prepare(Request(playbook=path))
        problems = param_errors(prepared, is_run=True)
    except ConfigError as exc:
        problems = exc.problems
    return [f"{problem.line}: {problem.message}" for problem in problems]


@pytest.mark.parametrize("mode", ["999", "888", "8", "0", "12345", "'999'"])
@pytest.mark.parametrize("module", ["file: {dest", "directory: {path"])
def test_non_octal_mode_is_rejected(tmp_path: Path, module: str, mode: str) -> None:
    (message,) = validation_errors(
        tmp_path, f"tasks:\n- {module}: '/x/{{{{ facts.hostname }}}}', mode: {mode}}}"
    )
    assert "an octal mode such as 0644, got " in message


@pytest.mark.parametrize(
    ("task", "is_ignored"),
    [
        ("file: {src: pics/wall.png, dest: /x}", True),
        ("sync: {src: dist, dest: /x}", True),
        ("file: {src: pics/wall.jpg, dest: /x}", False),
        ("sync: {src: web, dest: /x}", False),
    ],
)
def test_clone_learns_how_to_do_without_an_ignored_source(tmp_path, task, is_ignored):
    (tmp_path / "preflight.yml").write_text("project: museum\n")
    (tmp_path / ".gitignore").write_text("*.png\ndist/\n")
    subprocess.run(["git", "init", "-q", "--template=", tmp_path], check=True)
    (message,) = validation_errors(tmp_path, f"tasks:\n- {task}")
    assert ("Git ignores it" in message and "--skip-tags" in message) == is_ignored


INVENTORY = """\
inventory:
  hosts:
    - {name: a, vars: {own: "999", some: x}}
    - {name: b, vars: {own: "0644"}}
"""
VARS = """\
vars:
  {port: 80, ring: "{{ vars.ring }}", mode: "999", slash: /x/, empty: [], gone: nope.txt,
   led: "{{ vars.mode }}", facts: "{{ facts.cpus | default(999) }}",
   chosen: "{{ 999 if env else 888 }}"}
"""


@pytest.mark.parametrize(
    ("task", "fragment"),
    [
        ("shell: {cmd: x}, for_each: '{{ vars.port }}'", "for_each must be a list, got 80"),
        ("file: {dest: /x, mode: '{{ vars.mode }}'}", "an octal mode such as 0644, got '"),
        ("file: {dest: /x, mode: '{{ vars.led }}'}", "an octal mode such as 0644, got '"),
        ("file: {dest: '{{ vars.slash }}'}", "dest '/x/' names a folder"),
        (
            "file: {dest: /x, src: '{{ vars.gone }}'}",
            "src 'nope.txt' was not found on the controller",
        ),
        ("file: {dest: '{{ item }}'}, for_each: [/x/, /y]", "dest '/x/' names a folder"),
        ("service: {name: x, state: '{{ vars.mode }}'}", "state must be one of "),
        ("shell: {cmd: '{{ vars.ring }}'}", "circular variable reference"),
        ("shell: {cmd: '{{ vars.port + vars.mode }}'}", "unsupported operand"),
    ],
)
def test_params_that_depend_only_on_variables_are_validated_early(
    tmp_path: Path, task: str, fragment: str
) -> None:
    (tmp_path / "preflight.yml").write_text(INVENTORY, encoding="utf-8")
    (message,) = validation_errors(tmp_path, f"{VARS}tasks:\n- {{{task}}}\n")
    assert fragment in message


@pytest.mark.parametrize(
    "task",
    [
        "file: {dest: /x, mode: '{{ vars.own }}'}",
        "file: {dest: /x, mode: '{{ vars.some | default(999) }}'}",
        "file: {dest: /x, mode: '{{ vars.facts }}'}",
        "shell: {cmd: '{{ vars.some + facts.cpus }}'}",
        "file: {dest: /x, mode: '{{ vars.chosen }}'}",
        "file: {dest: /x, mode: '{{ facts.cpus | default(999) }}'}",
        "file: {dest: /x, mode: '{{ vars.mode }}'}, when: vars.mode != '999'",
        "file: {dest: /x, mode: '{{ vars.mode }}'}, for_each: '{{ vars.empty }}'",
        "file: {dest: /x, mode: '{{ vars.mode }}'}, for_each: '{{ facts.disks }}'",
    ],
)
def test_target_dependent_params_are_not_validated_early(tmp_path: Path, task: str) -> None:
    (tmp_path / "preflight.yml").write_text(INVENTORY, encoding="utf-8")
    assert validation_errors(tmp_path, f"{VARS}tasks:\n- {{{task}}}\n") == []


@pytest.mark.parametrize(
    ("cmd", "hint"),
    [
        (
            "systemctl restart player",
            "use cmd: systemctl, and list the rest under args",
        ),
        ("rm -f /srv/x", "use cmd: rm, and list the rest under args"),
        ("sync ", "use cmd: sync"),
        ("echo on > /run/x", "for a command line, write script instead of cmd"),
        ("LANG=C ls", "for a command line, write script instead of cmd"),
    ],
)
def test_command_line_in_cmd_is_rejected(tmp_path: Path, cmd: str, hint: str) -> None:
    message = validation_errors(tmp_path, f"tasks:\n- shell: {{cmd: '{cmd}'}}\n")
    assert message == [f"2: task 'shell': cmd must be a single executable: {hint}"]


@pytest.mark.parametrize("cmd", ["ls", "/opt/My App/run", "./my app/run", "my app/run"])
def test_a_path_with_spaces_may_be_an_executable(tmp_path: Path, cmd: str) -> None:
    assert validation_errors(tmp_path, f"tasks:\n- shell: {{cmd: '{cmd}'}}\n") == []
