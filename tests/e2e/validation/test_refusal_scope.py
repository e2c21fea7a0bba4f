"""A warning that is an error refuses only the runs that include its task or its host."""

import json
from pathlib import Path

import pytest

from tests.support.command import preflight

_PROJECT = """\
inventory:
  vars_dir: .
  groups: {lobby: {}}
  hosts:
    - {name: pc1, transport: local, groups: [lobby]}
    - {name: pc2, transport: local}
"""
_GOOD_TASK = "  - {name: good, file: {dest: '{{ target.name }}.txt', content: x}, tags: [good]}\n"
_BAD_PARAMS = r'{dest: bad.txt, content: "C:\temp"}'


def _write(folder: Path, files: dict[str, str]) -> None:
    for name, text in {"preflight.yml": _PROJECT, **files}.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)


def _written(folder: Path) -> list[str]:
    return sorted(path.stem for path in folder.glob("*.txt"))


@pytest.mark.parametrize(
    ("name", "bad_task", "more_files"),
    [
        ("lost_backslashes", f"  - {{name: bad, file: {_BAD_PARAMS}}}\n", {}),
        ("misread_value", "  - file:\n      dest: bad.txt\n      content: #ff0000\n", {}),
        (
            "lost_backslashes",
            "  - uses: own\n",
            {"actions/own/action.yml": f"tasks:\n  - file: {_BAD_PARAMS}\n"},
        ),
        (
            "vars_file_ignored",
            "  - uses: own\n",
            {
                "actions/own/action.yml": "tasks:\n  - file: {dest: bad.txt, content: x}\n",
                "actions/own/defaults/main.yml": "[not, a, map]\n",
            },
        ),
    ],
    ids=["task", "value in a task", "task of an action", "variables of an action"],
)
def test_mistake_in_a_task_stops_only_a_run_with_that_task(tmp_path, name, bad_task, more_files):
    _write(tmp_path, {"site.yml": f"tasks:\n{_GOOD_TASK}{bad_task}", **more_files})
    refused = preflight(tmp_path, "apply", "site.yml")
    assert (refused.code, _written(tmp_path)) == (2, []), refused
    assert f"To allow this, pass --ignore-warning {name}" in " ".join(refused.err.split())
    assert preflight(tmp_path, "validate", "site.yml", "--tags", "good").code == 2

    narrowed = preflight(tmp_path, "apply", "site.yml", "--tags", "good")
    assert (narrowed.code, _written(tmp_path)) == (0, ["pc1", "pc2"]), narrowed


def test_same_mistake_in_an_excluded_task_does_not_hide_that_of_a_selected_task(tmp_path):
    tasks = [f"  - {{name: {tag}, file: {_BAD_PARAMS}, tags: [{tag}]}}\n" for tag in "ab"]
    _write(tmp_path, {"site.yml": "tasks:\n" + "".join(tasks)})
    refused = preflight(tmp_path, "apply", "site.yml", "--tags", "b")
    assert (refused.code, _written(tmp_path)) == (2, []), refused


def test_mistake_in_an_import_for_other_hosts_stops_only_a_run_on_those(tmp_path):
    files = {
        "site.yml": f"import: [lobby.yml]\ntasks:\n{_GOOD_TASK}",
        "lobby.yml": f"targets: lobby\ntasks:\n  - file: {_BAD_PARAMS}\n",
    }
    _write(tmp_path, files)
    assert "lost_backslashes" in preflight(tmp_path, "apply", "site.yml").err
    narrowed = preflight(tmp_path, "apply", "site.yml", "-t", "pc2")
    assert (narrowed.code, _written(tmp_path)) == (0, ["pc2"]), narrowed


@pytest.fixture
def lobby_mistake(tmp_path: Path) -> Path:
    """A project in which pc1 does not get the variables of its group."""
    health = "health:\n  - {name: up, shell: {cmd: 'true'}}\n"
    files = {"site.yml": f"{health}tasks:\n{_GOOD_TASK}", "group_vars/Lobby.yml": "volume: 3\n"}
    _write(tmp_path, files)
    return tmp_path


def test_mistake_of_a_host_stops_only_a_run_on_that_host(lobby_mistake):
    refused = preflight(lobby_mistake, "apply", "site.yml")
    assert (refused.code, _written(lobby_mistake)) == (2, []), refused
    assert preflight(lobby_mistake, "validate", "site.yml", "-t", "pc2").code == 2

    narrowed = preflight(lobby_mistake, "apply", "site.yml", "-t", "pc2")
    assert (narrowed.code, _written(lobby_mistake)) == (0, ["pc2"]), narrowed
    assert "[vars_file_ignored]" in narrowed.out + narrowed.err


@pytest.mark.parametrize(
    "command",
    [
        ("exec", "-t", "pc1", "--", "true"),
        ("health", "site.yml"),
        ("fetch", "-t", "pc1", "/etc/passwd"),
        ("doctor", "-t", "pc1"),
    ],
    ids=lambda command: command[0],
)
def test_mistake_in_the_variables_does_not_stop_an_investigation(lobby_mistake, command):
    outcome = preflight(lobby_mistake, *command)
    assert outcome.code == 0, outcome


def test_variable_with_a_reserved_name_stops_an_apply_but_not_a_command(tmp_path):
    files = {"site.yml": f"tasks:\n{_GOOD_TASK}", "host_vars/pc1.yml": "preflight: 1\n"}
    _write(tmp_path, files)
    assert "'preflight' is a built-in name" in preflight(tmp_path, "apply", "site.yml").err
    assert _written(tmp_path) == []
    outcome = preflight(tmp_path, "exec", "-t", "pc1", "--", "true")
    assert outcome.code == 0, outcome


def test_watch_reports_the_mistake_and_checks_the_other_host(lobby_mistake):
    site = lobby_mistake / "site.yml"
    site.write_text(f"targets: all\n{site.read_text()}")
    outcome = preflight(lobby_mistake, "watch")
    text = " ".join((outcome.out + outcome.err).split())
    assert "set 'vars_file_ignored: warn' under warnings in preflight.yml" in text
    assert "--ignore-warning" not in text
    runs = lobby_mistake.glob(".preflight/**/events.ndjson")
    events = [json.loads(line) for record in runs for line in record.read_text().splitlines()]
    assert {event["target"] for event in events if event.get("name") == "good"} == {"pc2"}
