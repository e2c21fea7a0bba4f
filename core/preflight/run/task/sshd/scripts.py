"""The shell scripts that ask sshd. Each prints nothing if sshd is not installed."""

from __future__ import annotations

import posixpath
import shlex
from collections.abc import Sequence

from preflight.interfaces.module import SshdLine

USUAL_MAIN_FILE = "/etc/ssh/sshd_config"

_FIND_SSHD = """\
sshd=$(PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin; command -v sshd)
"""

# sshd reads its configuration, then loads the host keys, and then looks for /run/sshd, which the
# service creates at its start. The last two errors therefore show that the configuration is valid.
_TEST = f"""\
test_config() {{
  verdict=accepted output=
  [ -n "$sshd" ] || return 0
  [ -e "$main" ] || [ "$main" = {USUAL_MAIN_FILE} ] || return 0
  output=$("$sshd" -t -f "$main" 2>&1 </dev/null) && {{ test_login; return; }}
  case $output in
    *'Missing privilege separation directory'*) ;;
    *'no hostkeys available'*) verdict=no_host_key ;;
    *) verdict=rejected ;;
  esac
}}
"""

# A password with which preflight has just logged in works, whatever /etc/shadow says.
_TEST_LOGIN = f"""\
test_login() {{
  [ -n "$connection" ] && [ "$main" = {USUAL_MAIN_FILE} ] && came_through_sshd || return 0
  obstacle=$(ssh_obstacle "${{has_key:+$(hash_marker)}}" 2>/dev/null </dev/null)
  [ -z "$obstacle" ] || verdict=locked_out output="$obstacle $login"
}}
"""

# A write follows a link, so the file behind a link is copied too. Copy N has its path in N.path.
_SAVE = """\
[ -n "$sshd" ] && [ -e "$main" ] || exit 0
test_config
[ $verdict != rejected ] || exit 0
copies=$(mktemp -d "${TMPDIR:-/tmp}/preflight-sshd.XXXXXX") || exit
count=0
save() {
  count=$((count + 1))
  printf '%s' "$1" >"$copies/$count.path" && cp -a "$1" "$copies/$count" && return
  rm -rf "$copies"
  exit 1
}
for file in "$main" "$main.d"/*; do
  if [ -L "$file" ]; then
    save "$file"
    if [ -f "$file" ]; then save "$(readlink -f "$file")"; fi
  elif [ -f "$file" ]; then
    if [ -r "$file" ]; then save "$file"; fi
  fi
  printf '%s\\n' "$file" >>"$copies/names"
done
printf '%s\\n%s' $verdict "$copies"
"""

_SETTLE = """\
is_unchanged() {
  if [ -L "$1" ] || [ -L "$2" ]; then
    [ "$(readlink "$1")" = "$(readlink "$2")" ]
  else
    cmp -s "$1" "$2"
  fi
}
restore() {
  for file in "$main.d"/*; do
    [ -d "$file" ] || grep -qxF -e "$file" "$copies/names" || rm -f "$file"
  done
  for name in "$copies"/*.path; do
    file=$(cat "$name") copy=${name%.path}
    is_unchanged "$copy" "$file" && continue
    staged=$(dirname "$file")/.preflight-restored
    mkdir -p "$(dirname "$file")" && rm -f "$staged" && cp -a "$copy" "$staged" &&
      mv -f "$staged" "$file"
  done
}
is_among() { case " $1 " in *" $verdict "*) ;; *) return 1 ;; esac; }
test_config
found=$verdict complaint=$output
if is_among "accepted $before $tolerated"; then
  result=fine
elif is_among "$may_wait"; then
  result=waits
elif is_among "$may_restore"; then
  result=restored
  restore
  test_config
  is_among "accepted $before" || result=not_restored
  # A command or a package may have made sshd load the lockout already.
  if [ $found = locked_out ] && [ $verdict = accepted ] && [ "$reloads" ]; then
    { systemctl reload ssh || systemctl reload sshd; } >/dev/null 2>&1
  fi
else
  result=left
fi
[ $result = not_restored ] || [ $result = waits ] || rm -rf "$copies"
printf '%s %s\\n%s' $result $found "$complaint"
"""

