r"""Sets and removes keys and values in the Windows registry.

```yaml
- name: Start full screen
  registry:
    path: HKLM:\SOFTWARE\Exhibit
    values:
      Fullscreen: 1
- name: No screen saver for the kiosk account
  registry:
    user: kiosk
    path: HKCU:\Control Panel\Desktop
    values: {ScreenSaveActive: "0"}
```

Values that you leave out stay as they are. Keys that Windows itself needs, such as
`HKLM:\SOFTWARE\Microsoft`, are never removed as a whole.

A diff hides the data of a value whose name suggests a password, such as `DefaultPassword`. The old
data of [other strings](../secrets.md#when-a-diff-is-hidden-to-protect-secrets) may be hidden too.

## Registry values to which Windows denies access

Windows denies some changes even to an administrator, and the task then fails. If you can do without
a value, set `if_denied: warn`. The task then sets the other values, and gives the warning
[`setting_denied`](../warnings.md#setting_denied).

## Edit the registry of an account that is logged out

If the account in `user` is logged out, the task loads that account's registry file (its hive) and
unloads it afterwards, even in a dry run. If the user logs in while the file is loaded, Windows
gives the user a temporary profile.

If a run is killed, the file may stay loaded. To unload the file, run the playbook again or restart
the target.
"""

from __future__ import annotations

import base64
import re
from collections.abc import Sequence
from typing import Annotated, Literal, cast

import msgspec
from msgspec import Meta

from preflight.errors import ModuleError
from preflight.events import Change
from preflight.events.masking.names import HIDDEN_IN_REGISTRY_DIFF
from preflight.interfaces.effects import Effects, Touch
from preflight.interfaces.module import Args, CheckResult, TaskContext
from preflight.interfaces.resources import Resource
from preflight.module_support.base import Applied, Diff, changed
from preflight.module_support.builtin import Builtin
from preflight.module_support.effects import claims_on_each
from preflight.module_support.elevation import (
    Elevation,
)
from preflight.module_support.params import Scalar, bind, invalid
from preflight.module_support.trial import Machine, Trial, ensure_trial
from preflight.modules.windows.support.denials import DenialNotes
from preflight.modules.windows.support.registry_data import (
    KINDS,
    Kind,
    ValueData,
    parse_data,
    parse_number,
)
from preflight.modules.windows.support.scripted import BATCHABLE_ON_WINDOWS, ScriptedModule
from preflight.parsing.nested import as_dict
from preflight.project.playbook.model import is_builtin_action
from preflight.warnings import NamedWarning, Warn

# bind_registry turns the params into a DesiredKey. diff compares that with the output of
# registry-check.ps1, and its steps are the params of registry-apply.ps1. Other modules that store
# their settings in the registry reuse query and diff. _RegistryModule adds the handling of changes
# that Windows denies; support/denials.py keeps the record of those.

_HIVES = {
    "HKLM": "HKEY_LOCAL_MACHINE",
    "HKCU": "HKEY_CURRENT_USER",
    "HKCR": "HKEY_CLASSES_ROOT",
    "HKU": "HKEY_USERS",
    "HKCC": "HKEY_CURRENT_CONFIG",
}
_LONG_NAMES = {name: name for name in _HIVES.values()}
# Keys that Windows depends on, which are never removed.
_PROTECTED = re.compile(
    r"(software|system|sam|security|hardware)(\\(wow6432node|microsoft|classes|policies|clients"
    r"|microsoft\\windows( nt)?(\\currentversion)?|currentcontrolset(\\(control|services|enum))?))?"
)
_USER_HIVE = re.compile(r"(?i)\s*(registry::)?(HKCU|HKEY_CURRENT_USER)\b")
_POLICY_KEY = re.compile(r"(?i)\\Software(\\Microsoft\\Windows\\CurrentVersion)?\\Policies(\\|$)")
_TASKBAR_KEY = r"\Explorer\StuckRects3"
_VISIBLE_TASKBAR = {8: 2}
_TEXT_KINDS = ("String", "ExpandString", "MultiString", "Binary")

