"""A machine knows which URL a file came from, and which path a command has left unfinished."""

import shutil

import pytest

from tests.support.content import CHECKSUM, FILM, web
from tests.support.site import Site

__all__ = ["web"]


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path)


def download(site, url, **params):
    site.playbook({"download": {"url": url, "dest": str(site.folder / "video"), **params}})


def as_colleague(site):
    shutil.rmtree(site.folder / ".preflight")


def test_existing_file_is_downloaded_once_and_a_new_url_replaces_it(site, web):
    site.write("video", "old")
    download(site, f"{web.url}/1")
    site.run("check", "site.yml", "--exit-code", code=4)
    assert web.requests == []
    assert "video.~1~" in site.apply("-v")
    site.write("video", "edited")
    site.apply()
    assert (site.read("video"), site.read("video.~1~"), len(web.requests)) == ("edited", "old", 1)
    as_colleague(site)
    download(site, f"{web.url}/missing")
    site.apply(code=1)
    site.run("check", "site.yml", "--exit-code", code=4)
    download(site, f"{web.url}/2", mode="0600")
    site.apply()
    assert (site.folder / "video").read_bytes() == FILM
    download(site, f"{web.url}/2".replace("//", "//user:rotated@"))
    site.run("check", "site.yml", "--exit-code")


def download_and_restart(site, url):
    task = {"download": {"url": url, "dest": str(site.folder / "video")}}
    handler = {"name": "Restart", "on_change": ["Video"], "shell": {"script": "echo restart >>log"}}
    site.playbook({"name": "Video", **task}, handler)


@pytest.mark.parametrize("flags", [(), ("--waves", "1")])
def test_same_file_without_a_note_restarts_nothing(site, web, flags):
    (site.folder / "video").write_bytes(FILM)
    download_and_restart(site, web.url)
    site.apply(*flags)
    site.run("check", "site.yml", "--exit-code")
    assert (site.read("log"), site.read("video.~1~"), len(web.requests)) == (None, None, 1)


def test_account_without_a_place_for_notes_downloads_each_url_once(site, web):
    site.write("home/.local/state/preflight-tui/paths", "not a folder")
    site.write("video", "old")
    download_and_restart(site, f"{web.url}/missing")
    site.apply(code=1)
    site.apply(code=1)
    web.requests.clear()
    download_and_restart(site, f"{web.url}/1")
    site.apply()
    site.apply()
    assert (site.read("log"), site.read("video.~1~"), len(web.requests)) == ("restart\n", "old", 1)
    download_and_restart(site, f"{web.url}/2")
    site.apply()
    as_colleague(site)
    site.apply()
    assert (site.read("log"), len(web.requests)) == ("restart\n" * 2, 3)


def test_signed_url_with_a_checksum_is_downloaded_once(site, web):
    for signature in "ab":
        download(site, f"{web.url}/video?{signature}", checksum=CHECKSUM)
        site.apply()
    assert len(web.requests) == 1
    download(site, f"{web.url}/other", checksum="0" * 64)
    site.apply(code=1)
    download(site, f"{web.url}/other")
    site.run("check", "site.yml", "--exit-code", code=4)


MAKE = "echo try >>log; echo half >video; test -e works; echo whole >video"


def make(script=MAKE, env=None, **keys):
    return {"shell": {"script": script, "creates": "video", "env": env or {}}, **keys}


@pytest.mark.parametrize("keys", [{}, {"register": "r", "failed_when": "r.rc != 0"}])
def test_half_made_path_is_unfinished_for_a_colleague(site, keys):
    site.playbook(make(env={"HOME": "/none", "XDG_STATE_HOME": "/none"}, **keys))
    site.apply(code=1)
    as_colleague(site)
    site.write("works", "")
    site.playbook(make(name="Renamed", **keys))
    site.apply()
    site.apply()
    assert (site.read("video"), site.read("log")) == ("whole\n", "try\n" * 2)


@pytest.mark.parametrize(
    "keys", [{"ignore_errors": True}, {"register": "r", "failed_when": "r.rc > 1"}]
)
def test_accepted_failure_runs_once(site, keys):
    site.playbook(make(**keys))
    site.apply()
    site.apply()
    assert site.read("log") == "try\n"


def test_failure_that_made_nothing_leaves_no_mark(site):
    site.playbook(make("false"))
    site.apply(code=1)
    as_colleague(site)
    site.write("video", "copied by hand")
    site.apply()


@pytest.mark.parametrize("keys", [{}, {"ignore_errors": True}])
def test_command_that_does_not_create_its_path_stays_pending(site, keys):
    site.playbook(make("printf note >&2", **keys))
    assert "not-created" not in site.apply("-v")
    assert "to apply" in site.run("status")
