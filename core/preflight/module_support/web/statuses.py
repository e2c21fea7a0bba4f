"""Explain the HTTP statuses that end a request, with advice that fits each.

``proxy`` is the setting that names the proxy, as in "the target's http_proxy", if it is known.
"""

from __future__ import annotations

from http import HTTPStatus

BUSY = (HTTPStatus.TOO_MANY_REQUESTS, HTTPStatus.SERVICE_UNAVAILABLE)


def login_problem(proxy: str) -> str:
    """Explain the status 407."""
    fix = f"check the user and password in {proxy or 'the proxy settings'}"
    return f"the proxy asks for a login (HTTP 407): {fix}"


def tunnel_problem(status: int, proxy: str) -> str:
    """Explain a proxy's refusal to connect to an HTTPS server."""
    if status == HTTPStatus.PROXY_AUTHENTICATION_REQUIRED:
        return login_problem(proxy)
    fix = "check the URL, or add its host to no_proxy"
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
        advice = "check url and headers"
    return f"the server returned HTTP {status}: {advice}"
