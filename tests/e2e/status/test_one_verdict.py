"""Home, the wall, ``status`` and the report tell the same story about each machine."""

import json
import re
import socket

import pytest
from msgspec.structs import replace

from preflight.records.apps import App, AppList
from preflight.status.answers import Condition, condition_of
from preflight_tui.console.home.target_table import TargetTable
from preflight_tui.views.text.parts import text_of
from screenshots.fleet_scenes import fleet
from tests.support.command import preflight
from tests.support.site import Site, sh

MACHINES = ["a", "b", "c", "away"]


def make_site(folder):
    """A task fails while ``broken-NAME`` exists, and the health check while ``dark-NAME`` does."""
    with socket.create_server(("127.0.0.1", 0)) as unused:
        port = unused.getsockname()[1]
    hosts = [{"name": name, "transport": "local"} for name in MACHINES[:-1]]
    hosts.append({"name": "away", "address": "127.0.0.1", "port": port, "ssh_config": False})
    site = Site(folder)
    site.write("preflight.yml", json.dumps({"inventory": {"hosts": hosts}}))
    site.playbook(
        {"file": {"dest": "page-{{ target.name }}", "src": "page"}},
        sh("false", unless=["test", "!", "-e", "broken-{{ target.name }}"]),
        health=[sh("test ! -e dark-{{ target.name }}")],
        targets="all",
    )
    site.write("page", "0")
    return site


def test_the_reason_begins_with_the_finding_whatever_the_check_is_called(tmp_path):
    site = make_site(tmp_path)
    site.playbook(
        sh("true"),
        health=[{"name": "Hall: player runs", **sh("echo frozen >&2; exit 1")}],
        targets="a",
    )
    site.run("health", "site.yml", code=1)
    assert re.search(r'  frozen [^:]*, in "Hall: player runs"', site.run("status", "a"))
    (target,) = json.loads(preflight(tmp_path, "status", "a", "--output", "json").out)
    assert [*target["health"]] == ["verdict", "reason", "at", "run_id", "playbook"]


@pytest.mark.parametrize(
    ("is_declared", "expected"), [(True, Condition.HEALTHY), (False, Condition.APP_DOWN)]
)
def test_an_app_that_the_playbook_has_stopped_is_fine(is_declared, expected):
    status = fleet(1).targets[0]
    app = App(name="player", state="stopped", is_declared=is_declared)
    stopped = replace(status, apps=AppList(asked_at=status.apps.asked_at, apps=[app]))
    assert condition_of(stopped) is expected


def test_a_column_that_is_the_same_in_every_row_gives_up_its_room():
    targets = fleet(24).targets
    heading = text_of(TargetTable(targets, 200, 0).heading()).split()
    assert ("groups" in heading, "system" in heading) == (True, False)
