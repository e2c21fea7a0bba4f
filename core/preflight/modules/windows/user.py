"""``user`` on Windows: a local account.

``user-check.ps1`` reports the account, and tests the password by logging on with it. :func:`_diff`
compares the report with the params, and its steps are the params of ``user-apply.ps1``. Groups are
compared by SID, because the names of built-in groups depend on the system's language.
"""

from __future__ import annotations

from collections.abc import Sequence

import msgspec

from preflight.errors import ModuleError
from preflight.events import Change
from preflight.interfaces.module import Args, TaskContext
from preflight.module_support.base import Diff, changed
from preflight.module_support.params import unsupported_on_windows
from preflight.module_support.windows.accounts import GROUP_SIDS, USERS_SID, group_identity
from preflight.modules.user import UserParams, bind_user
from preflight.modules.windows.support.scripted import ScriptedModule
from preflight.warnings import NamedWarning, Warn

_GROUP_NAMES = {sid: name.title() for name, sid in GROUP_SIDS.items()}
_POSIX_ONLY = ("password_hash", "group", "home", "shell", "uid", "system")


class Group(msgspec.Struct, frozen=True, kw_only=True):
    """A requested group. ``sid`` is empty if the group does not exist."""

    name: str
    sid: str


class AccountState(msgspec.Struct, frozen=True, kw_only=True):
    """The state of an account. ``member`` lists the SIDs of its groups.

    ``password`` is ``same`` or ``other``, or empty if none is given or the account is locked.
    """

    exists: bool
    password: str
    member: list[str]
    groups: list[Group]
    enabled: bool = True
    locked: bool = False
    password_expires: bool = False
    has_profile: bool = False
    stray_folder: str = ""  # has the name that the profile should get


def _bind(args: Args) -> UserParams:
    params = bind_user(args)
    for name in _POSIX_ONLY:
        if getattr(params, name) not in (None, False):
            raise unsupported_on_windows(name)
    return params


def _diff(params: UserParams, state: AccountState) -> Diff:
    name = params.name
    steps: dict[str, object] = {"name": name, "absent": params.ensure == "absent"}
    if params.ensure == "absent":
        changes = changed(name, "an account" if state.exists else None, None)
        if state.exists and params.remove_home:
            changes += changed(name, "its profile", None, attribute="home")
        return Diff(changes=changes, steps={**steps, "remove_home": params.remove_home})
    if missing := [group.name for group in state.groups if not group.sid]:
        names = ", ".join(missing)
        raise ModuleError(f"cannot add {name} to {names}: no such group, create it first")
    changes = changed(name, "an account" if state.exists else None, "an account")
    group_changes, group_steps = _diff_groups(params, state)
    changes += group_changes

    kind, password = params.secret
    if kind and state.locked and not params.unlock:
        message = f"{name} is locked out, so its password cannot be tested: set unlock: true"
        raise ModuleError(message, obstacle=name)
    # A test logon cannot be relied on while the account is disabled.
    is_unknown = state.locked or (params.enabled is True and not state.enabled)
    sets_password = bool(kind) and (is_unknown or state.password != "same")
    if sets_password:
        before = "another one" if state.exists else None
        if is_unknown:
            before = "unknown"
        changes.append(Change.of(name, "password", before=before, after="the given one"))
    flag_changes, flag_steps = _diff_flags(params, state)
    steps["password"] = password if sets_password else None
    return Diff(changes=changes + flag_changes, steps=steps | group_steps | flag_steps)


def _diff_groups(params: UserParams, state: AccountState) -> tuple[list[Change], dict[str, object]]:
    """Return the changes and the steps for the groups that the account joins and leaves."""
    name = params.name
    join = {group.sid: title for title, group in zip(params.groups, state.groups, strict=True)}
    if not state.exists:  # an interactive logon requires membership in Users
        join.setdefault(USERS_SID, "Users")
    join = {sid: title for sid, title in join.items() if sid not in state.member}
    changes = [Change.of(name, "groups", before=None, after=title) for title in join.values()]
    desired = {USERS_SID, *(group.sid for group in state.groups)}
    leave = [sid for sid in state.member if params.only_groups and sid not in desired]
    for sid in leave:
        title = _GROUP_NAMES.get(sid, sid)
        changes.append(Change.of(name, "groups", before=title, after=None))
    return changes, {"join": list(join), "leave": leave}


def _diff_flags(params: UserParams, state: AccountState) -> tuple[list[Change], dict[str, object]]:
    """Return the changes and the steps for the account's flags and its profile."""
    name = params.name
    steps: dict[str, object] = {}
    changes = changed(
        name, state.password_expires, params.password_expires, attribute="password_expires"
    )
    if changes or not state.exists:
        steps["password_expires"] = params.password_expires
    if params.enabled not in (None, state.enabled):
        changes += changed(name, state.enabled, params.enabled, attribute="enabled")
        steps["enabled"] = params.enabled
    if params.unlock and state.locked:
        changes += changed(name, before=True, after=False, attribute="locked")
        steps["unlock"] = True
    will_be_enabled = state.enabled if params.enabled is None else params.enabled
    if will_be_enabled and not state.has_profile:
        changes += changed(name, None, "a profile", attribute="home")
        steps["profile"] = True
    return changes, steps


class _UserModule(ScriptedModule[UserParams, AccountState]):
    def warnings(
        self, params: UserParams, state: AccountState, diff: Diff, _ctx: TaskContext, /
    ) -> Sequence[NamedWarning]:
        if not (state.stray_folder and diff.steps.get("profile")):
            return []
        problem = f"{state.stray_folder} exists, so the profile of {params.name} gets another name"
        return [
            Warn.PROFILE_FOLDER_TAKEN.saying(
                f"{problem}: move that folder elsewhere before the profile is created"
            )
        ]


MODULE = _UserModule(
    "user",
    bind=_bind,
    query=lambda params: {
        "name": params.name,
        "groups": [group_identity(group) for group in params.groups],
        "password": params.secret[1] if params.ensure == "present" else "",
    },
    state=AccountState,
    diff=_diff,
    title=lambda params: f"the account {params.name}",
    resource=lambda params, _: ("user", params.name),
)
