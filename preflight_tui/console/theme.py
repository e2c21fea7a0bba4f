"""The colour themes and the named styles used by the views."""

from __future__ import annotations

import os
from dataclasses import replace
from pathlib import Path
from typing import Any

from rich.style import Style
from rich.terminal_theme import TerminalTheme
from textual.color import Color
from textual.theme import BUILTIN_THEMES, Theme

from preflight.system.atomic import atomic_write
from preflight.system.paths import user_folder

DARK = Theme(
    name="preflight-dark",
    primary="#6cb6ff",
    secondary="#9d8cff",
    accent="#f0a6ff",
    success="#5fd38d",
    warning="#f2c14e",
    error="#ff6b6b",
    foreground="#dfe5ee",
    background="#0e1318",
    surface="#0e1318",
    panel="#1a222c",
    dark=True,
    variables={"frame": "#334150", "quiet": "#8b98a9", "faint": "#566475"},
)

LIGHT = Theme(
    name="preflight-light",
    primary="#0b5cad",
    secondary="#5b3fb8",
    accent="#92278f",
    success="#116b35",
    warning="#8a5a00",
    error="#b3141d",
    foreground="#1b222b",
    background="#fbfbf9",
    surface="#fbfbf9",
    panel="#e9ebee",
    dark=False,
    variables={"frame": "#b9c1cb", "quiet": "#56616e", "faint": "#8d97a3"},
)

CONTRAST = Theme(
    name="preflight-contrast",
    primary="#7fd4ff",
    secondary="#c9b8ff",
    accent="#ff9cff",
    success="#57ff8f",
    warning="#ffe14d",
    error="#ff8080",
    foreground="#ffffff",
    background="#000000",
    surface="#000000",
    panel="#202020",
    dark=True,
    variables={"frame": "#ffffff", "quiet": "#e0e0e0", "faint": "#b0b0b0"},
)

ANSI = Theme(
    name="preflight-ansi",
    primary="ansi_bright_blue",
    secondary="ansi_cyan",
    accent="ansi_magenta",
    success="ansi_green",
    warning="ansi_yellow",
    error="ansi_red",
    foreground="ansi_default",
    background="ansi_default",
    surface="ansi_default",
    panel="ansi_default",
    dark=True,
    ansi=True,
    variables={
        **BUILTIN_THEMES["ansi-dark"].variables,
        "frame": "ansi_bright_black",
        "quiet": "ansi_default",
        "faint": "ansi_bright_black",
    },
)

THEMES = (DARK, LIGHT, CONTRAST, ANSI)


def _palette(background: str, foreground: str, normal: str, bright: str) -> TerminalTheme:
    def parse(colours: str) -> list[tuple[int, int, int]]:
        return [Color.parse(colour).rgb for colour in colours.split()]

    return TerminalTheme(parse(background)[0], parse(foreground)[0], parse(normal), parse(bright))


# The colours of programs' output: black, red, green, yellow, blue, magenta, cyan and white.
# Compilers print errors in red and warnings in magenta, so these two must stay apart, also after
# rounding to 256 or 16 colours. In Textual's own palettes, they do not.
DARK_PALETTE = _palette(
    "#0c0c0c",
    "#d9d9d9",
    normal="#1a1a1a #ff5f5f #98e024 #fd971f #9d65ff #f06bf0 #58d1eb #c4c5b5",
    bright="#625e4c #ff5f5f #98e024 #e0d561 #9d65ff #ff87ff #58d1eb #f6f6ef",
)
LIGHT_PALETTE = _palette(
    "#f7f7f7",
    "#000000",
    normal="#000000 #b3141d #448c27 #cb9000 #325cc0 #a11ca1 #0083b2 #f7f7f7",
    bright="#777777 #f05050 #60cb00 #ffbc5d #007acc #e64ce6 #00aacb #f7f7f7",
)

