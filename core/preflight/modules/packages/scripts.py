"""Build the shell scripts that query apt or dnf, plan a transaction and commit it.

``modules/system_package.py`` runs these scripts and parses their ``key=value`` lines. A check
downloads apt's index into a temporary folder, and dnf's index into dnf's cache.

Each script except the query starts with ``_preamble``, which lists the shared shell variables. A
*backend* (``apt.py`` or ``dnf.py``) must define the Python functions ``spec(name, version)`` and
``has_version(installed, requested)``, and four pieces of shell code:

- ``FUNCTIONS`` ends the preamble, and has whatever the next two share. All three may use ``$work``
  (a temporary folder), ``$fresh`` (initially empty, for the backend to set once it has refreshed
  the index), and ``attempt`` and ``lock_timed_out`` from ``_COMMON``.
- ``INSPECT`` defines three functions for ``_PLAN``, which must change no package, and fail with a
  non-zero status. ``refresh`` downloads the index. ``upgrades NAME...`` prints ``upgrade=`` lines,
  for all packages if it gets no name. ``preview PACKAGE...`` prints ``plan=`` lines.
  Two more run if the plan, in ``$work/preview``, has removals. ``manually_installed`` prints one
  name on each line. ``replacements PACKAGE...`` prints the ``replaced=`` and ``renamed=`` lines
  that ``preview`` has not printed.
- ``MARK`` marks its arguments as manually installed. It runs without the preamble.
- ``CHANGE`` runs in a subshell, whose exit status is the result. Before it commits a transaction,
  it must write the ``plan=`` lines to ``$work/plan``, and stop unless ``approve`` succeeds.
  ``change_script`` also gives it ``$needs_repair``, ``$refresh`` and ``$file_package`` (the name of
  the package in ``Transaction.file``), which only apt reads.
"""

from __future__ import annotations

import shlex
from collections.abc import Collection, Mapping, Sequence

import msgspec

from preflight.module_support.script_output import CLOCK, NEED, assign, flush
from preflight.modules.packages import apt, dnf

_BACKENDS = {"apt": apt, "dnf": dnf}

_DPKG_FILES = """
database=${DPKG_ADMINDIR:-/var/lib/dpkg}
noted_holds=$database/preflight-holds
"""

