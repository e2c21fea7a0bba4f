"""Record plugin frames as events and in an NDJSON file for ``plugin replay``.

Until tracing is requested, each process has only a backlog. That is emitted when tracing begins,
after a task's first failure, and when the process ends. It reaches every run's record, so it leaves
out files, output and the config. Even while tracing, only the trace file has files and diffs.

Secrets are masked, including inside base64. A plugin that has been given a secret, or names one,
may find an earlier one on the target, which masking does not know. So from then on, the files that
it reads and the old values in its diffs are masked whole.

The ``stdin`` and ``env`` of a command are always masked, and with ``hide_output`` its output too.

A write error ends the file but not the run.
"""

from __future__ import annotations

import os
import re
import time
from base64 import b64decode
from collections import OrderedDict
from collections.abc import Callable, Hashable
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Protocol, cast

import msgspec

from preflight.errors import ConfigError
from preflight.events import Event, WireFrame
from preflight.events.masking import MASK
from preflight.events.masking.names import is_sensitive_name
from preflight.events.warning_gate import warning_event
from preflight.parsing.nested import as_dict
from preflight.plugins.backlog import LAST_FRAMES, Backlog, RawFrame
from preflight.system.atomic import BINARY
from preflight.warnings import Warn

if TYPE_CHECKING:
    from preflight.plugins.rpc.peer import Direction

TRACE_FORMAT = 1

_PREVIEW_CHARS = 1024
_HEAD_BYTES = 4096  # prefix of an invalid line that is searched for an id
_MAX_OPEN = 1000  # pending requests tracked for round-trip times
# Members whose content continues in the next frame, so a secret may span frames.
_STREAMED_MEMBERS = frozenset({"line", "data", "plain data"})
_BASE64 = frozenset({"data", "stdout_b64", "stderr_b64"})
# Members in which a number may be a secret. Elsewhere, numbers belong to the protocol.
_FREE_FORM = frozenset({"data", "args", "common", "config"})
_ONLY_IN_TRACE_FILE = _BASE64 | {"stdout", "stderr", "before", "after"}
_NOT_KEPT = _ONLY_IN_TRACE_FILE | {"line", "config"}
_FRAMES_AFTER_CLEAN_EXIT = 4
_MASK_METHOD = re.compile(rb'"method"\s*:\s*"mask"')


class Mask(Protocol):
    """A function that masks secrets. Texts with the same ``stream`` are treated as contiguous."""

    def __call__(self, text: str, stream: Hashable = None, /) -> str:
        """Return the text with secrets masked."""
        ...


_Mask = Callable[[str, str], str]  # takes a text and its member name


class WireTrace:
    """A frame recorder, enabled by giving a ``path`` or by calling :meth:`enable`.

    The file is readable only by its owner. Raises :class:`ConfigError` if it cannot be created.
    """

    def __init__(self, path: Path | None, *, emit: Callable[[Event], None], mask: Mask) -> None:
        self._fd = _open_trace_file(path) if path is not None else -1
        self._path = path
        self.is_enabled = path is not None
        self._taps: list[Tap] = []
        self.emit = emit
        self.mask = mask
        self._start = time.monotonic()
        self._header_written = False  # deferred until a write error can be reported

    def enable(self) -> None:
        """Enable tracing, as when a console opens the wire view."""
        self.is_enabled = True
        for tap in self._taps:
            tap.release()

    def tap(self, *, plugin: str, target: str, pid: int, task: Callable[[], str]) -> Tap:
        """Return the trace hook for one process. ``task`` returns its current task."""
        tap = Tap(self, plugin, target, pid, task)
        self._taps.append(tap)
        return tap

    def write_frame(self, at: float, entry: dict[str, object]) -> None:
        """Add a frame to the file, if there is one."""
        self._write({"t_ms": round((at - self._start) * 1000, 3), **entry})

    def close(self) -> None:
        """Close the file. Idempotent."""
        self._write_header()
        if self._fd >= 0:
            os.close(self._fd)
            self._fd = -1

    def _write_header(self) -> None:
        if not self._header_written:
            self._header_written = True
            self._write({"trace": TRACE_FORMAT})

    def _write(self, entry: dict[str, object]) -> None:
        self._write_header()
        if self._fd < 0:
            return
        rest = memoryview(msgspec.json.encode(entry) + b"\n")
        try:
            while rest:
                rest = rest[os.write(self._fd, rest) :]
        except OSError as exc:
            self.close()
            message = f"the wire trace {self._path} is incomplete: {exc.strerror}"
            self.emit(warning_event(Warn.STATE_NOT_KEPT.saying(message)))


