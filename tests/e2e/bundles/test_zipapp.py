"""``preflight.pyz`` runs on a Python that has no packages."""

import os
import re
import tomllib
import zipfile
from pathlib import Path

import pytest

from preflight import __version__
from preflight.bundles import bootstrap
from preflight.bundles.libraries import unpack_wheels
from preflight.bundles.manifest import Machine
from preflight.bundles.zipapp import outdated_version
from preflight.errors import ConfigError
from tests.support.command import preflight
from tests.support.pages import ROOT

pytestmark = pytest.mark.xdist_group("zipapp")  # build it once


def download_hint(directory, python):
    kiosk = Machine(name="kiosk", os="windows", arch="amd64")
    with pytest.raises(ConfigError, match=r"pip download .* --platform=win_amd64 ") as raised:
        unpack_wheels(directory, directory / "out", kiosk, python)
    return {arg.partition("==")[0] for arg in str(raised.value).split("pip download")[1].split()}


def test_missing_wheels_are_reported_with_a_download_command(tmp_path):
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    names = {re.split(r"[<>=]", requirement)[0] for requirement in project["dependencies"]}
    assert names - download_hint(tmp_path, "3.11") == {
        "aiohappyeyeballs",
        "asyncssh",
        "bcrypt",
        "cryptography",
        "packaging",
        "pillow",
        "pip",
        "pyfastcdc",
        "pywinrm",
        "requests",
        "tzdata",
        "xxhash",
    }


def test_markers_are_evaluated_for_the_target(tmp_path, monkeypatch):
    # What this library needs depends on the version of Python.
    monkeypatch.setattr("preflight.bundles.libraries._PRODUCT", "referencing")
    assert "typing-extensions" in download_hint(tmp_path, "3.12") - download_hint(tmp_path, "3.16")


@pytest.mark.parametrize("refused", ["rename", "mkdir"])
def test_starts_although_the_cache_refuses(tmp_path, monkeypatch, refused):
    """On Windows, a virus scanner refuses the rename, and an elevated run's ACL the directory."""
    original = getattr(os, refused)

    def refuse(path, *args):
        if "preflight-tui/tmp" in str(path):
            raise PermissionError
        original(path, *args)

    monkeypatch.setattr(os, refused, refuse)
    monkeypatch.setattr("time.sleep", lambda _: None)
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    monkeypatch.setenv("LOCALAPPDATA", str(tmp_path))
    with zipfile.ZipFile(tmp_path / "a.pyz", "w") as archive:
        archive.writestr("__main__.py", "engine")
        folder = bootstrap._unpack(archive, "1")
    assert Path(folder, "__main__.py").read_text() == "engine"


def test_stage_warns_only_of_an_older_engine_that_it_leaves(tmp_path, monkeypatch):
    (tmp_path / "preflight.yml").write_text("inventory: {hosts: [{name: a, transport: local}]}")
    (tmp_path / "site.yml").write_text("tasks: [{file: {dest: /x, content: hi}}]")
    path = tmp_path / "preflight.pyz"
    path.write_text("damaged")
    assert outdated_version(path) == ""
    for version, outdated in ((__version__, ""), ("100.0.0", ""), ("0.9.0", "0.9.0")):
        with zipfile.ZipFile(path, "w") as archive:
            archive.writestr("preflight/__init__.py", f'__version__ = "{version}"')
        assert outdated_version(path) == outdated
    stage = "stage", "site.yml", "--bundle-output-dir", "."
    warned = preflight(tmp_path, *stage)
    assert warned.code == 0
    assert re.search("0.9.0.*again with --with-engine.*bundle_incomplete", warned.err)
    (tmp_path / "apply.cmd").touch()
    assert "again with --python" in preflight(tmp_path, *stage).err
    assert "bundle_incomplete" not in preflight(tmp_path, *stage, "--with-engine").err
    monkeypatch.setattr("preflight.bundles.zipapp.__version__", "100.0.0")
    assert outdated_version(path) == __version__
