"""Tasks and actions that are written for Preflight 2.0."""

from pathlib import Path

import pytest

from tests.support.command import preflight

WINDOWS = "{name: pc, address: 127.0.0.1, username: admin, platform: {os: windows, arch: amd64}}"
ACTIONS = "uses: github.com/bluecadet/preflight/internal/stdlib/actions/preflight"
NO_SCOOP = "this module of Preflight 2.0 is not supported"
WARNING = "[reboot_without_condition]"


def validate(folder: Path, task: str) -> tuple[int, str]:
    (folder / "preflight.yml").write_text(f"inventory: {{hosts: [{WINDOWS}]}}\n")
    (folder / "site.yml").write_text(f"tasks: [{{name: Task, {task}}}]\n")
    result = preflight(folder, "validate", "site.yml")
    return result.code, result.out + result.err


@pytest.mark.parametrize(
    ("task", "message"),
    [
        ("uses: preflight/winget", f"{ACTIONS}/winget@v2.0.0"),
        ("uses: preflight/chocolatey", f"{ACTIONS}/chocolatey@v2.0.0"),
        ("uses: preflight/scoop", f"{ACTIONS}/scoop@v2.0.0"),
        ("scoop_package: {packages: [{id: git}]}", NO_SCOOP),
        ("module: scoop_package, params: {packages: [{id: git}]}", NO_SCOOP),
        ("environment: {name: A, value: b, user: kiosk}", "user requires scope: user"),
        ("reboot: {timeout: 0}", "write `condition: always` to restart at once"),
    ],
)
def test_refusal_says_what_to_write(tmp_path: Path, task: str, message: str) -> None:
    code, output = validate(tmp_path, task)
    assert (code, output.count("site.yml:")) == (2, 1), output
    assert message in output


@pytest.mark.parametrize(
    ("params", "warns"),
    [("timeout: 60", True), ("timeout: 5m", False), ("timeout: 60, condition: if_needed", False)],
)
def test_reboot_that_may_mean_a_delay_warns(tmp_path: Path, params: str, warns: bool) -> None:
    code, output = validate(tmp_path, f"reboot: {{{params}}}")
    assert (code, WARNING in output) == (0, warns), output


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        ("[a, b]", "a+b"),
        ("'{% if true %}{{ both }}{% endif %}'", "a+b"),
        ("a", "must be a list, such as [a, b], got a single value"),
        ("[a, c]", "must be one of 'a', 'b', got 'c'"),
    ],
)
def test_list_input(tmp_path: Path, given: str, expected: str) -> None:
    (tmp_path / "preflight.yml").write_text("vars: {both: [a, b]}\n")
    action = tmp_path / "actions/playlist/action.yml"
    action.parent.mkdir(parents=True)
    action.write_text(
        "inputs: {videos: {type: list, choices: [a, b]}}\n"
        "tasks: [{file: {dest: out, content: \"{{ videos | join('+') }}\"}}]\n"
    )
    (tmp_path / "site.yml").write_text(f"tasks: [{{uses: playlist, with: {{videos: {given}}}}}]\n")
    result = preflight(tmp_path, "apply", "site.yml")
    assert expected in (result.err if result.code else (tmp_path / "out").read_text())
