"""Pass a repeated failure of shared work to the processes that wait for that work.

Each run and key has a folder. A process whose call the exception has ended leaves an empty file
``failed-ID``. A waiting call keeps an inbox, ``waiting-ID``. From the second failed process on, the
exception goes into every inbox. So a later call never sees it, and its text, which may hold a
secret, leaves the disk with the inbox.
"""

from __future__ import annotations

import os
from contextlib import suppress
from pathlib import Path

_PROCESS = os.urandom(8).hex()  # stands for the target, since each has its own process


class SharedFailures:
    """One call's use of the folder. If that is unusable, the call just takes its turn."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._inbox = folder / f"waiting-{os.urandom(8).hex()}"
        self.is_waiting = False

    def count(self) -> int:
        return len(list(self._folder.glob("failed-*")))

    def subscribe(self) -> None:
        if not self.is_waiting:
            self.is_waiting = True
            self._add(self._inbox.name)

    def unsubscribe(self) -> None:
        with suppress(OSError):
            self._inbox.unlink()

    def publish(self, exc: BaseException, message: str) -> None:
        """Record that ``exc`` has ended a call of this process with ``message``."""
        import pickle  # costs memory in every process that imports it

        self._add(f"failed-{_PROCESS}")
        if self.count() < 2:
            return
        pickled = b""
        with suppress(Exception):
            pickled = pickle.dumps(exc)
        for inbox in self._folder.glob("waiting-*"):
            # Without O_CREAT, so that an inbox that has just been removed stays so.
            with suppress(OSError), open(os.open(inbox, os.O_WRONLY | os.O_APPEND), "ab") as file:
                file.write(pickle.dumps((message, pickled)))

    def raise_if_published(self) -> None:
        """Raise a copy of the exception, so that the plugin's ``except`` clauses still match."""
        try:
            if not (data := self._inbox.read_bytes()):
                return
            import pickle

            message, pickled = pickle.loads(data)  # only this account can write to the cache
        except Exception:  # there is no inbox, or it is still being written
            return
        exc = RuntimeError(message)
        with suppress(Exception):  # not every exception survives pickling
            exc = pickle.loads(pickled)
        vars(exc)["_preflight_message"] = message
        raise exc

    def _add(self, name: str) -> None:
        with suppress(OSError):
            self._folder.mkdir(exist_ok=True)
            (self._folder / "lock").touch()  # lets the folder expire like an entry of the cache
            (self._folder / name).touch()
