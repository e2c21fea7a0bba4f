"""What editors and ``help`` know of the SDK and of a project's plugins."""

from __future__ import annotations

import sys
from pathlib import Path

from tests.support.command import preflight
from tests.support.pages import ROOT

SDK = ROOT / "plugins" / "preflight_sdk"
PARAMS = {
    "type": "object",
    "additionalProperties": False,
    "required": ["path"],
    "properties": {
        "path": {"type": "string", "pattern": "^/", "description": "where it goes"},
        "level": {"oneOf": [{"type": "integer", "maximum": 9}, {"enum": ["max"]}]},
        "loud": {"type": "boolean"},
        "tree": {"$ref": "#/$defs/a~1node"},
        "pair": {"prefixItems": [{"type": "object"}], "items": {"type": "integer"}},
        "env": {"patternProperties": {"^A": {}}, "additionalProperties": False},
    },
    "$defs": {
        "a/node": {
            "additionalProperties": False,
            "properties": {"kids": {"type": "array", "items": {"$ref": "#/$defs/a~1node"}}},
        }
    },
}


def write_plugin(folder: Path, name: str, schema: object) -> None:
    (folder / "preflight.yml").touch()
    file = folder / "plugins" / f"preflight-plugin-{name}"
    file.parent.mkdir(exist_ok=True)
    file.write_text(
        f"#!{sys.executable}\nfrom preflight_sdk import serve\nopen('started', 'w').close()\n"
        f"class P:\n    name, version, params_schema = {name!r}, '1', {schema!r}\n"
        "    def check(self, ctx, args, handle): ...\n    apply = check\nserve(P)\n"
    )
    file.chmod(0o755)


def test_plugins_start_only_on_request_and_a_failure_spares_the_others(tmp_path):
    write_plugin(tmp_path, "note", PARAMS)
    write_plugin(tmp_path, "remote", {"$ref": "http://127.0.0.1/schema"})
    (broken := tmp_path / "plugins/preflight-plugin-broken").write_text("#!/bin/sh\nexit 1\n")
    broken.chmod(0o755)
    assert "where it goes" not in preflight(tmp_path, "schema", "playbook").out
    assert preflight(tmp_path, "schema", "config", "--plugins").code == 2
    assert not (tmp_path / "started").exists()
    printed = preflight(tmp_path, "schema", "playbook", "--plugins")
    assert printed.code == 1
    assert "broken: " in printed.err
    assert "remote: its params are left out" in printed.err
    assert "where it goes" in printed.out


def assert_has_the_whole_sdk(offered: Path) -> None:
    """A new module of the SDK needs a link in ``offered/preflight_sdk``."""
    wanted = {file.name: file.read_bytes() for file in SDK.glob("*.py")}
    wanted["__init__.pyi"] = wanted.pop("__init__.py")
    found = {file.name: file.read_bytes() for file in (offered / "preflight_sdk").glob("*.py*")}
    assert found == wanted


def test_a_checkout_offers_the_whole_sdk():
    assert_has_the_whole_sdk(SDK / "offered")
