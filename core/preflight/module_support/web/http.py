"""Fetch a URL into a file, under the same rules on every target and on the controller.

A client sends single requests. Redirects, cookies, credentials and busy servers are handled here.

Relative redirects follow RFC 3986 even where curl does not, as in a path that starts with ``//``.
"""

from __future__ import annotations

import asyncio
import math
import re
import time
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from http import HTTPStatus
from typing import NamedTuple

import msgspec

from preflight.errors import ModuleError, Reason
from preflight.interfaces.module import TaskContext
from preflight.module_support.params import quote_path
from preflight.module_support.script_output import NEED, NO_TOOL, error_summary
from preflight.module_support.web.statuses import (
    BUSY,
    answer_problem,
    download_problem,
    tunnel_problem,
)
from preflight.module_support.web.urls import parse_url

WHOLE_FILE = (HTTPStatus.OK, HTTPStatus.NON_AUTHORITATIVE_INFORMATION)
ENDED_EARLY = "the transfer ended early"

_MAX_REDIRECTS = 50
_REDIRECTS = (300, 301, 302, 303, 307, 308)
_TEMPORARY_ERRORS = (408, 429, 502, 503, 504)
_DEFAULT_HEADERS = {"User-Agent": "preflight", "Accept": "*/*", "Accept-Encoding": "identity"}
_CURL_CANNOT_RESUME = 33
_CURL_TOO_LARGE = 63
# curl's text for these exit codes can quote the proxy's URL, or a part of its password.
_CURL_PROXY_PROBLEMS = {
    4: "curl does not support the kind of proxy in {}",
    5: "{} is not a valid URL, or its host is unknown: check it, and percent-encode its password",
    7: "cannot connect to the server, or to {}",
    28: "timed out waiting for the server, or for {}",
    97: "{} did not connect to the server",
    **dict.fromkeys((1, 8, 52, 56), answer_problem("{}")),
}
_KILLED = (-9, 128 + 9, 256 + 9)  # as Python, most shells and ksh report SIGKILL

# The curl of a run that lost its connection would go on writing, even after the file is verified.
_STOP_EARLIER_CURL = r"""
stop() { case $2 in *" --output ${path%/*}/"*) kill -9 "$1" ;; esac; }
if [ -r /proc/self/comm ]; then
  for process in /proc/[0-9]*; do
    read -r name <"$process/comm" && [ "$name" = curl ] &&
      stop "${process##*/}" "$(tr '\000' ' ' <"$process/cmdline")"
  done
else
  ps -axww -o pid= -o command= | while read -r pid command; do
    case $command in curl\ *) stop "$pid" "$command" ;; esac
  done
fi 2>/dev/null
"""

# curl's own decoder accepts a stream that is cut short, and rejects one with several members.
_GUNZIP = r"""
need gzip
[ -s "$path" ] || exit 0
gzip -dc <"$path" >"$path.plain" && mv -f "$path.plain" "$path" || { rm -f "$path.plain"; exit 1; }
"""


class TakenOverError(ModuleError):
    """curl was killed, as it is by a later run that downloads to the same staging folder."""


class Request(NamedTuple):
    """A GET request whose body is written to ``path``, which has its first ``offset`` bytes.

    The file may grow to ``max_bytes``. If the server compresses it with gzip, it is unpacked
    ``gzip_layers`` times.
    """

    url: str
    headers: Mapping[str, str]
    timeout_s: int
    path: str
    offset: int = 0
    max_bytes: int | None = None
    gzip_layers: int = 0


class Response(msgspec.Struct, frozen=True, kw_only=True):
    """The outcome of one request. ``status`` is 0 if the server did not answer.

    ``headers`` are lines. ``has_file`` means that the body was the file, or the requested rest.
    ``proxy`` is the setting that names a proxy, as in "the target's http_proxy".
    """

    status: int = 0
    headers: list[str] = []
    has_file: bool = False
    too_large: bool = False
    error: str = ""
    proxy: str = ""

    @property
    def is_gzipped(self) -> bool:
        return any("gzip" in value.lower() for value in self.values("content-encoding"))

    def values(self, name: str) -> list[str]:
        """Return the values of the headers with this lower-case name."""
        fields = (line.partition(":") for line in self.headers)
        return [value.strip() for key, _, value in fields if key.lower() == name]

    def header(self, name: str) -> str:
        """Return the first such value, or an empty string."""
        return next(iter(self.values(name)), "")


Send = Callable[[Request], Awaitable[Response]]


