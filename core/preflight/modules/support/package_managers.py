"""Shell scripts that query and drive apt and dnf for the ``system_package`` module."""

from __future__ import annotations

import shlex
from collections.abc import Sequence

from preflight.modules.support.script_output import CLOCK, NEED, assign

# Prints "package=STATUS|VERSION|NAME" for each argument in the database, with dpkg's status codes.
_INSPECT = r"""
if command -v apt-get >/dev/null 2>&1 && command -v dpkg-query >/dev/null 2>&1; then manager=apt
elif command -v dnf >/dev/null 2>&1 && command -v rpm >/dev/null 2>&1; then manager=dnf
else echo "apt-get or dnf" >&2; exit 124
fi
echo "manager=$manager"
database=${DPKG_ADMINDIR:-/var/lib/dpkg}
is_held() { [ -e "$1" ] && grep -qs ":$(stat -c %i "$1") " /proc/locks; }
# Unfinished work is normal while a package manager is running.
report() { is_held "$database/lock" || is_held "$database/lock-frontend" || echo "$1=yes"; }
if [ "$manager" = apt ]; then
  for journal in "$database"/updates/[0-9]*; do [ -e "$journal" ] && report interrupted; break; done
  grep -qsE '^Status: .* (reinstreq|half-|unpacked)' "$database/status" && report broken
fi
for name; do
  if [ "$manager" = apt ]; then
    dpkg-query -W -f 'package=${db:Status-Abbrev}|${Version}|'"$name"'\n' -- "$name" 2>/dev/null
  else
    rpm -q --qf 'package=ii |%{EPOCH}:%{VERSION}-%{RELEASE}.%{ARCH}|'"$name"'\n' -- "$name" |
      grep '^package='
  fi
done
exit 0
"""

# run_once runs a command without stdin, streaming its stderr and keeping a copy. attempt repeats it
# for up to $lock_s seconds while another package manager holds the lock.
_ATTEMPT = r"""
work=$(mktemp -d) || exit 1
# Package scripts do not flush the files they generate, and no check would notice their loss.
trap 'rm -rf "$work"; [ -n "$cancelled" ] || sync -f /etc /usr /var 2>/dev/null' EXIT
cancelled=
trap 'cancelled=yes; exit 143' TERM HUP INT
lock_timed_out() { [ "$(elapsed)" -ge $((lock_s * 100)) ]; }
run_once() {
  code=1  # the result if the subshell is killed or the disk is full
  rm -f "$work/code"
  { { "$@" </dev/null 2>&1 >&3; echo $? >"$work/code"; } | tee "$work/stderr" >&2; } 3>&1
  { read -r code <"$work/code"; } 2>/dev/null || code=1
  return "$code"
}
attempt() {
  until run_once "$@"; do
    grep -q -e 'Could not get lock' -e 'Unable to acquire' -e 'Unable to lock' \
      -e 'already locked by' -e 'Failed to obtain rpm transaction lock' \
      -e "can't create transaction lock" -e 'locked by another process' "$work/stderr" ||
      return "$code"
    if lock_timed_out; then
      echo "another package manager has held its lock for $lock_s s" >&2
      return "$code"
    fi
    sleep 1
  done
}
"""

