"""A bundle holds only files, but delivers an app's build as it is."""

import json
import shutil
import sys
from pathlib import Path

from tests.support.folders import describe_tree, read_tree, write_tree
from tests.support.kiosk import Kiosk, needs_namespaces

pytestmark = needs_namespaces


def test_links_excludes_and_a_single_file(tmp_path):
    kiosk = Kiosk(tmp_path)
    build = write_tree(tmp_path / "build", {"lib/1/cli": b"#!/bin/sh\n", "bin": None})
    (build / "bin/cli").symlink_to("../lib/1/cli")
    (build / "current").symlink_to("lib/1")
    expected, jar = describe_tree(build), b"PK" * 100_000
    write_tree(tmp_path, {"build/.env": b"TOKEN", "build/__pycache__/a": b"", "show.jar": jar})
    apps = [
        {"name": "a", "folder": "/srv/a", "build": "build", "exclude": ".env, *.pdb"},
        {"name": "b", "folder": "/srv/b", "build": "show.jar"},
    ]
    usual = {"username": "nobody", "command": "sleep", "desktop": "x11", "state": "stopped"}
    tasks = [{"uses": "preflight/linux-app", "with": usual | app} for app in apps]
    kiosk.create({"play.yml": json.dumps({"tasks": tasks})})
    kiosk.preflight("validate", 0, "--strict")
    kiosk.preflight("stage", 0)
    shutil.rmtree(build)
    (bundle,) = tmp_path.glob("dist/**/*.zip")
    result = kiosk.run(
        str(Path(sys.executable).with_name("preflight")), "apply", "--bundle", str(bundle)
    )
    assert result.returncode == 0, result.stdout + result.stderr
    assert describe_tree(tmp_path / "srv/a") == expected
    assert read_tree(tmp_path / "srv/b") == {"show.jar": jar}
    assert b".env" not in bundle.read_bytes()
