"""Word the engine's advice about flags in the console's own way.

A record is the same whoever reads it, so its messages are worded for the command line. The console
has no flags to offer. For each :class:`Advice` it names its own way, or else drops the advice. A
whole command, such as ``preflight secret encrypt``, stays: it is a job for the shell.

Advice is found by the template that it was made from, so a flag in the user's command or in its
output stays as it is. When you reword a template, add its old words to
``events/from_text/messages.py``.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from functools import cache
from typing import TypeVar, cast

import msgspec
from msgspec.structs import replace

from preflight.advice import Advice
from preflight.errors import ErrorParts

_Struct = TypeVar("_Struct", bound=msgspec.Struct)

_IGNORING = "set '{warning}: ignore' under warnings in preflight.yml until that is done"
_NAMING = "name {name} among the variables on the Playbooks tab"
_WAYS = {
    Advice.APPLY_IGNORING: "an apply that ignores the warning {warning}",
    Advice.ASK_SUDO_PASSWORD: ", or type it when a run asks",
    Advice.GO_BACK: f"to roll back on purpose, {_IGNORING}",
    Advice.IGNORE_WARNING: _IGNORING,
    Advice.LEAVE_OUT_OF_APPLY: "mark only the other machines on the home screen, and apply again",
    Advice.LEAVE_OUT_OF_REVIEW: "mark only the other machines on the home screen, and review again",
    Advice.PASS_SECRET: _NAMING,
    Advice.PASS_VARIABLE: "or set it on the Playbooks tab",
    Advice.REVIEW_AGAIN: "review it again",
    Advice.REVIEW_HERE: ": review it again",
    Advice.SEND_AGAIN: "try again",
    Advice.SEND_WHEN_WRITTEN: "try again when it is completely written",
    Advice.TYPE_SECRET: _NAMING,
    Advice.WAIT_FOR_RUN: "; start again after it",
    Advice.WITHOUT_WAVES: "without waves, an apply changes all targets at once",
}
_FLAG = re.compile(r" -(?:-[a-z]|[te] )")
_FLAG_IN_RECORD = re.compile(_FLAG.pattern.encode())
_TEXT_FIELDS = (
    "message",
    "error",
    "error_so_far",
    "reason",
    "summary",
    "detail",
    "cause",
    "ending",
)
_LIST_FIELDS = ("violations", "checks")


def for_console(text: str) -> str:
    """Return a message, or a command's output, without advice that only suits the command line."""
    if _FLAG.search(text):
        from preflight.events.from_text.messages import with_current_advice  # slow to import

        text = with_current_advice(text)
        for advice in Advice:
            text = _with_own_way(text, advice)
    return text


def _with_own_way(text: str, advice: Advice) -> str:
    way = _WAYS.get(advice, "")
    return _pattern(advice).sub(lambda found: way.format_map(found.groupdict()), text)


@cache
def _pattern(advice: Advice) -> re.Pattern[str]:
    """Match a template with any values. One at the very end is a word, without punctuation."""
    pattern = re.sub(r"\\\{(\w+)\\\}$", r"(?P<\1>\\S*\\w)", re.escape(advice))
    return re.compile(re.sub(r"\\\{(\w+)\\\}", r"(?P<\1>.+?)", pattern))


def event_for_console(event: _Struct, line: bytes) -> _Struct:
    """Reword the messages of an event. Its ``line`` in the record shows quickly if it has any."""
    return _reworded(event) if _FLAG_IN_RECORD.search(line) else event


def _reworded(struct: _Struct) -> _Struct:
    changes: dict[str, object] = {}
    for name in struct.__struct_fields__:
        value = getattr(struct, name)
        if name in _TEXT_FIELDS and isinstance(value, str):
            changes[name] = for_console(value)
        elif isinstance(value, ErrorParts):
            changes[name] = _reworded(value)
        elif name in _LIST_FIELDS:
            changes[name] = [_reworded(each) for each in cast("Sequence[msgspec.Struct]", value)]
    return replace(struct, **changes)
