"""The expensive tests of ``../test_blank_paths.py``."""

import json

import pytest

from tests.support.command import preflight
from tests.support.folders import read_tree, write_tree


def write_project(folder, task, room):
    action = {
        "name": "clear",
        "inputs": {"path": {"type": "string"}},
        "tasks": [{"directory": {"path": "{{ path }}", "ensure": "absent"}}],
    }
    hosts = [{"name": "here", "transport": "local"}]
    variables = {"media": str(folder / "m/media"), "room": room}
    documents = {
        "preflight.yml": {"inventory": {"hosts": hosts}},
        "actions/clear/action.yml": action,
        "site.yml": {"vars": variables, "tasks": [{"name": "Videos", **task}]},
    }
    files = {name: json.dumps(data).encode() for name, data in documents.items()}
    write_tree(folder, {**files, "films/new": b"", "m/media/shop/a.mp4": b"only copy"})


PATH = "{{ media }}/{{ room }}"
REMOVE_ITEM = {"directory": {"path": "{{ item }}", "ensure": "absent"}}


@pytest.mark.parametrize(
    "task",
    [
        {"sync": {"src": "films", "dest": PATH, "delete": True}},
        {"sync": {"src": "films/{{ room }}", "dest": "{{ media }}", "delete": True}},
        {"uses": "clear", "with": {"path": PATH}},
        {**REMOVE_ITEM, "for_each": ["{{ media }}/old", PATH]},
    ],
    ids=["sync", "source", "action", "loop"],
)
@pytest.mark.parametrize("room", [None, "{{ facts.hostname[:0] }}"], ids=["known", "from-a-fact"])
def test_blank_variable_deletes_nothing(tmp_path, task, room):
    write_project(tmp_path, task, room)
    outcome = preflight(tmp_path, "apply", "site.yml")
    assert outcome.code != 0
    assert "room is blank" in outcome.out + outcome.err
    assert read_tree(tmp_path / "m/media") == {"shop": None, "shop/a.mp4": b"only copy"}
    assert (preflight(tmp_path, "validate", "site.yml").code != 0) == (room is None)


@pytest.mark.parametrize(
    "task",
    [
        {"sync": {"src": "films", "dest": "{{ media }}/{{ room | default('') }}", "delete": True}},
        {"sync": {"src": "films/{{ room | default('') }}", "dest": "{{ media }}", "delete": True}},
        {"sync": {"src": "films/{{ room }}", "dest": PATH}},
        {"directory": {"path": PATH, "ensure": "absent"}, "when": "room"},
    ],
    ids=["optional", "optional-source", "no-deletion", "skipped"],
)
def test_harmless_blank_variable_is_allowed(tmp_path, task):
    write_project(tmp_path, task, None)
    outcome = preflight(tmp_path, "apply", "site.yml")
    assert outcome.code == 0, outcome
