"""The shell code that plans and makes changes with dnf; see ``scripts`` for its variables.

``autoremove`` runs before the upgrade, so the packages that an upgrade leaves unused are removed
only in the next run.
"""

from __future__ import annotations

# There is no "--" because dnf5 rejects it before 5.4.3; no package name starts with a hyphen.
# dnf 4 waits for a lock forever unless exit_on_lock is set, and dnf5 5.4 ignores that option. A dnf
# that /proc/locks lists as blocked has changed nothing yet, so "watch" can safely kill it.
FUNCTIONS = r"""
dnf() {
  command dnf --setopt=exit_on_lock=True "$@" &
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
recommending=--setopt=install_weak_deps=${recommends:-False}
pins=
for name in $frozen; do pins="$pins --exclude=$name"; done
# Like apt, an upgrade of all packages keeps back what it cannot install, instead of failing.
upgrade() {
  run=$1
  set -- ${upgrade_all:+--setopt=best=False} upgrade ${full:+--allowerasing} $upgraded
  if [ -n "$full" ] && simulate $pins $recommending upgrade --best --allowerasing >/dev/null 2>&1
  then set -- upgrade --best --allowerasing
  fi
  "$run" $pins $recommending "$@"
}
# Passes each step of the task to a command. Unused packages go first, while the plan still holds.
steps() {
  run=$1
  shift
  keep=
  for name in $kept; do keep="$keep --exclude=$name"; done
  [ -z "$removed" ] ||
    "$run" $keep --setopt=clean_requirements_on_remove="${autoremove:-False}" remove $removed ||
    return
  [ -z "$autoremove" ] || "$run" $keep autoremove || return
  [ "$#" -eq 0 ] || "$run" $recommending install $erasing "$@" || return
  [ -z "$upgrade_all$upgraded" ] || upgrade "$run"
}
# dnf shows a transaction only as a table, and fails when it is told not to proceed.
simulate() {
  dnf --assumeno "$@" >"$work/table" 2>"$work/errors" ||
    grep -q '^Transaction Summary' "$work/table" || { cat "$work/errors" >&2; return 1; }
  awk '
    /^Transaction Summary/ { exit }
    /^[^ ]/ { action = $1; next }
    action !~ /^(Installing|Upgrading|Downgrading|Removing)/ { next }
    $1 == "replacing" {
      if (NF > 3) version = $4; else { version = $3; sub(/\.[^.]*$/, "", $2) }
      if ($2 != name) print "replace", $2, version
      next
    }
    /^ [^ ]/ { row = "" }
    { row = row " " $0 }
    split(row, cell) >= 3 {
      name = cell[1]
      kind = action ~ /^Removing/ ? "remove" : action ~ /^Installing/ ? "add" : "swap"
      print kind, name, cell[3]
    }
  ' "$work/table" | while read -r action name version; do
    version=${version#0:}
    case $action in
      replace) echo "plan=$name|$version|"; echo "replaced=$name" ;;
      remove) echo "plan=$name|$version|" ;;
      add) echo "plan=$name||$version" ;;
      swap) echo "plan=$name|$(installed_version "$name")|$version" ;;
    esac
  done
}
installed_version() { rpm -q --qf '%{EVR}\n' -- "$1" | tail -n 1; }
"""

INSPECT = r"""
refresh() { command dnf -q --refresh makecache </dev/null >&2; }
upgrades() {
  list=$(command dnf -q repoquery --upgrades --latest-limit=1 --qf '%{name} %{evr}\n' "$@") ||
    return 1
  [ -z "$upgrade_all" ] || [ -z "$list" ] || upgrade simulate >"$work/plan" || return 1
  [ -z "$pins" ] || [ -z "$list" ] || awk '!/[|]$/ && sub(/^plan=/, "upgrade=")' "$work/plan"
  printf '%s\n' "$list" | while read -r name new; do
    case " $frozen " in *" $name "*) continue ;; esac
    if [ -z "$new" ]; then continue
    elif [ -n "$upgrade_all" ] && ! is_planned "$name"; then echo "kept_back=$name"
    elif [ -z "$pins" ]; then echo "upgrade=$name|$(installed_version "$name")|$new"
    fi
  done
}
manually_installed() {
  command dnf -q --disablerepo='*' repoquery --userinstalled --qf '%{name}\n'
}
replacements() {
  for name in $(awk 'sub(/^replaced=/, "")' "$work/preview"); do
    command dnf -q repoquery --qf '%{name}\n' --whatprovides "$name" | renamed "$name"
  done
}
is_planned() { grep -q -F -e "plan=$1|" "$work/plan"; }
provider_of() {
  for other in $(command dnf -q --assumeno repoquery --qf '%{name}\n' --whatprovides "$1"); do
    if is_planned "$other"; then echo "$other"; return; fi
  done
  rpm -q --qf '%{NAME} ' --whatprovides -- "$1"
}
preview() {
  erasing=${removed:+--allowerasing}  # the removal may make room for a conflicting package
  steps simulate "$@" >"$work/plan"
  result=$?
  cat "$work/plan"
  [ "$result" = 0 ] || return "$result"
  for name in $unversioned; do
    is_planned "$name" && continue
    if provider=$(provider_of "$name"); then echo "provider=$name|${provider%% *}"; fi
  done
}
"""

MARK = r"""
set -- -q -y --disablerepo='*' --setopt=exit_on_lock=True mark install "$@"
dnf "$@" 2>/dev/null || { shift 6; dnf -q -y --disablerepo='*' mark user "$@"; }  # dnf 4, or dnf5
"""

CHANGE = r"""
commit() { simulate "$@" >"$work/plan" && approve && dnf -y "$@"; }
step() { attempt commit "$@"; }
erasing=
steps step "$@" || exit "$code"
for pinned in $downgrades; do
  rpm -q -- "$pinned" >/dev/null 2>&1 || step downgrade "$pinned" || exit "$code"
done
exit 0
"""


def spec(name: str, version: str) -> str:
    """Return the argument that selects one version of a package."""
    return f"{name}-{version}"


def has_version(installed: str, requested: str) -> bool:
    """Return whether the versions match. The epoch, release and architecture may be left out."""
    epoch, _, rest = installed.partition(":")
    without_arch = rest.rpartition(".")[0]
    forms = {rest, without_arch, without_arch.rpartition("-")[0]}
    epoch_number = "0" if epoch == "(none)" else epoch
    return requested in forms | {f"{epoch_number}:{form}" for form in forms}
