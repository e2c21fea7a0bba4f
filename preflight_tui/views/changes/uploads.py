"""Add up what a run has sent to its machines, or would send."""

from __future__ import annotations

from preflight.events import TaskFinished
from preflight.text import format_bytes
from preflight_tui.views.changes.outlook import is_waiting

_NOTABLE_BYTES = 1_000_000
_TOLERANCE = 0.2


class Uploads:
    def __init__(self) -> None:
        self._to_send_bytes = 0
        self._to_update_bytes = 0
        self._to_save_bytes = 0
        self._uncertain_bytes = 0
        self._sent_bytes = 0
        self._has_unchecked = False
        self._is_interrupted = False  # so the last bytes may not have left the controller

    def add(self, event: TaskFinished) -> None:
        self._to_send_bytes += event.to_send_bytes
        self._to_update_bytes += event.to_update_bytes
        self._to_save_bytes += event.to_save_bytes
        self._uncertain_bytes += (
            event.to_update_bytes if event.to_save_bytes else event.to_send_bytes
        )
        self._sent_bytes += event.sent_bytes
        self._is_interrupted |= bool(event.sent_bytes) and event.status not in ("ok", "changed")
        if event.module in ("sync", "archive", "file") and not event.to_send_bytes:
            waits = bool(event.outlook and event.outlook.waits_for) or is_waiting(event)
            self._has_unchecked |= waits

    def describe(self, *, is_check: bool) -> str:
        """Return a sentence, or nothing if the files are small."""
        if max(self._to_send_bytes, self._sent_bytes) < _NOTABLE_BYTES:
            return ""
        if is_check:
            caveat = ", not counting tasks that wait for others" if self._has_unchecked else ""
            amount = self._estimate() if self._to_save_bytes else f"At most {self._to_send()}"
            return f"{amount}{caveat}."
        return f"{'At most ' if self._is_interrupted else ''}{format_bytes(self._sent_bytes)} sent."

    def _estimate(self) -> str:
        expected = self._to_send_bytes - self._to_save_bytes
        is_close = self._uncertain_bytes <= expected * _TOLERANCE
        whole = f"{format_bytes(self._to_send_bytes)} without reuse and compression"
        return f"{'About' if is_close else 'At most'} {format_bytes(expected)} to send ({whole})"

    def _to_send(self) -> str:
        total, new_bytes = self._to_send_bytes, self._to_send_bytes - self._to_update_bytes
        if not self._to_update_bytes:
            return f"{format_bytes(total)} of new data to send"
        if not new_bytes:
            return f"{format_bytes(total)} of changed files to send (often only parts)"
        shares = f"{format_bytes(new_bytes)} new, {format_bytes(self._to_update_bytes)} changed"
        return f"{format_bytes(total)} to send: {shares} (often only parts)"
