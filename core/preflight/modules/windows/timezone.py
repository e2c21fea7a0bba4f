"""``timezone`` on Windows."""

from __future__ import annotations

import msgspec

from preflight.errors import ModuleError
from preflight.interfaces.module import Args
from preflight.module_support.base import Diff, changed
from preflight.module_support.params import bind, invalid
from preflight.modules.timezone import TimezoneParams
from preflight.modules.windows.support.scripted import ScriptedModule


class Zones(msgspec.Struct, frozen=True, kw_only=True):
    """The IDs of the current zone and of the requested one, which is empty if it is unknown."""

    current: str
    requested: str


def _unknown_zone(name: str) -> ModuleError:
    hint = "use an ID from `tzutil /l`, such as W. Europe Standard Time"
    return invalid(f"Windows has no time zone {name!r}: {hint}")


def _bind(args: Args) -> TimezoneParams:
    params = bind(args, TimezoneParams)
    if "/" in params.name:  # a name for Linux
        raise _unknown_zone(params.name)
    return params


def _diff(params: TimezoneParams, zones: Zones) -> Diff:
    if not zones.requested:
        raise _unknown_zone(params.name)
    changes = changed("time zone", zones.current, zones.requested)
    return Diff(changes=changes, steps={"id": zones.requested})


MODULE = ScriptedModule(
    "timezone",
    bind=_bind,
    query=lambda params: {"id": params.name},
    state=Zones,
    diff=_diff,
    title=lambda _: "the time zone",
    resource=lambda _params, _zones: ("timezone",),
)
