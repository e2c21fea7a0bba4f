"""A check recorded before notices existed still shows its open halts."""

import pytest

from preflight.events import Counts, NotedHalts, RunStarted, TargetFinished
from preflight_tui.views.rollout.halts import OpenHalts

BROKEN = NotedHalts(broken_at={"a": "2"})


@pytest.mark.parametrize(
    ("version", "recorded", "notes", "expected"),
    [
        ("0.8.0", ["a", "b"], {}, ["b", "a"]),
        ("0.8.0", ["a"], {"a": NotedHalts(has_later_apply=True)}, []),
        ("0.8.0", [], {"a": BROKEN}, ["a"]),
        ("0.8.0", [], {"b": BROKEN}, ["a"]),
        ("0.8.0", [], {"a": None, "b": BROKEN}, []),
        ("0.8.0", [], {"a": BROKEN, "b": NotedHalts(passed_at="3")}, []),
        ("0.9.0", ["a"], {"a": BROKEN}, []),
        ("0.10.0", ["a"], {"a": BROKEN}, []),
    ],
)
def test_only_old_records_are_read_by_their_times(version, recorded, notes, expected):
    halts, names = OpenHalts(), ["b", "a"]
    halts(
        RunStarted(
            mode="check",
            playbook="site",
            path="site.yml",
            targets=names,
            version=version,
            halted_at=recorded,
        )
    )
    for name in names:
        status = "ok" if name in notes else "unreachable"
        halts(
            TargetFinished(target=name, status=status, counts=Counts(), noted_halts=notes.get(name))
        )
    assert halts.stopped_at == expected
