"""``directory`` on Windows."""

from __future__ import annotations

import msgspec

from preflight.errors import ModuleError
from preflight.interfaces.effects import Touch
from preflight.interfaces.module import Args
from preflight.interfaces.resources import path_resource
from preflight.module_support.base import Diff, changed
from preflight.module_support.params import invalid, is_windows_path, reject_permissions
from preflight.module_support.windows.access import access_steps, diff_access, grants
from preflight.modules.directory import DirectoryParams, bind_directory
from preflight.modules.windows.support.scripted import ScriptedModule


class DirectoryState(msgspec.Struct, frozen=True, kw_only=True):
    """The entry at ``path``. A ``protected`` directory is never removed."""

    path: str
    kind: str
    protected: bool
    rights: dict[str, tuple[int, int]] = {}


def _bind(args: Args) -> DirectoryParams:
    params = bind_directory(args)
    reject_permissions(params)
    if params.ensure == "absent" and not is_windows_path(params.path):
        raise invalid(f"path {params.path!r} is not absolute: removal requires an absolute path")
    return params


def _diff(params: DirectoryParams, state: DirectoryState) -> Diff:
    path, absent = params.path, params.ensure == "absent"
    if state.kind == "file":
        message = "remove it with the module 'file'" if absent else "remove it first"
        raise ModuleError(f"{path} exists and is not a directory: {message}", obstacle=path)
    if absent and state.protected:
        message = f"{path} is a system directory and is never removed: specify a path inside it"
        raise ModuleError(message, obstacle=path)
    before = "a directory" if state.kind == "directory" else None
    changes = changed(path, before, None if absent else "a directory")
    if not absent:
        changes += diff_access(path, params.access, state.rights, only=params.only_access)
    steps: dict[str, object] = {"path": state.path, "absent": absent}
    steps |= access_steps(params.access, state.rights, only=params.only_access)
    if before is None and not (absent or params.access):
        footprint = Touch("writes", path_resource(state.path, windows=True))
        return Diff(changes=changes, steps=steps, reusable=True, footprint=footprint)
    return Diff(changes=changes, steps=steps, removes=[path] if absent else [])


MODULE = ScriptedModule(
    "directory",
    bind=_bind,
    query=lambda params: {
        "path": params.path,
        "grants": grants(params.access),
        "only": params.only_access,
    },
    state=DirectoryState,
    diff=_diff,
    title=lambda params: params.path,
    resource=lambda _, state: path_resource(state.path, windows=True),
)
