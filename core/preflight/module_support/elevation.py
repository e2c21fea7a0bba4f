"""Decide which tasks need an elevated process on Windows, so that a run can refuse them early."""

from __future__ import annotations

import os
from collections.abc import Callable
from pathlib import PureWindowsPath

import msgspec

from preflight.interfaces.module import Args
from preflight.parsing.nested import as_dict, as_list


class Elevation(msgspec.Struct, frozen=True):
    """The tasks of a module that need administrator rights.

    ``applies`` takes a task's params, which may be invalid. ``when`` says the same for the manual.
    """

    when: str
    applies: Callable[[Args], bool]


ALWAYS = Elevation("always", lambda _: True)


def in_protected_folder(param: str) -> Elevation:
    """Return the rule for a module that writes to the path in ``param``."""
    return Elevation(
        "in Program Files, the Windows folder (except `Temp`), the shared Start menu "
        "or the public desktop",
        lambda args: _is_protected(args.get(param)),
    )


def unless_all_scopes_are(scope: str) -> Elevation:
    """Return the rule for a module whose ``packages`` each have a ``scope``."""

    def applies(args: Args) -> bool:
        packages = args.get("packages")
        entries = [packages] if isinstance(packages, str) else as_list(packages)
        return any(as_dict(entry).get("scope") != scope for entry in entries)

    return Elevation(f"unless each `scope` is `{scope}`", applies)


def _is_protected(path: object) -> bool:
    """Return whether a path is in a folder that by default only administrators can write to."""

    def is_in(variable: str, *subfolders: str) -> bool:
        root = os.environ.get(variable, "")
        folder = PureWindowsPath(root, *subfolders)
        return bool(root) and PureWindowsPath(str(path)).is_relative_to(folder)

    return (
        is_in("PROGRAMFILES")
        or is_in("PROGRAMFILES(X86)")
        or (is_in("SYSTEMROOT") and not is_in("SYSTEMROOT", "Temp"))
        or is_in("PROGRAMDATA", "Microsoft", "Windows", "Start Menu")
        or is_in("PUBLIC", "Desktop")
    )
