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


@pytest.mark.full_except("condition")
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


@pytest.mark.parametrize(("share", "fix"), [("Z:", "single quotes"), ("//a/b", "become.password")])
def test_share_login_is_validated(tmp_path, share, fix):
    site = site_with(tmp_path, sh("true") | {"become": {"share": share, "user": "a"}})
    assert fix in site.run("validate", "site.yml", code=2)