async def fetch(
    request: Request,
    send: Send,
    *,
    has_checksum: bool,
    report: Callable[[str], None] = lambda _: None,
) -> Response:
    """Follow redirects, and return the last response, whose ``error`` is set unless it succeeded.

    Headers and credentials are sent only to the origin that they were given for. ``report`` is
    told of each wait for a busy server.
    """
    send = _Patience(send, request.timeout_s, report).send
    url, cookies = parse_url(request.url), _Cookies()
    first_origin, own_headers = url.origin, request.headers
    for _ in range(_MAX_REDIRECTS + 1):
        given = {**_DEFAULT_HEADERS}
        given |= {"Authorization": url.authorization} if url.authorization else {}
        given |= own_headers if url.origin == first_origin else {}
        headers = {name.title(): value for name, value in given.items()}
        request = request._replace(url=str(url), headers=cookies.add_to(headers, str(url)))
        response = await send(request)
        if request.offset and _rejects_range(response):
            request = request._replace(offset=0)
            response = await send(request)
        if response.status not in _REDIRECTS or not response.header("location"):
            return msgspec.structs.replace(response, error=_final_error(request, response))
        cookies.store(response, request.url)
        try:
            url = parse_url(response.header("location"), url)
        except ValueError:
            return Response(error="it redirects to something other than a plain HTTP URL")
        if request.url.startswith("https:") and url.origin.startswith("http:") and not has_checksum:
            return Response(error="it redirects from HTTPS to HTTP: set checksum to accept that")
    return Response(error=f"it redirects more than {_MAX_REDIRECTS} times")


def _rejects_range(response: Response) -> bool:
    """Return whether only a request for the whole file can help, which costs the partial data."""
    undecided = (0, HTTPStatus.REQUESTED_RANGE_NOT_SATISFIABLE, *_REDIRECTS, *_TEMPORARY_ERRORS)
    return not response.has_file and response.status not in undecided


def _final_error(request: Request, response: Response) -> str:
    if response.has_file:
        part = re.fullmatch(r"bytes \d+-(\d{1,19})/(\d{1,19})", response.header("content-range"))
        is_short = request.offset and part and int(part[1]) + 1 < int(part[2])
        return response.error or (ENDED_EARLY if is_short else "")
    if request.offset and response.status == HTTPStatus.REQUESTED_RANGE_NOT_SATISFIABLE:
        return ""  # probably complete already; the checksum decides
    if not response.status:
        return response.error or "the server did not respond"
    if (wait_s := _retry_after(response)) is not None:
        problem = f"the server returned HTTP {response.status}, and asks to wait {wait_s} s"
        return f"{problem}, which would exceed timeout: try again then, or raise timeout"
    return download_problem(response.status, response.proxy)


class _Patience:
    """Repeats a request when a busy server says so, until the waits add up to ``limit_s``."""

    def __init__(self, send: Send, limit_s: int, report: Callable[[str], None]) -> None:
        self._send, self._left_s, self._report = send, limit_s, report

    async def send(self, request: Request) -> Response:
        while True:
            response = await self._send(request)
            wait_s = _retry_after(response)
            if wait_s is None or wait_s > self._left_s:
                return response
            self._left_s -= wait_s
            self._report(f"the server is busy (HTTP {response.status}): trying again in {wait_s} s")
            await asyncio.sleep(wait_s)


def _retry_after(response: Response) -> int | None:
    """Return the seconds that a busy server asks to wait. At least 1, so that the repeats end."""
    if response.status not in BUSY:
        return None
    value = response.header("retry-after")
    if re.fullmatch(r"[0-9]{1,18}", value):
        return max(1, int(value))
    if (end := _parse_date(value)) is None:
        return None
    now = _parse_date(response.header("date")) or time.time()  # the two clocks may differ
    return max(1, math.ceil(end - now))


def _parse_date(text: str) -> int | None:
    from email.utils import mktime_tz, parsedate_tz  # slow to import

    with suppress(ValueError, OverflowError):
        if fields := parsedate_tz(text):
            return mktime_tz(fields)
    return None


