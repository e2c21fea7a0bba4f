"""The scripts that identify a POSIX target and gather its facts, and their parsers."""

from __future__ import annotations

import hashlib
import shlex
from contextlib import suppress

import msgspec

from preflight.events import TargetInfo
from preflight.interfaces.target import Account
from preflight.notes.changes import file_prefix
from preflight.notes.storage import LIST_SHARED, login_names
from preflight.scripting.posix import compact
from preflight.targets.network import network_fact
from preflight.targets.posix import overlay
from preflight.targets.posix.kill import LEADER_MARK, MARK
from preflight.warnings import NamedWarning, Warn

# Starting processes dominates the cost, and on a recent Linux the probe starts none. Over SSH, the
# work shell runs it without a subshell, so it must never exit, nor set a name without our prefix.
# It prints once, so that the reply is one packet.
PROBE = compact(
    r"""
pf_add() { pf_found="$pf_found$1=$2
"; }
pf_probe() {
  pf_found= pf_uid= pf_sysctl=/proc/sys/kernel
  if read -r pf_kernel <$pf_sysctl/ostype && read -r pf_host <$pf_sysctl/hostname &&
    read -r pf_arch <$pf_sysctl/arch; then
    while read -r pf_key pf_value pf_uid pf_value && [ "$pf_key" != Uid: ]; do :
    done </proc/self/status
    set -- "$pf_kernel" "$pf_host" "$pf_arch" "${pf_uid:-$(id -u)}"
  else
    set -- $(uname -snm 2>/dev/null && id -u 2>/dev/null)
  fi
  if [ $# -ge 3 ]; then
    pf_add kernel "$1"; pf_add hostname "$2"; pf_add arch "$3"; pf_add uid "${4:-}"
  else pf_add hostname "$(hostname 2>/dev/null)"
  fi
  if command -v apt-get >/dev/null 2>&1; then pf_add package_manager apt
  elif command -v dnf >/dev/null 2>&1; then pf_add package_manager dnf
  fi
  [ -d /run/systemd/system ] && pf_add init systemd
  command -v sudo >/dev/null 2>&1 && pf_add sudo yes
  [ -w /etc/preflight/changed ] && pf_add launcher yes
  command -v gzip >/dev/null 2>&1 && pf_add gzip yes
  read -r pf_value <$pf_sysctl/random/boot_id && pf_add boot_id "$pf_value"
  read -r pf_value </etc/machine-id && pf_add machine_id "$pf_value"
  read -r pf_value </proc/1/stat && pf_add init_stat "$pf_value"
  # The default route comes first.
  [ -r /proc/net/route ] && { read -r pf_value && read -r pf_key pf_value; } </proc/net/route &&
    read -r pf_value <"/sys/class/net/$pf_key/address" && pf_add mac "$pf_value"
"""
    + overlay.DETECT
    + r"""
  pf_notes=${HOME-}/.local/state/preflight-tui/notes
  case ${XDG_STATE_HOME-} in /*) pf_notes=$XDG_STATE_HOME/preflight-tui/notes ;; esac
  # Only a login with its account's home shares its notes. Sudo may keep the caller's home.
  pf_uid=${4:-} pf_key=${LOGNAME:-${USER-}} pf_value=
  [ "$pf_uid" != 0 ] || pf_key=${SUDO_USER:-root}
  case $pf_key in '' | [!A-Za-z_]* | *[!A-Za-z0-9._@-]*) ;; *) eval "pf_value=~$pf_key" ;; esac
  if [ "$pf_uid" = 0 ] && [ "${HOME-}" -ef ~root ]; then
    [ "$pf_key" = root ] || [ ! -d "$pf_value" ] || pf_add caller "${SUDO_UID-} $pf_value"
    pf_value=$HOME
  fi
  if [ "${HOME-}" -ef "$pf_value" ] && [ "${pf_notes#"$HOME"/}" != "$pf_notes" ]; then
    pf_add own_notes "$pf_notes"
    for pf_file in "${pf_top-}"/account-*; do
      [ ! -d "$pf_file" ] || [ "${pf_file##*-}" = "$pf_uid" ] || pf_add colleague yes
    done
    if [ "$pf_uid" = 0 ] && [ -n "${pf_top-}" ]; then
"""
    + LIST_SHARED
    + r"""
    fi
  fi
  for pf_file in "$pf_notes/${pf_note_prefix-}"*.json; do
    [ -f "$pf_file" ] && read -r pf_value <"$pf_file" && pf_add change_note "$pf_value"
  done
  for pf_file in "$pf_notes/lock-${pf_note_prefix#change-}"*.json; do
    [ -f "$pf_file" ] && read -r pf_value <"$pf_file" && pf_add lock "$pf_value"
  done
  pf_file=$pf_notes/${pf_note_file-} pf_value=
  [ ! -f "$pf_file" ] || { read -r pf_value <"$pf_file"; pf_add note "$pf_value"; }
  pf_file=$pf_notes/identity.json
  [ -f "$pf_file" ] && read -r pf_value <"$pf_file" && pf_add identity_note "$pf_value"
  for pf_file in /etc/os-release /usr/lib/os-release; do
    [ -f "$pf_file" ] && [ -r "$pf_file" ] || continue
    while read -r pf_value || [ -n "$pf_value" ]; do
      case $pf_value in ID=* | VERSION_ID=*) pf_add "${pf_value%%=*}" "${pf_value#*=}" ;; esac
    done <"$pf_file"
    break
  done
  printf %s "$pf_found"
}
pf_probe
unset pf_found pf_value
"""
)

