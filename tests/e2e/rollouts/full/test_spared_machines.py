"""The expensive tests of ``../test_spared_machines.py``."""

import shutil
import signal
import time

import msgspec
from msgspec.structs import replace

from preflight.notes.storage import Soak, decode_note
from tests.e2e.rollouts.test_spared_machines import site as site
from tests.support.command import RunningCommand
from tests.support.site import sh


def test_after_a_halt_only_a_check_with_unchanged_values_blames_a_spared_machine(site):
    site.write("black-c", "")
    site.show("typo")
    site.apply(code=1)
    expected = ["unhealthy", "unknown", "unhealthy"]
    assert site.verdicts() == expected
    assert site.watched() == expected
    assert site.watched() == expected  # a pass does not make the new values trusted
    assert site.verdicts() == expected


def test_an_edited_check_counts_on_a_machine_that_has_every_change(site):
    site.write("b", "edited by hand")
    site.show("home", [{"name": "Rooms", **sh("test {{ item }} = 1"), "for_each": [1, 2]}])
    assert site.watched() == site.verdicts() == ["unhealthy", "unknown", "unhealthy"]
    site.write("c", "edited by hand")  # the check has been found to suit c
    assert site.watched() == ["unhealthy", "unknown", "unhealthy"]


def test_a_colleagues_soak_hides_drift_only_for_its_planned_time(site):
    site.show("new")
    with RunningCommand(site.folder, ["apply", "site.yml", "--soak", "1h"], events=True) as apply:
        apply.wait_for("wave_changed", state="soaking")
        apply.send(signal.SIGKILL)
        apply.finish()
    shutil.rmtree(site.folder / ".preflight")
    assert site.watched(code=0) == ["ok", "busy", "busy"]

    notes = {file: decode_note(file.read_text()) for file in site.folder.rglob("notes/*.json")}
    ((file, note),) = [(file, note) for file, note in notes.items() if note.soak]
    assert note.soak.seconds == 3600
    for start in (time.time() - 3601, time.time() + 86400):  # it is over, or the clock was wrong
        file.write_bytes(msgspec.json.encode(replace(note, soak=Soak(start, 3600))))
        assert site.watched(code=4) == ["ok", "drift", "drift"]


def test_a_soak_that_has_failed_hides_no_drift(site):
    site.show("new")
    with RunningCommand(site.folder, ["apply", "site.yml", "--soak", "20s"], events=True) as apply:
        apply.wait_for("wave_changed", state="soaking")
        site.write("black-a", "")
        assert apply.finish() == 1
    assert site.watched() == ["unhealthy", "drift", "drift"]
