"""Creates or removes a local group.

```yaml
- name: Accounts that may change the videos
  group: {name: media}
```

To add members, use the `groups` param of [user](user.md).

On Linux, the task does not remove a group that [gives preflight's own account its SSH login or
sudo](../warnings.md#login_key_removed).
"""

from __future__ import annotations

import shlex
from typing import Literal

import msgspec

from preflight.errors import ModuleError
from preflight.interfaces.effects import Effects
from preflight.interfaces.module import Args, Requirements, TaskContext
from preflight.interfaces.resources import Resource
from preflight.interfaces.target import ExecResult
from preflight.module_support.base import Applied, Diff, PosixModule, changed
from preflight.module_support.builtin import Builtin
from preflight.module_support.by_runtime import EVERYWHERE, ByRuntime
from preflight.module_support.effects import claims_on, configured_by
from preflight.module_support.elevation import ALWAYS
from preflight.module_support.params import bind, invalid
from preflight.module_support.script_output import LOOK_UP, NEED, assign, expect, fields, flush
from preflight.module_support.trial import Machine, Trial, ensure_trial
from preflight.modules.accounts import lockout
from preflight.modules.user import POSIX_NAME, AccountId, GroupName

_INSPECT = """
need getent awk groupadd groupmod groupdel
gid=
if look_up group "$name"; then gid=${entry#*:*:}; gid=${gid%%:*}; fi
echo "gid=$gid"
case " $(id -G -- "$(getent passwd "$login_uid" | cut -d: -f1)" 2>/dev/null) " in
  *" ${gid:-none} "*) echo has_login=true ;;
esac
[ -z "$gid" ] || awk -F: -v gid="$gid" '$4 == gid { print "primary_of=" $1 }' /etc/passwd
if [ -n "$new_gid" ] && look_up group "$new_gid"; then echo "gid_owner=${entry%%:*}"; fi
"""


class GroupParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    name: GroupName
    """The group."""
    ensure: Literal["present", "absent"] = "present"
    """`absent` removes the group, unless it is an account's primary group or built into Windows."""
    gid: AccountId | None = None
    """POSIX only: the group ID. If you change the ID, existing files keep the old ID."""
    system: bool = False
    """POSIX only: gives a new group an ID from the system range."""


class Group(msgspec.Struct, frozen=True, kw_only=True):
    """The state of a group. ``gid`` is empty if it does not exist."""

    gid: str
    primary_of: str = ""  # an account that has it as its primary group
    gid_owner: str = ""  # the group that has the requested ID
    has_login: bool = False  # the account that preflight is logged in with is a member


class GroupModule(PosixModule[GroupParams, Group]):
    """Manages a group with ``groupadd``, ``groupmod`` and ``groupdel``."""

    def bind(self, args: Args) -> GroupParams:
        """Validate the params, including the stricter POSIX rules for names."""
        params = bind(args, GroupParams)
        if not POSIX_NAME.fullmatch(params.name):
            raise invalid(f"{params.name!r} must be a group name in ASCII, without spaces")
        return params

    def title(self, params: GroupParams) -> str:
        return f"the group {params.name}"

    def resources(self, _params: GroupParams, _group: Group) -> list[Resource]:
        """Share the lock of the ``user`` module, which also writes /etc/group."""
        return [("accounts",)]

    def inspect_script(self, params: GroupParams, ctx: TaskContext) -> str:
        variables = assign(name=params.name, new_gid=params.gid, login_uid=ctx.target.account.uid)
        return NEED + LOOK_UP + variables + _INSPECT

    def parse(self, params: GroupParams, result: ExecResult) -> Group:
        expect(result, f"cannot inspect {self.title(params)}")
        return msgspec.convert(fields(result.text), Group, strict=False)

    def diff(self, params: GroupParams, group: Group) -> Diff:
        """Compare the group with the params; raise if the system would refuse the change."""
        name = params.name
        before = "a group" if group.gid else None
        if params.ensure == "absent":
            if account := group.primary_of:
                message = f"{name} is the primary group of {account}: remove that account first"
                raise ModuleError(message, obstacle=account)
            return Diff(changes=changed(name, before, None))
        changes = changed(name, before, "a group")
        if params.gid is not None and str(params.gid) != group.gid:
            if owner := group.gid_owner:
                message = f"gid {params.gid} belongs to the group {owner}: choose another"
                raise ModuleError(message, obstacle=owner)
            changes += changed(name, group.gid or None, params.gid, attribute="gid")
        return Diff(changes=changes)

    async def change(
        self, params: GroupParams, group: Group, _diff: Diff, ctx: TaskContext
    ) -> Applied[Group]:
        gid = "" if params.gid is None else f"-g {params.gid}"
        if params.ensure == "absent":
            verb, command = "removed", "groupdel"
        elif group.gid:
            verb, command = "changed", f"groupmod {gid}"
        else:
            verb, command = "created", f"groupadd {gid} {'-r' if params.system else ''}"
        step = f"{command} -- {shlex.quote(params.name)} || exit"
        title = self.title(params)
        error = f"{title} could not be {verb}"
        if group.has_login:
            result = await ctx.exec(NEED + await _guarded(step, params, group, ctx) + flush("/etc"))
            lockout.report(result, ctx)
            expect(result, error)
            return Applied(message=f"{verb} {title}")
        state = await self.run_change(NEED + step + flush("/etc"), params, ctx, error=error)
        return Applied(state=state, message=f"{verb} {title}")


async def _guarded(step: str, params: GroupParams, group: Group, ctx: TaskContext) -> str:
    """Return ``step`` with the guard against a lockout, for a group that the login is in."""
    name = shlex.quote(params.name)
    if params.ensure == "present":
        return await lockout.guard(step, ctx, undo=f"groupmod -g {group.gid} -- {name}")
    # A membership is easier to put back than a whole group, so the login leaves the group first.
    leave = f"""
others=$(echo "$old_groups" | tr , '\\n' | grep -vxF -e {name} | paste -sd, -)
usermod -G "$others" -- "$login" || exit"""
    return await lockout.guard(leave, ctx) + step


def _trial(machine: Machine) -> Trial:
    """An empty group."""
    return ensure_trial("group", {"name": machine.name}, {}, {}, privileged=True)


def _effects(args: Args) -> Effects:
    claims = claims_on(args, "group", "name", "gid")
    touches = configured_by("/etc/group")
    return Effects(touches, reach="installation", claims=claims, alters_accounts=True)


BUILTIN = Builtin(
    GroupParams,
    ByRuntime(GroupModule(), "group"),
    Requirements(runtimes=EVERYWHERE, root=True, batchable=True),
    category="accounts",
    effects=_effects,
    elevation=ALWAYS,
    ansible={"group": "{name: media}"},
    trial=_trial,
)
