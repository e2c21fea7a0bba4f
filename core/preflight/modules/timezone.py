"""Sets the system's time zone.

```yaml
- name: Local time
  timezone: {name: Europe/Berlin}
```

Running programs may keep the old time zone until they restart.
"""

from __future__ import annotations

import re
from typing import Annotated

import msgspec
from msgspec import Meta

from preflight.interfaces.effects import TIME_ZONE, Effects, on_path
from preflight.interfaces.module import Args, Requirements, TaskContext
from preflight.interfaces.target import ExecResult
from preflight.module_support.base import Applied, Diff, PosixModule, changed
from preflight.module_support.builtin import Builtin
from preflight.module_support.by_runtime import EVERYWHERE, ByRuntime
from preflight.module_support.effects import claims_on
from preflight.module_support.params import bind, invalid
from preflight.module_support.script_output import NEED, assign, expect, fields, flush

_IANA_NAME = re.compile(r"(?!localtime$)[A-Za-z][\w+-]*(/[\w+-]+)*", re.ASCII)
_INSPECT = """
if [ "$(head -c 4 "/usr/share/zoneinfo/$name" 2>/dev/null)" != TZif ]; then
  # Debian 13 has the older names in a package of their own, but still lists them.
  list=/usr/share/zoneinfo/tzdata.zi
  new=$(awk -v name="$name" '$1 == "L" && $3 == name { print $2 }' $list 2>/dev/null)
  if [ -n "$new" ]; then fix="write its current name $new, or install tzdata-legacy"
  elif [ -e /usr/share/zoneinfo/Europe/Berlin ]; then fix="check the spelling"
  else fix="install tzdata"; fi
  echo "it is not in /usr/share/zoneinfo: $fix" >&2
  exit 1
fi
if [ -e /etc/localtime ]; then
  link=$(readlink /etc/localtime) || link="an unnamed zone"
  echo "name=${link##*/zoneinfo/}"
fi
[ ! -f /etc/timezone ] || echo "debian_name=$(head -n 1 /etc/timezone)"
"""
# timedatectl also notifies running programs, but does nothing if it has this zone cached.
_CHANGE = """
[ ! -d /run/systemd/system ] || timedatectl set-timezone "$name"
link=$(readlink /etc/localtime)
if [ ! -e /etc/localtime ] || [ "${link##*/zoneinfo/}" != "$name" ]; then
  ln -sfn "/usr/share/zoneinfo/$name" /etc/localtime || exit 1
fi
[ ! -f /etc/timezone ] || echo "$name" >/etc/timezone || exit 1
"""


class TimezoneParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    name: Annotated[str, Meta(min_length=1, description="the name of a time zone")]
    """A zone in `/usr/share/zoneinfo`. On Windows, use an ID from `tzutil /l`, such as
    `W. Europe Standard Time`."""


class Zone(msgspec.Struct, frozen=True, kw_only=True):
    """The zones named by /etc/localtime and /etc/timezone, where these exist."""

    name: str | None = None
    debian_name: str | None = None


class TimezoneModule(PosixModule[TimezoneParams, Zone]):
    """Sets the time zone, through systemd if that is running."""

    def bind(self, args: Args) -> TimezoneParams:
        params = bind(args, TimezoneParams)
        if not _IANA_NAME.fullmatch(params.name):
            raise invalid(f"name {params.name!r} must be a time zone such as Europe/Berlin")
        return params

    def title(self, _params: TimezoneParams) -> str:
        return "the time zone"

    def inspect_script(self, params: TimezoneParams, _ctx: TaskContext) -> str:
        return NEED + assign(name=params.name) + _INSPECT

    def parse(self, params: TimezoneParams, result: ExecResult) -> Zone:
        expect(result, f"cannot use the time zone {params.name}")
        return msgspec.convert(fields(result.text), Zone)

    def diff(self, params: TimezoneParams, zone: Zone) -> Diff:
        changes = changed("time zone", zone.name, params.name)
        if zone.debian_name is not None:
            changes += changed("/etc/timezone", zone.debian_name, params.name)
        return Diff(changes=changes)

    async def change(
        self, params: TimezoneParams, _zone: Zone, _diff: Diff, ctx: TaskContext
    ) -> Applied[Zone]:
        script = NEED + assign(name=params.name) + _CHANGE + flush("/etc")
        state = await self.run_change(script, params, ctx, error="cannot set the time zone")
        return Applied(state=state, message=f"set the time zone to {params.name}")


def _effects(args: Args) -> Effects:
    touches = on_path("edits", "/etc/localtime") + on_path("edits", "/etc/timezone")
    return Effects(touches, claims=claims_on(args, TIME_ZONE, "", "name"))


BUILTIN = Builtin(
    TimezoneParams,
    ByRuntime(TimezoneModule(), "timezone"),
    Requirements(runtimes=EVERYWHERE, root=True, batchable=True),
    category="system",
    effects=_effects,
    ansible={"timezone": "{name: Europe/Berlin}"},
    param_hints={
        "timezone": "rename it to 'name', and keep its value",
    },
)
