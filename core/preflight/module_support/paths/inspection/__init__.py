"""Inspect a path on a POSIX target with one script.

``script.py`` builds the script, and ``state.py`` parses its output into a :class:`PathState`.
``problems.py`` has the errors and warnings that follow from that state.
"""

from preflight.module_support.paths.inspection.problems import (
    dangling_link_error,
    expect_creatable,
    expect_file,
    expect_writable,
    link_warnings,
    lint_wildcard,
    too_large_error,
    unless_prepared,
)
from preflight.module_support.paths.inspection.script import (
    ANY,
    MAX_SHOWN_BYTES,
    NO_NAME,
    SIGNATURE,
    digest_script,
    path_script,
)
from preflight.module_support.paths.inspection.state import (
    GUARDED_PARENTS,
    PROTECTED,
    PathState,
    parse_path,
    read_path,
)

__all__ = [
    "ANY",
    "GUARDED_PARENTS",
    "MAX_SHOWN_BYTES",
    "NO_NAME",
    "PROTECTED",
    "SIGNATURE",
    "PathState",
    "dangling_link_error",
    "digest_script",
    "expect_creatable",
    "expect_file",
    "expect_writable",
    "link_warnings",
    "lint_wildcard",
    "parse_path",
    "path_script",
    "read_path",
    "too_large_error",
    "unless_prepared",
]
