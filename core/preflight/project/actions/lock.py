"""``preflight.lock``: the pinned commit of each remote action, in the format of Preflight 1.0.

::

    {"actions": {"<ref>": {"ref": "<ref>", "sha": "<commit>", "pinned": "<repo[/path]@commit>"}}}

Plugins from Git have the same entries under ``plugins``.
"""

from __future__ import annotations

from pathlib import Path
from typing import Literal

import msgspec

from preflight.errors import ConfigError, Problem
from preflight.parsing.syntax import unfinished_merge
from preflight.parsing.text_file import decode, read_limited
from preflight.system.atomic import atomic_write
from preflight.system.locks import file_lock

Kind = Literal["action", "plugin"]

LOCK_NAME = "preflight.lock"
_HINT = "restore it, or remove it and fetch the actions again"


class _Entry(msgspec.Struct):
    sha: str


def pins(project: Path, kind: Kind = "action") -> dict[str, str]:
    """Return the commit of every pinned reference. Raises :class:`ConfigError`."""
    path = project / LOCK_NAME
    return {ref: entry.sha.lower() for ref, entry in _entries(path, _read(path), kind).items()}


def pin(project: Path, ref: str, commit: str, pinned: str, kind: Kind = "action") -> None:
    """Pin a reference, preserving the rest of the file. Raises :class:`ConfigError`."""
    path = project / LOCK_NAME
    try:
        with file_lock(project):
            document = _read(path)
            _entries(path, document, kind)
            entry = {"ref": ref, "sha": commit, "pinned": pinned}
            entries = msgspec.convert(document.get(f"{kind}s") or {}, dict[str, object])
            document[f"{kind}s"] = dict(sorted({**entries, ref: entry}.items()))
            data = msgspec.json.format(msgspec.json.encode(document)) + b"\n"
            mode = path.stat().st_mode & 0o777 if path.exists() else 0o644
            atomic_write(path, data, mode=mode, durable=True)
    except OSError as exc:
        raise ConfigError(f"cannot write {path}: {exc.strerror or exc}") from exc


def _read(path: Path) -> dict[str, object]:
    text = ""
    try:
        text = decode(read_limited(path))
        return msgspec.json.decode(text, type=dict[str, object]) if text.strip() else {}
    except FileNotFoundError:
        return {}
    except OSError as exc:
        raise ConfigError(f"cannot read {path}: {exc.strerror or exc}") from exc
    except (msgspec.MsgspecError, UnicodeDecodeError) as exc:
        unfinished = unfinished_merge(str(path), text)
        raise ConfigError([unfinished]) if unfinished else _damaged(path, str(exc)) from exc


def _entries(path: Path, document: dict[str, object], kind: Kind) -> dict[str, _Entry]:
    try:
        entries = msgspec.convert(document.get(f"{kind}s") or {}, dict[str, _Entry])
    except msgspec.ValidationError as exc:
        raise _damaged(path, str(exc)) from exc
    for ref, entry in entries.items():
        if len(entry.sha) != 40 or not set(entry.sha.lower()) <= set("0123456789abcdef"):
            raise _damaged(path, f"the sha of {ref} is not a commit hash")
    return entries


def _damaged(path: Path, reason: str) -> ConfigError:
    return ConfigError([Problem(f"is damaged: {reason}; {_HINT}", file=str(path))])