FACTS = r"""
(
LC_ALL=C; export LC_ALL
printf 'cpus=%s\n' "$(getconf _NPROCESSORS_ONLN 2>/dev/null || nproc 2>/dev/null ||
  grep -c ^processor /proc/cpuinfo 2>/dev/null || echo 0)"
for f in /etc/os-release /usr/lib/os-release; do
  if [ -r "$f" ]; then
    ( VERSION_CODENAME=; . "$f"; printf 'codename=%s\n' "$VERSION_CODENAME" )
    break
  fi
done
if [ -r /proc/meminfo ]; then
  while read -r key value unit; do
    case $key in
      MemTotal:) printf 'memory_total_kb=%s\n' "$value" ;;
      MemAvailable:) printf 'memory_available_kb=%s\n' "$value" ;;
    esac
  done </proc/meminfo
fi
dmi=/sys/class/dmi/id tree=/proc/device-tree
if [ -d $dmi ]; then  # only root can read the serial number
  for key in sys_vendor product_name product_serial; do
    { read -r value <$dmi/$key; } 2>/dev/null && printf '%s=%s\n' "$key" "$value"
  done
elif [ -r $tree/model ]; then
  printf 'product_name=%s\n' "$(tr -d '\0' <$tree/model)"
  [ ! -r $tree/serial-number ] || printf 'product_serial=%s\n' "$(tr -d '\0' <$tree/serial-number)"
fi
rows=$(df -Pkl 2>/dev/null)
[ -n "$rows" ] || rows=$(df -Pk 2>/dev/null)  # BusyBox has no -l
printf '%s\n' "$rows" | while read -r device blocks used free capacity path; do
  case $device in
    /dev/*|overlay|overlayfs:*) printf 'disk=%s %s %s %s\n' "$blocks" "$used" "$free" "$path" ;;
  esac
done
if command -v ip >/dev/null 2>&1; then
  ip -o addr 2>/dev/null | while read -r number interface kind address rest; do
    case $kind in inet*) printf 'address=%s %s\n' "$interface" "${address%%/*}" ;; esac
  done
  for file in /sys/class/net/*/address; do
    interface=${file%/address}
    { read -r mac <"$file"; } 2>/dev/null && printf 'mac=%s %s\n' "${interface##*/}" "$mac"
  done
else
  ifconfig 2>/dev/null | while read -r key value rest; do
    case $key in
      *:) interface=${key%:} ;;
      inet | inet6) printf 'address=%s %s\n' "$interface" "$value" ;;
      ether) printf 'mac=%s %s\n' "$interface" "$value" ;;
    esac
  done
fi
)
echo env:
env -0 2>/dev/null || env
"""

_FAMILIES = {"Linux": "linux", "Darwin": "darwin"}
_ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64", "i686": "386", "i386": "386"}
_KB_PER_GB = 1024 * 1024


class Probe(msgspec.Struct, frozen=True, kw_only=True):
    info: TargetInfo = TargetInfo()
    account: Account = msgspec.field(default_factory=Account)
    pid_scope: str = "0-0-0"
    """Digests of the machine, boot and pid namespace in which the target's pids are valid."""
    has_gzip: bool = False
    overlay_root: bool = False
    """Whether changes to the root file system are kept only in memory."""

    def warnings(self, name: str) -> list[NamedWarning]:
        """Return the warnings about the target called ``name``."""
        message = (
            f"the overlay file system will discard changes to / on {name} at the next boot: "
            "turn it off (on Raspberry Pi OS with `raspi-config`) and restart first"
        )
        warning = NamedWarning(Warn.CHANGES_NOT_KEPT, message, is_advisory=True)
        return [warning] if self.overlay_root else []


def probe_for(name: str, note_file: str) -> str:
    """Return the probe for the target called ``name``, which also sends its notes."""
    return login_names(file_prefix(name), note_file) + PROBE


