"""Decide whether an account's home may be moved or removed, and create or move it.

The scripts use ``$name``, the account, and ``$new_home``, the folder that the task names.
"""

from __future__ import annotations

import posixpath
from collections.abc import Mapping

import msgspec

from preflight.errors import ModuleError
from preflight.module_support.script_output import flush
from preflight.scripting.posix import MOUNTS_IN, mount_refusal

# A home directly inside one of these is a system directory, whoever owns it.
_SYSTEM_PARENTS = ("/", "/usr", "/usr/local", "/var", "/etc", "/boot", "/bin", "/sbin", "/lib")
_NO_HOME = "/nonexistent"  # Debian's name for "no home", which must never exist

INSPECT = (
    MOUNTS_IN
    + r"""
inspect_home() {
  if [ -d "$home" ]; then echo home=directory
  elif [ ! -e "$home" ] && [ ! -L "$home" ]; then echo home=missing
  fi
  [ -n "$remove_home" ] || [ "${new_home:-$home}" != "$home" ] || return 0
  if [ -f "$new_home" ]; then echo new_home=unusable
  elif [ -e "$new_home" ]; then echo new_home=exists
  elif [ -L "${new_home%/}" ]; then echo new_home=unusable
  fi
  [ -d "$home" ] && real=$(cd -P -- "$home" && pwd) || return 0
  echo "real_home=$real"
  [ "$(stat -c %u -- "$real")" = "$(id -u -- "$name")" ] && echo owns_home=yes
  [ -L "${home%/}" ] && echo home_is_link=yes
  mounts_in "$real" 'mount_in_home=%s\n'
  (
    while IFS=: read -r other _ _ _ _ other_home _; do
      [ "$other" != "$name" ] && [ -n "$other_home" ] && cd -P -- "$other_home" || continue
      case $PWD/:$other_home/ in "$real"/*|*:"${home%/}"/*) echo "home_shared_with=$other" ;; esac
    done </etc/passwd
    parent=$new_home
    while [ -n "$parent" ] && ! cd -P -- "$parent"; do parent=${parent%/*}; done
    case ${parent:+$PWD/} in "$real"/*) echo home_has_new_home=yes ;; esac
  ) 2>/dev/null
}
"""
)
"""Defines ``inspect_home``, which describes ``$home`` for :meth:`Home.parse`."""

# A home is built under another name, so that a later apply never takes half of it for the whole.
_PREPARE = r"""
new_home=${new_home%/} staging=${new_home%/}.preflight-new
(umask 022 && mkdir -p -- "${new_home%/*}/") && rm -rf -- "$staging" || exit 1
"""

CREATE = f"""
new_home=$home
if [ ! -e "$new_home" ] && [ ! -L "$new_home" ]; then
  {_PREPARE}
  mkdir -m 700 -- "$staging" || exit 1
  [ ! -d /etc/skel ] || cp -RP /etc/skel/. "$staging" || exit 1
  chown -hR -- "$name:" "$staging" && mv -- "$staging" "$new_home" || exit 1
fi
"""
"""Creates ``$home`` if it is missing."""

# `usermod --move-home` changes /etc/passwd first, and leaves it changed if the move fails or is
# interrupted. That is safe enough for a rename, which takes no time. A copy to another disk can
# take hours, so the account gets its new home only when the copy is complete and on disk.
MOVE = f"""
old_home=${{home%/}}
{_PREPARE}
if [ ! -L "$old_home" ] && [ "$(stat -c %d "$old_home")" = "$(stat -c %d "${{new_home%/*}}/")" ]
then
  usermod -m -d "$new_home" -- "$name" || {{
    code=$?
    [ ! -e "$old_home" ] || usermod -d "$home" -- "$name" >/dev/null 2>&1
    exit $code
  }}
else
  (
    if [ -L "$old_home" ]; then ln -s -- "$(cd -P -- "$old_home" && pwd)" "$staging" || exit
    else cp -a -- "$old_home" "$staging" || exit
    fi
    {flush('"$staging"')}
    mv -- "$staging" "$new_home"
  ) || {{ rm -rf -- "$staging"; exit 1; }}
  usermod -d "$new_home" -- "$name" || {{ code=$?; rm -rf -- "$new_home"; exit $code; }}
  {flush("/etc", '"${new_home%/*}/"')}
  rm -rf -- "$old_home" || exit 1
fi
"""
"""Moves ``$home`` to ``$new_home``, or fails and leaves the account as it was."""

