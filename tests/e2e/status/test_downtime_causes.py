"""Whose fault it is: a dead display is down, and the watcher's own trouble is not known."""

import json
import socket

import pytest

from preflight.watch.history import NOT_KNOWN, read_history
from tests.support.site import Site

DISPLAY = ":583"


def verdicts(site):
    return {name: it.verdicts[-1][1] for name, it in read_history(site.folder).machines.items()}


@pytest.mark.parametrize("keys", [{}, {"for_each": [1]}], ids=["plain", "loop"])
def test_absent_display_is_down_but_its_health_stays_unknown(tmp_path, keys):
    site = Site(tmp_path)
    site.targets("a")
    check = {"screen": {"display": DISPLAY}, **keys}
    site.playbook({"debug": {"msg": "hi"}}, health=[check], targets=["all"])
    (target,) = json.loads(site.run("watch", "--output", "json", code=1))["targets"]
    assert target["status"] == "unknown"
    assert verdicts(site) == {"a": "display absent, off or frozen"}


def test_display_that_listens_but_cannot_be_read_is_not_known(tmp_path):
    site = Site(tmp_path)
    site.targets("a")
    site.playbook(
        {"debug": {"msg": "hi"}}, health=[{"screen": {"display": ":584"}}], targets=["all"]
    )
    with socket.socket(socket.AF_UNIX) as server:
        server.bind("\0/tmp/.X11-unix/X584")
        server.listen()
        site.run("watch", code=1)
    assert verdicts(site) == {"a": NOT_KNOWN}
