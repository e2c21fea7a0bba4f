"""An app whose files come from a ``sync`` task of the playbook."""

import json

import pytest

from tests.e2e.modules.test_linux_app import exhibit as exhibit
from tests.support.kiosk import needs_namespaces

pytestmark = needs_namespaces


@pytest.mark.parametrize("has_launcher", [False, True])
def test_separate_sync_comes_before_the_app_is_set_up(exhibit, has_launcher):
    if has_launcher:
        exhibit.converge("linux-desktop", {"username": "kiosk"})
    files = {"src": "build", "dest": "/srv/show", "owner": "kiosk", "delete": True, "app": "show"}
    inputs = {"name": "show", "username": "kiosk", "command": "start", "folder": "/srv/show"}

    def apply(version, **changes):
        exhibit.build(version)
        tasks = [{"sync": files | changes}, {"uses": "preflight/linux-app", "with": inputs}]
        exhibit.create({"play.yml": json.dumps({"tasks": tasks})})
        return exhibit.preflight("apply", 0)

    assert "warning" not in apply("1")
    exhibit.has_run("1")
    assert "warning" not in apply("22", keep=["/unsaved"])
    exhibit.has_run("1 22")
    assert "there is no app 'shwo'; this machine has: show" in apply(
        "333", app="shwo", keep=["/unsaved"]
    )


def test_a_new_build_in_a_rollout_repeats_the_checks_that_it_can_affect(exhibit):
    """The health check acts between the first check and the turn, as the closing app could."""
    inputs = {"name": "show", "username": "kiosk", "command": "start", "build": "build"}
    setting = {"file": {"dest": "/srv/setting", "content": "right"}}
    meddle = "[ ! -e /srv/due ] || { rm /srv/due /srv/setting; preflight-app stop show; }"
    playbook = {
        "tasks": [
            {"uses": "preflight/linux-app", "with": inputs | {"folder": "/srv/show"}},
            setting,
        ],
        "health": [{"shell": {"script": f"PATH=$PATH:/usr/local/bin; {meddle}"}}],
        "rollout": {"waves": 1, "soak": 0},
    }
    exhibit.create({"play.yml": json.dumps(playbook)})
    exhibit.build("1")
    exhibit.preflight("apply", 0)
    exhibit.has_run("1")
    exhibit.build("22")
    exhibit.create({"srv/due": ""})
    exhibit.preflight("apply", 0)
    exhibit.has_run("1 22")
    assert (exhibit.folder / "srv/setting").read_text() == "right"
