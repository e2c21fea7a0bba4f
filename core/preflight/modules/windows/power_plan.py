"""Creates and activates a power plan.

```yaml
- name: Keep the screen on
  power_plan:
    name: Exhibit
    settings: [{subgroup: SUB_VIDEO, setting: VIDEOIDLE, ac_value: 0}]
```
"""

from __future__ import annotations

import re
import uuid
from typing import Annotated, Literal, NamedTuple

import msgspec
from msgspec import Meta

from preflight.errors import ModuleError
from preflight.events import Change
from preflight.interfaces.effects import Effects
from preflight.interfaces.module import Args
from preflight.module_support.base import Diff, changed
from preflight.module_support.builtin import Builtin
from preflight.module_support.effects import claims_on
from preflight.module_support.params import bind, invalid
from preflight.module_support.trial import Machine, Trial, ensure_trial
from preflight.modules.windows.support.scripted import BATCHABLE_ON_WINDOWS, ScriptedModule

_GUID = re.compile(r"[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}")
_BALANCED = "381b4222-f694-41f0-9685-ff5bb260df2e"
_BASES = {
    "balanced": _BALANCED,
    "high_performance": "8c5e7fda-e8bf-4a96-9a85-a6e23a8c635c",
    "power_saver": "a1841308-3541-4fab-bc81-f71556f20b4a",
}
_Index = Annotated[int, Meta(ge=0, le=2**32 - 1, description="a non-negative integer")]
_Name = Annotated[str, Meta(pattern=r"^[A-Za-z0-9_-]+$", description="a powercfg alias or a GUID")]


class _Wording(NamedTuple):
    """A setting's name in a diff, and the meanings of its values from 0 on."""

    name: str
    meanings: tuple[str, ...] = ()

    def value(self, index: int | None) -> str | None:
        if index is None:
            return None
        is_known = 0 <= index < len(self.meanings)
        return f"{index} ({self.meanings[index]})" if is_known else str(index)


# The settings that preflight/windows-power gives by GUID. Any other is shown as the task has it.
_WORDINGS = {
    "7bc4a2f9-d8fc-4469-b07b-33eb785aaca0": _Wording("unattended sleep timeout"),
    "48e6b7a6-50f5-4782-a5d4-53bb8f07e226": _Wording("USB selective suspend", ("off", "on")),
    "12bbebe6-58d6-4636-95bb-3217ef867c1a": _Wording(
        "Wi-Fi power saving", ("off", "low", "medium", "maximum")
    ),
    "7648efa3-dd9c-4e3e-b566-50f929386280": _Wording(
        "power button", ("nothing", "sleep", "hibernate", "shut down")
    ),
}


class Setting(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    subgroup: _Name
    """A GUID, or a name from `powercfg /aliases`."""
    setting: _Name
    """A GUID, or a name from `powercfg /aliases`. `powercfg /aliasesh` lists the hidden
    settings."""
    ac_value: _Index | None = None
    """The value on mains power. Times are in seconds, with 0 for never."""
    dc_value: _Index | None = None
    """The value on battery power."""


class PowerPlanParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    name: Annotated[str, Meta(min_length=1, description="a non-empty name")]
    """The plan's name. For a built-in plan, write its name in English or in the system's
    language."""
    base: Annotated[str, Meta(min_length=1)] = "balanced"
    """The plan to copy if no plan with this `name` exists yet: `balanced`, `high_performance`,
    `power_saver`, or a GUID."""
    activate: bool = True
    """Whether to make this the active plan."""
    settings: list[Setting] = []
    """The settings to change."""
    ensure: Literal["present", "absent"] = "present"
    """`absent` removes the plan."""


class SettingState(msgspec.Struct, frozen=True, kw_only=True):
    """A setting identified by GUIDs. A value is ``None`` if the plan uses the default."""

    subgroup: str
    setting: str
    ac: int | None = None
    dc: int | None = None


class PlanState(msgspec.Struct, frozen=True, kw_only=True):
    """The state of a plan. ``plan`` is its GUID, or empty if it does not exist."""

    plan: str
    active: bool
    settings: list[SettingState] = []


def bind_power_plan(args: Args) -> PowerPlanParams:
    """Validate the params, without access to a target."""
    params = bind(args, PowerPlanParams)
    base = params.base.strip().lower().replace("-", "_")
    base = _BASES.get(base, params.base.strip().strip("{}"))
    if not _GUID.fullmatch(base):
        raise invalid(f"base must be one of {', '.join(_BASES)}, or a GUID, got {params.base!r}")
    return msgspec.structs.replace(params, base=base)


def _diff(params: PowerPlanParams, state: PlanState) -> Diff:
    name, plan = params.name, state.plan
    if params.ensure == "absent":
        deactivate = [["/setactive", _BALANCED]] if state.active else []
        steps: dict[str, object] = {"commands": [*deactivate, ["/delete", plan]]}
        return Diff(changes=changed(name, "a plan" if plan else None, None), steps=steps)
    changes, commands = changed(name, "a plan" if plan else None, "a plan"), list[list[str]]()
    reworded: dict[Change, Change] = {}
    if not plan:
        plan = str(uuid.uuid4())
        commands += [["/duplicatescheme", params.base, plan], ["/changename", plan, name]]
    for desired, actual in zip(params.settings, state.settings, strict=True):
        for setting in (actual.subgroup, actual.setting):
            if not _GUID.fullmatch(setting):
                raise ModuleError(
                    f"unknown power setting {setting}: `powercfg /aliases` lists them"
                )
        values = (("ac", desired.ac_value, actual.ac), ("dc", desired.dc_value, actual.dc))
        for source, value, before in values:
            if value is not None and value != (None if before is None else before % 2**32):
                (change,) = changed(name, before, value, attribute=f"{desired.setting} {source}")
                changes.append(change)
                if wording := _WORDINGS.get(desired.setting.lower()):
                    reworded[change] = Change.of(
                        name,
                        f"{wording.name} {source}",
                        before=wording.value(before),
                        after=wording.value(value),
                    )
                setting_path = [plan, actual.subgroup, actual.setting]
                commands.append([f"/set{source}valueindex", *setting_path, str(value)])
    if params.activate and not state.active:
        changes += changed(name, "no", "yes", attribute="active")
    if params.activate or state.active:  # new values only take effect on activation
        commands.append(["/setactive", plan])
    return Diff(
        changes=[reworded.get(change, change) for change in changes],
        steps={"commands": commands},
        as_reviewed=(changes, f"the power plan {name} would be changed"),
    )


def _trial(machine: Machine) -> Trial:
    """An inactive copy of the Balanced plan."""
    plan = {"base": "balanced", "activate": False}
    change = {"settings": [{"subgroup": "SUB_VIDEO", "setting": "VIDEOIDLE", "ac_value": 4260}]}
    return ensure_trial("power_plan", {"name": machine.name}, plan, change, privileged=True)


_MODULE = ScriptedModule(
    "power_plan",
    bind=bind_power_plan,
    query=lambda params: {
        "name": params.name,
        "settings": [msgspec.structs.asdict(setting) for setting in params.settings],
    },
    state=PlanState,
    diff=_diff,
    title=lambda params: f"the power plan {params.name}",
    resource=lambda _params, _state: ("power plans",),
)


def _effects(args: Args) -> Effects:
    return Effects(claims=claims_on(args, "plan", "name"))


BUILTIN = Builtin(
    PowerPlanParams,
    _MODULE,
    BATCHABLE_ON_WINDOWS,
    bind_power_plan,
    category="system",
    effects=_effects,
    ansible={"power_plan": "{name: High performance}"},
    trial=_trial,
)
