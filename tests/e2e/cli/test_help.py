"""The ``help`` command searches the bundled manual."""

from __future__ import annotations

import re
import sys
from argparse import Namespace
from functools import partial
from pathlib import Path

import pytest

from preflight.errors import Reason
from preflight.modules import BUILTINS
from preflight_tui.command.help import run
from preflight_tui.command.shared.docs.manual import best_sections, look_up, pages
from tests.support.command import preflight
from tests.support.pages import ROOT

BEST_SECTIONS = {
    "add user": "Built-in modules › user",
    "ask-become-pass": "Coming from Ansible › Ansible keywords",
    "become password": "Playbooks › Root rights with sudo: become",
    "crash loop": "Health › A crash loop",
    "create user": "Built-in modules › user",
    "health check": "Health",
    "new user": "Built-in modules › user",
    "password": "Passwords and colleagues",
    "retry exec": "One-off commands and logs",
    "rotate password": "Passwords and colleagues › Change a password",
    "share secrets": "Secrets",
    "stalled": "Folders and large files › Progress",
    "systemd": "Built-in modules › service › On Linux: systemd",
    "test alert": "Watch the fleet and get alerts › Alerts",
    "user account": "Built-in modules › user",
    "autostart": "Actions for Linux › preflight/linux-browser",
    "canary": "Roll out in waves",
    "cancel": "Runs: cancel, retry and look back › Cancel",
    "creates": "Built-in modules › archive",
    "csv": "Inventory › From a spreadsheet",
    "email": "Watch the fleet and get alerts › Alerts",
    "encoding": "The project and preflight.yml › YAML and encoding",
    "exit codes": "Commands › Exit codes",
    "facts": "Facts",
    "fetch": "One-off commands and logs › Fetch logs and other files",
    "glossary": "How it works › Glossary",
    "install": "Install",
    "preflight.yml": "The project and preflight.yml",
    "rebind": "Keys › Change a key",
    "restart": "One-off commands and logs › Restart a service or a machine",
    "review": "Review changes",
    "rollback": "Go back after a bad change",
    "shutdown": "Switch screens and machines off at night › Shut down",
    "video": "Set up a video player",
    "black screen": "Troubleshooting",
    "copy file": "Built-in modules › file",
    "deploy": "Update the films",
    "host key": "SSH › Host keys: known_hosts",
    "known_hosts": "SSH › Host keys: known_hosts",
    "loop": "Playbooks › Tasks › Loops",
    "maintenance": "Watch the fleet and get alerts › Opening hours › Silence a machine",
    "notify": "Coming from Ansible › Ansible keywords",
    "offline": "See screens and wake machines › Waiting for offline targets",
    "plugin-dir": "Commands › Flags › Choose targets, tasks and variables",
    "proxy": "SSH › Jump hosts and ProxyJump",
    "reboot": "Built-in modules › reboot",
    "sudo": "Playbooks › Root rights with sudo: become",
    "unless": "Built-in modules › shell",
    "a different page on each screen": "A different page on each screen",
    "virtual machine": "Your first kiosk › Without a spare machine",
    "without hardware": "Your first kiosk › Without a spare machine",
    "raspberry pi": "On a Raspberry Pi",
    "touch screen calibration": "A kiosk for the public › Touch calibration",
    "uninstall": "Install › Uninstall",
    "remove kiosk mode": "A kiosk for the public › Get the machine back",
    "permission denied": "Troubleshooting › Permission denied",
    "rotate screen portrait": "A kiosk for the public › Rotate the screen to portrait",
    "variable": "Templates and variables › Variables",
    "when": "Playbooks › Tasks › Conditions: when",
}
"""Common queries, and the section that each must show first."""


@pytest.mark.parametrize("query", BEST_SECTIONS)
def test_best_section_comes_first(query: str) -> None:
    assert look_up(query).startswith(f"## {BEST_SECTIONS[query]}\n\n")