# Rich rounds each colour to one that the terminal has. That would merge the selection with the
# background, and turn green into grey. These replacements survive the rounding. Those for 16
# colours are from the VGA palette, which Rich assumes.
_DARK_256 = {"panel": "#1c1c1c", "selection": "#3a3a3a", "foreground": "#e4e4e4"}
_DARK_16 = {"selection": "#0000aa", "selection-text": "#ffffff", "success": "#55ff55"}
_LIGHT_16 = {
    "selection": "#aaaaaa",
    "primary": "#0000aa",
    "accent": "#5555ff",
    "success": "#00aa00",
    "warning": "#aa00aa",  # yellow is unreadable on white
    "quiet": "#000000",
    "faint": "#555555",
    "frame": "#555555",
    "text-disabled": "#555555",
    "attributes": "not bold not dim",  # terminals brighten bold text, which makes it pale
}
_REPLACEMENTS: dict[tuple[str, str], dict[str, Any]] = {
    (DARK.name, "256"): _DARK_256 | {"frame": "#4e4e4e", "quiet": "#a8a8a8", "faint": "#767676"},
    (LIGHT.name, "256"): {"selection": "#d0d0d0", "faint": "#808080"},
    (CONTRAST.name, "256"): {"selection": "#3a3a3a"},
    (DARK.name, "standard"): _DARK_16,
    (LIGHT.name, "standard"): _LIGHT_16,
    (CONTRAST.name, "standard"): _DARK_16,
}

# style name -> (theme variable for the colour, text attributes)
STYLES: dict[str, tuple[str, str]] = {
    "": ("foreground", ""),
    "bold": ("foreground", "bold"),
    "muted": ("quiet", ""),
    "brand": ("primary", "bold reverse"),
    "title": ("primary", "bold"),
    "key": ("primary", "bold"),
    "mode-apply": ("warning", "bold reverse"),
    "mode-check": ("primary", "bold reverse"),
    "pending": ("faint", ""),
    "checking": ("primary", ""),
    "applying": ("primary", "bold"),
    "ok": ("success", ""),
    "changed": ("warning", "bold"),
    "would": ("warning", ""),
    "skipped": ("quiet", "dim"),
    "ignored": ("warning", ""),
    "failed": ("error", "bold reverse"),
    "unreachable": ("error", "bold"),
    "stopping": ("accent", "bold"),
    "cancelled": ("accent", ""),
    "killed": ("error", "bold underline"),
    "error": ("error", ""),
    "warning": ("warning", ""),
    "accent": ("accent", ""),
    "in": ("secondary", ""),
    "bar-rest": ("faint", ""),
    "hit": ("warning", "reverse"),
    "filter-word": ("warning", "bold underline"),
    "hit-now": ("accent", "bold reverse"),
    "tab": ("quiet", ""),
    "tab-now": ("foreground", "bold reverse"),
}


def adapted(theme: Theme, colour_system: str | None) -> Theme:
    """Return the variant of a theme for one of Rich's colour systems."""
    changes = _REPLACEMENTS.get((theme.name, colour_system or ""), {})
    fields = {name: value for name, value in changes.items() if hasattr(theme, name)}
    return replace(theme, **fields, variables=theme.variables | changes)


def start_theme() -> str:
    """Return the initial theme: ANSI under NO_COLOR, else ``TEXTUAL_THEME`` or the saved one."""
    requested = os.environ.get("TEXTUAL_THEME", "").split(",")[0].strip()
    if "NO_COLOR" in os.environ:
        return ANSI.name
    try:
        return requested or _saved_path().read_text("utf-8-sig", "replace").strip()
    except OSError:
        return DARK.name


def save_theme(name: str) -> None:
    """Save the theme that later sessions start with."""
    path = _saved_path()
    path.parent.mkdir(parents=True, exist_ok=True)
    atomic_write(path, f"{name}\n".encode())


def _saved_path() -> Path:
    return user_folder("XDG_CONFIG_HOME", ".config") / "theme"


def paint_style(name: str, variables: dict[str, str]) -> Style:
    """Resolve a style name against a theme's variables, without a background."""
    variable, attributes = STYLES.get(name, STYLES[""])
    colour = Color.parse(variables.get(variable, variables["foreground"])).rich_color
    return Style(color=colour) + Style.parse(f"{attributes} {variables.get('attributes', '')}")
