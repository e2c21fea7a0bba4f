"""The expensive tests of ``../test_secret_files.py``."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.support.command import environment, preflight
from tests.support.secret_project import encrypt, make_project


def test_tasks_receive_the_secrets_they_name(tmp_path: Path) -> None:
    make_project(tmp_path, {"db": "hunter2-long", "site": "berlin-key\n"}, vars={"pw": "secret:db"})
    tasks = [
        {"name": "Whole", "file": {"dest": str(tmp_path / "a"), "content": "secret:site"}},
        {
            "name": "Within",
            "file": {
                "dest": str(tmp_path / "b"),
                "content": "pw={{ vars.pw }}{{ secret('site') }}",
            },
        },
        {"name": "None", "shell": {"cmd": "env"}},
    ]
    (tmp_path / "site.yml").write_text(json.dumps({"tasks": tasks}))
    result = preflight(tmp_path, "apply", "site.yml", "--output", "json")
    assert result.code == 0, result.err
    assert (tmp_path / "a").read_text() == "berlin-key\n"
    assert (tmp_path / "b").read_text() == "pw=hunter2-longberlin-key\n"
    assert "hunter2" not in result.out
    events = [json.loads(line) for line in result.out.splitlines()]
    passed = {
        event["task"]: event.get("secrets") for event in events if event["type"] == "task_finished"
    }
    assert passed == {"whole": ["site"], "within": ["db", "site"], "none": None}


def test_tasks_do_not_inherit_the_key(tmp_path: Path) -> None:
    make_project(tmp_path, {"db": "hunter2-long"})
    key = next(line for line in (tmp_path / "key.txt").read_text().splitlines() if line[0] == "A")
    (tmp_path / "key.txt").unlink()
    tasks = [
        {"name": "Env", "shell": {"cmd": "env"}},
        {"name": "Use secret", "shell": {"cmd": "secret:db"}},
    ]
    (tmp_path / "site.yml").write_text(json.dumps({"tasks": tasks}))
    env = environment(tmp_path, PREFLIGHT_AGE_IDENTITY=key)
    result = preflight(tmp_path, "apply", "site.yml", "-v", env=env)
    assert "PATH=" in result.out
    assert "AGE_IDENTITY" not in result.out
    assert "hunter2" not in result.out + result.err


def test_action_receives_secrets_without_leaking_them(tmp_path: Path) -> None:
    make_project(tmp_path, {"db": "hunter2-long", "more": "other-words"}, vars={"pw": "secret:db"})
    action = tmp_path / "actions" / "login" / "action.yml"
    action.parent.mkdir(parents=True)
    inner = {"dest": "{{ dest }}", "content": "{{ password }} {{ extra }} {{ whole }}"}
    inputs = {
        "dest": {"type": "path"},
        "password": {"type": "string", "required": True},
        "extra": {"default": "secret:more"},
        "whole": {"type": "string"},
    }
    action.write_text(json.dumps({"inputs": inputs, "tasks": [{"file": inner}]}))
    passed = {"dest": str(tmp_path / "a"), "password": "{{ pw }}", "whole": "secret:db"}
    (tmp_path / "site.yml").write_text(json.dumps({"tasks": [{"uses": "login", "with": passed}]}))
    result = preflight(tmp_path, "apply", "site.yml", "-v")
    assert result.code == 0, result.err
    assert (tmp_path / "a").read_text() == "hunter2-long other-words hunter2-long"
    assert "hunter2" not in result.out
    assert "other-words" not in result.out
    (tmp_path / "secrets" / "more.age").unlink()
    passed |= {"password": "x", "whole": "y"}  # only the action's default still names a secret
    (tmp_path / "site.yml").write_text(json.dumps({"tasks": [{"uses": "login", "with": passed}]}))
    refused = preflight(tmp_path, "apply", "site.yml")
    assert refused.code == 2
    assert "more.age" in refused.err


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_keys_and_secrets_are_read_in_windows_encodings(tmp_path: Path, encoding: str) -> None:
    """Windows PowerShell's ``>`` writes UTF-16, and pasted text may have trailing spaces."""
    recipient = make_project(tmp_path, {})
    encrypt("rosebud", tmp_path / "db.age", recipient, armor=True)
    config = tmp_path / "preflight.yml"
    config.write_text(
        config.read_text().replace('"entries": {}', '"entries": {"db": {"file": "db.age"}}')
    )
    for name in ("db.age", "key.txt", "preflight.yml"):
        text = (tmp_path / name).read_text()
        (tmp_path / name).write_bytes(text.replace("\n", " \r\n").encode(encoding))
    assert preflight(tmp_path, "secret", "show", "db").out == "rosebud"
    result = preflight(tmp_path, "secret", "encrypt", "new", "--from-stdin", stdin="sled")
    assert result.code == 0, result.err
    assert "new:" in config.read_bytes().decode(encoding).replace('"', "")
    assert preflight(tmp_path, "secret", "show", "new").out == "sled"
