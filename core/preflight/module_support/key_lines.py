"""Read the lines of an authorized_keys file, and tell which of them sshd would reject."""

from __future__ import annotations

import base64
import hashlib
import ipaddress
import re
import socket
from collections.abc import Callable, Iterator
from datetime import UTC, datetime, timedelta
from typing import NamedTuple

# More tolerant than sshd, so that a broken line is recognized and can be replaced or removed.
_KEY = r"(?P<type>(?:ssh|ecdsa|sk|rsa)-\S{1,64})\s+(?P<data>[A-Za-z0-9+/]+=*)"
_LINE = re.compile(
    r'(?:(?P<options>(?>\\"|"(?>\\"|[^"])*+"|[^\s"])++)\s+)??' + _KEY + r"(?P<comment>\s.*)?"
)
_OPTION = re.compile(r'(?P<name>[\w-]*)(?:="(?P<value>(?>\\"|[^"])*+)")?(?:,|$)')
_FLAG = re.compile(
    r"|restrict|cert-authority"
    r"|(no-)?((port|agent|x11)-forwarding|(touch|verify)-required|pty|user-rc)"
)
_DESTINATION = re.compile(r"(?:\[[^\]]*\]|(?!\[)[^:/]*)[:/](\*|\s*\+?[0-9]+|[a-z][a-z0-9-]+)")
_EXPIRY = re.compile(
    r"([0-9]{6})(0[1-9]|[12][0-9]|3[01])"
    r"((?:(?:[01][0-9]|2[0-3])(?:[0-5][0-9]){1,2})?)(?:Z|UTC)?",
    re.IGNORECASE,
)
_TYPES = re.compile(
    r"ssh-(ed25519|rsa|dss)|ecdsa-sha2-nistp(256|384|521)"
    r"|sk-(ssh-ed25519|ecdsa-sha2-nistp256)@openssh\.com"
)
_RSA_BITS = range(1024, 16385)
_MIN_KEY_BYTES = 32
_MAX_PREFIX = 128  # sshd reads a longer one as part of a host name


class KeyLine(NamedTuple):
    """A line with a public key. ``fields`` are the parts of the decoded ``data``."""

    text: str
    options: str
    data: str
    comment: str
    fields: tuple[bytes, ...]

    @property
    def type(self) -> str:
        """The key's algorithm."""
        return self.fields[0].decode("latin-1")

    @property
    def wire_format(self) -> bytes:
        """The key as a client sends it."""
        return _encode(self.fields)

    @property
    def fingerprint(self) -> str:
        """The fingerprint that ssh-keygen prints."""
        digest = hashlib.sha256(self.wire_format).digest()
        return "SHA256:" + base64.b64encode(digest).decode().rstrip("=")

    @property
    def has_second_key(self) -> bool:
        """Whether the comment holds another key, which sshd ignores."""
        starts = re.finditer(f"(?=({_KEY}))", self.comment)
        return any(parse_key_line(start[1]) for start in starts)

    def check(self) -> None:
        """Raise ``ValueError`` if sshd rejects the line, whatever its configuration."""
        key = self.text.removeprefix(self.options).removesuffix(self.comment)
        if re.search(r"[^\S \t]", key + self.comment[:1]):
            raise ValueError("has an unusual space, such as a no-break space: type it again")
        self._check_key()
        names: list[str] = []
        for name, value in self._options():
            _check_option(name, value)
            if name in ("command", "from", "principals") and name in names:
                raise ValueError(f"has the option {name} twice: keep one")
            names.append(name)
        if "principals" in names and "cert-authority" not in names:
            raise ValueError("has principals without cert-authority: add that, or remove them")

    def obstacle(self) -> str:
        """Return why a valid line allows no login today with sshd's defaults, or ""."""
        if self.type == "ssh-dss":
            return "is a DSA key, which sshd no longer accepts by default: use ed25519"
        for name, value in self._options():
            if name == "expiry-time" and _expiry(value or "") < datetime.now(UTC):
                return f"has expired ({value}): remove it, or change expiry-time"
        return ""

    def ignored_hosts(self) -> list[str]:
        """Return the patterns of ``from`` that match nothing, because they contain a space."""
        hosts = (dict(self._options()).get("from") or "").split(",")
        return [host for host in hosts if re.search(r"\s", host)]

    def _options(self) -> Iterator[tuple[str, str | None]]:
        position = 0
        while position < len(self.options):
            option = _OPTION.match(self.options, position)
            if option is None:
                raise ValueError('has a malformed option: write name="value", with commas between')
            yield option["name"].lower(), option["value"]
            position = option.end()

    def _check_key(self) -> None:
        if "-cert-" in self.type:
            raise ValueError("is a certificate: list its authority's key, with cert-authority")
        if not _TYPES.fullmatch(self.type):
            raise ValueError("has a key type that OpenSSH does not support: use ed25519")
        is_canonical = base64.b64encode(base64.b64decode(self.data)).decode() == self.data
        if not is_canonical or (self.type != "ssh-dss" and _is_damaged(self.fields)):
            raise ValueError("has a damaged key: copy it again from the .pub file")
        bits = int.from_bytes(self.fields[-1]).bit_length()
        if self.type == "ssh-rsa" and bits not in _RSA_BITS:
            raise ValueError(f"has an RSA key of {bits} bits, which sshd rejects: use ed25519")


