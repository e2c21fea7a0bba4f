"""The controller's HTTP client. It is slow to import.

It uses only the transport of httpx2, because ``fetch`` handles redirects and cookies.
"""

from __future__ import annotations

import ssl
import urllib.request
from functools import partial
from http import HTTPStatus

import httpx2
import msgspec

from preflight.module_support.web.http import ENDED_EARLY, WHOLE_FILE, Request, Response
from preflight.system.threads import run_in_thread, stop_if_cancelled


async def send_from_controller(request: Request) -> Response:
    try:
        return await run_in_thread(partial(_send, request))
    except httpx2.ProtocolError:  # its text may repeat the request, with its secrets
        advice = "check the scheme and port in url, or try via: target"
        return Response(error=f"the server did not answer in valid HTTP: {advice}")
    except (OSError, httpx2.RequestError, httpx2.InvalidURL) as exc:
        return Response(error=str(exc))


def _send(request: Request) -> Response:
    headers = {
        name.encode(): value.encode(errors="surrogateescape").strip()
        for name, value in request.headers.items()
    }
    if request.offset:
        headers[b"Range"] = b"bytes=%d-" % request.offset
    extensions = {"timeout": httpx2.Timeout(request.timeout_s).as_dict()}
    message = httpx2.Request("GET", request.url, headers=headers, extensions=extensions)
    with _transport(message.url) as transport:
        reply = transport.handle_request(message)
        lines = [b":".join(field).decode(errors="surrogateescape") for field in reply.headers.raw]
        response = Response(status=reply.status_code, headers=lines)
        is_rest = request.offset and response.status == HTTPStatus.PARTIAL_CONTENT
        if is_rest and response.header("content-range").startswith(f"bytes {request.offset}-"):
            start = request.offset
        elif response.status in WHOLE_FILE:
            start = 0
        else:
            return response
        size = start + int(response.header("content-length") or 0)
        too_large = request.max_bytes is not None and size > request.max_bytes
        error = "it is too large" if too_large else _save(reply, request, start)
        return msgspec.structs.replace(response, has_file=True, too_large=too_large, error=error)


def _transport(url: httpx2.URL) -> httpx2.HTTPTransport:
    """Choose the proxy as urllib does, which knows the exceptions that Windows and macOS list."""
    proxy = urllib.request.getproxies().get(url.scheme)
    if not proxy or urllib.request.proxy_bypass(url.netloc.decode()):
        proxy = None
    elif "://" not in proxy:
        proxy = f"http://{proxy}"
    elif not proxy.lower().startswith(("http://", "https://")):
        raise httpx2.ProxyError(f"set the controller's {url.scheme}_proxy to an HTTP proxy")
    # Loading the trusted certificates is slow, and plain HTTP needs none.
    is_https = url.scheme == "https"
    context = ssl.create_default_context() if is_https else ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    return httpx2.HTTPTransport(verify=context, proxy=proxy)


def _save(reply: httpx2.Response, request: Request, start: int) -> str:
    """Write the body from position ``start``, and return an error message or ""."""
    decodes = request.decode and "gzip" in reply.headers.get("content-encoding", "").lower()
    if decodes:
        reply.headers["content-encoding"] = "gzip"  # httpx2 does not know the name x-gzip
    try:
        with open(request.path, "ab" if start else "wb") as file:
            for block in reply.iter_bytes() if decodes else reply.iter_raw():
                stop_if_cancelled()
                file.write(block)
    except httpx2.ProtocolError:
        return ENDED_EARLY
    except httpx2.DecodingError as exc:
        return f"cannot unpack it: {exc}"
    except (OSError, httpx2.RequestError) as exc:
        return str(exc) or ENDED_EARLY
    return ""
