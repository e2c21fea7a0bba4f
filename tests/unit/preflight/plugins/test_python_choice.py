"""Which Python starts a plugin."""

import sys

import pytest

from preflight.bundles.plugins import as_bundled
from preflight.errors import PluginError
from preflight.plugins import requirements
from preflight.plugins.discovery import DiscoveredPlugin
from preflight.plugins.launch import with_dependencies
from preflight.plugins.pins import command_of


def plugin(folder, first_line, required=">=3.11"):
    path = folder / "preflight-plugin-a"
    path.write_text(f'#!{first_line}\n# /// script\n# requires-python = "{required}"\n# ///\n')
    path.chmod(0o755)
    return DiscoveredPlugin(name="a", path=path, source="")


async def test_suitable_python_of_the_first_line_is_kept(tmp_path):
    assert (await with_dependencies(plugin(tmp_path, sys.executable), ())).launcher == ()


async def test_unsuitable_python_is_refused_without_uv(tmp_path, monkeypatch):
    monkeypatch.setattr(requirements, "find_uv", lambda: None)
    with pytest.raises(PluginError, match=r"requires Python >=3\.99, but would start with 3\."):
        await with_dependencies(plugin(tmp_path, sys.executable, ">=3.99"), ())


@pytest.mark.parametrize(
    ("first_line", "uses_engine"),
    [("/usr/bin/env -S uv run --script", True), ("/gone/python3", True), (sys.executable, False)],
    ids=["uv", "missing", "installed"],
)
def test_bundle_needs_only_the_python_of_its_engine(tmp_path, first_line, uses_engine):
    bundled = as_bundled(plugin(tmp_path, first_line), None, tmp_path)
    assert (sys.executable in bundled.launcher) == uses_engine


@pytest.mark.parametrize(
    ("version", "module", "uses_ours"),
    [
        ("3.9.6", "preflight_sdk", True),
        ("3.9.6", "helper", True),
        (None, "preflight_sdk", True),
        ("3.11.0", "preflight_sdk", False),
        ("3.9.6", "json", False),
    ],
)
async def test_our_python_replaces_one_that_cannot_run_the_sdk(
    tmp_path, monkeypatch, version, module, uses_ours
):
    monkeypatch.setenv("PATH", str(tmp_path))
    if version:
        (tmp_path / "python3").write_text(f"#!/bin/sh\necho Python {version}\n")
        (tmp_path / "python3").chmod(0o755)
    (tmp_path / "helper.py").write_text("import preflight_sdk\n")
    found = plugin(tmp_path, "/usr/bin/env python3", ">=3.9")
    found.path.write_text(f"{found.path.read_text()}import {module}\n")
    assert (sys.executable in command_of(await with_dependencies(found, ()))) == uses_ours
