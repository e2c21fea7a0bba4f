"""Locate, read and write state files.

A damaged state file is reported and left untouched.
"""

from __future__ import annotations

import os
from collections.abc import Generator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import NamedTuple
from urllib.parse import quote, unquote

import msgspec

from preflight.errors import ConfigError
from preflight.parsing.text_file import read_limited
from preflight.records.run_folders import commands_folder
from preflight.run.state import additions
from preflight.run.state.digests import KEY_NAME, Digests
from preflight.run.state.model import PlaybookState, Trigger
from preflight.system.atomic import atomic_write, sync_directory
from preflight.system.locks import file_lock

VERSION = 3
"""Versions 1 and 2 belong to Preflight 1.0, which kept one file for all playbooks of a target."""

SMALL_STATE_BYTES = 16_000
"""A state up to this size is always written whole."""


class _Content(NamedTuple):
    """The bytes of a state file and of its additions (``additions.py``)."""

    whole: bytes
    added: bytes = b""


class _Header(msgspec.Struct):
    version: int = 0
    target: str = ""


class _StoredState(PlaybookState, frozen=True, kw_only=True):
    """Release 0.1 stored a list of the due handlers instead of triggers."""

    due_handlers: list[str] = msgspec.field(default=[], name="due")

    def as_state(self) -> PlaybookState:
        fields = msgspec.structs.asdict(self)
        due = fields.pop("due_handlers")
        fields["triggers"] = self.triggers or [Trigger(handler=key, name=key) for key in due]
        return PlaybookState(**fields)


class StatePaths(msgspec.Struct, frozen=True):
    """The locations of state files: below ``folder``, unless ``--state-file`` names a ``file``.

    With several targets, their files go in the folder ``targets`` next to ``file``, as in
    Preflight 1.0. That version kept its default state below ``working_dir``.
    One-off commands have a folder of their own: see ``commands.py``.
    """

    project: Path
    working_dir: Path
    file: Path | None = None
    single_target: bool = True
    is_for_commands: bool = False

    @property
    def folder(self) -> Path:
        if self.is_for_commands:
            return commands_folder(self.project) / "unfinished"
        return self.project / ".preflight" / "state"

    def of(self, target: str, playbook: str) -> Path:
        """Return the state file of a playbook on a target."""
        if self.file is None:
            return self._folder_of(target) / f"{_file_name(playbook)}.json"
        if self.single_target:
            return self.file
        return self.file.parent / "targets" / _legacy_name(target)

    def all_of(self, target: str) -> list[Path]:
        """Return all state files of a target, falling back to that of Preflight 1.0."""
        if self.file is not None:
            return [self.of(target, "")]
        legacy = [self.working_dir / "state" / "targets" / _legacy_name(target)]
        if target == "localhost":
            legacy.append(self.working_dir / "state" / "provision.json")
        current = list(self.stored_playbooks(target).values())
        return current or [path for path in legacy if path.is_file()][:1]

    def stored_targets(self) -> list[str]:
        """Return the names of the targets that may have state in ``folder``."""
        names = _list_folder(self.folder)
        return [unquote(name) for name in names if os.path.isdir(self.folder / name)]

    def stored_playbooks(self, target: str) -> dict[str, Path]:
        """Return a target's state files in ``folder`` by playbook name."""
        folder = self._folder_of(target)
        names = (name for name in _list_folder(folder) if name.endswith(".json"))
        return {unquote(name.removesuffix(".json")): folder / name for name in names}

    def _folder_of(self, target: str) -> Path:
        """Return the folder of a target's state files, whose name must not be the key file's.

        Some file systems ignore case, and Windows also ignores final dots and spaces. On the other
        file systems, an earlier release may have created a folder such as ``Key``, which stays.
        """
        name = _file_name(target)
        if name.lower().rstrip(". ") == KEY_NAME and not os.path.isdir(self.folder / name):
            name = f"%{ord(name[0]):02X}{name[1:]}"
        return self.folder / name


