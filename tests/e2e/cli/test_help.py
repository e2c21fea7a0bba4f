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

from preflight.errors import ConfigError
from preflight_tui.command.help import run
from preflight_tui.command.shared.docs.manual import (
    all_sections,
)
from preflight_tui.command.shared.docs.ranking import search
from tests.support.command import preflight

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


@pytest.mark.full_except("uninstall", "facts")
@pytest.mark.parametrize("query", BEST_SECTIONS)
def test_best_section_comes_first(query: str) -> None:
    first = headings(in_a_pipe(query))[0]
    assert f" › {first}".endswith(f" › {BEST_SECTIONS[query]}")


def test_batch_finds_what_batches_save() -> None:
    assert "takes 6 messages and 68 kB" in in_a_pipe("batch")


@pytest.mark.parametrize("show", [in_a_pipe, on_a_terminal])
def test_link_says_where_it_leads(show) -> None:
    assert re.search(r"\[\d\] `?preflight help desktop", show("video player"))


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
