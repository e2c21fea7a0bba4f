"""Read what the console shows of Git: where the checkout stands, and the commits of applies.

All functions block, and none writes to the repository. Commits are read with Git's plumbing, which
runs none of the programs that a user may have configured to decrypt a file for a diff.
"""

from __future__ import annotations

import os
import re
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from preflight.project.checkout import uncommitted_edits, unreadable_checkout
from preflight.project.root import CONFIG_NAME
from preflight.system.git import NoAnswerError, ask_git, work_tree_of

_TIMEOUT_S = 5.0
# A machine's journal may name anything as a commit, such as an option or a branch.
_COMMIT_ID = re.compile(r"[0-9a-f]{7,64}")
_LARGEST_TEXT_FILE = "512k"


class Position(NamedTuple):
    """Where a checkout stands. ``refusal`` says why nothing else is known."""

    branch: str = ""  # empty if HEAD is detached
    commit: str = ""
    edits: int | None = 0  # None if Git was too slow
    behind: int = 0  # commits of the upstream that have been fetched, but not merged
    fetched_at: float = 0  # in Unix time
    refusal: str = ""


class Commit(NamedTuple):
    """``patch`` is ``None`` if a shallow or partial clone is missing the files to compare."""

    id: str
    author: str
    authored_at: int
    message: str
    patch: str | None


def read_position(project: Path, playbooks: Collection[Path]) -> Position | None:
    """Return ``None`` if Git does not track the project."""
    if work_tree_of(project) is None:
        return None
    questions = (
        "--show-prefix",
        "--git-path",
        "FETCH_HEAD",
        "HEAD",
        "--symbolic-full-name",
        "HEAD",
    )
    try:
        # The last argument fails if the project only lies in a repository, as in an ignored folder.
        answers = _ask(project, "rev-parse", *questions, "HEAD:./")
    except NoAnswerError as exc:
        refusal = unreadable_checkout(project, str(exc)).refusal
        return Position(refusal=refusal) if refusal else None
    folder, fetch_head, commit, head = answers.split("\n")[:4]

    behind, fetched_at = 0, 0.0
    with suppress(NoAnswerError, OSError):  # there may be no upstream, or no fetch yet
        behind = int(_ask(project, "rev-list", "--count", "HEAD..@{upstream}", "--"))
        fetched = os.stat(project / fetch_head)
        fetched_at = fetched.st_mtime if fetched.st_size else 0  # a failed fetch empties the file
    names = (Path(os.path.relpath(path, project)).as_posix() for path in playbooks)
    edits = uncommitted_edits(project, folder, CONFIG_NAME, *names)
    return Position(
        branch=head.removeprefix("refs/heads/") if head != "HEAD" else "",
        commit=commit,
        edits=None if edits is None else len(edits),
        behind=behind,
        fetched_at=fetched_at,
    )


def read_subjects(project: Path, ids: Collection[str]) -> dict[str, str]:
    """Return the subjects of those commits that the checkout has. Raises ``NoAnswerError``."""
    return {wanted: fields[1] for wanted, fields in _look_up(project, ids, "%s").items()}


def read_commit(project: Path, wanted: str) -> Commit | None:
    """Return a commit, or ``None`` if the checkout does not have it. Raises ``NoAnswerError``."""
    if not (fields := _look_up(project, [wanted], "%an%x00%at%x00%B").get(wanted)):
        return None
    commit, author, authored_at, message = fields
    # Only the object itself names the parent of a shallow clone's oldest commit.
    headers = _ask(project, "cat-file", "commit", commit).partition("\n\n")[0]
    parents = re.findall(r"^parent (\w+)$", headers, re.MULTILINE)
    settings = ("-c", f"core.bigFileThreshold={_LARGEST_TEXT_FILE}", "-c", "core.quotePath=false")
    flags = ("--patch", "--root", "--no-commit-id", "--no-textconv", "--no-ext-diff")
    patch = None
    with suppress(NoAnswerError):
        top = work_tree_of(project) or project
        patch = _ask(top, *settings, "diff-tree", *flags, *parents[:1], commit, "--")
    return Commit(commit, author, int(authored_at or 0), message.strip(), patch)


def _look_up(project: Path, ids: Collection[str], form: str) -> dict[str, list[str]]:
    """Return the full ID and the fields of ``form`` for each of the commits that exist."""
    valid = [each for each in ids if _COMMIT_ID.fullmatch(each)]
    if not valid or work_tree_of(project) is None:
        return {}
    flags = ("--no-walk", "--ignore-missing", "--missing=allow-any", "--encoding=UTF-8")
    stdin = "".join(f"{each}\n" for each in valid).encode()
    output = _ask(project, "rev-list", *flags, f"--format=%H%x00{form}%x00", "--stdin", stdin=stdin)
    # Git prints the line "commit ID" before each commit's fields.
    values, count = output.split("\0"), form.count("%x00") + 2
    found: dict[str, list[str]] = {}
    for start in range(0, len(values) - count, count):
        commit = values[start].rpartition("\n")[2]
        fields = [commit, *values[start + 1 : start + count]]
        found |= {each: fields for each in valid if commit.startswith(each)}
    return found


def _ask(folder: Path, *args: str, stdin: bytes = b"") -> str:
    return ask_git(folder, *args, stdin=stdin, timeout_s=_TIMEOUT_S).decode("utf-8", "replace")
