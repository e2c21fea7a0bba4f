"""Keep secrets out of diffs, including those that masking does not know.

A task may have written a secret whose value this controller has never seen, or has no key for.
A file's content is therefore hidden if the file is private. Other free text, such as a cron job,
has no mode to go by: its old value is hidden in any project that has or had secrets.
"""

from __future__ import annotations

from preflight.events import Change
from preflight.events.masking.credentials import has_credential
from preflight.interfaces.module import TaskContext

_HIDDEN = "({} content hidden; set show_diff: true to see it)"
_OLD_VALUE = "(old value hidden)"


def is_private_mode(mode: int | None) -> bool:
    """Return whether a POSIX mode denies reading to other users."""
    return mode is not None and not mode & 0o004


def redact_content(
    change: Change, ctx: TaskContext, *, private: bool, show_diff: bool | None
) -> Change:
    """Replace sensitive content with placeholders; ``show_diff`` overrides the decision."""
    if show_diff is None:
        text = f"{change.before or ''}\n{change.after or ''}"
        has_secret = ctx.used_secrets or ctx.mask(text) != text or has_credential(text)
        show_diff = not (private or has_secret)
    if show_diff:
        return change
    before = None if change.before is None else _HIDDEN.format("old")
    return Change(path=change.path, before=before, after=_HIDDEN.format("new"))


def redact_old_text(change: Change, ctx: TaskContext) -> Change:
    """Hide free text that is replaced or removed, if it may have been written from a secret."""
    if change.before and (ctx.run_has_secrets or has_credential(change.before)):
        return Change(path=change.path, before=_OLD_VALUE, after=change.after)
    return change
