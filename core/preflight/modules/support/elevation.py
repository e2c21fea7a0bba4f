"""Decide which tasks need an elevated process on Windows, so that a run can refuse them early."""

from __future__ import annotations

import os
import re
from collections.abc import Callable
from pathlib import PureWindowsPath
from typing import NamedTuple, cast

from preflight.interfaces.module import Args
from preflight.project.nested import as_dict, as_list

_USER_HIVE = re.compile(r"(?i)\s*(registry::)?(HKCU|HKEY_CURRENT_USER)\b")
_POLICY_KEY = re.compile(r"(?i)\\Software(\\Microsoft\\Windows\\CurrentVersion)?\\Policies(\\|$)")
_REQUIRES_ADMINISTRATOR = re.compile(r"(?im)^#Requires\s+-RunAsAdministrator")


class Elevation(NamedTuple):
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
        entries = as_list(packages) if isinstance(packages, list) else [packages]
        return any(as_dict(entry).get("scope") != scope for entry in entries)

    return Elevation(f"unless each `scope` is `{scope}`", applies)


def needs_elevation(module: str, args: Args) -> bool:
    """Return whether a task with these rendered params needs administrator rights."""
    match module:
        case "firewall_rule" | "package" | "reboot" | "service" | "user" | "windows_feature":
            return True
        case "authorized_key" | "automatic_logon" | "chocolatey_package":
            return True
        case "group" | "hostname" | "symlink":
            return True
        case "environment":
            return args.get("scope") != "user"
        case "registry":
            key = str(args.get("path"))
            return bool(args.get("user") or not _USER_HIVE.match(key) or _POLICY_KEY.search(key))
        case "scheduled_task":
            is_timed = args.get("trigger") in ("daily", "weekly", "once")
            return not is_timed or bool(args.get("run_as")) or args.get("run_level") == "highest"
        case "remove_appx_packages" | "winget_package":
            return _has_machine_scope(args.get("packages"))
        case "archive" | "directory" | "download" | "file" | "file_line" | "shortcut" | "sync":
            return _is_protected(args.get("dest") or args.get("destination") or args.get("path"))
        case "powershell":
            return bool(_REQUIRES_ADMINISTRATOR.search(str(args.get("script"))))
        case _:
            return False


def _has_machine_scope(packages: object) -> bool:
    match packages:
        case list():
            return any(map(_has_machine_scope, cast("list[object]", packages)))
        case {"scope": "user" | "current_user"}:
            return False
        case _:
            return True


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
