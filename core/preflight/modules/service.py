"""Starts, stops and enables a systemd unit or a Windows service.

```yaml
- name: The player runs, now and after a boot
  service: {name: player, state: running, startup_type: automatic}
```

`restarted` and `reloaded` restart or reload the service on every run. To do so only after another
task has changed something, add
[`on_change`](../playbooks.md#run-a-handler-only-after-a-change-on_change), which makes the task a
handler. Both states also start a service that is stopped.

Unlike in Ansible, stopping or disabling a service that does not exist is not an error. The task
changes nothing, and reports `ok`.

## Services on Linux: systemd

A service that the task starts must still be running one second later. Otherwise the task fails and
shows the unit's journal. A unit in systemd's state `failed` counts as stopped.
Afterwards, preflight [watches the service for crashes](../../guides/health.md#watch-a-service),
unless the task has `watch: false`.

`automatic` *enables* the unit, and the units that its `Also=` names. Some units cannot be enabled
because other units start them, such as `dbus` or a mount from `/etc/fstab`, and the task leaves
those as they are. If nothing starts such a unit, and it does not come from a package, the task
fails: for example, your own unit may be missing its `[Install]` section.

`disabled` *masks* the unit, so that nothing can start it. To undo that, apply another
`startup_type`. A unit of your own in `/etc/systemd/system`, or an instance of it, is only disabled,
because the mask would replace its file.

- `restarted` runs a `oneshot` unit until it exits, and fails if the unit fails.
- With `user`, the task still needs root privileges. The account must be logged in, or
  [allowed to run services without a login](../modules.md#write-a-task-when-no-module-fits). The
  task waits up to five minutes for the account's own systemd instance to start.

## Reload systemd after editing a unit file

Follow each edit of a unit file with a `service` task. If the unit is running and its files have
changed, the task reloads systemd and reports a change. A task for `backup.timer` also notices
changes to `backup.service`. Likewise, a task for a socket or path unit notices changes to the
service that the unit starts.

- A service keeps running its old process until a task with `state: restarted` restarts it.
- A [timer or socket](../limits.md#edited-timers-and-sockets)
  uses its new settings at once.

## Manage Windows services

`disabled` means the startup type Disabled, and `reloaded` is refused. `name` may also be the
display name.

If the service is missing and you set `execute`, the task creates the service, by default with the
startup type `automatic`. If you change `execute` or `arguments`, a running service uses the new
command only after it is `restarted`.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Annotated, Literal

import msgspec
from msgspec import Meta

from preflight.errors import ModuleError, Reason
from preflight.events import Change
from preflight.interfaces.effects import Effects
from preflight.interfaces.module import Args, Requirements, TaskContext
from preflight.interfaces.resources import Resource
from preflight.interfaces.target import ExecResult
from preflight.module_support.base import Applied, Diff, PosixModule
from preflight.module_support.builtin import Builtin
from preflight.module_support.by_runtime import EVERYWHERE, ByRuntime
from preflight.module_support.effects import claims_on, configured_by
from preflight.module_support.elevation import ALWAYS
from preflight.module_support.params import bind, invalid, refuse_windows_params
from preflight.module_support.script_output import (
    NEED,
    assign,
    error_summary,
    expect,
    fields,
    flush,
)
from preflight.module_support.systemd import (
    RELOAD,
    config_names,
    configures,
    files_changed,
    is_listening,
)
from preflight.module_support.trial import HARMLESS_PROGRAM, Machine, Trial, ensure_trial
from preflight.modules.accounts import lockout
from preflight.modules.user import AccountName
from preflight.project.playbook.model import TaskSpec
from preflight.warnings import NamedWarning, Warn

# This file has the params for all platforms, and the systemd module; windows/service.py has the
# rest. _INSPECT prints the unit's properties, and parse turns them into a Unit. A task can then
# need three independent things: another startup type (_startup_changes), another state
# (_state_changes), and a reload of systemd because the unit's files have changed.
#
# The words differ: a task's "automatic", "manual" and "disabled" are systemd's "enabled",
# "disabled" and "masked". A *triggered* unit is the one that a timer, socket or path unit starts.

ServiceName = Annotated[
    str, Meta(pattern=r"^[^\s/\x00-][^/\x00]*$", description="the name of a unit or a service")
]
_UNIT = re.compile(r"[A-Za-z0-9:_.@\\][A-Za-z0-9:_.@\\-]*")
_UNIT_FOLDERS = [
    f"{prefix}/systemd" for prefix in ("/etc", "/run", "/usr/local/lib", "/usr/lib", "/lib")
]
_ADMIN_UNITS = "/etc/systemd/system"
_OTHER_UNITS = tuple(
    f"{prefix}/systemd/system" for prefix in ("/run", "/usr/local/lib", "/usr/lib", "/lib")
)

_AS_SYSTEM = """
runtime_units=/run/systemd/system
as_owner() { "$@"; }
analyze() { systemd-analyze "$@"; }
"""
# Redirects the scripts below to the service manager of $user.
_AS_USER = r"""
need systemctl runuser getent
uid=$(id -u -- "$user") || exit 1
# A login or "loginctl enable-linger" only queues the start of the manager.
waited=0
while [ ! -S "/run/user/$uid/systemd/private" ]; do
  if [ "$waited" -ge 300 ]; then
    echo "the systemd of $user is still starting: see systemctl status user@$uid" >&2
    exit 1
  fi
  if ! systemctl show -p Job,ActiveState "user@$uid.service" |
    grep -q -e '^Job=[1-9]' -e '^ActiveState=activating'; then
    [ ! -S "/run/user/$uid/systemd/private" ] || break
    echo "$user has no running systemd: log that user in, or run loginctl enable-linger $user" >&2
    exit 1
  fi
  sleep 1
  waited=$((waited + 1))
