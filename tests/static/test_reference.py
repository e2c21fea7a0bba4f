"""The reference pages cover every error code, event, command and option."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from pathlib import Path

import pytest

from preflight.errors import Reason
from preflight.events import Event
from preflight_tui.command.parser import parse
from preflight_tui.command.registry import COMMANDS, Command

DOCS = Path(__file__).parents[2] / "docs"


def _rows(page: str) -> set[str]:
    text = (DOCS / page).read_text()
    return set(re.findall(r"^\| `([^`]+)`", text, re.MULTILINE))


def test_documented_error_codes_match_the_code() -> None:
    assert _rows("reference/errors.md") == set(Reason)


def test_every_event_is_in_the_reference() -> None:
    tags = {str(kind.__struct_config__.tag) for kind in Event.__subclasses__()}
    assert tags <= _rows("internals/events.md")


def test_every_field_of_an_event_is_in_the_reference() -> None:
    text = (DOCS / "internals/events.md").read_text().partition("## Fields")[2]
    rows = dict(re.findall(r"^\| `(\w+)` \| (.*) \|$", text, re.MULTILINE))
    everywhere = {*re.findall(r"`(\w+)`", text.partition("\n| type |")[0])}
    for kind in Event.__subclasses__():
        documented = {*re.findall(r"\w+", rows[str(kind.__struct_config__.tag)]), *everywhere}
        assert {*kind.__struct_fields__} <= documented, kind


def _commands(commands: Mapping[str, Command] = COMMANDS) -> Iterator[list[str]]:
    for name, command in commands.items():
        yield from (
            ([name, *more] for more in _commands(command.subcommands))
            if command.subcommands
            else [[name]]
        )


def test_every_option_is_documented(capsys: pytest.CaptureFixture[str]) -> None:
    pages = " ".join(page.read_text() for page in DOCS.glob("*/*.md"))
    for argv in _commands():
        with pytest.raises(SystemExit):
            parse([*argv, "--help"], "preflight")
        options = re.findall(
            r"^  (?:-\w.*?, )?(--(?!help)[\w-]+)", capsys.readouterr().out, re.MULTILINE
        )
        missing = [entry for entry in options if not re.search(rf"{entry}(?![\w-])", pages)]
        assert missing == [], argv


def test_every_command_is_in_the_reference() -> None:
    documented = {row.split()[0] for row in _rows("reference/commands.md")}
    assert set(COMMANDS) <= documented


def _anchors(page: Path) -> set[str]:
    """Return the anchors that GitHub generates for a page's headings."""
    text = re.sub(r"^ *(`{3,}).*?^ *\1$", "", page.read_text(), flags=re.MULTILINE | re.DOTALL)
    headings = re.findall(r"^#+ (.+)$", text, re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", entry).lower().replace(" ", "-") for entry in headings}


def test_links_and_anchors_resolve() -> None:
    for page in [*DOCS.rglob("*.md"), DOCS.parent / "README.md", DOCS.parent / "CHANGELOG.md"]:
        prose = re.sub(r"(?ms)^```.*?^```", "", page.read_text())
        for name, anchor in re.findall(r"\]\(([^)#:]*)(?:#([^)]*))?\)", prose):
            target = page.parent / name if name else page
            assert target.exists(), f"{page.name} links to {name}"
            assert not anchor or anchor in _anchors(target), f"{page.name}: {name}#{anchor}"
