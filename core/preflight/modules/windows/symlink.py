"""``symlink`` on Windows."""

from __future__ import annotations

import msgspec

from preflight.errors import ModuleError
from preflight.interfaces.module import Args
from preflight.interfaces.resources import path_resource
from preflight.module_support.base import Diff
from preflight.module_support.params import bind, reject_permissions
from preflight.modules.symlink import SymlinkParams, diff_link
from preflight.modules.windows.support.scripted import ScriptedModule


class _Link(msgspec.Struct, frozen=True, kw_only=True):
    """The entry at ``path``, and the ``desired`` destination in the form that a link stores."""

    path: str
    kind: str
    to: str
    desired: str
    desired_kind: str


def _bind(args: Args) -> SymlinkParams:
    params = bind(args, SymlinkParams)
    reject_permissions(params)
    return params


def _diff(params: SymlinkParams, link: _Link) -> Diff:
    changes, present = diff_link(params, link.kind, link.to), params.ensure == "present"
    if changes and present and link.desired_kind == "missing":
        reason = "Windows must know whether it is a file or a folder"
        raise ModuleError(f"{params.to} does not exist, and {reason}: create it first")
    to = link.desired if present else ""
    return Diff(
        changes=changes,
        removes=[params.path] if link.kind == "file" else [],
        steps={
            "path": link.path,
            "to": to,
            "folder": link.desired_kind == "directory",
            "replace": link.kind != "missing",
        },
    )


MODULE = ScriptedModule(
    "symlink",
    bind=_bind,
    query=lambda params: {"path": params.path, "to": params.to or ""},
    state=_Link,
    diff=_diff,
    title=lambda params: params.path,
    resource=lambda _params, link: path_resource(link.path, windows=True),
)
