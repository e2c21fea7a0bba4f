"""The alerts survive an upgrade and a full disk."""

import errno
from pathlib import Path

import pytest

from preflight.watch import reserve
from preflight.watch.store import StoredState, read_alert_state, state_path, write_alert_state
from tests.support.alerts import LETTERS, Passes, observe

FORMAT_1 = Path(__file__).with_name("alerts-format-1.json")


def test_the_open_alerts_of_format_1_are_closed_once_and_not_raised_again(tmp_path):
    state_path(tmp_path).parent.mkdir(parents=True)
    state_path(tmp_path).write_bytes(FORMAT_1.read_bytes())
    passes = Passes(state=read_alert_state(tmp_path), audience=["a", "b", "c"], alert_after=1)
    (waiting,) = passes.queue
    still_bad = {"a": observe(player="unhealthy"), "b": LETTERS["d"], "c": LETTERS["o"]}
    assert passes.make(still_bad) == waiting.notices
    assert passes.make(still_bad) == []
    closing = passes.make({name: observe(player="healthy") for name in "abc"})
    assert {notice.event for notice in closing} == {"recovery"}
    assert sorted(n.alert_id for n in closing) == sorted(n.alert_id for n in waiting.notices)


def test_the_reserve_keeps_the_state_while_the_disk_is_full(tmp_path, monkeypatch):
    def no_space(*args, **kwargs):
        raise OSError(errno.ENOSPC, "No space left on device")

    state = StoredState(last_pass_at="before")
    assert write_alert_state(tmp_path, state) is None
    with monkeypatch.context() as patch:
        patch.setattr(reserve, "atomic_write", no_space)
        for state.last_pass_at in ("while it is full", "still"):
            assert write_alert_state(tmp_path, state).errno == errno.ENOSPC
            assert read_alert_state(tmp_path) == state
        with pytest.raises(OSError, match="No space"):
            write_alert_state(tmp_path / "without-reserve", state)
    state.last_pass_at = "after"
    write_alert_state(tmp_path, state)
    assert read_alert_state(tmp_path) == state
