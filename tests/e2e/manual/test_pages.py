"""Run every command shown in README.md and docs/ against a fresh installation.

New commands are run automatically unless ``EXCLUDED`` lists them. Output is compared with the
lines below the command on the page, and with ``EXPECTED_OUTPUT``.
"""

from __future__ import annotations

import re

import pytest

from tests.support.pages import (
    PAGES,
    commands,
)

pytestmark = pytest.mark.xdist_group("pages")

INSTALL = "uv tool install ."

EXCLUDED = {
    r"preflight wake.*": "broadcasts to the network; see test_wake.py",
    r"preflight screenshot.*": "needs a display; see ssh/test_screenshot.py",
    r"preflight watch --every .*": "runs forever; see test_watch.py",
    r"preflight changes (-t lobby|--since 63d0) .*": "names runs that the page has made up",
    r"preflight(-tui)? attach": "needs a run in progress",
    r"preflight doctor .* --modules": "creates accounts and services; see ssh/test_doctor.py",
    r"(uv lock --script|pip) .*": "needs a package registry",
    r"esbuild .*|chmod .*-browser_policy": "needs npm packages; see plugins/test_node_recipe.py",
    r"preflight stage .* --python .*": "needs a Windows Python; see test_windows_stick.py",
    r"preflight apply --bundle site-lobby-windows-.*": "see bundles/test_preflight_bundles.py",
    r"preflight exec -t lobby -- uname -s": "see debian13/test_tutorial.py",
    r"git (lfs |add \.(gitattributes|lfsconfig)|.*/mnt/nas/).*": "see modules/test_git_lfs.py",
    r"preflight (apply cms.yml|stage cms.yml .*|plugin run cms .*|apply .* key.txt)": (
        "needs a CMS; see ssh/test_cms_plugin.py"
    ),
    r"preflight (\w+ exhibits.yml.*|\w+ -t minerals .*)": "see vm/test_app.py",
    r"preflight fetch -t all 'C:.*": "needs a Windows PC; see fetch/test_fetch.py",
    r"preflight exec .* wlopm": "see debian13/test_kiosk_hours.py",
    r"preflight exec -t cinema .* preflight-app status": "see vm/test_kiosk_resolution.py",
    r"preflight exec .* preflight-app restart browser": "see apps/test_page_keeper.py",
    r"preflight exec .* journalctl .*": "needs systemd",
    r"sudo systemctl restart preflight-slides.service": "see test_unattended.py",
    r"PYTHONPATH=.* uv run .*": "needs a package registry; see plugins/test_testing_recipe.py",
    r"preflight apply roles\.yml": "see jobs/test_ansible_guide.py",
    r"uv run pytest": "runs these tests",
    r"uv tool install \.": "already run to set up the sandbox",
    r"uv tool install --python .*": "is for a Mac, and downloads a Python",
    r"uv tool uninstall .*": "would take preflight from the other pages",
    r"qemu-system-x86_64 .*": "needs a disk from the installer of Debian",
    r"python (tests/bench/|-m tests\.bench\.).*": "slow benchmark",
    r"preflight(-tui)? (--no-ui|exec|fetch|plan|validate)": "incomplete command",
}
"""Patterns of commands that are not run, with the reason."""


QUIT_DEMO = (1, "so the rollout stopped", "q", "so no other kiosk changed", "q")

INTERACTIVE = {
    "uv run --no-dev preflight-tui demo": QUIT_DEMO,
    "preflight-tui": (0, "lobby-1", "q"),
    "preflight-tui demo": QUIT_DEMO,
    "preflight-tui demo --probe 60": (130, "probing: 1 s", "c", " Cancel ", "C", "CANCELLED", "qq"),
    "preflight-tui apply site.yml": (0, "FINISHED", "q"),
    "preflight-tui apply site.yml -t lobby": (0, "FINISHED", "q"),
    "preflight-tui apply --review site.yml": (0, "FINISHED", "q"),
    "preflight secret encrypt db": (*(0, ": ", "rosebud\r", "again: ", "rosebud\r"),),
    "preflight secret encrypt kiosk": (*(0, ": ", "rosebud\r", "again: ", "rosebud\r"),),
    "preflight secret encrypt windows-login": (0, ": ", "rosebud\r", "again: ", "rosebud\r"),
    "preflight secret encrypt login": (0, ": ", "rosebud\r", "again: ", "rosebud\r"),
    "preflight secret encrypt chat-hook": (0, ": ", "rosebud\r", "again: ", "rosebud\r"),
    "preflight secret encrypt kiosk-password": (0, ": ", "rosebud\r", "again: ", "rosebud\r"),
}
"""Interactive commands: the exit code, then alternating expected text and keys to press."""

EXPECTED_OUTPUT = {
    "preflight demo": r"tasks \d+ ok, \d+ skipped; exit 0\n$",
    "preflight validate site.yml": r"^site.yml: ok; targets 1, tasks 3\n$",
    "preflight plan site.yml": r"1 .* Folder\n.* 2 .*\n.* 3 .*\n$",
    "preflight check site.yml": r"to lobby(-1)?\n(?s:.*); tasks 1 ok, 2 would change; exit 0\n$",
    "preflight apply --reviewed seen.json": r"tasks 3 changed; exit 0\n$",
    "preflight apply --reviewed films.json": r"tasks 1 changed; exit 0\n$",
    "preflight check site.yml -t cinema": r"to cinema\n",
    "preflight watch": r"1 up to date",
    "preflight health site.yml": r"health: healthy\n",
    "python3 /media/stick/preflight.pyz apply": r"tasks 3 changed; exit 0\n$",
    "preflight replay": r"tasks 3 changed; exit 0\n$",
    "preflight plugin info ini": r"status +ready\n",
    "preflight plugin info pjlink": r"status +ready\n",
}
"""Patterns for output that a page describes in prose."""


def test_tables_have_no_stale_entries() -> None:
    examples = [entry.command for page in PAGES for entry in commands(page)]
    assert INSTALL in examples
    assert [
        entry for entry in EXCLUDED if not any(re.fullmatch(entry, command) for command in examples)
    ] == []
    assert {*INTERACTIVE, *EXPECTED_OUTPUT} <= set(examples)
