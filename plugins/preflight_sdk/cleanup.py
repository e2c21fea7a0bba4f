"""Tell a cancelled handler's clean-up from its work, which must not reach the target.

Clean-up is code that runs while Cancelled is being handled, or in a ``finally`` block. Python has
no record of a ``finally`` block that was entered without an exception, as after
``if ctx.wait(5): return``, so that case is looked up in the callers' source.
"""

from __future__ import annotations

import sys

from preflight_sdk.errors import Cancelled


def is_cleaning_up() -> bool:
    """Return whether the plugin code that called the SDK on this thread is clean-up."""
    return _handles_cancel() or _called_from_finally()


def _handles_cancel() -> bool:
    exc = sys.exception()
    while exc is not None and not isinstance(exc, Cancelled):
        exc = exc.__context__
    return exc is not None


def _called_from_finally() -> bool:
    from traceback import walk_stack

    has_left_sdk = False
    for frame, line in walk_stack(sys._getframe()):  # pyright: ignore[reportPrivateUsage]
        if not str(frame.f_globals.get("__name__")).startswith("preflight_sdk."):
            has_left_sdk = True
            if _is_in_finally(frame.f_code.co_filename, line):
                return True
        elif has_left_sdk:  # this is where the SDK called the handler
            break
    return False


def _is_in_finally(filename: str, line: int) -> bool:
    import ast

    try:
        with open(filename, "rb") as file:
            tree = ast.parse(file.read())
    except (OSError, SyntaxError, ValueError):  # a packed plugin has no source
        return False
    return any(
        statement.lineno <= line <= (statement.end_lineno or statement.lineno)
        for node in ast.walk(tree)
        if isinstance(node, ast.Try | ast.TryStar)
        for statement in node.finalbody
    )
