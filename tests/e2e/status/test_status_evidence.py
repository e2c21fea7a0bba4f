"""What ``status`` concludes from real runs and later edits."""

import csv
import json
import platform
import shutil
from pathlib import Path

import pytest

from tests.support.command import preflight
from tests.support.site import Site, sh

CONFIG = {
    "name": "Config",
    "tags": ["config"],
    "file": {"dest": "config", "content": "{{ vars.a }}"},
}
PAGE = {"name": "Page", "file": {"dest": "page", "content_template": "page.j2"}}
RELOAD = {"name": "Reload", "on_change": ["Config"], **sh("true")}
VARIABLES = {"a": "1", "b": "2", "unused": "3"}


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path)
    site.playbook(CONFIG, PAGE, RELOAD, vars=VARIABLES)
    site.write("page.j2", "{{ vars.b }}")
    return site


def status(site, name="here"):
    (target,) = json.loads(preflight(site.folder, "status", name, "--output", "json").out)
    return target


def verdict(site, name="here"):
    """Return the number of pending tasks, and the task keys of each reason."""
    target = status(site, name)
    return target["pending"], {gap["cause"]: [*gap["tasks"]] for gap in target["reasons"]}


def test_a_command_without_a_guard_leaves_nothing_pending(site):
    site.playbook(sh("true"), sh("touch made", creates="made"))
    site.apply()
    assert verdict(site) == (0, {})
    assert "\nhere,up to date," in site.run("status", "--output", "csv")
    names, values = csv.reader(site.run("facts", "--output", "csv").splitlines())
    assert (values[0], values[names.index("os.family")]) == ("here", platform.system().lower())
    assert not [name for name in names if name.startswith("env")]


def test_the_files_of_d2946b7_open(tmp_path):
    shutil.copytree(Path(__file__).with_name("status_d2946b7"), tmp_path / "old")
    (tmp_path / "old/stored").rename(tmp_path / "old/.preflight")
    site = Site(tmp_path)
    site.folder = tmp_path / "old"
    assert status(site, "applied")["last_result"]["status"] == "ok"
    assert verdict(site, "applied") == (None, {"unverified": ["greeting"]})
    assert verdict(site, "drifted") == (1, {})
    assert verdict(site, "off") == (None, {"missed": ["greeting"]})
    assert "Greeting" in site.run("state", "show", "applied")
    site.apply("-t", "applied,drifted")
    assert verdict(site, "applied") == verdict(site, "drifted") == (0, {})
    assert verdict(site, "off") == (None, {"missed": ["greeting"]})
