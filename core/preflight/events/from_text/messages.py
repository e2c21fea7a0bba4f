"""Read what a task did or would do from its text."""

from __future__ import annotations

import re

from msgspec.structs import replace

from preflight.events.types import NO_FACTS, AnyEvent, ItemFinished, MessageFacts, TaskFinished

_WAITS = "cannot be checked until earlier changes are applied"
_AFTER_COMMAND = re.compile(
    r": (?:(?!: ).)* is not there|: an earlier attempt did not finish| \(with errors\)$"
    r"|; check ignores changed_when: |, and likewise for \d+ more$|, for each of "
)
_UNQUOTED = re.compile(r"the script|a script of \d+ lines")
_EARLIER_WORDING = {
    "go back on purpose with --": "roll back on purpose with --",
    "--timeout on a slow link": "--timeout on a slow connection",
}
"""How records up to release 0.15.0 word some advice, and how it is worded now."""

COMMAND_MODULES = ("shell", "powershell")
"""The modules that run a user's command. A record has only the name of a task's module."""
SERVICE_MODULE = "service"


def fill(event: AnyEvent) -> AnyEvent:
    if not isinstance(event, TaskFinished | ItemFinished):
        return event
    if is_waiting(event.error):
        event = replace(event, error_so_far=event.error.partition(f"{_WAITS}: ")[2])
    if isinstance(event, TaskFinished) and event.outlook and event.outlook.intent:
        facts = facts_of(f"would {event.outlook.intent}")
        event = replace(event, outlook=replace(event.outlook, intent_facts=facts))
    return replace(event, message_facts=_facts_of_result(event))


def is_waiting(error: str) -> bool:
    """Return whether an error says that its task only waits for earlier changes."""
    return _WAITS in error


def facts_of(message: str) -> MessageFacts:
    """Read the message of an older release, of a plugin or of a script."""
    is_cut = "…" in message
    if message.startswith("would run "):
        command = _command(message.removeprefix("would run "))
        return MessageFacts(outcome="would_run", command=command, is_cut=is_cut)
    if message.startswith("ran "):
        command = _command(message.removeprefix("ran "))
        return MessageFacts(outcome="ran", command=command, is_cut=is_cut)
    if (guard := message.removesuffix(" finds nothing to do")) != message:
        return MessageFacts(outcome="nothing_to_do", command=guard, is_cut=is_cut)
    return MessageFacts(is_cut=True) if is_cut else NO_FACTS


def with_current_advice(message: str) -> str:
    """Return a message with its advice in today's words."""
    for earlier, current in _EARLIER_WORDING.items():
        message = message.replace(earlier, current)
    return message


def restart_in_format_1(event: TaskFinished | ItemFinished, mode: str) -> bool | None:
    """Derive ``needs_restart`` from the messages of the releases that did not record it."""
    notes = ("a restart is required to complete the change", "it takes a restart to be complete")
    if isinstance(event, TaskFinished) and event.module in COMMAND_MODULES:
        return None  # the message is the command's output
    if any(note in event.message for note in notes):
        return True
    inconclusive = event.message.startswith(
        ("cannot determine", "can't tell", "would reboot: always")
    )
    if isinstance(event, ItemFinished) or event.module != "reboot" or inconclusive:
        return None
    return {"ok": False, "changed": mode == "check"}.get(event.status)


def _facts_of_result(event: TaskFinished | ItemFinished) -> MessageFacts:
    message = event.message
    if event.status == "skipped" and message.endswith(" before it"):
        was_cancelled = message.endswith("cancelled before it")
        return MessageFacts(stopped_by="cancel" if was_cancelled else "failure")
    if packages := message.partition("recommended, but left out: ")[2]:
        return MessageFacts(left_out=packages)
    return facts_of(message)


def _command(text: str) -> str:
    command = _AFTER_COMMAND.split(text, maxsplit=1)[0]
    return "" if _UNQUOTED.fullmatch(command) else command
