"""Fit the result of a search in the manual on one screen of the terminal.

The screen has one contiguous piece of the best section, with a mark at each end that is cut off.
Below the piece are the destinations of its links, and the commands that show each hit in full.
"""

from __future__ import annotations

from rich.console import Console
from rich.markdown import Markdown
from rich.segment import Segment, SegmentLines
from rich.text import Text

from preflight_tui.command.shared.docs.manual import Section, with_numbered_links
from preflight_tui.command.shared.docs.ranking import best_block

_Lines = list[list[Segment]]

_CUT_ABOVE = "[… the section starts earlier]"
_CUT_BELOW = "[… the section continues]"
_MIN_ROOM = 4
"""The lines that the piece gets even on a terminal that is too small for the whole result."""


def show_on_one_screen(query: str, hits: list[Section], hint: str) -> None:
    """Print a piece of the first hit, the titles of the other hits, and the hint if any."""
    console = Console()
    best, *others = hits
    title = Text(best.title, "bold")
    footer = Text(f"\nRead all: preflight help {best.address}")
    for section in others:
        short_title = Text(" › ".join(section.titles[-2:]), "bold")
        short_title.truncate(console.width, overflow="ellipsis")
        footer += Text.assemble("\n", short_title, f"\n  preflight help {section.address}")
    if hint:
        footer.append(f"\n{hint}", "bold")
    prompt_height = 1
    room = console.height - _height(console, title) - _height(console, footer) - prompt_height

    lines, notes = _piece(console, best, query, max(room, _MIN_ROOM))
    console.print(title)
    console.print(SegmentLines(lines, new_lines=True))
    for note in (*notes, footer):
        console.print(note, soft_wrap=True)  # a command must stay on one line, to be copied


def _piece(console: Console, section: Section, query: str, room: int) -> tuple[_Lines, list[Text]]:
    """Return the section from its start, or from its best block if that block would be cut off."""
    block = best_block(section, query)
    lines, notes = _first_lines(console, section, room)
    is_first_block = block == next(section.blocks())
    up_to_block = section._replace(text=section.text[: block.start + len(block.text)])
    text_up_to_block, _ = with_numbered_links(up_to_block)
    if is_first_block or len(_render(console, text_up_to_block)) <= len(lines):
        return lines, notes
    lines, notes = _first_lines(console, section.starting_at(block), room - 1)
    return console.render_lines(Text(_CUT_ABOVE, "dim"), pad=False) + lines, notes


def _first_lines(console: Console, section: Section, room: int) -> tuple[_Lines, list[Text]]:
    """Return as many lines as fit together with their notes: the cut's mark and their links."""
    text, destinations = with_numbered_links(section)
    all_lines = _render(console, text)
    lines = all_lines[:room]
    while True:
        notes: list[Text] = []
        if len(lines) < len(all_lines):
            notes.append(Text(_CUT_BELOW, "dim"))
        visible_text = "".join(segment.text for line in lines for segment in line)
        for mark, destination in destinations.items():
            if mark in visible_text:
                notes.append(Text(f"{mark} {destination}"))
        height = len(lines) + sum(_height(console, note) for note in notes)
        if height <= room or len(lines) <= 1:
            return lines, notes
        lines = lines[:-1]


def _render(console: Console, markdown: str) -> _Lines:
    """Return the lines that the Markdown has on this terminal, without the blank ones."""
    lines = console.render_lines(Markdown(markdown), pad=False)
    return [line for line in lines if any(segment.text.strip() for segment in line)]


def _height(console: Console, text: Text) -> int:
    return len(console.render_lines(text))
