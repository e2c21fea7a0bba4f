"""Word the commit and the user of an apply."""

from __future__ import annotations

from datetime import datetime

from preflight.events import LastChange

_SHORT_HASH = 7


def short_commit(commit: str, *, has_edits: bool) -> str:
    """Return a commit for a table. A plus sign stands for uncommitted edits."""
    return commit[:_SHORT_HASH] + ("+" if commit and has_edits else "")


def describe_last_change(change: LastChange) -> str:
    """Return a target's last change as one unsanitized line."""
    text = f"last changed {datetime.fromisoformat(change.at).astimezone():%Y-%m-%d %H:%M}"
    if change.user:
        text += f" by {change.user}"
    text += f", with {change.playbook}"
    if change.commit:
        text += f" at commit {change.commit[:_SHORT_HASH]}"
    return f"{text} and uncommitted edits" if change.has_edits else text
