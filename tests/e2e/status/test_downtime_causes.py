"""Whose fault it is: a dead display is down, and the watcher's own trouble is not known."""

import socket

from preflight.watch.history import NOT_KNOWN, read_history
from tests.support.site import Site


def verdicts(site):
    return {name: it.verdicts[-1][1] for name, it in read_history(site.folder).machines.items()}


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