class Tap:
    """Receives the frames of one process."""

    def __init__(
        self, trace: WireTrace, plugin: str, target: str, pid: int, task: Callable[[], str]
    ) -> None:
        self._trace = trace
        self._plugin = plugin
        self._target = target
        self._pid = pid
        self._task = task
        self._backlog = Backlog()
        self._count = 0
        self._last_emitted = 0
        self._pending: OrderedDict[tuple[str, object], float] = OrderedDict()
        self._has_secret = False
        self._hidden_results: set[int | str | None] = set()  # the ids of those commands
        self._failed_tasks: set[str] = set()
        self._holds_failure = False

    def __call__(self, direction: Direction, data: bytes, size: int) -> None:
        self._count += 1
        frame = RawFrame(self._count, time.monotonic(), self._task(), direction, data, size)
        if not self._trace.is_enabled:
            self._backlog.add(frame)
            return
        text, value = self._read(frame)
        origin = {"plugin": self._plugin, "target": self._target, "task": frame.task}
        content = {"text": text} if value is None else {"frame": msgspec.Raw(text.encode())}
        self._trace.write_frame(
            frame.at, {"dir": direction, **origin, "pid": self._pid, "bytes": size, **content}
        )
        if (kept := _without_files(value)) != value:
            text = msgspec.json.encode(kept).decode()
        self._emit(frame, text, value)

    def record_failure(self, task: str) -> None:
        """Have the latest call's frames kept, once per task, since a loop may fail many times."""
        self._holds_failure |= task not in self._failed_tasks
        self._failed_tasks.add(task)

    def begin_call(self) -> None:
        """Emit the frames of a failed call before the next call pushes them out."""
        if self._holds_failure:
            self.release()

    def release(self, *, briefly: bool = False) -> None:
        """Emit the backlog; ``briefly`` only its end, unless it has a failure to explain."""
        last = _FRAMES_AFTER_CLEAN_EXIT if briefly and not self._holds_failure else LAST_FRAMES
        self._holds_failure = False
        backlog, self._backlog = self._backlog, Backlog()
        for frame in backlog.frames(last):
            _, value = self._read(frame)
            is_own_error = frame.direction == "out" and "error" in (value or {})  # has no content
            kept = value if is_own_error else _without_content(value)
            text = "" if value is None else msgspec.json.encode(kept).decode()
            self._emit(frame, text, value, age_ms=round((time.monotonic() - frame.at) * 1000, 3))

    def _read(self, frame: RawFrame) -> tuple[str, dict[str, object] | None]:
        from preflight.plugins.command_input import without_input  # few runs trace

        data = without_input(frame.data) if frame.direction == "in" else frame.data
        text, value = _masked(data, partial(self._mask, frame.direction))
        if value is not None and self._hide_output(frame.direction, value):
            text = msgspec.json.encode(value).decode()
        if frame.direction == "in" and _is_mask_request(frame, value):
            # The frame is traced before it is served, so masking does not know its secret yet.
            self._has_secret = True
            if value is None:
                return MASK, None
            params = as_dict(value.get("params"))
            tags = {name: params[name] for name in ("parent", "cleanup") if name in params}
            value["params"] = {"text": MASK, **tags}
            return msgspec.json.encode(value).decode(), value
        if frame.direction == "out" and "method" in (value or {}) and MASK in text:
            self._has_secret = True
        return text, value

    def _hide_output(self, direction: Direction, value: dict[str, object]) -> bool:
        """Mask the result of a command with ``hide_output``. Return whether ``value`` is one."""
        kind, id = _classify(value)
        if direction == "in" and as_dict(value.get("params")).get("hide_output") is True:
            self._hidden_results.add(id)
        if direction == "in" or kind not in ("result", "error") or id not in self._hidden_results:
            return False
        self._hidden_results.remove(id)
        if result := as_dict(value.get("result")):
            hidden = {name: MASK for name in ("stdout", "stderr") if result.get(name)}
            value["result"] = {
                name: result[name] for name in result if name not in _BASE64
            } | hidden
        return True

    def _mask(self, direction: Direction, text: str, name: str) -> str:
        is_old_value = name == "before" or (name == "plain data" and direction == "out")
        if self._has_secret and is_old_value and text:
            return MASK
        if name in _STREAMED_MEMBERS:
            return self._trace.mask(text, (self._pid, direction, name))
        return self._trace.mask(text)

    def _emit(
        self,
        frame: RawFrame,
        text: str,
        value: dict[str, object] | None,
        age_ms: float | None = None,
    ) -> None:
        kind, id = _classify_unread(frame) if value is None else _classify(value)
        skipped = frame.number - self._last_emitted - 1
        self._last_emitted = frame.number
        self._trace.emit(
            WireFrame(
                dir=frame.direction,
                kind=kind,
                bytes=frame.size,
                id=id,
                took_ms=_round_trip_ms(self._pending, frame.direction, kind, id, frame.at),
                preview=text[:_PREVIEW_CHARS],
                plugin=self._plugin,
                target=self._target,
                task=frame.task,
                age_ms=age_ms,
                skipped=skipped,
            )
        )


