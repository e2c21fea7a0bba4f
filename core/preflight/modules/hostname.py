"""Sets the target's hostname (computer name).

```yaml
- name: Use the name from the inventory
  hostname: {name: "{{ target.name }}"}
```

## Change the hostname on Linux

The new name takes effect immediately, and is saved in `/etc/hostname`. If the new name is missing
from `/etc/hosts`, the task adds or updates the line for `127.0.1.1`. Aliases on that line are kept.

Raspberry Pi OS and Ubuntu Server have cloud-init, which can restore the old name at each boot. To
prevent that, the task writes `/etc/cloud/cloud.cfg.d/99-preflight-hostname.cfg`. The
keys `preserve_hostname: false` and `fqdn` in cloud-init's user-data override that file, so remove
them.

## Rename a Windows PC

The new name takes effect after a [reboot](reboot.md). To rename a PC in a domain, let preflight log
in with an account that may rename computers in that domain. The task has no params for other
credentials.
"""

from __future__ import annotations

from typing import Annotated

import msgspec
from msgspec import Meta

from preflight.interfaces.effects import Effects
from preflight.interfaces.module import Args, Requirements, TaskContext
from preflight.interfaces.resources import Resource, path_resource
from preflight.interfaces.target import ExecResult
from preflight.module_support.base import Applied, Diff, PosixModule, changed
from preflight.module_support.builtin import Builtin
from preflight.module_support.by_runtime import EVERYWHERE, ByRuntime
from preflight.module_support.effects import claims_on
from preflight.module_support.elevation import ALWAYS
from preflight.module_support.params import bind
from preflight.module_support.script_output import NEED, assign, expect, fields, flush
from preflight.modules.file_writes.scripts import REPLACE_FILE

_LABEL = r"[A-Za-z0-9]([A-Za-z0-9-]{0,61}[A-Za-z0-9])?"
_HostName = Annotated[
    str,
    Meta(
        pattern=rf"^(?![0-9.]+$){_LABEL}(\.{_LABEL})*(?!\n)$",
        max_length=64,
        description="a host name of up to 64 letters, digits, hyphens and dots",
    ),
]
_CLOUD_INIT = "/etc/cloud/cloud.cfg.d/99-preflight-hostname.cfg"
_INSPECT = r"""
need awk
[ "$(uname -s)" = Linux ] || { echo "only Linux and Windows are supported" >&2; exit 1; }
echo "running=$(uname -n)"
[ ! -d "${cloud_init%/*}" ] ||
  echo "cloud_init=$(sed -n 's/^fqdn: "\(.*\)"$/\1/p' "$cloud_init" 2>/dev/null)"
[ ! -e /etc/hostname ] || awk 'NF && !/^#/ { print "saved=" $1; exit }' /etc/hostname || exit 1
[ ! -e /etc/hosts ] || awk -v name="$name" '
  $1 == "127.0.1.1" && !seen++ { print "hosts_line=" $0; next }
  { sub(/[#\r].*/, ""); for (i = 2; i <= NF; i++) if ($i == name) print "other_address=" $1 }
' /etc/hosts
"""
_CHANGE = r"""
rewrite() { file=$1; shift; replace_file "$file" "" "$@" || exit; }
# With manage_etc_hosts, cloud-init rewrites /etc/hosts anyway, and lists the fqdn there.
[ ! -d "${cloud_init%/*}" ] ||
  rewrite "$cloud_init" printf 'preserve_hostname: true\nfqdn: "%s"\n' "$name"
export hosts_line
[ -z "$hosts_line" ] || [ -e /etc/hosts ] || rewrite /etc/hosts true
[ -z "$hosts_line" ] || rewrite /etc/hosts awk '
  $1 == "127.0.1.1" && !seen++ { $0 = ENVIRON["hosts_line"] }
  { print }
  END { if (!seen) print ENVIRON["hosts_line"] }
' /etc/hosts
[ ! -d /run/systemd/system ] || hostnamectl --static --transient set-hostname "$name"
grep -qsxF "$name" /etc/hostname || rewrite /etc/hostname echo "$name"
[ "$(uname -n)" = "$name" ] || hostname "$name" || exit 1
"""


class HostnameParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    name: _HostName
    """Up to 64 letters, digits, hyphens and dots. Windows allows only 15 characters, and no
    dots."""


class HostNames(msgspec.Struct, frozen=True, kw_only=True):
    """The machine's name in the kernel, in /etc/hostname and in /etc/hosts."""

    running: str
    saved: str = ""
    hosts_line: str = ""  # the first line for 127.0.1.1
    other_address: str = ""  # set if another line lists the requested name
    cloud_init: str | None = None  # the name that cloud-init was told to keep, if it is installed


class HostnameModule(PosixModule[HostnameParams, HostNames]):
    """Sets the host name, through systemd if that is running."""

    def bind(self, args: Args) -> HostnameParams:
        return bind(args, HostnameParams)

    def title(self, _params: HostnameParams) -> str:
        return "the host name"

    def resources(self, _params: HostnameParams, _names: HostNames) -> list[Resource]:
        """Lock the files, which other tasks may edit too."""
        return [path_resource("/etc/hostname"), path_resource("/etc/hosts")]

    def inspect_script(self, params: HostnameParams, _ctx: TaskContext) -> str:
        return NEED + assign(name=params.name, cloud_init=_CLOUD_INIT) + _INSPECT

    def parse(self, _params: HostnameParams, result: ExecResult) -> HostNames:
        expect(result, "cannot inspect the host name")
        return msgspec.convert(fields(result.text), HostNames)

    def diff(self, params: HostnameParams, names: HostNames) -> Diff:
        changes = changed("host name", names.running, params.name)
        changes += changed("/etc/hostname", names.saved or None, params.name)
        if line := _new_hosts_line(params.name, names):
            changes += changed("/etc/hosts", names.hosts_line or None, line)
        if names.cloud_init is not None:
            changes += changed(_CLOUD_INIT, names.cloud_init or None, params.name)
        return Diff(changes=changes)

    async def change(
        self, params: HostnameParams, names: HostNames, _diff: Diff, ctx: TaskContext
    ) -> Applied[HostNames]:
        """Edit /etc/hosts first, so that a retry still knows which name to remove from it."""
        line = _new_hosts_line(params.name, names)
        variables = assign(name=params.name, hosts_line=line, cloud_init=_CLOUD_INIT)
        script = NEED + variables + REPLACE_FILE + _CHANGE + flush("/etc")
        state = await self.run_change(script, params, ctx, error="cannot set the host name")
        return Applied(state=state, message=f"set the host name to {params.name}")


def _new_hosts_line(name: str, names: HostNames) -> str:
    """Return the new line for 127.0.1.1 with its aliases kept, or "" if no edit is needed."""
    entry, marker, comment = names.hosts_line.partition("#")
    listed = entry.split()[1:]
    if name in listed or names.other_address:
        return ""
    short = name.partition(".")[0]
    old = {previous.partition(".")[0] for previous in (names.running, names.saved)} - {"localhost"}
    aliases: list[str] = []
    for alias in listed:
        host, dot, domain = alias.partition(".")
        aliases.append(short + dot + domain if host in old else alias)
    # The first name on the line is the one that "hostname --fqdn" reports.
    qualified = [alias for alias in (name, *aliases) if alias.startswith(f"{short}.")]
    entry = " ".join(dict.fromkeys([*qualified, short, *aliases]))
    return f"127.0.1.1\t{entry} {marker}{comment}".rstrip()


def _effects(args: Args) -> Effects:
    return Effects(claims=claims_on(args, "the machine", "", "name"))


BUILTIN = Builtin(
    HostnameParams,
    ByRuntime(HostnameModule(), "hostname"),
    Requirements(runtimes=EVERYWHERE, root=True, batchable=True),
    category="system",
    effects=_effects,
    elevation=ALWAYS,
    ansible={"hostname": "{name: foyer}"},
)
