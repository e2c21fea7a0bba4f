"""The expensive tests of ``../test_sync_lines.py``."""

import json
import subprocess

import pytest

from tests.e2e.modules.test_sync_lines import edit, files_with_lines
from tests.e2e.modules.test_sync_lines import site as site
from tests.support.command import preflight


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
