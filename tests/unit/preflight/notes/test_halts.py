"""Which run a target's note blames when its health checks fail again."""

from msgspec.structs import replace

from preflight.notes import halts
from preflight.notes.settings import NoteSettings
from preflight.notes.storage import Note, Origin

GOOD, BAD, LATER = (
    NoteSettings(run_id=name, started_at=f"2027-01-0{day}T12:00:00Z", origin=Origin(user=user))
    for day, name, user in [(1, "good", "anna"), (2, "bad", "ben"), (3, "later", "cleo")]
)


def recovered():
    """The bad run has broken the target, which looks healthy again after a restart."""
    note = Note(runs=(GOOD.run, BAD.run))
    note = halts.broken(BAD, note, note)
    return halts.healthy(LATER, note, note, in_rollout=False)


def blamed(note):
    return note.broken_by, note.broken_at, note.broken_origin.user


def test_a_repeated_soak_blames_the_run_that_made_the_change():
    found = recovered()
    assert blamed(halts.broken(LATER, found, found)) == ("bad", BAD.started_at, "ben")


def test_a_run_that_made_a_change_of_its_own_is_blamed():
    found = recovered()
    changed = replace(found, runs=(*found.runs, LATER.run))
    assert blamed(halts.broken(LATER, found, changed)) == ("later", LATER.started_at, "cleo")