done
home=$(getent passwd "$user" | cut -d: -f6)
admin_units=${home%/}/.config/systemd/user
other_units="/etc/systemd/user /etc/xdg/systemd/user ${home%/}/.local/share/systemd/user"
other_units="$other_units /usr/local/lib/systemd/user /usr/lib/systemd/user"
runtime_units=/run/user/$uid/systemd/user
as_owner() { runuser -u "$user" -- "$@"; }
in_session() {
  runuser -u "$user" -- env -i HOME="$home" PATH="$PATH" XDG_RUNTIME_DIR="/run/user/$uid" "$@"
}
systemctl() { in_session systemctl --user "$@"; }
# In the real runtime folder, this would replace the socket of the running manager.
analyze() {
  scratch=$(in_session mktemp -d) || return
  in_session XDG_RUNTIME_DIR="$scratch" systemd-analyze --user "$@"
  in_session rm -rf -- "$scratch"
}
"""
# Prints on one line why systemd refuses the unit whose full name is $1.
_BAD_SETTINGS = r"""
bad_settings() {
  (cd / && analyze verify --man=no -- "$1") 2>&1 | grep -F -e "${1%%@*}" |
    grep -v -e 'bad unit file setting' -e 'has fatal error' | tail -n 3 |
    awk '{ printf "%s%s", (NR > 1 ? " " : ""), $0 }'
}
"""
# Prints the unit's properties, and then, after $separator, those of each unit that it starts.
_INSPECT = r"""
need systemctl
property() { printf '%s\n' "$properties" | sed -n "s/^$1=//p"; }
describe() {
  properties=$(systemctl show -p Id,Names,LoadState,LoadError,ActiveState,SubState,UnitFileState \
    -p NeedDaemonReload,FragmentPath,DropInPaths,Type,RemainAfterExit,CanReload,Triggers \
    -p Accept,Listen,PrivateNetwork,NetworkNamespacePath,SocketProtocol \
    -p TriggeredBy,WantedBy,RequiredBy,BoundBy,UpheldBy -- "$1") || exit 1
  printf '%s\n' "$properties"
  id=$(property Id)
  file=$admin_units/$id
  [ -L "$file" ] || [ ! -s "$file" ] || echo AdminFile=yes
}
# Prints the units that the key $1 names in the unit's [Install] section.
install_section() {
  systemctl cat -- "$id" 2>/dev/null | awk -v key="$1" '
    /^[ \t]*\[/ { is_install = /\[Install\]/ }
    is_install && sub("^[ \t]*" key "[ \t]*=", "") { names = NF ? names " " $0 : "" }
    END { count = split(names, name); for (i = 1; i <= count; i++) print name[i] }' |
    grep -E '^[A-Za-z0-9:_.@-]+$'
}
# WantedBy and similar properties list only loaded units, and so not one that a later task enables.
# A package may also start its unit through D-Bus or a udev rule.
has_unlisted_starter() {
  for kind in timer socket path; do
    case $id in *.service) [ ! -e "$admin_units/${id%.*}.$kind" ] || return 0 ;; esac
  done
  grep -rhsE '^[[:space:]]*(Wants|Requires|BindsTo|Upholds|Unit|Service)[[:space:]]*=' \
    "$admin_units" | tr -s '=[:space:]' '\n' | grep -qxF -- "$id" && return 0
  path=$(property FragmentPath)
  { dpkg-query -S "*/systemd/*/${path##*/}" || rpm -qf "$path"; } >/dev/null 2>&1
}
describe "$unit"
case $properties in *LoadState=bad-setting*) printf 'BadSettings=%s\n' "$(bad_settings "$id")"; esac
printf 'Directory=%s\n' "$admin_units" $other_units
enabled=$(systemctl is-enabled -- "$id" 2>/dev/null | tail -n 1)
# A generator may have linked a static unit into /run, as for systemd-remount-fs.
if [ "$enabled" = enabled-runtime ] && [ "$startup" = automatic ]; then
  systemctl cat -- "$id" 2>/dev/null | grep -qF '[Install]' || enabled=static
fi
echo "Enabled=$enabled"
# Such a unit stays "indirect" when it is enabled. Only the units in its Also= show a difference.
if [ "$enabled" = indirect ]; then
  for also in $(install_section Also); do
    [ "$(systemctl is-enabled -- "$also" 2>/dev/null)" != disabled ] || echo "DisabledAlso=$also"
  done
