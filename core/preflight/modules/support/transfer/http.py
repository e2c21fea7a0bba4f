"""Fetch a URL into a file, on a target or the controller, under one set of redirect rules."""

from __future__ import annotations

import re
import string
from collections.abc import Awaitable, Callable, Mapping
from http import HTTPStatus
from pathlib import Path
from typing import NamedTuple
from urllib.parse import quote, urljoin, urlsplit

import msgspec

from preflight.errors import ModuleError, Reason
from preflight.interfaces.module import TaskContext
from preflight.modules.support.params import quote_path
from preflight.modules.support.script_output import NEED, NO_TOOL, error_summary
from preflight.modules.support.transfer.scratch import run_abandonable

_MAX_REDIRECTS = 10
_REDIRECTS = (301, 302, 303, 307, 308)
_BLOCK_BYTES = 256 * 1024
_CURL_CANNOT_RESUME = 33


class Request(NamedTuple):
    """A GET request whose body is written to ``path``, starting at ``offset``."""

    url: str
    headers: Mapping[str, str]
    timeout_s: int
    path: str
    offset: int = 0


class Response(msgspec.Struct, frozen=True):
    """The outcome of one request. ``status`` is 0 if the server did not answer."""

    status: int = 0
    location: str = ""
    error: str = ""


def normalize_url(url: str) -> str:
    """Escape spaces and non-ASCII characters. Raises ``ValueError`` for an unusable URL."""
    parts = urlsplit(url)
    if parts.scheme not in ("http", "https") or not parts.hostname or parts.port == 0:
        raise ValueError("url must start with http:// or https:// and a host name")
    if "@" in parts.netloc:
        raise ValueError("url cannot contain credentials: send an Authorization header instead")
    parts = parts._replace(netloc=parts.netloc.encode("idna").decode(), fragment="")
    return quote(parts.geturl(), safe=string.punctuation.replace("\\", ""))


def display_url(url: str) -> str:
    """Return a URL without its query, which often holds a token."""
    return url.partition("?")[0]


async def fetch(
    request: Request, send: Callable[[Request], Awaitable[Response]], *, has_checksum: bool
) -> str:
    """Fetch a URL, following redirects, and return an error message or "".

    Headers are never sent to another origin.
    """
    for _ in range(_MAX_REDIRECTS + 1):
        response = await send(request)
        if request.offset and response.status == HTTPStatus.REQUESTED_RANGE_NOT_SATISFIABLE:
            return ""  # probably complete already; the checksum decides
        is_resumed = request.offset and response.status == HTTPStatus.PARTIAL_CONTENT
        if is_resumed or response.status == HTTPStatus.OK:
            return response.error
        if not response.status:
            return response.error or "the server did not respond"
        if response.status not in _REDIRECTS or not response.location:
            return f"the server returned HTTP {response.status}: check url and headers"
        try:
            url = normalize_url(urljoin(request.url, response.location))
        except ValueError:
            return "it redirects to an address that is not a plain HTTP or HTTPS URL"
        old, new = urlsplit(request.url), urlsplit(url)
        if (old.scheme, new.scheme) == ("https", "http") and not has_checksum:
            return "it redirects from HTTPS to HTTP: set checksum to accept that"
        request = request._replace(url=url, headers=request.headers if old[:2] == new[:2] else {})
    return f"it redirects more than {_MAX_REDIRECTS} times"


async def send_with_curl(ctx: TaskContext, request: Request) -> Response:
    """Send one request from a POSIX target. The URL and headers stay off the command line."""
    options = [("url", request.url)]
    options += [("header", f"{name}: {value}") for name, value in request.headers.items()]
    config = "".join(
        '{} = "{}"\n'.format(name, re.sub(r'["\\]', r"\\\g<0>", value)) for name, value in options
    )
    path, seconds = quote_path(request.path), request.timeout_s
    # With a limit of zero redirects, curl reports the next URL without saving the redirect's body.
    command = f"""{NEED}need curl
[ {request.offset} != 0 ] || : >{path}
curl -q --config - --silent --show-error --fail --globoff --location --max-redirs 0 \\
  --connect-timeout {seconds} --speed-time {seconds} --speed-limit 1 \\
  --continue-at {request.offset} --output {path} --write-out '%{{http_code}} %{{redirect_url}}'"""
    result = await ctx.exec(command, stdin=config.encode())
    if result.exit_code == NO_TOOL:
        message = "curl not found on the target: install it, or set via: controller"
        raise ModuleError(message, Reason.MISSING_PREREQUISITE)
    if result.exit_code == _CURL_CANNOT_RESUME and request.offset:
        return await send_with_curl(ctx, request._replace(offset=0))
    status, _, location = result.text.partition(" ")
    error = error_summary(result, prefer=("curl:",)) if result.exit_code else ""
    return Response(int(status) if status.isdigit() else 0, location, error)


async def send_from_controller(request: Request) -> Response:
    """Send one request for a whole file from this process."""
    import urllib.request  # slow to import, and rarely needed
    from http.client import HTTPException

    def send(checkpoint: Callable[[], None]) -> Response:
        opener = urllib.request.OpenerDirector()  # without a handler for redirects
        opener.addheaders = [("User-agent", "preflight")]
        opener.add_handler(urllib.request.ProxyHandler())
        opener.add_handler(urllib.request.UnknownHandler())
        opener.add_handler(urllib.request.HTTPHandler())
        opener.add_handler(urllib.request.HTTPSHandler())
        http_request = urllib.request.Request(request.url, headers=dict(request.headers))
        with opener.open(http_request, timeout=request.timeout_s) as reply:
            if reply.status != HTTPStatus.OK:
                return Response(reply.status, reply.headers.get("Location", ""))
            with Path(request.path).open("wb") as file:
                while block := reply.read1(_BLOCK_BYTES):
                    checkpoint()
                    file.write(block)
            return Response(reply.status, error="the transfer ended early" if reply.length else "")

    try:
        return await run_abandonable(send)
    except (OSError, HTTPException) as exc:
        return Response(error=str(getattr(exc, "reason", None) or exc))
