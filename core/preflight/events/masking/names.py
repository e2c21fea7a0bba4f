"""Recognise sensitive values by the name of their key.

Each use has its own pattern, because a wrong match costs more in some places than in others.
:mod:`.credentials` finds credentials in free text, by the syntax around them.
"""

from __future__ import annotations

import re

from preflight.system.patterns import lazy_pattern

# A key whose value is hidden, and causes a warning if it is plain text.
_PASSWORD = re.compile(
    r"(^|[_-])(password|passwd|passphrase|secret|token|credentials?|api[_-]?key)$"
    r"|^ansible_\w+_pass$",
    re.IGNORECASE,
)
# Enough to hide a value, but too often no plain password to warn about it.
_MAYBE_PASSWORD = re.compile(r"(^|[_-])(pass|psk|password[_-]hash|authorization)$", re.IGNORECASE)

HIDDEN_IN_REGISTRY_DIFF = lazy_pattern(
    r"pass(word|wd|phrase|$)|secret|token|credential", re.IGNORECASE
)
"""A registry value's name, such as DefaultPassword. Stored reviews depend on what this matches."""

HIDDEN_IN_COMMAND_LINE = lazy_pattern(
    r"passw|passphrase|secret|token|credential|(pass|pwd?|key|psk)$|(^|[_.-])(pin|auth)($|[_.-])",
    re.IGNORECASE,
)
"""A variable whose value is left out of a command that we print."""

HIDDEN_IN_SOURCE_EXCERPT = lazy_pattern(
    r"((?:pas+w|pass|secret|token|credential|key)\w*\W).+", re.IGNORECASE
)
"""A name (group 1), even a misspelt one, and the rest of its line in a file that may not parse."""

PASSWORD_HASH = lazy_pattern(
    r"!*\$(1|2[abxy]?|[567]|g?y|apr1|md5|sha1|argon2\w+)[$,]\S*\$[./+=A-Za-z0-9]{22,}"
)
"""A hash as in /etc/shadow, which may be locked."""


def is_sensitive_name(key: str) -> bool:
    """Return whether ``key`` suggests a password, token or similar value."""
    return bool(_PASSWORD.search(key) or _MAYBE_PASSWORD.search(key))


def is_password_key(key: object) -> bool:
    """Return whether a key's name says that its value is a password."""
    return isinstance(key, str) and bool(_PASSWORD.search(key))


def is_plaintext_password(key: object, value: str) -> bool:
    """Return whether a password's key has a literal value, not a template or secret reference."""
    is_literal = bool(value) and "{{" not in value and not value.startswith("secret:")
    is_switch = value.lower() in ("true", "false", "yes", "no", "on", "off")  # show_password: no
    is_lock_or_hash = not value.strip("!*") or bool(PASSWORD_HASH.fullmatch(value.strip()))
    return is_password_key(key) and is_literal and not is_switch and not is_lock_or_hash
