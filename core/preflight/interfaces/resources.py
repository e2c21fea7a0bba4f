"""Identify the resources, such as files and services, that a task reads or changes."""

from __future__ import annotations

import posixpath
import unicodedata

Resource = tuple[str, ...]
"""A kind followed by a hierarchical name, such as ``("service", "cron")``.

A resource contains those that it is a prefix of, like a directory and a file inside it.
"""

COMMAND = "command"
"""The kind of resource for a command's guard. It orders loop items, but is never locked."""

REBOOT_SUBJECT = "boot id"
"""The subject of the change that a task reports if it reboots the target."""

SSHD_SERVICES = frozenset(
    ("service", f"{name}.{kind}") for name in ("ssh", "sshd") for kind in ("service", "socket")
)
"""The resources of the systemd units that run the SSH server."""


def normal_path(path: str, *, windows: bool = False) -> str:
    """Return one spelling of a path. An absolute Windows path is recognised as such."""
    if windows or path[1:2] == ":" or path.startswith("\\\\"):
        path = path.replace("\\", "/").lower()
    return posixpath.normpath(path)


def path_resource(path: str, *, windows: bool = False) -> Resource:
    """Return the resource for a file or directory."""
    return ("path", *filter(None, normal_path(path, windows=windows).split("/")))


def path_of(resource: Resource) -> str:
    """Return the absolute POSIX path of a file's resource, or "" for any other resource."""
    return "/" + "/".join(resource[1:]) if resource[:1] == path_resource("/") else ""


def name_resource(name: str) -> Resource:
    """Return the resource for a file name in whichever folder, so that no link can disguise it.

    The names that macOS or FAT treat as equal are one resource.
    """
    return ("name", unicodedata.normalize("NFKD", name).casefold().rstrip(". "))
