"""Targets for the conformance kit: an in-memory simulation, or this machine."""

from __future__ import annotations

import contextlib
import os
import shlex
import subprocess
from base64 import b64decode, b64encode
from collections import Counter
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Protocol

import msgspec

from preflight.errors import PreflightError
from preflight.events import TargetInfo
from preflight.plugins.extensions import RunCommandParams
from preflight.plugins.files import DENIED, NOT_FOUND
from preflight.plugins.verify.forwarding import FORWARD_METHODS, KitForwards
from preflight.plugins.verify.script_log import ScriptLog, Writes

LINUX = TargetInfo(family="linux", runtime_kind="posix-shell")
SCRIPT_TIMEOUT_S = 60.0
NO_SERVICES = "the in-memory target has no service to forward to: use -t NAME or --local"
_NO_OP_COMMANDS = (
    "chmod",
    "chown",
    "sleep",
    "sync",
    "true",
    ":",
)  # these never change file contents
_SHELL_OPERATORS = frozenset(";&|<>`$\n")  # only simple commands are simulated
_IGNORED_WORDS = ("LC_ALL=C", "-f", "-rf", "-r", "-p", "--")


class OperationError(Exception):
    """An operation failed on the target. The plugin receives error -32000."""

    def __init__(self, message: str, kind: str = "") -> None:
        super().__init__(message)
        self.kind = kind  # see the file-errors extension


