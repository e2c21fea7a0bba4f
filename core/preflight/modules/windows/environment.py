r"""Sets an environment variable.

```yaml
- name: Find the player
  environment: {name: Path, add: 'C:\Exhibit\bin'}
```

Later tasks see the new value at once. Programs on a user's desktop see the new value after the next
login, and services see it after a reboot.

## Set a variable for another account

```yaml
- name: Show mode for the kiosk account
  environment: {name: MODE, value: show, scope: user, user: kiosk}
```

The task edits that account's registry, [even if the account is logged
out](registry.md#edit-the-registry-of-an-account-that-is-logged-out).

## Add a folder to Path or another list

`add` and `remove` change single entries and keep the rest. When the task compares entries, it
ignores case, quotes and a trailing backslash, and it does not expand variables.
"""

from __future__ import annotations

from typing import Annotated, Literal

import msgspec
from msgspec import Meta

from preflight.errors import ModuleError
from preflight.events import Change
from preflight.interfaces.effects import Effects
from preflight.interfaces.module import Args
from preflight.module_support.base import Diff
from preflight.module_support.builtin import Builtin
from preflight.module_support.effects import claims_on
from preflight.module_support.elevation import (
    Elevation,
)
from preflight.module_support.params import Scalar, as_text, bind, invalid
from preflight.module_support.trial import Machine, Trial, ensure_trial
from preflight.modules.windows.registry import (
    DesiredKey,
    DesiredValue,
    KeyState,
    diff,
    key_resource,
    query,
)
from preflight.modules.windows.support.registry_data import ValueData
from preflight.modules.windows.support.scripted import BATCHABLE_ON_WINDOWS, ScriptedModule

_KEYS = {
    "machine": (
        "HKEY_LOCAL_MACHINE",
        r"SYSTEM\CurrentControlSet\Control\Session Manager\Environment",
    ),
    "user": ("HKEY_CURRENT_USER", "Environment"),
}
_MAX_CHARS = 32766


class EnvironmentParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    name: Annotated[str, Meta(pattern=r"^[^=\x00]+$", description="the name of a variable")]
    """The variable."""
    value: Scalar | None = None
    """The variable's value. Windows expands `%NAME%` in the value."""
    add: str | list[str] = []
    """Entries to add to a list such as `Path`, instead of a `value`."""
    remove: str | list[str] = []
    """Entries to remove from a list such as `Path`."""
    position: Literal["first", "last"] = "last"
    """Where new entries go. Existing entries do not move."""
    scope: Literal["machine", "user"] = "machine"
    """`machine` sets the variable for all accounts. `user` sets it for one account."""
    user: str | None = None
    """With `scope: user`, the account. The default is the account that runs the task."""
    ensure: Literal["present", "absent"] = "present"
    """`absent` removes the variable."""


class ListEdit(msgspec.Struct, frozen=True, kw_only=True):
    """Entries to add to and remove from a list such as PATH."""

    prepend: list[str] = []
    append: list[str] = []
    remove: list[str] = []

    def apply(self, text: str) -> str:
        unwanted = set(map(_normalize, self.remove))
        kept = [entry for entry in text.split(";") if _normalize(entry) not in unwanted]
        prepend = _missing(self.prepend, kept)
        append = _missing(self.append, prepend + kept)
        middle = ";".join(kept).rstrip(";") if append else ";".join(kept)
        return ";".join(filter(None, [*prepend, middle, *append]))


class DesiredVariable(msgspec.Struct, frozen=True, kw_only=True):
    """A variable and the registry key that stores it. A ``value`` of ``None`` removes it."""

    name: str
    key: DesiredKey
    value: str | ListEdit | None


def bind_environment(args: Args) -> DesiredVariable:
    """Validate the params, without access to a target."""
    params = bind(args, EnvironmentParams)
    hive, path = _KEYS[params.scope]
    user = (params.user or "").strip()
    if user and params.scope != "user":
        raise invalid("user requires scope: user")
    key = DesiredKey(
        path=f"environment of {user}" if user else f"{params.scope} environment",
        user=user,
        hive=hive,
        key=path,
        values=[DesiredValue(name=params.name)],
        environment_scope=params.scope.capitalize(),
    )
    if "add" in args or "remove" in args:
        value = _bind_entries(params)
    else:
        value = None if params.ensure == "absent" else _bind_value(params)
    return DesiredVariable(name=params.name, key=key, value=value)


