"""The expensive tests of ``../test_environment.py``."""

from __future__ import annotations

import sys
import venv
from pathlib import Path

import pytest

from preflight.plugins.discovery import DiscoveredPlugin
from tests.support.command import PLUGINS
from tests.support.loop import in_loop
from tests.support.plugin_harness import PluginHarness

PLUGIN_SOURCE = """\
from preflight_sdk import CheckResult, serve
from preflight_sdk.params import load

import preflight_sdk

class Demo:
    name, version = "demo", "1"
    def check(self, ctx, args, handle):
        return CheckResult(False, preflight_sdk.__file__)

    apply = check

serve(Demo)
"""


def copy_sdk(folder: Path) -> Path:
    """Put a private copy of the SDK in ``folder``."""
    copy = folder / "preflight_sdk"
    copy.mkdir(parents=True)
    for path in (PLUGINS / "preflight_sdk").glob("*.py"):
        (copy / path.name).write_bytes(path.read_bytes())
    return copy / "__init__.py"


def write_fake_plugin(folder: Path, first_line: str) -> DiscoveredPlugin:
    path = folder / "preflight-plugin-demo"
    path.write_text(f"#!{first_line}\n{PLUGIN_SOURCE}", encoding="utf-8")
    path.chmod(0o755)
    return DiscoveredPlugin(name="demo", path=path, source="test")


async def sdk_used_by(plugin: DiscoveredPlugin) -> str:
    """Return the path of the SDK that a plugin imports."""
    harness = PluginHarness()
    async with harness.open():
        return (await harness.check(plugin)).message


@in_loop
async def test_python_without_an_sdk_gets_the_hosts(tmp_path: Path) -> None:
    sdk = await sdk_used_by(write_fake_plugin(tmp_path, f"{sys.executable} -S"))
    assert sdk == str(PLUGINS / "preflight_sdk" / "__init__.py")


@in_loop
async def test_copy_beside_the_plugin_wins(tmp_path: Path) -> None:
    copy = copy_sdk(tmp_path)
    assert await sdk_used_by(write_fake_plugin(tmp_path, f"{sys.executable} -S")) == str(copy)


@in_loop
async def test_installed_copy_wins(tmp_path: Path) -> None:
    location = tmp_path / "venv"
    venv.create(location, symlinks=True)
    (packages,) = location.glob("lib/python*/site-packages")
    copy = copy_sdk(packages)
    assert await sdk_used_by(write_fake_plugin(tmp_path, str(location / "bin" / "python"))) == str(
        copy
    )


@in_loop
async def test_keeps_the_users_pythonpath(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    copy = copy_sdk(tmp_path / "mine")
    monkeypatch.setenv("PYTHONPATH", str(tmp_path / "mine"))
    assert await sdk_used_by(write_fake_plugin(tmp_path, f"{sys.executable} -S")) == str(copy)
