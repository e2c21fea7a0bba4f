"""The expensive tests of ``../ci/test_kill.py``."""

from __future__ import annotations

import tempfile
from pathlib import Path

from hypothesis import given, settings
from hypothesis import strategies as st

from tests.support.proc_tree import Entry, run_on_proc, signalled, write_proc
from tests.unit.preflight.targets.posix.ci.test_kill import OP, OTHER_OP


def _forests() -> st.SearchStrategy[list[Entry]]:
    pids = st.integers(2, 40)
    entry = st.builds(
        Entry,
        pid=pids,
        parent=st.integers(0, 40),
        group=st.integers(0, 40),
        start=st.integers(1, 9),
        op=st.sampled_from(["", OP, OTHER_OP]),
        state=st.sampled_from(["S", "R", "Z"]),
    )
    return st.lists(entry, max_size=25, unique_by=lambda entry: entry.pid)


def _expected(entries: list[Entry], leader: int, oldest: int, safe: set[int]) -> set[int]:
    rows = [e for e in entries if e.start >= oldest and e.pid not in safe and e.state != "Z"]
    members: set[int] = set()
    while True:
        more = {
            e.pid
            for e in rows
            if e.op == OP
            or (leader > 1 and leader in (e.pid, e.group))
            or (e.parent > 1 and e.parent in members)
            or (e.group > 1 and e.group in members)
        }
        if more <= members:
            return members
        members |= more


@settings(max_examples=40, deadline=None)
@given(
    forest=_forests(), leader=st.integers(0, 40), oldest=st.integers(1, 9), own=st.integers(2, 40)
)
def test_selection_matches_the_model(
    forest: list[Entry], leader: int, oldest: int, own: int
) -> None:
    everything = [Entry(1, 0, 0, 1), *forest]
    with tempfile.TemporaryDirectory() as folder:
        proc = write_proc(Path(folder), everything)
        call = f"pf_kill {OP} {leader} {oldest} 0"
        lines = run_on_proc(["sh"], proc, call, setup=f"pf_protected=' 1 2 {own} '")
    assert signalled(lines) == _expected(everything, leader, oldest, {1, 2, own})
