"""The secrets that this process has seen, for text that passes no bus, such as a traceback."""

from __future__ import annotations

import threading

from preflight.events.masking import Secrets


class ProcessSecrets:
    """Threads may mask text and add secrets concurrently."""

    def __init__(self) -> None:
        self._pending: set[str] = set()  # indexed on first use, since most runs log nothing
        self._secrets: Secrets | None = None
        self._lock = threading.RLock()

    def start(self) -> None:
        """Begin with no secrets. A program that embeds the engine collects none without this."""
        self._pending, self._secrets, self._lock = set(), Secrets(), threading.RLock()

    def hide(self, secret: str) -> None:
        if self._secrets is not None:
            self._pending.add(secret)

    def mask(self, text: str) -> str:
        if self._secrets is None:
            return text
        with self._lock:
            while self._pending:
                self._secrets.add(self._pending.pop())
            return self._secrets.mask(text)


PROCESS_SECRETS = ProcessSecrets()
