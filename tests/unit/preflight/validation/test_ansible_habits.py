"""The warning about joined ``-e`` flags."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from preflight.engine.preparation import prepare
from preflight.request import Request
from preflight.warnings import Warn


def say(text: str, **keys: object) -> dict[str, object]:
    return {"debug": {"msg": text}, **keys}


def write(folder: Path, files: dict[str, object]) -> None:
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(content if isinstance(content, str) else json.dumps(content))


def found(folder: Path, name: Warn, task: object, variables: object, *flags: str) -> list[str]:
    """Return the warnings of one name for a task, where only one of two hosts has ``variables``."""
    hosts = [{"name": "a", "transport": "local"}]
    hosts.append({"name": "b", "transport": "local", "vars": variables})
    write(folder, {"preflight.yml": {"inventory": {"hosts": hosts}}, "p.yml": {"tasks": [task]}})
    prepared = prepare(Request(playbook=folder / "p.yml", overrides=flags))
    visible = prepared.warning_policy.visible(prepared.warnings())
    return [warning.text for warning in visible if warning.name is name]


@pytest.mark.parametrize(
    ("flag", "count"),
    [
        ("port=9090 workers=hunter2", 1),
        ("port=9090 other=1 optional=hunter2", 1),
        ("port=9090 db.name=hunter2", 1),
        ("switches=-a quiet=1", 0),
        ("switches=-a --workers=1", 0),
        ("switches='a workers=1'", 0),
        ("switches={{ dict(a=1, workers=1) }}", 0),
    ],
)
def test_joined_overrides(tmp_path: Path, flag: str, count: int) -> None:
    task, variables = say("{{ optional | d(1) }} quiet"), {"workers": 2, "db": {"name": "a"}}
    warnings = found(tmp_path, Warn.UNUSED_OVERRIDE, task, variables, flag)
    assert len(warnings) == count
    assert "hunter2" not in "".join(warnings)