fi
if [ "$enabled" = static ] && [ "$startup" = automatic ] && has_unlisted_starter; then
  echo HasUnlistedStarter=yes
fi
# An instance such as player@left.service has the file of its template.
template=$admin_units/${id%%@*}@.${id##*.}
if [ -e "$file" ] || [ -L "$file" ] || [ -f "$template" ]; then
  echo IsOwn=yes
  for trigger in $(property TriggeredBy); do
    ! systemctl is-active --quiet -- "$trigger" || printf 'ActiveTrigger=%s\n' "$trigger"
  done
elif [ -d "$admin_units" ] && [ ! -w "$admin_units" ]; then
  echo "MaskError=$admin_units is not writable"
fi
for directory in "$admin_units" $other_units; do
  for file in "$directory"/*.d/*.conf; do
    [ ! -s "$file" ] || printf 'DropIn=%s\n' "$file"
  done
done

# Enabling links the unit into a folder of each unit that wants it.
never_wanted=
for link in "$admin_units"/*.wants/"$id" "$admin_units"/*.requires/"$id"; do
  [ -L "$link" ] || continue
  wanted_by=${link%/*}
  wanted_by=${wanted_by##*/}
  wanted_by=${wanted_by%.*}
  if [ "$(systemctl show -p LoadState -- "$wanted_by" 2>/dev/null)" = LoadState=not-found ]; then
    never_wanted="$wanted_by, which does not exist: correct its [Install] section"
  elif [ "$wanted_by" = graphical.target ] &&
    [ "$(systemctl get-default)" = multi-user.target ]; then
    never_wanted="graphical.target, but the machine boots to multi-user.target"
  else
    never_wanted=
    break
  fi
done
# systemd leaves those links as they are when the [Install] section is corrected.
if [ -n "$never_wanted" ] || [ -f "$admin_units/$id" ]; then
  printf '%s\n' "NeverWanted=$never_wanted"
  for wanted_by in $(install_section WantedBy); do
    [ -L "$admin_units/$wanted_by.wants/$id" ] || echo "NotLinkedTo=$wanted_by"
  done
fi

case $id in *.socket)
  listeners=$(ss -Hlntux 2>/dev/null) &&
    printf '%s\n' "$listeners" | awk '{ all = all " " $5 } END { print "Listeners=" all }'
esac
for triggered in $(property Triggers | sed 's/"//g; s/\\\\/\\/g'); do
  echo "$separator"
  describe "$triggered"
done
exit 0
"""
_SEPARATOR = "--- triggered unit ---"
_START = """
fail() {
  journalctl --sync 2>/dev/null
  case $admin_units in
    */user) systemctl status --no-pager --full --lines=20 -- "$unit" ;;
    *) # "status" omits the lines before the latest start, which explain a crash loop.
      systemctl status --no-pager --full --lines=0 -- "$unit"
      journalctl --no-pager --quiet --boot --lines=20 --unit="$unit" ;;
  esac 2>/dev/null
  exit 1
}
if ! error=$(systemctl "$verb" -- "$unit" 2>&1); then
  cause=
  case $error in *'bad unit file setting'*) cause=$(bad_settings "$unit") ;; esac
  printf '%s\\n' "${cause:-$error}" >&2
  fail
fi
[ -z "$error" ] || printf '%s\\n' "$error" >&2
"""
# A start succeeds without doing anything if one of the unit's conditions is not met.
# That is no failure for a oneshot unit, which is not meant to stay running: a restart that a
# Condition…= skips still reports a change. A false Assert…= makes the start, and so the task, fail.
_CONFIRM_CONDITIONS = """
if [ "$(systemctl show -p ActiveState -- "$unit")" = ActiveState=inactive ] &&
  [ "$(systemctl show -p ConditionResult -- "$unit")" = ConditionResult=no ] &&
  [ "$(systemctl show -p Type,RemainAfterExit -- "$unit" | grep -c -e =oneshot -e =no$)" != 2 ] &&
  conditions=$(systemctl cat -- "$unit" | grep '^Condition'); then
  conditions=$(printf %s "$conditions" | tr '\\n' ' ')
  printf 'systemd skipped it, because a condition is not met: %s\\n' "$conditions" >&2
  exit 1
fi
"""
# systemd reports most services as started once it has forked. With Restart=, a service that crashed
# may be active again already, but then it has a new invocation ID.
_CONFIRM_RUNNING = """
[ "$(systemctl show -p Type -- "$unit")" != Type=oneshot ] || exit 0  # new since the reload
invocation=$(systemctl show -p InvocationID -- "$unit")
sleep 1
if ! state=$(systemctl is-active -- "$unit"); then
  echo "it did not stay running and is now $state; its journal is in the task's output" >&2
  fail
elif [ "$(systemctl show -p InvocationID -- "$unit")" != "$invocation" ]; then
  echo "it did not stay running and was restarted; its journal is in the task's output" >&2
  fail
