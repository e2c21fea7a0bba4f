"""Bundles carry a plugin's modules, files, dependencies and the build for their platform."""

import json
import os
import shutil
import struct
import zipfile

import pytest

from preflight.bundles.manifest import this_machine
from tests.support.command import environment, preflight
from tests.support.wheels import build_wheel, script_block, write_plugin

HERE = this_machine()
WINDOWS_EXE = b"MZ".ljust(60, b"\0") + struct.pack("<I4sH", 64, b"PE\0\0", 0x8664)


@pytest.fixture
def project(tmp_path):
    folder = tmp_path / "project"
    (folder / "plugins").mkdir(parents=True)
    hosts = [
        {"name": "here", "transport": "local"},
        {"name": "kiosk", "address": "127.0.0.1", "platform": {"os": "windows", "arch": "amd64"}},
    ]
    (folder / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    (folder / "site.yml").write_text("tasks: [{module: cms}]\n")
    return folder


def stage(project, target, *args):
    output = "--bundle-output-dir", str(project.parent / "stick")
    env = environment(project, SOURCE_DATE_EPOCH="1")
    return preflight(project, "stage", "site.yml", "-t", target, *output, *args, env=env)


def bundle(project):
    (path,) = (project.parent / "stick").iterdir()
    return path


def plugin_files(project):
    with zipfile.ZipFile(bundle(project)) as archive:
        names = [name for name in archive.namelist() if name.startswith("plugins/")]
        return {name.removeprefix("plugins/"): archive.read(name) for name in names}


def apply_alone(project):
    """Apply the bundle without the project, its wheels and uv's cache."""
    shutil.rmtree(project)
    return preflight(project.parent, "apply", "--bundle", str(bundle(project)), "-t", "here", "-v")


def test_copy_that_fails_is_refused_and_missing_package_is_named(project):
    (project / "plugins/util.py").touch()
    write_plugin(project / "plugins", "cms", "''", "__import__('UTIL'.lower())")
    refused = stage(project, "here")
    assert (refused.code, "No module named 'util'" in refused.err) == (2, True)
    assert not (project.parent / "stick").exists()
    write_plugin(project / "plugins", "cms", "''", "def later(): import museum")
    assert "imports museum, which is not bundled" in stage(project, "here").err


def test_compiled_dependencies_fit_the_target(project):
    for tag in ("cp399-cp399-win_amd64", f"cp399-cp399-linux_{os.uname().machine}"):
        build_wheel(project / "wheels", "museum", {"museum.py": f"# {tag}"}, tag=tag)
    build_wheel(project / "wheels", "winonly", {"winonly.py": ""})
    block = script_block(["museum", "winonly; sys_platform == 'win32'"])
    write_plugin(project / "plugins", "cms", "''", "import museum", block)
    staged = stage(project, "kiosk", "--plugin-python", "3.99")
    assert (staged.code, "could not start plugin cms for windows" in staged.err) == (0, True)
    assert plugin_files(project)["cms/_packages/museum.py"].endswith(b"win_amd64")
    assert "cms/_packages/winonly.py" in plugin_files(project)
    bundle(project).unlink()
    assert "are for Python 3.99" in stage(project, "here", "--plugin-python", "3.99").err
    assert "cms/_packages/winonly.py" not in plugin_files(project)
    refused = apply_alone(project)
    assert (refused.code, "stage the bundle with --plugin-python" in refused.err) == (2, True)


def test_plugin_that_needs_a_newer_python_is_refused(project):
    block = script_block(["museum"]).replace("script", 'script\n# requires-python = ">=3.99"')
    write_plugin(project / "plugins", "cms", "''", block=block)
    refused = stage(project, "here")
    assert (refused.code, "requires Python >=3.99, but the bundle" in refused.err) == (2, True)


def test_each_platform_gets_its_own_pinned_build(project):
    exe = project / "plugins/windows-amd64/preflight-plugin-cms.exe"
    exe.parent.mkdir()
    exe.write_bytes(WINDOWS_EXE)
    assert "has builds for windows-amd64, but here needs" in stage(project, "here").err
    assert "could not start plugin cms" in stage(project, "kiosk").err
    assert plugin_files(project) == {exe.name: WINDOWS_EXE}
    write_plugin(project / "plugins", "cms", "'general'")
    write_plugin(project / f"plugins/{HERE.os}-{HERE.arch}", "cms", "'native'")
    assert preflight(project, "plugin", "lock").code == 0
    assert "native" in preflight(project, "check", "site.yml", "-t", "here", "-v").out
    assert stage(project, "kiosk").code == 0
    exe.write_bytes(WINDOWS_EXE + b"changed")
    assert "does not match plugins.lock" in stage(project, "kiosk").err
    exe.unlink()
    assert stage(project, "kiosk").err == ""
    assert b"general" in plugin_files(project)["preflight-plugin-cms"]
