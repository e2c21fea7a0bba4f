"""Explain the HTTP statuses that end a request, with advice that fits each.

``proxy`` is the setting that names the proxy, as in "the target's http_proxy", if it is known.
"""

from __future__ import annotations

from http import HTTPStatus

BUSY = (HTTPStatus.TOO_MANY_REQUESTS, HTTPStatus.SERVICE_UNAVAILABLE)


def login_problem(proxy: str, status: int = HTTPStatus.PROXY_AUTHENTICATION_REQUIRED) -> str:
    """Explain a proxy's refusal of a login."""
    fix = f"check the user and password in {proxy or 'the proxy settings'}"
    return f"the proxy asks for a login (HTTP {status:d}): {fix}"


def answer_problem(proxy: str) -> str:
    """Explain an answer that is missing or is not HTTP, as from a proxy that expects TLS."""
    fix = "check the URL, and whether the proxy needs https:// instead of http://"
    return f"no valid answer came from the server, or from {proxy}: {fix}"


def proxy_advice(status: int, proxy: str) -> str:
    """Return what to check about the proxy, if it may have sent the status itself, or ""."""
    if proxy and status == HTTPStatus.UNAUTHORIZED:  # tinyproxy's answer to a wrong password
        return f"; also check the user and password in {proxy}"
    if proxy and status == HTTPStatus.BAD_REQUEST:
        return f"; also check whether {proxy} needs https:// instead of http://"
    return ""


def tunnel_problem(status: int, proxy: str) -> str:
    """Explain a proxy's refusal to connect to an HTTPS server."""
    if status in (HTTPStatus.UNAUTHORIZED, HTTPStatus.PROXY_AUTHENTICATION_REQUIRED):
        return login_problem(proxy, status)
    fix = f"check the URL, or add its host to no_proxy{proxy_advice(status, proxy)}"
    return f"{proxy} did not connect to the server (HTTP {status}): {fix}"


def download_problem(status: int, proxy: str) -> str:
    """Explain a status that delivers no file."""
    if status == HTTPStatus.PROXY_AUTHENTICATION_REQUIRED:
        return login_problem(proxy)
    if status == HTTPStatus.TOO_MANY_REQUESTS:
        advice = "it gets too many requests, so try again later, or on fewer targets at once"
    elif status == HTTPStatus.REQUEST_TIMEOUT or status >= HTTPStatus.INTERNAL_SERVER_ERROR:
        advice = "it is busy or has a fault, so try again later"
        if proxy:
            advice += f", or check {proxy}"
    else:
        advice = f"check url and headers{proxy_advice(status, proxy)}"
    return f"the server returned HTTP {status}: {advice}"