fi
"""
# A socket refuses to start while its service runs.
_RESTART_SOCKET = """
[ -z "$services" ] || systemctl stop -- $services || exit 1
systemctl restart -- "$unit"
result=$?
[ -z "$services" ] || systemctl start -- $services || exit 1
[ "$result" = 0 ] || exit 1
"""
# Disabling removes every link to the unit file, including the one made by "systemctl link".
_DISABLE = """
file=$(readlink "$admin_units/$unit" 2>/dev/null)
systemctl disable -- "$unit" || exit 1
if [ -n "$file" ] && [ ! -L "$admin_units/$unit" ]; then systemctl link -- "$file" || exit 1; fi
"""
_FLUSH = flush('"$admin_units"')
_NOT_MASKED = "; your own unit cannot be masked, so it can still be started on request"
_RUNNING = ("active", "reloading", "refreshing")
_NOT_RUNNING = ("inactive", "failed")
# The lines of _INSPECT that show that something starts a unit, even if the unit is not enabled.
_STARTED_BY = ("WantedBy", "RequiredBy", "BoundBy", "UpheldBy", "TriggeredBy", "HasUnlistedStarter")
# For each startup_type, the results of "systemctl is-enabled" that satisfy it, the usual one first.
_STARTUP_STATES = {
    "automatic": ("enabled", "alias"),
    "manual": ("disabled", "static", "indirect", "linked", "linked-runtime"),
    "disabled": ("masked",),
}


class ServiceParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    name: ServiceName
    """The name of the systemd unit, an alias of the unit, or the name of the Windows service.
    `.service` may be left out."""
    state: Literal["running", "started", "restarted", "reloaded", "stopped", "disabled"] | None = (
        None
    )
    """The state that the service should be in now. `started` is the same as `running`. `disabled`
    stops the service and prevents it from starting."""
    startup_type: Literal["automatic", "manual", "disabled"] | None = None
    """`automatic` starts the service at boot, `manual` starts it only on request, and `disabled`
    prevents it from starting."""
    user: AccountName | None = None
    """Linux only: manages a unit of this account, as with `systemctl --user`."""
    watch: bool = True
    """Linux only: with `false`, a crash of the service does not make the machine
    [unhealthy](../../guides/health.md#watch-a-service)."""
    ensure: Literal["present", "absent"] = "present"
    """Windows only: `absent` stops and removes the service."""
    execute: str = ""
    """Windows only: the program. It must be built to run as a Windows service."""
    arguments: str | None = None
    """Windows only: the arguments of `execute`."""
    display_name: str = ""
    """Windows only: the name in the list of services."""
    run_as: str = ""
    """Windows only: `SYSTEM`, `LOCAL SERVICE` or `NETWORK SERVICE`. A new service gets `SYSTEM` by
    default."""

    def __post_init__(self) -> None:
        if self.arguments is not None and not self.execute:
            raise ValueError("arguments requires execute")
        if self.running and self.startup_type == "disabled":
            message = f"state: {self.state} and startup_type: disabled contradict each other"
            raise ValueError(message)
        if self.state == "disabled" and self.startup_type in ("automatic", "manual"):
            message = f"state: disabled and startup_type: {self.startup_type} contradict each other"
            raise ValueError(message)
        if self.state == "started":
            msgspec.structs.force_setattr(self, "state", "running")

    @property
    def startup(self) -> str | None:
        """The desired startup type, which ``state: disabled`` also sets."""
        return "disabled" if self.state == "disabled" else self.startup_type

    @property
    def running(self) -> bool | None:
        """Whether the service should run, or ``None`` to leave it as it is."""
        return None if self.state is None else self.state not in ("stopped", "disabled")

    @property
    def only_switches_off(self) -> bool:
        """Whether a service that does not exist is as good as the desired one."""
        if self.running or self.startup == "automatic" or self.execute:
            return False
        return self.running is False or self.startup == "disabled"


class Unit(msgspec.Struct, frozen=True, kw_only=True):
    """The state of a systemd unit. ``id`` is its real name, which ``systemctl enable`` requires."""

    id: str
    exists: bool
    active: str
    enabled: str
    config_names: frozenset[str]  # of its own files
    triggered_config_names: frozenset[str]  # of the units that a timer, socket or path starts
    directories: list[str]  # searched for unit files; the administrator's comes first
    needs_reload: bool  # its own files have changed
    triggered_needs_reload: bool
    running_triggered: list[str]
    is_listening: bool  # false only for a socket that is known to have lost an address
    never_wanted: str  # why enabling it does not start it
    not_linked_to: str  # a unit that would start it, if it were enabled again
    disabled_also: str  # a unit that enabling this one would enable; known only if "indirect"
    is_started_by_others: bool
    can_reload: bool
    is_daemon: bool
    exits_after_start: bool
    is_elapsed_timer: bool
    mask_error: str
    is_own: bool  # its file, or its template's, is where a mask would go
    active_trigger: str  # a timer, socket or path that starts it; known only if ``is_own``

    @property
    def is_outdated(self) -> bool:
        """Whether systemd has to be reloaded for this unit to do what its files say."""
        return self.needs_reload or self.triggered_needs_reload


class ServiceModule(PosixModule[ServiceParams, Unit]):
    """Manages a unit with ``systemctl``."""

    def bind(self, args: Args) -> ServiceParams:
        """Validate the params, including systemd's rules for unit names."""
        params = bind(args, ServiceParams)
        refuse_windows_params(params, "ensure", "execute", "display_name", "run_as")
        if not _UNIT.fullmatch(params.name):
            raise invalid(f"name {params.name!r} must be the name of a unit")
        return params

    def title(self, params: ServiceParams) -> str:
        return params.name

    def resources(self, _params: ServiceParams, unit: Unit) -> list[Resource]:
        """Lock the unit by its real name, so that aliases share the lock."""
        return [("service", unit.id)]

    def inspect_script(self, params: ServiceParams, _ctx: TaskContext) -> str:
        """Return the script that prints the unit's properties and all drop-ins on disk."""
        variables = assign(separator=_SEPARATOR, startup=params.startup)
        return _preamble(params.name, params.user) + variables + _INSPECT

    async def inspect(self, params: ServiceParams, ctx: TaskContext) -> Unit:
        """Inspect the unit. A dry run predicts the reload that earlier tasks would require."""
        unit = await super().inspect(params, ctx)
        if not unit.exists and unit.active in _NOT_RUNNING:
            wait_for_earlier_tasks(params, ctx)
        is_sshd = unit.id in ("ssh.service", "sshd.service") and params.user is None
        if is_sshd and ctx.is_remote and _switches_off(params, unit):
            await lockout.guard_ssh_service(unit.id, ctx, masks=params.startup == "disabled")

        def is_pending(names: frozenset[str]) -> bool:
            return any(configures(change.path, names, unit.directories) for change in ctx.unapplied)

        return msgspec.structs.replace(
            unit,
            needs_reload=unit.needs_reload or is_pending(unit.config_names),
            triggered_needs_reload=unit.triggered_needs_reload
            or is_pending(unit.triggered_config_names),
        )

    def parse(self, params: ServiceParams, result: ExecResult) -> Unit:
        """Parse the unit's properties; raise if systemd cannot load the unit."""
        if result.exit_code and "not been booted with systemd" in result.error_text:
            message = f"service requires a running systemd: {error_summary(result)}"
            raise ModuleError(message, Reason.MISSING_PREREQUISITE)
        expect(result, f"cannot inspect service {params.name}")
        own_text, *triggered_texts = result.text.split(f"\n{_SEPARATOR}\n")
        properties = fields(own_text)
        triggered = [fields(text) for text in triggered_texts]
        unit_id = properties.get("Id") or params.name
        directories = re.findall(r"^Directory=(.*)", result.text, re.MULTILINE)
        drop_ins = re.findall(r"^DropIn=(.*)", result.text, re.MULTILINE)
        needs_reload = files_changed(properties, drop_ins, directories)
        # A unit that systemd cannot load is an error, with two exceptions: it is missing and the
        # task only switches it off, or its files have changed and the task reloads systemd to start
        # it.
        load_state = properties.get("LoadState", "unknown")
        is_missing = load_state == "not-found" and params.only_switches_off and not needs_reload
        is_usable = load_state in ("loaded", "masked") or (needs_reload and params.running)
        if not is_usable and not is_missing:
            cause = properties.get("LoadError", "").partition(" ")[2].strip('"')
            cause = properties.get("BadSettings") or cause
            cause = cause or "install the package that provides it"
            raise ModuleError(f"cannot load unit {params.name} ({load_state}): {cause}")
        running_triggered = [
            each["Id"] for each in triggered if each.get("ActiveState") in _RUNNING
        ]
        if properties.get("Accept") == "yes":  # then they are connections, perhaps our own
            running_triggered = []
        oneshot = properties.get("Type") == "oneshot"
        enabled = properties.get("Enabled") or properties.get("UnitFileState", "")
        return Unit(
            id=unit_id,
            exists=not is_missing,
            active=properties.get("ActiveState", ""),
            enabled=enabled,
            config_names=config_names(properties),
            triggered_config_names=frozenset[str]().union(*map(config_names, triggered)),
            directories=directories,
            needs_reload=needs_reload,
            triggered_needs_reload=any(
                files_changed(other, drop_ins, directories) for other in triggered
            ),
            running_triggered=running_triggered,
            is_listening=is_listening(own_text),
            never_wanted=properties.get("NeverWanted", ""),
            not_linked_to=properties.get("NotLinkedTo", ""),
            disabled_also=properties.get("DisabledAlso", ""),
            is_started_by_others=any(properties.get(name) for name in _STARTED_BY),
            can_reload=properties.get("CanReload") != "no",
            is_daemon=unit_id.endswith(".service") and (needs_reload or not oneshot),
            exits_after_start=oneshot and properties.get("RemainAfterExit") == "no",
            is_elapsed_timer=properties.get("SubState") == "elapsed",
            mask_error=properties.get("MaskError", ""),
            is_own="IsOwn" in properties and enabled != "masked",
            active_trigger=properties.get("ActiveTrigger", ""),
        )

    def diff(self, params: ServiceParams, unit: Unit) -> Diff:
        """Compare the states. A reload is listed only if no other change includes it."""
        name = params.name
        startup_changes = _startup_changes(params, unit)
        state_changes = _state_changes(params, unit)
        changes = startup_changes + state_changes
        if _restarts_socket(params, unit):
            if not state_changes:
                changes.append(Change.of(name, "state", before="outdated", after="restarted"))
            changes += [
                Change.of(other, "state", before="active", after="restarted")
                for other in unit.running_triggered
            ]
        if not changes and unit.is_outdated and unit.active in _RUNNING:
            changes = [Change.of(name, "unit files", before="outdated", after="reloaded")]
        if not changes and not unit.exists:
            return Diff(message=f"{name} does not exist")
        note = _NOT_MASKED if _startup(params, unit) != params.startup else ""
        if not changes:
            enabled = unit.enabled or "no unit file"
            return Diff(message=f"{name} is up to date: {unit.active}, {enabled}{note}")
        if params.startup_type == "disabled" and not unit.is_own and startup_changes:
            note = f"; nothing can start it, unlike with startup_type: manual{note}"

        def message(changes: list[Change]) -> str:
            summary = ", ".join(f"{change.before} → {change.after}" for change in changes)
            return f"{name}: {summary}{note}"

        # What systemd calls disabled is "manual" in a task, where "disabled" means masked.
        shown = list(changes)
        for index, change in enumerate(changes):
            if change.after == "disabled" and params.startup == "manual":
                shown[index] = msgspec.structs.replace(change, after="manual")
        return Diff(
            changes=shown,
            message=message(shown),
            essential=without_earlier_state(changes, name, params),
            as_reviewed=(changes, message(changes)),
        )

    def warnings(
        self, params: ServiceParams, unit: Unit, diff: Diff, ctx: TaskContext
    ) -> list[NamedWarning]:
        """Warn about a disabled unit that is still started, or an enabled one that never starts.

        If the task has changes to make, ``change`` gives the second warning afterwards.
        """
        if (
            params.startup == "disabled"
            and unit.is_own
            and unit.active_trigger
            and not ctx.unapplied
        ):
            return [
                Warn.SERVICE_STILL_STARTS.saying(
                    f"{unit.active_trigger} still starts {params.name}: disable that first"
                )
            ]
        if diff.changes:
            return []
        return _startup_warnings(params, unit)

    def unmet(self, params: ServiceParams, unit: Unit) -> list[Change]:
        """Return the remaining differences; a restarted unit only has to be running, or have run.

        The reload is exempt: systemd keeps asking for one while a drop-in is dated in the future.
        """
        if params.state == "restarted" and unit.exits_after_start:
            return _startup_changes(params, unit)
        if params.running:
            params = msgspec.structs.replace(params, state="running")
        return [*_startup_changes(params, unit), *_state_changes(params, unit)]

    async def change(
        self, params: ServiceParams, unit: Unit, diff: Diff, ctx: TaskContext
    ) -> Applied[Unit]:
        """Reload, set the startup type, start or stop, and mask last."""
        state_differs = bool(_state_changes(params, unit))
        starts = state_differs and params.running
        steps = [_preamble(unit.id, params.user)]
        # Always reload before a start: systemd misses an edit that has an older timestamp.
        if unit.is_outdated or starts:
            steps.append(RELOAD)
        if _startup(params, unit) != "disabled" and _startup_changes(params, unit):
            steps += [*_startup_steps(params, unit), _FLUSH]
        if _restarts_socket(params, unit):
            steps += [assign(services=" ".join(unit.running_triggered)), _RESTART_SOCKET]
        elif starts:
            steps += _start_steps(params, unit)
        elif state_differs:
            steps.append(_systemctl("stop"))
        elif unit.needs_reload and unit.is_elapsed_timer:
            steps.append(_systemctl("restart"))  # a reload only reschedules waiting timers
        if _startup(params, unit) == "disabled" and _startup_changes(params, unit):
            steps += [_systemctl("mask"), _FLUSH]
        script, error = "\n".join(steps), f"failed to change service {params.name}"
        if unit.enabled == "transient" and params.state == "stopped" and params.startup is None:
            # A transient unit disappears when it stops, so it cannot be inspected again.
            script += '\n! systemctl is-active --quiet -- "$unit"'
            expect(await ctx.exec(script, stream=True), error)
            state = msgspec.structs.replace(unit, active="inactive")
        else:
            prefer = ("Job for", "Failed")
            state = await self.run_change(
                script, params, ctx, error=error, prefer=prefer, stream=True
            )
        if state is not None:
            for warning in _startup_warnings(params, state):
                ctx.warn(warning)
        return Applied(state=state, message=diff.message)


def wait_for_earlier_tasks(params: ServiceParams, ctx: TaskContext) -> None:
    """Leave a missing service undecided in a dry run, if an earlier task may still install it."""
    if ctx.unapplied:
        raise ModuleError(f"service {params.name} not found")


def without_earlier_state(
    changes: list[Change], name: str, params: ServiceParams
) -> list[Change] | None:
    """Return what a review binds: the state that the service ends in, and all other changes.

    A service can exit or come back at any time, also because of the update that it is restarted
    for. Returns ``None`` if its state does not change.
    """
    state = Change.of(name, "state", after=params.state)
    others = [change for change in changes if change.path != state.path]
    return None if others == changes else [*others, state]


def _preamble(unit: str, user: str | None) -> str:
    if user is not None:
        return NEED + assign(unit=unit, user=user) + _AS_USER + _BAD_SETTINGS
    folders = assign(admin_units=_ADMIN_UNITS, other_units=" ".join(_OTHER_UNITS))
    return NEED + assign(unit=unit) + folders + _AS_SYSTEM + _BAD_SETTINGS


def _systemctl(command: str) -> str:
    return f'systemctl {command} -- "$unit" || exit 1'


def _switches_off(params: ServiceParams, unit: Unit) -> bool:
    """Return whether the task stops a running unit, or keeps it from starting at the next boot."""
    is_disabled = unit.enabled == "enabled" and params.startup in ("manual", "disabled")
    return unit.active in _RUNNING and (params.running is False or is_disabled)


def _restarts_socket(params: ServiceParams, unit: Unit) -> bool:
    """Return whether the unit is a running socket that the task has to restart.

    After an edit, a reload is not enough: it closes the addresses that the socket no longer has,
    and does not open its new ones. A socket that no longer listens is restarted even without an
    edit. With ``Accept=yes``, the socket's connections survive the restart.
    """
    if not unit.id.endswith(".socket") or unit.active not in _RUNNING or params.running is False:
        return False
    if unit.enabled.startswith("masked"):
        return False
    return unit.needs_reload or not unit.is_listening or params.state == "restarted"


def _startup(params: ServiceParams, unit: Unit) -> str | None:
    """Return the startup type to set. A mask would replace the file of one's own unit."""
    return "manual" if params.startup == "disabled" and unit.is_own else params.startup


def _startup_warnings(params: ServiceParams, unit: Unit) -> list[NamedWarning]:
    """Warn if an enabled unit will not start at boot, as when ``WantedBy`` names a missing unit."""
    if params.startup == "automatic" and unit.never_wanted:
        return [
            Warn.SERVICE_NEVER_STARTS.saying(
                f"{params.name} will not start at boot: it is wanted by {unit.never_wanted}"
            )
        ]
    if params.startup == "automatic" and unit.enabled == "enabled" and unit.not_linked_to:
        problem = f"{params.name} is not enabled for {unit.not_linked_to}, which its WantedBy names"
        return [
            Warn.SERVICE_NEVER_STARTS.saying(
                f"{problem}: run systemctl {'--user ' if params.user else ''}reenable {unit.id}"
            )
        ]
    return []


def _startup_changes(params: ServiceParams, unit: Unit) -> list[Change]:
    """Return the change of the startup type, if any. Raise if systemd cannot make that change."""
    name, current, desired = params.name, unit.enabled, _startup(params, unit)
    if desired == "automatic" and current == "enabled" and unit.never_wanted and unit.not_linked_to:
        after = f"enabled for {unit.not_linked_to}"
        return [Change.of(name, "startup", before="never started", after=after)]
    if desired is None or not unit.exists or current in _STARTUP_STATES[desired]:
        return []
    if desired == "automatic" and current == "indirect":
        if other := unit.disabled_also or unit.not_linked_to:
            return [Change.of(name, "startup", before=current, after=f"enabled through {other}")]
        return []
    if desired == "automatic" and current in ("static", "generated") and unit.is_started_by_others:
        return []
    if desired == "automatic" and current == "static":
        target = "default" if params.user else "multi-user"
        if unit.id.endswith((".timer", ".socket")):
            target = f"{unit.id.rpartition('.')[2]}s"
        raise ModuleError(
            f"cannot enable {name}: it has no [Install] section, and no other unit starts it; "
            f"add the lines [Install] and WantedBy={target}.target to its unit file"
        )
    if desired == "disabled" and unit.mask_error:
        stop = "state: stopped with " if params.state == "disabled" else ""
        raise ModuleError(f"cannot mask {name}: {unit.mask_error}; use {stop}startup_type: manual")
    if desired != "disabled" and current in ("generated", "transient"):
        raise ModuleError(f"{name} is a {current} unit: change the configuration that creates it")
    if not current:
        fix = "install the package that provides it, or else remove startup_type"
        raise ModuleError(f"{name} has no unit file: {fix}")
    return [Change.of(name, "startup", before=current, after=_STARTUP_STATES[desired][0])]


def _state_changes(params: ServiceParams, unit: Unit) -> list[Change]:
    """Return the start, stop, restart or reload, if any. Raise if the unit does not allow it."""
    name = params.name
    if params.running is None:
        return []
    satisfied = unit.active in (_RUNNING if params.running else _NOT_RUNNING)
    if satisfied and params.state not in ("restarted", "reloaded"):
        return []
    if satisfied and params.state == "reloaded" and not (unit.can_reload or unit.needs_reload):
        raise ModuleError(f"{name} does not support reloading: use state: restarted")
    runs_once = params.state == "restarted" and unit.exits_after_start
    if params.running and unit.exits_after_start and not (runs_once or unit.needs_reload):
        hint = "use state: restarted to run it, or set RemainAfterExit in the unit"
        raise ModuleError(f"{name} is a oneshot unit and cannot stay running: {hint}")
    if params.running and unit.enabled.startswith("masked") and params.startup is None:
        raise ModuleError(f"{name} is masked: set startup_type to unmask it", obstacle=name)
    if runs_once:
        after = "run once"
    elif satisfied:
        after = params.state
    else:
        after = "active" if params.running else "inactive"
    return [Change.of(name, "state", before=unit.active, after=after)]


def _startup_steps(params: ServiceParams, unit: Unit) -> list[str]:
    """Return the commands that unmask the unit if necessary, and then enable or disable it."""
    steps: list[str] = []
    runtime = unit.enabled.endswith("-runtime")
    if unit.enabled.startswith("masked"):
        steps.append(_systemctl("unmask --runtime" if runtime else "unmask"))
    if params.startup == "automatic":
        return [*steps, _systemctl("enable")]
    if runtime:
        steps.append(_systemctl("disable --runtime"))
    return [*steps, _DISABLE]


def _start_steps(params: ServiceParams, unit: Unit) -> list[str]:
    steps = ["verb=restart" if params.state == "restarted" else "verb=start"]
    if params.state == "reloaded" and unit.active in _RUNNING:
        steps = ["verb=reload"]
    # Clear the start rate limit after a crash loop, and the count of restarts: the health check
    # would take a restart by this task for one more crash.
    if steps != ["verb=reload"]:
        steps.append('systemctl reset-failed -- "$unit" 2>/dev/null')
    steps += [_START, _CONFIRM_CONDITIONS]
    return [*steps, _CONFIRM_RUNNING] if unit.is_daemon else steps


def _lint(task: TaskSpec) -> Iterator[NamedWarning]:
    state = task.params.get("state")
    is_plain_start = state in ("running", "started") and "startup_type" not in task.params
    if task.on_change and is_plain_start:
        message = (
            f"state: {state} leaves a running service as it is: for on_change, write restarted"
        )
        yield NamedWarning(Warn.ON_CHANGE_WITHOUT_RESTART, message, is_advisory=True)


def _trial(machine: Machine) -> Trial | None:
    """A unit in `/run` that sleeps, or a Windows service that is never started."""
    named = {"name": machine.name}
    if machine.windows:
        service = {"execute": HARMLESS_PROGRAM, "startup_type": "disabled"}
        return ensure_trial("service", named, service, {"startup_type": "manual"}, privileged=True)
    if machine.init != "systemd":
        return None
    unit = {"dest": f"/run/systemd/system/{machine.name}.service"}
    return Trial(
        create=[
            ("file", {**unit, "content": "[Service]\nExecStart=/bin/sleep 3600\n"}),
            ("service", {**named, "state": "running"}),
        ],
        remove=[("service", {**named, "state": "stopped"}), ("file", {**unit, "ensure": "absent"})],
        privileged=True,
    )


def _always_changes(args: Args) -> bool:
    return args.get("state") in ("restarted", "reloaded")


def _effects(args: Args) -> Effects:
    """The units of a user are in a home folder that only the target knows."""
    folders = ["/"] if args.get("user") else _UNIT_FOLDERS
    claims = claims_on(args, "service", "name user", "startup_type execute arguments run_as")
    return Effects(configured_by(*folders), reach="action", claims=claims)


def _intent(args: Args) -> str:
    wanted = [str(args[name]) for name in ("ensure", "state", "startup_type") if args.get(name)]
    return f"make sure that the service {args.get('name')} is {' and '.join(wanted) or 'defined'}"


BUILTIN = Builtin(
    ServiceParams,
    ByRuntime(ServiceModule(), "service"),
    Requirements(runtimes=EVERYWHERE, root=True, batchable=True),
    category="system",
    effects=_effects,
    intent=_intent,
    manages_service=True,
    always_changes=_always_changes,
    elevation=ALWAYS,
    lint=_lint,
    ansible={
        "service systemd systemd_service": "{name: player, state: running, startup_type: automatic}"
    },
    param_hints={
        "use": "remove it: Linux needs systemd",
        "start_mode": "write `startup_type: automatic`, or manual or disabled",
        "startup_type=delayed": "leave it out, and run sc.exe config NAME start= delayed-auto "
        "with 'shell'",
        "enabled": "write 'startup_type: automatic' for true, and 'startup_type: manual' for false",
        "masked": "for true, set 'startup_type' to disabled",
        "masked=false": "remove it: a 'startup_type' of automatic or manual unmasks the unit",
        "daemon_reload daemon-reload": "leave it out, or delete the task if it does nothing else: "
        "a service task reloads systemd if the files of its unit have changed, or those of the "
        "service that its timer starts; for a unit without such a task, "
        "run systemctl daemon-reload in a shell task with on_change",
        "scope": "for a user's unit, write 'user: NAME'; the task needs root, so keep "
        "become, but without a become user",
        "scope=system": "remove it: that is the default",
        "scope=global": "run systemctl --global with 'shell'",
    },
    trial=_trial,
)
