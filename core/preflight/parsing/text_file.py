"""Read text files: size limits, encodings and copy-and-paste mistakes."""

from __future__ import annotations

import codecs
import errno
import os
from pathlib import Path
from typing import BinaryIO

from preflight.system import packed
from preflight.system.patterns import lazy_pattern

MAX_FILE_BYTES = 16 * 1024 * 1024
"""The default size limit of a file that is read into memory."""

_CHUNK_BYTES = 64 * 1024
BOMS = {
    codecs.BOM_UTF8: "utf-8",
    codecs.BOM_UTF16_LE: "utf-16-le",
    codecs.BOM_UTF16_BE: "utf-16-be",
}

# The characters that \n, \t, \P and similar escapes produce. Windows paths never contain them.
_ESCAPED = r"\x00-\x1f\x85\u2028\u2029"
ESCAPED_PATH = rf"[A-Za-z]:\xa0|(?:[A-Za-z]:|\\)[^{_ESCAPED}]*[{_ESCAPED}]"
r"""Matches a Windows path in which YAML treated a backslash as an escape, such as ``\t``."""
MISTYPED = rf"{ESCAPED_PATH}|[\u2018\u2019\u201c\u201d\u201e]"
"""Matches a path that is damaged by an escape or starts with a curly quote."""
UNEXPANDED = r"%([^%\\/]+)%|\$(?:env:|\{)?([A-Za-z_]\w*)"
"""Matches a shell variable such as ``%ProgramData%`` or ``$HOME``."""
COMMENT_HINT = "an unquoted # starts a comment: put the value in quotes"
BACKSLASH_HINT = "write \\\\ for a backslash in double quotes, or use single quotes"
DOS_END = "\x1a"
"""Ctrl-Z, the end-of-file marker that DOS editors append."""

# Zero-width characters, and whitespace other than spaces, tabs and line endings.
_INVISIBLE = "[^\\S \\t\\r\\n]|[\u200b\u2060\ufeff]"
_OTHER_DASH = lazy_pattern(r"^\s*[\u2010-\u2015\u2212\u2022]\s*[\w.]+:(\s|$)")
_BESIDE_KEY = lazy_pattern(rf"^[\s-]*[^\s:=#]+ *(?:[:=](?:{_INVISIBLE})|(?:{_INVISIBLE})+ *[:=])")


def read_limited(path: Path, limit: int = MAX_FILE_BYTES) -> bytes:
    """Read a whole file. Raises ``OSError``, with ``EFBIG`` if it exceeds ``limit`` bytes."""
    with packed.open_file(path) as file:
        if packed.stat(path).st_size > limit:
            raise _too_large(str(path), limit)
        return read_stream_limited(file, str(path), limit)  # pipes and devices report no size


def read_stream_limited(stream: BinaryIO, name: str, limit: int = MAX_FILE_BYTES) -> bytes:
    """Read a stream to its end, like :func:`read_limited`. Errors refer to it as ``name``."""
    data = bytearray()
    while chunk := stream.read(_CHUNK_BYTES):
        data += chunk
        if len(data) > limit:
            raise _too_large(name, limit)
        if len(chunk) < _CHUNK_BYTES:  # on a terminal, another read would need a second Ctrl-D
            break
    return bytes(data)


def _too_large(name: str, limit: int) -> OSError:
    return OSError(errno.EFBIG, f"it is larger than the limit of {limit / 2**20:g} MiB", name)


def decode(raw: bytes) -> str:
    """Decode UTF-8, or UTF-16 with a byte order mark as written by PowerShell's ``>``.

    Raises ``UnicodeDecodeError``.
    """
    bom = _bom_of(raw)
    return raw[len(bom) :].decode(BOMS.get(bom, "utf-8")).rstrip(DOS_END)


def encode_as(raw: bytes, text: str) -> bytes:
    """Encode ``text`` with the same encoding and byte order mark as ``raw``."""
    bom = _bom_of(raw)
    return bom + text.encode(BOMS.get(bom, "utf-8"))


def strip_bom(raw: bytes) -> bytes:
    """Convert text with a byte order mark to plain UTF-8; return other data unchanged."""
    if not _bom_of(raw):
        return raw
    try:
        return decode(raw).encode()
    except UnicodeDecodeError:
        return raw


def _bom_of(raw: bytes) -> bytes:
    return next((bom for bom in BOMS if raw.startswith(bom)), b"")


def encoding_message(exc: UnicodeDecodeError) -> str:
    """Return the error message for a file that :func:`decode` rejected."""
    return f"is not {exc.encoding.upper()}: save it as UTF-8"


def misnamed(path: Path) -> Path | None:
    """Find a misnamed variant of ``path``, such as ``.yaml`` or ``.yml.txt``.

    These are common on Windows, which hides extensions and ignores case.
    """
    try:
        names = sorted(os.listdir(path.parent))
    except OSError:
        return None
    variants = {f"{path.stem}{suffix}" for suffix in (".yml", ".yaml", ".yml.txt", ".yaml.txt")}
    matches = (name for name in names if name != path.name and name.lower() in variants)
    return next((path.parent / name for name in matches), None)


def paste_error_hint(line: str) -> str:
    """Describe a code fence or look-alike character in ``line``, or return an empty string."""
    if line.lstrip().startswith("```"):
        return "``` is a Markdown code fence: remove these lines"
    if _BESIDE_KEY.match(line):
        return "the character next to the key only looks like a space: retype it"
    if _OTHER_DASH.match(line):
        return "the first character only looks like a list dash: type -"
    return ""
