"""The scan refuses what needs several machines together only if that can matter."""

import pytest
import yaml

from preflight_ansible.plugin import Ansible
from tests.unit.preflight_ansible.ci.test_scan import MAIN
from tests.unit.preflight_ansible.ci.test_scan import project as project
from tests.unit.preflight_ansible.ci.test_scan import root as root

pytest.importorskip("ansible")

PING = {"ping": None}
FIRST = {**PING, "when": "inventory_hostname == ansible_play_hosts[0]"}


def names(project, *plays, params=None, **machine):
    """Return the names of the errors. The run has two machines in web, and two in db."""
    plays = [{"hosts": "web", "tasks": [PING], **play} for play in plays]
    project.write({"play.yml": yaml.safe_dump(plays)})
    project.plugin = Ansible()  # a plugin reads the files only once
    args = {"playbook": str(project.folder / "play.yml"), **(params or {})}
    return [error.name for error in project.validate(args, **machine).errors]


@pytest.mark.parametrize(
    ("play", "name"),
    [
        ({"serial": 1}, "ansible_serial"),
        ({"serial": ["50%", "100%"]}, "ansible_serial"),
        ({"throttle": 1}, "ansible_serial"),
        ({"tasks": [{"block": [PING], "throttle": 1}]}, "ansible_serial"),
        ({"serial": 1, "tasks": [{**PING, "when": "a"}]}, "ansible_serial"),
        ({"any_errors_fatal": True}, "ansible_errors_fatal"),
        ({"tasks": [{**PING, "any_errors_fatal": "yes"}]}, "ansible_errors_fatal"),
        ({"max_fail_percentage": 0}, "ansible_errors_fatal"),
        ({"max_fail_percentage": "49%"}, "ansible_errors_fatal"),
        ({"run_once": True}, "ansible_run_once"),
        ({"tasks": [FIRST]}, "ansible_play_hosts"),
        ({"vars": {"a": "{{ play_hosts }}"}, "tasks": [{"raw": "{{ a }}"}]}, "ansible_play_hosts"),
    ],
)
def test_an_entry_is_refused_unless_the_play_has_one_selected_machine(project, play, name):
    assert names(project, play) == [name]
    assert names(project, play, selection=["lobby", "store"]) == []


@pytest.mark.parametrize(
    "play",
    [
        {"serial": "100%"},
        {"serial": 0},
        {"serial": 2},
        {"serial": "{{ batch }}"},
        {"throttle": 2},
        {"any_errors_fatal": False},
        {"max_fail_percentage": 50},
        {"serial": 1, "tags": "never"},
        {"roles": [{"role": "web", "serial": 1}]},  # where it is a param of the role
    ],
    ids=str,
)
def test_a_value_that_cannot_matter_passes(project, play):
    project.write({MAIN: "- ping:"})
    assert names(project, play) == []


def test_any_errors_fatal_of_ansible_cfg_counts_unless_the_play_turns_it_off(project):
    project.write({"ansible.cfg": "[defaults]\nany_errors_fatal = true\n"})
    assert names(project, {}) == ["ansible_errors_fatal"]
    assert names(project, {"any_errors_fatal": False}) == []


@pytest.mark.parametrize(
    ("hosts", "advice"),
    [
        (["db", "web"], "`-t db` and then `-t web`,"),
        (["all", "web", "db"], "`-t web` and then `-t db`,"),
        (["db", "all"], "`-t db` and then `-t web`,"),
        (["lobby", "web"], "`-t lobby` and then `-t cafe`,"),
        (["all", "web"], ""),
        (["web", "web", "lobby"], ""),
        (["empty", "web"], ""),
    ],
)
def test_the_order_of_plays(project, hosts, advice):
    plays = [{"hosts": each} for each in hosts]
    assert names(project, *plays) == (["ansible_play_order"] if advice else [])
    assert advice in "".join(project.errors())


def test_the_order_does_not_matter_if_the_run_or_its_tags_select_one_group(project):
    plays = {"hosts": "db", "tags": ["db"]}, {}
    assert names(project, *plays, selection=["lobby", "cafe"]) == []
    assert names(project, *plays, params={"tags": "db"}) == []
    assert names(project, *plays, params={"skip_tags": ["db"]}) == []


@pytest.mark.parametrize(
    ("params", "is_refused"),
    [
        ({"tags": "web"}, True),
        ({"tags": "other, inner"}, True),
        ({"tags": ["tagged"]}, True),
        ({"tags": "other"}, False),
        ({"skip_tags": "web"}, False),
        ({"skip_tags": "other"}, True),
    ],
    ids=str,
)
def test_only_a_task_that_the_tags_select_is_refused(project, params, is_refused):
    project.write({MAIN: "- {ping: , run_once: true, tags: inner}"})
    play = {"roles": [{"role": "web", "tags": ["web"]}]}
    assert bool(names(project, play, params=params)) == is_refused


def test_the_tag_of_an_include_does_not_select_its_tasks(project):
    project.write({"more.yml": "- {ping: , run_once: true}"})
    for keyword, expected in (("include_tasks", []), ("import_tasks", ["ansible_run_once"])):
        play = {"tasks": [{keyword: "more.yml", "tags": "more"}]}
        assert names(project, play, params={"tags": "more"}) == expected


def test_a_port_is_refused_unless_the_inventory_has_one(project):
    assert names(project, {"port": 2222}) == [""]
    assert "port 2222" in project.errors()[0]
    assert names(project, {"port": 2222}, ports={"lobby": 2200}) == []
    assert names(project, {"port": 22}) == []
