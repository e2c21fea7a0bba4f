"""The event bus, through which all output leaves the engine."""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Callable, Hashable, Sequence
from typing import Literal, TypeAlias, TypeVar, cast

import msgspec

from preflight.events import (
    Change,
    Diagnostic,
    Event,
    Line,
    PluginStderr,
    PluginWarning,
    Stream,
    TaskFinished,
    TaskOutput,
)
from preflight.events.masking import MASK, Secrets, StreamMasker
from preflight.events.masking.anchors import ANCHOR_CHARS
from preflight.events.masking.process_secrets import PROCESS_SECRETS
from preflight.events.masking.wrapping import PADDING
from preflight.events.own_facts import free_text_fields
from preflight.events.types import EventWithFacts, RolloutChanged, timestamp
from preflight.events.warning_gate import WarningGate
from preflight.events.whole_lines import has_parts
from preflight.system.clocks import monotonic_s
from preflight.warnings import Warn

Sink = Callable[[Event], None]
MoreOutput: TypeAlias = Literal["soon", "later", "no"]
"""When more output may follow: immediately, after a pause, or never."""
S = TypeVar("S", bound=msgspec.Struct)


class Bus:
    """Numbers, timestamps and masks events, and delivers them to the sinks in order.

    ``emit`` is synchronous and never raises, so it is safe in ``finally`` and during cancellation.
    A sink that raises is removed, and the failure is reported to the other sinks.
    """

    def __init__(self, run_id: str = "", *, clock: Callable[[], float] = monotonic_s) -> None:
        self.run_id = run_id
        self._clock = clock
        self._epoch_offset_s = time.time() - clock()
        self._seq = 0
        self._sinks: list[Sink] = []
        self._queue: deque[Event] = deque()
        self._emitting = False
        self.warnings = WarningGate()
        self._secrets = Secrets()
        self._streams = StreamMasker(self._secrets)
        self._without_params = self._secrets  # a set of its own once a param is hidden
        self.hidden_params: set[str] = set()
        self.on_hidden_param: Callable[[str], None] = lambda value: None

    def add_sink(self, sink: Sink) -> None:
        """Deliver all future events to ``sink``."""
        self._sinks.append(sink)

    def remove_sink(self, sink: Sink) -> None:
        """Remove ``sink`` if it is registered."""
        if sink in self._sinks:
            self._sinks.remove(sink)

    def hide(self, secret: str) -> None:
        """Mask ``secret``, including its encoded and quoted forms, in all future events."""
        self._secrets.add(secret)
        self._without_params.add(secret)
        PROCESS_SECRETS.hide(secret)

    def hide_param(self, value: str) -> None:
        """Mask the plain value of a plugin's param, without making it a secret for any guard."""
        if value in self.hidden_params:
            return
        self.hidden_params.add(value)
        self.on_hidden_param(value)
        if self._without_params is self._secrets:
            self._without_params = self._secrets.copy()
        self._secrets.add(value)
        PROCESS_SECRETS.hide(value)

    def mark_public(self, text: str) -> None:
        """Mask nothing within ``text`` in future events: see :meth:`Secrets.add_public`."""
        self._secrets.add_public(text)

    def mask_secrets(self, text: str) -> str:
        """Mask secrets in ``text``, but not the values from :meth:`hide_param`."""
        return self._without_params.mask(text)

    def mask(self, text: str, stream: Hashable = None) -> str:
        """Mask secrets in ``text``, including one that began earlier in the same ``stream``."""
        if stream is None:
            return self._secrets.mask(text)
        return self._streams.mask([text], self, stream)[0] if self._secrets else text

    def emit(self, event: Event) -> None:
        """Publish ``event``, setting its ``seq``, ``ts`` and ``run_id``.

        An event emitted by a sink is queued until all sinks have received the current one. A
        warning that the user ignores is dropped.
        """
        if isinstance(event, Diagnostic | PluginWarning):
            if (decided := self.warnings.publishable(event)) is None:
                return
            event = decided
        self._publish(self.masked(event))

    def masked(self, event: Event) -> Event:
        """Return ``event`` without the hidden secrets."""
        if not self._secrets:
            return event
        if isinstance(event, TaskOutput):  # from a worker, which handled split secrets
            return self._mask_output(event, ended=True)
        return self._mask_event(event)

    def emit_lines(self, event: TaskOutput, more: MoreOutput) -> tuple[list[Line], list[Line]]:
        """Publish task output. Return the masked lines and the lines that were held back.

        Trailing lines that may start a secret are held back if more output is expected soon. After
        a pause they are masked, and at the end of the stream they are published as they are.
        """
        if not self._secrets:
            self._publish(event)
            return event.lines, []
        safe = self._count_safe_lines(event.lines) if more == "soon" else len(event.lines)
        if not safe:
            return [], event.lines
        held_back = event.lines[safe:]
        ready = msgspec.structs.replace(event, lines=event.lines[:safe]) if held_back else event
        masked = self._mask_output(ready, held_back, more == "no")
        self._publish(masked)
        return masked.lines, held_back

    def _count_safe_lines(self, lines: Sequence[Line]) -> int:
        """Count the leading lines that cannot be the start of an incomplete secret."""
        safe = len(lines)
        for stream in _streams(lines):
            for padding in ("", PADDING):  # it may belong to the secret, or to the line break
                end, prefix_chars = "", 0
                for index in reversed(range(len(lines))):
                    if lines[index].stream != stream:
                        continue
                    end = lines[index].text.strip(padding) + end
                    if (longer := self._secrets.trailing_prefix_length(end)) > prefix_chars:
                        safe, prefix_chars = min(safe, index), longer
                    if len(end) >= ANCHOR_CHARS:
                        break
        return safe

    def _publish(self, event: Event) -> None:
        if isinstance(event, EventWithFacts):
            event = msgspec.structs.replace(event, has_facts=True)
        self._seq += 1
        now = timestamp(self._epoch_offset_s + self._clock())
        self._queue.append(
            msgspec.structs.replace(event, seq=self._seq, ts=now, run_id=self.run_id)
        )
        if self._emitting:
            return
        self._emitting = True
        try:
            while self._queue:
                self._deliver(self._queue.popleft())
        finally:
            self._emitting = False

    def _deliver(self, event: Event) -> None:
        for sink in tuple(self._sinks):
            try:
                sink(event)
            except Exception as exc:  # a failing sink, such as a full disk, must not end the run
                self.remove_sink(sink)
                name = getattr(sink, "name", "") or getattr(sink, "__qualname__", "a sink")
                cause = exc.strerror if isinstance(exc, OSError) and exc.strerror else exc
                self.emit(
                    Diagnostic(
                        level="error",
                        summary=f"{name} stopped accepting events: {cause}",
                        detail="the run continues without it",
                    )
                )

    def _mask_event(self, event: Event) -> Event:
        if isinstance(event, PluginStderr):
            stream_key = (event.target, event.task), ("", event.plugin)
            return msgspec.structs.replace(
                event, lines=list(self._streams.mask(event.lines, *stream_key))
            )
        if isinstance(event, RolloutChanged) and event.advice:
            cause = self.mask(event.reason.removesuffix(event.advice))
            return msgspec.structs.replace(self._mask_struct(event), reason=cause + event.advice)
        if isinstance(event, Diagnostic) and event.code == Warn.BROKEN_TARGET_ABSENT:
            return event  # it quotes only names of machines, and offers a flag with them
        if isinstance(event, TaskFinished):
            self._streams.forget((event.target, event.task))
        return self._mask_struct(event)

    def _mask_output(
        self, event: TaskOutput, held_back: Sequence[Line] = (), ended: bool = False
    ) -> TaskOutput:
        """Mask each stream's lines together, because a secret may span several lines."""
        lines, source = event.lines, (event.target, event.task)
        for stream in _streams(lines):
            texts, lookahead = _texts(lines, stream), _texts(held_back, stream)
            masked = self._streams.mask(texts, source, (event.item, stream), lookahead, ended)
            if masked is not texts:
                lines = _with_texts(lines, stream, masked)
        if has_parts(lines):
            lines = [
                self._mask_part(*pair, source) for pair in zip(event.lines, lines, strict=True)
            ]
        return event if lines is event.lines else msgspec.structs.replace(event, lines=lines)

    def _mask_part(self, line: Line, masked: Line, source: Hashable) -> Line:
        """Follow a secret from part to part. Its stream loses it if other lines come between."""
        if line.part is None:
            return masked
        (text,) = self._streams.mask([line.text], source, line.part.line, ended=True)
        return Line(line.stream, text, line.part) if masked.text == line.text else masked

    def _mask_struct(self, struct: S) -> S:
        changed: dict[str, object] = {}
        for name in free_text_fields(type(struct)):
            value = getattr(struct, name)
            if value:
                changed[name] = self._mask_value(value)
        if isinstance(struct, Change) and struct.attribute and struct.subject != struct.path:
            # The attribute repeats the end of the path, where it may be a part of a secret.
            is_shown = str(changed["path"]).endswith(f" ({changed['attribute']})")
            changed["attribute"] = changed["attribute"] if is_shown else MASK
        return msgspec.structs.replace(struct, **changed) if changed else struct

    def _mask_value(self, value: object) -> object:
        if isinstance(value, str):
            return self.mask(value)
        if isinstance(value, list):
            items = cast("list[object]", value)
            if all(isinstance(item, str) for item in items):  # lines, such as output_tail
                return list(self._secrets.mask_lines(cast("list[str]", items)))
            return [self._mask_value(item) for item in items]
        if isinstance(value, dict):
            return {
                key: self._mask_value(item)
                for key, item in cast("dict[str, object]", value).items()
            }
        return self._mask_struct(value) if isinstance(value, msgspec.Struct) else value


def _texts(lines: Sequence[Line], stream: Stream) -> list[str]:
    return [line.text for line in lines if line.stream == stream]


def _with_texts(lines: Sequence[Line], stream: Stream, texts: Sequence[str]) -> list[Line]:
    replacements = iter(texts)
    return [
        Line(stream, next(replacements), line.part) if line.stream == stream else line
        for line in lines
    ]


def _streams(lines: Sequence[Line]) -> set[Stream]:
    return {line.stream for line in lines}
