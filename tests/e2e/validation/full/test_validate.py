"""The expensive tests of ``../test_validate.py``."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.command import preflight


@pytest.mark.parametrize(
    ("task", "hint"),
    [
        *(
            (task, "write \\\\ for a backslash in double quotes")
            for task in (
                'directory: {path: "C:\\temp"}',
                'directory: {path: "C:\\Program Files"}',  # \P ends a paragraph
                'directory: {path: "D:\\_old"}',
                'directory: {path: "C:\\\\Exhibit\\new"}',
                'directory: {path: "\\\\nas01\\films"}',
                'file: {dest: /a, src: "\\\\nas01\\new"}',
                'shell: {cmd: "C:\\Next"}',
            )
        ),
        ("{shell: {cmd: 'true'}, timeout: 90}", "got 90; write 90s"),
        ("service: {name: a, state: active}", "did you mean 'running'?"),
        (
            "file: {dest: /a, src: 'https://example.org/a'}",
            "use 'download' to fetch https://example.org/a",
        ),
        ("file: {dest: /a, src: '*.mp4'}", "list each file with for_each"),
        ("{for_each: [a], shell: {cmd: '{{ itm }}'}}", "did you mean 'item'?"),
        (
            "{for_each: [a], loop_var: film, shell: {cmd: '{{ item }}'}}",
            "unless loop_var renames it",
        ),
        ("wait: {condition: file_exists, target: /a, timeout: '90'}", "write 90s"),
        ("directory: {path: \u201c/srv/a\u201d}", "use straight quotes"),
        ("shell: {cmd: '{{ a | default(\u2018b\u2019) }}'}", "use straight quotes"),
        ("{shell: {cmd: 'true'}, when: facts.os.family == linux}", "write 'linux' in quotes"),
    ],
)
def test_typos_get_hints(tmp_path: Path, task: str, hint: str) -> None:
    (tmp_path / "play.yml").write_text(f"tasks:\n  - {task}\n", encoding="utf-8")
    result = preflight(tmp_path, "validate", "play.yml")
    assert result.code == 2
    assert result.err.startswith("play.yml:2")
    assert hint in result.err


def test_misnamed_action_is_suggested(tmp_path: Path) -> None:
    (tmp_path / "actions" / "a").mkdir(parents=True)
    (tmp_path / "actions" / "a" / "action.yaml").touch()
    (tmp_path / "play.yml").write_text("tasks: [{uses: a}]\n")
    assert "a/action.yaml to action.yml" in preflight(tmp_path, "validate", "play.yml").err


def test_similar_input_name_is_suggested(tmp_path: Path) -> None:
    action = tmp_path / "actions" / "a" / "action.yml"
    action.parent.mkdir(parents=True)
    (tmp_path / "play.yml").write_text("tasks: [{uses: a}]\n")
    text = "inputs: {folder: {default: /a}}\ntasks: [{directory: {path: '{{ foler }}'}}]\n"
    action.write_text(text)
    assert (
        "foler is not defined; did you mean 'folder'?"
        in preflight(tmp_path, "validate", "play.yml").err
    )
    action.write_text(f"vars: {{a: 1}}\n{text}")
    assert (
        "actions have no variables here: declare 'inputs'"
        in preflight(tmp_path, "validate", "play.yml").err
    )


def test_wrong_type_is_reported_despite_target_dependent_params(tmp_path: Path) -> None:
    (tmp_path / "play.yml").write_text(
        "vars: {a: {b: c}, n: 5}\ntasks:\n"
        "  - file: {dest: '/{{ target.name }}', content: '{{ a }}'}\n"
        "  - file: {dest: '/{{ target.name }}', content: '{{ n }}'}\n"
    )
    result = preflight(tmp_path, "validate", "play.yml")
    message = (
        "content must be a string or a number or true or false, got a map: "
        "for JSON, write {{ … | tojson }}"
    )
    assert result.err.splitlines() == [f"play.yml:3: task 'file': {message}"]


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("", "the file is empty"),
        ("# tasks:\n", "the file is empty"),
        ("name: x\n", "neither the playbook nor its imports have 'tasks'"),
        ("tasks: []\n", "the task list is empty"),
    ],
)
def test_empty_playbook_reports_nothing_to_do(tmp_path: Path, text: str, reason: str) -> None:
    (tmp_path / "play.yml").write_text(text)
    for command, shown in (("validate", f": nothing to do: {reason}"), ("apply", "Nothing to do.")):
        result = preflight(tmp_path, command, "play.yml")
        assert (result.code, shown in result.out) == (0, True), result


def test_command_line_mistakes_get_hints(tmp_path: Path) -> None:
    assert "run preflight apply site.yml" in preflight(tmp_path, "site.yml").err
    assert "did you mean '--target'?" in preflight(tmp_path, "plan", "a", "--limit", "b").err


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("{{ nope }}", "vars.nope is not defined"),
        ("{{ vars.nope }}", "vars.nope is not defined"),
        ("{% for one in nope %}{{ one }}{% endfor %}", "vars.nope is not defined"),
        ("{{ name | uper }}", "unknown filter 'uper'; did you mean 'upper'?"),
        ("{{ facts.os.nme }}", "facts.os.nme does not exist; did you mean 'name'?"),
        ("{{ name }", "is not closed: add }}"),
        ("{% if name %}{% end %}", "looking for the following tags"),
        ("{% if nope is defined %}{{ nope }}{% endif %}{{ nope | default(1) }}", ""),
        ("{% set own = name %}{{ own }}{% for n in [1] %}{{ n }}{{ loop.index }}{% endfor %}", ""),
        ("{{ target.name }} {{ facts.own.x }} {{ env.HOME }} {{ item }} {{ index }}", ""),
    ],
)
def test_template_file_errors_have_line_numbers(tmp_path: Path, line: str, expected: str) -> None:
    (tmp_path / "play.yml").write_text(
        "vars: {name: lobby}\n"
        "tasks: [{for_each: [1], file: {dest: /a, content_template: a.conf}}]\n"
    )
    (tmp_path / "preflight.yml").write_text("facts: {x: echo}\n")
    (tmp_path / "a.conf").write_text(f"# {{{{ name }}}}\n{line}\n")
    result = preflight(tmp_path, "validate", "play.yml")
    assert (result.code, expected in result.err) == (2 if expected else 0, True)
    assert result.err.startswith("a.conf:2: " if expected else "")