def _bind_entries(params: EnvironmentParams) -> ListEdit:
    if params.value is not None or params.ensure == "absent":
        raise invalid("add and remove cannot be combined with value or ensure: absent")
    add, remove = _entries(params.add), _entries(params.remove)
    if f"%{params.name}%".lower() in ";".join(add).lower():
        raise invalid(f"{params.name} cannot refer to itself: list only the new entries in add")
    if set(map(_normalize, add)) & set(map(_normalize, remove)):
        raise invalid("add and remove contain the same entry: list it in only one")
    if params.position == "first":
        return ListEdit(prepend=add, remove=remove)
    return ListEdit(append=add, remove=remove)


def _bind_value(params: EnvironmentParams) -> str | ListEdit:
    """Return the value. ``%Path%;x`` becomes an edit, since storing it would lose the old value."""
    if params.value is None:
        raise invalid("value is missing")
    text, reference = as_text(params.value), f"%{params.name}%".lower()
    if reference not in text.lower():
        return text
    entries = _entries(text)
    lowered = [entry.lower() for entry in entries]
    # Except for Path, a user's variable hides the machine's, which the reference may mean.
    is_ambiguous = params.scope == "user" and reference != "%path%"
    if is_ambiguous or reference not in lowered or text.lower().count(reference) > 1:
        raise invalid(f"{params.name} cannot refer to itself: write the whole value, or use add")
    index = lowered.index(reference)
    return ListEdit(prepend=entries[:index], append=entries[index + 1 :], remove=[reference])


def _entries(value: str | list[str]) -> list[str]:
    text = value if isinstance(value, str) else ";".join(value)
    return [entry.strip() for entry in text.split(";") if entry.strip()]


def _normalize(entry: str) -> str:
    return entry.strip(' "').replace("/", "\\").rstrip("\\").lower()


def _missing(entries: list[str], existing: list[str]) -> list[str]:
    """Return the entries that are not in ``existing``, without duplicates."""
    known = set(map(_normalize, existing))
    missing: dict[str, str] = {}
    for entry in entries:
        if _normalize(entry) not in known:
            missing.setdefault(_normalize(entry), entry)
    return list(missing.values())


def _diff(variable: DesiredVariable, state: KeyState) -> Diff:
    """Compare the values, ignoring the registry type if there is nothing to expand."""
    text = variable.value
    if text is None:
        return diff(variable.key, state, _title(variable))
    kind, actual = (state.values[0].kind, state.values[0].data) if state.values else (None, None)
    expands = False
    if isinstance(text, ListEdit):
        if not isinstance(actual, str | None):
            raise ModuleError(
                f"{variable.name} is stored as {kind}, not as a string: set its value"
            )
        text, expands = text.apply(actual or ""), kind == "ExpandString"
        if not text and not actual:
            return Diff()
    if text == actual and "%" not in text:
        return Diff()
    if len(text) > _MAX_CHARS:
        raise ModuleError(f"{variable.name} would exceed the limit of {_MAX_CHARS} characters")
    # Windows expands %NAME% only in an ExpandString.
    data = ValueData(kind="ExpandString" if expands or "%" in text else "String", data=text)
    values = [DesiredValue(name=variable.name, data=data)]
    return diff(msgspec.structs.replace(variable.key, values=values), state, _title(variable))


def _title(variable: DesiredVariable) -> str:
    return f"{variable.key.path} [{variable.name}]"


def _trial(machine: Machine) -> Trial:
    """A variable of the login account."""
    variable = {"name": machine.name, "scope": "user"}
    return ensure_trial("environment", variable, {"value": "1"}, {"value": "2"})


def _is_free_text(variable: DesiredVariable, change: Change) -> bool:
    """Return false for a list of folders, such as ``Path``, which ``add`` and ``remove`` edit."""
    return change.before_kind == "registry_text" and not isinstance(variable.value, ListEdit)


_MODULE = ScriptedModule(
    "registry",
    bind=bind_environment,
    query=lambda variable: query(variable.key),
    state=KeyState,
    diff=_diff,
    title=_title,
    resource=lambda variable, state: key_resource(variable.key, state),
    account=lambda variable: variable.key.user,
    is_free_text=_is_free_text,
)


def _effects(args: Args) -> Effects:
    return Effects(claims=claims_on(args, "variable", "name scope user", "value"))


def _needs_elevation(args: Args) -> bool:
    return args.get("scope") != "user" or bool(args.get("user"))


BUILTIN = Builtin(
    EnvironmentParams,
    _MODULE,
    BATCHABLE_ON_WINDOWS,
    bind_environment,
    category="system",
    effects=_effects,
    elevation=Elevation("with `scope: machine`, or with `user`", _needs_elevation),
    ansible={
        "win_environment": "{name: EXHIBIT, value: lobby, scope: machine}",
        "win_path": r"{name: Path, add: 'C:\Exhibit'}",
    },
    trial=_trial,
    param_hints={
        "level": "write `scope: machine`, or user",
        "elements": "write `add: C:/Exhibit`",
    },
)