class StateFile:
    """A state file that a run reads and writes repeatedly, possibly for each task.

    Every read goes to the disk, because another run may have written the file. Decoding takes most
    of the time, so it is skipped if the bytes are those that were last read or written.
    """

    def __init__(self, path: Path, target: str, digests: Digests) -> None:
        self.path = path
        self._target = target
        self._digests = digests
        self._additions = additions.path_of(path)
        self._last: tuple[_Content, PlaybookState] | None = None  # one value: threads share it
        self._extendable: tuple[_Content, PlaybookState] | None = None  # our own last write

    def read(self) -> PlaybookState:
        """Return the stored state; see :func:`read_state`. The caller must not change it."""
        try:
            content = self._content()
        except FileNotFoundError:
            return PlaybookState(version=VERSION, target=self._target)
        except OSError as exc:
            raise ConfigError(f"{self.path}: {exc.strerror or exc}") from exc
        last = self._last
        if last is None or last[0] != content:
            state = _decode(content.whole, self.path, self._target, self._digests)
            last = self._last = content, additions.applied(state, content.whole, content.added)
        return last[1]

    def write(self, state: PlaybookState) -> None:
        """Replace the stored state; see :func:`write_state`."""
        self._extendable = None
        whole = write_state(self.path, state)
        self._last = _Content(whole), state
        # Additions are worthless without the file that they extend, so that must be on the disk.
        if _has_unfinished_work(state) and len(whole) > SMALL_STATE_BYTES:
            self._extendable = self._last

    def update(self, state: PlaybookState) -> None:
        """Store the state as :meth:`write` does, but only add to a large file if that is enough."""
        if self._extendable is None:
            return self.write(state)
        content, stored = self._extendable
        line = additions.line_between(stored, state)
        if line is None or len(content.added) > len(content.whole) or not self._holds(content):
            return self.write(state)
        self._extendable = None  # in case the disk takes only a part of the line
        if content.added:
            additions.append(self._additions, line, durable=_has_unfinished_work(state))
        else:
            line = additions.header(content.whole) + line
            atomic_write(self._additions, line, durable=True)
        self._last = self._extendable = _Content(content.whole, content.added + line), state
        return None

    def _holds(self, content: _Content) -> bool:
        try:
            return self._content() == content
        except FileNotFoundError:
            return False

    def _content(self) -> _Content:
        # Readers take no lock. If a writer merges the two files between these reads, the state file
        # has all that the additions had. In the other order, a reader could miss both.
        try:
            added = read_limited(self._additions)
        except FileNotFoundError:
            added = b""
        return _Content(read_limited(self.path), added)


def read_state(path: Path, target: str, digests: Digests) -> PlaybookState:
    """Read a state file. A missing file yields an empty state.

    Raises :class:`ConfigError` if the file is damaged or belongs to another target.
    """
    return StateFile(path, target, digests).read()


def _decode(data: bytes, path: Path, target: str, digests: Digests) -> PlaybookState:
    try:
        version = msgspec.json.decode(data, type=_Header).version
        if not version:  # never overwrite an unrelated file
            raise ConfigError(f"{path} is not a state file: specify another file")
        if version < VERSION:
            from preflight.run.state.old_formats import read_old_tasks  # few runs need it

            return PlaybookState(
                version=VERSION, target=target, tasks=read_old_tasks(data, digests)
            )
        if version > VERSION:
            raise ConfigError(f"{path} has the newer format {version}: upgrade preflight-tui")
        state = msgspec.json.decode(data, type=_StoredState).as_state()
    except (msgspec.MsgspecError, UnicodeDecodeError) as exc:
        hint = "restore it from a backup, or remove it and apply the playbook again"
        raise ConfigError(f"{path} is damaged: {exc}; {hint}") from exc
    if state.target != target:
        raise ConfigError(f"{path} holds the state of {state.target}: specify another file")
    return state


def read_target_name(path: Path) -> str:
    """Return the target that a state file belongs to, or an empty string if that is unknown."""
    try:
        return msgspec.json.decode(read_limited(path), type=_Header).target
    except (OSError, msgspec.MsgspecError, UnicodeDecodeError):
        return ""


@contextmanager
def lock_state(path: Path) -> Generator[None]:
    """Create a state file's folder and lock it against other writers. Raises ``OSError``."""
    folder = path.parent
    if not os.path.isdir(folder):
        with suppress(FileExistsError):
            folder.mkdir(parents=True)
    with file_lock(folder):
        yield


def write_state(path: Path, state: PlaybookState) -> bytes:
    """Write a state atomically, and durably if it has unfinished work. Return the file's content.

    Raises ``OSError``.
    """
    data = msgspec.json.format(msgspec.json.encode(state, order="deterministic")) + b"\n"
    durable = _has_unfinished_work(state)
    atomic_write(path, data, durable=durable)
    with suppress(OSError):  # Windows keeps them while they are read, but they no longer count
        additions.path_of(path).unlink()
        sync_directory(path.parent)
    if durable:
        sync_directory(path.parent.parent)  # the target's folder may be new
    return data


def _has_unfinished_work(state: PlaybookState) -> bool:
    return bool(state.triggers or state.half_applied())


def _list_folder(folder: Path) -> list[str]:
    try:
        return sorted(os.listdir(folder))
    except OSError:
        return []


def _file_name(text: str) -> str:
    return quote(text, safe=" @+=,()").replace(".", "%2E", 1 if text.startswith(".") else 0)


def _legacy_name(target: str) -> str:
    return f"{target.replace('/', '_')}.json"
