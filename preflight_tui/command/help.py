"""``help``: show an entry of the bundled manual, or search the manual.

An exact name is printed whole. A search has the same hits everywhere: a pipe gets all of them
whole, and a terminal gets one screen with a piece of the best hit and a list of the others.
"""

from __future__ import annotations

import os
import sys
from argparse import ArgumentParser, Namespace
from importlib.resources import files
from shlex import quote

from preflight.errors import ConfigError
from preflight.warnings import Warn
from preflight_tui.command.parser import build_parser, top_parser
from preflight_tui.command.registry import resolve_command
from preflight_tui.command.shared.docs.manual import (
    Section,
    entries_named,
    pages,
    rows_named,
    with_numbered_links,
)
from preflight_tui.command.shared.docs.ranking import search
from preflight_tui.command.shared.terminal.printing import print_error, print_table
from preflight_tui.views.text.sanitize import plain

_TOPICS = "a command, a module, a key, a flag, an error code, or a warning"
_PREPARATION = "prepare-windows.ps1"
_MAX_HITS = 4


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    parser.add_argument("words", nargs="*", metavar="WORD", help=_TOPICS)


def run(args: Namespace) -> int:
    """Print the matching help. Return 1 if there is none."""
    words = " ".join(args.words).split()
    if not words:
        print(top_parser("preflight-tui").format_help())
        print_table(("page", "contents"), pages(), wrap=True)
        print(f"\npreflight-tui help WORD: {_TOPICS}")
        print(f"preflight-tui help {_PREPARATION}: the script that makes a Windows PC reachable")
        return 0
    if words == [_PREPARATION]:
        print((files("preflight.targets.windows") / _PREPARATION).read_text("ascii"), end="")
        return 0

    query = " ".join(words)
    if query.replace("-", "_") in set(Warn):
        query = query.replace("-", "_")
    entries = entries_named(query)
    hits: list[Section] = []
    command, path, extra_words = resolve_command(words)
    is_command = not extra_words
    if is_command:
        print(build_parser(command, f"preflight-tui {path}").format_help())
        entries = entries or rows_named(query)
    elif not entries:
        hits = search(query)[:_MAX_HITS]
    hint = _plugin_hint(words[0]) if len(words) == 1 else ""

    if hits and sys.stdout.isatty():
        # Imported late, because Rich is slow to load and a pipe does not need it.
        from preflight_tui.command.shared.docs.one_screen import show_on_one_screen

        show_on_one_screen(query, hits, hint)
        return 0
    if entries or hits:
        _show_whole(entries or hits)
    elif not is_command and not hint:
        print_error(f"the manual has no entry for {query!r}; all pages: preflight-tui help")
        return 1
    if hint:
        print(hint)
    return 0


def _plugin_hint(name: str) -> str:
    """Return the command that describes the plugin of this name, if any. It starts no plugin."""
    from preflight.engine.queries import find_plugins
    from preflight.plugins.discovery import PluginSearch

    try:
        is_plugin = name in find_plugins(PluginSearch()).names
    except (ConfigError, OSError):  # the manual must open in any folder, even a deleted one
        return ""
    command = f"preflight plugin info {quote(name)}"
    return plain(f"{name} is a plugin. See its params: {command}") if is_plugin else ""


def _markdown(section: Section) -> str:
    """Return the section under its heading, followed by the destinations of its links."""
    text, destinations = with_numbered_links(section)
    links = "\n".join(f"- {mark} `{destination}`" for mark, destination in destinations.items())
    return "\n\n".join(part for part in (f"## {section.title}", text, links) if part)


def _show_whole(sections: list[Section]) -> None:
    text = "\n\n".join(_markdown(section) for section in sections)
    if not sys.stdout.isatty():
        print(text)
        return
    from rich.console import Console
    from rich.markdown import Markdown

    os.environ.setdefault("LESS", "FRX")  # like git: page only if the text exceeds the screen
    console = Console()
    with console.pager(styles=True):
        console.print(Markdown(text))
