"""Valid but probably unintended input draws a warning and is not rejected."""

from __future__ import annotations

from pathlib import Path

from tests.support.command import preflight


def test_warns_about_lost_backslashes(tmp_path: Path) -> None:
    (tmp_path / "play.yml").write_text(
        'vars: {a: "C:\\temp", b: "a:\\n  b", c: "x\\ny:\\nz"}\n'
        'tasks:\n  - powershell: {script: "copy C:\\temp\\a D:\\b"}\n'
        "  - powershell: {script: 'copy C:\\temp\\a D:\\b'}\n"
        '  - powershell: {script: "dir \\\\nas01\\Pictures"}\n'
        '  - powershell: {script: "dir \\\\\\\\nas01\\\\a\\t# \\\\nas\\n"}\n'
    )
    result = preflight(tmp_path, "validate", "play.yml")
    assert result.code == 2
    places = [line.partition(": ")[0] for line in result.err.splitlines()]
    assert sorted(places) == ["play.yml:3", "play.yml:5", "warning"]  # no task reads vars.a
    assert "write \\\\ for a backslash in double quotes, or use single quotes" in result.err


def test_warns_about_curly_quotes(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").write_text(
        "inventory: {hosts: [{name: \u201clobby\u201d, transport: local}]}\n", encoding="utf-8"
    )
    (tmp_path / "play.yml").write_text(
        "name: The \u201clobby\u201d\ntasks:\n  - {name: '\u201ea\u201c', shell: {cmd: ls}}\n",
        encoding="utf-8",
    )
    result = preflight(tmp_path, "validate", "play.yml")
    assert (result.code, result.err.count("\n")) == (0, 1)
    assert "preflight.yml:1:28: at /inventory/hosts/0/name: curly quotes become part" in result.err


def test_warns_about_single_braces(tmp_path: Path) -> None:
    (tmp_path / "play.yml").write_text(
        "tasks:\n  - directory: {path: '/srv/{target.name}'}\n"
        "  - file: {dest: /a, content: '${target.name} {{ target.name }} {name}'}\n"
    )
    result = preflight(tmp_path, "validate", "play.yml")
    message = "{target.name} is not a template: write {{ target.name }} [template_not_rendered]"
    assert (result.code, result.err) == (0, f"warning: play.yml:2: task 'directory': {message}\n")


def test_warns_about_shell_variable_in_args(tmp_path: Path) -> None:
    (tmp_path / "play.yml").write_text(
        "tasks:\n  - shell: {cmd: sed, args: [-p, $HOME/films, '${HOME}/a', $PATH, $5, a$HOME]}\n"
        "  - shell: {cmd: /bin/sh, args: [-c, $HOME/play]}\n"
    )
    result = preflight(tmp_path, "validate", "play.yml")
    message = "is not expanded, because no shell runs: write {{ env.HOME }} [unexpanded_variable]"
    assert (result.code, result.err.splitlines()) == (
        0,
        [
            f"warning: play.yml:2: task 'shell': args: {entry!r} {message}"
            for entry in ("$HOME/films", "${HOME}/a")
        ],
    )


def test_warns_about_unknown_custom_fact(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").write_text("facts: {screen: echo 1}\n")
    (tmp_path / "play.yml").write_text(
        "tasks:\n  - {when: facts.own.scren == 1, shell: {cmd: 'true'}}\n"
        "  - shell: {cmd: echo, args: ['{{ facts.own.screen }}{{ facts.own.no | default(1) }}']}\n"
    )
    result = preflight(tmp_path, "validate", "play.yml")
    message = "facts.own.scren is not defined; did you mean 'screen'? [undefined_name]"
    assert (result.code, result.err) == (0, f"warning: play.yml:2: task 'shell': {message}\n")


def test_warns_about_value_parsed_as_comment(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").write_text(
        "vars:\n  ground: #ff0000\n  # more: 1\n  empty:  # yet\n"
    )
    (tmp_path / "play.yml").write_text(
        "vars: #1a\n  color: #fff\n  text: |\n    a: #fff\ntasks:\n"
        "  - file: {dest: /a, content: '{{ color }}'}\n"
    )
    result = preflight(tmp_path, "validate", "play.yml")
    message = "an unquoted # starts a comment: put the value in quotes"
    assert [line.rpartition("/")[2] for line in result.err.splitlines()] == [
        f"color: {message}. To allow this, pass --ignore-warning misread_value [misread_value]",
        f"ground: {message} [misread_value]",
    ]


def test_refuses_a_glob_in_creates(tmp_path: Path) -> None:
    (tmp_path / "play.yml").write_text("tasks:\n  - shell: {cmd: 'true', creates: /opt/a-*/b}\n")
    result = preflight(tmp_path, "validate", "play.yml")
    assert (result.code, "write 'unless' for a pattern" in result.err) == (2, True)


def test_warns_about_duplicate_addresses(tmp_path: Path) -> None:
    (tmp_path / "play.yml").write_text("tasks:\n  - shell: {cmd: 'true'}\n")
    (tmp_path / "preflight.yml").write_text(
        "inventory:\n  hosts:\n    - {name: a, address: 10.0.0.1}\n"
        "    - {name: b, address: 10.0.0.2}\n    - {name: c, address: 10.0.0.1}\n"
        "    - {name: d, address: 10.0.0.2, port: 2222}\n    - {name: e, address: 127.0.0.1}\n"
        "    - {name: f, address: 127.0.0.1}\n    - {name: g, address: 10.0.0.2, jump: a}\n"
    )
    result = preflight(tmp_path, "validate", "play.yml")
    assert (result.code, result.err) == (
        2,
        "a, c have the same address, 10.0.0.1: check for a typo. "
        "To allow this, pass --ignore-warning duplicate_address [duplicate_address]\n",
    )
