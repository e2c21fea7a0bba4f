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


def test_existing_file_is_adopted_and_a_new_url_replaces_it(site, web):
    site.write("video", "old")
    download(site, f"{web.url}/0")
    site.run("check", "site.yml", "--exit-code")  # records nothing
    download(site, f"{web.url}/1")
    site.apply()
    assert (site.read("video"), web.requests) == ("old", [])
    as_colleague(site)
    download(site, f"{web.url}/missing")
    site.apply(code=1)
    site.run("check", "site.yml", "--exit-code", code=4)
    download(site, f"{web.url}/2", mode="0600")
    site.apply()
    assert (site.folder / "video").read_bytes() == FILM
    download(site, f"{web.url}/2".replace("//", "//user:rotated@"))
    site.run("check", "site.yml", "--exit-code")


def forget_notes(site):
    """Leave the machine as a release without notes has left it."""
    shutil.rmtree(site.folder / "home/.local/state/preflight-tui/paths")


@pytest.mark.parametrize("flags", [(), ("--waves", "1"), ("--processes", "2")])
def test_new_url_is_noticed_on_a_machine_without_a_note(site, web, flags):
    site.targets("a", "b")
    dest = f"{site.folder}/{{{{ target.name }}}}"
    site.write("a", "old")
    site.write("b", "old")
    first = {"file": {"dest": f"{dest}.conf", "content": ""}}  # whose check brings the next one

    def with_url(path):
        site.playbook(first, {"name": "film", "download": {"url": web.url + path, "dest": dest}})

    with_url("/1")
    site.apply()
    forget_notes(site)
    site.run("check", "site.yml", "--exit-code")
    with_url("/missing")
    site.run("check", "site.yml", "--exit-code", code=4)
    site.apply(*flags, code=1)
    site.run("check", "site.yml", "--exit-code", code=4)
    forget_notes(site)
    with_url("/2")
    site.apply(*flags)
    assert [(site.folder / name).read_bytes() for name in "ab"] == [FILM, FILM]
    site.run("check", "site.yml", "--exit-code")


def test_new_item_of_a_loop_does_not_replace_the_files_without_a_note(site, web):
    task = {"download": {"url": web.url + "/{{ item }}", "dest": f"{site.folder}/{{{{ item }}}}"}}
    for name in "abc":
        site.write(name, "old")
    for items in ("ab", "abc"):
        site.playbook(task | {"for_each": list(items)})
        site.apply()
        forget_notes(site)
    assert web.requests == []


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
