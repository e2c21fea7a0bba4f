"""``plugin verify`` and the scripts that its in-memory target does not simulate."""

from __future__ import annotations

import json
from pathlib import Path

from tests.e2e.plugins.test_plugin_verify import verify
from tests.support.probe_plugin import write

PLUGIN = """\
#!/usr/bin/env python3
import uuid
from preflight_sdk import ApplyResult, CheckResult, serve

class Page:
    name, version = "page", "1"
    params_schema = {"properties": {"login": {"writeOnly": True}}}

    def check(self, ctx, args, handle):
        is_due = handle.get_optional_file("/due") is not None
        return CheckResult(is_due or handle.get_optional_file("/page") != b"new")

    def apply(self, ctx, args, handle):
        if args.get("marks"):
            handle.put_file("/due", b"")
        if args.get("login"):
            handle.run_command(f"player login --password {args['login']}")
        handle.put_file("/page", b"new")
        try:
            if handle.run_command('player "status"').stdout == "running":
                handle.run_command(f"player reload {uuid.uuid4()}")
        finally:
            if args.get("drops_mark"):
                handle.run_command("rm -f /due")
        handle.run_command("rm -f /due")
        return ApplyResult()

serve(Page)
"""
STATUS = {"match": "status", "stdout": "running", "read_only": True}


def run(folder: Path, params: object, *arguments: str) -> tuple[int, str]:
    path = folder / "preflight-plugin-page"
    path.write_text(PLUGIN)
    path.chmod(0o755)
    completed = verify(folder, path, "--params", json.dumps(params), *arguments)
    return completed.returncode, completed.stdout + completed.stderr


def test_lost_reload_fails_with_strict(tmp_path: Path) -> None:
    answers = json.dumps([STATUS, {"match": "reload"}])
    code, report = run(tmp_path, {}, "--strict", "--answers", answers)
    assert code == 1
    assert "FAILED V2-KO-01" in report
    assert "and the next run, 'player reload " in report


def verify_probe(folder: Path, params: object, *arguments: str) -> tuple[int, str]:
    write(folder)
    path = folder / "plugins/preflight-plugin-probe"
    completed = verify(folder, path, "--params", json.dumps(params), *arguments)
    return completed.returncode, completed.stdout


def test_check_that_writes_and_reports_no_change_fails(tmp_path: Path) -> None:
    check = "handle.put_file('/page', b'new') or CheckResult(False)"
    code, report = verify_probe(tmp_path, {"check": check})
    assert (code, "FAILED V2-IM-02" in report) == (1, True), report
    assert "--params that need a change" not in report
