"""The notes that a target keeps for controllers without a record, such as a fresh CI checkout.

A target has two notes for each playbook:

- The *note* is about handlers and rollouts. ``storage.py`` has its format, ``keeper.py`` reads and
  writes it by the rules in ``halts.py`` and ``restarts.py``, and ``answers.py`` has what it tells.
- The *change note* says who last changed the target, and from which commit: see ``changes.py``.
"""
