"""What root creates in an account's home belongs to that account, the *heir*.

The inspection of a path finds the heir, and the script that verifies the change hands over what is
new, so neither costs a round trip. A folder of root inside a home has no heir.
"""

from __future__ import annotations

from preflight.events import Change
from preflight.scripting.posix import compact

FIND_HEIR = compact(r"""
find_heir() {
  heir=
  # Root owns /, so other accounts are spared a process.
  [ ! -O . ] && [ -w . ] && [ -O / ] && [ "$(id -u)" = 0 ] || return 0
  # In a substitution, bash 3.2 needs both parentheses around each pattern.
  heir=$(ls -ldn . | {
    read -r _ _ uid gid _
    case $PWD in (*/home/* | /Users/*) ;; (*)
      home=$(getent passwd "$uid" | cut -d: -f6) here=$PWD
      cd -P "${home:-/}" && [ ! -O . ] || exit 0
      case $here/ in ("$PWD"/*) ;; (*) exit 0 ;; esac ;;
    esac
    echo "$uid:$gid"
  } 2>/dev/null)
}
""")
"""Defines ``find_heir``, which sets ``$heir`` to ``UID:GID`` or nothing, after a ``cd -P``."""

HEIR_NAME = '$(getent passwd "${heir%:*}" 2>/dev/null | cut -d: -f1)'
"""Expands to the name of the heir that ``find_heir`` has found, if the system knows one."""

# The account could replace a folder with a link, so each one is entered and compared first.
# A disk without owners refuses chown, which is no reason to fail.
HAND_OVER = compact(r"""
hand_over() (
  entry=$3
  while [ "${#entry}" -gt "${#2}" ]; do
    cd -P "${entry%/*}" && [ "$PWD" = "${entry%/*}" ] && chown -h "$1" "./${entry##*/}"
    entry=${entry%/*}
  done 2>/dev/null
)
""")
"""Defines ``hand_over HEIR FOLDER PATH``, for a real path and its parents below ``FOLDER``."""

MAKE_FOLDERS = compact(rf"""{FIND_HEIR}{HAND_OVER}
make_folders() (
  dir=$1
  while [ -n "$dir" ] && [ "$dir" != . ] && [ ! -d "$dir" ]; do dir=${{dir%/*}}; done
  mkdir -p "$1/" && cd -P "$dir/" || exit
  find_heir
  [ -z "$heir" ] || hand_over "$heir" "$PWD" "$PWD${{1#"$dir"}}"
)
""")
"""Defines ``make_folders PATH``, a ``mkdir -p`` that gives the new folders to the heir."""


def shown_owner(path: str, attribute: str, heir: str, heir_name: str) -> list[Change]:
    """Return the line of a diff that names an heir, since the task did not.

    It belongs in ``implied``: an earlier task may create the account, so a review cannot bind it.
    """
    return [Change.of(path, attribute, after=heir_name or heir.partition(":")[0])] if heir else []
