"""Enables an optional feature with its dependencies, or disables it.

```yaml
- name: Media playback
  windows_feature: {name: MediaPlayback}
```
"""

from __future__ import annotations

from typing import Annotated, Literal

import msgspec
from msgspec import Meta

from preflight.errors import ModuleError, Reason, TargetError
from preflight.interfaces.effects import Effects
from preflight.interfaces.module import Args, TaskContext
from preflight.module_support.base import Applied, Diff, changed
from preflight.module_support.builtin import Builtin
from preflight.module_support.effects import claims_on
from preflight.module_support.elevation import (
    ALWAYS,
)
from preflight.module_support.params import bind
from preflight.modules.windows.support.programs import run_as_system
from preflight.modules.windows.support.scripted import ON_WINDOWS, ScriptedModule

# A pending change counts as done, since only the restart is missing.
_ENABLED = ("Enabled", "EnablePending")
_DISABLED = ("Disabled", "DisablePending", "DisabledWithPayloadRemoved", "Superseded")
_RESTART = 3010


class WindowsFeatureParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    name: Annotated[
        str, Meta(pattern=r"^[A-Za-z0-9._-]+$", description="a name such as TelnetClient")
    ]
    """The feature, as `Get-WindowsOptionalFeature -Online` lists it."""
    ensure: Literal["present", "absent"] = "present"
    """`absent` disables the feature."""


class FeatureState(msgspec.Struct, frozen=True, kw_only=True):
    """The feature's DISM state, or an empty string if the feature does not exist."""

    state: str


def _diff(params: WindowsFeatureParams, feature: FeatureState) -> Diff:
    name, absent = params.name, params.ensure == "absent"
    if not feature.state:
        message = "`Get-WindowsOptionalFeature -Online` lists the available ones"
        raise ModuleError(f"feature {name} not found: {message}")
    steps = {"name": name, "absent": absent}
    if feature.state in (_DISABLED if absent else _ENABLED):
        return Diff()
    after = "Disabled" if absent else "Enabled"
    return Diff(changes=changed(name, feature.state, after), steps=steps)


class WindowsFeatureModule(ScriptedModule[WindowsFeatureParams, FeatureState]):
    """Retries as SYSTEM, because DISM cannot follow symbolic links in a remote session."""

    async def change(
        self, params: WindowsFeatureParams, state: FeatureState, diff: Diff, ctx: TaskContext
    ) -> Applied[FeatureState]:
        try:
            return await super().change(params, state, diff, ctx)
        except TargetError as exc:
            if exc.reason is not Reason.TARGET_ERROR:
                raise
            verb = "Disable-Feature" if params.ensure == "absent" else "Enable-Feature /All"
            line = f"/Online /{verb} /FeatureName:{params.name} /NoRestart /Quiet"
            code = await run_as_system(r"%SystemRoot%\System32\dism.exe", line, ctx)
            if code not in (0, _RESTART):
                message = f"{exc.message}; a retry with DISM as SYSTEM ended with exit code {code}"
                raise TargetError(message) from exc
            return Applied(needs_reboot=code == _RESTART)


_MODULE = WindowsFeatureModule(
    "windows_feature",
    bind=lambda args: bind(args, WindowsFeatureParams),
    query=msgspec.structs.asdict,
    state=FeatureState,
    diff=_diff,
    title=lambda params: f"the feature {params.name}",
    resource=lambda _params, _state: ("packages",),
)


def _effects(args: Args) -> Effects:
    return Effects(reach="installation", claims=claims_on(args, "feature", "name"))


BUILTIN = Builtin(
    WindowsFeatureParams,
    _MODULE,
    ON_WINDOWS,
    category="software",
    effects=_effects,
    elevation=ALWAYS,
    ansible={"optional_feature": "{name: TelnetClient}"},
)