def parse_probe(text: str) -> Probe:
    """Parse the probe's output. Unknown keys are ignored, and missing ones stay empty."""
    pairs = [line.split("=", 1) for line in text.split("\n") if "=" in line]
    values = dict(pairs)
    uid, boot_id = values.get("uid", ""), values.get("boot_id", "")
    # The start time of pid 1 identifies a pid namespace.
    namespace = "".join(values.get("init_stat", "").rpartition(")")[2].split()[19:20])
    scope = (values.get("machine_id") or values.get("hostname", ""), boot_id, namespace)
    probe = Probe(
        info=TargetInfo(
            family=_FAMILIES.get(values.get("kernel", ""), "unknown"),
            name=_unquoted(values.get("ID", "")),
            version=_unquoted(values.get("VERSION_ID", "")),
            arch=values.get("arch", ""),
            hostname=values.get("hostname", ""),
            package_manager=values.get("package_manager", ""),
            init=values.get("init", ""),
            runtime_kind="posix-shell",
        ),
        account=Account(
            uid=int(uid) if uid.isdigit() else -1,
            sudo=values.get("sudo") == "yes",
            boot_id=boot_id,
            mac=values.get("mac", ""),
            has_launcher="launcher" in values,
            change_notes=tuple(value for key, value in pairs if key == "change_note"),
            locks=tuple(value for key, value in pairs if key == "lock"),
            note=values.get("note", ""),
            machine_id=values.get("machine_id", ""),
            identity_note=values.get("identity_note", ""),
            own_notes=values.get("own_notes", ""),
            has_colleagues="colleague" in values,
        ),
        pid_scope="-".join(hashlib.sha256(part.encode()).hexdigest()[:6] for part in scope),
        has_gzip="gzip" in values,
        overlay_root="overlay_root" in values,
    )
    if uid == "0" and "own_notes" in values:
        from preflight.notes.shared import take_root_login

        take_root_login(probe.account, text)
    return probe


def _unquoted(value: str) -> str:
    """Return a value of ``os-release``, which is quoted as in a shell, or "" if it is damaged."""
    try:
        return next(iter(shlex.split(value)), "")
    except ValueError:
        return ""


def parse_facts(info: TargetInfo, text: str) -> dict[str, object]:
    """Build the fact tree from the output of :data:`FACTS`. Sizes are in GiB."""
    head, _, environment = text.partition("env:\n")
    numbers = {"cpus": 0, "memory_total_kb": 0, "memory_available_kb": 0}
    machine = {"sys_vendor": "", "product_name": "", "product_serial": ""}
    codename = ""
    disks: list[dict[str, object]] = []
    interfaces: dict[str, list[tuple[str, str]]] = {"address": [], "mac": []}
    for line in head.splitlines():
        key, _, value = line.partition("=")
        if key == "disk":
            with suppress(ValueError):  # df prints "-" for sizes that it cannot read
                disks.append(_parse_disk(value))
        elif key in interfaces:
            interface, _, address = value.partition(" ")
            interfaces[key].append((interface, address))
        elif key == "codename":
            codename = value
        elif key in machine:
            machine[key] = value.strip()
        elif key in numbers and value.isdigit():
            numbers[key] = int(value)
    return {
        "hostname": info.hostname,
        "os": {
            "family": info.family,
            "name": info.name,
            "version": info.version,
            "codename": codename,
            "build": 0,
            "arch": _ARCHITECTURES.get(info.arch, info.arch),
            "hostname": info.hostname,
            "package_manager": info.package_manager,
            "init": info.init,
        },
        "disks": disks,
        "memory": {
            "total_gb": _gb(numbers["memory_total_kb"]),
            "available_gb": _gb(numbers["memory_available_kb"]),
        },
        "cpus": numbers["cpus"],
        "machine": dict(zip(("vendor", "model", "serial"), machine.values(), strict=True)),
        "network": network_fact(interfaces["address"], dict(interfaces["mac"])),
        "env": _parse_environment(environment),
    }


def _parse_disk(value: str) -> dict[str, object]:
    blocks, used, free, path = value.split(" ", 3)
    return {
        "path": path,
        "total_gb": _gb(int(blocks)),
        "used_gb": _gb(int(used)),
        "free_gb": _gb(int(free)),
    }


def _gb(kb: int) -> float:
    return round(kb / _KB_PER_GB, 2)


def _parse_environment(text: str) -> dict[str, str]:
    separator = "\0" if "\0" in text else "\n"
    entries = (entry.split("=", 1) for entry in text.split(separator) if "=" in entry)
    return {entry[0]: entry[1] for entry in entries if entry[0] not in (MARK, LEADER_MARK)}