# For each argument in the database, prints "package=STATUS|VERSION|NAME" with dpkg's status codes,
# and "means=NAME|REAL" with the name that a plan has for it. "automatic=REAL" is a package that was
# installed as a dependency, and "held=REAL" is one whose hold has yet to be restored.
_QUERY = r"""
if command -v apt-get >/dev/null 2>&1 && command -v dpkg-query >/dev/null 2>&1; then manager=apt
elif command -v dnf >/dev/null 2>&1 && command -v rpm >/dev/null 2>&1; then manager=dnf
else echo "apt-get or dnf" >&2; exit 124
fi
echo "manager=$manager"
is_held() { [ -e "$1" ] && grep -qs ":$(stat -c %i "$1") " /proc/locks; }
# Unfinished work is normal while a package manager is running.
report() { is_held "$database/lock" || is_held "$database/lock-frontend" || echo "$1=yes"; }
if [ "$manager" = apt ]; then
  for journal in "$database"/updates/[0-9]*; do [ -e "$journal" ] && report interrupted; break; done
  grep -qsE '^Status: .* (reinstreq|half-|unpacked)' "$database/status" && report broken
  [ ! -e "$noted_holds" ] || { report interrupted; sed 's/^/held=/; s/ hold$//' "$noted_holds"; }
fi
unreadable() { printf '%s\n' "$output" >&2; exit 1; }
ask_dpkg() {
  native=$(dpkg --print-architecture)
  echo "architecture=$native"
  format='row|${db:Status-Abbrev}|${Version}|${Package}|${Architecture}\n'
  output=$(dpkg-query -W -f "$format" -- $plain_names 2>&1)
  [ $? -le 1 ] || unreadable  # 1 is for an unknown package
  printf '%s\n' "$output" | while IFS='|' read -r row status version package architecture; do
    [ "$row" = row ] || continue
    real=$package:$architecture
    case $architecture in all|"$native"|'') real=$package ;; esac
    for pair in $spellings; do
      case ${pair#*=} in
        "$package:$native"|"$package:all"|"$package:native") [ "$real" = "$package" ] ;;
        # A plain name means a foreign package only if apt knows no native one.
        "$package"|"$package:any") [ "$real" = "$package" ] ||
          apt-cache policy -- "$package" | grep -q -x -F -e "$real:" ;;
        *) [ "${pair#*=}" = "$real" ] ;;
      esac || continue
      echo "package=$status|$version|${pair%=*}"
      echo "means=${pair%=*}|$real"
    done
  done
  # apt-mark reads the whole index, so only ask it about packages for which it has a mark.
  eval "$(apt-config shell marks Dir::State::extended_states/f)"
  marked=$(grep -s -x -F -e "$(printf 'Package: %s\n' $plain_names)" "$marks")
  [ -z "$marked" ] || apt-mark showauto 2>/dev/null | grep -F -e "$(printf '%s\n' $plain_names)" |
    sed 's/^/automatic=/'
}
ask_rpm() {
  for name; do
    format='package=ii |%{EPOCH}:%{VERSION}-%{RELEASE}.%{ARCH}|'"$name\nmeans=$name"'|%{NAME}\n'
    # rpm also says "not installed" after it has failed to open its database.
    output=$(rpm -q --qf "$format" -- "$name" 2>&1) || case $output in *error:*) unreadable ;; esac
    printf '%s\n' "$output"
  done
  dnf -q --assumeno --disablerepo='*' --setopt=exit_on_lock=True repoquery --installed \
    --qf '%{name} %{reason}\n' "$@" </dev/null 2>/dev/null |
    awk '/ .*[Dd]ependency$/ { print "automatic=" $1 }'
}
if [ "$#" -eq 0 ]; then :
elif [ "$manager" = apt ]; then ask_dpkg
else ask_rpm "$@"
fi
exit 0
"""

# run_once runs a command without stdin, streaming its stderr and keeping a copy. attempt repeats it
# for up to $lock_s seconds while another package manager holds the lock.
_COMMON = r"""
work=$(mktemp -d /var/tmp/preflight-packages.XXXXXX) || exit 1
fresh=
trap 'rm -rf "$work"' EXIT
trap 'exit 143' TERM HUP INT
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

# Prints "upgrade=NAME|OLD|NEW" for each newer version, and "plan=NAME|OLD|NEW" for each package
# that the transaction would touch. A plan that cannot be made is left for the change to report.
# "provider=NAME|REAL" resolves a virtual package, and "recommended=NAME" is one that is left out.
# "kept_back=NAME" is one that an upgrade of all packages skips. A planned removal may also have the
# lines "manual=NAME", "replaced=NAME" and "renamed=NAME": see ``guard.Removals``.
_PLAN = r"""
# Reads the packages that provide the name $1.
renamed() {
  while read -r provider _; do
    awk -F '[=|]' -v old="$1" -v new="$provider" '
      $1 == "plan" && $2 == new && $4 != "" { print "renamed=" old }' "$work/preview"
  done
}
[ -z "$newest" ] || refresh || exit 1
if [ -n "$upgrade_all$upgraded" ]; then
  upgrades $upgraded >"$work/upgrades" || exit 1
  cat "$work/upgrades"
  grep -q '^upgrade=' "$work/upgrades" || [ -n "$removed$autoremove$missing" ] || exit 0
fi
if [ -n "$header" ]; then
  cat >"$work/$header" || exit 1
  set -- "$work/$header"
fi
preview "$@" >"$work/preview" || echo unplanned=yes
cat "$work/preview"
grep -q '^plan=.*[^|]|$' "$work/preview" || exit 0
manually_installed >"$work/manual" || exit 1
awk -F '[=|]' 'NR == FNR { if ($1 == "plan" && $4 == "") goes[$2]; next }
  $0 in goes { print "manual=" $0 }' "$work/preview" "$work/manual"
