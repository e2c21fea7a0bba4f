"""An app comes back after a cancel. ``debian13/test_kiosk_cancel.py`` has whole kiosks."""

import json
import signal

from tests.e2e.modules.test_linux_app import APP
from tests.e2e.modules.test_linux_app import exhibit as exhibit
from tests.support.command import RunningCommand
from tests.support.kiosk import ENTER, needs_namespaces
from tests.support.waiting import wait_until

pytestmark = needs_namespaces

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
