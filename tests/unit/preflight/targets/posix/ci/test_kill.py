"""The kill script signals only an operation's processes, tested on recorded process tables."""

from __future__ import annotations

from pathlib import Path

from tests.support.proc_tree import Entry, run_on_proc, signalled, write_proc

OP = "0123456789abcdef"
OTHER_OP = "fedcba9876543210"

# Pid 1 of a container has group 0, as have many that were started from outside.
MACHINE = [
    Entry(1, 0, 0, 1, name="init"),
    Entry(2, 0, 0, 1, name="kthreadd"),
    Entry(3, 0, 0, 900, name="from outside"),
    Entry(50, 1, 50, 10, name="sshd"),
    Entry(60, 50, 60, 400, name="work shell"),
    Entry(61, 50, 61, 400, name="control shell"),
    Entry(70, 1, 70, 450, name="somebody else's"),
    Entry(71, 70, 71, 700, name="started later"),
]
OPERATION = [
    Entry(100, 60, 100, 500, op=OP),
    Entry(101, 100, 100, 501, op=OP),
    Entry(102, 101, 102, 502, op=OP, name="setsid"),
    Entry(103, 101, 103, 503, name="setsid, env -i"),
    Entry(104, 1, 104, 504, op=OP, name="daemon"),
    Entry(105, 1, 100, 505, name="env -i, orphan"),
    Entry(106, 103, 106, 506, name="its child"),
]
ALL = {entry.pid for entry in OPERATION}


def test_group_0_of_pid_1_is_never_a_group(tmp_path: Path) -> None:
    """Following group 0 would reach every process in a container."""
    odd = [Entry(200, 0, 0, 600, op=OP), Entry(201, 0, 0, 601), Entry(202, 200, 0, 602)]
    proc = write_proc(tmp_path, MACHINE + odd)
    lines = run_on_proc(["sh"], proc, f"pf_kill {OP} 0 500 100")
    assert signalled(lines) == {200, 202}  # the marked one and its child, not their group 0


def test_the_control_shell_and_its_ancestors_are_never_signalled(tmp_path: Path) -> None:
    inside = [Entry(61, 100, 100, 600, op=OP), Entry(62, 61, 100, 601, op=OP)]
    proc = write_proc(tmp_path, [*MACHINE[:5], *OPERATION, *inside])
    lines = run_on_proc(
        ["sh"], proc, f"pf_kill {OP} 100 500 100", setup="pf_protected=' 1 2 61 62 '"
    )
    assert signalled(lines) == ALL


def test_reused_pid_is_not_signalled(tmp_path: Path) -> None:
    """The start time or group differs between the scan and the signal."""
    proc = write_proc(tmp_path, [*MACHINE, Entry(100, 1, 100, 800)])
    for seen in ("100:500:100", "100:800:70"):
        assert run_on_proc(["sh"], proc, f"pf_min_start=0; pf_send KILL {seen}") == []
    assert run_on_proc(["sh"], proc, "pf_min_start=801; pf_send KILL 100:800:100") == []
    assert run_on_proc(["sh"], proc, "pf_min_start=0; pf_send KILL 100:800:100") == [
        "signal KILL 100"
    ]


def test_sigkill_follows_sigterm_and_survivors_are_reported(tmp_path: Path) -> None:
    proc = write_proc(tmp_path, MACHINE + OPERATION)
    lines = run_on_proc(["sh"], proc, f"pf_kill {OP} 100 500 100", stubborn="101:TERM 104")
    assert {line for line in lines if " KILL " in line} == {"signal KILL 101", "signal KILL 104"}
    assert lines[-1] == f"D {OP} SIGKILL 104"


def test_without_a_grace_the_first_signal_is_kill(tmp_path: Path) -> None:
    proc = write_proc(tmp_path, MACHINE + OPERATION)
    lines = run_on_proc(["sh"], proc, f"pf_kill {OP} 100 500 0")
    assert signalled(lines) == ALL
    assert not [line for line in lines if " TERM " in line]


def test_only_a_child_of_the_work_shell_or_a_marked_process_is_a_leader(tmp_path: Path) -> None:
    proc = write_proc(tmp_path, MACHINE + OPERATION)
    setup = "pf_own_start=400 pf_shell=60 pf_shell_start=400"
    script = f"pf_is_leader %s {OP} && echo yes || echo no"
    results = {
        pid: run_on_proc(["sh"], proc, script % pid, setup=setup) == ["yes"]
        for pid in (0, 1, 50, 60, 61, 70, 71, 100, 103, 104)
    }
    assert [pid for pid, yes in results.items() if yes] == [100, 104]
    older = "pf_own_start=501 pf_shell=60 pf_shell_start=400"
    assert run_on_proc(
        ["sh"], proc, f"pf_is_leader 100 {OTHER_OP} && echo yes || echo no", setup=older
    ) == ["no"]
    assert run_on_proc(["sh"], proc, f"pf_is_leader 100 {OP} && echo $pf_since", setup=older) == [
        "500"
    ]
    reused = "pf_own_start=400 pf_shell=60 pf_shell_start=399"
    assert run_on_proc(
        ["sh"], proc, f"pf_is_leader 100 {OTHER_OP} && echo yes || echo no", setup=reused
    ) == ["no"]


def test_operation_starts_with_its_oldest_marked_process(tmp_path: Path) -> None:
    proc = write_proc(tmp_path, MACHINE + OPERATION)
    for op, oldest in {OP: "500", OTHER_OP: "900", OP[:8]: "900", "": "900", "-": "900"}.items():
        call = f"pf_oldest_marked '{op}'; echo $pf_since"
        assert run_on_proc(["sh"], proc, call, setup="pf_own_start=900") == [oldest]
