"""A run delivers encrypted secrets only to the tasks that name them."""

from __future__ import annotations

import json
import sys
from base64 import b64encode
from pathlib import Path

import pytest

from tests.support.command import preflight
from tests.support.secret_project import make_project

ROOT = Path(__file__).resolve().parents[3]
PLUGIN = f"""\
#!{sys.executable}
import sys
sys.path.insert(0, {str(ROOT / "plugins")!r})
from base64 import b64decode
from preflight_sdk import ApplyResult, CheckResult, serve

class Licence:
    name = "licence"
    version = "1"
    params_schema = {{"type": "object", "properties": {{"data": {{"type": "string"}}}}}}

    def check(self, ctx, args, handle):
        return CheckResult(True)

    def apply(self, ctx, args, handle):
        handle.put_file(args["path"], b64decode(args["data"]))
        return ApplyResult("done")

serve(Licence)
"""


def test_binary_secret_arrives_unchanged(tmp_path: Path) -> None:
    licence = bytes(range(255, -1, -1)) * 3
    make_project(tmp_path, {"licence": licence}, vars={"it": "secret:licence"})
    plugin = tmp_path / "plugins" / "preflight-plugin-licence"
    plugin.parent.mkdir()
    plugin.write_text(PLUGIN)
    plugin.chmod(0o755)
    whole, within = "{{ vars.it }}", "is {{ vars.it }}"
    tasks = [
        {"name": "File", "file": {"dest": str(tmp_path / "a"), "content": "secret:licence"}},
        {"name": "Same", "file": {"dest": str(tmp_path / "a"), "content": whole}},
        {
            "name": "Plugin",
            "module": "licence",
            "params": {"path": str(tmp_path / "b"), "data": whole},
        },
        {"name": "Text", "file": {"dest": str(tmp_path / "c"), "content": within}},
        {"name": "Shell", "shell": {"cmd": "echo", "args": [whole]}},
    ]
    tasks = [{**task, "ignore_errors": True} for task in tasks]
    (tmp_path / "site.yml").write_text(json.dumps({"tasks": tasks}))
    result = preflight(tmp_path, "apply", "site.yml", "--output", "json", "--trace-wire", "wire")
    events = [json.loads(line) for line in result.out.splitlines()]
    ends = [event for event in events if event["type"] == "task_finished"]
    assert [event["status"] for event in ends] == ["changed", "ok", "changed", "ignored", "ignored"]
    assert (tmp_path / "a").read_bytes() == (tmp_path / "b").read_bytes() == licence
    assert "a binary secret" in ends[3]["error"]
    assert "a binary secret" in ends[4]["error"]
    assert b64encode(licence).decode() not in result.out + (tmp_path / "wire").read_text()


@pytest.mark.parametrize("command", [["facts"], ["apply", "site.yml"]])
def test_invalid_private_key_secret_is_not_used_as_a_path(
    tmp_path: Path, command: list[str]
) -> None:
    host = {"name": "far", "address": "127.0.0.1", "port": 9, "private_key": "secret:db"}
    make_project(tmp_path, {"db": "hunter2-long"}, inventory={"hosts": [host]})
    (tmp_path / "site.yml").write_text("tasks: [{shell: {cmd: x}}]")
    result = preflight(tmp_path, *command, "--output", "json")
    assert result.code in (1, 2)
    (error,) = json.loads(result.out)["errors"]
    assert error["message"] == result.err.strip()
    assert "secret:db is not a private key: encrypt the key's file with" in result.err
    assert "hunter2" not in result.out + result.err