def parse_key_line(line: str) -> KeyLine | None:
    """Return the key on a line, or ``None`` if there is no complete one."""
    text = line.removeprefix("\ufeff").strip()
    match = None if text.startswith("#") else _LINE.fullmatch(text)
    if match is None:
        return None
    try:
        data = base64.b64decode(match["data"])
    except ValueError:
        return None
    fields: list[bytes] = []
    offset = 0
    while offset < len(data):
        start = offset + 4
        offset = start + int.from_bytes(data[offset:start])
        fields.append(data[start:offset])
    if offset != len(data) or len(data) < _MIN_KEY_BYTES:
        return None
    name = _algorithm(match["type"].encode("utf-8", "replace"))
    if name != _algorithm(fields[0]):
        return None
    numbers = map(_shortest_number, fields[1:]) if name == b"ssh-rsa" else fields[1:]
    options, comment = match["options"] or "", match["comment"] or ""
    return KeyLine(text, options, match["data"], comment, (name, *numbers))


def _is_damaged(fields: tuple[bytes, ...]) -> bool:
    try:  # deferred: slow to import
        from cryptography.exceptions import UnsupportedAlgorithm
        from cryptography.hazmat.primitives.serialization import load_ssh_public_key
    except ImportError:  # a bundle's engine lacks it; staging has checked the playbook's keys
        return False
    try:
        load_ssh_public_key(fields[0] + b" " + base64.b64encode(_encode(fields)))
    except (ValueError, NotImplementedError, UnsupportedAlgorithm):
        return True
    return False


def _algorithm(name: bytes) -> bytes:
    return b"ssh-rsa" if name in (b"rsa-sha2-256", b"rsa-sha2-512") else name


def _shortest_number(field: bytes) -> bytes:
    """Drop the padding that would give one RSA key several fingerprints."""
    number = int.from_bytes(field, signed=True)
    return number.to_bytes(number.bit_length() // 8 + 1, signed=True)


def _encode(fields: tuple[bytes, ...]) -> bytes:
    return b"".join(len(field).to_bytes(4) + field for field in fields)


def _expiry(value: str) -> datetime:
    """Parse an expiry time. The target's time zone is unknown, so UTC stands in for it."""
    match = _EXPIRY.fullmatch(value)
    if match is None or match[1] < "1970":
        raise ValueError(value)
    month = datetime.strptime(f"{match[1]} {match[3]:0<6}", "%Y%m %H%M%S")
    return month.replace(tzinfo=UTC) + timedelta(days=int(match[2]) - 1)  # 31 April is 1 May


def _is_destination(value: str) -> bool:
    match = _DESTINATION.fullmatch(value)
    if match is None or match[1] == "*":
        return match is not None
    port = socket.getservbyname(match[1], "tcp") if match[1][0].isalpha() else int(match[1])
    return 0 < port < 2**16


def _is_host_list(value: str) -> bool:
    patterns = value.split(",")
    for pattern in patterns:
        address, _, bits = pattern.removeprefix("!").partition("/")
        if not address:
            return False
        if (
            bits.isdigit()
            and int(bits) <= _MAX_PREFIX
            and re.fullmatch(r"[0-9.]+|[0-9a-fA-F:.]*:.*", address)
        ):
            ipaddress.ip_network(f"{address}/{bits}")  # raises if host bits are set
    return any(not re.search(r"^!|\s|/.*\.", pattern) for pattern in patterns)


# Option -> the test of its value, which may also raise, and a description of valid ones.
_VALUES: dict[str, tuple[Callable[[str], object], str]] = {
    "command": (lambda _: True, "a command"),
    "principals": (lambda _: True, "names"),
    "from": (_is_host_list, "hosts or networks such as 192.0.2.0/24, with only commas between"),
    "expiry-time": (_expiry, "YYYYMMDD or YYYYMMDDHHMM"),
    "environment": (re.compile(r"[A-Za-z0-9_]+=").match, "NAME=value"),
    "permitopen": (_is_destination, "host:port"),
    "permitlisten": (
        lambda value: _is_destination(value if ":" in value else f"*:{value}"),
        "port or host:port",
    ),
    "tunnel": (re.compile(r"(?i)any|[0-9]{1,9}").fullmatch, "a number"),
}


def _check_option(name: str, value: str | None) -> None:
    if name not in _VALUES:
        if value is None and _FLAG.fullmatch(name):
            return
        raise ValueError(f"has the option {name!r} in a form that sshd does not know: see man sshd")
    is_valid, expected = _VALUES[name]
    try:
        if value is not None and is_valid(value):
            return
    except (ValueError, OSError):
        pass
    raise ValueError(f"has an invalid {name}: it takes {expected}, in double quotes")