def _is_mask_request(frame: RawFrame, value: dict[str, object] | None) -> bool:
    """Return whether a frame names a secret, even if it is malformed or follows stray output."""
    return bool(_MASK_METHOD.search(frame.data)) if value is None else value.get("method") == "mask"


def _without_files(value: object, name: str = "") -> object:
    """Replace files, diffs and commands' output, whose content the task's own diff may hide."""
    if isinstance(value, list):
        return [_without_files(item) for item in cast("list[object]", value)]
    if isinstance(value, dict):
        pairs = cast("dict[str, object]", value).items()
        return {key: _without_files(item, key) for key, item in pairs}
    return "(not kept)" if value and name in _ONLY_IN_TRACE_FILE else value


def _without_content(value: object, name: str = "") -> object:
    """Replace the members that may be private although they hold no known secret."""
    if name in ("params_schema", "config_schema"):
        return value
    if value and (name in _NOT_KEPT or is_sensitive_name(name)):
        return "(not kept)"
    if isinstance(value, list):
        return [_without_content(item) for item in cast("list[object]", value)]
    if isinstance(value, dict):
        pairs = cast("dict[str, object]", value).items()
        return {key: _without_content(item, key) for key, item in pairs}
    return value


def _open_trace_file(path: Path) -> int:
    flags = os.O_WRONLY | os.O_CREAT | os.O_TRUNC | BINARY
    try:
        if path.is_file():
            with path.open("rb") as existing:
                if existing.read(2) not in (b"", b'{"'):  # never overwrite, say, a playbook
                    raise ConfigError(
                        f"--trace-wire {path}: exists and is not a wire trace; choose another file"
                    )
        return os.open(path, flags, 0o600)
    except OSError as exc:
        raise ConfigError(f"--trace-wire {path}: {exc.strerror}") from exc


def _masked(frame: bytes, mask: _Mask) -> tuple[str, dict[str, object] | None]:
    """Return a frame's masked text and its members, which are None for a non-object.

    Strings are masked after decoding, because JSON can escape a secret in many ways.
    """
    try:
        value = msgspec.json.decode(frame, type=dict[str, object])
        masked = cast("dict[str, object]", _mask_value(value, mask))
        return (frame.strip() if masked == value else msgspec.json.encode(masked)).decode(), masked
    except (msgspec.DecodeError, UnicodeDecodeError):
        return mask(frame.decode("utf-8", "replace"), ""), None
    except RecursionError:  # too deeply nested to search for secrets
        return MASK, None


def _mask_value(value: object, mask: _Mask, name: str = "", *, is_free: bool = False) -> object:
    """Mask a member. ``is_free`` says that it is inside one of ``_FREE_FORM``."""
    is_free = is_free or name in _FREE_FORM
    if is_free and isinstance(value, int | float) and not isinstance(value, bool):
        masked = mask(str(value), "")
        return value if masked == str(value) else masked
    if isinstance(value, str):
        return (
            MASK if name in _BASE64 and _base64_has_secret(value, mask, name) else mask(value, name)
        )
    if isinstance(value, list):
        return [
            _mask_value(item, mask, name, is_free=is_free) for item in cast("list[object]", value)
        ]
    if isinstance(value, dict):
        pairs = cast("dict[str, object]", value).items()
        return {mask(key, ""): _mask_value(item, mask, key, is_free=is_free) for key, item in pairs}
    return value


def _base64_has_secret(text: str, mask: _Mask, name: str) -> bool:
    """Return whether the decoded base64 contains a secret."""
    try:
        plain = b64decode(text, validate=True).decode("utf-8", "replace")
    except ValueError:
        return False
    return mask(plain, f"plain {name}") != plain


def _classify_unread(frame: RawFrame) -> tuple[str, int | str | None]:
    """Return the kind of an unreadable or cut line and the id that it appears to answer."""
    from preflight.plugins.rpc.messages import peek_method_and_id

    method, id = peek_method_and_id(frame.data[:_HEAD_BYTES])
    if frame.is_cut:
        return method or ("invalid" if id is None else "result"), id
    return "oversize" if frame.size > len(frame.data) else "invalid", None if method else id


def _classify(value: dict[str, object]) -> tuple[str, int | str | None]:
    id, method = value.get("id"), value.get("method")
    valid_id = id if isinstance(id, int | str) and not isinstance(id, bool) else None
    if isinstance(method, str):
        return method, valid_id
    return ("error" if value.get("error") is not None else "result"), valid_id


def _round_trip_ms(
    pending: OrderedDict[tuple[str, object], float],
    direction: Direction,
    kind: str,
    id: int | str | None,
    now: float,
) -> float | None:
    """Record a request, or return the milliseconds since the request that a response answers."""
    if id is None:
        return None
    if kind in ("result", "error"):
        sent_at = pending.pop(("in" if direction == "out" else "out", id), None)
        return None if sent_at is None else round((now - sent_at) * 1000, 1)
    pending[direction, id] = now
    if len(pending) > _MAX_OPEN:
        pending.popitem(last=False)
    return None
