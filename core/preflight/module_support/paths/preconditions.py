"""The test with which a change begins: that its path is still as the check has seen it.

The test shares the request of the change, and exits with ``CHECK_OUTDATED`` before anything is
written. For a *plain new path*, it covers all that the check has relied on, so such a check stays
usable while earlier tasks change the target (``CheckResult.survives_changes``).
"""

from __future__ import annotations

import posixpath
import shlex

from preflight.interfaces.module import TaskContext
from preflight.interfaces.transfers import CHECK_OUTDATED
from preflight.module_support.params import quote_path
from preflight.module_support.paths.homes import FIND_HEIR
from preflight.module_support.paths.inspection import PathState
from preflight.scripting.posix import SUM

_MISSING = f'[ ! -e "$p" ] || exit {CHECK_OUTDATED}\n'
_SAME_CONTENT = f"""{SUM}[ -f "$p" ] || exit {CHECK_OUTDATED}
[ -z "$sum" ] || case $($sum <"$p") in "$seen"*) ;; *) exit {CHECK_OUTDATED} ;; esac
"""
# The nearest entry that exists must be a writable folder, behind the same links, and in no home.
_SAME_PLACE = f"""{FIND_HEIR}dir=$p
while [ -n "$dir" ] && [ ! -e "$dir" ] && [ ! -L "$dir" ]; do dir=${{dir%/*}}; done
[ "$dir" != "$p" ] && cd -P "$dir/" 2>/dev/null && [ -w . ] &&
[ "${{PWD%/}}${{p#"$dir"}}" = "$seen" ] && find_heir && [ -z "$heir" ] || exit {CHECK_OUTDATED}
"""


def precondition(path: str, state: PathState, ctx: TaskContext, *, is_plain_new: bool) -> str:
    """Return the test, or "" if the state is fresh or the caller could not check again."""
    if not ctx.may_check_again or state is not ctx.checked_state:
        return ""
    if is_plain_new:
        seen, test = posixpath.normpath("/" + state.real_path.lstrip("/")), _SAME_PLACE
    elif state.kind == "missing":
        seen, test = "", _MISSING
    elif state.kind == "file" and state.sha256:
        seen, test = state.sha256, _SAME_CONTENT
    else:
        return ""
    return f"p={quote_path(path)} seen={shlex.quote(seen)}\n\n{test}\n"
