"""``validate`` reports all problems at once, each with a fix."""

from __future__ import annotations

import shutil
from pathlib import Path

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


def test_config_file_can_be_validated_alone(tmp_path: Path) -> None:
    config = tmp_path / "preflight.yml"
    config.write_text("inventory: {hosts: [{name: a, address: 10.0.4.3}]}\n")
    assert preflight(tmp_path, "validate", "preflight.yml").out == "preflight.yml: ok; targets 1\n"
    config.write_text("inventory: {hosts: [{name: a, adress: 10.0.4.3}]}\n")
    result = preflight(tmp_path, "validate", "preflight.yml")
    assert (result.code, "did you mean 'address'?" in result.err) == (2, True)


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


def test_merge_conflict_in_lock_file_is_reported_once(tmp_path: Path) -> None:
    uses = "{uses: example.org/a/b@v1}, {uses: example.org/a/c@v1}"
    (tmp_path / "play.yml").write_text(f"tasks: [{uses}]\n")
    lock = '{"actions": {\n<<<<<<< HEAD\n"a": {}\n=======\n"b": {}\n>>>>>>> other\n}}\n'
    (tmp_path / "preflight.lock").write_text(lock)
    result = preflight(tmp_path, "validate", "play.yml")
    assert (result.code, result.err.count("\n")) == (2, 1)
    assert "preflight.lock:2:1: unresolved Git merge conflict" in result.err
