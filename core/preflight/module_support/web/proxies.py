"""Choose the proxy for a request from the controller.

A proxy's URL may hold a password, so errors name the setting that it came from, and never quote it.
"""

from __future__ import annotations

import ipaddress
import os
import re
import urllib.request
from typing import NamedTuple

from preflight.module_support.web.urls import Url, parse_url


class ProxyError(Exception):
    """The proxy cannot be used. The text is safe to show."""


class Proxy(NamedTuple):
    """An HTTP proxy. ``setting`` says where it is configured, in words for a message."""

    url: Url
    setting: str


def choose_proxy(url: Url) -> Proxy | None:
    """Return the proxy for ``url``, or ``None`` to connect directly. Raises :class:`ProxyError`."""
    if not urllib.request.getproxies_environment():
        # Without any variable, urllib reads the settings of Windows and macOS.
        value = urllib.request.getproxies().get(url.scheme)
        if not value or urllib.request.proxy_bypass(url.authority):
            return None
        return _parse(value, "the controller's system proxy")
    name = _first_set(f"{url.scheme}_proxy", f"{url.scheme.upper()}_PROXY")
    if name == "HTTP_PROXY" and "http_proxy" in os.environ:
        name = ""  # an empty http_proxy means no proxy, to curl as well as to Python
    if not name:
        name = _first_set("all_proxy", "ALL_PROXY")
        if not name or not _is_http(os.environ[name]):  # often a SOCKS proxy for other programs
            return None
    if _is_exempt(url, os.environ.get("no_proxy") or os.environ.get("NO_PROXY", "")):
        return None
    return _parse(os.environ[name], f"the controller's {name}")


def _first_set(*names: str) -> str:
    return next((name for name in names if os.environ.get(name)), "")


def _is_http(value: str) -> bool:
    return "://" not in value or value.strip().lower().startswith(("http://", "https://"))


def _parse(value: str, setting: str) -> Proxy:
    if not _is_http(value):
        raise ProxyError(f"set {setting} to an HTTP proxy")
    text = value if "://" in value else f"http://{value.strip()}"
    problem = f"{setting} is not a valid URL: check its port, and percent-encode its password"
    if re.search(r"[/?#].*@", text.partition("://")[2]):  # the user would be taken for the host
        raise ProxyError(problem)
    try:
        return Proxy(parse_url(text), setting)
    except ValueError:
        raise ProxyError(problem) from None


def _is_exempt(url: Url, no_proxy: str) -> bool:
    """Return whether an entry of ``no_proxy`` covers the URL's host."""
    if no_proxy.strip() == "*":
        return True
    for entry in no_proxy.lower().replace(",", " ").split():
        is_ipv6 = entry.count(":") > 1 and not entry.startswith("[")
        pattern = entry if is_ipv6 else entry.removesuffix(f":{url.port}").strip("[]")
        if _covers(pattern, url.host):
            return True
    return False


def _covers(pattern: str, host: str) -> bool:
    try:
        address = ipaddress.ip_address(host)
    except ValueError:
        return f".{host.rstrip('.')}".endswith(f".{pattern.strip('.')}")
    try:
        return address in ipaddress.ip_network(pattern, strict=False)
    except ValueError:
        return False
