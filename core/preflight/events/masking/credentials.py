"""Recognise text that looks as if it holds a password or a key.

Finding a word is far faster than trying a pattern at each character. So every pattern is listed
with the words that it needs, in lower case, and is tried only if the text has one of them.
"""

from __future__ import annotations

import re

from preflight.events.masking import MASK
from preflight.system.patterns import lazy_pattern

# A setting whose name ends in the word "pass", up to its value. The word has other meanings, so
# this leaves out nginx's fastcgi_pass and uwsgi_pass, and a URL, a small number or a switch.
_PASS_SETTING = (
    r"""(?:(?<=[_-])(?<!gi[_-])|(?-i:(?<=[a-z])(?=P))|\b(?=pass *=))pass["']?[ \t]*[=:][ \t]*+"""
    r"""(?!["']?(?:\w+://|(?:\d{1,5}(?:[.:]\d+)*|true|false|yes|no|on|off)(?![^\s"',;])))"""
)
_NAME = r"(?:pass(?:word|wd|phrase)|secret|token|psk|api[_-]?key)"
_NAME_WORDS = ("pass", "secret", "token", "psk", "api")

# A match of each pattern starts with one of its words.
_CREDENTIALS = {
    lazy_pattern(pattern, re.IGNORECASE): words
    for pattern, words in {
        _NAME + r"""(?:["']?[ \t]*[=:>][ \t]*\S|["']\s+value=["'][^"'])""": _NAME_WORDS,
        r"PRIVATE KEY-----|AGE-SECRET-KEY-": ("private key", "age-secret"),
        r"://[^\s/:@]+:[^\s/@]+@": ("://",),
        r"(?<=[?&])(?:key|sig|signature|auth)=\S": ("key=", "sig", "auth="),
        r"\bBearer \S": ("bearer ",),
        r"--(?:pass(?:word)?|token|api-key) +\S": ("--pass", "--token", "--api-key"),
        rf"{_PASS_SETTING}\S": ("pass",),
    }.items()
}

# A command substitution is code, which a reader must see.
_WORD = r"""(?!"?\$\()(?:"[^"\n]*"|'[^'\n]*'|[^\s;&|][^\s;&|"]*)"""
_QUERY_WORDS = ("key", "sig", "signature", "auth", "token", "credential")
# The first group of each pattern is what introduces a credential, and the rest is its value.
_VALUES = {
    r"(PRIVATE KEY-----)(?:[\w\s+/=:,\\]|-(?!-))*(?=-----END|$)": ("private key",),
    r"(AGE-SECRET-KEY-)\w+": ("age-secret",),
    r"(://)[^\s/?#]+(?=@)": ("://",),
    rf"""([?&][\w-]{{0,40}}(?:{"|".join(_QUERY_WORDS)})=)[^\s&"']+""": _QUERY_WORDS,
    r"""(\bcurl\b[^\n;|]{0,200}? (?:-u|--user) ?["']?[\w.@-]{1,80}:)(?!\$\()[^\s"';&|]+""": (
        "curl",
    ),
    r"""(\bBearer )[^\s"']+""": ("bearer ",),
    r"""(--(?:pass(?:word)?|token|api-key)(?: +|",))""" + _WORD: ("--pass", "--token", "--api-key"),
    rf"""({_NAME}["']?[ \t]*[=:>][ \t]*){_WORD}""": _NAME_WORDS,
    f"({_PASS_SETTING}){_WORD}": ("pass",),
}


def without_credentials(text: str) -> str:
    """Mask the values that look like credentials, and leave the rest readable."""
    lowered = _lowered(text)
    for pattern, words in _VALUES.items():
        for word in words:
            if word in lowered:
                text = re.sub(pattern, rf"\1{MASK}", text, flags=re.IGNORECASE)
                break
    return text


def has_credential(text: str) -> bool:
    lowered = _lowered(text)
    for pattern, words in _CREDENTIALS.items():
        for word in words:
            start = lowered.find(word)
            while start >= 0:
                if pattern.match(text, start):
                    return True
                start = lowered.find(word, start + 1)
    return False


def _lowered(text: str) -> str:
    """Return the text in lower case, with each character in its place.

    A pattern that ignores case takes three more letters for "i" and "s". The first of them is also
    the only character that ``lower`` turns into two.
    """
    return text.replace("\u0130", "i").replace("\u0131", "i").replace("\u017f", "s").lower()