replacements "$@"
exit 0  # if that has failed, no package counts as replaced
"""

# The index may have changed since the plan was shown, so each transaction is planned again.
_APPROVE = r"""
approve() {
  unexpected=
  while IFS='=|' read -r key name _ new; do
    [ "$key" = plan ] && [ -z "$new" ] || continue
    case " $removable " in *" $name "*) ;; *) unexpected="$unexpected $name" ;; esac
  done <"$work/plan"
  [ -z "$unexpected" ] && return
  echo "E: check and apply again, because the diff did not show the removal of$unexpected" >&2
  return 1
}
"""

ERROR_PREFIXES = (
    *("dpkg: error", "E: ", "Error: ", "error: "),
    *("No match for argument: ", "Transaction failed: "),
)
"""Prefixes of the lines in which apt and dnf report the cause of a failure."""


class Transaction(msgspec.Struct, frozen=True, kw_only=True):
    """The request to a package manager.

    ``install`` maps names to versions, which may be empty. If ``file`` is set, it provides the only
    package. ``upgrade`` names the installed packages that need their newest version, and ``keep``
    maps those that ``autoremove`` must spare to their versions. ``newest`` requires a current
    index. ``upgrade_all`` skips the ``frozen`` packages, and may remove packages if it is ``full``.
    The holds of ``release`` are lifted before the change, and those of ``hold`` are set after it.
    The packages in ``still_held`` may change although they are held.
    """

    manager: str
    install: Mapping[str, str]
    remove: Sequence[str]
    upgrade: Sequence[str]
    keep: Mapping[str, str]
    frozen: Sequence[str]
    release: Sequence[str]
    hold: Sequence[str]
    still_held: Sequence[str]
    newest: bool
    upgrade_all: bool
    full: bool
    recommends: bool
    purge: bool
    autoremove: bool
    file: str
    lock_s: int

    @property
    def is_empty(self) -> bool:
        """Whether nothing is requested, so that there is nothing to plan."""
        return not any((self.install, self.remove, self.upgrade, self.upgrade_all, self.autoremove))


def query_script(names: Sequence[str]) -> str:
    """Return the script that detects the package manager and prints the state of ``names``."""
    variables = assign(
        plain_names=" ".join(sorted({name.lower().partition(":")[0] for name in names})),
        spellings=" ".join(f"{name}={name.lower()}" for name in names),
    )
    return f"{NEED}{variables}set -- {shlex.join(names)}{_DPKG_FILES}{_QUERY}"


def mark_script(manager: str, names: Sequence[str]) -> str:
    """Return the script that marks installed packages as manually installed."""
    return f"{NEED}set -- {shlex.join(names)}\n{_BACKENDS[manager].MARK}"


def plan_script(transaction: Transaction, *, header: str = "") -> str:
    """Return the script that lists upgrades and simulates the transaction.

    If ``header`` is set, stdin is the start of a package file, which is saved under that name.
    """
    variables = assign(header=header, missing=bool(transaction.install))
    return _preamble(transaction) + variables + _BACKENDS[transaction.manager].INSPECT + _PLAN


def upgrades_script(transaction: Transaction) -> str:
    """Return the script that lists upgrades without refreshing the index."""
    return f"{_preamble(transaction)}{_BACKENDS[transaction.manager].INSPECT}upgrades $upgraded"


def change_script(
    transaction: Transaction, *, removable: Collection[str], repair: bool, refresh: bool
) -> str:
    """Return the script that commits the transaction, unless it removes more than ``removable``.

    With ``repair``, it first completes an interrupted dpkg. With ``refresh``, it updates the index.
    """
    variables = assign(
        removable=" ".join(removable),
        needs_repair=repair,
        refresh=refresh,
        file_package=next(iter(transaction.install), "") if transaction.file else "",
    )
    # Package scripts do not flush the files they generate, and no check would notice their loss.
    return (
        f"{_preamble(transaction)}{variables}{_APPROVE}({_BACKENDS[transaction.manager].CHANGE})\n"
        f"code=$?{flush('/etc', '/usr', '/var', '/boot', '/opt')}exit $code"
    )


def has_version(manager: str, installed: str, requested: str) -> bool:
    """Return whether the installed version satisfies the requested one."""
    return _BACKENDS[manager].has_version(installed, requested)


def _preamble(transaction: Transaction) -> str:
    """Return the start of a script: its variables, its arguments and the shared functions.

    The arguments (``"$@"``) are the packages to install, each with its version if it has one, or
    else the path of the package file. For apt, they include the packages to upgrade. A list is
    separated by spaces, and a flag is ``True`` or empty. ``_PLAN`` is shared by both backends.

    ===============  ================  =============================================================
    variable         read by           value
    ===============  ================  =============================================================
    ``newest``       ``_PLAN``, apt    flag: refresh the index first
    ``upgrade_all``  all               flag: upgrade every package that is not frozen
    ``full``         apt, dnf          flag: that upgrade may remove packages
    ``recommends``   apt, dnf          flag: install recommended packages too
    ``upgraded``     ``_PLAN``, dnf    the names to upgrade
    ``removed``      all               the names to remove
    ``kept``         apt, dnf          the packages that ``autoremove`` must spare; see below
    ``unversioned``  dnf               the names to install without a version, which may be virtual
    ``frozen``       apt, dnf          the names that an upgrade must leave at their version
    ``released``     apt               the names to unhold before the change
    ``held``         apt               the names to hold after a successful change
    ``still_held``   apt               the held names that may change, and keep their hold
    ``downgrades``   apt, dnf          allows the requested versions to be older; see below
    ``purge``        apt               flag: remove configuration files too
    ``autoremove``   all               flag: remove unused packages; dnf passes it on as a boolean
    ``lock_s``       ``attempt``, dnf  the seconds to wait for another package manager's lock
    ===============  ================  =============================================================

    Two variables have a different form for each backend:

    - ``downgrades`` (``pinned`` in Python) is empty unless a version is requested. For apt, it is
      the option ``--allow-downgrades``. For dnf, it lists ``NAME-VERSION``, and dnf downgrades to
      each one that is still not installed after the other steps.
    - ``kept`` has plain names for dnf, which excludes them from removals. For apt, it has
      ``NAME=VERSION`` with the installed version, except for names that are already arguments. With
      ``upgrade_all``, apt gets plain names too.
    """
    backend, file = _BACKENDS[transaction.manager], transaction.file
    install = transaction.install.items()
    requested = [backend.spec(name, version) if version else name for name, version in install]
    pinned = " ".join(backend.spec(name, version) for name, version in install if version)
    kept = list(transaction.keep)
    if backend is apt:
        requested += transaction.upgrade
        pinned = pinned and "--allow-downgrades"
    if backend is apt and not transaction.upgrade_all:
        # Requesting the installed version marks a package as manually installed.
        kept = [apt.spec(name, transaction.keep[name]) for name in kept if name not in requested]
    if file:
        requested = [file if file.startswith("/") else f"./{file}"]
    variables = assign(
        newest=transaction.newest,
        upgrade_all=transaction.upgrade_all,
        full=transaction.full,
        recommends=transaction.recommends,
        upgraded=" ".join(transaction.upgrade),
        removed=" ".join(transaction.remove),
        kept=" ".join(kept),
        unversioned=" ".join(name for name, version in install if not version),
        frozen=" ".join(transaction.frozen),
        released=" ".join(transaction.release),
        held=" ".join(transaction.hold),
        still_held=" ".join(transaction.still_held),
        downgrades=pinned,
        purge=transaction.purge,
        autoremove=transaction.autoremove,
        lock_s=transaction.lock_s,
    )
    shared = f"{CLOCK}{_DPKG_FILES}{_COMMON}{backend.FUNCTIONS}"
    return f"{NEED}{variables}set -- {shlex.join(requested)}{shared}"
