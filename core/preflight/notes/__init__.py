"""The tracking files, or *notes*, that preflight keeps on a target.

A controller's *record* is the event log of its own runs. Notes tell a controller what its record
cannot, for example in a fresh CI checkout or after a colleague's apply. There are six kinds:

- The *note*, or pending-work file, of a playbook is about handlers and rollouts. ``storage.py`` has
  its format, ``keeper.py`` reads and writes it by the rules in ``halts.py`` and ``restarts.py``,
  ``settings.py`` has their input, and ``answers.py`` has their output.
- The *change note*, or last-change file, of a playbook says who last changed the target, and from
  which commit: see ``changes.py``.
- The *journal* lists the applies that have changed the target: see ``journal.py``.
- The *folder note* says which checkouts have applied a folder's Git-ignored files: see
  ``folders.py``.
- A *path note* says which URL a file came from, or that a command has not finished making a path:
  see ``paths.py``.
- The *identity note* says which host of the inventory the machine is: see ``identity.py``.

The files of a machine's *lock* are in the same folders: see ``lock.py``.

The terms for rollouts:

- A *soak* is the time for which a changed target must stay healthy before the rollout continues.
- A target is *broken* if a rollout found it healthy and left it failing. It is *unproven* while it
  still has to pass a soak.
- A rollout that stops early opens a *halt* at each target that it leaves broken or in its soak.
  Every target that answered gets an *entry* (a ``Halt``) for it in its note. The entry's *suspects*
  are the tasks that changed the broken target.
- A halt is *closed* once the broken target has passed a soak, or the others have *gone on* in a
  rollout that excluded it.

Controllers with different releases share these files. Stored names and meanings must not change,
and an older release drops the fields that it does not know when it rewrites a note.
"""
