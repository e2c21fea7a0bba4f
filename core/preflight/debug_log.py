"""Diagnostic logging to stderr, with secrets masked in messages and tracebacks.

Modules log through ``logging.getLogger(__name__)``. Logging is process-wide, so the secrets to mask
are too. The debug output of libraries stays off, because it includes payloads.
"""

from __future__ import annotations

import logging

import msgspec

from preflight.events import (
    Event,
    ItemFinished,
    PluginCommand,
    TaskOutput,
    TaskProgress,
    TransferProgress,
    WireFrame,
)
from preflight.events.masking.process_secrets import PROCESS_SECRETS
from preflight.text import escape_controls

_log = logging.getLogger("preflight.events")

_DEBUG_FORMAT = "%(asctime)s %(levelname)s [%(process)d] %(name)s: %(message)s"
_OMITTED_FIELDS = ("seq", "ts", "run_id", "difference")


class _MaskingFormatter(logging.Formatter):
    def format(self, record: logging.LogRecord) -> str:
        """Format and mask a record, and escape terminal control characters."""
        try:
            text = super().format(record)
        except Exception:  # logging's own error report would print the arguments unmasked
            text = f"invalid log call at {record.pathname}:{record.lineno}"
        return "\n".join(map(escape_controls, mask(text).split("\n")))


def configure(*, debug: bool) -> None:
    """Log warnings, and with ``debug`` all of our records. Call it before reading any secret."""
    PROCESS_SECRETS.start()
    handler = logging.StreamHandler()
    handler.setFormatter(_MaskingFormatter(_DEBUG_FORMAT if debug else "%(message)s"))
    # Unlike a root handler, this leaves libraries that have a NullHandler silent.
    logging.lastResort = handler
    logging.raiseExceptions = False  # a failed write would also be reported unmasked
    logging.getLogger("asyncio").addFilter(_is_worth_logging)
    for package in ("preflight", "preflight_tui"):
        logging.getLogger(package).setLevel(logging.DEBUG if debug else logging.NOTSET)


def _is_worth_logging(record: logging.LogRecord) -> bool:
    """Drop asyncio's warning for each write to a lost connection. The task reports the loss."""
    return record.msg != "socket.send() raised exception."


def is_enabled() -> bool:
    """Return whether debug records are logged."""
    return _log.isEnabledFor(logging.DEBUG)


def hide(secret: str) -> None:
    """Mask ``secret`` in all later records."""
    PROCESS_SECRETS.hide(secret)


def mask(text: str) -> str:
    """Mask every secret that this process has seen since :func:`configure`."""
    return PROCESS_SECRETS.mask(text)


def log_event(event: Event) -> None:
    """Log an event's scalar fields, omitting bulk data that the run record already has."""
    if isinstance(event, TaskOutput | TaskProgress | TransferProgress | PluginCommand | WireFrame):
        return
    if isinstance(event, ItemFinished) and not event.error:
        return
    fields = (
        f"{name}={value!r}"
        for name, value in msgspec.structs.asdict(event).items()
        if isinstance(value, str | int | float) and value != "" and name not in _OMITTED_FIELDS
    )
    _log.debug("%s %s", event.__struct_config__.tag, " ".join(fields))
