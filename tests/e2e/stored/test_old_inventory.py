"""A bundle that reads the inventory, and the state of a host named ``key``, from 0.16.0.

Commit 90f352d wrote these files in a copy of the project. Never regenerate them, and do not edit
the project.

- ``format-8.zip``: ``stage site.yml``
- ``state``: ``apply site.yml --skip-tags late``. The host's folder has an escaped name, because the
  key file is named ``key`` too.
"""

import platform
import shutil
from pathlib import Path

import pytest

from tests.support.site import Site

STORED = Path(__file__).with_name("inventory_90f352d")


@pytest.mark.skipif(
    (platform.system(), platform.machine()) != ("Linux", "x86_64"), reason="staged for linux/amd64"
)
def test_bundle_knows_the_other_hosts_without_its_project(tmp_path):
    site = Site(tmp_path)
    site.run("apply", "--bundle", shutil.copy(STORED / "format-8.zip", tmp_path), "-t", "key")
    assert site.read("players") == "north left"


def test_pending_handler_is_found_in_the_escaped_folder(tmp_path):
    site = Site(tmp_path)
    shutil.copytree(STORED / "project", tmp_path, dirs_exist_ok=True)
    shutil.copytree(STORED / "state", tmp_path / ".preflight/state")
    site.write("players", "north left")
    assert "tasks 1 ok, 1 changed" in site.apply()
    assert site.read("restarted") == ""
