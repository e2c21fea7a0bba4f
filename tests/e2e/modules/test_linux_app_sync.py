"""An app whose files come from a ``sync`` task of the playbook."""

import json

import pytest

from tests.e2e.modules.test_linux_app import exhibit as exhibit
from tests.support.kiosk import needs_namespaces

pytestmark = needs_namespaces


@pytest.mark.tier("full")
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
