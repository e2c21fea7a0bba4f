"""A mistyped installer, build or share is reported before any target is contacted."""

import json
import subprocess
from zipfile import ZipFile

import pytest

from preflight.engine.preparation import prepare
from preflight.engine.validation import blocking_errors
from preflight.request import Request
from tests.support.site import Site, sh

WINDOWS = {"platform": {"os": "windows", "arch": "amd64"}}


def site_with(folder, task, *hosts):
    site = Site(folder)
    entries = [{"name": "pc", "address": "127.0.0.1"} | host for host in hosts or [{}]]
    site.write("preflight.yml", json.dumps({"inventory": {"hosts": entries}}))
    site.playbook(task)
    return site


def package(source, **fields):
    return {"package": {"packages": [{"product_id": "X", "source": source, **fields}]}}


@pytest.mark.parametrize("when", ["1 > 2", "facts.hostname != 'a'", "some | default(true)"])
def test_task_that_may_be_skipped_needs_no_source(tmp_path, when):
    task = {"file": {"src": "gone", "dest": "/a"}, "when": when}
    site = site_with(tmp_path, task, {}, {"name": "other", "vars": {"some": False}})
    assert "gone" not in site.run("validate", "site.yml")


@pytest.mark.parametrize(
    "task",
    [
        {"uses": "preflight/linux-kiosk", "with": {"site_folder": "dist"}, "become": True},
        {"sync": {"src": "dist", "dest": "/srv/www"}, "when": "2 > 1"},
        {"file": {"src": "dist/{{ item }}", "dest": "/a"}, "for_each": ["a"], "when": "2 > 1"},
    ],
    ids=["kiosk", "condition", "loop"],
)
def test_needed_source_fails_validate_unless_git_ignores_it(tmp_path, task):
    site = site_with(tmp_path, task)
    subprocess.run(["git", "init", "-q", tmp_path], check=True)
    assert "'dist" in site.run("validate", "site.yml", code=2)
    site.write(".gitignore", "dist/\n")
    assert "[missing_source]" in site.run("validate", "site.yml")
    assert blocking_errors(prepare(Request(playbook=tmp_path / "site.yml")))


def test_installer_is_needed_to_stage_but_not_to_validate_or_start_a_run(tmp_path):
    site = site_with(tmp_path, package("a.msi"), WINDOWS)
    installer = site.write("files/a.msi", "")
    assert "did you mean files/a.msi?" in site.run("validate", "site.yml")
    assert blocking_errors(prepare(Request(playbook=tmp_path / "site.yml"))) == []
    site.playbook(package("a.msi") | {"when": "facts.os.family == 'windows'"})
    assert "a.msi to the bundle: no such file" in site.run("stage", "site.yml", code=2)
    site.playbook(package(str(installer)))
    site.run("stage", "site.yml")
    with ZipFile(next(tmp_path.rglob("*.zip"))) as bundle:
        assert any(name.endswith("a.msi") for name in bundle.namelist())


def test_installer_on_the_target_is_accepted(tmp_path):
    site = site_with(tmp_path, package("http://127.0.0.1/a.msi"), WINDOWS)
    assert "use 'download'" in site.run("validate", "--strict", "site.yml", code=2)
    paths = ["C:/a.msi", r"\\nas\b\a.msi", "//nas/b/a.msi", "%TEMP%/a.msi", "{{ env.TEMP }}/a.msi"]
    site.playbook(*map(package, paths), package("old.msi", ensure="absent"))
    site.run("validate", "--strict", "site.yml")
    site.run("stage", "site.yml")


@pytest.mark.parametrize(("share", "fix"), [("Z:", "single quotes"), ("//a/b", "become.password")])
def test_share_login_is_validated(tmp_path, share, fix):
    site = site_with(tmp_path, sh("true") | {"become": {"share": share, "user": "a"}})
    assert fix in site.run("validate", "site.yml", code=2)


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
