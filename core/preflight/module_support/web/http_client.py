"""The controller's HTTP client. It is slow to import."""

from __future__ import annotations

import gzip
import io
import re
import urllib.request
import zlib
from functools import partial
from http import HTTPStatus
from http.client import (
    BadStatusLine,
    HTTPConnection,
    HTTPException,
    HTTPResponse,
    HTTPSConnection,
    IncompleteRead,
    parse_headers,
)
from socket import socket

import msgspec

from preflight.module_support.web.http import ENDED_EARLY, WHOLE_FILE, Request, Response
from preflight.system.threads import run_in_thread, stop_if_cancelled

_BLOCK_BYTES = 256 * 1024
_ERRORS = (OSError, HTTPException, EOFError, zlib.error)


class _Reader(io.BufferedReader):
    """Replaces malformed header lines, after which http.client would ignore all other headers."""

    in_head = True
    _at_status = True

    def readline(self, size: int | None = -1, /) -> bytes:
        line = super().readline(size)
        is_status, self._at_status = self._at_status, line in (b"\r\n", b"\n")
        if not self.in_head or is_status or self._at_status or not line.endswith(b"\n"):
            return line
        if not re.match(rb"[!-9;-~]+:|[ \t]", line):
            return b"Malformed:\n"
        return line.rstrip(b"\r\n").replace(b"\r", b" ") + b"\n"


class _FinalResponse(HTTPResponse):
    """Skips all interim responses, such as 103 Early Hints. The base class skips only 100."""

    def __init__(self, sock: socket, *, method: str | None = None) -> None:
        super().__init__(sock, method=method)
        self.fp = self._reader = _Reader(self.fp.detach())
        while re.match(rb"HTTP/1\.\d 1", self.fp.peek()):
            self.fp.readline(_BLOCK_BYTES)
            parse_headers(self.fp)

    def begin(self) -> None:
        super().begin()
        self._reader.in_head = False


class _Connection(HTTPConnection):
    response_class = _FinalResponse


class _TlsConnection(HTTPSConnection):
    response_class = _FinalResponse


class _Handler(urllib.request.AbstractHTTPHandler):
    def http_open(self, request: urllib.request.Request) -> HTTPResponse:
        return self.do_open(_Connection, request)

    def https_open(self, request: urllib.request.Request) -> HTTPResponse:
        return self.do_open(_TlsConnection, request)

    http_request = https_request = urllib.request.AbstractHTTPHandler.do_request_


async def send_from_controller(request: Request) -> Response:
    try:
        return await run_in_thread(partial(_send, request))
    except _ERRORS as exc:
        return Response(error=_describe(exc))


def _send(request: Request) -> Response:
    opener = urllib.request.OpenerDirector()  # without a handler for redirects
    opener.add_handler(urllib.request.ProxyHandler())
    opener.add_handler(urllib.request.UnknownHandler())
    opener.add_handler(_Handler())
    # http.client represents the bytes of a header as Latin-1.
    headers = {
        name: value.encode(errors="surrogateescape").decode("latin-1")
        for name, value in request.headers.items()
    }
    if request.offset:
        headers["Range"] = f"bytes={request.offset}-"
    http_request = urllib.request.Request(request.url, headers=headers)
    with opener.open(http_request, timeout=request.timeout_s) as reply:
        lines = [
            f"{name}:{value}".encode("latin-1").decode(errors="surrogateescape")
            for name, value in reply.getheaders()
        ]
        response = Response(status=reply.status, headers=lines)
        is_rest = request.offset and reply.status == HTTPStatus.PARTIAL_CONTENT
        if is_rest and response.header("content-range").startswith(f"bytes {request.offset}-"):
            start = request.offset
        elif reply.status in WHOLE_FILE:
            start = 0
        else:
            return response
        too_large = (
            request.max_bytes is not None and start + (reply.length or 0) > request.max_bytes
        )
        error = "it is too large" if too_large else _save(reply, request, start)
        return msgspec.structs.replace(response, has_file=True, too_large=too_large, error=error)


def _save(reply: HTTPResponse, request: Request, start: int) -> str:
    """Write the body from position ``start``, and return an error message or ""."""
    is_encoded = "gzip" in reply.getheader("Content-Encoding", "").lower()
    body = gzip.GzipFile(fileobj=reply) if request.decode and is_encoded else reply
    try:
        with open(request.path, "ab" if start else "wb") as file:
            while block := body.read1(_BLOCK_BYTES):
                stop_if_cancelled()
                file.write(block)
    except _ERRORS as exc:
        return _describe(exc)
    return ENDED_EARLY if reply.length else ""


def _describe(error: Exception) -> str:
    if isinstance(error, BadStatusLine):  # its text may repeat the request, with its secrets
        return "the server did not answer in HTTP: check the scheme and port in url"
    if isinstance(error, IncompleteRead | EOFError):
        return ENDED_EARLY
    return str(getattr(error, "reason", None) or error)
