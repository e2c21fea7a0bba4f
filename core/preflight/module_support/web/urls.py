"""Normalize and resolve HTTP URLs as curl does, so that every client sends the same request."""

from __future__ import annotations

import re
import string
from base64 import b64encode
from typing import NamedTuple
from urllib.parse import quote, unquote_to_bytes, urlsplit

from preflight.system.patterns import lazy_pattern

_PORTS = {"http": 80, "https": 443}
_SAFE = string.punctuation.replace("\\", "")
# urljoin would drop empty segments and an empty query, which a signed URL needs.
_REFERENCE = lazy_pattern(r"([A-Za-z][A-Za-z0-9+.-]*:)?(//[^/?#]*)?([^?#]*)(\?[^#]*)?")


class Url(NamedTuple):
    """An escaped URL. Its credentials are kept apart, as the value of an Authorization header."""

    origin: str
    path: str
    query: str
    authorization: str

    def __str__(self) -> str:
        return self.origin + self.path + self.query

    @property
    def scheme(self) -> str:
        return self.origin.partition("://")[0]

    @property
    def authority(self) -> str:
        """The host, and the port unless it is the scheme's default."""
        return self.origin.partition("://")[2]

    @property
    def host(self) -> str:
        """The name or address, without the brackets of IPv6."""
        return urlsplit(self.origin).hostname or ""

    @property
    def port(self) -> int:
        return urlsplit(self.origin).port or _PORTS[self.scheme]


def parse_url(text: str, base: Url | None = None) -> Url:
    """Parse a URL, which may be relative to ``base``.

    Raises ``ValueError``, whose message never quotes the URL, because that may hold a secret.
    """
    match = _REFERENCE.match(re.sub(r"[\t\r\n]", "", text.strip()))
    assert match is not None
    scheme, authority, path, query = match.groups("")
    if base is None or scheme or authority:
        scheme = scheme or (base.origin.partition("//")[0] if base else "")
        origin, authorization = _parse_authority(scheme + authority)
    else:
        origin, authorization = base.origin, ""
        if not path:
            path, query = base.path, query or base.query
        elif not path.startswith("/"):
            path = f"{base.path.rpartition('/')[0]}/{path}"
    if base is not None and origin == base.origin:
        authorization = authorization or base.authorization
    return Url(origin, _escape(_without_dots(path)), _escape(query), authorization)


def display_url(url: str) -> str:
    """Return a URL without its credentials and its query, which often holds a token."""
    return re.sub(r"//[^/]*@", "//", url.strip().partition("?")[0], count=1)


def _parse_authority(text: str) -> tuple[str, str]:
    try:
        parts = urlsplit(text)
        name, port = parts.hostname or "", parts.port
        host = name.encode("idna").decode()
    except ValueError:
        hint = "escape a password with the filters urlencode | replace('/', '%2F')"
        raise ValueError(f"url has an invalid host name or port: {hint}") from None
    if parts.scheme not in _PORTS or not host or port == 0:
        raise ValueError("url must start with http:// or https:// and a host name")
    if re.search("[ßς]", name):  # Python's older standard would turn these into another name
        raise ValueError("url needs this host name in its ASCII form, which starts with xn--")
    origin = f"{parts.scheme}://{f'[{host}]' if ':' in host else _escape(host)}"
    if port not in (None, _PORTS[parts.scheme]):
        origin += f":{port}"
    if not (parts.username or parts.password):
        return origin, ""
    credentials = unquote_to_bytes(_escape(f"{parts.username}:{parts.password or ''}"))
    return origin, f"Basic {b64encode(credentials).decode()}"


def _without_dots(path: str) -> str:
    kept: list[str] = []
    segments = path.split("/")[1:]
    for segment in segments:
        if segment == "..":
            del kept[-1:]
        elif segment != ".":
            kept.append(segment)
    if segments and segments[-1] in (".", ".."):
        kept.append("")
    return "/" + "/".join(kept)


def _escape(text: str) -> str:
    return quote(text, safe=_SAFE, errors="surrogateescape")
