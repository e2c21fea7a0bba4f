"""The expensive tests of ``../test_path_notes.py``."""

import json
import os
import shutil
import time

import pytest

from tests.e2e.modules.test_path_notes import make
from tests.e2e.modules.test_path_notes import site as site
from tests.support.content import CHECKSUM, FILM
from tests.support.content import web as web

ALLOW_EMPTY = {"warnings": {"empty_download": "ignore"}}


def download(site, url, **params):
    site.playbook({"download": {"url": url, "dest": str(site.folder / "video"), **params}})


def saved_files(site):
    return sorted(site.folder.glob("home/.local/state/preflight-tui/replaced/*/*"))


def saved(site):
    return sorted(file.read_text() for file in saved_files(site))


def as_colleague(site):
    shutil.rmtree(site.folder / ".preflight")


def test_existing_file_is_downloaded_once_and_a_new_url_replaces_it(site, web):
    site.write("video", "old")
    download(site, f"{web.url}/1")
    site.run("check", "site.yml", "--exit-code", code=4)
    assert web.requests == []
    assert "preflight-tui/replaced/*/video" in site.apply()
    site.write("video", "edited")
    site.apply()
    assert (site.read("video"), saved(site), len(web.requests)) == ("edited", ["old"], 1)
    as_colleague(site)
    download(site, f"{web.url}/missing")
    site.apply(code=1)
    site.run("check", "site.yml", "--exit-code", code=4)
    download(site, f"{web.url}/2", mode="0600")
    site.apply()
    assert (site.folder / "video").read_bytes() == FILM
    download(site, f"{web.url}/2".replace("//", "//user:rotated@"))
    site.run("check", "site.yml", "--exit-code")


def test_saved_file_stays_for_30_days(site, web):
    os.utime(site.write("video", "old"), (0, 0))
    download(site, web.url)
    site.apply()
    (file,) = saved_files(site)
    for days, expected in ((29.9, ["old"]), (30.1, [])):
        os.utime(file.parent, (time.time() - days * 86_400,) * 2)
        download(site, f"{web.url}/{days}")
        site.apply()
        assert saved(site) == expected


def test_file_that_was_downloaded_empty_is_not_downloaded_again(site, web):
    download(site, f"{web.url}/empty")
    site.write(
        "preflight.yml", json.dumps({**json.loads(site.read("preflight.yml")), **ALLOW_EMPTY})
    )
    site.apply()
    site.run("check", "site.yml", "--exit-code")
    site.write("video", "edited")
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
    assert (site.read("log"), saved(site), len(web.requests)) == (None, [], 1)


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
    assert (site.read("log"), saved(site), len(web.requests)) == ("restart\n", ["old"], 1)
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


def test_failure_that_made_nothing_leaves_no_mark(site):
    site.playbook(make("false"))
    site.apply(code=1)
    as_colleague(site)
    site.write("video", "copied by hand")
    site.apply()
