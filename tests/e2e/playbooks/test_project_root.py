"""Which project a playbook belongs to, and when it may change the controller."""

import json

import pytest

from tests.support.site import Site, sh


def test_a_subfolder_with_actions_stays_in_its_project(tmp_path):
    site = Site(tmp_path)
    for folder, name in [("rooms", "clock"), (".", "clock"), (".", "shared")]:
        task = sh(f"echo {folder}/{name} {{{{ target.name }}}} >>{tmp_path}/log")
        site.write(f"{folder}/actions/{name}/action.yml", json.dumps({"tasks": [task]}))
    site.write("rooms/lobby.yml", "tasks: [{uses: clock}, {uses: shared}]")
    site.run("apply", "rooms/lobby.yml")
    assert site.read("log") == "rooms/clock here\n./shared here\n"
    site.write("rooms/actions/own/action.yml", "inputs: {a: {}}\ntasks: []")
    assert "ok; tasks 0" in site.run("validate", "rooms/actions/own/action.yml")


@pytest.mark.parametrize(
    ("keys", "flags", "is_refused"),
    [
        ({"targets": "all"}, [], True),
        ({"targets": "all"}, ["-t", "all"], True),
        ({"become": True}, [], True),
        ({"import": ["fleet.yml"]}, [], True),
        ({"targets": "all"}, ["-t", "localhost"], False),
        ({"targets": "localhost", "import": ["fleet.yml"]}, [], False),
        ({}, [], False),
    ],
)
def test_a_playbook_for_machines_changes_the_controller_only_by_name(
    tmp_path, keys, flags, is_refused
):
    site = Site(tmp_path)
    (tmp_path / "preflight.yml").unlink()
    site.write("fleet.yml", json.dumps({"targets": "all", "tasks": [sh("true")]}))
    site.playbook({"file": {"dest": f"{tmp_path}/page", "content": "x"}}, **keys)
    output = site.apply(*flags, code=2 if is_refused else 0)
    assert ("[controller_not_named]" in output) == is_refused
    assert site.read("page") == (None if is_refused else "x")


def test_only_a_check_that_saves_a_review_needs_the_name_of_the_controller(tmp_path):
    site = Site(tmp_path)
    site.write("preflight.yml", "")
    site.playbook(sh("true"), targets="all")
    assert "pass -t localhost" in site.run("check", "site.yml")
    site.run("check", "site.yml", "--save", "review.json", code=2)
    site.run("validate", "site.yml", "--strict")


@pytest.mark.parametrize(
    ("param", "name", "ignored", "copied"),
    [
        ("src", "config.json", [], None),
        ("src", "{{ 'config' }}.json", [], None),
        ("content_template", "config.json", [], None),
        ("src", "files/config.json", [], "action"),
        ("src", "./config.json", [], "project"),
        ("src", "config.json", ["action_file_hidden"], "project"),
    ],
)
def test_a_file_of_the_project_replaces_an_actions_own_only_on_purpose(
    tmp_path, param, name, ignored, copied
):
    site = Site(tmp_path)
    task = {"file": {param: name, "dest": f"{tmp_path}/out"}}
    site.write("actions/app/action.yml", json.dumps({"tasks": [task]}))
    site.write("actions/app/files/config.json", "action")
    site.write("config.json", "project")
    site.playbook({"uses": "app", "ignore_warnings": ignored})
    output = site.apply(code=0 if copied else 2)
    assert ("[action_file_hidden]" in output, site.read("out")) == (not copied, copied)


def test_an_equal_file_of_the_project_hides_nothing(tmp_path):
    site = Site(tmp_path)
    task = {"file": {"src": "logo.svg", "dest": f"{tmp_path}/out"}}
    site.write("actions/app/action.yml", json.dumps({"tasks": [task]}))
    site.write("actions/app/files/logo.svg", "logo")
    site.write("logo.svg", "logo")
    site.playbook({"uses": "app"})
    assert ("[action_file_hidden]" in site.apply(), site.read("out")) == (False, "logo")
