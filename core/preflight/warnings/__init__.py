"""Warnings: their names, the value that carries one, and what the user has decided about each.

A warning is made as ``Warn.NAME.saying(text)``, and then takes one of two routes:

- Found before a run, it is returned in a list. :meth:`WarningPolicy.sift` drops what the user
  ignores, merges what holds for several tasks, and raises those that are errors.
- Found during a run, it becomes an event, to which :mod:`preflight.events.warning_gate` applies
  the same policy.
"""

from preflight.warnings.catalogue import MERGED, RETIRED, Warn, script_warning, with_successors
from preflight.warnings.names import NamedWarning, named_text
from preflight.warnings.policy import Level, WarningPolicy

__all__ = [
    "MERGED",
    "RETIRED",
    "Level",
    "NamedWarning",
    "Warn",
    "WarningPolicy",
    "named_text",
    "script_warning",
    "with_successors",
]
