"""A rough reading of a user's shell code, good enough for warnings."""

from __future__ import annotations

import re

_QUOTED_OR_COMMENT = re.compile(r"""'[^']*'|"[^"]*"|(?<!\S)#.*""")
_PROGRAM = re.compile(r"(?:^|[;&|(])\s*(?:\w+=\S*\s+)*([A-Za-z][\w.-]*)(?=[\s;&|)]|$)")


def bare_programs(line: str) -> list[str]:
    """Return the commands of a line that are named without a path."""
    return _PROGRAM.findall(_code(line))


def _code(script: str) -> str:
    return _QUOTED_OR_COMMENT.sub("''", script.partition("<<")[0])
