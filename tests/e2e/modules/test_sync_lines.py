"""Which runs show the changed lines of synced files, and where the lines never appear."""

import os

import pytest

from tests.support.applied_versions import remember_as_applied
from tests.support.command import preflight
from tests.support.folders import write_tree
from tests.support.reviews import ReviewedSite

SYNC = {"code": {"sync": {"src": "app", "dest": "{{ root }}/app"}}}


@pytest.fixture
def site(tmp_path):
    before = os.umask(0o022)
    (tmp_path / "project").mkdir()
    site = ReviewedSite(tmp_path / "project", tmp_path / "machine")
    site.playbook(SYNC)
    edit(site, "server.js")
    yield site
    os.umask(before)


def edit(site, *names):
    write_tree(site.root / "app", dict.fromkeys(names, b"unchanged line\nprice = ten\n"))
    write_tree(site.folder / "app", dict.fromkeys(names, b"unchanged line\nprice = eleven\n"))
    remember_as_applied(site.folder, "here", site.root / "app")


def files_with_lines(folder):
    files = filter(os.path.isfile, folder.rglob("*"))
    return [path.name for path in files if b"price = ten" in path.read_bytes()]


def test_watch_fetches_nothing(site):
    result = preflight(site.folder, "watch", "site.yml")
    (record,) = site.folder.glob(".preflight/runs/watch-*/events.ndjson")
    assert "server.js" in record.read_text()
    assert "price" not in result.out + result.err
    assert not files_with_lines(site.folder)
