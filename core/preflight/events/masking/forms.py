"""Generate the quoted and encoded forms in which a secret may appear.

A secret is recognised even when it is:

- quoted or escaped, once or twice, for a shell, PowerShell, JSON, Python or XML;
- encoded in base64 or in a URL;
- trimmed, cut or wrapped (see ADR 0010);
- in upper or lower case, if it has at least eight characters.
"""

from __future__ import annotations

import json
import re
import string
from base64 import b64encode
from collections.abc import Iterator
from urllib.parse import quote, quote_plus

from preflight.events.masking.wrapping import squeeze
from preflight.system.terminal_text import without_colours
from preflight.text import escape_controls

MIN_SECRET_CHARS = 4
"""The minimum length to mask. Shorter strings would match ordinary text."""

_LARGE_SECRET_CHARS = 16 * 1024  # longer secrets are files, and get only a few forms
_MIN_LINE_CHARS = 12  # shorter lines of such a file would match ordinary text
_MIN_CASE_VARIANT_CHARS = 8  # the password "Kiosk" must not mask the account "kiosk"
_MIN_BASE64_CHARS = 8  # shorter base64 fragments could be part of any word
_MAX_NESTED_CHARS = 1024  # longer secrets would have too many forms
# The characters that a URL keeps: in a value, in a path, in requests, and in our downloads.
_SAFE_IN_URLS = ("", "/", "!#$%&'()*+,/:;=?@[]", string.punctuation.replace("\\", ""))
_XML_QUOTES = (
    ('"', "'"),
    ("&quot;", "'"),
    ("&quot;", "&apos;"),
    ("&quot;", "&#x27;"),
    ("&#34;", "&#39;"),
)


def secret_forms(secret: str) -> set[str]:
    if len(secret) > _LARGE_SECRET_CHARS:
        parts = {line.strip() for line in secret.splitlines()}
        parts = {part for part in parts if len(part) >= _MIN_LINE_CHARS}
        encoded = _base64_fragments(secret.encode("utf-8", "surrogatepass"))
        return {
            secret,
            json.dumps(secret)[1:-1],
            repr(secret)[1:-1],
            _in_sh_quotes(secret),
            *encoded,
            *parts,
        }
    nested = len(secret) <= _MAX_NESTED_CHARS
    forms = {secret, *_encodings(secret, nested=nested)}
    if len(secret) >= _MIN_CASE_VARIANT_CHARS:
        forms |= {secret.upper(), secret.lower()}
    lines = [line.strip() for line in secret.removeprefix("\ufeff").splitlines()]
    if lines != [secret]:  # several lines, or one that a program may trim
        # PEM markers such as -----BEGIN are not secret, and appear in other keys too.
        for line in lines:
            if len(line) >= MIN_SECRET_CHARS and not line.startswith("-----"):
                forms |= {line, *_encodings(line, nested=nested)}
    forms |= {squeeze(form) for form in forms if "\n" not in form}
    return {form for form in forms if len(form) >= MIN_SECRET_CHARS}


def _encodings(text: str, *, nested: bool) -> Iterator[str]:
    quoted = {text, *_quoted(text), *_in_urls(text), *_rewritten(text)}
    yield from quoted
    for inner in quoted:  # a script that quotes it may be quoted or encoded as a whole
        if nested:
            yield from _quoted(inner)
        yield from _base64_fragments(inner.encode("utf-8", "surrogatepass"))
        yield from _base64_fragments(inner.encode("utf-16-le", "surrogatepass"))  # -EncodedCommand


def _quoted(text: str) -> Iterator[str]:
    """Yield ``text`` as it appears inside a string of JSON, Python, XML or a shell."""
    import html  # imported late: it loads a large table, and most runs have no secrets

    for as_json in (json.dumps(text)[1:-1], json.dumps(text, ensure_ascii=False)[1:-1]):
        yield as_json
        # These are escaped by Go, by Jinja and Windows PowerShell, and in our frames to plugins.
        for special in ("[<>&]", "[<>&']", "[\x85\u2028\u2029]"):
            yield re.sub(special, lambda match: f"\\u{ord(match[0]):04x}", as_json)
    for other in ("", '"'):  # a double quote in the same string makes Python escape single ones
        for literal in (repr(text + other), ascii(text + other)):
            yield literal[1 : -1 - len(other)]
        yield repr((text + other).encode("utf-8", "surrogatepass"))[2 : -1 - len(other)]
    yield escape_controls(text)
    in_xml = html.escape(text, quote=False)
    for double, single in _XML_QUOTES:
        yield in_xml.replace('"', double).replace("'", single)
    yield _in_sh_quotes(text)
    yield text.replace("'", "'\\''")
    yield re.sub("(['\u2018-\u201b])", r"\1\1", text)  # PowerShell also doubles curly quotes
    yield re.sub(r'([`"$])', r"`\1", text)
    yield re.sub(r'(\\*)"', r'\1\1\\"', text)  # a Windows command line


def _in_sh_quotes(text: str) -> str:
    return text.replace("'", "'\"'\"'")


def _in_urls(text: str) -> Iterator[str]:
    """Yield ``text`` as a whole URL or as one part of it."""
    data = text.encode("utf-8", "surrogatepass")
    for url in (quote_plus(data), *(quote(data, safe) for safe in _SAFE_IN_URLS)):
        yield url
        yield re.sub("%[0-9A-F]{2}", lambda match: match[0].lower(), url)


def _rewritten(text: str) -> Iterator[str]:
    """Yield what shells, patterns and summaries make of ``text``."""
    yield re.sub(r"([^\w@%+=:,./-])", r"\\\1", text)
    yield re.sub(r"""["'\\]""", "", text)  # a shell strips these from an unquoted argument
    yield re.escape(text)
    if "\n" not in text:  # otherwise each line is masked
        yield " ".join(text.split())
    yield without_colours(text)  # an error quotes output without its colours
    yield text.replace("%", "\\%")  # in a crontab
    yield text.replace("\\", "/")
    yield text.replace("/", "\\")


def _base64_fragments(data: bytes) -> Iterator[str]:
    """Yield the base64 fragments that appear whenever ``data`` is part of the encoded input.

    There are three alignments. The characters at both ends depend on the surrounding bytes.
    """
    for before in range(3):
        encoded = b64encode(b"\0" * before + data).decode()
        first = (before * 8 + 5) // 6
        last = (before + len(data)) * 8 // 6
        core = encoded[first:last]
        if len(core) >= _MIN_BASE64_CHARS:
            yield core
            yield core.replace("+", "-").replace("/", "_")
