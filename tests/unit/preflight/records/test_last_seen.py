import pytest

from preflight.events import (
    CheckOutcome,
    HealthChecked,
    TargetInfo,
    TargetReady,
    TargetUnreachableEvent,
)
from preflight.records.last_seen import LastSeenRecorder, last_seen_path, read_last_seen

INFO = TargetInfo(family="linux")
MAC = "02:00:00:00:00:01"


def record(project, event):
    recorder = LastSeenRecorder(project)
    recorder(event)
    recorder.save()
    return read_last_seen(project).get(event.target)


async def test_failed_contact_keeps_what_was_known(tmp_path):
    up = record(tmp_path, TargetReady(target="a", info=INFO, mac=MAC))
    down = record(tmp_path, TargetUnreachableEvent(target="a", reason="refused"))
    assert (down.reachable, down.error, down.mac, down.info) == (False, "refused", MAC, INFO)
    assert down.checked_at > down.seen_at == up.seen_at
    back = record(tmp_path, TargetReady(target="a", info=INFO))
    assert (back.reachable, back.error, back.mac) == (True, "", MAC)


async def test_concurrent_commands_merge_and_store_no_free_text_facts(tmp_path):
    slow = LastSeenRecorder(tmp_path)
    slow.record_facts("a", {"cpus": 2, "env": {"DB": "hunter2"}, "own": {"wifi": "hunter2"}})
    record(tmp_path, TargetReady(target="a", info=INFO))
    slow.save()
    sighting = read_last_seen(tmp_path)["a"]
    assert (sighting.info, sighting.facts) == (INFO, {"cpus": 2})
    assert last_seen_path(tmp_path).stat().st_mode & 0o777 == 0o600


@pytest.mark.parametrize("content", [b"", b"[1]", b'{"a": {"error": "\xff"}}'])
async def test_damaged_file_is_replaced(tmp_path, content):
    last_seen_path(tmp_path).parent.mkdir(parents=True)
    last_seen_path(tmp_path).write_bytes(content)
    assert record(tmp_path, TargetReady(target="a", info=INFO)).reachable


async def test_unwritable_project_is_not_an_error(tmp_path):
    (tmp_path / ".preflight").touch()
    assert record(tmp_path, TargetReady(target="a", info=INFO)) is None


async def test_the_checks_of_a_soak_are_contacts(tmp_path):
    record(tmp_path, TargetReady(target="a", info=INFO))
    soak = {"target": "a", "phase": "soak"}
    lost = HealthChecked(**soak, verdict="unknown", reason="lost the worker")
    assert record(tmp_path, lost).reachable
    down = record(
        tmp_path, HealthChecked(**soak, verdict="unknown", cause="off", is_unreachable=True)
    )
    assert (down.reachable, down.error, down.login_failed) == (False, "off", False)
    checks = [CheckOutcome(key="up", name="Up", verdict="healthy")]
    back = record(tmp_path, HealthChecked(**soak, verdict="healthy", checks=checks))
    assert (back.reachable, back.error, back.info) == (True, "", INFO)
