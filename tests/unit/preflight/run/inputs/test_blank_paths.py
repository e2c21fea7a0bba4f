"""A blank variable in the path of a task that deletes."""

import pytest

from preflight.modules import BUILTINS
from preflight.templating.blank_parts import blank_part
from preflight.templating.scope import Scope
from preflight.templating.template import render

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
