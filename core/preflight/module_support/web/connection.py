"""Send one request from the controller, for a download, a webhook or a heartbeat.

This module is slow to import. It uses urllib3's connections without its pools, because a pool
escapes the URL again, which would invalidate a signed URL.
"""

from __future__ import annotations

import asyncio
import http.client
import io
import re
import socket
import ssl
from collections.abc import Callable, Generator, Mapping
from contextlib import closing, contextmanager, suppress
from functools import partial
from typing import NamedTuple, TypeVar

import urllib3
import urllib3.util
from aiohappyeyeballs import start_connection  # pyright: ignore[reportUnknownVariableType]
from urllib3.connection import HTTPConnection, HTTPSConnection, ProxyConfig

from preflight.module_support.web.answer_head import Head, read_head
from preflight.module_support.web.authorities import certificate_advice, tls_context
from preflight.module_support.web.proxies import Proxy, ProxyError, choose_proxy
from preflight.module_support.web.statuses import answer_problem, tunnel_problem
from preflight.module_support.web.urls import Url
from preflight.system.threads import run_in_thread

T = TypeVar("T")

NETWORK_ERRORS = (OSError, http.client.HTTPException, urllib3.exceptions.HTTPError)
"""What a request, or reading its body, can raise. Their text may quote the URL or the answer."""
_NO_VALID_ANSWER = (ConnectionError, http.client.BadStatusLine)
_FALLBACK_DELAY_S = 0.25  # before the next address is tried in parallel (RFC 8305)


class Reply(NamedTuple):
    """An answer whose body is unread, and is not decoded.

    ``proxy`` is the setting of the proxy that was used.
    """

    status: int
    headers: list[str]
    has_certain_end: bool
    body: urllib3.HTTPResponse
    proxy: str


async def exchange(
    url: Url,
    headers: Mapping[str, str | bytes],
    read: Callable[[Reply], T],
    *,
    timeout_s: float,
    body: bytes | None = None,
) -> T:
    """Send a GET request, or a POST request with ``body``, and ``read`` the answer in a thread.

    Redirects are not followed. Once this is cancelled, nothing more is sent.
    Raises :class:`ProxyError`, one of ``NETWORK_ERRORS``, or ``ValueError`` for an invalid header.
    """
    proxy = await run_in_thread(partial(choose_proxy, url))  # the system's settings may be slow
    try:
        tcp = await _open_tcp(proxy.url if proxy else url, timeout_s)
    except OSError as exc:
        if proxy:
            raise ProxyError(f"cannot connect to {proxy.setting}: {_reason(exc)}") from None
        raise

    def talk() -> T:
        with closing(_connection(url, proxy, timeout_s)) as connection:
            # The connection gets a copy, because TLS takes over the socket that it wraps.
            connection._new_conn = tcp.dup  # pyright: ignore[reportPrivateUsage]
            with _request(connection, url, proxy, headers, body) as reply:
                return read(reply)

    with tcp:
        try:
            return await run_in_thread(talk)
        finally:
            with suppress(OSError):
                tcp.shutdown(socket.SHUT_RDWR)  # this ends an abandoned thread too


async def _open_tcp(peer: Url, timeout_s: float) -> socket.socket:
    """Connect to the first of a name's addresses that answers."""
    resolve = partial(socket.getaddrinfo, peer.host, peer.port, type=socket.SOCK_STREAM)
    try:
        async with asyncio.timeout(timeout_s):
            addresses = await run_in_thread(resolve)
            tcp = await start_connection(addresses, happy_eyeballs_delay=_FALLBACK_DELAY_S)
    except TimeoutError:
        raise TimeoutError("timed out") from None
    except ConnectionRefusedError as exc:  # asyncio's text gives the address, and no cause
        raise ConnectionRefusedError(exc.errno, "Connection refused") from None
    tcp.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    tcp.settimeout(timeout_s)
    return tcp


@contextmanager
def _request(
    connection: HTTPConnection,
    url: Url,
    proxy: Proxy | None,
    headers: Mapping[str, str | bytes],
    body: bytes | None,
) -> Generator[Reply]:
    heads: list[Head] = []

    class LenientResponse(http.client.HTTPResponse):
        def begin(self) -> None:
            stream = self.fp
            heads.append(read_head(stream))
            self.fp = io.BufferedReader(io.BytesIO(heads[0].essentials()))
            try:
                super().begin()
            finally:
                self.fp = stream

    target = url.path + url.query
    if proxy and url.scheme == "http":
        target, headers = str(url), {**headers, **_login(proxy)}
    if "host" not in map(str.lower, headers):
        headers = {"Host": url.authority, **headers}
    _start_tls(connection, proxy)
    connection.response_class = LenientResponse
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
        head, setting = heads[0], proxy.setting if proxy else ""
        yield Reply(response.status, head.headers, head.framing is not None, response, setting)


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


def _start_tls(connection: HTTPConnection, proxy: Proxy | None) -> None:
    """Open the proxy's tunnel and the TLS sessions, as far as the URLs call for them."""
    try:
        connection.connect()
    except NETWORK_ERRORS as cause:
        if proxy and (refusal := re.match(r"Tunnel connection failed: (\d+)", str(cause))):
            raise ProxyError(tunnel_problem(int(refusal[1]), proxy.setting)) from None
        if proxy and not connection.has_connected_to_proxy:
            raise ProxyError(f"cannot connect to {proxy.setting}: {_reason(cause)}") from None
        if proxy and isinstance(cause, _NO_VALID_ANSWER):
            raise ProxyError(answer_problem(proxy.setting)) from None
        raise


def _reason(error: BaseException) -> str:
    """Describe a failure to connect, without the host's name."""
    if isinstance(error, ssl.SSLCertVerificationError):
        return f"its certificate was not accepted; {certificate_advice(error)}"
    if isinstance(error, ssl.SSLError):
        return "it does not answer in TLS, so try http:// instead of https://"
    if isinstance(error, TimeoutError):
        return "timed out"
    return (isinstance(error, OSError) and error.strerror) or "it does not answer in HTTP"
