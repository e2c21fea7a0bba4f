"""Turn the result of one Ansible task into text for the operator, and into changes."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any, cast

from preflight_sdk import Change

Result = dict[str, Any]

_MAX_LINES = 12
_HIDDEN = "no_log hides the cause: remove no_log from the task to see it"
# Messages that only say that something else has the cause.
_VAGUE = (
    "non-zero return code",
    "MODULE FAILURE",
    "The command exited with a non-zero return code",
)
_PREFIXES = ("Task failed: ", "Module failed: ", "Action failed: ")


def parts_of(result: Result) -> list[Result]:
    """Return the results of a loop's items, or else the result itself."""
    return result.get("items") or [result]


def label_of(item: Result) -> str:
    """Return what Ansible calls an item of a loop."""
    return "(hidden by no_log)" if "censored" in item else _as_text(item.get("label"))


def cause_of(result: Result) -> str:
    """Return the cause of a failure in the first line, and details in the others."""
    if "censored" in result:
        return _HIDDEN
    if failed := [item for item in result.get("items", ()) if item.get("failed")]:
        first, *others = (f"item {label_of(item)}: {cause_of(item)}" for item in failed)
        return "\n".join([first, *(cause.splitlines()[0] for cause in others[:_MAX_LINES])])
    if modules := result.get("failed_modules"):  # of gather_facts
        return cause_of(next(iter(modules.values())))
    message = _as_text(result.get("msg") or result.get("reason") or result.get("message") or "")
    for prefix in _PREFIXES:
        message = message.removeprefix(prefix)
    streams = (result.get(name) for name in ("stderr", "module_stderr", "stdout", "module_stdout"))
    printed = _as_text(next(filter(None, streams), "")).strip().splitlines()[-_MAX_LINES:]
    if result.get("failed_when_result") is True and not result.get("rc"):
        message = "its failed_when is true"
    elif "rc" in result and (not message or message.startswith(_VAGUE)):
        message = f"exit code {result['rc']}"
        if printed:
            message = f"{printed.pop().strip()} ({message})"
    elif result.get("assertion"):
        message = f"{message} ({result['assertion']} is false)"
    elif not message and "attempts" in result:
        message = f"its until is still false after {result['attempts']} attempts"
    elif (root_cause := result.get("root_cause", "")) not in message:
        message = f"{message.rstrip('.')}: {root_cause}" if message else root_cause
    lines = message.strip().splitlines() or ["Ansible gives no cause"]
    return "\n".join([*lines[:_MAX_LINES], *(line for line in printed if line not in message)])


def printed_by(result: Result) -> Iterator[str]:
    """Yield what a ``debug`` task prints."""
    for part in parts_of(result):
        if "censored" in part or part.get("skipped"):
            continue
        if "msg" in part:
            yield _as_text(part["msg"])
            continue
        loop_members = ("label", "ansible_loop_var", part.get("ansible_loop_var"))
        for name, value in part.items():
            if name not in ("changed", "failed", "skipped", "warnings", *loop_members):
                yield f"{name}: {_as_text(value)}"


def changes_of(task: str, result: Result) -> Iterator[Change]:
    """Yield the diffs of a task that Ansible would change, or else a change without content."""
    for part in parts_of(result):
        if not part.get("changed"):
            continue
        reported: object = part.get("diff") or []
        diffs = cast("list[Result]", reported if isinstance(reported, list) else [reported])
        # Only the old side's header is a path on the target. The other may be a temporary file.
        header = next((diff["before_header"] for diff in diffs if "before_header" in diff), "")
        subject = part.get("dest") or part.get("path") or header or part.get("label")
        name = f"{task}: {subject}" if subject else task
        has_diff = False
        for diff in diffs:
            before, after = (
                _side(diff.get("before")),
                _side(diff.get("after") or diff.get("prepared")),
            )
            if before != after:
                has_diff = True
                yield Change(name, before, after or "")  # None would count as a deletion
        if not has_diff:
            yield Change(name, "", "")


def _side(content: object) -> str | None:
    if isinstance(content, dict):
        members = cast("Result", content)
        return "".join(f"{name}: {_as_text(members[name])}\n" for name in sorted(members)) or None
    return _as_text(content) if content else None


def _as_text(value: object) -> str:
    return value if isinstance(value, str) else json.dumps(value, ensure_ascii=False)
