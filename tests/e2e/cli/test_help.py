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
    "ask-become-pass": "Equivalents of Ansible keywords",
    "become password": "Run tasks as root with sudo: become",
    "crash loop": "Detect a crash loop",
    "create user": "Built-in modules › user",
    "health check": "Add health checks",
    "new user": "Built-in modules › user",
    "password": "Manage passwords and share them with colleagues",
    "retry exec": "Run one-off commands and fetch logs",
    "rotate password": "Change a password",
    "share secrets": "Secrets: encrypted passwords and keys",
    "stalled": "Upload progress: `stalled` and `verifying`",
    "systemd": "Services on Linux: systemd",
    "test alert": "Send alerts by chat, email or SMS",
    "user account": "Built-in modules › user",
    "autostart": "preflight/linux-browser",
    "canary": "Roll out a change in waves",
    "cancel": "Cancel a run or a task",
    "creates": "Built-in modules › archive",
    "csv": "Read hosts from a spreadsheet (CSV)",
    "email": "Send alerts by chat, email or SMS",
    "encoding": "YAML rules and file encoding",
    "exit codes": "Exit codes",
    "facts": "Facts about a target",
    "fetch": "Fetch logs and other files",
    "glossary": "Glossary",
    "install": "Install preflight",
    "preflight.yml": "The project and preflight.yml",
    "rebind": "Change a keyboard shortcut",
    "restart": "Restart a service or a machine",
    "review": "Review changes before you apply them",
    "rollback": "Roll back a bad change",
    "shutdown": "Shut down a machine every evening",
    "video": "Set up a video player",
    "black screen": "Troubleshooting",
    "copy file": "Built-in modules › file",
    "deploy": "Update the videos on your players",
    "host key": "Verify host keys: known_hosts",
    "known_hosts": "Verify host keys: known_hosts",
    "loop": "Loop over a list: for_each",
    "maintenance": "Silence a machine during maintenance",
    "notify": "Equivalents of Ansible keywords",
    "offline": "Wait for offline machines to come online",
    "plugin-dir": "Flags that select targets, tasks and variables",
    "proxy": "Connect through a jump host: ProxyJump",
    "reboot": "Built-in modules › reboot",
    "sudo": "Run tasks as root with sudo: become",
    "unless": "Built-in modules › shell",
    "a different page on each screen": "Show a different page on each screen",
    "virtual machine": "Try preflight in a virtual machine",
    "without hardware": "Try preflight in a virtual machine",
    "raspberry pi": "Set up a kiosk on a Raspberry Pi",
    "touch screen calibration": "Touch screen calibration",
    "uninstall": "Uninstall preflight",
    "remove kiosk mode": "Remove kiosk mode",
    "permission denied": 'Fix a "permission denied" error',
    "rotate screen portrait": "Rotate the screen to portrait",
    "variable": "Variable precedence",
    "when": "Run a task only when a condition is true",
}
"""Common queries, and the section that each must show first."""


@pytest.mark.parametrize("query", BEST_SECTIONS)
def test_best_section_comes_first(query: str) -> None:
    heading = look_up(query).partition("\n")[0]
    assert heading.endswith((f"## {BEST_SECTIONS[query]}", f" › {BEST_SECTIONS[query]}"))


@pytest.mark.parametrize(
    ("phrase", "title"),
    [
        ("how do I undo a change?", "Roll back a bad change"),
        ("hide the mouse cursor", "preflight/linux-screen"),
        ("I forgot my key", "If you lose your key"),
        ("get an email when a kiosk is down", "Monitor the fleet and get alerts"),
        ('"static" AND (ip NEAR addresses*', "Set a static IP address"),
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


@pytest.mark.parametrize("query", ["old records", "plugin password"])
def test_upgrade_steps_come_after_todays_pages(query: str) -> None:
    headings = [line for line in look_up(query).splitlines() if line.startswith("## ")]
    is_old = [
        line.startswith(("## Upgrade preflight", "## Upgrade from a release")) for line in headings
    ]
    assert set(is_old) == {False, True}
    assert is_old == sorted(is_old)


def test_number_of_a_release_opens_its_upgrade_steps() -> None:
    assert look_up("0.7.0").partition("\n")[0].endswith("Upgrade to 0.7.0")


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
