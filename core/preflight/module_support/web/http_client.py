"""Download a file on the controller. This module is slow to import."""

from __future__ import annotations

import http.client
import ssl
import zlib
from functools import partial
from gzip import BadGzipFile, GzipFile
from http import HTTPStatus

import msgspec
from urllib3.exceptions import ReadTimeoutError

from preflight.module_support.web.authorities import certificate_advice
from preflight.module_support.web.connection import NETWORK_ERRORS, Reply, exchange
from preflight.module_support.web.http import ENDED_EARLY, WHOLE_FILE, Request, Response
from preflight.module_support.web.proxies import ProxyError
from preflight.module_support.web.urls import parse_url
from preflight.system.threads import stop_if_cancelled

_BLOCK_BYTES = 256 * 1024
_INVALID_HTTP = (
    "the server did not answer in valid HTTP: check the scheme and port in url, or try via: target"
)


async def send_from_controller(request: Request) -> Response:
    headers = {
        name: value.encode(errors="surrogateescape").strip()
        for name, value in request.headers.items()
    }
    if request.offset:
        headers["Range"] = b"bytes=%d-" % request.offset
    try:
        url = parse_url(request.url)
        return await exchange(url, headers, partial(_receive, request), timeout_s=request.timeout_s)
    except (http.client.HTTPException, ValueError) as exc:
        if isinstance(exc, ssl.SSLCertVerificationError):  # which is a ValueError too
            return Response(error=f"{exc}; {certificate_advice(exc)}")
        return Response(error=_INVALID_HTTP)  # their text may repeat the request, with its secrets
    except (ProxyError, *NETWORK_ERRORS) as exc:
        return Response(error=str(exc))


def _receive(request: Request, reply: Reply) -> Response:
    response = Response(status=reply.status, headers=reply.headers, proxy=reply.proxy)
    is_rest = request.offset and response.status == HTTPStatus.PARTIAL_CONTENT
    if is_rest and response.header("content-range").startswith(f"bytes {request.offset}-"):
        start = request.offset
    elif response.status in WHOLE_FILE:
        start = 0
    else:
        return response
    if not reply.has_certain_end:
        return Response(error=_INVALID_HTTP)
    size = start + (reply.body.length_remaining or 0)
    too_large = request.max_bytes is not None and size > request.max_bytes
    layers = request.gzip_layers if response.is_gzipped else 0
    error = "it is too large" if too_large else _save(reply, request.path, start, layers)
    return msgspec.structs.replace(response, has_file=True, too_large=too_large, error=error)


def _save(reply: Reply, path: str, start: int, gzip_layers: int) -> str:
    """Write the body from position ``start``, and return an error message or ""."""
    stream = reply.body
    for _ in range(gzip_layers):
        stream = GzipFile(fileobj=stream, mode="rb")
    try:
        with open(path, "ab" if start else "wb") as file:
            while block := stream.read1(_BLOCK_BYTES):
                stop_if_cancelled()
                file.write(block)
    except (BadGzipFile, EOFError, zlib.error) as exc:
        return f"cannot unpack it: {exc}"
    except ReadTimeoutError:
        return "timed out"
    except OSError as exc:
        return str(exc) or ENDED_EARLY
    except NETWORK_ERRORS:
        return ENDED_EARLY
    return ""
