"""The ``help`` command searches the bundled manual."""

from __future__ import annotations

import io
import re
import sqlite3
import sys
from argparse import Namespace
from contextlib import redirect_stdout
from pathlib import Path

import pytest

from preflight.errors import ConfigError, Reason
from preflight.modules import BUILTINS
from preflight.warnings import Warn
from preflight_tui.command.help import run
from preflight_tui.command.shared.docs.manual import (
    all_sections,
    entries_named,
    pages,
    with_numbered_links,
)
from preflight_tui.command.shared.docs.ranking import search
from tests.support.command import preflight
from tests.support.pages import ROOT

BEST_SECTIONS = {
    "auto login": "preflight/linux-autologin",
    "change wifi": "Connect to Wi-Fi or change the Wi-Fi password",
    "emergency": "Show an emergency notice on all screens",
    "hide mouse cursor": "Hide the mouse cursor",
    "ignore errors": "Ignore an error and continue after a failed task: ignore_errors",
    "no sound hdmi": "Set the volume and the audio output",
    "portrait": "Rotate the screen to portrait",
    "run once": "Equivalents of Ansible keywords",
    "wifi": "Connect to Wi-Fi or change the Wi-Fi password",
    "add user": "Built-in modules › user",
    "ask-become-pass": "Equivalents of Ansible keywords",
    "become password": "Run tasks as root with sudo: become",
    "crash loop": "Detect a crash loop",
    "create user": "Built-in modules › user",
    "health check": "Add health checks",
    "new user": "Built-in modules › user",
    "password": "Secrets: encrypted passwords and keys",
    "retry exec": "Run one-off commands and fetch logs",
    "rotate password": "Change a password",
    "share secrets": "Secrets: encrypted passwords and keys",
    "stalled": "Upload progress: `stalled` and `verifying`",
    "systemd": "Services on Linux: systemd",
    "test alert": "Send alerts by chat, email or SMS",
    "user account": "Built-in modules › user",
    "autostart": "preflight/linux-browser",
    "canary": "Roll out a change in waves: update a few machines at a time",
    "cancel": "Stop or cancel a running playbook or task",
    "creates": "Built-in modules › archive",
    "csv": "Import hosts from a spreadsheet (CSV from Excel)",
    "email": "Send alerts by chat, email or SMS",
    "encoding": "YAML rules and file encoding",
    "exit codes": "Exit codes",
    "facts": "Facts about a target",
    "fetch": "Download logs and other files from machines: fetch",
    "glossary": "Glossary",
    "install": "Install preflight",
    "preflight.yml": "The project and preflight.yml",
    "rebind": "Change a keyboard shortcut",
    "restart": "Restart a service or a machine",
    "review": "Review changes before you apply them",
    "rollback": "Roll back a bad change",
    "shutdown": "Shut down or reboot a machine every night",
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
    "rotate the screen": "Rotate the screen to portrait",
    "variable": "Variable precedence",
    "write a plugin": "Write a plugin (a custom module)",
    "use output of previous task": "Use the output of a command in a later task: register",
    "run on only one machine": "Limit a run to some targets or groups",
    "plugin needs sudo": "Use root privileges in a plugin (become, sudo)",
    "plugin print debug output": "Set a breakpoint, print logs or see the traceback of a plugin",
    "download logs from a machine": "Download logs and other files from machines: fetch",
    "use requests library in plugin": "Use a Python library in a plugin: declare its dependencies",
    "plugin modify a config file on the target": "Edit a text file with FileEditor",
    "github actions pipeline": "Work in a team, with a CI pipeline such as GitHub Actions",
    "task timeout": "Set a task's timeout, or retry the task until it succeeds",
    "when": "Run a task only when a condition is true",
}
"""Common queries, and the section that each must show first."""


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


class _Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


@pytest.fixture(autouse=True)
def _small_terminal(monkeypatch) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.setenv("LINES", "24")


def in_a_pipe(query: str) -> str:
    with redirect_stdout(io.StringIO()) as output:
        run(Namespace(words=[query]))
    return output.getvalue()


