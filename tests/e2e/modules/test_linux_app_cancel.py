"""An app comes back after a cancel. ``debian13/test_kiosk_cancel.py`` has whole kiosks."""

import json
import signal

import pytest

from tests.e2e.modules.test_linux_app import APP
from tests.e2e.modules.test_linux_app import exhibit as exhibit
from tests.support.command import RunningCommand
from tests.support.kiosk import ENTER, needs_namespaces
from tests.support.pages import ROOT
from tests.support.stub_programs import write_program
from tests.support.waiting import wait_until

pytestmark = needs_namespaces

CONTROL = ROOT / "core/preflight/builtin_actions/linux-kiosk/control.sh"
RESTART_KIOSK = {"shell": {"cmd": "sh", "args": [str(CONTROL), "start"]}}
ENABLED = "etc/systemd/system/multi-user.target.wants/preflight-kiosk.service"
REACHED = "/srv/home/reached"


def start(exhibit, app=APP):
    exhibit.build("1", start=b"#!/bin/sh" + app)
    exhibit.deploy(stop_timeout=60)
    exhibit.has_run("1")
    exhibit.shorten(NOTICE_S=3)


def cancel_when_reached(exhibit, task):
    exhibit.create({"play.yml": json.dumps({"tasks": [task]})})
    enter, env = [*ENTER, str(exhibit.folder)], {"PATH": exhibit.path}
    with RunningCommand(exhibit.folder, ["apply", "play.yml"], before=enter, env=env) as command:
        wait_until((exhibit.home / "reached").exists)
        command.send(signal.SIGTERM)
        assert command.finish() == 130


def seconds_held(exhibit):
    deadline = (exhibit.etc / "preflight/apps/show/held").read_text().split()[1]
    return int(deadline) - float(exhibit.run("cat", "/proc/uptime").stdout.split()[0])


@pytest.fixture
def kiosk(exhibit):
    """Its systemd hangs in the reload, and misses SIGTERM like a command that has just started."""
    start(exhibit)
    exhibit.create({"etc/preflight/kiosk/settings": "account=kiosk\n", ENABLED: ""})
    (exhibit.etc / "sysctl.d").mkdir(exist_ok=True)
    write_program(exhibit.etc / "preflight/kiosk/system.sh", "true")
    for name in ("sysctl", "loginctl", "chvt", "perl"):
        exhibit.program(name, "true")
    hang = f"trap '' TERM; touch {REACHED}; exec sleep 600"
    exhibit.program("systemctl", f'echo "$*" >>/srv/calls; [ $1 = daemon-reload ] || exit; {hang}')
    return exhibit


def test_kiosk_gets_its_app_back_and_stays_locked(kiosk):
    cancel_when_reached(kiosk, RESTART_KIOSK)
    assert seconds_held(kiosk) <= 3
    kiosk.has_run("1 1")
    assert kiosk.status()["crashes"] == 0
    assert "disable" not in (kiosk.folder / "srv/calls").read_text()


def test_paused_app_stays_paused(kiosk, request):
    request.addfinalizer(lambda: kiosk.control("resume"))
    kiosk.control("pause")
    cancel_when_reached(kiosk, RESTART_KIOSK)
    assert kiosk.status()["state"] == "paused"
    kiosk.has_run("1")


@pytest.mark.full_for("restart", "remove")
@pytest.mark.parametrize("verb", ["start-afresh", "restart", "remove"])
def test_app_that_is_saving_is_held_only_for_its_stop_timeout(exhibit, verb):
    save = f"touch {REACHED}; until [ -e /srv/saved ]; do sleep 0.1; done"
    start(exhibit, APP.replace(b"echo saving", save.encode()))
    try:
        cancel_when_reached(exhibit, {"shell": {"cmd": "preflight-app", "args": [verb, "show"]}})
        assert 30 < seconds_held(exhibit) <= 63
        exhibit.has_run("1")
    finally:
        exhibit.create({"srv/saved": ""})


def test_new_build_starts_after_a_cancel_at_the_end_of_its_swap(exhibit):
    start(exhibit)
    exhibit.build("2")
    hang_once = f"[ $1 != renew ] || ! mkdir {REACHED} || exec sleep 600"
    exhibit.program("preflight-app", f'{hang_once}; exec /usr/local/bin/preflight-app "$@"')
    files = {"src": "build", "dest": "/srv/it's a show", "app": "show", "owner": "kiosk"}
    # The files belong to the action's build, so for a plain sync they were written on the target.
    cancel_when_reached(exhibit, {"sync": files, "ignore_warnings": ["app_edits_saved"]})
    assert exhibit.status()["state"] != "updating"
    exhibit.has_run("1 2")
