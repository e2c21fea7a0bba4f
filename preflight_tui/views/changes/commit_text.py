"""Lay out a Git commit for the console, without the secrets that it may contain."""

from __future__ import annotations

import re
from contextlib import suppress
from datetime import datetime, tzinfo
from typing import TYPE_CHECKING

from preflight.events import Change
from preflight.events.masking import Secrets
from preflight.events.masking.credentials import has_credential, without_credentials
from preflight.events.masking.names import HIDDEN_IN_COMMAND_LINE, PASSWORD_HASH, is_sensitive_name
from preflight_tui.views.changes.diff import diff_lines
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import plain, plain_lines

if TYPE_CHECKING:
    from preflight.project.git_state import Commit

_MAX_LINES = 1000
_MAX_LINE_CHARS = 400
_PRIVATE_FILE_WORDS = ("env", "age", "pem", "netrc")
# A value that only names a secret or a variable, up to the end of that value.
_REFERENCE = re.compile(
    r"""(?<=\s)["']?(?:secret:[\w.-]+|\{\{ *(?:[\w.]+|secret\(["'][\w.-]+["']\)) *\}\})["']?"""
    r"(?=\s*?(?:[,}#]|$))",
    re.MULTILINE,
)
_SETTING_NAME = re.compile(r"""(?<![\w-])([\w-]++)["']?[ \t]*[=:][ \t]*\S""")


def masked(text: str, secrets: Secrets) -> str:
    return without_credentials(secrets.mask(text))


def commit_lines(commit: Commit, secrets: Secrets, zone: tzinfo | None) -> list[Parts]:
    """Return a commit's message, its author, and its diff."""
    subject, *body = plain_lines(masked(commit.message, secrets)) or [""]
    byline = f"by {plain(commit.author)}"
    with suppress(ValueError, OverflowError, OSError):  # Git stores any number as a date
        byline += f", {datetime.fromtimestamp(commit.authored_at, zone):%Y-%m-%d %H:%M}"
    lines: list[Parts] = [[(subject, "bold")], [(byline, "muted")]]
    lines += [*([(line, "")] for line in body), []]
    if commit.patch is None:
        text = "Git cannot show the diff. A shallow or partial clone may be missing its files."
        return [*lines, [(text, "warning")]]

    for section in re.split(r"^diff --git ", commit.patch, flags=re.MULTILINE)[1:]:
        if len(lines) > _MAX_LINES:
            break
        lines += diff_lines([_change_of(section, secrets)])
    if len(lines) > _MAX_LINES:
        lines[_MAX_LINES:] = [[(f"For the rest, run: git show {commit.id[:12]}", "warning")]]
    return lines


def _change_of(section: str, secrets: Secrets) -> Change:
    """Read the part of a patch for one file. Without renames, its first line has a path twice."""
    header, start, rest = section.removesuffix("\n").partition("\n@@")
    paths = header.partition("\n")[0]
    path = paths[: len(paths) // 2].strip('"').removeprefix("a/")
    hunks = (start + rest).split("\n")[1 : _MAX_LINES + 1]
    reason = ""
    if "\nBinary files " in header:
        reason = "the file is binary or large"
    elif hunks and _may_hold_secret(path, hunks, secrets):
        hunks, reason = [], "the file may hold a secret"
    shown = (
        line if len(line) < _MAX_LINE_CHARS else f"{line[:_MAX_LINE_CHARS]}…" for line in hunks
    )
    return Change(
        path=secrets.mask(path),
        before=None if "\nnew file mode" in header else "",
        after=None if "\ndeleted file mode" in header else "",
        lines="\n".join(shown),
        why_no_lines=reason,
    )


def _may_hold_secret(path: str, hunks: list[str], secrets: Secrets) -> bool:
    """As in a run, this judges the whole file, since a secret may span several lines."""
    words = re.split(r"[/.]", path)
    if any(word in _PRIVATE_FILE_WORDS or HIDDEN_IN_COMMAND_LINE.search(word) for word in words):
        return True
    text = "\n".join(line[1:] for line in hunks)
    if secrets.mask(text) != text or PASSWORD_HASH.search(text):
        return True
    literal = _REFERENCE.sub("\n", text)
    return has_credential(literal) or any(map(is_sensitive_name, _SETTING_NAME.findall(literal)))
