"""The expensive tests of ``../ci/test_kill.py``."""

from __future__ import annotations

import tempfile
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.support.proc_tree import SHELLS, Entry, run_on_proc, signalled, write_proc
from tests.unit.preflight.targets.posix.ci.test_kill import ALL, MACHINE, OP, OPERATION, OTHER_OP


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


@pytest.mark.parametrize("shell", SHELLS)
def test_finds_the_whole_operation_and_nothing_else(shell: list[str], tmp_path: Path) -> None:
    proc = write_proc(tmp_path, MACHINE + OPERATION)
    lines = run_on_proc(shell, proc, f"pf_kill {OP} 100 500 100")
    assert signalled(lines) == ALL
    assert all(" TERM " in line for line in lines if line.startswith("signal"))
    assert lines[-1] == f"D {OP} SIGTERM"


@pytest.mark.parametrize("shell", SHELLS)
def test_invalid_leader_matches_nothing(shell: list[str], tmp_path: Path) -> None:
    leaders = ["0", "1", "-1", "-", "00", "07", "", "x", "1;2", "-100", "99999999999"]
    proc = write_proc(tmp_path, MACHINE)
    for_each = "\n".join(f"(pf_kill {OTHER_OP} '{leader}' 0 100)" for leader in leaders)
    assert run_on_proc(shell, proc, for_each) == [f"D {OTHER_OP} none"] * len(leaders)


def test_older_processes_are_never_signalled(tmp_path: Path) -> None:
    older = [Entry(110, 100, 100, 499), Entry(111, 100, 100, 499, op=OP), Entry(112, 111, 111, 500)]
    proc = write_proc(tmp_path, MACHINE + OPERATION + older)
    lines = run_on_proc(["sh"], proc, f"pf_kill {OP} 100 500 100", stubborn=" ".join(map(str, ALL)))
    assert signalled(lines) == ALL
    assert lines[-1].startswith(f"D {OP} SIGKILL ")


@pytest.mark.parametrize(
    "name",
    [
        "\n70 (x",
        "x) S 1 100 100 0 -1",
        ")\n70 (y) S 100 100",
        "a b) R 100",
        "\n1 (",
        "((",
        "*",
        "$(id)",
    ],
)
def test_forged_process_name_is_harmless(name: str, tmp_path: Path) -> None:
    forged = [Entry(120, 100, 100, 520, op=OP, name=name)]
    proc = write_proc(tmp_path, MACHINE + OPERATION + forged)
    lines = run_on_proc(["sh"], proc, f"pf_kill {OP} 100 450 100")
    assert signalled(lines) <= ALL | {120}
    assert signalled(lines) >= ALL


def test_zombie_is_not_a_survivor(tmp_path: Path) -> None:
    dead = [Entry(130, 60, 130, 500, op=OP, state="Z")]
    proc = write_proc(tmp_path, MACHINE + dead)
    assert run_on_proc(["sh"], proc, f"pf_kill {OP} 130 500 100") == [f"D {OP} none"]


@pytest.mark.parametrize("grace", [10, 100, 300])
def test_a_fast_machine_gives_the_whole_grace_period(tmp_path: Path, grace: int) -> None:
    proc = write_proc(tmp_path, MACHINE + OPERATION)
    setup = 'sleep() { echo "sleep $1"; }'
    call = f"pf_kill {OP} 100 500 {grace}"
    lines = run_on_proc(["sh"], proc, call, stubborn="101:TERM", setup=setup)
    before = lines[: lines.index("signal KILL 101")]
    slept_s = sum(float(line.split()[1]) for line in before if line.startswith("sleep "))
    assert round(slept_s * 100) == grace