class _Cookies:
    """The cookies that the redirects of one download have set."""

    def __init__(self) -> None:
        from http.cookiejar import CookieJar  # slow to import, like urllib.request

        self._jar = CookieJar()

    def store(self, response: Response, url: str) -> None:
        from email.message import Message
        from io import BytesIO
        from urllib.request import Request
        from urllib.response import addinfourl

        headers = Message()
        for value in response.values("set-cookie"):
            if not re.search(r"[\x00-\x08\n-\x1f\x7f]", value):
                headers["Set-Cookie"] = value.encode(errors="surrogateescape").decode("latin-1")
        reply = addinfourl(BytesIO(), headers, url)
        self._jar.extract_cookies(reply, Request(url))  # pyright: ignore[reportArgumentType]  # it needs only info()

    def add_to(self, headers: dict[str, str], url: str) -> dict[str, str]:
        from urllib.request import Request

        request = Request(url)
        self._jar.add_cookie_header(request)
        stored = request.get_header("Cookie", "").encode("latin-1").decode(errors="surrogateescape")
        cookies = "; ".join(filter(None, (stored, headers.get("Cookie"))))
        return {**headers, "Cookie": cookies} if cookies else headers


async def send_with_curl(request: Request, ctx: TaskContext) -> Response:
    """Send one request from a POSIX target. The URL and headers stay off the command line."""
    options = [("url", request.url)]
    for name, value in request.headers.items():
        options.append(("header", f"{name}: {value}" if value else f"{name};"))
    if request.max_bytes is not None:
        options.append(("max-filesize", str(max(1, request.max_bytes - request.offset))))
    config = "".join(
        '{} = "{}"\n'.format(name, re.sub(r'["\\]', r"\\\g<0>", value)) for name, value in options
    )
    seconds = request.timeout_s
    names = ["https_proxy", "HTTPS_PROXY"] if request.url.startswith("https:") else ["http_proxy"]
    set_names = " ".join(f"${{{name}:+{name}}}" for name in (*names, "all_proxy", "ALL_PROXY"))
    # With a limit of zero redirects, curl does not save the body of a redirect.
    command = f"""{NEED}need curl
path={quote_path(request.path)}{_STOP_EARLIER_CURL}
: >>"$path"
set -- {set_names}
curl -q --config - --silent --show-error --fail --globoff --location --max-redirs 0 \\
  --connect-timeout {seconds} --speed-time {seconds} --speed-limit 1 \\
  --continue-at {"-" if request.offset else 0} \\
  --output "$path" --dump-header - --write-out "\\n%{{http_code}},%{{http_connect}},${{1-}}" """
    result = await ctx.exec(command, stdin=config.encode(errors="surrogateescape"))
    if result.exit_code == NO_TOOL:
        message = "curl not found on the target: install it, or set via: controller"
        raise ModuleError(message, Reason.MISSING_PREREQUISITE)
    if result.exit_code in _KILLED:
        raise TakenOverError(
            "curl was killed, probably because another apply began to download the same file: "
            "apply again when that run has ended"
        )
    heads, _, last_line = result.stdout.decode(errors="surrogateescape").rpartition("\n")
    summary = re.fullmatch(r"(\d+),(\d+),(\w*)", last_line)
    status, tunnel_status = (int(summary[1]), int(summary[2])) if summary else (0, 0)
    proxy = f"the target's {summary[3]}" if summary and summary[3] else ""
    error = error_summary(result, prefer=("curl:",)) if result.exit_code else ""
    if proxy and not status:
        if tunnel_status >= HTTPStatus.MULTIPLE_CHOICES:
            error = tunnel_problem(tunnel_status, proxy)
        elif result.exit_code in _CURL_PROXY_PROBLEMS:
            error = _CURL_PROXY_PROBLEMS[result.exit_code].format(proxy)
    is_rest = bool(request.offset) and status == HTTPStatus.PARTIAL_CONTENT
    response = Response(
        status=status,
        headers=heads.rpartition("\nHTTP/")[2].split("\n"),  # proxies and hints come first
        has_file=(status in WHOLE_FILE or is_rest) and result.exit_code != _CURL_CANNOT_RESUME,
        too_large=result.exit_code == _CURL_TOO_LARGE,
        error=error,
        proxy=proxy,
    )
    if response.is_gzipped and response.has_file and not error:
        for _ in range(request.gzip_layers):
            if error := await _gunzip(request.path, ctx):
                return msgspec.structs.replace(response, error=error)
    return response


async def _gunzip(path: str, ctx: TaskContext) -> str:
    """Unpack a file in place, and return an error message or ""."""
    result = await ctx.exec(f"{NEED}path={quote_path(path)}{_GUNZIP}")
    if result.exit_code == NO_TOOL:
        return "gzip not found on the target: install it, or set via: controller"
    return f"cannot unpack it: {error_summary(result)}" if result.exit_code else ""
