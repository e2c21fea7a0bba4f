"""Complete and take apart the address of a page, as Chromium does with one on its command line.

Nothing is encoded or decoded, and only the scheme changes its case. So a secret in the address
keeps the spelling by which it is masked.
"""

from __future__ import annotations

import re
from typing import NamedTuple

from preflight.system.patterns import lazy_pattern

_DEFAULT_PORTS = {"http": 80, "https": 443}
# In "localhost:8080/a", the first word is a host.
_SCHEME = lazy_pattern(r"(?ai)(?:https?|file):|[a-z][a-z0-9+-]*:(?![0-9]+(?:[/?#]|\Z))")
_HOST_AND_PORT = lazy_pattern(r"(\[[0-9A-Fa-f:.]+\]|[^\s:<>^|\[\]]+)(?::([0-9]{0,5}))?")
_MAX_PORT = 65535


class Address(NamedTuple):
    """The parts of an address. Only http and https have a host, a port and a login."""

    url: str = ""
    without_login: str = ""
    scheme: str = ""
    host: str = ""  # with brackets for IPv6; empty if the host or the port is malformed
    port: int = 0
    host_and_port: str = ""  # as written, so perhaps without a port
    login: str = ""  # all before the "@"


def parse_address(text: str) -> Address:
    """Return the parts of any text. A full path is a file, and the default scheme is http."""
    text = text.strip()
    if not text:
        return Address()
    if text.startswith("/"):
        scheme, rest = "file", f"//{text}"
    elif found := _SCHEME.match(text):
        scheme, rest = found[0][:-1].lower(), text[found.end() :]
    else:
        scheme, rest = "http", text
    if scheme in _DEFAULT_PORTS:
        return _web_address(scheme, rest.lstrip("/\\"))
    if scheme == "file" and not rest.startswith("//"):
        rest = f"///{rest.removeprefix('/')}"
    return Address(f"{scheme}:{rest}", f"{scheme}:{rest}", scheme)


def hide_login(text: str) -> str:
    """Hide what may be a name and a password, even in an address that is malformed."""
    return re.sub(r"(?s)[^/]*:(?!//).*@|(?<=://)[^/]+@", "…@", text) if "@" in text else text


def _web_address(scheme: str, rest: str) -> Address:
    authority = re.split(r"[/\\?#]", rest, maxsplit=1)[0]
    login, _, host_and_port = authority.rpartition("@")
    host, port = "", 0
    if (found := _HOST_AND_PORT.fullmatch(host_and_port)) and int(found[2] or 0) <= _MAX_PORT:
        host, port = found[1], int(found[2] or _DEFAULT_PORTS[scheme])
    without_login = f"{scheme}://{host_and_port}{rest.removeprefix(authority)}"
    return Address(f"{scheme}://{rest}", without_login, scheme, host, port, host_and_port, login)
