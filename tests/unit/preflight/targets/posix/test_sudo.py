from __future__ import annotations

import os
import subprocess
from pathlib import Path

import pytest

from preflight.errors import Reason
from preflight.interfaces.target import Become
from preflight.targets.posix.sudo import SudoHandshake, parse_refusal, wrong_password
from preflight.targets.ssh.connection import sudo_command

LECTURE = "We trust you have received the usual lecture.\n\n"


UNRESOLVED = "sudo: unable to resolve host box: Name or service not known\n"
PASSWORD_REQUIRED = Reason.SUDO_PASSWORD_REQUIRED
MISSING = Reason.SUDO_MISSING


@pytest.mark.parametrize(
    ("message", "reason", "expected"),
    [
        ("sudo: a password is required\n", PASSWORD_REQUIRED, "set become_password"),
        (f"{UNRESOLVED}sudo: a password is required\n", PASSWORD_REQUIRED, "set become_password"),
        (
            "sudo: interactive authentication is required\n",
            PASSWORD_REQUIRED,
            "set become_password",
        ),
        (
            "sudo: Maximum 1 incorrect authentication attempts\n",
            PASSWORD_REQUIRED,
            "set become_password",
        ),
        (
            "sudo: maximum 1 incorrect authentication attempts\n",
            PASSWORD_REQUIRED,
            "set become_password",
        ),
        (
            "sudo: Authentication required but not attempted\n",
            PASSWORD_REQUIRED,
            "set become_password",
        ),
        (
            "sudo: account validation failure, is your account locked?\n"
            "sudo: a password is required\n",
            Reason.TARGET_ERROR,
            "run as ghost: account validation failure, is your account locked?",
        ),
        (
            "sudo: unable to mkdir /run/sudo/ts: Read-only file system\n"
            "sudo: unable to write log file /var/log/sudo.log: No space left on device\n"
            "sudo: unknown user ghost\n",
            Reason.TARGET_ERROR,
            "sudo refused to run as ghost: unknown user ghost",
        ),
        ("sh: 1: exec: sudo: not found", MISSING, "sudo not found"),
        ("sh: line 1: sudo: command not found", MISSING, "sudo not found"),
        ("env: 'sudo': No such file or directory", MISSING, "install it"),
        ("env: can't execute 'sudo': No such file or directory", MISSING, "install it"),
        (
            "sudo: unknown user ghost\nsudo: error initializing audit plugin sudoers_audit\n",
            Reason.TARGET_ERROR,
            "sudo refused to run as ghost: unknown user ghost",
        ),
        (
            "sudo: user 'ghost' not found\n",
            Reason.TARGET_ERROR,
            "sudo refused to run as ghost: user 'ghost' not found",
        ),
        (
            "sudo: unable to resolve host box: No such file or directory\n"
            "sudo: unknown user ghost\n",
            Reason.TARGET_ERROR,
            "sudo refused to run as ghost: unknown user ghost",
        ),
        (
            f"{LECTURE}me is not in the sudoers file.\n",
            Reason.TARGET_ERROR,
            "sudo refused to run as ghost: me is not in the sudoers file.",
        ),
        (
            "[sudo: ] Password: sudo: I'm sorry me. I'm afraid I can't do that\n",
            Reason.TARGET_ERROR,
            "sudo refused to run as ghost: I'm sorry me. I'm afraid I can't do that. sudoers must",
        ),
        (
            "sudo: sorry, you must have a tty to run sudo\n",
            Reason.TARGET_ERROR,
            "you must have a tty to run sudo: add 'Defaults !requiretty' to sudoers",
        ),
        ("", Reason.TARGET_ERROR, "it exited without a message"),
    ],
)
def test_refusal_has_a_reason_and_a_one_line_message(
    message: str, reason: Reason, expected: str
) -> None:
    error = parse_refusal("ghost", message)
    assert error.reason == reason
    assert expected in error.message
    assert "\n" not in error.message


@pytest.mark.parametrize(
    "message",
    [
        "sudo: 1 incorrect password attempt\n",
        "[sudo: ] Password: sudo: Maximum 1 incorrect authentication attempts\n",
        "[sudo: ] Password: sudo: maximum 3 incorrect authentication attempts\n",
    ],
)
def test_single_failed_attempt_is_a_wrong_password(message: str) -> None:
    assert parse_refusal("root", message, answered=True).reason == Reason.SUDO_AUTH_FAILED


def test_wrong_password_error_names_the_account() -> None:
    assert "the login account's password" in wrong_password("root").message


def test_user_name_is_quoted(tmp_path: Path) -> None:
    (tmp_path / "sudo").write_text('#!/bin/sh\nprintf %s "$3"\n', encoding="ascii")
    (tmp_path / "sudo").chmod(0o755)
    name = 'it\'s $(id) `id` "$HOME";'
    env = {"PATH": f"{tmp_path}:{os.environ['PATH']}", "HOME": "/"}
    line = ["sh", "-c", sudo_command(SudoHandshake(Become(user=name), print), "true")]
    assert subprocess.run(line, env=env, capture_output=True, check=True).stdout.decode() == name


def test_sudo_gets_its_options_and_locale_without_env(tmp_path: Path) -> None:
    """The env of uutils 0.0.30 drops -S."""
    (tmp_path / "sudo").write_text('#!/bin/sh\necho "$LC_ALL" "$1" "$2"\n', encoding="ascii")
    (tmp_path / "sudo").chmod(0o755)
    line = ["/bin/sh", "-c", sudo_command(SudoHandshake(Become(password="x"), print), "true")]
    assert subprocess.check_output(line, env={"PATH": str(tmp_path)}) == b"C -k -S\n"
