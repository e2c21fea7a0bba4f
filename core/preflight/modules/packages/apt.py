"""The shell code that plans and makes changes with apt; see ``scripts`` for its variables."""

from __future__ import annotations

# Names are checked first because apt treats an unknown one as a pattern: "gstreamer1.0" would
# install hundreds of packages.
FUNCTIONS = r"""
export DEBIAN_FRONTEND=noninteractive APT_LISTCHANGES_FRONTEND=none NEEDRESTART_MODE=l
options=
recommending=--no-install-recommends
[ -z "$recommends" ] || recommending=--install-recommends
upgrading="upgrade --with-new-pkgs"
[ -z "$full" ] || upgrading=dist-upgrade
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
  flags="$recommending $downgrades ${purge:+--purge} ${autoremove:+--auto-remove}"
  for name in $removed; do set -- "$@" "$name-"; done
  if [ -n "$upgrade_all" ]; then "$run" $upgrading $flags -- $kept
  else "$run" install $flags -- "$@" $kept
  fi
}
# With -q, apt would not say which provider it selects.
simulate() {
  apt-get $options $pins -o Dir::Log::Planner= -o quiet::NoProgress=true -s -q=0 "$@" \
    </dev/null >"$work/simulation"
}
# apt's own error blames "held broken packages" for any conflict, so the cause has to precede it.
explain() {
  awk '/^[^ ]/ || !NF { is_cause = /unmet dependencies:$|^Unsatisfied dependencies:$/; next }
    is_cause { $1 = $1; sub(/ : /, " "); causes = causes separator $0
      separator = $NF == "or" ? " " : "; " }
    END { if (causes) print "E: unmet dependencies: " causes }' "$work/simulation"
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
  simulate $upgrading $recommending 2>"$work/errors" ||
    { explain; cat "$work/errors"; return 1; } >&2
  awk '/^[^ ]/ { is_listed = /kept back:$|deferred due to phasing:$/; next }
    is_listed { for (i = 1; i <= NF; i++) print "kept_back=" $i }' "$work/simulation"
  sed -nE 's/^Inst ([^ ]+) (\[([^ ]+)\] )?\(([^ ]+).*/upgrade=\1|\3|\4/p' "$work/simulation"
}
manually_installed() { apt-mark $options showmanual; }
# Reads the relations between the packages that go and those that come. Breaks does not count,
# because a package that only breaks another does not take its place.
replacements() {
  case ${1-} in /*|./*) options="$options --with-source $work/new.deb"
    ln -s "$(realpath -- "$1")" "$work/new.deb" ;;
  esac
  specs=$(awk -F '[=|]' '$1 == "plan" && $3 $4 != "" { print $2 "=" ($4 == "" ? $3 : $4) }' \
    "$work/preview")
  apt-cache $options -o APT::Cache::ShowVersion=true depends -- $specs >"$work/relations" || return
  awk 'NR == FNR { split($0, cell, /[=|]/)
      if (cell[1] != "plan") next
      goes[cell[2]] = cell[4] == ""
      version[cell[2]] = cell[4] == "" ? cell[3] : cell[4]
      next
    }
    /^[^ ]/ { package = $1; next }
    { other = $1; limit = "" }
    /^ [ |][A-Z]/ { relation = $1; other = $2
      if (match($0, /\(.*\)/)) limit = substr($0, RSTART + 1, RLENGTH - 2)
    }
    !(other in goes) || goes[other] == goes[package] { next }
    relation == "Conflicts:" || (relation == "Replaces:" && goes[other]) {
      print (goes[other] ? other : package), version[other], limit
    }' "$work/preview" "$work/relations" | while read -r name version operator limit; do
    [ -z "$limit" ] || dpkg --compare-versions "$version" "$operator" "$limit" || continue
    echo "replaced=$name"
    # While a source offers the old package, its name still refers to it.
    ! apt-cache $options madison -- "$name" | grep -q 'Packages$' || continue
    apt-cache $options showpkg -- "$name" | sed '1,/^Reverse Provides:/d' | renamed "$name"
  done
}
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

MARK = 'apt-mark manual "$@"'

# dpkg drops the hold of a package that it unpacks. Such holds are first written to the file
# $noted_holds, and are restored from it when the script exits, or by the next task after a crash.
CHANGE = r"""
apt() {
  [ ! -e "$noted_holds" ] || set -- -o APT::Get::allow-change-held-packages=true "$@"
  apt-get $pins -y -q -o Dpkg::Use-Pty=0 -o Dpkg::Options::=--force-confdef \
    -o Dpkg::Options::=--force-confold "$@"
}
note_holds() {
  [ "$#" -eq 0 ] || { printf '%s hold\n' "$@" >>"$noted_holds" && sync "$noted_holds" "$database"; }
}
restore_holds() {
  [ -e "$noted_holds" ] || return 0
  journal=$(ls "$database"/updates/[0-9]* 2>/dev/null)
  dpkg --set-selections <"$noted_holds" || return
  # That has emptied the journal of an interrupted dpkg, so an empty file asks for the repair.
  if [ -n "$journal" ]; then : >"$noted_holds"; else rm -f "$noted_holds"; fi
}
# apt can only be allowed to change all held packages, or none.
spares_other_holds() {
  for name in $(packages_with_status h | sed "s/:$(dpkg --print-architecture)\$//"); do
    case " $still_held " in *" $name "*) continue ;; esac
    grep -q -F -e "plan=$name|" "$work/plan" || continue
    echo "E: Held packages would be changed: give $name hold: false, or a version" >&2
    return 100
  done
}
update() { fresh=yes; attempt apt update && touch "$lists"; }
commit() {
  plan "$@" >"$work/plan" || { [ -n "$fresh" ] || : >"$work/unresolved"; return 100; }
  approve && spares_other_holds && note_holds $still_held && transaction apt "$@"
}
packages_with_status() {
  dpkg-query -W -f '${db:Status-Abbrev}|${binary:Package}\n' | grep -E "^($1)" | cut -d '|' -f 2
}
# Complete what an interrupted dpkg had begun. Half-unpacked packages have to be unpacked again.
repair() {
  attempt dpkg --force-confdef --force-confold --configure -a
  attempt restore_holds && note_holds $(packages_with_status 'h([HUF]|.R)')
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
# A change that fails also puts back the holds that the task has released.
set_holds() {
  result=$?
  trap '' TERM HUP INT PIPE  # a cancel closes the output, and leaves one second before SIGKILL
  [ "$result" = 0 ] || note_holds $released
  restore_holds 2>/dev/null || { sleep 0.2; attempt restore_holds; } || result=$code
  [ "$result" != 0 ] || [ -z "$held" ] || attempt apt-mark hold $held || result=$code
  exit "$result"
}
trap set_holds EXIT
trap 'exit 143' TERM HUP INT PIPE
if [ -n "$needs_repair" ]; then
  echo "Repairing an interrupted package operation"
  # If the repair fails, the requested removal or upgrade may still fix the broken package.
  repair "$@" || [ -n "$removed$*" ] || exit "$code"
  attempt restore_holds || exit "$code"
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
