"""The expensive tests of ``../test_help.py``."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from preflight.errors import Reason
from preflight.modules import BUILTINS
from preflight.warnings import Warn
from preflight_tui.command.shared.docs.manual import (
    all_sections,
    entries_named,
    pages,
    with_numbered_links,
)
from preflight_tui.command.shared.docs.ranking import search
from tests.e2e.cli.test_help import BEST_SECTIONS, headings, in_a_pipe, on_a_terminal
from tests.e2e.cli.test_help import _small_terminal as _small_terminal
from tests.support.command import preflight
from tests.support.pages import ROOT

CITED_TOPICS = {
    "kept back": "Upgrade packages that are kept back",
    "account in use": "Remove or change an account that is in use",
    "ansible": "Migrate from Ansible",
    "antivirus": "Antivirus software and Microsoft Defender",
    "become_password": "Run tasks as root with sudo: become",
    "denies access": "Troubleshoot WinRM and PowerShell errors",
    "desktop": "Run a kiosk on a desktop: Debian 12 and Ubuntu",
    "esbuild": "Build a Node plugin with npm dependencies",
    "go-back": "Roll back a bad change",
    "locale": "Set the locale and system language",
    "monitoring": "Monitor the fleet and get alerts",
    "mount": "Mount a disk",
    "network shares": "Access network shares (SMB) from a Windows task",
    "passwords while you move": "Handle passwords and Ansible Vault during the migration",
    "patch day": "Install Windows updates on a chosen day (patch day)",
    "prepare": "Prepare a Windows PC for remote management",
    "recommended packages": "Install recommended packages with apt",
    "register": "Use the output of a command in a later task: register",
    "reset_connection": "Use new groups and environment variables in later tasks",
    "slideshow": "Schedule a slideshow by date and time",
    "ssh password": "Type or store a login password",
    "sysctl": "Set kernel parameters with sysctl",
    "variables per system": "Replace include_vars with variables per system or variant",
}
"""The topics that this or an earlier release tells users to look up, and the section of each.
The name of a page, module, warning or error code needs no entry.
"""

PAGES_OF_0_3 = """
    actions add-a-machine ansible architecture bundles ci cms-plugin commands
    console devices doctor errors events fleet from-preflight-1 health home inventory keys
    linux-actions many-targets modules performance playbooks posix-targets protocol secrets
    share-a-plugin ssh status systems transfers tutorial verify watch waves windows
    windows-actions windows-kiosk windows-modules write-a-plugin