_COMPLAINT = """\
[ -e "$main" ] || exit 0
test_config
printf '%s\\n%s' $verdict "$output"
"""

# A line from -o comes before all files. If that alters nothing, the line is already in effect.
# The throwaway key lets sshd answer without root privileges, and before the host keys exist.
_COMPARE = """\
[ -n "$sshd" ] || exit 0
folder=$(mktemp -d) || exit 0
trap 'rm -rf "$folder"' EXIT
ssh-keygen -q -t ed25519 -N '' -f "$folder/key" </dev/null
settings() { "$sshd" -T -f "$main" -h "$folder/key" "$@" </dev/null 2>/dev/null; }
settings >"$folder/now" || exit 0
compare() { # a number, the line's file, the line, and its keyword
  if ! grep -qsF -e "$3" "$2"; then
    echo "$1 missing"
  elif settings -o "$3" >"$folder/with"; then
    used=$(grep -vxF -f "$folder/with" "$folder/now")
    [ "$used$(grep -vxF -f "$folder/now" "$folder/with")" ] || return 0
    echo "$1 ignored $(printf '%s\\n' "$used" | head -n 1)"
    for file in "$main.d"/* "$main"; do
      grep -sinE "^[[:space:]]*$4[[:space:]=]" "$file" | grep -vF -e "$3" |
        while IFS=: read -r number _; do printf '%s\\n' "$1 rival line $number of $file"; done
    done
  fi
}
"""


def main_file_of(path: str) -> str:
    """Return the file with which sshd starts, if ``path`` is that file or one of its drop-ins."""
    path = posixpath.normpath(path)
    for each in (posixpath.dirname(path), path):
        if posixpath.basename(each) == "sshd_config.d":
            return each.removesuffix(".d")
    return path if posixpath.basename(path) == "sshd_config" else ""


def judge_script(main: str, login_prologue: str) -> str:
    """Return the start of the next three scripts. Without the prologue, no login is tested."""
    login = login_prologue or "connection=\n"
    return login + _variables(main=main) + _FIND_SSHD + _TEST_LOGIN + _TEST


def save_script(judge: str) -> str:
    """Copy a configuration unless sshd rejects it. Print sshd's verdict and the copies' folder."""
    return judge + _SAVE


def settle_script(
    judge: str, copies: str, before: str, *, reloads: bool, **verdicts: Sequence[str]
) -> str:
    """Restore the ``copies`` if the verdict is worse than ``before``.

    ``verdicts`` lists those that are ``tolerated``, that ``may_wait`` and that ``may_restore``. The
    script prints its result and the verdict, and then the complaint. Only the results ``waits`` and
    ``not_restored`` keep the copies.
    """
    lists = {name: " ".join(each) for name, each in verdicts.items()}
    variables = _variables(copies=copies, before=before, reloads="yes" if reloads else "", **lists)
    return judge + variables + _SETTLE


def complaint_script(judge: str) -> str:
    """Print the verdict on a configuration, and then the complaint."""
    return judge + _COMPLAINT


def compare_script(main: str, lines: Sequence[SshdLine]) -> str:
    """Report the ``lines`` that sshd does not use.

    An output line has the index of one of them, and then ``missing`` if it is not in its file,
    ``ignored`` with the value that sshd uses, or ``rival`` with the place of the same keyword.
    """
    calls = (
        shlex.join(["compare", str(index), line.path, line.text, line.keyword]) + "\n"
        for index, line in enumerate(lines)
    )
    return _variables(main=main) + _FIND_SSHD + _COMPARE + "".join(calls)


def _variables(**values: str) -> str:
    return "".join(f"{name}={shlex.quote(value)}\n" for name, value in values.items())