@pytest.mark.parametrize(
    ("phrase", "title"),
    [
        ("how do I undo a change?", "Go back after a bad change"),
        ("hide the mouse cursor", "preflight/linux-screen"),
        ("I forgot my key", "If you lose your key"),
        ("get an email when a kiosk is down", "Watch the fleet and get alerts"),
        ('"static" AND (ip NEAR addresses*', "Static address"),
    ],
)
def test_everyday_phrase_finds_its_section_among_the_first_three(phrase: str, title: str) -> None:
    assert title in "".join(re.findall(r"(?m)^## .*", look_up(phrase))[:3])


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
def test_search_on_a_terminal_fits_on_a_screen(query, answer, capsys, monkeypatch) -> None:
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.setenv("LINES", "24")
    assert run(Namespace(words=[query])) == 0
    screen = capsys.readouterr().out
    assert answer in screen
    assert len(screen.splitlines()) < 24
    names = re.findall(r"preflight help (\S+)", screen)
    for name, (section, _) in zip(names, best_sections(query), strict=True):
        assert look_up(name).startswith(f"## {' › '.join(section.titles)}\n")


@pytest.mark.parametrize("name", ["ssh", "rollback", "run-id", "sudo-auth-failed", "0.7.0"])
def test_exact_name_is_no_search(name: str) -> None:
    assert best_sections(name) == []


def test_phrase_without_a_known_subject_finds_nothing() -> None:
    assert look_up("how do I xyzzy") == ""


@pytest.mark.parametrize(
    ("argv", "expected"),
    [
        (
            ["sudo-auth-failed"],
            "| reason | what it means | what to do |\n| --- | --- | --- |\n| `sudo-",
        ),
        (["state", "diff"], "usage: preflight-tui state diff"),
        (["ssh"], "## SSH › Host keys"),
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


PAGES_OF_0_3 = """
    actions add-a-machine ansible architecture bundles change-a-password ci cms-plugin commands
    console devices doctor errors events fleet from-preflight-1 health home inventory keys
    linux-actions many-targets modules performance playbooks posix-targets protocol secrets
    share-a-plugin ssh status systems transfers tutorial update-films verify watch waves windows
    windows-actions windows-kiosk windows-modules write-a-plugin
"""


def test_a_page_name_shows_that_page_first() -> None:
    names = [name for name, _ in pages()]
    assert set(PAGES_OF_0_3.split()) <= set(names)
    for name in names:
        (file,) = ROOT.glob(f"docs/*/{name}.md")
        title = file.read_text("utf-8").partition("\n")[0]
        assert look_up(name).startswith(f"#{title}\n"), name


def test_unknown_word_exits_1(tmp_path: Path) -> None:
    output = preflight(tmp_path, "help", "\x1b[31mnothing")
    assert (output.code, output.out) == (1, "")
    assert output.err.startswith(r"the manual has no entry for '\x1b[31mnothing'")


@pytest.mark.parametrize("query", ["old records", "plugin login"])
def test_upgrade_steps_come_after_todays_pages(query: str) -> None:
    headings = [line for line in look_up(query).splitlines() if line.startswith("## ")]
    is_old = [line.startswith(("## Upgrading", "## Older upgrades")) for line in headings]
    assert set(is_old) == {False, True}
    assert is_old == sorted(is_old)


def test_number_of_a_release_opens_its_upgrade_steps() -> None:
    assert look_up("0.7.0").partition("\n")[0].endswith("To 0.7.0")


@pytest.mark.tier("full")
def test_covers_every_module_and_error_code() -> None:
    about = partial(map, look_up)
    assert all(text.startswith("## ") for text in about(BUILTINS))
    assert all("\n| reason |" in text for text in about(Reason))


def test_topics_named_in_messages_exist() -> None:
    sources = [file for part in ("core", "preflight_tui") for file in (ROOT / part).rglob("*.py")]
    topics = [
        topic
        for file in sources
        for topic in re.findall(r"preflight(?:-tui)? help ([a-z][\w -]+)", file.read_text("utf-8"))
    ]
    assert len(topics) >= 2
    assert all(map(look_up, topics))
