"""The note that a target keeps for controllers without a record, such as a fresh CI checkout.

``storage.py`` has the file and its format, and ``keeper.py`` the rules for reading and writing it.
``answers.py`` has what it tells the rest of a run.
"""
