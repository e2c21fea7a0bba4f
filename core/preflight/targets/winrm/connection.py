"""An asynchronous WinRM connection: the blocking client in a thread of its own."""

from __future__ import annotations

import asyncio
import logging
import queue
import threading
from concurrent.futures import Future

from preflight.interfaces.logins import announce_login
from preflight.targets.winrm.client import Client
from preflight.targets.winrm.config import WinrmConfig
from preflight.targets.winrm.errors import SOAP_FAULTS, PermanentError, classify

_log = logging.getLogger(__name__)


class HttpConnection:
    """Sends requests in order, and reconnects for the next request after a failure."""

    def __init__(self, config: WinrmConfig) -> None:
        self._config = config
        self._client: Client | None = None
        self._established = False
        self._has_logged_in = False  # at any time; a lost connection does not reset it
        self._requests: queue.SimpleQueue[tuple[str, Future[bytes]] | None] = queue.SimpleQueue()
        # An executor's thread would delay the exit of the process until a stalled request ends.
        threading.Thread(target=self._serve, name=f"winrm {config}", daemon=True).start()

    async def post(self, message: str) -> bytes:
        """Send a request and return the response. An empty message only logs in.

        Raises the result of :func:`classify`. Cancelling does not recall a request in flight.
        """
        response: Future[bytes] = Future()
        self._requests.put((message, response))
        try:
            return await asyncio.wrap_future(response)
        finally:
            if self._has_logged_in:  # announced here, since the thread lacks the caller's context
                announce_login()

    def log_in_early(self) -> None:
        """Start the login in the background. If it fails, the next request tries again."""
        self._requests.put(("", Future()))

    def close(self) -> None:
        """Close the connection once the queued requests have finished, without waiting."""
        self._requests.put(None)

    def _serve(self) -> None:
        while request := self._requests.get():
            message, response = request
            if not response.set_running_or_notify_cancel():
                continue
            try:
                response.set_result(self._send(message))
            except Exception as exc:  # the libraries below share no base class
                error = classify(exc, self._config, established=self._established)
                error.__cause__ = exc
                if isinstance(exc, SOAP_FAULTS):
                    self._established = True
                    # A fault follows a login, unless it is the refusal itself.
                    self._has_logged_in |= not isinstance(error, PermanentError)
                else:
                    self._disconnect()  # the encryption state would be out of step
                response.set_exception(error)
        self._disconnect()

    def _send(self, message: str) -> bytes:
        if self._client is None:
            _log.debug("connecting to %s (auth: %s)", self._config.endpoint, self._config.auth)
            self._client = Client(self._config)
            self._has_logged_in |= self._client.log_in()
        if not message:
            return b""
        response = self._client.send(message)
        self._established = self._has_logged_in = True
        return response

    def _disconnect(self) -> None:
        if self._client is not None:
            self._client.close()
        self._client, self._established = None, False