"""

MERGED_PAGES = {
    "apps": "own-app",
    "change-a-password": "secrets",
    "changes": "runs",
    "rollouts": "waves",
    "special-cases": "limits",
    "update-films": "transfers",
    "video-player": "kiosk-content",
    "watching": "watch",
}
"""The name of each page that is now a part of another page, and that other page."""


def test_covers_every_module_warning_and_error_code() -> None:
    for module in BUILTINS:
        assert f"modules/{module}" in [entry.page for entry in entries_named(module)]
    for warning in Warn:
        assert f"`{warning}`" in [entry.titles[-1] for entry in entries_named(warning)]
    for reason in Reason:
        assert any(f"| `{reason}`" in entry.text for entry in entries_named(reason)), reason


@pytest.mark.parametrize(
    ("phrase", "title"),
    [
        ("how do I undo a change?", "Roll back a bad change"),
        ("hide the mouse cursor", "Hide the mouse cursor"),
        ("I forgot my key", "If you lose your key"),
        ("get an email when a kiosk is down", "Monitor the fleet and get alerts"),
        ('"static" AND (ip NEAR addresses*', "Set a static IP address"),
    ],
)
def test_everyday_phrase_finds_its_section_among_the_first_three(phrase: str, title: str) -> None:
    assert title in "".join(headings(in_a_pipe(phrase))[:3])


@pytest.mark.parametrize(
    ("query", "answer"),
    [
        ("turn screen off", "screen_hours"),
        ("restart a screen", "systemctl restart preflight-kiosk"),
        ("seconds per slide", "--image-display-duration"),
        ("end date for a poster", "dates in their names"),
        ("keyboard", "keyboard: true"),
    ],
)
def test_terminal_has_the_hits_of_a_pipe_on_one_screen(query: str, answer: str) -> None:
    screen = on_a_terminal(query)
    assert answer in screen
    assert sum(len(line.rstrip()) // 81 + 1 for line in screen.splitlines()) < 24
    addresses = re.findall(r"preflight help (\S+)", screen.partition("Read all:")[2])
    titles = [entries_named(address)[0].title for address in addresses]
    assert titles == headings(in_a_pipe(query))


def test_pipe_gets_each_hit_whole() -> None:
    output = in_a_pipe("change wifi")
    for section in search("change wifi")[:4]:
        text, _ = with_numbered_links(section)
        assert f"## {section.title}\n\n{text}\n" in output


@pytest.mark.parametrize(
    ("query", "is_cut_above", "is_cut_below"),
    [
        ("video player", False, True),
        ("ask become pass", True, False),
        ("run once", True, True),
        ("uninstall", False, False),
    ],
)
def test_terminal_marks_each_cut(query: str, is_cut_above: bool, is_cut_below: bool) -> None:
    screen = on_a_terminal(query)
    assert ("[… the section starts earlier]" in screen) == is_cut_above
    assert ("[… the section continues]" in screen) == is_cut_below


def test_every_link_to_the_manual_has_a_command_that_opens_it() -> None:
    addresses = {section.address for section in all_sections()}
    for section in all_sections():
        _, destinations = with_numbered_links(section)
        for destination in destinations.values():
            if destination.startswith("preflight help "):
                assert destination.removeprefix("preflight help ") in addresses
            elif "://" not in destination:
                assert (ROOT / destination.removesuffix(" in preflight's source")).exists()


@pytest.mark.parametrize("name", ["ssh", "rollback", "run-id", "sudo-auth-failed", "0.7.0"])
def test_exact_name_is_no_search(name: str) -> None:
    assert entries_named(name)


@pytest.mark.parametrize("query", ["how do I xyzzy", "how do I", '"*'])
def test_phrase_without_a_known_subject_finds_nothing(query: str) -> None:
    assert in_a_pipe(query) == ""


@pytest.mark.parametrize(
    ("argv", "expected"),
    [
        (
            ["sudo-auth-failed"],
            "| reason | what it means | what to do |\n| --- | --- | --- |\n| `sudo-",
        ),
        (["state", "diff"], "usage: preflight-tui state diff"),
        (["ssh"], "## Connect over SSH › Verify host keys"),
        (["--run-id"], "| `--run-id ID` |"),
        (["state diff"], "usage: preflight-tui state diff"),
        ([], "\nplaybooks "),
        ([""], "\nplaybooks "),
    ],
)
def test_prints_matching_help(tmp_path: Path, argv: list[str], expected: str) -> None:
    output = preflight(tmp_path, "help", *argv)
    assert expected in output.out
    assert (output.code, output.err) == (0, "")


def test_a_page_name_shows_that_page_first() -> None:
    names = [name for name, _ in pages()]
    assert set(PAGES_OF_0_3.split()) <= set(names)
    for name in names:
        (file,) = ROOT.glob(f"docs/*/{name}.md")
        title = file.read_text("utf-8").partition("\n")[0]
        assert f"# {entries_named(name)[0].title}" == title


@pytest.mark.parametrize(("old_name", "page"), MERGED_PAGES.items())
def test_name_of_a_merged_page_shows_its_new_page_first(old_name: str, page: str) -> None:
    assert entries_named(old_name)[0].page == page


@pytest.mark.parametrize("topic", CITED_TOPICS)
def test_cited_topic_opens_its_section(topic: str) -> None:
    assert entries_named(topic)[0].titles[-1] == CITED_TOPICS[topic]


def test_every_cited_topic_is_tested() -> None:
    tested = {*CITED_TOPICS, *dict(pages()), *BUILTINS, *Warn, *Reason, "prepare-windows.ps1"}
    tested |= {*BEST_SECTIONS}  # an example in the help may be a search
    cited: set[str] = set()
    for folder in ("core", "preflight_tui", "docs"):
        for file in (ROOT / folder).rglob("*"):
            if file.suffix in (".py", ".md", ".yml", ".sh", ".ps1"):
                # A message may be split over two string literals.
                text = re.sub(r'"\n\s*f?"', "", file.read_text("utf-8"))
                cited.update(
                    re.findall(r"preflight(?:-tui)? help ([a-z][\w /-]*\w(?:\.ps1)?)", text)
                )
    assert len(cited) > len(CITED_TOPICS)
    assert cited - tested == set()
