"""Make a click on a hint, such as "esc close", press its key.

A hint is a part from ``clickable``. Its keys are painted as metadata of its style, so they follow
the text through wrapping and into borders, and text from a machine is never taken for a hint.
"""

from __future__ import annotations

from itertools import groupby

from textual import events
from textual.binding import Binding
from textual.content import Content
from textual.keys import key_to_character
from textual.style import Style

from preflight_tui.console.interface import Console
from preflight_tui.console.keys.table import first_key, key_name
from preflight_tui.views.text.parts import Part, Parts, clickable, text_of


def key_hint(app: Console, key: str, text: str, style: str = "") -> Part:
    """Return a key's name, followed by ``text``."""
    return clickable(f"{key_name(key, app.key_overrides)} {text}", style, key)


def split_style(name: str) -> tuple[str, dict[str, str]]:
    """Split a part's style into its plain name and the metadata for a click."""
    style, _, keys = name.partition("@")
    return style, {"keys": keys} if keys else {}


def border_label(parts: Parts, separator: str = " · ") -> Content:
    """Join texts and hints for a border, which gives them its own colour."""
    return Content(separator).join(
        Content.styled(text, Style.from_meta(split_style(name)[1])) if name else Content(text)
        for text, name in parts
        if text
    )


def toast_markup(line: Parts) -> str:
    """Return a line as markup, the only form in which a toast takes metadata."""
    markup = ""
    for name, parts in groupby(line, key=lambda part: part[1]):
        # Textual's escape() misses some brackets. A final backslash would escape the next tag.
        text = text_of(list(parts)).replace("[", r"\[")
        text += " " if text.endswith("\\") else ""
        keys = split_style(name)[1].get("keys")
        markup += f"[keys='{keys}']{text}[/]" if keys else text
    return markup


def press_clicked(app: Console, click: events.Click) -> None:
    """Press the keys of the clicked hint, if there is one."""
    if click.chain > 1:  # a repeated key could answer the question that the first one opened
        return
    for name in click.style.meta.get("keys", "").split():
        # A binding turns a user's "!" into the name that the key's event has.
        (binding,) = Binding.make_bindings([(first_key(name, app.key_overrides), "")])
        key = events.Key(binding.key, key_to_character(binding.key))
        app.post_message(key.set_sender(app))  # an event bubbles no further than to its sender
