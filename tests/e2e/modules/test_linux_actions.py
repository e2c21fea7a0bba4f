"""The Linux actions, run in a mount namespace with a copy of ``/etc`` and desktops of its own.

Tests that need a running systemd, a power cut or a desktop are in ``tests/e2e/vm``.
"""

from __future__ import annotations

import json
import os
from pathlib import Path

import pytest

from tests.support.command import preflight
from tests.support.git_server import git
from tests.support.kiosk import Kiosk, needs_namespaces

pytestmark = needs_namespaces


@pytest.fixture
def kiosk(tmp_path: Path) -> Kiosk:
    return Kiosk(tmp_path)


def test_autologin_of_unknown_account_changes_nothing(kiosk: Kiosk) -> None:
    kiosk.write("linux-autologin", {"username": "nobody-of-that-name"})
    assert "no such user" in kiosk.preflight("apply", 1)
    assert not (kiosk.etc / "systemd/system/getty@tty1.service.d").exists()


def use_display_manager(kiosk, name):
    link = kiosk.etc / "systemd/system/display-manager.service"
    link.symlink_to(f"/lib/systemd/system/{name}.service")


TTY1 = "getty@tty1.service.d/autologin.conf"


def configure_consoles(kiosk, options_by_file):
    for name, options in options_by_file.items():
        text = f"[Service]\nExecStart=\nExecStart=-/sbin/agetty {options} %I\n"
        kiosk.create({f"etc/systemd/system/{name}": text})
    kiosk.write("linux-autologin", {"username": "games"})


@pytest.mark.full_for("lightdm-files2")
@pytest.mark.full_for(files={"getty@tty1.service.d/autologin.conf": "--autologin games"})
@pytest.mark.full_for(files={"getty@tty1.service.d/autologin.conf.old": "--autologin pi"})
@pytest.mark.parametrize(
    ("manager", "files"),
    [
        ("", {TTY1: "--autologin pi"}),  # the action replaces it
        ("lightdm", {TTY1: "--autologin games"}),
        ("lightdm", {TTY1: "\n#ExecStart=agetty --autologin pi"}),
        ("lightdm", {TTY1: "--autologin pi", "getty@tty1.service.d/later.conf": ""}),
        ("lightdm", {f"{TTY1}.old": "--autologin pi"}),
        ("lightdm", {"getty@tty2.service.d/masked.conf": "--autologin pi"}),
    ],
)
def test_autologin_does_not_warn_of_a_harmless_console(kiosk, manager, files):
    if manager:
        use_display_manager(kiosk, manager)
    (kiosk.etc / "systemd/system/getty@tty2.service").symlink_to("/dev/null")
    configure_consoles(kiosk, files)
    assert "console_signed_in" not in kiosk.preflight("check", 0)


@pytest.mark.parametrize(
    ("path", "warns"), [("/var/run/reboot-required", False), ("/srv/own-flag", True)]
)
def test_reboot_may_depend_on_the_systems_own_request(kiosk, path, warns):
    tasks = [{"stat": {"path": path}, "register": "flag"}, {"reboot": {}, "when": "flag.exists"}]
    kiosk.create({"play.yml": json.dumps({"tasks": tasks})})
    outcome = preflight(kiosk.folder, "validate", "play.yml")
    assert (outcome.code, "[on_change_without_restart]" in outcome.err) == (0, warns)


def test_browser_refuses_args_that_are_no_list(kiosk):
    kiosk.write("linux-browser", {"url": "page", "package": "", "args": "--lang=de"})
    assert "args is a list, such as" in kiosk.preflight("apply", 1)
    assert not (kiosk.etc / "preflight/browser.sh").exists()


def commit_files(repo, **files):
    """Commit a tree that consists of exactly these files."""
    git(repo.parent, "init", "-q", str(repo))
    git(repo, "rm", "-qr", "--ignore-unmatch", ".")
    for name, text in files.items():
        (repo / name).write_text(text)
    git(repo, "add", ".")
    git(repo, "commit", "-qm", "update")


def read_files(folder):
    return {path.name: path.read_text() for path in folder.iterdir() if path.is_file()}


def test_git_sync_names_and_keeps_what_it_discards(kiosk):
    repo, dest = kiosk.folder / "repo", kiosk.folder / "show"
    files = {"page": "1", "a é": "1", "film": "1"}
    commit_files(repo, **files)
    kiosk.write("linux-git-sync", {"repo": repo, "dest": dest})
    assert "discard" not in kiosk.preflight("apply", 0)
    commit_files(repo, **files, scores="0", logs="0")
    (dest / "logs").mkdir()
    for name in ("page", "scores", "logs/today", "spared"):
        (dest / name).write_text("local")
    before = sorted(dest.rglob("*"))
    output = kiosk.preflight("check", 0, "--save", "review.json")
    assert "; discards page, logs/today, scores" in output
    assert "spared" not in output
    assert sorted(dest.rglob("*")) == before
    (dest / "a é").write_text("local")
    kiosk.preflight("apply", 3, "--reviewed", "review.json")

    os.truncate(dest / "film", 20_000_001)
    store = dest / ".git/preflight-discarded"
    for number in range(1, 11):
        (store / str(number)).mkdir(parents=True)
    kiosk.preflight("check", 0, "--save", "review.json")
    kiosk.preflight("apply", 0, "--reviewed", "review.json")
    assert (store / "11/film").stat().st_size == 20_000_001
    (store / "11/film").unlink()
    assert read_files(store / "11") == dict.fromkeys(("page", "scores", "a é"), "local")
    assert read_files(store / "11/logs") == {"today": "local"}
    assert ((store / "11").stat().st_mode & 0o777, len(os.listdir(store))) == (0o700, 11)

    with (kiosk.folder / "play.yml").open("a") as playbook:
        playbook.write(f"  - file_line: {{path: {dest}/page, line: more}}\n")
    kiosk.preflight("apply", 0)
    assert "undo each other" in kiosk.preflight("check", 0)
