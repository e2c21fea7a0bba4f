"""Which runs show the changed lines of synced files, and where the lines never appear."""

import json
import os
import subprocess
from unittest import mock

import pytest

from preflight.modules.folders import changed_lines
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


@pytest.mark.parametrize(
    "flags", [["-v"], ["--save", "seen.json"], ["--output", "markdown"]], ids=lambda it: it[0]
)
def test_a_check_shows_the_lines_and_only_its_record_keeps_them(site, flags):
    edit(site, ".env")
    out = preflight(site.folder, "check", "site.yml", *flags).out
    assert "-price = ten\n" in out
    assert "+price = eleven\n" in out
    assert "unchanged line" not in out
    assert "lines not shown: a dotfile" in out
    assert files_with_lines(site.folder) == ["events.ndjson"]


async def test_the_lines_are_not_in_the_fingerprint(site):
    """A review from a release that showed no lines has the same fingerprints."""
    shown = await site.check()
    with mock.patch.object(changed_lines, "with_changed_lines", return_value=None):
        not_shown = await site.check()
    assert shown.tasks["code"].changes[0].lines
    assert not not_shown.tasks["code"].changes[0].lines
    assert shown.approve().approved == not_shown.approve().approved
    assert (await site.run(review=not_shown.approve())).outcomes == {"code": "changed"}


@pytest.mark.parametrize("kind", ["plain", "reviewed", "rollout"])
async def test_an_apply_and_its_silent_pass_fetch_nothing(site, kind):
    if kind == "rollout":
        site.playbook(SYNC, rollout={"waves": [1], "soak": 0})
    review = (await site.check()).approve() if kind == "reviewed" else None
    with mock.patch.object(changed_lines, "with_changed_lines", return_value=None) as fetch:
        assert (await site.run(review=review)).outcomes == {"code": "changed"}
    fetch.assert_not_called()


def test_watch_fetches_nothing(site):
    result = preflight(site.folder, "watch", "site.yml")
    (record,) = site.folder.glob(".preflight/runs/watch-*/events.ndjson")
    assert "server.js" in record.read_text()
    assert "price" not in result.out + result.err
    assert not files_with_lines(site.folder)


@pytest.mark.parametrize(
    ("pattern", "shown"), [("local.*", ["server.js"]), ("app/", []), ("*.js", [])]
)
async def test_git_ignored_files_show_no_lines(site, pattern, shown):
    edit(site, "local.js")
    subprocess.run(["git", "init", "-q"], cwd=site.folder, check=True)
    (site.folder / ".gitignore").write_text(pattern)
    changes = (await site.check()).tasks["code"].changes
    assert [os.path.basename(change.path) for change in changes if change.lines] == shown
    assert [change.why_no_lines for change in changes if not change.lines] == ["Git ignores it"] * (
        2 - len(shown)
    )


def test_machines_with_other_lines_stand_out(site):
    roots = {name: site.root / name for name in ("a", "b", "odd")}
    for name, root in roots.items():
        price = b"six" if name == "odd" else b"ten"
        write_tree(root, {"app/server.js": b"unchanged line\nprice = " + price + b"\n"})
        remember_as_applied(site.folder, name, root / "app")
    hosts = [{"name": n, "transport": "local", "vars": {"root": str(r)}} for n, r in roots.items()]
    (site.folder / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    out = preflight(site.folder, "check", "site.yml", "--save", "seen.json").out
    assert "price = six" in out, out
