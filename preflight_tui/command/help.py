"""``help``: search the bundled manual."""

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
from preflight_tui.command.shared.docs.manual import Section, best_sections, look_up, pages
from preflight_tui.command.shared.terminal.printing import print_error, print_table
from preflight_tui.views.text.sanitize import plain

_TOPICS = "a command, a module, a key, a flag, an error code, or a warning"
_PREPARATION = "prepare-windows.ps1"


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
    command, path, extra_words = resolve_command(words)
    is_command = not extra_words
    if is_command:
        print(build_parser(command, f"preflight-tui {path}").format_help())
    query = " ".join(words)
    as_warning = query.replace("-", "_")
    query = as_warning if as_warning in set(Warn) else query
    hint = _plugin_hint(words[0]) if len(words) == 1 else ""
    if sys.stdout.isatty() and not is_command and (answers := best_sections(query)):
        _show_on_one_screen(answers, hint)
        return 0
    text = look_up(query)
    if not text and not is_command and not hint:
        message = f"the manual has no entry for {query!r}"
        print_error(f"{message}; all pages: preflight-tui help")
        return 1
    if text or not hint:
        _show(text)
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


def _show_on_one_screen(answers: list[tuple[Section, str]], hint: str) -> None:
    from rich.console import Console
    from rich.markdown import Markdown
    from rich.segment import SegmentLines
    from rich.text import Text

    console = Console()
    (best, text), *others = answers
    footer = Text(f"\nRead all: preflight help {best.address}")
    for section, _ in others:
        footer.append(f"\n{' › '.join(section.titles[-2:])}", "bold")
        footer.append(f"\n  preflight help {section.address}")
    if hint:
        footer.append(f"\n{hint}", "bold")
    room = max(console.height - len(console.render_lines(footer)) - 1, 3)  # 1 for the prompt
    lines = console.render_lines(Markdown(f"**{' › '.join(best.titles)}**\n\n{text}"), pad=False)
    lines = [line for line in lines if any(segment.text.strip() for segment in line)]
    console.print(SegmentLines(lines[:room], new_lines=True))
    console.print(footer, soft_wrap=True)


def _show(text: str) -> None:
    if not sys.stdout.isatty():
        print(text)
        return
    from rich.console import Console
    from rich.markdown import Markdown

    os.environ.setdefault("LESS", "FRX")  # like git: page only if the text exceeds the screen
    console = Console()
    with console.pager(styles=True):
        console.print(Markdown(text))
