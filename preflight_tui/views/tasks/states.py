"""Task states and their symbols, labels and styles.

Every symbol is one cell wide in all terminals: no emoji and no ambiguous-width characters.
"""

from __future__ import annotations

from enum import IntEnum
from typing import NamedTuple

from preflight_tui.views.text.cells import cell_width


class State(IntEnum):
    """The state of a task on a target. Values are stored in a bytearray."""

    ABSENT = 0
    PENDING = 1
    CHECKING = 2
    APPLYING = 3
    OK = 4
    CHANGED = 5
    WOULD_CHANGE = 6
    SKIPPED = 7
    IGNORED = 8
    FAILED = 9
    UNREACHABLE = 10
    CANCELLING = 11
    CANCELLED = 12
    KILLED = 13
    LOST = 14
    NOT_AS_APPROVED = 15


class Appearance(NamedTuple):
    """A state's symbol, ASCII fallback, label and style name."""

    symbol: str
    ascii: str
    label: str
    style: str


APPEARANCES: dict[State, Appearance] = {
    State.ABSENT: Appearance(" ", " ", "not in its plan", "muted"),
    State.PENDING: Appearance("∙", ".", "waiting", "pending"),
    State.CHECKING: Appearance("◔", "c", "checking", "checking"),
    State.APPLYING: Appearance("◕", "a", "applying", "applying"),
    State.OK: Appearance("✓", "=", "ok", "ok"),
    State.CHANGED: Appearance("~", "~", "changed", "changed"),
    State.WOULD_CHANGE: Appearance("∆", "d", "would change", "would"),
    State.SKIPPED: Appearance("-", "-", "skipped", "skipped"),
    State.IGNORED: Appearance("x", "x", "failed, ignored", "ignored"),
    State.FAILED: Appearance("✗", "X", "failed", "failed"),
    State.UNREACHABLE: Appearance("!", "!", "offline", "unreachable"),
    State.CANCELLING: Appearance("◍", "%", "cancelling", "stopping"),
    State.CANCELLED: Appearance("⊘", "@", "cancelled", "cancelled"),
    State.KILLED: Appearance("⊗", "K", "killed, state unknown", "killed"),
    State.LOST: Appearance("?", "?", "state unknown", "killed"),
    State.NOT_AS_APPROVED: Appearance("≢", "M", "not as reviewed", "warning"),
}

RUNNING = frozenset({State.CHECKING, State.APPLYING, State.CANCELLING})
FAILURES = frozenset({State.FAILED, State.UNREACHABLE, State.KILLED, State.LOST})
NEEDS_ATTENTION = FAILURES | {State.NOT_AS_APPROVED}
"""The states that need the operator's attention after a run."""
OPEN = RUNNING | {State.PENDING}

_ASCII = str.maketrans(
    {appearance.symbol: appearance.ascii for appearance in APPEARANCES.values()}
    | dict(zip("◌⇢⇠▸▾█░━─│·…×↑↓←→◀▶•†▒▓", "o><>v#.=-|:~x^v<><>*+:%", strict=True))
    | {"⏎": "enter", "⇥": "tab", "␣": "space", "−": "-", "├": "|", "┤": "|", "│": "|"}
    | dict.fromkeys("▏▎▍▌▋▊▉", "|")  # Textual draws the rest, in toasts and the palette
    | dict.fromkeys("▂▃▄▅▆▇", "#")
    | {"▁": "_", "▔": "-", "◦": "."}
)


def legend() -> list[Appearance]:
    """Return the appearance of every visible state."""
    return [appearance for appearance in APPEARANCES.values() if appearance.symbol.strip()]


def ascii_symbols(text: str) -> str:
    """Replace the console's symbols with ASCII, leaving other characters unchanged."""
    return text if text.isascii() else text.translate(_ASCII)


def in_ascii(text: str) -> str:
    """Convert text to ASCII. Other characters become one ``?`` per cell, to keep alignment."""
    text = ascii_symbols(text)
    return text if text.isascii() else "".join(map(_ascii_of, text))


def _ascii_of(char: str) -> str:
    return char if char.isascii() else "?" * cell_width(char)
