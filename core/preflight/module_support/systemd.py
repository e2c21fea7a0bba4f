"""Tell whether systemd acts on a unit's current files, and reload it without side effects."""

from __future__ import annotations

import posixpath
import re

from preflight.module_support.script_output import fields

# systemd counts a timer's next run from its last run or its start. A timer that is moved to a time
# between then and now is overdue, and fires at the reload, or at a restart. So, until the script
# ends, the job of each such timer gets a condition that fails. systemd skips the job and counts
# from now. The condition names this shell, so one that a kill leaves behind blocks nothing.
RELOAD = r"""
held=$(systemctl show -p Id,Unit,ActiveState,NeedDaemonReload,TimersCalendar -- '*.timer' |
  unit=$unit awk -v RS= '
    { text = "\n" $0 "\n" }
    text !~ /\nActiveState=active\n/ || text !~ /\nTimersCalendar=./ { next }
    text ~ /\nNeedDaemonReload=yes\n/ || index(text, "\nId=" ENVIRON["unit"] "\n") {
      for (i = 1; i <= NF; i++) if (sub(/^Unit=/, "", $i)) print $i
    }')
release_jobs() {
  sleep 1  # an overdue timer fires as soon as systemd is idle
  for job in $held; do
    as_owner rm -f -- "$runtime_units/$job.d/zz-preflight-hold.conf"
    as_owner rmdir -- "$runtime_units/$job.d" 2>/dev/null
  done
  systemctl daemon-reload
}
[ -z "$held" ] || trap release_jobs EXIT
for job in $held; do
  as_owner mkdir -p -- "$runtime_units/$job.d" || exit 1
  printf '[Unit]\nConditionPathExists=!/proc/%s\n' $$ |
    as_owner tee -- "$runtime_units/$job.d/zz-preflight-hold.conf" >/dev/null || exit 1
done
systemctl daemon-reload || exit 1
"""


def is_listening(text: str) -> bool:
    """Return ``False`` if a socket unit has a port or a path that is missing from ``Listeners``.

    Any reload, even that of a package, leaves an edited socket active but closed.
    """
    properties = fields(text)
    is_visible_to_ss = (
        "Listeners" in properties
        and properties.get("PrivateNetwork") != "yes"
        and not properties.get("NetworkNamespacePath")
        and properties.get("SocketProtocol", "0") == "0"
    )
    if not is_visible_to_ss:
        return True
    listeners = {address.rpartition(":")[2] for address in properties["Listeners"].split()}
    port_or_path = r"^Listen=(?:(?:[\d.]+|\[\S+\]):(\d+)|(/[^\s:]+)) \((?:Stream|Datagram)\)$"
    return all(
        (port or path) in listeners for port, path in re.findall(port_or_path, text, re.MULTILINE)
    )


def _split_list(value: str) -> list[str]:
    """Split a list property. Only newer versions of systemctl quote special characters."""
    items = re.findall(r'"((?:\\.|[^"\\])*)"|(\S+)', value)
    return [plain or re.sub(r"\\(.)", r"\1", quoted) for quoted, plain in items]


def config_names(properties: dict[str, str]) -> frozenset[str]:
    """Return the names whose files configure a unit: its own, its template, prefixes and type."""
    unit_names = _split_list(properties.get("Names", "")) or [properties.get("Id", "")]
    names = set(unit_names)
    for name in unit_names:
        stem, _, kind = name.rpartition(".")
        prefix, at, _ = stem.partition("@")
        names |= {kind, f"{prefix}{at}.{kind}"}
        names |= {f"{prefix[: dash.end()]}.{kind}" for dash in re.finditer(r"(?<=.)-", prefix)}
    return frozenset(names)


def configures(path: str, names: frozenset[str], directories: list[str]) -> bool:
    """Return whether ``path`` is a unit file or a drop-in for one of ``names``."""
    directory, name = posixpath.split(re.sub(r"\.d/[^/]+\.conf$", "", path))
    return name in names and directory in directories


def files_changed(properties: dict[str, str], drop_ins: list[str], directories: list[str]) -> bool:
    """Return whether the unit's files on disk differ from those that systemd has loaded.

    ``NeedDaemonReload`` is not enough: it misses a new drop-in directory, and a new unit file that
    overrides a packaged one. ``drop_ins`` are those of all units.
    """
    if properties.get("NeedDaemonReload") == "yes":
        return True
    admin_units, *other_units = directories
    fragment = properties.get("FragmentPath", "")
    if "AdminFile" in properties and posixpath.dirname(fragment) in ("", *other_units):
        return True
    if properties.get("LoadState") in ("masked", "not-found"):
        return False
    paths = _split_list(properties.get("DropInPaths", ""))
    loaded = {posixpath.basename(path): path for path in paths}
    names = config_names(properties)
    for path in drop_ins:
        if not configures(path, names, directories):
            continue
        directory, name = posixpath.split(path)
        overrides = directory == f"{admin_units}/{properties.get('Id')}.d"
        if name not in loaded or (overrides and loaded[name].rsplit("/", 2)[0] in other_units):
            return True
    return False
