"""A machine knows which URL a file came from, and which path a command has left unfinished."""

import hashlib

import pytest

from tests.support.content import web
from tests.support.site import Site

__all__ = ["web"]


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path)


@pytest.mark.parametrize("has_checksum", [False, True])
def test_line_may_follow_a_download_without_a_checksum(site, web, has_checksum):
    checksum = {"checksum": hashlib.sha256(b"a=1\n").hexdigest()} if has_checksum else {}
    path = str(site.folder / "conf")
    fetch = {"download": {"url": f"{web.url}/settings", "dest": path, **checksum}}
    site.playbook(fetch, {"file_line": {"path": path, "line": "b=2"}})
    assert ("conflicting_tasks" in site.apply()) == has_checksum
    assert site.read("conf") == "a=1\nb=2\n"
    assert ("may have been undone" in site.run("status")) == has_checksum
    site.run("check", "site.yml", "--exit-code", code=4 if has_checksum else 0)


MAKE = "echo try >>log; echo half >video; test -e works; echo whole >video"


def make(script=MAKE, env=None, **keys):
    return {"shell": {"script": script, "creates": "video", "env": env or {}}, **keys}


@pytest.mark.parametrize(
    "keys", [{"ignore_errors": True}, {"register": "r", "failed_when": "r.rc > 1"}]
)
def test_accepted_failure_runs_once(site, keys):
    site.playbook(make(**keys))
    site.apply()
    site.apply()
    assert site.read("log") == "try\n"


@pytest.mark.parametrize("keys", [{}, {"ignore_errors": True}])
def test_command_that_does_not_create_its_path_stays_pending(site, keys):
    site.playbook(make("printf note >&2", **keys))
    assert "not-created" not in site.apply("-v")
    assert "to apply" in site.run("status")
