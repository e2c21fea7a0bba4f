"""The shell code that plans and makes changes with apt; see ``scripts`` for its variables."""

from __future__ import annotations

# Names are checked first because apt treats an unknown one as a pattern: "gstreamer1.0" would
# install hundreds of packages.
FUNCTIONS = r"""
export DEBIAN_FRONTEND=noninteractive APT_LISTCHANGES_FRONTEND=none NEEDRESTART_MODE=l
options=
eval "$(apt-config shell lists Dir::State::Lists/d sources Dir::Etc::SourceList/f \
  source_parts Dir::Etc::SourceParts/d preferences Dir::Etc::Preferences/f)"
# Private preferences keep an upgrade away from pinned packages. The first entry for a name wins.
pins=
if [ -n "$frozen" ]; then
  pins="-o Dir::Etc::Preferences=$work/preferences"
  {
    dpkg-query -W -f '${db:Status-Status} ${binary:Package} ${Version}\n' -- $frozen | awk '
      $1 == "installed" { print "Package: " $2 "\nPin: version " $3 "\nPin-Priority: 9999\n" }'
    cat "$preferences"
  } >"$work/preferences" 2>/dev/null
fi
known() {
  [ "$#" -gt 0 ] || return 0
  apt-cache $options pkgnames >"$work/names" || return 1
  for spec; do
    case $spec in /*|./*) continue ;; esac
    name=${spec%%[:=]*}
    grep -q -x -F -e "$name" "$work/names" && continue
    if apt-cache $options --all-names pkgnames | grep -q -x -F -e "$name"; then
      [ "$spec" != "${spec%=*}" ] || continue
      echo "E: $name is a virtual package and has no version: name one that provides it" >&2
    else echo "E: Unable to locate package $name" >&2
    fi
    return 100
  done
}
# Passes the whole task to a command as one transaction. A trailing hyphen means "remove".
transaction() {
  run=$1
  shift
  flags="--no-install-recommends $downgrades ${purge:+--purge} ${autoremove:+--auto-remove}"
  for name in $removed; do set -- "$@" "$name-"; done
  if [ -n "$upgrade_all" ]; then "$run" upgrade --with-new-pkgs $flags -- $kept
  else "$run" install $flags -- "$@" $kept
  fi
}
# With -q, apt would not say which provider it selects.
simulate() {
  apt-get $options $pins -o Dir::Log::Planner= -o quiet::NoProgress=true -s -q=0 "$@" \
    </dev/null >"$work/simulation"
}
explain() {
  grep '^ .* : ' "$work/simulation"
  awk '/^[^ ]/ { name = /is a virtual package provided by/ ? $2 : "" }
    name && /^  / { providers[name] = providers[name] " " $1 }
    END { for (name in providers)
      print "E: " name " is a virtual package: name one of" providers[name] }' "$work/simulation"
}
plan() {
  known "$@" || return
  transaction simulate "$@" 2>"$work/errors" || { explain; cat "$work/errors"; return 100; } >&2
  sed -nE -e 's/^Inst ([^ ]+) (\[([^ ]+)\] )?\(([^ ]+).*/plan=\1|\3|\4/p' \
    -e 's/^(Remv|Purg) ([^ ]+)( \[([0-9][^ ]*)\])?.*/plan=\2|\4|/p' "$work/simulation"
}
# Prints the sources of which nothing was ever downloaded. Unlike a timestamp, this needs no clock.
unread_sources() {
  apt-get $options indextargets --no-release-info 'Identifier: Packages' \
    --format '$(FILENAME) $(METAKEY) $(SITE) $(RELEASE)' 2>/dev/null |
    awk '{ print substr($1, 1, length($1) - length($2)), $3, $4 }' | sort -u |
    while read -r prefix source; do
      set -- "$prefix"*
      [ -e "$1" ] || [ -L "$1" ] || echo "unread_source=$source"
    done
}
has_new_source() {
  for file in "$sources" "$source_parts"*.list "$source_parts"*.sources; do
    [ ! "$file" -nt "$lists" ] || return 0
  done
  [ -n "$(unread_sources)" ]
}
"""