RegistryPath = Annotated[
    str,
    Meta(
        pattern=r"(?i)^\s*(registry::)?(HKLM|HKCU|HKCR|HKU|HKCC|HKEY_[A-Z_]+):?(\\|\s*$)",
        description=r"a registry path such as HKLM:\SOFTWARE\Exhibit",
    ),
]
_TypeName = Annotated[
    str, Meta(pattern=f"(?i)^({'|'.join(KINDS)})$", description="a type such as string or dword")
]


_Hex = Annotated[
    str, Meta(pattern=r"^(0[xX][0-9A-Fa-f]+|[0-9]+)$", description="a number such as 0x1F")
]


class Patch(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    offset: Annotated[int, Meta(ge=0, description="a non-negative offset")] | _Hex
    """The position of the byte, from 0."""
    data: Annotated[int, Meta(ge=0, le=255, description="a byte, 0 to 255")] | _Hex
    """The new value of the byte."""


class Value(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    name: str
    """The value's name. `(Default)` is the value without a name."""
    type: _TypeName | None = None
    """`string`, `expand_string`, `dword`, `qword`, `binary`, `multi_string`, or a name such as
    `REG_SZ`. By default, the type follows from `data`. For a hexadecimal number such as `0x1F`, you
    must give the type."""
    data: object = None
    """A string, an integer, `true`, `false` or a list. Binary data is a list of bytes."""
    patch: list[Patch] = []
    """Single bytes to change in an existing binary value, instead of `data`."""
    ensure: Literal["present", "absent"] = "present"
    """`absent` removes the value."""


class RegistryParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    path: RegistryPath
    """The key. It starts with `HKLM`, `HKCU`, `HKCR`, `HKU`, `HKCC` or their long names. The colon
    is optional."""
    user: str | None = None
    """The account that `HKCU` refers to."""
    values: list[Value] | dict[str, Scalar | list[Scalar]] = []
    """A map from names to data, or a list with the fields below."""
    ensure: Literal["present", "absent", "unset"] = "present"
    """`absent` removes the key with its values and subkeys. `unset` undoes `present`: it removes
    each value in `values` that still has the data that you give, and keeps any value that has
    different data."""
    if_denied: Literal["fail", "warn"] = "fail"
    """What to do if Windows denies a change."""


class DesiredValue(msgspec.Struct, frozen=True, kw_only=True):
    """A value's new data, or bytes to patch by offset. With neither, the value is removed."""

    name: str
    data: ValueData | None = None
    patch: dict[int, int] = {}


class DesiredKey(msgspec.Struct, frozen=True, kw_only=True):
    """The desired key. If ``environment_scope`` is set, a change is broadcast to programs.

    With ``unset``, those ``values`` that the key has are removed.
    """

    path: str
    hive: str
    key: str
    user: str = ""
    absent: bool = False
    unset: bool = False
    may_be_denied: bool = False
    values: list[DesiredValue] = []
    environment_scope: str = ""


class ValueState(msgspec.Struct, frozen=True, kw_only=True):
    """An existing value. Binary data is in base64."""

    name: str
    kind: Kind
    data: str | int | list[str] | None = None


class KeyState(msgspec.Struct, frozen=True, kw_only=True):
    """The state of a key, with those of the requested values that exist.

    ``denials`` has the target's notes of denied changes. ``left_out`` has the paths of the changes
    that are not to be made, because they are denied.
    """

    exists: bool
    values: list[ValueState] = []
    denials: list[str] = []
    left_out: frozenset[str] = frozenset()


def bind_registry(args: Args) -> DesiredKey:
    """Validate the params, without access to a target."""
    params = bind(args, RegistryParams)
    path = re.sub(r"(?i)^registry::", "", params.path.strip())
    hive_name, _, key = path.partition("\\")
    hive = {**_HIVES, **_LONG_NAMES}.get(hive_name.rstrip(":").upper())
    key = re.sub(r"\\+", r"\\", key).strip("\\")
    if hive is None:
        raise invalid(f"path {params.path!r}: unknown hive {hive_name}")
    if not key:
        raise invalid(f"path {params.path!r} is a hive: specify a key in it")
    user = (params.user or "").strip()
    if user and hive != _HIVES["HKCU"]:
        raise invalid("user requires a path in HKCU")
    absent = params.ensure == "absent"
    if absent and _PROTECTED.fullmatch(key.lower()):
        raise invalid(
            f"path {params.path!r} is a system key and is never removed: specify a subkey"
        )
    values = [] if absent else [_bind_value(value) for value in _as_list(params.values)]
    unset = params.ensure == "unset"
    if unset and (not values or any(value.data is None for value in values)):
        raise invalid("ensure: unset requires values, each with the data to remove")
    return DesiredKey(
        path=path,
        hive=hive,
        key=key,
        user=user,
        absent=absent,
        unset=unset,
        may_be_denied=params.if_denied == "warn",
        values=values,
    )


def _as_list(values: list[Value] | dict[str, Scalar | list[Scalar]]) -> list[Value]:
    if isinstance(values, dict):
        return [Value(name=name, data=data) for name, data in values.items()]
    return values


def _bind_value(value: Value) -> DesiredValue:
    name = "" if value.name.lower() == "(default)" else value.name
    if value.ensure == "absent":
        return DesiredValue(name=name)
    if value.patch:
        if value.data is not None or KINDS.get((value.type or "binary").lower()) != "Binary":
            raise invalid(f"{value.name}: patch requires type binary and no data")
    elif value.data is None:
        raise invalid(f"{value.name}: data is missing")
    try:
        if value.patch:
            octets = {
                parse_number(byte.offset, 32): parse_number(byte.data, 8) for byte in value.patch
            }
            return DesiredValue(name=name, patch=octets)
        return DesiredValue(name=name, data=parse_data(value.data, value.type))
    except ValueError as exc:
        raise invalid(f"{value.name}: {exc}") from exc


def query(desired: DesiredKey) -> dict[str, object]:
    """Return the params of the check script."""
    names = [value.name for value in desired.values]
    params = {"hive": desired.hive, "key": desired.key, "user": desired.user, "names": names}
    return {**params, "denials": _notes(desired).location if desired.may_be_denied else None}


def _notes(desired: DesiredKey) -> DenialNotes:
    return DenialNotes(desired.hive, desired.user)


def key_resource(desired: DesiredKey, _state: KeyState) -> Resource:
    """Return the key's resource. User hives count as one, because HKCU is an alias for any."""
    hive, path = desired.hive, desired.key.split("\\")
    if hive == _HIVES["HKU"]:
        hive, path = _HIVES["HKCU"], path[1:]
    return ("registry", hive, *path)


def diff(desired: DesiredKey, state: KeyState, title: str = "") -> Diff:
    """Compare value by value. ``title`` is the module's, if that is not the key's path."""
    steps: dict[str, object] = {"hive": desired.hive, "key": desired.key, "user": desired.user}
    steps["path"] = desired.path
    steps["environment_scope"] = desired.environment_scope
    steps["may_be_denied"] = desired.may_be_denied
    if desired.path in state.left_out:
        return Diff()
    if desired.absent:
        changes = changed(desired.path, "a key" if state.exists else None, None)
        return Diff(changes=changes, steps={**steps, "absent": True})
    existing = {
        value.name.lower(): ValueData.from_target(value.kind, value.data) for value in state.values
    }
    remove: list[str] = []
    write: list[dict[str, object]] = []
    creates_empty_key = not state.exists and not desired.values  # otherwise the values imply it
    changes = changed(desired.path, None, "a key") if creates_empty_key else []
    reviewed = changes.copy()
    for value in desired.values:
        actual = existing.get(value.name.lower())
        data = _patched(value, actual) if value.patch else value.data
        if desired.unset:  # remove the value if it has the task's data, and otherwise keep it
            data = None if actual == data else actual
        change = _change(desired, value, actual, data)
        if actual == data or change.path in state.left_out:
            continue
        changes.append(change)
        if HIDDEN_IN_REGISTRY_DIFF.search(value.name):
            reviewed.append(_without_data(change))
        else:
            reviewed.append(change)
        if data is None:
            remove.append(value.name)
        else:
            write.append({"name": value.name, **data.to_target()})
    return Diff(
        changes=changes,
        steps={**steps, "absent": False, "remove": remove, "write": write},
        as_reviewed=(reviewed, f"{title or desired.path} would be changed"),
    )


def _change(
    key: DesiredKey, desired: DesiredValue, actual: ValueData | None, data: ValueData | None
) -> Change:
    """Describe a change. Passwords are hidden, because masking does not know the old one.

    A value of a number type is no password, whatever its name.
    """
    before, after = (None if value is None else str(value) for value in (actual, data))
    change = Change(path=f"{key.path} [{desired.name or '(Default)'}]", before=before, after=after)
    if not HIDDEN_IN_REGISTRY_DIFF.search(desired.name):
        is_text = actual is not None and actual.kind in _TEXT_KINDS
        return msgspec.structs.replace(change, before_kind="registry_text") if is_text else change
    hidden = _without_data(change)
    return Change(
        path=change.path,
        before=before if actual and actual.is_number else hidden.before,
        after=after if data and data.is_number else hidden.after,
    )


def _without_data(change: Change) -> Change:
    before, after = change.before and "another one", change.after and "the given one"
    return Change(path=change.path, before=before, after=after)


class _NothingToPatchError(ModuleError):
    """The value to patch does not exist."""


def _patched(desired: DesiredValue, actual: ValueData | None) -> ValueData:
    """Return an existing binary value with the task's bytes changed."""
    if actual is None:
        raise _NothingToPatchError(f"{desired.name} cannot be patched: it does not exist")
    if actual.kind != "Binary":
        raise ModuleError(f"{desired.name} cannot be patched: it is not a binary value")
    data = bytearray(base64.b64decode(cast("str", actual.data)))
    for offset, octet in desired.patch.items():
        if offset >= len(data):
            message = f"it has {len(data)} bytes, so offset {offset} is out of range"
            raise ModuleError(f"{desired.name} cannot be patched: {message}")
        data[offset] = octet
    return ValueData(kind="Binary", data=base64.b64encode(data).decode())


def _needs_elevation(args: Args) -> bool:
    key = str(args.get("path"))
    return bool(args.get("user") or not _USER_HIVE.match(key) or _POLICY_KEY.search(key))


def _trial(machine: Machine) -> Trial:
    r"""A key in `HKCU\Software`."""
    key = {"path": rf"HKCU:\Software\{machine.name}"}
    change = {"values": {"Number": 2, "Text": "ä"}}
    return ensure_trial("registry", key, {"values": {"Number": 1}}, change)


def _differing(desired: DesiredKey, state: KeyState) -> list[str]:
    """Return the paths of all changes that are needed, whether or not they are denied."""
    whole = msgspec.structs.replace(state, left_out=frozenset())
    return [change.path for change in diff(desired, whole).changes]


def _denial_warning(desired: DesiredKey, path: str) -> NamedWarning:
    account = f" for {desired.user}" if desired.user else ""
    problem = f"Windows denies the change of {path}{account}"
    return Warn.SETTING_DENIED.saying(f"{problem}: set it by hand, or do without it")


class _RegistryModule(ScriptedModule[DesiredKey, KeyState]):
    async def inspect(self, params: DesiredKey, ctx: TaskContext) -> KeyState:
        """Leave out what was denied before, unless this run is free to try it again."""
        state = await super().inspect(params, ctx)
        if ctx.dry_run or ctx.review.is_enforced:
            return msgspec.structs.replace(state, left_out=_notes(params).paths(state.denials))
        return state

    def diff(self, params: DesiredKey, state: KeyState) -> Diff:
        """Mark a change of plain values as reusable, with the key as its footprint.

        Without ``absent``, ``unset`` or a patch, a change does not depend on what the key holds,
        and affects no other key.
        """
        found = super().diff(params, state)
        is_plain = not (params.absent or params.unset or any(each.patch for each in params.values))
        if not (found.changes and is_plain):
            return found
        footprint = Touch("writes", self.resources(params, state)[0])
        return msgspec.structs.replace(found, reusable=True, footprint=footprint)

    def warnings(
        self, params: DesiredKey, state: KeyState, _diff: Diff, _ctx: TaskContext, /
    ) -> Sequence[NamedWarning]:
        denied = [path for path in _differing(params, state) if path in state.left_out]
        return [_denial_warning(params, path) for path in denied]

    async def change(
        self, params: DesiredKey, state: KeyState, diff: Diff, ctx: TaskContext, /
    ) -> Applied[KeyState]:
        """With ``if_denied: warn``, take whatever still differs afterwards as denied.

        The errors would not tell, because .NET Framework reports none for a denied removal.
        """
        applied = await super().change(params, state, diff, ctx)
        if not params.may_be_denied or applied.state is None:
            return applied
        tried = {change.path for change in diff.changes}
        denied = tried.intersection(_differing(params, applied.state))
        await _notes(params).update(state.denials, denied, tried - denied, ctx)
        for path in sorted(denied):
            ctx.warn(_denial_warning(params, path))
        left_out = state.left_out | denied
        return Applied(
            state=msgspec.structs.replace(applied.state, left_out=left_out),
            found=msgspec.structs.replace(state, left_out=left_out) if denied else None,
            changed=denied != tried,
            message=f"Windows denies a change in {params.path}" if denied == tried else "",
        )

    def check_result(
        self, params: DesiredKey, state: KeyState, diff: Diff, ctx: TaskContext
    ) -> CheckResult:
        if not diff.changes and _differing(params, state):
            diff = Diff(message=f"Windows denies a change in {params.path}")
        return super().check_result(params, state, diff, ctx)

    async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
        """Let windows-shell pass an account whose taskbar Explorer has not set up yet."""
        try:
            return await super().check(args, ctx)
        except _NothingToPatchError as exc:
            desired = self.bind(args)
            if not (is_builtin_action(ctx.folder) and desired.key.endswith(_TASKBAR_KEY)):
                raise
            message = "the taskbar is visible, and has no settings until the account has signed in"
            if desired.values[0].patch != _VISIBLE_TASKBAR:
                if ctx.unapplied:  # a restart may sign it in
                    raise ModuleError(message) from exc
                ctx.warn(Warn.NEEDS_FIRST_SIGN_IN.saying(f"{message}: apply again then"))
            return CheckResult(needs_change=False, message=message, resources=exc.resources)


_MODULE = _RegistryModule(
    "registry",
    bind=bind_registry,
    query=query,
    state=KeyState,
    diff=diff,
    title=lambda desired: desired.path,
    resource=key_resource,
    account=lambda desired: desired.user,
    is_free_text=lambda _, change: change.before_kind == "registry_text",
)


def _effects(args: Args) -> Effects:
    if args.get("ensure") == "unset":  # another task may set other data
        return Effects()
    short = [{"name": name, "data": data} for name, data in as_dict(args.get("values")).items()]
    if short:
        args = {**args, "values": short}
    claims = claims_on_each(args, "values", "registry", "name path user", "data")
    removed = args.get("path") if args.get("ensure") == "absent" else None
    return Effects(claims=claims, may_delete_in=removed)


BUILTIN = Builtin(
    RegistryParams,
    _MODULE,
    BATCHABLE_ON_WINDOWS,
    bind_registry,
    category="system",
    effects=_effects,
    elevation=Elevation("outside `HKCU`, in its `Policies` keys, or with `user`", _needs_elevation),
    ansible={"regedit": r"{path: 'HKLM:\SOFTWARE\Exhibit', values: {Fullscreen: 1}}"},
    trial=_trial,
    param_hints={
        "name data type": "write `values: [{name: Fullscreen, data: 1, type: dword}]`",
        "state": "give each entry of 'values' that value as its 'ensure'",
        "state=present": "remove it: the key and its values are created by default",
        "state=absent": (
            "write `values: [{name: Old, ensure: absent}]`; 'ensure' alone removes the key"
        ),
    },
)
