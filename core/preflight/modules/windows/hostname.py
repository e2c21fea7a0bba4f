"""``hostname`` on Windows."""

from __future__ import annotations

import msgspec

from preflight.interfaces.module import Args
from preflight.module_support.base import REBOOT_NOTE, Diff, changed
from preflight.module_support.params import bind, invalid
from preflight.modules.hostname import HostnameParams
from preflight.modules.windows.support.scripted import ScriptedModule

_MAX_NETBIOS_CHARS = 15


class ComputerNames(msgspec.Struct, frozen=True, kw_only=True):
    """The computer's name now, and after the next restart."""

    running: str
    saved: str


def _bind(args: Args) -> HostnameParams:
    params = bind(args, HostnameParams)
    if "." in params.name or len(params.name) > _MAX_NETBIOS_CHARS:
        limits = f"at most {_MAX_NETBIOS_CHARS} characters and no dot"
        raise invalid(f"name {params.name!r} must have {limits} on Windows")
    return params


def _diff(params: HostnameParams, names: ComputerNames) -> Diff:
    name = params.name
    if names.saved.upper() != name.upper():
        return Diff(changes=changed("host name", names.saved, name), steps={"name": name})
    if names.running.upper() != name.upper():
        return Diff(message=f"the host name is set to {name}; {REBOOT_NOTE}", needs_reboot=True)
    return Diff()


MODULE = ScriptedModule(
    "hostname",
    bind=_bind,
    query=lambda _: {},
    state=ComputerNames,
    diff=_diff,
    title=lambda _: "the host name",
    resource=lambda _params, _names: ("hostname",),
)
