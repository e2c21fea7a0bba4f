"""The templates that ``plugin new`` writes."""

from __future__ import annotations

import contextlib
import re
import shutil
import subprocess
import sys
from collections.abc import Mapping
from keyword import iskeyword
from pathlib import Path
from shlex import quote
from string import Template

import msgspec

from preflight.errors import ConfigError
from preflight.modules import BUILTINS
from preflight.plugins.discovery import PREFIX, search_path
from preflight.plugins.launch import sdk_shim_directory
from preflight_tui.command.shared.docs.manual import manual_folder
from preflight_tui.command.shared.new_file import create_file

_NAME = re.compile(r"[A-Za-z0-9_][A-Za-z0-9_-]{0,63}")
_DEFAULT_PYTHON = "python3"
_TOO_OLD = 3
_PROBE = f"import sys; sys.version_info < (3, 11) and sys.exit({_TOO_OLD}); import preflight_sdk"
_PROBE_TIMEOUT_S = 20.0
_NODE_EXAMPLE_NAME = "'browser_policy'"

_PLUGIN = Template('''\
#!$interpreter
"""Manages one file on the target."""

from __future__ import annotations

from dataclasses import dataclass, field

from preflight_sdk import ApplyResult, CheckResult, Context, Handle, serve
from preflight_sdk.params import load


@dataclass
class Params:
    path: str = field(metadata={"minLength": 1, "description": "absolute, on the target"})
    content: str = field(default="", metadata={"description": "the file's content"})


class $class_name:
    name = "$name"  # must match the file name after $prefix
    version = "0.1.0"
    params = Params  # invalid params are rejected before the task starts
    supports_become = True  # the host elevates the handle's operations

    def check(self, ctx: Context, args: dict[str, object], handle: Handle) -> CheckResult:
        params = load(Params, args)
        current = handle.get_optional_file(params.path)  # an unreadable file fails the task
        if current is None:
            return CheckResult(True, f"{params.path} is missing")
        if current != params.content.encode():
            return CheckResult(True, f"{params.path} differs")
        return CheckResult(False, f"{params.path} is up to date")

    def apply(self, ctx: Context, args: dict[str, object], handle: Handle) -> ApplyResult:
        params = load(Params, args)
        data = params.content.encode()
        handle.output(f"writing {len(data)} bytes to {params.path}")
        handle.put_file(params.path, data)  # atomic, even if interrupted
        return ApplyResult(f"wrote {params.path}")


if __name__ == "__main__":
    serve($class_name)
''')

_TEST = Template("""\
import json
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path

import pytest

if not find_spec("preflight_sdk"):  # take it from the installed command
    reply = subprocess.check_output(["preflight", "plugin", "sdk", "--output", "json"])
    sys.path.append(json.loads(reply)["path"])

from preflight_sdk.testing import FakeTarget, Harness, load

plugin = load(Path(__file__).with_name("$prefix$name"))

ARGS: dict[str, object] = {"path": "/srv/file", "content": "new"}


def make_harness():
    return Harness(plugin.$class_name, FakeTarget({"/srv/file": b"old"}))


def test_apply_replaces_different_content():
    harness = make_harness()
    assert harness.check(ARGS).needs_change
    result = harness.apply(ARGS).result
    assert result is not None
    assert result.message == "wrote /srv/file"
    assert harness.target.files == {"/srv/file": b"new"}
    assert not harness.check(ARGS).needs_change


def test_missing_file_needs_change_but_unreadable_file_fails():
    harness = make_harness()
    harness.target.files.clear()
    assert harness.check(ARGS).needs_change
    harness.target.protected.add("/srv/file")
    assert "denied" in harness.check(ARGS).error


def test_rejects_invalid_params():
    assert make_harness().check({}).error == "path is required"


@pytest.mark.parametrize("stop", ["cancel_at", "kill_at"])
def test_interrupted_apply_keeps_old_file_and_can_be_repeated(stop):
    harness = make_harness()
    outcome = harness.apply(ARGS, **{stop: 1})
    assert outcome.cancelled or outcome.killed
    assert harness.target.files == {"/srv/file": b"old"}
    harness.apply(ARGS)
    assert harness.target.files == {"/srv/file": b"new"}
""")


class _Python(msgspec.Struct, frozen=True):
    """The interpreter for the shebang: ``python3`` or an absolute path.

    ``has_sdk`` matters only for the tests, since the host supplies the SDK to the plugin.
    """

    path: str
    has_sdk: bool


class Scaffold(msgspec.Struct, frozen=True, kw_only=True):
    """The created files and the interpreter that runs them."""

    plugin: Path
    test: Path
    python: _Python


def _plugin_path(name: str, folder: Path) -> Path:
    """Return the path of a new plugin. Raises :class:`ConfigError` for an unusable name."""
    if not _NAME.fullmatch(name):
        raise ConfigError(f"{name!r} is not a valid plugin name: use letters, digits, _ and -")
    if name in BUILTINS:
        raise ConfigError(f"{name} is a built-in module: choose another name")
    return folder / f"{PREFIX}{name}"


