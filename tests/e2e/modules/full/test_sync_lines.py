"""The expensive tests of ``../test_sync_lines.py``."""

import json
import os
import subprocess
from unittest import mock

import pytest

from preflight.modules.folders import changed_lines
from tests.e2e.modules.test_sync_lines import SYNC, edit, files_with_lines
from tests.e2e.modules.test_sync_lines import site as site
from tests.support.applied_versions import remember_as_applied
from tests.support.command import preflight
from tests.support.folders import write_tree


def test_the_lines_of_a_check_reach_neither_an_alert_nor_the_history(site):
    config = json.loads((site.folder / "preflight.yml").read_text())
    alert = {"command": ["sh", "-c", "cat >>alerts"], "problems": ["drift"]}
    config["watch"] = {"alert_after": 1, "alerts": {"log": alert}}
    (site.folder / "preflight.yml").write_text(json.dumps(config))
    assert "price = ten" in preflight(site.folder, "check", "site.yml", "--save", "seen.json").out
    preflight(site.folder, "watch", "site.yml")
    assert "drift" in (site.folder / "alerts").read_text()
    assert preflight(site.folder, "apply", "--reviewed", "seen.json").code == 0
    history = preflight(site.folder, "changes", "--output", "json").out
    assert "server.js" in history
    assert "price" not in history
    assert files_with_lines(site.folder) == ["events.ndjson"]


@pytest.mark.parametrize("pattern", ["local.js", "app/"])
def test_a_bundle_shows_no_lines(site, pattern):
    edit(site, "local.js")
    subprocess.run(["git", "init", "-q"], cwd=site.folder, check=True)
    (site.folder / ".gitignore").write_text(pattern)
    staged = preflight(site.folder, "stage", "site.yml", "--bundle-output-dir", "../bundles")
    assert staged.code == 0, staged
    (bundle,) = site.folder.parent.glob("bundles/*.zip")
    _, out, err = preflight(bundle.parent, "check", "--bundle", bundle.name, "-t", "here")
    assert out.count("a bundle cannot tell") == 2, out + err
    assert "price = ten" not in out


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