# A check downloads the index into a temporary copy, without running the system's update hooks.
INSPECT = r"""
refresh() {
  fresh=yes
  echo refreshed=yes
  chmod 755 "$work" && mkdir -m 755 "$work/lists" "$work/lists/partial" || exit 1
  cp -pP "$lists"*_* "$work/lists" 2>/dev/null
  printf '#clear APT::Update::%s;\n' Pre-Invoke Post-Invoke Post-Invoke-Success >"$work/conf"
  options="-c $work/conf -o Dir::State::Lists=$work/lists -o Dir::Cache::pkgcache=$work/cache"
  options="$options -o Dir::Cache::srcpkgcache= -o Dir::Log::Planner="
  apt-get $options -qq -o APT::Update::Error-Mode=any update </dev/null >&2
}
upgrades() {
  for name; do
    policy=$(apt-cache $options policy -- "$name") || return 1
    printf '%s\n' "$policy" | awk -v name="$name" '$1 == "Installed:" { old = $2 "" }
      $1 == "Candidate:" { if ($2 != old && $2 != "(none)") print "upgrade=" name "|" old "|" $2 }'
  done
  [ "$#" -eq 0 ] || return 0
  simulate upgrade --with-new-pkgs --no-install-recommends || return 1
  sed -nE 's/^Inst ([^ ]+) (\[([^ ]+)\] )?\(([^ ]+).*/upgrade=\1|\3|\4/p' "$work/simulation"
}
manually_installed() { apt-mark showmanual; }
notes() {
  sed -nE "s/^Note, selecting '(.+)' instead of '(.+)'$/provider=\2|\1/p" "$work/simulation"
  awk '/^[^ ]/ { is_listed = /^Recommended packages:/; next }
    is_listed { for (i = 1; i <= NF; i++) {
      if ($i != "|" && previous != "|") print "recommended=" $i
      previous = $i
    } }' "$work/simulation"
}
preview() {
  if [ "$#" -gt 0 ] && [ -z "$fresh" ]; then
    ! has_new_source && plan "$@" 2>/dev/null && notes && return
    refresh 2>/dev/null
    unread_sources
  fi
  plan "$@" && notes
}
"""

CHANGE = r"""
apt() {
  apt-get $pins -y -q -o Dpkg::Use-Pty=0 -o Dpkg::Options::=--force-confdef \
    -o Dpkg::Options::=--force-confold "$@"
}
update() { fresh=yes; attempt apt update && touch "$lists"; }
commit() {
  plan "$@" >"$work/plan" || { [ -n "$fresh" ] || : >"$work/unresolved"; return 100; }
  approve && transaction apt "$@"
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
# Only the task's own holds are lifted, and a change that fails puts them back.
set_holds() {
  result=$?
  [ "$result" = 0 ] || held=$released
  [ -z "$held" ] || attempt apt-mark hold $held || result=$code
  exit "$result"
}
trap set_holds EXIT
trap 'exit 143' TERM HUP INT
if [ -n "$needs_repair" ]; then
  echo "Repairing an interrupted package operation"
  # If the repair fails, the requested removal or upgrade may still fix the broken package.
  repair "$@" || [ -n "$removed$*" ] || exit "$code"
fi
[ -z "$released" ] || attempt apt-mark unhold $released || exit "$code"
[ -n "$removed$*$upgrade_all$autoremove" ] || exit 0
if [ -n "$newest" ]; then update || exit "$code"
elif [ "$#" -gt 0 ] && { [ -n "$refresh" ] || has_new_source; }; then
  update  # one broken source need not stop an installation, and the check has warned about it
fi
attempt commit "$@" && exit 0
[ -z "$fresh" ] && [ "$#" -gt 0 ] || exit "$code"
[ -e "$work/unresolved" ] || grep -q -e 'Failed to fetch' -e 'Unable to fetch' "$work/stderr" ||
  exit "$code"
update && attempt commit "$@"
"""


def spec(name: str, version: str) -> str:
    """Return the argument that selects one version of a package."""
    # apt strips one trailing plus sign, which it reads as "install".
    return f"{name}={version}+" if version.endswith("+") else f"{name}={version}"


def has_version(installed: str, requested: str) -> bool:
    """Return whether the installed version is the requested one."""
    return installed == requested
