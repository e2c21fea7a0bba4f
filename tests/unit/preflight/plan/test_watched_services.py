"""Which services a playbook keeps running."""

import pytest

from preflight.plan.watched_services import watched_services
from tests.unit.preflight.plan.test_planner import make_playbook, plans, task


def service(key, state="running", name="player", params=(), **fields):
    params = {"name": name, "state": state, **dict(params)}
    return task(key, module="service", params=params, **fields)


def units(*tasks, **variables):
    return [each.unit for each in watched_services(plans(make_playbook(*tasks, **variables))[0])]


@pytest.mark.parametrize(
    ("tasks", "is_watched"),
    [
        ([service("a")], True),
        ([service("a", "reloaded", name="player.service")], True),
        ([service("a", None)], False),
        ([service("a"), service("b", None)], True),
        ([service("a"), service("b", "stopped", name="player.service")], False),
        ([service("a", "stopped"), service("b", "restarted")], True),
        ([service("a"), service("b", "stopped", when=False)], True),
        ([service("a"), service("b", "stopped", tags=["never"])], True),
        ([service("a", params={"watch": False})], False),
        ([service("a", params={"watch": "false"})], False),
        ([service("a", name="player.timer")], False),
        ([service("a", "restarted", on_change=["x"])], True),
        ([service("a"), service("b", "stopped", on_change=["x"])], True),
        ([service("a", params={"watch": False}), service("b", on_change=["x"])], False),
        ([service("a"), service("b", params={"watch": False}, on_change=["x"])], False),
    ],
)
def test_the_last_task_that_sets_the_state_decides(tasks, is_watched):
    assert units(*tasks) == (["player.service"] if is_watched else [])


def test_loops_and_variables_are_rendered():
    loop = service("a", name="player@{{ item }}", for_each="{{ sides }}", when="item != 'top'")
    found = units(loop, sides=["left", "top", "right"])
    assert found == ["player@left.service", "player@right.service"]


def test_a_service_has_the_user_and_the_become_of_its_task():
    playbook = make_playbook(service("a", params={"user": "kiosk"}, become={"user": "root"}))
    (found,) = watched_services(plans(playbook)[0])
    assert (found.user, found.become) == ("kiosk", {"user": "root"})
