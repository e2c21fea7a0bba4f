"""A stick staged on Linux is applied by ``apply.cmd`` in a Wine prefix that has no Python."""

import json
import os
import shutil
import subprocess
import zipfile

import pytest

from tests.support.command import environment, preflight
from tests.support.folders import write_tree
from tests.support.secret_project import make_project
from tests.support.wheels import build_wheel
from tests.support.wine import START_SERVER, TIMEOUT_S, windows_path

pytestmark = pytest.mark.xdist_group("windows-stick")

SECRET = "pässword-4711"
# Both stay in the zip: one is large, and the other's path is too long for the profile.
FILMS = {"Hall/Film.mp4": bytes(range(256)) * 300, f"{'d' * 100}/{'n' * 100}": b"1"}
PLAYBOOK = r"""
vars: {title: Grüße}
tasks:
  - {name: Directory, directory: {path: 'C:\Exhibit'}}
  - {name: Template, file: {dest: 'C:\Exhibit\page', content_template: page.j2}}
  - name: Secret
    file: {dest: 'C:\Exhibit\key', content: 'secret:wifi'}
    ignore_warnings: [readable_secret]
  - {name: Films, sync: {src: films, dest: 'C:\Films'}}
  - {name: Restart, on_change: [Template], reboot: {condition: always}}
  - name: Registry
    registry:
      path: 'HKLM:\SOFTWARE\Exhibit'
      values: [{name: Room, type: string, data: '{{ target.name }}'}]
  - {name: Plugin, module: stamp, params: {path: 'C:\Exhibit\stamp'}}
"""
PLUGIN = """#!/usr/bin/env python3
# /// script
# dependencies = ["museum"]
# [[tool.uv.index]]
# url = "../wheels"
# format = "flat"
# default = true
# ///
import util
from preflight_sdk import ApplyResult, CheckResult, serve

class Stamp:
    name = "stamp"
    version = "1.0.0"

    def check(self, ctx, args, handle):
        return CheckResult(True)

    def apply(self, ctx, args, handle):
        handle.put_file(args["path"], util.platform.encode())
        return ApplyResult("written")

serve(Stamp)
"""


@pytest.fixture
def project(tmp_path):
    project = tmp_path / "project"
    (project / "plugins").mkdir(parents=True)
    host = {"name": "lobby", "address": "127.0.0.1", "transport": "winrm"}
    host["platform"] = {"os": "windows", "arch": "amd64"}
    make_project(project, {"wifi": SECRET}, inventory={"hosts": [host]})
    (project / "site.yml").write_text(PLAYBOOK)
    write_tree(project / "films", FILMS)
    (project / "page.j2").write_text("{{ title }} {{ target.name }}")
    (project / "plugins/preflight-plugin-stamp").write_text(PLUGIN)
    (project / "plugins/preflight-plugin-stamp").chmod(0o755)
    (project / "plugins/util.py").write_text("from museum import platform")
    build_wheel(project / "wheels", "museum", {"museum.py": "from sys import platform"})
    return project


def embeddable_zip(runtime, path):
    """Repack the lab's Python like python.org's: binaries at the top, isolated by a ``._pth``."""
    libraries = ("ffi", "libssl", "libcrypto", "libbz2", "liblzma", "libexpat", "sqlite3")
    patterns = ["python.exe", "*.dll", "DLLs/*.pyd", *(f"Library/bin/{n}*.dll" for n in libraries)]
    with zipfile.ZipFile(path, "w", strict_timestamps=False) as archive:
        for pattern in patterns:
            for file in runtime.glob(pattern):
                archive.write(file, file.name)
        for file in runtime.glob("Lib/**/*.py"):
            archive.write(file, file.relative_to(runtime))
        archive.writestr(
            "python312._pth", "Lib\r\n.\r\nimport site\r\n"
        )  # for the Wine workarounds
    return path


def stage(project, wheels, *flags):
    """Run ``stage`` with a real pip that finds only ``wheels``."""
    env = environment(project, PYTHONWARNINGS="", PIP_NO_INDEX="1", PIP_FIND_LINKS=str(wheels))
    return preflight(project, "stage", "site.yml", *map(str, flags), env=env)


def restart(wine):
    options = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.DEVNULL)
    for command in ("wineserver -k", "wineserver -w", START_SERVER, "wine cmd /c exit"):
        subprocess.run(command.split(), env=wine.env, timeout=TIMEOUT_S, check=True, **options)


@pytest.mark.timeout(900)
def test_stick_configures_a_kiosk_across_a_restart(wine, project, tmp_path):
    stick, exhibit = tmp_path / "USB stick", wine.drive_c / "Exhibit"
    python = embeddable_zip(wine.runtime, tmp_path / "python-embed-amd64.zip")
    staged = stage(project, wine.wheels, "--python", python, "--bundle-output-dir", stick)
    assert staged.code == 0, staged.err
    shutil.copy(project / "key.txt", stick / "identity.txt")
    assert not list(wine.drive_c.rglob("python*.exe"))

    def start():
        return wine.run("cmd", "/c", windows_path(stick / "apply.cmd"), "-t", "lobby", input="\n")

    for _ in range(2):  # starting it again does not count as a restart
        result = start()
        assert "restart this machine" in result.stdout, result.stdout + result.stderr
        assert (result.returncode, "REQUIRED" in result.stderr) == (1, True)
        assert not (exhibit / "stamp").exists()
    restart(wine)
    result = start()
    assert result.returncode == 0, result.stdout + result.stderr
    files = {file.name: file.read_text() for file in exhibit.iterdir()}
    assert files == {"page": "Grüße lobby", "key": SECRET, "stamp": "win32"}
    assert {name: (wine.drive_c / "Films" / name).read_bytes() for name in FILMS} == FILMS
    query = wine.run("reg", "query", r"HKLM\SOFTWARE\Exhibit", "/v", "Room")
    assert query.stdout.split()[-3:] == ["Room", "REG_SZ", "lobby"]

    records = sorted(stick.glob("runs/*/events.ndjson"), key=os.path.getmtime)
    assert [SECRET in record.read_text() for record in records] == [False] * 3
    replayed = preflight(project, "replay", str(records[-1].parent))
    runs = [list(map(json.loads, record.read_text().splitlines())) for record in records]
    warned = [[e["task"] for e in events if e.get("level") == "warning"] for events in runs]
    assert warned == [[], [], []]
    assert "4 ok, 3 changed; exit 0" in replayed.out


def test_failed_download_is_reported_and_nothing_is_staged(project, tmp_path):
    result = stage(project, tmp_path, "--with-engine")
    assert result.code == 2
    assert "on windows/amd64: No matching distribution found for" in result.err
    assert not (project / "dist/bundles").exists()


def test_runtime_must_match_the_wheels_and_the_target(wine, project, tmp_path):
    shutil.copy(wine.runtime / "python.exe", tmp_path)
    (tmp_path / "python313.dll").touch()
    flags = "--python", tmp_path, "--engine-wheels", wine.wheels
    assert "wheels are for Python 3.12 on windows-amd64" in stage(project, tmp_path, *flags).err
    assert "but localhost is linux/" in stage(project, tmp_path, *flags, "-t", "local").err
