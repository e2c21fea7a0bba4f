"""Send one request from the controller, for a download, a webhook or a heartbeat.

This module is slow to import. It uses urllib3's connections without its pools, because a pool
escapes the URL again, which would invalidate a signed URL.
"""

from __future__ import annotations

import http.client
import re
import ssl
from collections.abc import Generator, Mapping
from contextlib import ExitStack, closing, contextmanager
from typing import NamedTuple

import urllib3
import urllib3.util
from urllib3.connection import HTTPConnection, HTTPSConnection, ProxyConfig
from urllib3.exceptions import ConnectTimeoutError, HeaderParsingError
from urllib3.util.response import assert_header_parsing

from preflight.module_support.web.authorities import certificate_advice, tls_context
from preflight.module_support.web.proxies import Proxy, ProxyError, choose_proxy
from preflight.module_support.web.statuses import answer_problem, tunnel_problem
from preflight.module_support.web.urls import Url
from preflight.system.threads import stop_if_cancelled

NETWORK_ERRORS = (OSError, http.client.HTTPException, urllib3.exceptions.HTTPError)
"""What a request, or reading its body, can raise. Their text may quote the URL or the answer."""
_NO_VALID_ANSWER = (ConnectionError, http.client.BadStatusLine)


class Reply(NamedTuple):
    """An answer whose body is unread, and is not decoded.

    ``proxy`` is the setting of the proxy that was used. Without ``has_valid_headers``, some headers
    may be lost, so the end of the body is uncertain.
    """

    status: int
    headers: list[str]
    has_valid_headers: bool
    body: urllib3.HTTPResponse
    proxy: str


@contextmanager
def open_url(
    url: Url, headers: Mapping[str, str | bytes], timeout_s: float, body: bytes | None = None
) -> Generator[Reply]:
    """Send a GET request, or a POST request with ``body``. Redirects are not followed.

    Raises :class:`ProxyError`, one of ``NETWORK_ERRORS``, or ``ValueError`` for an invalid header.
    """
    heads: list[http.client.HTTPMessage] = []
    cleanup = ExitStack()

    class FinalResponse(http.client.HTTPResponse):
        def begin(self) -> None:
            """Skip interim answers such as 103 Early Hints. The base class skips only 100."""
            cleanup.callback(self.close)  # urllib3 leaves it open if it refuses a header
            super().begin()
            while http.HTTPStatus.PROCESSING <= self.status < http.HTTPStatus.OK:
                stop_if_cancelled()
                self.headers = None  # pyright: ignore[reportAttributeAccessIssue]  # as before begin()
                super().begin()
            heads.append(self.headers)

    proxy, target = choose_proxy(url), url.path + url.query
    if proxy and url.scheme == "http":
        target, headers = str(url), {**headers, **_login(proxy)}
    if "host" not in map(str.lower, headers):
        headers = {"Host": url.authority, **headers}
    with cleanup, closing(_connection(url, proxy, timeout_s)) as connection:
        _connect(connection, proxy)
        connection.response_class = FinalResponse
        try:
            connection.request(
                "GET" if body is None else "POST",
                target,
                body,
                headers,  # pyright: ignore[reportArgumentType]  # a value may be bytes
                preload_content=False,
                decode_content=False,
            )
            response = connection.getresponse()
        except _NO_VALID_ANSWER:
            if proxy and url.scheme == "http":  # a tunnel has shown that the proxy works
                raise ProxyError(answer_problem(proxy.setting)) from None
            raise
        with closing(response):
            response.headers.discard("Content-Encoding")  # or urllib3 would judge it
            head, setting = heads[0], proxy.setting if proxy else ""
            lines = [
                f"{name}:{value}".encode("latin-1").decode(errors="surrogateescape")
                for name, value in head.items()
            ]
            yield Reply(response.status, lines, _is_valid(head, response), response, setting)


def _login(proxy: Proxy) -> dict[str, str]:
    return {"Proxy-Authorization": proxy.url.authorization} if proxy.url.authorization else {}


def _connection(url: Url, proxy: Proxy | None, timeout_s: float) -> HTTPConnection:
    peer = proxy.url if proxy else url
    address = urllib3.util.parse_url(peer.origin) if proxy else None
    if url.scheme == peer.scheme == "http":  # loading the authorities is slow
        return HTTPConnection(peer.host, peer.port, timeout=timeout_s, proxy=address)
    context = tls_context()
    connection = HTTPSConnection(
        peer.host,
        peer.port,
        timeout=timeout_s,
        ssl_context=context,
        proxy=address,
        proxy_config=ProxyConfig(context, False, None, None) if proxy else None,
    )
    if proxy and url.scheme == "https":
        host = f"[{url.host}]" if ":" in url.host else url.host
        connection.set_tunnel(host, url.port, _login(proxy), peer.scheme)
    return connection


def _connect(connection: HTTPConnection, proxy: Proxy | None) -> None:
    try:
        connection.connect()
    except NETWORK_ERRORS as exc:
        cause = (isinstance(exc, ConnectTimeoutError) and exc.__cause__) or exc
        if proxy and (refusal := re.match(r"Tunnel connection failed: (\d+)", str(cause))):
            raise ProxyError(tunnel_problem(int(refusal[1]), proxy.setting)) from None
        if proxy and not connection.has_connected_to_proxy:
            raise ProxyError(f"cannot connect to {proxy.setting}: {_reason(cause)}") from None
        if proxy and isinstance(cause, _NO_VALID_ANSWER):
            raise ProxyError(answer_problem(proxy.setting)) from None
        raise cause from None


def _reason(error: BaseException) -> str:
    """Describe a failure to connect, without the host's name."""
    if isinstance(error, ssl.SSLCertVerificationError):
        return f"its certificate was not accepted; {certificate_advice()}"
    if isinstance(error, ssl.SSLError):
        return "it does not answer in TLS, so try http:// instead of https://"
    if isinstance(error, TimeoutError):
        return "timed out"
    return (isinstance(error, OSError) and error.strerror) or "it does not answer in HTTP"


def _is_valid(head: http.client.HTTPMessage, response: urllib3.HTTPResponse) -> bool:
    try:
        assert_header_parsing(head)
    except HeaderParsingError:
        return False
    if "Transfer-Encoding" in head:
        return [value.lower() for value in head.get_all("Transfer-Encoding", [])] == ["chunked"]
    return "Content-Length" not in head or response.length_remaining is not None
