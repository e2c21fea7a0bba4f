"""The adapter gives an old failure the fields that the engine sets today."""

import json
from pathlib import Path

import msgspec
import pytest

from preflight.engine.lifecycle import Engine
from preflight.engine.preparation import prepare
from preflight.errors import ErrorParts
from preflight.events import HealthChecked, ItemFinished, TaskFinished, decode, encode
from preflight.events.bus import Bus
from preflight.events.from_text.failures import error_parts
from preflight.history.target_history import Health, summarize_runs, summary_path
from preflight.plugins.descriptors import DescriptorCache
from preflight.plugins.failures import crash_error, start_error
from preflight.plugins.rpc.messages import RpcError
from preflight.records.run_folders import list_runs
from preflight.request import Request
from tests.support.site import Site, sh

FAILS = sh("echo 'no disk (sdb)' >&2; exit 3")
TRACEBACK = ["Traceback (most recent call last):", "  File x"]


def as_old(event):
    new = ("has_facts", "error_parts", "cause", "is_unreachable")
    fields = {name: value for name, value in json.loads(encode(event)).items() if name not in new}
    return decode(json.dumps(fields).encode())


async def events_of(folder, *tasks, dry_run=False, **keys):
    Site(folder).playbook(*tasks, **keys)
    request = Request(playbook=folder / "site.yml", folder=folder, dry_run=dry_run)
    async with Engine(prepare(request)) as engine:
        await engine.run()
    return [decode(line) for line in list_runs(folder)[0].record.read_bytes().splitlines()]


@pytest.mark.parametrize("dry_run", [False, True])
async def test_commands_and_assertions(tmp_path, dry_run):
    commands = [FAILS, sh("exit 4"), sh("echo gone >&2; exit 137"), FAILS | {"for_each": ["a"]}]
    tasks = [sh("true"), *(each | {"read_only": True} for each in commands)]
    tasks.append({"assert": {"that": "false", "fail_msg": "plug it in"}})
    named = ({"name": f"T{n}", "ignore_errors": True, **task} for n, task in enumerate(tasks))
    events = await events_of(tmp_path, *named, dry_run=dry_run)
    failed = [e for e in events if isinstance(e, TaskFinished | ItemFinished) and e.error]
    assert [(e.error_parts.exit_code, e.error_parts.cause) for e in failed] == [
        (3, "no disk (sdb)"),
        (4, ""),
        (137, "gone"),
        (3, "no disk (sdb)"),
        (3, "no disk (sdb)"),
        (None, "plug it in"),
    ]
    assert [as_old(e).error_parts for e in failed] == [e.error_parts for e in failed]


async def test_an_unhealthy_verdict(tmp_path):
    events = await events_of(
        tmp_path, {"name": "T", **sh("true")}, health=[{"name": "A: b", **FAILS}]
    )
    (health,) = [event for event in events if isinstance(event, HealthChecked)]
    assert as_old(health).cause == health.cause == "no disk (sdb) (sh ended with exit code 3)"


def test_an_unreachable_verdict():
    old = as_old(HealthChecked(phase="soak", verdict="unknown", reason="unreachable: off"))
    assert (old.is_unreachable, old.cause) == (True, "off")


@pytest.mark.parametrize("returncode", [0, 1, 3, -9, None])
@pytest.mark.parametrize(
    "stderr",
    [
        [],
        ["no: licence"],
        ["panic: nil map", "goroutine 1"],
        [*TRACEBACK, "cms.Refused: 401"],
        [*TRACEBACK, "ModuleNotFoundError: No module named 'x'"],
    ],
)
def test_a_plugin_that_has_died(returncode, stderr):
    end = {"method": "check", "returncode": returncode, "noise": "", "stderr": stderr}
    for exc in (
        start_error(EOFError(), Path("/p/preflight-plugin-x"), timeout_s=1, pid=7, **end),
        start_error(RpcError(-32603, "no: TypeError: x"), Path("/p"), timeout_s=1, pid=7, **end),
        crash_error("x", close_reason="eof", elapsed_s=1, **end),
    ):
        assert error_parts(exc.reason, exc.message) == exc.parts


def test_a_stored_last_start(tmp_path):
    stored = {"reason": "plugin_crashed", "error": "crashed during a run (SIGKILL)"}
    cache, plugin = DescriptorCache(tmp_path), tmp_path / "preflight-plugin-lamp"
    cache.put_start(plugin)
    (entry,) = tmp_path.glob("*.json")
    entry.write_bytes(msgspec.json.encode({"last_start": {"at": "", "file": [0, 0], **stored}}))
    assert cache.last_known(plugin).last_start.error_parts == ErrorParts(signal="SIGKILL")


def test_stored_verdicts(tmp_path):
    down = "App: it is down (preflight-app ended with exit code 1)"
    health = {
        "a": ["unhealthy", down, "", "1", "a", None, "App"],
        "b": ["unknown", "unreachable: off", "", "1", "b"],
        "c": ["unknown", "no health check has finished yet", "", "1", "c"],
    }
    summary_path(tmp_path).parent.mkdir(parents=True)
    summary_path(tmp_path).write_text(json.dumps({"targets": {"pc": {"health": health}}}))
    verdicts = summarize_runs(tmp_path, [])["pc"].health.values()
    assert [(each.cause, each.is_unreachable, each.is_awaited) for each in verdicts] == [
        ("it is down", False, False),
        ("off", True, False),
        ("", False, True),
    ]


def test_the_parts_are_masked():
    bus = Bus()
    bus.hide(secret := "hunter2-secret")
    parts = ErrorParts(cause=secret, ending=secret, summary=secret, stderr=secret)
    assert b"hunter2" not in encode(bus.masked(TaskFinished(status="failed", error_parts=parts)))


async def test_a_health_check_has_the_exit_code_of_its_command(tmp_path):
    loop = {"name": "Loop", "for_each": [0, 5], **sh("exit {{ item }}")}
    checks = [{"name": "One", "ignore_errors": True, **FAILS}, loop]
    events = await events_of(tmp_path, {"name": "T", **sh("true")}, health=checks)
    ((one, many),) = [event.checks for event in events if isinstance(event, HealthChecked)]
    assert [each.exit_code for each in (one, many, *many.items)] == [3, 5, None, 5]


@pytest.mark.parametrize(
    ("reason", "is_stopped"),
    [
        ("Player: show is stopped: start it with 'preflight-app start show'", True),
        ("Player: show is not running: run 'preflight-app start show'", True),
        ("Player: show was started by an earlier release: run 'preflight-app restart show'", False),
    ],
)
def test_a_stored_verdict_tells_whether_the_app_is_stopped(reason, is_stopped):
    assert Health("unhealthy", reason, "", "run", "site").is_app_stopped == is_stopped
