r"""Creates a shortcut, such as one on the desktop.

```yaml
- name: Player on the desktop
  shortcut:
    destination: '%PUBLIC%\Desktop\Player.lnk'
    target: C:\Exhibit\player.exe
```

Variables such as `%PUBLIC%` are expanded on the target. An existing shortcut keeps the properties
that you leave out.
"""

from __future__ import annotations

import ntpath
import re
from typing import Annotated, Literal

import msgspec
from msgspec import Meta

from preflight.interfaces.effects import Effects, on_path
from preflight.interfaces.module import Args
from preflight.interfaces.resources import path_resource
from preflight.module_support.base import Diff, changed
from preflight.module_support.builtin import Builtin
from preflight.module_support.effects import claims_on
from preflight.module_support.elevation import (
    in_protected_folder,
)
from preflight.module_support.params import bind, invalid
from preflight.module_support.trial import HARMLESS_PROGRAM, Machine, Trial, ensure_trial
from preflight.modules.windows.support.scripted import BATCHABLE_ON_WINDOWS, ScriptedModule


class ShortcutParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    destination: Annotated[
        str,
        Meta(
            pattern=r"(?i)^[^\x00]*[\\/][^\x00]*\.lnk$",
            description="a full path that ends in .lnk",
        ),
    ]
    """The `.lnk` file. A missing folder is created."""
    target: str = ""
    """The program or file to open."""
    args: str | None = None
    """Arguments for the program. An empty string removes the arguments."""
    icon: str = ""
    """The file that contains the icon, optionally followed by `,` and an icon index."""
    working_dir: str = ""
    """The working directory."""
    ensure: Literal["present", "absent"] = "present"
    """`absent` removes the shortcut."""


class Link(msgspec.Struct, frozen=True, kw_only=True):
    target: str
    args: str | None
    icon: str
    working_dir: str


class ShortcutState(msgspec.Struct, frozen=True, kw_only=True):
    """The existing shortcut, and the desired one with its variables expanded."""

    path: str
    actual: Link | None
    desired: Link


def bind_shortcut(args: Args) -> ShortcutParams:
    """Validate the params, without access to a target."""
    params = bind(args, ShortcutParams)
    if params.ensure == "present" and not params.target:
        raise invalid("target is missing")
    return params


def _diff(params: ShortcutParams, state: ShortcutState) -> Diff:
    path, actual, desired = state.path, state.actual, state.desired
    if params.ensure == "absent":
        changes = changed(path, "a shortcut" if actual else None, None)
        return Diff(changes=changes, steps={"path": path, "absent": True})
    steps = {"path": path, "absent": False, **msgspec.structs.asdict(desired)}
    if actual is None:
        return Diff(changes=changed(path, None, f"leads to {desired.target}"), steps=steps)
    changes = (
        [] if desired.args is None else changed(path, actual.args, desired.args, attribute="args")
    )
    for field in ("target", "icon", "working_dir"):
        before, after = getattr(actual, field), getattr(desired, field)
        if after and not _same_path(before, after):
            changes += changed(path, before, after, attribute=field)
    return Diff(changes=changes, steps=steps)


def _same_path(actual: str, desired: str) -> bool:
    """Compare paths. Windows normalises them, adds an icon index, and resolves a bare name."""
    actual, desired = (
        ntpath.normpath(re.sub(r",\s*", ",", path).removesuffix(",0").strip('"')).lower()
        for path in (actual, desired)
    )
    return actual == desired or ntpath.basename(actual) in (desired, f"{desired}.exe")


def _trial(machine: Machine) -> Trial:
    """A shortcut in the temporary folder."""
    shortcut = {"destination": machine.path("shortcut.lnk")}
    return ensure_trial("shortcut", shortcut, {"target": HARMLESS_PROGRAM}, {"args": "/user"})


_MODULE = ScriptedModule(
    "shortcut",
    bind=bind_shortcut,
    query=msgspec.structs.asdict,
    state=ShortcutState,
    diff=_diff,
    title=lambda params: params.destination,
    resource=lambda _, state: path_resource(state.path, windows=True),
    is_free_text=lambda _, change: change.attribute == "args",
)


def _effects(args: Args) -> Effects:
    claims = claims_on(args, "shortcut", "destination", "target args icon working_dir")
    path = args.get("destination")
    removed = path if args.get("ensure") == "absent" else None
    return Effects(on_path("edits", path), claims=claims, may_delete_in=removed)


BUILTIN = Builtin(
    ShortcutParams,
    _MODULE,
    BATCHABLE_ON_WINDOWS,
    bind_shortcut,
    category="files",
    effects=_effects,
    elevation=in_protected_folder("destination"),
    ansible={"shortcut": r"{destination: 'C:\Exhibit\Player.lnk', target: 'C:\player.exe'}"},
    trial=_trial,
    param_hints={
        "src": "write `target: player.exe`",
        "directory": "write `working_dir: C:/Exhibit`",
        "description": "remove it: it cannot be set",
    },
)
