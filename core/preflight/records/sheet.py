"""An HTML page with a card for each machine: the contact sheet, and the status page.

Parameters that end in ``_html`` take markup. All others take text, which is escaped here.
"""

from __future__ import annotations

from collections.abc import Iterable
from functools import cache
from typing import Literal, TypeAlias

from preflight.text import escape_controls

Tone: TypeAlias = Literal["bad", "doubtful", "good", "quiet"]


def escape(text: str) -> str:
    """Return text for an element or a quoted attribute."""
    import html  # slow import, which most runs do not need

    return html.escape(escape_controls(text))


def image(source: str, name: str) -> str:
    return f'<img src="{escape(source)}" alt="The screen of {escape(name)}" loading="lazy">'


def card(
    *,
    name: str,
    tone: Tone,
    word: str,
    detail: str,
    screen_html: str,
    time_html: str,
    footer_html: str = "",
) -> str:
    screen = f'<div class="screen">{screen_html}</div>' if screen_html else ""
    return (
        f'<figure class="{tone}">{screen}<figcaption><h3>{escape(name)}</h3>'
        f'<b class="word">{escape(word)}</b><p>{escape(detail)}</p>'
        f"<small>{time_html}</small>{footer_html}</figcaption></figure>\n"
    )


def grid(cards_html: Iterable[str]) -> str:
    return f'<div class="grid">\n{"".join(cards_html)}</div>\n'


def page(title: str, body_html: str, head_html: str = "") -> bytes:
    return (
        '<!doctype html>\n<html lang="en">\n<meta charset="utf-8">\n'
        '<meta name="viewport" content="width=device-width, initial-scale=1">\n'
        '<link rel="icon" href="data:,">\n'  # or the browser asks for favicon.ico
        f"<title>{escape(title)}</title>\n<style>\n{_style()}</style>\n{head_html}"
        f"<h1>{escape(title)}</h1>\n{body_html}</html>\n"
    ).encode(errors="replace")


@cache
def _style() -> str:
    from importlib.resources import files  # slow import

    return files("preflight.records").joinpath("sheet.css").read_text(encoding="utf-8")