TEST_ACCESS = r"""
setpriv --reuid "$name" --regid "$(id -g -- "$name")" --init-groups \
  sh -c '[ -w "$1" ] && [ -x "$1" ] || echo home_is_unwritable=yes' sh "$home" 2>/dev/null || :
"""
"""Reports it if the account cannot write to ``$home``. Without setpriv, it reports nothing."""


class Home(msgspec.Struct, frozen=True, kw_only=True):
    """An account's current home. The last group is set only if the task would move or remove it."""

    path: str = ""
    exists: bool = False
    is_missing: bool = False  # nothing is at the path, not even a broken link

    real_path: str = ""
    is_owned: bool = False
    is_link: bool = False
    mount_point: str = ""  # the folder itself, or one inside it
    shared_with: str = ""  # another account whose home is this folder, or one inside it
    contains_new_home: bool = False
    new_home: str = ""  # what is at the path that the task names: "exists", "unusable" or nothing

    @classmethod
    def parse(cls, path: str, values: Mapping[str, str]) -> Home:
        real_path, mount = values.get("real_home", ""), values.get("mount_in_home")
        return cls(
            path=path,
            exists=values.get("home") == "directory",
            is_missing=values.get("home") == "missing",
            real_path=real_path,
            is_owned="owns_home" in values,
            is_link="home_is_link" in values,
            mount_point="" if mount is None else real_path + mount,
            shared_with=values.get("home_shared_with", ""),
            contains_new_home="home_has_new_home" in values,
            new_home=values.get("new_home", ""),
        )

    def why_it_stays(self, new_home: str) -> str:
        """Return why this folder does not move to ``new_home``, or an empty string if it does."""
        if reason := self._why_not_its_own():
            return f"it {reason}"
        if means_no_home(new_home):
            return f"{_NO_HOME} is never created"
        if self.new_home:
            return f"{new_home} already exists"
        return "it contains the new home" if self.contains_new_home else ""

    def moves_to(self, new_home: str) -> bool:
        return self.exists and not self.why_it_stays(new_home)

    def expect_replaceable(self, new_home: str) -> None:
        """Raise if the account cannot get ``new_home`` in place of this folder."""
        if self.new_home == "unusable":
            problem = f"{new_home} is a file or a broken link, so it cannot be a home"
            raise ModuleError(f"{problem}: remove it, or choose another home", obstacle=new_home)
        if self.moves_to(new_home) and self.mount_point and not self.is_link:
            problem = f"{self.path} cannot be moved, because {self.mount_point} is a mount point"
            fix = f"unmount it, or create {new_home} first to leave the old files where they are"
            raise ModuleError(f"{problem}: {fix}")

    def expect_removable(self) -> None:
        """Raise if ``userdel -r`` would delete what is not the account's, or fail half-way."""
        if _is_system_directory(self.path):
            message = f"the system directory {self.path} is never removed: omit remove_home"
            raise ModuleError(message, obstacle=self.path)
        if not self.exists:
            return
        if reason := self._why_not_its_own() or ("is a link" if self.is_link else ""):
            raise ModuleError(f"{self.path} {reason}, so it is not removed: omit remove_home")
        if self.mount_point:
            raise ModuleError(f"{mount_refusal(self.mount_point)}, or omit remove_home")

    def _why_not_its_own(self) -> str:
        if _is_system_directory(self.path):
            return "is a system directory"
        if not self.is_owned:
            return "belongs to another account"
        return f"holds the home of {self.shared_with}" if self.shared_with else ""


def means_no_home(path: str) -> bool:
    return f"{posixpath.normpath(path)}/".startswith(f"{_NO_HOME}/")


def _is_system_directory(path: str) -> bool:
    return posixpath.dirname(posixpath.normpath(path or "/")) in _SYSTEM_PARENTS
