"""Git LFS pointers: small files that a clone has in place of content that it has not fetched."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from preflight.system.git import work_tree_of

POINTER_SIZES = range(120, 1024)
_POINTER = (  # see docs/spec.md of git-lfs; a checkout may have converted the line ends
    rb"version https://(?:git-lfs|hawser)\.github\.com/spec/v1\r?\n"
    rb"(?:ext-\d-\w+ sha256:[0-9a-f]{64}\r?\n)*"
    rb"oid sha256:([0-9a-f]{64})\r?\nsize (\d+)\s*"
)
_MAX_PATTERNS = 20  # for more files, the command names their folder


class Identity(NamedTuple):
    """All that a comparison needs to know of a file's content."""

    size: int
    sha256: str


def read_pointer(data: bytes | None) -> Identity | None:
    """Return the content that ``data`` stands for, if it is a pointer."""
    if data is None or len(data) not in POINTER_SIZES or not data.startswith(b"version "):
        return None
    match = re.fullmatch(_POINTER, data)
    return Identity(int(match[2]), match[1].decode()) if match else None


def pull_advice(paths: Sequence[str]) -> str:
    """Say how to fetch the content of the pointers at these full paths. Blocks."""
    paths = [os.path.realpath(path) for path in paths]
    common = os.path.commonpath(paths)
    top = work_tree_of(common)
    if top is None or (len(paths) > _MAX_PATTERNS and Path(common) == top):
        return "run git lfs pull in the clone"
    names = [Path(path).relative_to(top).as_posix() for path in sorted(paths)]
    if len(names) > _MAX_PATTERNS:
        names = [Path(common).relative_to(top).as_posix()]
    # A wildcard replaces each character that a shell, or the list of patterns, could misread.
    patterns = ",".join(re.sub(r"[^\w./-]", "?", name) for name in names)
    return f'run git lfs pull -I "{patterns}"'
