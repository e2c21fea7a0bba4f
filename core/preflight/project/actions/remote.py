"""Parse and locate references to remote actions and plugins: ``host/org/repo[/path]@revision``."""

from __future__ import annotations

import os
import re
from pathlib import Path
from typing import NamedTuple

from preflight.errors import ConfigError
from preflight.project.actions.lock import Kind, pins
from preflight.system.patterns import lazy_pattern

ACTION_NAME = "action.yml"
COMMIT = lazy_pattern(r"[0-9a-f]{40}")
_HOST = lazy_pattern(r"[A-Za-z0-9][A-Za-z0-9-]*(\.[A-Za-z0-9-]+)+(:\d+)?")
_PART = lazy_pattern(r"[\w+~.-]+")
# Text that Git rejects in a ref name, or would read as an option or refspec.
_INVALID_REVISION = lazy_pattern(r"^[-+/]|[\s\x00-\x1f\x7f~^:?*\[\\]|\.\.|@\{|[/.]$")


class Remote(NamedTuple):
    """A parsed reference. ``path`` is the action's directory in the repository, or empty."""

    ref: str
    repository: str
    path: str
    revision: str
    kind: Kind = "action"

    def pinned(self, commit: str) -> str:
        """Return the reference to this action at ``commit``."""
        return f"{self.repository}{'/' if self.path else ''}{self.path}@{commit}"

    def folder(self, commit: str) -> Path:
        """Return the action's cache directory, which all of the user's projects share."""
        return Path.home() / ".preflight" / "actions" / self.pinned(commit)


def is_remote(ref: str) -> bool:
    """Return whether a ``uses`` value has a revision, as that of every action from Git must."""
    return "@" in ref


def parse(ref: str, kind: Kind = "action") -> Remote:
    """Parse a reference. Raises :class:`ConfigError` if it is invalid."""
    location, at, revision = ref.rpartition("@")
    address = location if at else ref
    host, *parts = address.strip("/").split("/")
    if re.search(r":.*@", location):  # do not quote a password or token
        article = "an" if kind == "action" else "a"
        raise ConfigError(
            f"{article} {kind} reference contains credentials: use a Git credential helper"
        )
    problem = ""
    if not at or not revision:
        problem = "has no revision: append @TAG, @BRANCH or @COMMIT"
    elif not _HOST.fullmatch(host):
        problem = f"begins with {host!r}, not a host name: write host/org/repo@revision"
    elif len(parts) < 2:
        problem = "has no repository: write host/org/repo@revision"
    elif invalid := [part for part in parts if not _PART.fullmatch(part) or part in (".", "..")]:
        problem = f"has an invalid path component {invalid[0]!r}"
    elif _INVALID_REVISION.search(revision):
        problem = f"has an invalid revision {revision!r}: use a tag, a branch or a commit"
    if problem:
        raise ConfigError(f"the {kind} {ref!r} {problem}")
    return Remote(ref, "/".join([host, *parts[:2]]), "/".join(parts[2:]), revision, kind)


class NotFetchedError(ConfigError):
    """A remote action or plugin is not in the cache."""


def locate(ref: str, project: Path, kind: Kind = "action") -> Path:
    """Return the cached directory of a remote action, without using the network.

    Raises :class:`ConfigError` if it is missing or differs from the pinned commit.
    """
    remote = parse(ref, kind)
    commit = commit_of(remote, project)
    problem = "has not been fetched" if commit is None else cache_problem(remote, commit)
    if commit is None or problem:
        command = f"action fetch {ref}" if kind == "action" else "plugin fetch"
        is_cached = commit is not None and os.path.isdir(remote.folder(commit))
        error = ConfigError if is_cached else NotFetchedError
        raise error(f"{ref} {problem}: run preflight {command}")
    return remote.folder(commit)


def commit_of(remote: Remote, project: Path) -> str | None:
    """Return the commit that the reference spells out, or else the pinned one."""
    full_hash = COMMIT.fullmatch(remote.revision.lower())
    return full_hash[0] if full_hash else pins(project, remote.kind).get(remote.ref)


def cache_problem(remote: Remote, commit: str) -> str:
    """Return why the cached files cannot be used, or an empty string if they can."""
    folder = remote.folder(commit)
    if not os.path.isdir(folder):
        return f"is pinned to {commit[:12]}, which has not been fetched yet"
    from preflight.project.actions.integrity import difference

    mismatch = difference(folder, commit, remote.path)
    return f"differs from the pinned commit: {mismatch}" if mismatch else ""
