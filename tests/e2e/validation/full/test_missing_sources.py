"""The expensive tests of ``../test_missing_sources.py``."""

import pytest

from preflight.engine.preparation import prepare
from preflight.engine.validation import blocking_errors
from preflight.request import Request
from tests.e2e.validation.test_missing_sources import site_with


@pytest.mark.parametrize("system", ["linux", "windows"])
@pytest.mark.parametrize(("build", "file"), [("out", "out/a"), ("out.zip", "out.zip")])
def test_build_is_reported_at_the_users_task(tmp_path, system, build, file):
    inputs = {"name": "a", "username": "kiosk", "command": "a", "build": build, "state": "absent"}
    site = site_with(tmp_path, {"name": "App", "uses": f"preflight/{system}-app", "with": inputs})
    site.run("validate", "site.yml")
    site.edit("site.yml", "absent", "running")
    assert f"site.yml:1: task 'App': '{build}'" in site.run("validate", "site.yml", code=2)
    assert blocking_errors(prepare(Request(playbook=tmp_path / "site.yml")))
    site.write(file, "")
    site.run("validate", "site.yml", "--strict")
