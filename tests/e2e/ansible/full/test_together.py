"""The expensive tests of ``../test_together.py``: the guards for what the scan cannot see."""

import pytest

from tests.e2e.ansible.test_together import MARK

FIRST = {**MARK, "when": "inventory_hostname == ansible_play_hosts[0]"}
CASES = {
    "serial": ({"serial": "{{ 1 }}", "tasks": [MARK]}, "ansible_serial"),
    "throttle": ({"tasks": [{**MARK, "throttle": 1}]}, "ansible_serial"),
    "any_errors_fatal": ({"any_errors_fatal": True, "tasks": [MARK]}, "ansible_errors_fatal"),
    "max_fail_percentage": ({"max_fail_percentage": 0, "tasks": [MARK]}, "ansible_errors_fatal"),
    "run_once": ({"tasks": [{**MARK, "run_once": True}]}, "ansible_run_once"),
    "ansible_play_hosts": ({"tasks": [FIRST]}, "ansible_play_hosts"),
}


def hide(site, *plays, keys=None, **params):
    site.write("../hidden.yml", [{"hosts": "all", **play} for play in plays])
    site.write("old.yml", [{"import_playbook": "{{ lookup('env', 'OUTSIDE') }}/hidden.yml"}])
    site.task(playbook="old.yml", keys=keys, **params)


@pytest.mark.parametrize("case", CASES)
def test_an_entry_is_refused_for_two_machines_unless_it_is_overruled(site, case):
    play, name = CASES[case]
    site.machines("lobby", "cafe")
    hide(site, play)
    for task in site.results(code=1):
        assert f": {case} would " in task["error"]
        assert f"`ignore_warnings: [{name}]`" in task["error"]
    assert site.made() == {}
    site.results("apply", "--ignore-warning", name)
    assert site.made().keys() == {"lobby", "cafe"}


def test_all_entries_run_for_one_selected_machine_or_if_the_task_overrules_them(site):
    site.machines("lobby", "cafe")
    plays = [play for play, _ in CASES.values()]
    hide(site, *plays)
    site.results("apply", "-t", "cafe")
    assert site.made().keys() == {"cafe"}
    hide(site, *plays, keys={"ignore_warnings": sorted({name for _, name in CASES.values()})})
    site.results()
    assert site.made().keys() == {"lobby", "cafe"}


def test_a_wave_or_a_retry_of_one_machine_is_no_single_machine(site):
    site.machines("lobby", "cafe")
    hide(site, CASES["run_once"][0])
    assert "run_once would" in site.run("apply", "site.yml", "--waves", "1,rest", code=1)
    assert "run_once would" in site.run("retry", code=1)
    assert site.made() == {}


@pytest.mark.parametrize(
    "task",
    [{**MARK, "delegate_to": "localhost"}, {"debug": {}, "register": "pin"}],
    ids=["local", "shared result"],
)
def test_run_once_is_also_refused_on_the_controller_and_for_a_shared_result(site, task):
    site.machines("lobby", "cafe")
    hide(site, {"tasks": [{**task, "run_once": True, "ignore_errors": True}, MARK]})
    assert "run_once would" in site.results(code=1)[0]["error"]
    assert site.made() == {}


def test_a_group_from_group_by_may_have_all_machines(site):
    site.machines("lobby", "cafe")
    hide(site, {"tasks": [{"group_by": {"key": "pi"}}]}, {"hosts": "pi", **CASES["serial"][0]})
    assert "serial would" in site.results(code=1)[0]["error"]


def test_the_order_of_plays_is_refused_before_the_first_play_unless_tags_leave_one_out(site):
    site.machines("store", "lobby")
    plays = [
        {"hosts": "localhost", "tags": "never", "tasks": [MARK]},
        {"hosts": "~sto.*", "tags": "db", "tasks": [MARK]},
        {"hosts": "{{ 'lobby' }}", "tasks": [MARK]},
    ]
    hide(site, *plays)
    for task in site.results(code=1):
        assert "apply with `-t store` and then `-t lobby`" in task["error"]
    assert site.made() == {}
    hide(site, *plays, skip_tags="db")
    site.results()
    assert site.made().keys() == {"lobby"}
