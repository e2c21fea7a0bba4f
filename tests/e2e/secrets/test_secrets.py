"""A canary secret appears in no output or file of a run."""

from __future__ import annotations

import base64
import json
import os
import shlex
import sys
from pathlib import Path
from urllib.parse import quote

import pytest

from tests.support.command import environment, preflight

ROOT = Path(__file__).resolve().parents[3]
CANARY = "c4nary's \"Wé/rd+ pass=word"
PLAIN = "c4narypl4in"
KEY = "-----BEGIN KEY-----\nc4naryLine1\nc4naryLine2\n-----END KEY-----\n"
PLUGIN = f"""\
#!{sys.executable}
import sys
sys.path.insert(0, {str(ROOT / "plugins")!r})
from base64 import b64encode
from preflight_sdk import ApplyResult, Change, CheckResult, serve

class Leaky:
    name = "leaky"
    version = "1"

    def check(self, ctx, args, handle):
        secret = args["secret"]
        print("stderr of a plugin:", secret, file=sys.stderr)
        handle.output(secret + "\\n" + repr(secret))
        handle.run_command("echo " + b64encode(secret.encode()).decode())
        handle.put_file(args["path"], secret.encode())
        return CheckResult(True, secret, changes=[Change("x", secret, "user:" + secret)])

    def apply(self, ctx, args, handle):
        raise ValueError(args["secret"])

serve(Leaky)
"""
LEAKY_SCRIPT = """
import base64, json, os, shlex, sys, urllib.parse
secret = os.environ["S"]
print(secret, repr(secret), json.dumps(secret), shlex.quote(secret))
print(urllib.parse.quote(secret, safe=""), urllib.parse.quote_plus(secret))
print(base64.b64encode(b"user:" + secret.encode()).decode())
print(sys.argv[1])
sys.exit(secret)
"""


def write_project(folder: Path) -> None:
    plugin = folder / "plugins" / "preflight-plugin-leaky"
    plugin.parent.mkdir()
    plugin.write_text(PLUGIN)
    plugin.chmod(0o755)
    (folder / "leak.py").write_text(LEAKY_SCRIPT)
    secret = "{{ vars.secret }}"
    (folder / "template").write_text(f"{secret} of a template\n")
    run = {"cmd": sys.executable, "args": [str(folder / "leak.py"), secret]}
    tasks: list[dict[str, object]] = [
        {"name": "Sudo", "shell": {"cmd": "true"}, "when": False, "become": {"password": secret}},
        {"name": f"Named {secret}", "shell": {**run, "env": {"S": secret}}},
        {"name": "File", "file": {"dest": str(folder / "a"), "content": f"is {secret}\n"}},
        {
            "name": "Template",
            "file": {"dest": str(folder / "b"), "content_template": str(folder / "template")},
        },
        {"name": "Gone", "shell": {"cmd": f"/{secret}"}},
        {
            "name": "Plugin",
            "module": "leaky",
            "params": {"secret": secret, "path": str(folder / "c")},
        },
        {"name": "Loop", "for_each": [1], "shell": {"cmd": "echo", "args": [secret]}},
    ]
    tasks = [{**task, "ignore_errors": True} for task in tasks]
    (folder / "site.yml").write_text(json.dumps({"targets": "localhost", "tasks": tasks}))


def forms(secret: str) -> list[str]:
    known = [secret, json.dumps(secret)[1:-1], repr(secret)[1:-1], quote(secret, safe="")]
    known += [shlex.quote(secret).strip("'"), base64.b64encode(secret.encode()).decode()[:-4]]
    known += [base64.b64encode(b"user:" + secret.encode()).decode()[8:-4]]
    return [*known, *(line for line in secret.splitlines() if "c4nary" in line)]


@pytest.mark.full_except("json-plain")
@pytest.mark.parametrize("secret", [CANARY, PLAIN, KEY], ids=["odd", "plain", "lines"])
@pytest.mark.parametrize("output", ["text", "json"])
def test_canary_never_leaks(tmp_path: Path, secret: str, output: str) -> None:
    write_project(tmp_path)
    (tmp_path / "preflight.yml").write_text(json.dumps({"vars": {"secret": secret}}))
    args = ("apply", "site.yml", "-v", "--output", output, "--trace-wire", "wire.ndjson")
    result = preflight(tmp_path, *args, env=environment(tmp_path))
    assert result.code in (0, 1)
    allowed = {"a", "b", "c", "preflight.yml"}
    shown = {"stdout": result.out, "stderr": result.err}
    for folder, _, names in os.walk(tmp_path):
        for name in names:
            path = Path(folder, name)
            if path.parent != tmp_path or name not in allowed:
                shown[str(path)] = path.read_text("utf-8", "replace")
    record = next(text for name, text in shown.items() if name.endswith("events.ndjson"))
    assert record.count("******") > 12
    assert "of a template" in (tmp_path / "b").read_text()
    for name, text in shown.items():
        for form in forms(secret):
            assert form not in text, f"{form!r} is in {name}"