# Names are checked first because apt treats an unknown one as a pattern: "gstreamer1.0" would
# install hundreds of packages.
_APT = r"""
export DEBIAN_FRONTEND=noninteractive APT_LISTCHANGES_FRONTEND=none NEEDRESTART_MODE=l
apt() {
  apt-get -y -q -o Dpkg::Use-Pty=0 -o Dpkg::Options::=--force-confdef \
    -o Dpkg::Options::=--force-confold "$@"
}
install() { apt install --no-install-recommends $downgrades -- "$@"; }
known() {
  apt-cache pkgnames >"$work/names" || return 1
  for spec; do
    case $spec in /*|./*) continue ;; esac
    name=${spec%%[:=]*}
    grep -q -x -F -e "$name" "$work/names" || return 1
  done
}
require_known() {
  known "$@" && return
  if apt-cache --all-names pkgnames | grep -q -x -F -e "$name"; then
    echo "E: $name is a virtual package: specify a package that provides it" >&2
  else echo "E: Unable to locate package $name" >&2
  fi
  exit 100
}
packages_with_status() {
  dpkg-query -W -f '${db:Status-Abbrev}|${binary:Package}\n' | grep -E "^($1)" | cut -d '|' -f 2
}
# Complete what an interrupted dpkg had begun. Half-unpacked packages have to be unpacked again.
repair() {
  attempt dpkg --force-confdef --force-confold --configure -a
  reinstall= discard=$(packages_with_status '[rp][HUF]')
  for package in $(packages_with_status '[ih](H|.R)'); do
    case " $removed " in
      *" $package "*|*" ${package%:*} "*) discard="$discard $package"; continue ;;
    esac
    for spec; do [ "${spec%%[:=]*}" != "${package%:*}" ] || package=$spec; done
    if [ "${package%:*}" = "$file_package" ]; then attempt dpkg --unpack "$1"; continue; fi
    reinstall="$reinstall $package"
  done
  [ -z "$discard" ] || attempt dpkg --force-remove-reinstreq --remove -- $discard
  [ -n "$(packages_with_status '.[HUF]|..R')" ] || return 0
  set -- apt install --fix-broken --no-remove --reinstall --no-install-recommends $downgrades \
    -- $reinstall
  attempt "$@" || { attempt apt update && attempt "$@"; }
}
if [ -n "$needs_repair" ]; then
  echo "Repairing an interrupted package operation"
  # If the repair fails, the requested removal or upgrade may still fix the broken package.
  repair "$@" || [ -n "$removed$*" ] || exit "$code"
fi
if [ -n "$removed" ]; then
  attempt apt remove -- $removed || exit "$code"
fi
fresh=
if [ -n "$upgrade_all$upgraded" ]; then
  attempt apt update || exit "$code"
  fresh=yes
fi
if [ -n "$upgrade_all" ]; then
  attempt apt upgrade --with-new-pkgs --no-install-recommends || exit "$code"
fi
[ "$#" -gt 0 ] || exit 0
if ! known "$@" ||
  ! apt-get -s -q install --no-install-recommends $downgrades -- "$@" </dev/null >/dev/null 2>&1
then
  attempt apt update || exit "$code"
  fresh=yes
  require_known "$@"
fi
attempt install "$@" && exit 0
if [ -z "$fresh" ] && grep -q -e 'Failed to fetch' -e 'Unable to fetch' "$work/stderr"; then
  attempt apt update || exit "$code"
  attempt install "$@" && exit 0
fi
exit "$code"
"""

# There is no "--" because dnf5 rejects it before 5.4.3; no package name starts with a hyphen.
# dnf 4 waits for a lock forever unless exit_on_lock is set, and dnf5 5.4 ignores that option. A dnf
# that /proc/locks lists as blocked has changed nothing yet, so "watch" can safely kill it.
_DNF = r"""
dnf() {
  command dnf -y --setopt=exit_on_lock=True "$@" &
  dnf_pid=$!
  watch "$dnf_pid" >/dev/null 3>&1 &
  watch_pid=$!
  wait "$dnf_pid"
  code=$?
  kill "$watch_pid" 2>/dev/null
  return "$code"
}
watch() {
  sleep_pid=
  trap 'kill $sleep_pid 2>/dev/null; exit 0' TERM
  while kill -0 "$1" 2>/dev/null; do
    sleep 1 2>/dev/null &
    sleep_pid=$!
    wait "$sleep_pid"
    if lock_timed_out && grep -q -e "-> POSIX .* $1 " /proc/locks; then
      echo "Error: another package manager has held its lock for $lock_s s" >&2
      kill "$1"
    fi
  done
}
if [ -n "$removed" ]; then
  attempt dnf --setopt=clean_requirements_on_remove=False remove $removed || exit "$code"
fi
[ "$#" -eq 0 ] || attempt dnf --setopt=install_weak_deps=False install "$@" || exit "$code"
if [ -n "$upgrade_all$upgraded" ]; then
  attempt dnf --setopt=install_weak_deps=False upgrade $upgraded || exit "$code"
fi
for pinned in $downgrades; do
  rpm -q -- "$pinned" >/dev/null 2>&1 && continue
  attempt dnf downgrade "$pinned" || exit "$code"
done
exit 0
"""

