"""Decide whether a write would show a secret, or a private file, to every account."""

from __future__ import annotations

from preflight.interfaces.module import TaskContext
from preflight.module_support.by_runtime import is_windows
from preflight.module_support.paths.inspection import parse_path, path_script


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
    return ctx.mask(text) != text


async def is_in_private_folder(path: str, ctx: TaskContext) -> bool:
    """Ask a POSIX target whether other accounts cannot enter a folder above ``path``."""
    if is_windows(ctx):
        return False
    script = path_script(path, ctx, stat=False, private_folder=True)
    return parse_path(path, await ctx.exec(script, short=True)).in_private_folder
