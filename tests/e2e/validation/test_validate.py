"""``validate`` reports all problems at once, each with a fix."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from tests.support.command import preflight

PLUGIN = "preflight-plugin-film"


def plugin(folder: Path) -> None:
    folder.mkdir(parents=True)
    path = folder / PLUGIN
    path.write_text("#!/bin/sh\nexit 1\n")
    path.chmod(0o755)


def test_all_problems_are_reported_in_one_run(tmp_path: Path) -> None:
    plugin(tmp_path / "plugins")
    plugin(tmp_path / "home" / ".preflight" / "plugins")
    (tmp_path / "preflight.yml").write_text(
        "inventory:\n  hosts:\n    - {name: a, private_key: ~/.ssh/gone}\n    - {name: b}\n"
        "    - {name: here, transport: local}\n"
        "    - {name: kiosk, platform: {os: windows, arch: amd64}}\n"
    )
    (tmp_path / "play.yml").write_text(
        "tasks:\n"
        "  - {name: one, shell: {cmdd: x}}\n"
        "  - {name: two, module: nosuch}\n"
        "  - {name: three, module: film, become: true}\n"
        "  - {name: four, shell: {cmd: '{{ missing }}'}}\n"
        "  - {name: five, shell: {cmd: x}, depends_on: [six]}\n"
        "  - {name: six, shell: {cmd: x}, depends_on: [five]}\n"
        "  - {name: seven, reboot: {}}\n"
        "  - {name: eight, system_package: {packages: [{name: x}]}}\n"
        "  - {name: perhaps, reboot: {}, when: target.name != 'here'}\n"
        "  - {name: nine, module: sound, become: true}\n"
    )
    shutil.copy(tmp_path / "plugins" / PLUGIN, tmp_path / "plugins/preflight-plugin-sound")
    result = preflight(tmp_path, "validate", "play.yml", "-e", "=x")
    assert result.code == 2
    for message in (
        "play.yml:2:25: at /tasks/0/shell/cmdd: unknown key 'cmdd'",
        "play.yml:3: task 'two': unknown module 'nosuch'",
        "play.yml:4: task 'three': name conflict: film is both",
        "play.yml:11: task 'nine': sound is a plugin, and plugins cannot use become",
        "play.yml:5: task 'four': vars.missing is not defined",
        "dependency cycle: five -> six -> five",
        "-e '=x' is not KEY=VALUE",
        "the private_key ~/.ssh/gone of a was not found on the controller",
        "play.yml:8: task 'seven': cannot run on here: reboot would stop preflight itself",
        "play.yml:9: task 'eight': cannot run on kiosk: "
        "system_package does not work on windows-powersh",
    ):
        assert message in result.err
    assert "perhaps" not in result.err


def test_unsupported_tasks_are_reported_if_the_platform_is_known(
    tmp_path: Path,
) -> None:
    (tmp_path / "preflight.yml").write_text(
        "inventory:\n  hosts:\n    - {name: here, transport: local}\n"
        "    - {name: kiosk, transport: winrm, vars: {rights: '0600'}}\n    - {name: unknown}\n"
    )
    (tmp_path / "play.yml").write_text(
        "tasks:\n"
        "  - {name: one, file: {dest: a, mode: '0600'}}\n"
        "  - {name: two, directory: {path: a, owner: kiosk}}\n"
        "  - {name: three, user: {name: a, uid: 1002}}\n"
        "  - {name: four, directory: {path: 'C:\\a'}}\n"
        "  - {name: five, file: {dest: '\\\\server\\a'}}\n"
        "  - {name: six, file: {dest: a, mode: '{{ rights | default(null) }}'}}\n"
        "  - {name: not on Windows, when: facts.os.family == 'linux', file: {dest: a, mode: 600}}\n"
        "  - {name: seven, timezone: {name: Europe/Berlin}}\n"
    )
    result = preflight(tmp_path, "validate", "play.yml")
    assert result.code == 2
    for message in (
        "play.yml:2: task 'one': cannot run on kiosk: mode is not "
        "supported on Windows: leave it out, or",
        "play.yml:3: task 'two': cannot run on kiosk: owner is not supported on Windows",
        "play.yml:4: task 'three': cannot run on kiosk: uid is not supported on Windows",
        "play.yml:5: task 'four': cannot run on here: path 'C:\\\\a' is a Windows path",
        "play.yml:6: task 'five': cannot run on here: dest ",
        "play.yml:7: task 'six': cannot run on kiosk: mode is not supported on Windows",
        "play.yml:9: task 'seven': cannot run on kiosk: Windows has no time zone 'Europe/Berlin'",
    ):
        assert message in result.err
    assert len(result.err.splitlines()) == 7
    assert preflight(tmp_path, "validate", "play.yml", "-t", "unknown").code == 0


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


def test_config_file_can_be_validated_alone(tmp_path: Path) -> None:
    config = tmp_path / "preflight.yml"
    config.write_text("inventory: {hosts: [{name: a, address: 10.0.4.3}]}\n")
    assert preflight(tmp_path, "validate", "preflight.yml").out == "preflight.yml: ok; targets 1\n"
    config.write_text("inventory: {hosts: [{name: a, adress: 10.0.4.3}]}\n")
    result = preflight(tmp_path, "validate", "preflight.yml")
    assert (result.code, "did you mean 'address'?" in result.err) == (2, True)


def test_command_line_mistakes_get_hints(tmp_path: Path) -> None:
    assert "run preflight apply site.yml" in preflight(tmp_path, "site.yml").err
    assert "did you mean '--target'?" in preflight(tmp_path, "plan", "a", "--limit", "b").err


def test_action_file_can_be_validated_alone(tmp_path: Path) -> None:
    action = tmp_path / "actions" / "hall" / "player" / "action.yml"
    action.parent.mkdir(parents=True)
    text = "inputs: {to: {type: path, required: true}}\ntasks:\n  - directory: {path: '{{ to }}'}\n"
    action.write_text(text, encoding="utf-8")
    name = "actions/hall/player/action.yml"
    assert preflight(tmp_path, "validate", name) == (0, f"{name}: ok; tasks 1\n", "")
    action.write_text(text.replace("path:", "pth:"), encoding="utf-8")
    result = preflight(tmp_path, "validate", name)
    assert (result.code, result.out) == (2, "")
    assert "action.yml:3:17: at /tasks/0/directory/pth: unknown key 'pth'" in result.err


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


def test_merge_conflict_in_lock_file_is_reported_once(tmp_path: Path) -> None:
    uses = "{uses: example.org/a/b@v1}, {uses: example.org/a/c@v1}"
    (tmp_path / "play.yml").write_text(f"tasks: [{uses}]\n")
    lock = '{"actions": {\n<<<<<<< HEAD\n"a": {}\n=======\n"b": {}\n>>>>>>> other\n}}\n'
    (tmp_path / "preflight.lock").write_text(lock)
    result = preflight(tmp_path, "validate", "play.yml")
    assert (result.code, result.err.count("\n")) == (2, 1)
    assert "preflight.lock:2:1: unresolved Git merge conflict" in result.err
