"""Keep secrets out of diffs, including those that masking does not know.

A task may have written a secret whose value this controller has never seen, or has no key for.
A file's content is therefore hidden if the file is private. Other free text, such as a cron job,
has no mode to go by: its old value is hidden in any project that has or had secrets.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator

from msgspec import UNSET

from preflight.events import Change
from preflight.events.masking import MASK, Secrets
from preflight.events.masking.credentials import has_credential
from preflight.events.masking.names import HIDDEN_IN_COMMAND_LINE, is_sensitive_name
from preflight.interfaces.module import Args, TaskContext
from preflight.parsing.nested import as_dict, texts_in
from preflight.warnings import NamedWarning, Warn

_CONTENT_PARAMS = ("content", "line", "block", "replace", "values")
KEY_ATTRIBUTE = "key "
"""Begins the attribute of a change that has the old and the new value of one key in a file."""


def is_private_mode(mode: int | None) -> bool:
    """Return whether a POSIX mode denies reading to other users."""
    return mode is not None and not mode & 0o004


def redact_content(
    change: Change, ctx: TaskContext, *, private: bool, show_diff: bool | None
) -> Change:
    """Replace sensitive content with placeholders; ``show_diff`` overrides the decision."""
    return change if may_show(change, ctx, private=private, show_diff=show_diff) else hidden(change)


def may_show(change: Change, ctx: TaskContext, *, private: bool, show_diff: bool | None) -> bool:
    if show_diff is not None:
        return show_diff
    text = f"{change.before or ''}\n{change.after or ''}"
    is_private = private or bool(ctx.used_secrets) or _is_credential_key(change)
    return not (is_private or is_sensitive(text, ctx))


def _is_credential_key(change: Change) -> bool:
    """Return whether a name in a changed key's path, or in its value, suggests a credential."""
    _, is_key, path = (change.attribute or "").partition(KEY_ATTRIBUTE)
    if not is_key:
        return False
    value, names = change.before or change.after, re.split(r'[."]', path)
    # A list, a map or a connection string may have a password that the task does not mention.
    inner_names = re.findall(r'(?<![\w-])([\w-]++)"?\s*+[=:,]', change.before or "")
    if any(map(HIDDEN_IN_COMMAND_LINE.search, inner_names)):
        return True
    return any(is_sensitive_name(name) or has_credential(f"{name}={value}") for name in names)


def without_hidden_content(args: Args, public_content: Callable[[Args], Args] | None) -> Args:
    """Mask the params with a file's content, if the task's own params hide it in the diff."""
    is_private = public_content is not None and not public_content(args)
    if not is_private and args.get("show_diff") is not False:
        return args
    return {**args, **{name: MASK for name in _CONTENT_PARAMS if args.get(name)}}


def has_private_text(params: Args, public_content: Callable[[Args], Args] | None) -> bool:
    """Return whether unrendered params spell out anything that a diff would hide."""
    shown = without_hidden_content(params, public_content)
    withheld = [value for name, value in params.items() if shown[name] is not value]
    if any(_spelled_out(str(value)).strip() for value in withheld):
        return True
    texts = [*map(_spelled_out, texts_in(params)), *_settings_in(params.get("values"))]
    return any(map(has_credential, texts))


def _settings_in(values: object) -> Iterator[str]:
    """Yield each entry of a nested map as ``key=value``, since only its key may mark a password."""
    for key, value in as_dict(values).items():
        yield from _settings_in(value) if as_dict(value) else [f"{key}={_spelled_out(str(value))}"]


def _spelled_out(text: str) -> str:
    """Leave out what only refers to a variable or a secret."""
    return re.sub(r"\{\{[^{}]*\}\}|\Asecret:[\w.-]+\Z", "\n", text)


def is_sensitive(text: str, ctx: TaskContext) -> bool:
    """Return whether text has a known secret, or something that looks like one."""
    return ctx.mask(text) != text or has_credential(text)


def hidden(change: Change, *, can_show: bool = True) -> Change:
    """Replace both sides with placeholders. ``can_show`` means that the task takes show_diff."""
    hint = "; set show_diff: true to see it" if can_show else ""
    return Change(
        path=change.path,
        before=None if change.before is None else f"(old content hidden{hint})",
        after=None if change.after is None else f"(new content hidden{hint})",
        attribute=change.attribute,
        before_kind=UNSET if change.before is None else "hidden",
        after_kind=UNSET if change.after is None else "hidden",
    )


def without_hint(change: Change) -> Change:
    """Drop the advice about show_diff, which no built-in action takes."""
    return hidden(change, can_show=False) if change == hidden(change) else change


def has_secret(data: bytes, ctx: TaskContext) -> bool:
    """Return whether content has one of the task's secrets, as it is or encoded.

    A secret that only selects the content does not count.
    """
    if not ctx.used_secrets:
        return False
    for value in filter(None, map(ctx.find_secret, list(ctx.used_secrets))):
        if (value if isinstance(value, bytes) else value.encode(errors="replace")) in data:
            return True
    text = data.replace(b"\0", b"").decode(errors="replace")  # it may be UTF-16
    return ctx.holds_secret(text)


def contains_secret(text: str, secret: str | bytes | None) -> bool:
    """Return whether a text has one particular secret, as it is or encoded."""
    value = secret.decode(errors="replace") if isinstance(secret, bytes) else secret or ""
    return bool(value.strip()) and (value.strip() in text or Secrets([value]).mask(text) != text)


def readable_secret_warning(path: str, *, windows: bool, takes_mode: bool = True) -> NamedWarning:
    """Return the warning with its fix. Only a plugin's task may lack the param ``mode``."""
    problem = f"{path} is to hold a secret, but every account can read it"
    if windows:
        return Warn.READABLE_SECRET.saying(f"{problem}: set access and only_access on its folder")
    fix = "set mode: '0600' and the owner that reads it"
    if not takes_mode:
        fix = "in the plugin, call put_file with mode='0600'"
    return Warn.READABLE_SECRET.saying(f"{problem}: {fix}, or another explicit mode")


def redact_old_text(change: Change, ctx: TaskContext) -> Change:
    """Hide free text that is replaced or removed, if it may have been written from a secret."""
    if change.before and (ctx.run.has_secrets or has_credential(change.before)):
        return change.with_old_value_hidden()
    return change
