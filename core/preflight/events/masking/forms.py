"""Generate the quoted and encoded forms in which a secret may appear."""

from __future__ import annotations

import json
import re
import shlex
import string
from base64 import b64encode
from collections.abc import Iterator
from urllib.parse import quote, quote_plus

MIN_SECRET_CHARS = 4
"""The minimum length to mask. Shorter strings would match ordinary text."""

_LARGE_SECRET_CHARS = 16 * 1024  # longer secrets are files, and get only a few forms
_MIN_LINE_CHARS = 12  # shorter lines of such a file would match ordinary text
_MIN_CASE_VARIANT_CHARS = 8  # the password "Kiosk" must not mask the account "kiosk"
_MIN_BASE64_CHARS = 8  # shorter base64 fragments could be part of any word


def secret_forms(secret: str) -> set[str]:
    """Return all forms of a secret."""
    if len(secret) > _LARGE_SECRET_CHARS:
        parts = {line.strip() for line in secret.splitlines()}
        parts = {part for part in parts if len(part) >= _MIN_LINE_CHARS}
        encoded = _base64_fragments(secret.encode("utf-8", "surrogatepass"))
        return {secret, json.dumps(secret)[1:-1], *encoded, *parts}
    forms = {secret, *_encodings(secret)}
    if len(secret) >= _MIN_CASE_VARIANT_CHARS:
        forms |= {secret.upper(), secret.lower()}
    lines = [line.strip() for line in secret.removeprefix("\ufeff").splitlines()]
    if lines != [secret]:  # several lines, or one that a program may trim
        # PEM markers such as -----BEGIN are not secret, and appear in other keys too.
        for line in lines:
            if len(line) >= MIN_SECRET_CHARS and not line.startswith("-----"):
                forms |= {line, *_encodings(line)}
    return {form for form in forms if len(form) >= MIN_SECRET_CHARS}


def _encodings(text: str) -> Iterator[str]:
    quoted = set(_quoted(text))
    yield from quoted
    for inner in {text, *quoted}:  # a script that quotes it may be encoded as a whole
        yield from _base64_fragments(inner.encode("utf-8", "surrogatepass"))
        yield from _base64_fragments(
            inner.encode("utf-16-le", "surrogatepass")
        )  # for -EncodedCommand


def _quoted(text: str) -> Iterator[str]:
    """Yield ``text`` as JSON, Python, URLs, XML and shells escape it, without outer quotes."""
    import html  # imported late: it loads a large table, and most runs have no secrets

    as_json = json.dumps(text)[1:-1]
    yield as_json
    yield json.dumps(as_json)[1:-1]
    yield json.dumps(text, ensure_ascii=False)[1:-1]
    for special in ("[<>&]", "[<>&']"):  # escaped by Go, and by Jinja and Windows PowerShell
        for form in (as_json, json.dumps(text, ensure_ascii=False)[1:-1]):
            yield re.sub(special, lambda match: f"\\u{ord(match[0]):04x}", form)
    yield repr(text)[1:-1]
    yield repr(text.encode("utf-8", "surrogatepass"))[2:-1]
    yield html.escape(text).replace("&#x27;", "&apos;")
    yield html.escape(text)
    yield html.escape(text, quote=False)
    try:
        as_download = quote(text, safe=string.punctuation.replace("\\", ""))
        for url in (quote(text, safe=""), quote(text), quote_plus(text), as_download):
            yield url
            yield re.sub("%..", lambda match: match.group().lower(), url)
    except UnicodeEncodeError:
        pass  # a lone surrogate has no form in a URL
    yield shlex.quote(text).removeprefix("'").removesuffix("'")
    yield text.replace("'", "'\\''")
    yield re.sub(r"([^\w@%+=:,./-])", r"\\\1", text)
    yield re.sub("(['\u2018-\u201b])", r"\1\1", text)  # PowerShell also doubles curly quotes
    yield re.sub(r'([`"$])', r"`\1", text)
    yield re.sub(r"""["'\\]""", "", text)  # a shell strips these from an unquoted argument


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
