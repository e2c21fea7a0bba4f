"""Patterns and exclusions choose the same targets in ``-t``, playbooks and alerts."""

import json

import pytest

from preflight.engine.preparation import prepare
from preflight.errors import ConfigError
from preflight.project.inventory.loader import find_project, select
from preflight.request import Request

HOSTS = {"lobby-1": [], "lobby-2": ["upstairs"], "cinema": ["upstairs"], "shop": []}
CASES = [
    ("lobby*", "lobby-1 lobby-2"),
    ("lobby*,!lobby-2", "lobby-1"),
    ("!lobby-2,lobby*", "lobby-1"),
    ("!upstairs", "lobby-1 shop"),
    ("all,!lobby-?,!shop", "cinema"),
    ("shop,up*", "shop lobby-2 cinema"),
    ("lobby-[2-9]", "lobby-2"),
    ("*,!spare", "lobby-1 lobby-2 cinema shop"),
]


def write_project(folder, hosts=HOSTS, **sections):
    entries = [{"name": name, "transport": "local", "groups": hosts[name]} for name in hosts]
    inventory = {"groups": {"upstairs": {}, "spare": {}}, "hosts": entries}
    (folder / "preflight.yml").write_text(json.dumps({"inventory": inventory, **sections}))
    return find_project(folder)


def planned(folder, targets, selectors=()):
    playbook = folder / "site.yml"
    playbook.write_text(json.dumps({"targets": targets, "tasks": [{"debug": {"msg": "x"}}]}))
    return [plan.host.name for plan in prepare(Request(playbook=playbook, targets=selectors)).plans]


@pytest.mark.parametrize(("selector", "expected"), CASES)
def test_chosen_targets(tmp_path, selector, expected):
    alert = {"command": ["true"], "targets": selector.split(",")}
    project = write_project(tmp_path, watch={"alerts": {"desk": alert}})
    assert project.watch_problems == []
    assert [host.name for host in select(project, [selector])] == expected.split()
    assert planned(tmp_path, selector) == expected.split()
    assert planned(tmp_path, selector.split(",")) == expected.split()
    assert planned(tmp_path, "all", [selector]) == expected.split()


def test_an_exclusion_only_narrows_the_targets_of_a_playbook(tmp_path):
    write_project(tmp_path)
    assert planned(tmp_path, ["upstairs", "localhost"], ["!cinema"]) == ["lobby-2", "localhost"]


@pytest.mark.parametrize(
    ("selector", "message"),
    [
        ("lobby*,!loby-2", "unknown target or group 'loby-2'; did you mean 'lobby-2'"),
        ("all,!hall*", r"no target or group matches 'hall\*'"),
        ("shop,!s*", "excludes every target"),
        ("!", "unknown target or group ''"),
        ("upstairs:!cinema", "combine names as in"),
        ("upstairs:&cinema", "& does not intersect groups"),
        ("upstairs,&cinema", "& does not intersect groups"),
        ("@site.retry", "no file is read"),
    ],
)
def test_mistake_selects_nobody(tmp_path, selector, message):
    with pytest.raises(ConfigError, match=message):
        select(write_project(tmp_path), [selector])


@pytest.mark.parametrize("name", ["pc[1]", "pc?", "!pc1"])
def test_a_name_that_exists_is_not_a_pattern(tmp_path, name):
    project = write_project(tmp_path, {"pc1": [], name: []})
    assert [host.name for host in select(project, [name])] == [name]
