"""Recognise text that looks as if it holds a password or a key."""

from __future__ import annotations

import re

from preflight.events.masking import MASK
from preflight.system.patterns import lazy_pattern

# A setting whose name ends in the word "pass", up to its value. The word has other meanings, so
# this leaves out nginx's fastcgi_pass and uwsgi_pass, and a URL, a small number or a switch.
_PASS_SETTING = (
    r"""(?:(?<!gi)[_-]|(?-i:[a-z](?=P))|\b(?=pass *=))pass["']?[ \t]*[=:][ \t]*+"""
    r"""(?!["']?(?:\w+://|(?:\d{1,5}(?:[.:]\d+)*|true|false|yes|no|on|off)(?![^\s"',;])))"""
)
_CREDENTIAL = lazy_pattern(
    r"""(pass(word|wd|phrase)|secret|token|psk|api[_-]?key)["']?[ \t]*[=:>][ \t]*\S"""
    r"""|(pass(word|wd|phrase)|secret|token|psk|api[_-]?key)["']\s+value=["'][^"']"""
    r"|PRIVATE KEY-----|AGE-SECRET-KEY-|://[^\s/:@]+:[^\s/@]+@"
    r"|[?&](key|sig|signature|auth)=\S|\bBearer \S|--(pass(word)?|token|api-key) +\S"
    rf"|{_PASS_SETTING}\S",
    re.IGNORECASE,
)
# Each match contains one of these words, which are far faster to rule out.
_CREDENTIAL_WORDS = ("pass", "secret", "token", "psk", "key", "://", "sig", "auth", "bearer")

# A command substitution is code, which a reader must see.
_WORD = r"""(?!"?\$\()(?:"[^"\n]*"|'[^'\n]*'|[^\s;&|][^\s;&|"]*)"""
# The first group of each pattern is what introduces a credential, and the rest is its value.
_VALUES = (
    r"(PRIVATE KEY-----)(?:[\w\s+/=:,\\]|-(?!-))*(?=-----END|$)",
    r"(AGE-SECRET-KEY-)\w+",
    r"(://)[^\s/?#]+(?=@)",
    r"""([?&][\w-]{0,40}(?:key|sig|signature|auth|token|credential)=)[^\s&"']+""",
    r"""(\bcurl\b[^\n;|]{0,200}? (?:-u|--user) ?["']?[\w.@-]{1,80}:)(?!\$\()[^\s"';&|]+""",
    r"""(\bBearer )[^\s"']+""",
    r"""(--(?:pass(?:word)?|token|api-key)(?: +|",))""" + _WORD,
    r"""((?:pass(?:word|wd|phrase)|secret|token|psk|api[_-]?key)["']?[ \t]*[=:>][ \t]*)""" + _WORD,
    f"({_PASS_SETTING}){_WORD}",
)
_VALUE_WORDS = (*_CREDENTIAL_WORDS, "credential", "curl")


def without_credentials(text: str) -> str:
    """Mask the values that look like credentials, and leave the rest readable."""
    if not _has_word(text, _VALUE_WORDS):
        return text
    for pattern in _VALUES:
        text = re.sub(pattern, rf"\1{MASK}", text, flags=re.IGNORECASE)
    return text


def has_credential(text: str) -> bool:
    return _has_word(text, _CREDENTIAL_WORDS) and bool(_CREDENTIAL.search(text))


def _has_word(text: str, words: tuple[str, ...]) -> bool:
    folded = text.casefold()
    return any(word in folded for word in words)