class Answer(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A canned result for scripts that contain ``match``.

    With ``after``, it applies only once a script containing that text has run. This can model a
    service that is up after being started. ``read_only`` says that the script has no effect, so
    a run may leave it out.
    """

    match: str
    after: str = ""
    stdout: str = ""
    stderr: str = ""
    exit_code: int = 0
    read_only: bool = False


class InitialFile(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A text file that the in-memory target has at the start of every scenario."""

    path: str
    content: str


class KitTarget(Protocol):
    """The target of a plugin under test. Every scenario begins with :meth:`reset`."""

    info: TargetInfo
    """What the plugin is told about the target."""

    unsimulated: str
    """The first script since the last reset that could not be simulated, or ``NO_SERVICES``."""

    scripts: ScriptLog
    """The scripts since the last reset that were not simulated. A real target has none."""

    forwards: KitForwards
    """The open forwards. Only a real target ever has any."""

    is_real: bool
    """Whether changes are real. If so, params are never generated and scenarios run serially."""

    is_resettable: bool
    """Whether :meth:`reset` undoes an apply."""

    def fresh_copy(self) -> KitTarget:
        """Return a fresh copy. A real target returns itself."""
        ...

    def reset(self) -> None:
        """Restore the initial state."""
        ...

    def perform(self, method: str, params: Mapping[str, object]) -> dict[str, object]:
        """Perform a handle operation and return its result. Raises :class:`OperationError`."""
        ...

    def state(self) -> dict[str, bytes] | None:
        """Return a snapshot for comparison, or None if the state cannot be observed."""
        ...

    def writes(self) -> Writes:
        """Return the simulated files that have changed since the last reset."""
        ...


class MemoryTarget:
    """An in-memory file system. A directory is an empty entry whose path ends in a slash.

    A script gets the first matching canned result. Otherwise, simple test, cat, rm, mv and mkdir
    commands are simulated, and anything else exits with 0.
    """

    def __init__(
        self, files: Mapping[str, bytes] | None = None, answers: Sequence[Answer] = ()
    ) -> None:
        self._initial_files = dict(files or {})
        self._answers = answers
        self.reset()
        self.is_resettable = True
        self.is_real = False
        self.forwards = KitForwards()
        self.info: TargetInfo = LINUX

    def fresh_copy(self) -> MemoryTarget:
        """Return a new target with the initial files."""
        return MemoryTarget(self._initial_files, self._answers)

    def reset(self) -> None:
        """Restore the initial files."""
        self.files = dict(self._initial_files)
        self._history: list[str] = []
        self.scripts = ScriptLog()
        self.unsimulated = ""

    def state(self) -> dict[str, bytes]:
        """Return a copy of all files."""
        return dict(self.files)

    def writes(self) -> Writes:
        """Return the files that have changed since the last reset."""
        changed = self.files.items() ^ self._initial_files.items()
        return frozenset((path, self.files.get(path)) for path, _ in changed)

    def perform(self, method: str, params: Mapping[str, object]) -> dict[str, object]:
        """Perform a handle operation and return its result. Raises :class:`OperationError`."""
        if method in FORWARD_METHODS:
            self.unsimulated = NO_SERVICES
            raise OperationError(f"{method}: {NO_SERVICES}")
        if method == "reconnect":
            return {}
        path = _text(params, "path") if method != "run_command" else ""
        match method:
            case "put_file":
                self.files[path] = _data(params)
                return {}
            case "copy" | "compare":
                wanted: dict[str, bytes | None] = {}
                if params.get("delete") is True:
                    wanted = {name: None for name in self._entries_under(path) if name[-1] != "/"}
                wanted |= _source_files(params)
                changed = {name: new for name, new in wanted.items() if self.files.get(name) != new}
                if method == "copy":
                    merged = (self.files | changed).items()
                    self.files = {name: data for name, data in merged if data is not None}
                return _changes(changed)
            case "get_file":
                if path not in self.files:
                    raise OperationError(f"{path}: no such file", NOT_FOUND)
                return {"data": b64encode(self.files[path]).decode()}
            case _:
                return self._run(_text(params, "script"))

    def _run(self, script: str) -> dict[str, object]:
        before = self._history.copy()
        self._history.append(script)
        for answer in self._answers:
            applies = not answer.after or any(answer.after in earlier for earlier in before)
            if answer.match in script and applies:
                if not answer.read_only:
                    self.scripts.add_answered(script, answer.match, self.writes())
                return command_result(answer.stdout, answer.stderr, answer.exit_code)
        output, exit_code = self._simulate(script)
        if exit_code:
            return command_result("", output, exit_code)
        return command_result(output, "", 0)

    def _simulate(self, script: str) -> tuple[str, int]:
        """Return a script's output, which is its error if it fails, and its exit code."""
        argv: list[str] = []
        if not set(script.strip()) & _SHELL_OPERATORS:
            with contextlib.suppress(ValueError):
                argv = [
                    argument for argument in shlex.split(script) if argument not in _IGNORED_WORDS
                ]
        match argv:
            case ["test", *flags, path] | ["[", *flags, path, "]"] if flags in ([], ["-e"], ["-d"]):
                is_file = path.rstrip("/") in self.files and flags != ["-d"]
                return "", 0 if is_file or (flags and self._entries_under(path)) else 1
            case ["cat", path]:
                if path not in self.files:
                    return f"cat: {path}: No such file or directory\n", 1
                return self.files[path].decode("utf-8", "replace"), 0
            case ["mkdir", *paths]:
                self.files.update({f"{path.rstrip('/')}/": b"" for path in paths})
            case ["rmdir", path]:
                if self._entries_under(path) != [entry := f"{path.rstrip('/')}/"]:
                    return f"rmdir: {path}: not an empty directory\n", 1
                del self.files[entry]
            case ["rm", *paths]:
                for removed in [
                    name for path in paths for name in (path, *self._entries_under(path))
                ]:
                    self.files.pop(removed, None)
            case ["mv", old, new] if not self._entries_under(old) and not self._entries_under(new):
                if old not in self.files:
                    return "", 1
                self.files[new] = self.files.pop(old)
            case [command, *_] if command in _NO_OP_COMMANDS:
                pass
            case _:
                self.unsimulated = self.unsimulated or script
                self.scripts.unanswered.add(script)
        return "", 0

    def _entries_under(self, folder: str) -> list[str]:
        """Return a directory's own entry and everything under it."""
        start = folder.rstrip("/") + "/"
        return [name for name in self.files if name.startswith(start)]


class LocalTarget:
    """This machine. ``reset_script`` restores it, and ``snapshot_script`` prints its state."""

    def __init__(
        self, reset_script: str = "", snapshot_script: str = "", *, machine: object = None
    ) -> None:
        """``machine`` is the engine's target for this machine, through which forwards connect."""
        self.unsimulated = ""
        self.scripts = ScriptLog()
        self.is_resettable = bool(reset_script)
        self.is_real = True
        self.forwards = KitForwards(machine)
        self.info: TargetInfo = LINUX
        self._reset_script = reset_script
        self._snapshot_script = snapshot_script

    def fresh_copy(self) -> LocalTarget:
        """Return this target, which cannot be copied."""
        return self

    def reset(self) -> None:
        """Run the reset script. Raises :class:`OperationError` when it fails."""
        if self._reset_script:
            self._run_checked("reset", self._reset_script)

    def state(self) -> dict[str, bytes] | None:
        """Return the snapshot script's lines with their counts, or None if there is no script.

        Raises :class:`OperationError` if the script fails.
        """
        if not self._snapshot_script:
            return None
        lines = Counter(self._run_checked("look", self._snapshot_script).splitlines())
        return {line: str(count).encode() for line, count in lines.items()}

    def writes(self) -> Writes:
        """Return nothing, since no file is simulated."""
        return frozenset()

    def perform(self, method: str, params: Mapping[str, object]) -> dict[str, object]:
        """Perform a handle operation and return its result. Raises :class:`OperationError`."""
        try:
            match method:
                case "reconnect":
                    return {}
                case "forward" | "close_forward":
                    return self.forwards.perform(method, params)
                case "put_file":
                    self._write(_text(params, "path"), _data(params))
                    return {}
                case "copy" | "compare":  # only the content; nothing is deleted
                    changed = {
                        name: new
                        for name, new in _source_files(params).items()
                        if not self._has(name, new)
                    }
                    if method == "copy":
                        for name, content in changed.items():
                            self._write(name, content)
                    return _changes(changed)
                case "get_file":
                    data = self._read(_text(params, "path"))
                    return {"data": b64encode(data).decode()}
                case _:
                    command = msgspec.convert(params, RunCommandParams)
                    return self._run(command.script, command.stdin or b"", command.env)
        except PreflightError as exc:
            raise OperationError(exc.message) from exc
        except (OSError, ValueError) as exc:  # a NUL in a path or script is a ValueError
            raise _failure(exc) from exc

    def _read(self, path: str) -> bytes:
        try:
            return Path(path).read_bytes()
        except OSError as exc:
            raise _failure(exc) from exc

    def _write(self, path: str, data: bytes) -> None:
        Path(path).parent.mkdir(parents=True, exist_ok=True)
        Path(path).write_bytes(data)

    def _has(self, path: str, data: bytes) -> bool:
        try:
            return self._read(path) == data
        except OperationError as exc:
            if exc.kind != NOT_FOUND:
                raise
            return False

    def _run_checked(self, label: str, script: str) -> str:
        completed = self._run(script)
        if completed["exit_code"] != 0:
            raise OperationError(
                f"the --{label} script exited with {completed['exit_code']}: {completed['stderr']}"
            )
        return str(completed["stdout"])

    def _run(
        self, script: str, stdin: bytes = b"", env: Mapping[str, str] | None = None
    ) -> dict[str, object]:
        try:
            completed = subprocess.run(
                ["sh", "-c", script],
                input=stdin,
                env={**os.environ, **(env or {})},
                capture_output=True,
                timeout=SCRIPT_TIMEOUT_S,
                check=False,
            )
        except subprocess.TimeoutExpired as exc:
            raise OperationError(f"the script took longer than {SCRIPT_TIMEOUT_S:g} s") from exc
        code = completed.returncode if completed.returncode >= 0 else 128 - completed.returncode
        stdout, stderr = (
            raw.decode(errors="replace") for raw in (completed.stdout, completed.stderr)
        )
        return command_result(stdout, stderr, code)


def _failure(exc: Exception) -> OperationError:
    if isinstance(exc, FileNotFoundError | NotADirectoryError):
        return OperationError(str(exc), NOT_FOUND)
    return OperationError(str(exc), DENIED if isinstance(exc, PermissionError) else "")


def _source_files(params: Mapping[str, object]) -> dict[str, bytes]:
    """Return the content of a copy's files, by their path on the target."""
    if "source" not in params:  # it compares only permissions
        return {}
    path, source = _text(params, "path"), Path(_text(params, "source"))
    try:
        if not source.is_dir():
            return {path: source.read_bytes()}
        return {
            f"{path.rstrip('/')}/{file.relative_to(source).as_posix()}": file.read_bytes()
            for file in source.rglob("*")
            if file.is_file()
        }
    except (OSError, ValueError) as exc:
        raise _failure(exc) from exc


def _changes(files: Mapping[str, bytes | None]) -> dict[str, object]:
    changes = [
        {"path": path, **({"before": "a file"} if new is None else {"after": f"{len(new)} bytes"})}
        for path, new in sorted(files.items())
    ]
    return {"changes": changes}


def command_result(stdout: str, stderr: str, exit_code: int) -> dict[str, object]:
    return {"stdout": stdout, "stderr": stderr, "exit_code": exit_code}


def _text(params: Mapping[str, object], name: str) -> str:
    value = params.get(name)
    if not isinstance(value, str):
        raise OperationError(f"{name} is not a string")
    return value


def _data(params: Mapping[str, object]) -> bytes:
    try:
        return b64decode(_text(params, "data"), validate=True)
    except ValueError as exc:
        raise OperationError("data is not valid base64") from exc
