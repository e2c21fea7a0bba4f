"""Templates in the fields of ``preflight.yml`` and inventories, which are not rendered.

``{{ secret('NAME') }}`` works wherever ``secret:NAME`` does. Any other template stays text,
because a password may have braces, and gets a warning that does not quote it.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from preflight.parsing.nested import texts_with_paths
from preflight.project.schema import Violation
from preflight.system.patterns import lazy_pattern
from preflight.templating.scope import REFERENCE

CREDENTIAL_FIELDS = ("password", "private_key", "private_key_passphrase")
"""The host fields that may refer to a secret."""
SECRET_CALL = re.compile(
    r"""\{\{-?\s*secret\s*\(\s*['"]([^'"]+)['"]\s*\)\s*(?:\|\s*trim\s*)?-?\}\}"""
)

_ANY_TEMPLATE = lazy_pattern(r"\{\{.*\}\}")
_OUR_TEMPLATE = lazy_pattern(r"\{\{\s*(secret\b|lookup\(|(vars|env|target|facts|preflight)[.\[])")
_TEMPLATE_AS_PASSWORD = lazy_pattern(r"\{\{ +[A-Za-z_].* \}\}|^\{\{\s*[A-Za-z_][\w.]*\s*\}\}$")


def as_reference(text: str) -> str:
    """Return ``secret:NAME`` for ``{{ secret('NAME') }}``, and any other text as it is."""
    call = SECRET_CALL.fullmatch(text.strip())
    return REFERENCE + call[1] if call else text


def literal_templates(fields: object) -> Iterator[Violation]:
    """Yield the templates that stay text, in a host's fields or the project's sections."""
    for path, text in texts_with_paths((), fields):
        if "{{" not in text:
            continue
        fix = "write its value"
        if path[-1] in CREDENTIAL_FIELDS:
            text, fix = as_reference(text), "for a secret, write secret:NAME"
        elif path[0] == "watch":
            text = SECRET_CALL.sub("", text)
        pattern = _ANY_TEMPLATE
        if path[-1] in ("password", "private_key_passphrase"):
            pattern = _TEMPLATE_AS_PASSWORD
        elif path[0] == "facts" or "command" in path:  # docker and others have templates too
            pattern = _OUR_TEMPLATE
        if pattern.search(text) or _OUR_TEMPLATE.search(text):
            yield Violation(
                path, f"a template is not rendered here, but used as a plain string: {fix}"
            )


def password_hint(password: str | None) -> str:
    """Return what to add to the error of a refused login, if its password looks like a template."""
    if not any(literal_templates({"password": password})):
        return ""
    return (
        "; the password is a template, which an inventory uses as a plain string: write secret:NAME"
    )
