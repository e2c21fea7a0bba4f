"""Which rollout is offered after a halt, and how several machines' notices read together."""

import pytest

from preflight.events import Counts, Diagnostic, HaltNotice, LastChange, TargetFinished
from preflight.project.rollout import RolloutOptions
from preflight_tui.views.rollout.halts import OpenHalts, halt_lines, noted_rollout


def notice(kind="held", **fields):
    return HaltNotice(kind=kind, broke="a", **fields)


@pytest.mark.parametrize(
    ("halts", "expected"),
    [
        ([notice()], None),
        ([notice(flags=[])], RolloutOptions()),
        ([notice(flags=["--max-failed", "10%"]), notice()], RolloutOptions(max_failed="10%")),
        ([notice(flags=[]), notice(flags=["--soak", "2m"])], RolloutOptions(soak="2m")),
        ([notice(flags=["--soak", "2m"]), notice("broken", flags=[])], RolloutOptions(soak="2m")),
    ],
)
def test_the_latest_halt_with_known_flags_decides(halts, expected):
    assert noted_rollout(halts) == expected


def test_without_noted_flags_the_record_counts_and_else_one_machine_goes_first():
    halts, recorded = OpenHalts(), RolloutOptions(waves="2", soak="1m")
    assert halts.rollout(recorded) == RolloutOptions()
    halts(Diagnostic(level="warning", code="rollout_stopped", summary=""))
    assert halts.rollout(recorded) == recorded
    assert halts.rollout(RolloutOptions()) == RolloutOptions(waves="1,rest")


def test_one_halt_is_one_line_with_the_tasks_of_all_machines():
    applied = LastChange(user="anna", commit="3f2a91c0ffee", has_edits=True)
    halts = [
        notice(kind, tasks={name: name}, applied=applied)
        for kind, name in [("broken", "Font"), ("held", "Page"), ("held", "Player")]
    ]
    assert halt_lines(halts) == [
        "a halt is open at a, where a rollout with Page, Player stopped "
        "(applied by anna, commit 3f2a91c+edits)"
    ]


def test_a_targets_note_cannot_control_the_terminal():
    (line,) = halt_lines([notice(applied=LastChange(user="\x1b[2J\nanna"))])
    assert line.isprintable()


@pytest.mark.parametrize("met", [notice("edited"), notice("broken", is_open=False)])
def test_neither_an_old_records_edit_nor_a_failure_in_the_last_wave_is_an_open_halt(met):
    halts = OpenHalts()
    halts(TargetFinished(target="a", status="ok", counts=Counts(), halts=[met]))
    assert (halts.lines(), halts.stopped_at) == ([], [])
