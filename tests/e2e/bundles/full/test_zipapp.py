"""The expensive tests of ``../test_zipapp.py``."""

import json
import subprocess
import sys
import zipfile

import pytest

from preflight.bundles.libraries import installed_libraries
from preflight.bundles.zipapp import write_engine
from tests.e2e.bundles.test_zipapp import pytestmark as pytestmark
from tests.support.disk import full_disk


@pytest.fixture(scope="module")
def engine(tmp_path_factory):
    path = tmp_path_factory.mktemp("stick") / "preflight.pyz"
    write_engine(path, installed_libraries())
    return path


def run(engine, home, *args):
    bare = [sys._base_executable, "-BS", engine]  # without site there are no packages
    return subprocess.run(
        [*bare, *args],
        env={"HOME": str(home), "PATH": "/usr/bin:/bin"},
        cwd=home,
        capture_output=True,
        text=True,
    )


def test_runs_without_installed_packages(engine, tmp_path):
    (tmp_path / "site.yml").write_text("tasks:\n  - file: {dest: x, content: hi}\n")
    result = run(engine, tmp_path, "--no-ui", "apply", "site.yml")
    assert (result.returncode, result.stderr) == (0, "")
    assert (tmp_path / "x").read_text() == "hi"
    assert run(engine, tmp_path, "--no-ui", "apply", "site.yml").returncode == 0


def test_includes_the_manual(engine, tmp_path):
    result = run(engine, tmp_path, "help", "sudo-auth-failed")
    assert (result.returncode, result.stderr) == (0, "")
    assert "sudo rejected the password" in result.stdout
    search = run(engine, tmp_path, "help", "changing", "the", "wifi")
    assert "Connect to Wi-Fi" in search.stdout.partition("\n")[0]


def test_tasks_inherit_no_pythonpath_from_the_engine(engine, tmp_path):
    hosts = [{"name": name, "transport": "local"} for name in ("a", "b")]
    (tmp_path / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    probe = {"cmd": "sh", "args": ["-c", "test -z ${PYTHONPATH+x}"]}
    (tmp_path / "site.yml").write_text(json.dumps({"tasks": [{"shell": probe}]}))
    for flags in ((), ("--processes", "2")):
        result = run(engine, tmp_path, "--no-ui", "apply", "site.yml", *flags)
        assert (result.returncode, result.stderr) == (0, ""), result.stdout


def test_full_disk_is_reported_and_leaves_no_files(engine, tmp_path):
    with full_disk(20_000):
        result = run(engine, tmp_path, "--version")
    assert result.returncode == 1
    assert result.stderr.startswith(f"cannot unpack preflight.pyz into {tmp_path}/.cache/")
    assert result.stderr.endswith(": File too large\n")
    assert list(tmp_path.glob(".cache/preflight-tui/*")) == []


def test_wrong_python_version_is_reported(engine, tmp_path):
    other = tmp_path / "preflight.pyz"
    with zipfile.ZipFile(engine) as old, zipfile.ZipFile(other, "w") as new:
        metadata = json.loads(old.read("engine.json"))
        new.writestr("engine.json", json.dumps({**metadata, "python": "3.99"}))
        new.writestr("__main__.py", old.read("__main__.py"))
    result = run(other, tmp_path, "--version")
    assert result.returncode == 1
    assert "was built for Python 3.99 on" in result.stderr
