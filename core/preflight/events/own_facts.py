"""Which fields of an event hold our own facts, and so are never masked.

Programs compare and parse these names, times and IDs. If the password ``kiosk`` or the PIN ``2027``
were masked in them, a halt would lose its machine and an apply its date. A field that is not listed
counts as free text. List none that can hold a rendered param or the output of a command.
"""

from __future__ import annotations

from functools import cache
from typing import Literal, get_origin

import msgspec

from preflight.events import types

_IN_EVERY_TYPE = frozenset(
    {"ts", "run_id", "commit", "target", "targets", "task", "key", "code", "status", "verdict"}
)
_BY_TYPE: dict[type[msgspec.Struct], tuple[str, ...]] = {
    types.Basis: ("login", "variables", "sources"),
    types.CancelFinished: ("path",),
    types.CancelRequested: ("path",),
    types.CheckOutcome: ("digest",),
    types.HaltNotice: ("broke", "flags"),
    types.HealthChecked: ("changed_by",),
    types.LastChange: ("at", "playbook"),
    types.NewerCommit: ("playbook",),
    types.NotedHalts: ("broken_at", "passed_at"),
    types.Outlook: ("waits_for", "builds_on", "needs"),
    types.PlannedTask: ("on_change",),
    types.PlannedWave: ("name", "passed"),
    types.RolloutChanged: ("waits_for", "advice"),
    types.RolloutPlanned: ("in_order", "offline"),
    types.RunStarted: ("path", "retry_of", "halted_at", "plugin_digests"),
    types.TargetBusy: ("playbook", "run", "since"),
    types.TargetFinished: ("health_digest",),
    types.TargetReady: ("mac",),
    types.TargetStarted: ("groups",),
    types.TaskFinished: (
        *("difference", "given", "found", "files_read"),
        *("secrets", "lost_commands"),
    ),
    types.TaskStarted: ("claims",),
    types.WaveChanged: ("name",),
}


@cache
def free_text_fields(kind: type[msgspec.Struct]) -> tuple[str, ...]:
    """Return the names of the fields to mask."""
    own_facts = _IN_EVERY_TYPE.union(_BY_TYPE.get(kind, ()))
    return tuple(
        field.name
        for field in msgspec.structs.fields(kind)
        if get_origin(field.type) is not Literal
        and field.type not in (int, float, bool, types.SideKind)
        and field.name not in own_facts
    )
