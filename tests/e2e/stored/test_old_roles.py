"""What releases 0.7.0 to 0.19.0 stored for a playbook with two roles and a plugin still holds.

Each commit wrote these files in a copy of PROJECT, as root and with KEY. Never regenerate
them, and do not edit the project.

- ``seen.json``, a review of version 7 to 11: ``check plays/site.yml --save seen.json``
- ``format-6.zip`` to ``format-11.zip``: ``stage plays/site.yml``
- ``state.json`` and ``targets/``: ``apply plays/site.yml --skip-tags late``

The plugin opens its sources itself. They lie in a role's ``files/``, beside the playbook and in the
project's folder, and only one of them is declared as a path. Since 0.17.0, all of them must be
declared, so those releases ran after ``declare_sources``.
"""

import json
import os
import platform
import shutil
from pathlib import Path

import pytest

from tests.support.folders import read_tree, write_tree
from tests.support.releases import COMMITS, NEWEST_COMMIT, OLDEST_COMMIT
from tests.support.site import Site

PROJECT = Path(__file__).with_name("roles_0c8820c") / "project"
KEY = "a fixed key for this test only.."
PLAYBOOK = "plays/site.yml"
APPLIED = {
    "banner": b"welcome in green at here\n",
    "base-logo": b"base logo\n",
    "settings": b"https://example.org/shop 7 blue\nde\nen\n",
    "signage-logo": b"signage logo\n",
    "credits": b"credits\n",
    "slide": b"slide\n",
    "intro": b"intro\n",
    "picture": b"picture\n",
}
RESTARTED = APPLIED | {"restarted": b""}
EDITS = {
    "base/Banner": ("roles/base/defaults/main.yml", "welcome"),
    "base/Logo": ("roles/base/files/logo.txt", "logo"),
    "signage/Settings": ("roles/signage/vars/main.yml", "example"),
    "signage/Credits": ("roles/signage/files/credits.txt", "credits"),
    "Beside the playbook": ("plays/slide.txt", "slide"),
    "In the project": ("media/intro.txt", "intro"),
    "Declared": ("plays/picture.txt", "picture"),
}
"""For each task, a file and a word in it that only this task reads."""

as_root = pytest.mark.skipif(os.getuid() != 0, reason="the digests cover the login, which was root")


@pytest.fixture(params=COMMITS.values())
def stored(request):
    return Path(__file__).with_name(f"roles_{request.param}")


def declare_sources(site):
    """Follow the upgrade step of 0.17.0 for the plugin."""
    declared = 'source: str = field(default="", metadata={"format": "controller-path"})'
    site.edit("plugins/preflight-plugin-slide", 'source: str = ""', declared)


def has_declared_sources(stored):
    commits = [*COMMITS.values()]
    return commits.index(stored.name.removeprefix("roles_")) >= commits.index(COMMITS["0.17.0"])


@pytest.fixture
def site(tmp_path, stored):
    site = Site(tmp_path)
    shutil.copytree(PROJECT, tmp_path, dirs_exist_ok=True)
    shutil.copy(stored / "seen.json", tmp_path)
    site.write(".preflight/state/key", KEY)
    if has_declared_sources(stored):
        declare_sources(site)
    return site


@pytest.fixture
def applied(site, stored):
    """The site after the stored apply, which left its handler due."""
    site.write(".preflight/state/here/plays%2Fsite.yml.json", (stored / "state.json").read_text())
    shutil.copytree(stored / "targets", site.folder / ".preflight/targets")
    write_tree(site.folder / "out", APPLIED)
    return site


def outdated_tasks(site):
    rows = json.loads(site.run("state", "diff", PLAYBOOK, "--output", "json"))
    return {row["task"] for row in rows}


@as_root
def test_review_applies(site):
    site.run("apply", "--reviewed", "seen.json")
    assert read_tree(site.folder / "out") == RESTARTED


@pytest.mark.full_except(stored=OLDEST_COMMIT)
@pytest.mark.full_except(stored=NEWEST_COMMIT)
@pytest.mark.full_except(task="Declared")
@as_root
@pytest.mark.parametrize("task", ["base/Banner", "signage/Credits", "Declared"])
def test_review_refuses_an_edit(site, task):
    site.edit(*EDITS[task], "edited")
    assert "not-as-reviewed" in site.run("apply", "--reviewed", "seen.json", code=3)
    assert not (site.folder / "out").exists()


@as_root
def test_state_is_up_to_date_except_for_its_due_handler_which_runs(applied, stored):
    assert outdated_tasks(applied) == {"Restart"}
    if not has_declared_sources(stored):
        assert "plugin_path_undeclared" in applied.run("apply", PLAYBOOK, code=2)
        declare_sources(applied)
    assert "tasks 8 ok, 1 changed" in applied.run("apply", PLAYBOOK)
    assert read_tree(applied.folder / "out") == RESTARTED


@as_root
def test_state_notices_edits(applied):
    tasks = EDITS.keys() - {"Declared"}  # the state has no digest of that file, unlike the status
    for task in tasks:
        applied.edit(*EDITS[task], "edited")
    assert outdated_tasks(applied) == {*tasks, "Restart"}


@as_root
def test_status_keeps_the_stored_results_until_an_edit(applied):
    def results():
        (row,) = json.loads(applied.run("status", "--output", "json"))
        playbook = row["playbooks"][PLAYBOOK]
        return [*playbook["pending"]], set(playbook["unknown"])

    assert results() == (["restart"], set())
    for name, word in EDITS.values():
        applied.edit(name, word, "edited")
    assert results() == (["restart"], {task.lower().replace(" ", "-") for task in EDITS})


@pytest.mark.skipif(
    (platform.system(), platform.machine()) != ("Linux", "x86_64"), reason="staged for linux/amd64"
)
def test_bundle_applies_without_its_project(tmp_path, stored):
    bundle = shutil.copy(next(stored.glob("format-*.zip")), tmp_path)
    Site(tmp_path).run("apply", "--bundle", bundle, "-t", "here")
    assert read_tree(tmp_path / "out") == RESTARTED
