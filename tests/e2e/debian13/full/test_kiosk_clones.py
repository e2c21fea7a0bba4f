"""A CI job builds a site in a fresh clone each time, and applies it with the real linux-kiosk."""

import json

import pytest

from tests.support.debian13 import TIMEOUT_S, Debian13, write_inventory
from tests.support.folders import write_tree
from tests.support.git_server import git
from tests.support.readme import run

pytestmark = [pytest.mark.xdist_group("debian13"), pytest.mark.timeout(3 * TIMEOUT_S)]

SITE = "/var/lib/preflight-kiosk/site"


def test_three_fresh_clones_leave_only_the_last_build(tmp_path):
    task = {"uses": "preflight/linux-kiosk", "with": {"site_folder": "dist"}}
    playbook = json.dumps({"become": True, "tasks": [task]}).encode()
    origin = write_tree(tmp_path / "origin", {".gitignore": b"dist/\n", "site.yml": playbook})
    with Debian13(tmp_path / "lab") as machine:
        machine.stand_in_for_systemd()
        write_inventory(origin, kiosk=machine)
        git(origin, "init")
        git(origin, "add", ".")
        git(origin, "commit", "-m", "Show the site")
        for name in ("one", "two", "three"):
            git(tmp_path, "clone", "origin", name)
            build = {"index.html": name.encode(), f"{name}/app.js": b""}
            write_tree(tmp_path / name / "dist", build)
            run(tmp_path / name, "preflight apply site.yml")
            files = machine.run(f"cd {SITE}; find . -mindepth 1 -printf '%P\\n'").split()
            assert set(files) == {name, *build}
            assert machine.run("curl -s http://127.0.0.1:28417/") == name
        assert "older_version" in run(tmp_path / "one", "preflight apply site.yml", code=1)
        assert machine.run(f"ls {SITE}; cat {SITE}/index.html") == "index.html\nthree\nthree"
