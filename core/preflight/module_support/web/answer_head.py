"""Read the status line and the headers of an HTTP answer, as leniently as curl does.

``http.client`` parses headers like those of an email. After one odd line it loses the others,
including the length of the body. It therefore gets only the headers that say where the body ends.
"""

from __future__ import annotations

import http.client
import re
from typing import IO, NamedTuple

_MAX_BYTES = 300 * 1024  # curl's limit
_INTERIM_STATUS = re.compile(r"HTTP/\S+ +1(?!01)\d\d\b")  # such as 103 Early Hints


class Head(NamedTuple):
    """``framing`` is the header that says where the body ends.

    It is empty if the body ends with the connection, and ``None`` if the end is uncertain.
    """

    status_line: str
    headers: list[str]
    framing: str | None

    def essentials(self) -> bytes:
        """Return what ``http.client`` needs in order to read the body."""
        if not self.status_line:
            return b""
        return f"{self.status_line}\r\n{self.framing or ''}\r\n\r\n".encode(errors="replace")


def read_head(stream: IO[bytes]) -> Head:
    """Read up to the body of the final answer. Raises ``http.client.HTTPException``."""
    left = _MAX_BYTES

    def next_line() -> str | None:
        nonlocal left
        line = stream.readline(left)
        left -= len(line)
        if not left:
            raise http.client.LineTooLong("headers")
        return line.decode(errors="surrogateescape").rstrip("\r\n") if line else None

    while True:
        status_line = next_line() or ""
        if not status_line.startswith("HTTP/"):  # http.client reports this
            return Head(status_line, [], None)
        headers: list[str] = []
        while line := next_line():
            if headers and line[0] in " \t":
                headers[-1] += " " + line.strip()
            else:
                name, colon, value = line.partition(":")
                headers.append(name.strip() + colon + value)
        if not _INTERIM_STATUS.match(status_line):
            is_complete = line is not None
            return Head(status_line, headers, _framing(headers) if is_complete else None)


def _framing(headers: list[str]) -> str | None:
    values: dict[str, set[str]] = {"content-length": set(), "transfer-encoding": set()}
    for line in headers:
        name, colon, value = line.lower().partition(":")
        if not colon:  # this may already be the body
            return None
        if name in values:
            values[name].update(part.strip() for part in value.split(","))
    if codings := values["transfer-encoding"] - {"", "identity"}:
        return "Transfer-Encoding: chunked" if codings == {"chunked"} else None
    if not values["content-length"]:
        return ""
    length, *others = values["content-length"]
    is_certain = not others and re.fullmatch(r"[0-9]{1,19}", length)
    return f"Content-Length: {length}" if is_certain else None
