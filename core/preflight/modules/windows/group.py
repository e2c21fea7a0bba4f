"""``group`` on Windows."""

from __future__ import annotations

import msgspec

from preflight.errors import ModuleError
from preflight.interfaces.module import Args
from preflight.module_support.base import Diff, changed
from preflight.module_support.params import bind, unsupported_on_windows
from preflight.module_support.windows.accounts import group_identity
from preflight.modules.group import GroupParams
from preflight.modules.windows.support.scripted import ScriptedModule


class Group(msgspec.Struct, frozen=True, kw_only=True):
    """A local group. ``sid`` is empty if it does not exist."""

    sid: str


def _bind(args: Args) -> GroupParams:
    params = bind(args, GroupParams)
    if params.gid is not None or params.system:
        raise unsupported_on_windows("system" if params.system else "gid")
    return params


def _diff(params: GroupParams, group: Group) -> Diff:
    name, absent = params.name, params.ensure == "absent"
    changes = changed(name, "a group" if group.sid else None, None if absent else "a group")
    if changes and (group.sid or group_identity(name)).startswith("S-1-5-32-"):
        message = f"{name} is a built-in group, which cannot be created or removed"
        raise ModuleError(message, obstacle=name)
    return Diff(changes=changes, steps={"name": name, "sid": group.sid, "absent": absent})


MODULE = ScriptedModule(
    "group",
    bind=_bind,
    query=lambda params: {"identity": group_identity(params.name)},
    state=Group,
    diff=_diff,
    title=lambda params: f"the group {params.name}",
    resource=lambda params, _: ("group", params.name),
)
