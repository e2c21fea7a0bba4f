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
