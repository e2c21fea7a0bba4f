"""A blank variable in the path of a task that deletes."""

import json

import pytest

from preflight.modules import BUILTINS
from preflight.templating.blank_parts import blank_part
from preflight.templating.scope import Scope
from preflight.templating.template import render
from tests.support.command import preflight
from tests.support.folders import read_tree, write_tree

VARS = {
    "room": None,
    "empty": "",
    "hall": "east",
    "zero": 0,
    "copy": "{{ room }}{{ empty }}",
    "folder": "/m/{{ room }}",
    "paths": {"films": "{{ folder }}/films"},
}


@pytest.mark.parametrize(
    ("template", "name"),
    [
        ("/m/{{ room }}", "room"),
        ("/m/{{ empty | lower }}/films", "empty"),
        ("{{ empty }}/m", "empty"),
        (r"C:\m\{{ vars.room }}", "room"),
        ("/m/{{ copy }}", "copy"),
        ("{{ paths.films }}", "room"),
        ("{{ folder or '/other' }}", "room"),
        ("{{ folder | default('') }}", "room"),
        ("{{ '/m/' ~ empty }}", "empty"),
        ("{{ '/m/' + empty }}", "empty"),
        ("{{ ['/m', empty] | join('/') }}", "empty"),
        ("{{ '/m/%s' | format(empty) }}", "empty"),
        ("/m/{% if hall %}{{ room }}{% endif %}", "room"),
        ("/m/{{ room | default('lobby') }}", "room"),
        ("/m/{{ hall }}/", None),
        ("/m/{{ zero }}", None),
        ("/m/{{ hall }}{{ room }}", None),
        ("/m/{{ room }}old/x", None),
        ("/m/{{ room | default('') }}", None),
        ("/m/{{ unset | d('', true) }}", None),
        ("/m/{{ copy or 'lobby' }}", None),
        ("/m{% if room %}/{{ room }}{% endif %}", None),
        ("/m/{{ (empty ~ empty) or 'lobby' }}", None),
    ],
)
def test_finds_the_blank_part(template, name):
    scope = Scope(vars=VARS)
    assert blank_part(template, render(template, scope), scope) == name


@pytest.mark.parametrize(
    ("module", "param", "deleting"),
    [
        *((name, "path", {"ensure": "absent"}) for name in ("directory", "symlink", "registry")),
        *((name, "dest", {"ensure": "absent"}) for name in ("file", "download")),
        ("shortcut", "destination", {"ensure": "absent"}),
        *(
            (name, "dest", {how: True})
            for name in ("sync", "archive")
            for how in ("delete", "build")
        ),
    ],
)
def test_modules_declare_where_they_delete(module, param, deleting):
    effects = BUILTINS[module].effects
    assert effects({param: "/m/x", **deleting}).deleting_paths == ["/m/x"]
    assert effects({param: "/m/x"}).deleting_paths == []


@pytest.mark.parametrize("module", ["sync", "archive"])
@pytest.mark.parametrize("param", ["src", "remote_src"])
@pytest.mark.parametrize("deleting", ["delete", "build"])
def test_source_decides_what_is_deleted(module, param, deleting):
    effects, args = BUILTINS[module].effects, {param: "/from", "dest": "/to"}
    assert "/from" in effects({**args, deleting: True}).deleting_paths
    assert effects(args).deleting_paths == []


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


@pytest.mark.tier("ci")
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


@pytest.mark.tier("ci")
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