def on_a_terminal(query: str) -> str:
    with redirect_stdout(_Terminal()) as output:
        assert run(Namespace(words=[query])) == 0
    return re.sub(r"\x1b\[[\d;]*m", "", output.getvalue())


def headings(markdown: str) -> list[str]:
    return re.findall(r"(?m)^## (.*)", markdown)


@pytest.mark.parametrize("query", BEST_SECTIONS)
def test_best_section_comes_first(query: str) -> None:
    first = headings(in_a_pipe(query))[0]
    assert f" › {first}".endswith(f" › {BEST_SECTIONS[query]}")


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


def test_batch_finds_what_batches_save() -> None:
    assert "takes 6 messages and 68 kB" in in_a_pipe("batch")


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


@pytest.mark.parametrize("show", [in_a_pipe, on_a_terminal])
def test_link_says_where_it_leads(show) -> None:
    assert re.search(r"\[\d\] `?preflight help desktop", show("video player"))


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


def test_without_sqlite_only_names_are_found(monkeypatch) -> None:
    monkeypatch.setitem(sys.modules, "sqlite3", None)
    with pytest.raises(ConfigError, match="this Python has no SQLite with full-text search"):
        in_a_pipe("static ip address")
    assert headings(in_a_pipe("ssh"))[0] == "Connect over SSH"


def test_without_fts5_only_names_are_found(monkeypatch) -> None:
    class WithoutFts5(sqlite3.Connection):
        def execute(self, sql, *parameters):
            return super().execute(sql.replace("fts5", "missing_module"), *parameters)

    monkeypatch.setattr(sqlite3, "connect", WithoutFts5)
    with pytest.raises(ConfigError, match="this Python has no SQLite with full-text search"):
        in_a_pipe("static ip address")
    assert headings(in_a_pipe("ssh"))[0] == "Connect over SSH"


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
    actions add-a-machine ansible architecture bundles ci cms-plugin commands
    console devices doctor errors events fleet from-preflight-1 health home inventory keys
    linux-actions many-targets modules performance playbooks posix-targets protocol secrets
    share-a-plugin ssh status systems transfers tutorial verify watch waves windows
    windows-actions windows-kiosk windows-modules write-a-plugin
"""


def test_a_page_name_shows_that_page_first() -> None:
    names = [name for name, _ in pages()]
    assert set(PAGES_OF_0_3.split()) <= set(names)
    for name in names:
        (file,) = ROOT.glob(f"docs/*/{name}.md")
        title = file.read_text("utf-8").partition("\n")[0]
        assert f"# {entries_named(name)[0].title}" == title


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


@pytest.mark.parametrize(("old_name", "page"), MERGED_PAGES.items())
def test_name_of_a_merged_page_shows_its_new_page_first(old_name: str, page: str) -> None:
    assert entries_named(old_name)[0].page == page


def test_search_can_find_the_start_of_every_page() -> None:
    """The search leaves out a heading that has no text."""
    assert [each.page for each in all_sections() if each.starts_page and not each.text] == []


def test_unknown_word_exits_1(tmp_path: Path) -> None:
    output = preflight(tmp_path, "help", "\x1b[31mnothing")
    assert (output.code, output.out) == (1, "")
    assert output.err.startswith(r"the manual has no entry for '\x1b[31mnothing'")


@pytest.mark.parametrize("query", ["old records", "saved review"])
def test_upgrade_steps_and_then_internals_come_after_the_other_pages(query: str) -> None:
    places = [
        2 if section.path.startswith("internals/") else int(section.page == "upgrading")
        for section in search(query)
    ]
    assert set(places) == {0, 1, 2}
    assert places == sorted(places)


def test_number_of_a_release_opens_its_upgrade_steps() -> None:
    assert headings(in_a_pipe("0.20"))[0].endswith("Upgrade to 0.20.0")


def test_number_of_an_earlier_release_points_to_the_changelog() -> None:
    assert "CHANGELOG.md in preflight's source" in in_a_pipe("0.7.0")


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