# Downloads the current index into a temporary copy, without running the system's update hooks.
_APT_PRIVATE_INDEX = r"""
work=$(mktemp -d /var/tmp/preflight-index.XXXXXX) || exit 1
trap 'rm -rf "$work"' EXIT
trap 'exit 143' TERM HUP INT
chmod 755 "$work" && mkdir -m 755 "$work/lists" "$work/lists/partial" || exit 1
eval "$(apt-config shell lists Dir::State::Lists/d)"
cp -pP "$lists"*_* "$work/lists" 2>/dev/null
printf '#clear APT::Update::%s;\n' Pre-Invoke Post-Invoke Post-Invoke-Success >"$work/conf"
options="-c $work/conf -o Dir::State::Lists=$work/lists -o Dir::Cache::pkgcache=$work/cache"
options="$options -o Dir::Cache::srcpkgcache= -o Dir::Log::Planner="
apt-get $options -qq -o APT::Update::Error-Mode=any update </dev/null >&2 || exit 1
"""
# These print "upgrade=NAME|OLD|NEW" for the arguments, or without arguments for all packages.
_APT_UPGRADES = r"""
for name; do
  policy=$(apt-cache $options policy -- "$name") || exit 1
  printf '%s\n' "$policy" | awk -v name="$name" '$1 == "Installed:" { old = $2 "" }
    $1 == "Candidate:" { if ($2 != old && $2 != "(none)") print "upgrade=" name "|" old "|" $2 }'
done
[ "$#" -eq 0 ] || exit 0
plan=$(apt-get $options -s upgrade --with-new-pkgs --no-install-recommends </dev/null) || exit 1
printf '%s\n' "$plan" | sed -nE 's/^Inst ([^ ]+) (\[([^ ]+)\] )?\(([^ ]+).*/upgrade=\1|\3|\4/p'
"""
_DNF_UPGRADES = r"""
plan=$(dnf -q $options repoquery --upgrades --latest-limit=1 --qf '%{name} %{evr}\n' "$@") || exit 1
printf '%s\n' "$plan" | while read -r name new; do
  [ -z "$new" ] || echo "upgrade=$name|$(rpm -q --qf '%{EVR}\n' -- "$name" | tail -n 1)|$new"
done
"""

ERROR_PREFIXES = (
    *("dpkg: error", "E: ", "Error: ", "error: "),
    *("No match for argument: ", "Transaction failed: "),
)
"""Prefixes of the lines in which apt and dnf report the cause of a failure."""


def query_script(names: Sequence[str]) -> str:
    """Return the script that detects the package manager and prints the state of ``names``."""
    return f"{NEED}set -- {shlex.join(names)}\n{_INSPECT}"


def upgrades_script(manager: str, names: Sequence[str], *, refresh: bool) -> str:
    """Return the script that lists the upgrades for the installed ``names``, or for everything."""
    script = f"{NEED}options=\nset -- {shlex.join(names)}\n"
    if manager == "apt":
        return script + (_APT_PRIVATE_INDEX if refresh else "") + _APT_UPGRADES
    return script + ("options=--refresh" if refresh else "") + _DNF_UPGRADES


def change_script(
    manager: str,
    *,
    install: Sequence[tuple[str, str]],
    remove: Sequence[str],
    lock_s: int,
    repair: bool,
    upgrade: Sequence[str] = (),
    upgrade_all: bool = False,
    file: str = "",
) -> str:
    """Return the script that repairs, removes and installs, in that order.

    ``install`` holds (name, version) pairs, in which the version may be empty. If ``file`` is set,
    it provides the only package. ``upgrade`` names those that need their newest version.
    """
    requested = [_spec(manager, name, version) if version else name for name, version in install]
    pinned = [text for text, (_, version) in zip(requested, install, strict=True) if version]
    downgrades = " ".join(pinned) if manager == "dnf" else "--allow-downgrades" if pinned else ""
    if file:
        requested = [file if file.startswith("/") else f"./{file}"]
    variables = assign(
        file_package=install[0][0] if file else "",
        upgrade_all=upgrade_all,
        upgraded=" ".join(upgrade),
        needs_repair=repair,
        lock_s=lock_s,
        removed=" ".join(remove),
        downgrades=downgrades,
    )
    script = f"{NEED}{variables}set -- {shlex.join(requested)}{CLOCK}{_ATTEMPT}"
    return script + (_APT if manager == "apt" else _DNF)


def _spec(manager: str, name: str, version: str) -> str:
    if manager != "apt":
        return f"{name}-{version}"
    # apt strips one trailing plus sign, which it reads as "install".
    return f"{name}={version}+" if version.endswith("+") else f"{name}={version}"


def has_version(manager: str, installed: str, requested: str) -> bool:
    """Return whether the installed version matches the requested one.

    With dnf the epoch, the release and the architecture may be left out.
    """
    if manager == "apt":
        return installed == requested
    epoch, _, rest = installed.partition(":")
    without_arch = rest.rpartition(".")[0]
    forms = {rest, without_arch, without_arch.rpartition("-")[0]}
    epoch_number = "0" if epoch == "(none)" else epoch
    return requested in forms | {f"{epoch_number}:{form}" for form in forms}
