"""Quote a part of a text that is not masked yet, such as a program's output in an error.

The bus may not recognise what a cut leaves of a secret, so the text is masked before it is cut.
A text that fits is returned as it is, for the bus to mask.
"""

from __future__ import annotations

from preflight.events.masking import truncate
from preflight.events.masking.process_secrets import PROCESS_SECRETS

_SEARCHED_CHARS = 64 * 1024  # of a text that may have many megabytes


def excerpt(text: str | bytes, limit: int = 80) -> str:
    """Return at most ``limit`` characters from the start."""
    text = text[:_SEARCHED_CHARS]
    if not isinstance(text, str):
        text = text.decode("utf-8", "replace")
    return text if len(text) <= limit else truncate(PROCESS_SECRETS.mask(text), limit)


def excerpt_of_end(text: str, limit: int) -> str:
    """Return at most ``limit`` characters from the end."""
    if len(text) > limit:
        text = PROCESS_SECRETS.mask(text[-_SEARCHED_CHARS:])
    return text if len(text) <= limit else "…" + text[1 - limit :]
