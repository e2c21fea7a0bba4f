"""The expensive tests of ``../test_missing_sources.py``."""

import pytest

from preflight.engine.preparation import prepare
from preflight.engine.validation import blocking_errors
from preflight.request import Request
from tests.e2e.validation.test_missing_sources import WINDOWS, package, site_with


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


@pytest.mark.parametrize("when", ["1 > 2", "facts.hostname != 'a'", "some | default(true)"])
def test_task_that_may_be_skipped_needs_no_source(tmp_path, when):
    task = {"file": {"src": "gone", "dest": "/a"}, "when": when}
    site = site_with(tmp_path, task, {}, {"name": "other", "vars": {"some": False}})
    assert "gone" not in site.run("validate", "site.yml")


def test_installer_on_the_target_is_accepted(tmp_path):
    site = site_with(tmp_path, package("http://127.0.0.1/a.msi"), WINDOWS)
    assert "use 'download'" in site.run("validate", "--strict", "site.yml", code=2)
    paths = ["C:/a.msi", r"\\nas\b\a.msi", "//nas/b/a.msi", "%TEMP%/a.msi", "{{ env.TEMP }}/a.msi"]
    site.playbook(*map(package, paths), package("old.msi", ensure="absent"))
    site.run("validate", "--strict", "site.yml")
    site.run("stage", "site.yml")


@pytest.mark.parametrize("module", ["file", "sync", "archive"])
def test_path_on_a_windows_target_needs_remote_src(tmp_path, module):
    site = site_with(tmp_path, {module: {"src": r"C:\Staging.zip", "dest": r"C:\Exhibit"}}, WINDOWS)
    assert "write remote_src instead of src" in site.run("validate", "site.yml", code=2)
    site.edit("site.yml", "src", "remote_src")
    site.run("validate", "site.yml")


def test_build_on_a_share_points_to_the_manual(tmp_path):
    inputs = {"name": "a", "username": "kiosk", "command": "a", "build": r"\\nas\builds\a"}
    site = site_with(tmp_path, {"uses": "preflight/windows-app", "with": inputs}, WINDOWS)
    assert "'preflight help network shares'" in site.run("validate", "--strict", "site.yml", code=2)
    assert "preflight/windows-app" in site.run("help", "network", "shares")