def write_node(name: str, folder: Path) -> Path:
    """Create the manual's Node plugin under another name. Raises :class:`ConfigError`."""
    plugin = _plugin_path(name, folder)
    page = (manual_folder() / "plugins" / "protocol.md").read_text("utf-8")
    example = page.partition("```js\n")[2].partition("```")[0]
    _write_all({plugin: example.replace(_NODE_EXAMPLE_NAME, f"'{name}'")})
    plugin.chmod(0o755)
    return plugin


def write(name: str, folder: Path) -> Scaffold:
    """Create the plugin and its test, never overwriting a file. Raises :class:`ConfigError`."""
    plugin = _plugin_path(name, folder)
    test = folder / f"test_{name.replace('-', '_')}.py"
    python = _find_python()
    class_name = "".join(part.capitalize() for part in re.split("[_-]", name))
    is_taken = iskeyword(class_name) or class_name in re.findall(r"\w+", _PLUGIN.template)
    if is_taken or not class_name.isidentifier():
        class_name = f"Plugin{class_name}"
    values = {
        "interpreter": "/usr/bin/env python3" if python.path == _DEFAULT_PYTHON else python.path,
        "class_name": class_name,
        "name": name,
        "prefix": PREFIX,
    }
    _write_all({plugin: _PLUGIN.substitute(values), test: _TEST.substitute(values)})
    plugin.chmod(0o755)
    return Scaffold(plugin=plugin, test=test, python=python)


def _write_all(texts: Mapping[Path, str]) -> None:
    """Create all the files, or none on failure. Raises :class:`ConfigError`."""
    for path in texts:
        if path.exists():
            raise ConfigError(f"{path} already exists")
    created: list[Path] = []
    for path, text in texts.items():
        try:
            path.parent.mkdir(parents=True, exist_ok=True)
            create_file(path, text)
            created.append(path)
        except OSError as exc:
            for created_path in created:
                created_path.unlink()
            raise ConfigError(f"{path}: can't be written: {exc.strerror}") from exc


def next_steps(scaffold: Scaffold) -> list[str]:
    """Return the instructions to print after creating a plugin."""
    lines = [f"wrote {scaffold.plugin} and {scaffold.test}", ""]
    python = scaffold.python.path
    if python != _DEFAULT_PYTHON:
        lines += [
            "No python3 of version 3.11 or later was found, so the plugin's #! line names the",
            "Python that runs this command. Change it to python3 for other machines.",
            "",
        ]
    finds_sdk = scaffold.python.has_sdk or shutil.which("preflight")
    prefix = "" if finds_sdk else f"PYTHONPATH={quote(sdk_shim_directory())} "
    params = '{"path": "/srv/file", "content": "new"}'
    plugin, test = quote(str(scaffold.plugin)), quote(str(scaffold.test))
    return [
        *lines,
        "next:",
        "  1. implement check and apply; see preflight-tui help write-a-plugin",
        f"     try it: preflight-tui plugin run {plugin} --params '{params}'",
        f"  2. with pytest installed: {prefix}{python} -m pytest {test}",
        f"  3. preflight-tui plugin verify {plugin} --params '{params}'",
        f"  4. use it: {_usage(scaffold.plugin)}",
        "  5. pin it: preflight-tui plugin lock",
    ]


def next_steps_for_node(plugin: Path) -> list[str]:
    """Return the instructions to print after creating a Node plugin."""
    arguments = f"""{quote(str(plugin))} --params '{{"home": "https://example.org/"}}'"""
    return [
        f"wrote {plugin}",
        "",
        "next:",
        "  1. implement check and apply; see preflight-tui help protocol",
        f"     try it: preflight-tui plugin run {arguments}",
        f"  2. preflight-tui plugin verify {arguments}",
        f"  3. use it: {_usage(plugin)}",
        "  4. pin it: preflight-tui plugin lock",
    ]


def _usage(plugin: Path) -> str:
    task = f"module: {plugin.name.removeprefix(PREFIX)}"
    if plugin.parent.resolve() in [directory.folder.resolve() for directory in search_path()]:
        return task
    return f"{task}, and apply with --plugin-dir {quote(str(plugin.parent))}"


def _find_python() -> _Python:
    """Return ``python3`` if it is recent enough, otherwise the current interpreter."""
    executable = shutil.which(_DEFAULT_PYTHON)
    if executable is not None:
        with contextlib.suppress(OSError, subprocess.TimeoutExpired):
            probe = subprocess.run(
                [executable, "-c", _PROBE],
                stdin=subprocess.DEVNULL,
                capture_output=True,
                cwd="/",
                timeout=_PROBE_TIMEOUT_S,
                check=False,
            )
            if probe.returncode != _TOO_OLD:
                return _Python(_DEFAULT_PYTHON, has_sdk=probe.returncode == 0)
    return _Python(sys.executable, has_sdk=True)
