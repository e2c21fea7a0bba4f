r"""Runs a program at a set time, at login, or when Windows starts.

```yaml
- name: Restart each night
  scheduled_task:
    path: Exhibit
    name: Nightly restart
    execute: C:\Windows\System32\shutdown.exe
    arguments: /r /t 30
    trigger: daily
    start_at: "03:00"
    run_as: SYSTEM
```

The scheduled task has one trigger and one program. It runs at normal priority and has no time
limit. It does not wait for mains power, a network or an idle machine.

## Choose the account that runs a scheduled task

Always set `run_as`. The trigger `startup` needs a service account such as `SYSTEM`. For a program
with a window, use the trigger `onlogon`, and set `run_as` to the account that logs in.

## Stop or restart a scheduled task

Use `state` without `execute` to start or stop an existing scheduled task without changing its
definition:

```yaml
- name: Restart the player
  scheduled_task: {path: Exhibit, name: Player, state: restarted}
```

Stopping a scheduled task kills the program and its child processes, without asking them to save
their work. `restarted_if_running` does not start a program that is stopped.

A scheduled task counts as running only while the program in `execute` runs. If a program has a
window and must keep running, deploy it as an [app](../../guides/own-app.md).

## Change an existing scheduled task

If the scheduled task already exists, preflight:

- resets its priority, time limit and conditions to the values described at the top of this page;
- removes any additional triggers and programs;
- resets the params that you leave out to their defaults.

Three params are not reset: if you leave out `run_as`, `repeat_every` or `restart_on_failure`, the
scheduled task keeps its current value. Settings that this page does not mention stay as they are.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Annotated, Literal

import msgspec
from msgspec import Meta

from preflight.errors import ModuleError
from preflight.events import Change
from preflight.interfaces.effects import Effects
from preflight.interfaces.module import Args, TaskContext
from preflight.module_support.base import Diff, changed
from preflight.module_support.builtin import Builtin
from preflight.module_support.effects import claims_on
from preflight.module_support.elevation import (
    Elevation,
)
from preflight.module_support.params import bind, invalid
from preflight.module_support.trial import HARMLESS_PROGRAM, Machine, Trial, ensure_trial
from preflight.module_support.windows.accounts import SERVICE_SIDS, USERS_SID, builtin_name
from preflight.modules.windows.support.scripted import BATCHABLE_ON_WINDOWS, ScriptedModule
from preflight.modules.windows.support.task_times import (
    WEEKDAYS,
    Weekday,
    duration_seconds,
    iso_duration,
    parse_start,
)
from preflight.modules.windows.support.task_xml import Task, read_task, write_task
from preflight.project.playbook.model import TaskSpec
from preflight.warnings import NamedWarning, Warn

# A Windows scheduled task is defined by an XML document; support/task_xml.py reads and writes it.
# bind_scheduled_task turns the params into a DesiredTask of one of three kinds: a definition (with
# execute), only a state to start or stop an existing task, or neither, which removes the task.
# _diff compares that with the output of scheduled_task-check.ps1, and its steps are the params of
# scheduled_task-apply.ps1.

_BUILTIN_SIDS = {**SERVICE_SIDS, "users": USERS_SID}
_LOGON_TYPES = {"S4U": 2, "InteractiveToken": 3, "Group": 4}
_SERVICE_LOGON = 5
_PASSWORD_LOGONS = ("Password", "InteractiveTokenOrPassword")
_BELOW_NORMAL_PRIORITY = 7
_REPEAT_SECONDS = range(60, 31 * 24 * 3600 + 1)
_CONTROL_PARAMS = ("name", "path", "state", "enabled")

State = Literal["running", "started", "stopped", "restarted", "restarted_if_running"]


class ScheduledTaskParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    name: Annotated[
        str, Meta(pattern=r'^[^\\/:*?"<>|\x00]+$', description='a name without \\ / : * ? " < > |')
    ]
    """The scheduled task's name."""
    path: str = "\\"
    """The scheduled task's folder in the Task Scheduler. The folder is created if it is missing."""
    execute: str = ""
    """The program. It is required unless `state` is set."""
    arguments: str = ""
    """The program's arguments, as one string."""
    working_dir: str = ""
    """The working directory."""
    trigger: Literal["startup", "onlogon", "daily", "weekly", "once"] = "startup"
    """When the program runs."""
    start_at: str | None = None
    """The time for `daily` and `weekly`, by default `03:00`. `once` needs a date and a time, as in
    `2030-05-01 03:00`."""
    delay: str | int | None = None
    """How long to wait after `startup` or `onlogon`, such as `30s`, `PT30S` or `30`."""
    days: list[Weekday] = []
    """The days for `weekly`, such as `[monday, friday]`."""
    repeat_every: str | int | None = None
    """How often to start the program again after the trigger. A program that is still running is
    left alone. Use `1m` to 31 days, or `0` for never."""
    restart_on_failure: bool | None = None
    """Retries once a minute, up to 255 times, if Windows cannot start the program. For a program
    that crashes or exits, use `repeat_every`."""
    start_now: bool = False
    """Starts the scheduled task during the apply if the scheduled task has just been changed, has
    never run, or could not start last time. A running program is not restarted."""
    state: State | None = None
    """Starts or stops the program now. `started` is the same as `running`."""
    run_as: str = ""
    """The account, such as `SYSTEM`, `LOCAL SERVICE` or `NETWORK SERVICE`. With an ordinary
    account, the program runs only while that account is logged in. `Users` means whoever is logged
    in."""
    run_level: Literal["least", "highest"] = "least"
    """`highest` runs the program with the account's administrator privileges."""
    enabled: bool | None = None
    """`false` keeps the scheduled task but turns its trigger off. The default is `true`. With
    `state: stopped`, the default is `false`."""
    ensure: Literal["present", "absent"] = "present"
    """`absent` removes the scheduled task."""


class DesiredTask(msgspec.Struct, frozen=True, kw_only=True):
    """The desired task, which is removed if both ``task`` and ``state`` are ``None``.

    The target resolves ``run_as`` to a SID. ``any_day`` means that ``start_at`` has no date.
    ``omitted`` lists the fields of ``task`` that keep their existing values.
    """

    folder: str
    name: str
    run_as: str = ""
    task: Task | None = None
    any_day: bool = False
    start_now: bool = False
    state: State | None = None
    enabled: bool | None = None
    omitted: list[str] = []


class TaskState(msgspec.Struct, frozen=True, kw_only=True):
    """The task's definition, empty if it does not exist, and the SID of ``run_as``."""

    xml: str
    sid: str = ""
    started: bool = False
    running: bool = False


def bind_scheduled_task(args: Args) -> DesiredTask:
    """Validate the params, without access to a target."""
    params = bind(args, ScheduledTaskParams)
    if params.state == "started":
        params = msgspec.structs.replace(params, state="running")
    folder = "\\" + re.sub(r"[\\/]+", r"\\", params.path.strip()).strip("\\")
    if params.ensure == "absent":
        if params.state:
            raise invalid("state cannot be combined with ensure: absent: use a task for each")
        return DesiredTask(folder=folder, name=params.name)
    try:
        _validate(params)
        if not params.execute.strip():
            return DesiredTask(
                folder=folder, name=params.name, state=params.state, enabled=params.enabled
            )
        start, any_day = parse_start(params.trigger, params.start_at)
        delay = iso_duration(params.delay)
    except ValueError as exc:
        raise invalid(str(exc)) from exc
    sid = _BUILTIN_SIDS.get(builtin_name(params.run_as), "")
    task = Task(
        execute=params.execute.strip(),
        arguments=params.arguments.strip(),
        working_dir=params.working_dir.strip(),
        trigger=params.trigger,
        start=start,
        delay=delay,
        account=sid,
        run_level=params.run_level,
        enabled=params.state != "stopped" if params.enabled is None else params.enabled,
        logon="Group" if sid == USERS_SID else "InteractiveToken",
        days=",".join(day for day in WEEKDAYS if day in params.days),
        repeat_every=iso_duration(params.repeat_every),
        # The shortest interval and the highest count that the schema allows.
        restart_interval="PT1M" if params.restart_on_failure else "",
        restart_count="255" if params.restart_on_failure else "",
    )
    omitted = [] if params.run_as.strip() else ["account"]
    if params.repeat_every is None:
        omitted += ["repeat_every", "repeat_for", "stops_after_repeats"]
    if params.restart_on_failure is None:
        omitted += ["restart_interval", "restart_count"]
    return DesiredTask(
        folder=folder,
        name=params.name,
        run_as="" if sid else params.run_as.strip(),
        task=task,
        any_day=any_day,
        start_now=params.start_now,
        state=params.state,
        omitted=omitted,
    )


def _validate(params: ScheduledTaskParams) -> None:
    """Raise ``ValueError`` for params that contradict each other."""
    if not params.execute.strip():
        if not params.state:
            raise ValueError("execute is missing")
        controls = {name: getattr(params, name) for name in _CONTROL_PARAMS}
        if params != ScheduledTaskParams(**controls):
            raise ValueError(f"execute is missing: without it, set only {', '.join(controls)}")
    if params.state and params.start_now:
        raise ValueError("set either state or start_now")
    if params.state not in (None, "stopped") and params.enabled is False:
        raise ValueError(f"state {params.state} requires enabled: true")
    if params.delay not in (None, "") and params.trigger not in ("startup", "onlogon"):
        raise ValueError("delay requires trigger startup or onlogon")
    if bool(params.days) != (params.trigger == "weekly"):
        raise ValueError("days is required for trigger weekly, and invalid for other triggers")
    if params.start_now and params.enabled is False:
        raise ValueError("start_now requires enabled: true")
    interval = duration_seconds(params.repeat_every or 0)
    if interval and interval not in _REPEAT_SECONDS:
        raise ValueError("repeat_every must be from 1 minute to 31 days, or 0 for no repetition")


def _diff(desired: DesiredTask, state: TaskState) -> Diff:
    """Compare the definition, and then whether the program runs."""
    diff = _diff_definition(desired, state)
    if desired.state is None:
        return diff
    title, steps = _title(desired), dict(diff.steps)
    actual = "running" if state.running else "stopped"
    if desired.state in ("running", "stopped"):
        changes = changed(title, actual, desired.state, attribute="state")
    elif state.running or desired.state == "restarted":
        # A review sees the program running, so the change must not depend on an earlier stop.
        changes = changed(title, None, "restarted", attribute="state")
    else:
        return diff
    if changes:
        steps |= {"stop": desired.state != "running", "start": desired.state != "stopped"}
    if desired.task is None:
        enabled = desired.state != "stopped" if desired.enabled is None else desired.enabled
        # Without a definition to write, enabling or disabling the task is a step of its own.
        if toggle := changed(title, read_task(state.xml).enabled, enabled, attribute="enabled"):
            changes, steps["enabled"] = changes or toggle, enabled
    return Diff(changes=diff.changes + changes, steps=steps)


def _diff_definition(desired: DesiredTask, state: TaskState) -> Diff:
    """Return the changes that create, edit or remove the task, and the start for ``start_now``."""
    title = _title(desired)
    steps: dict[str, object] = {"folder": desired.folder, "name": desired.name}
    if desired.task is None and desired.state:
        if not state.xml:
            raise ModuleError(f"there is no task {title}: check path and name, or set execute")
        return Diff(steps=steps)
    if desired.task is None:
        changes = changed(title, "a task" if state.xml else None, None)
        return Diff(changes=changes, steps={**steps, "absent": True})
    sid = state.sid or desired.run_as  # in a dry run, a new account has none yet
    task = msgspec.structs.replace(desired.task, account=desired.task.account or sid)
    if state.xml:
        actual = read_task(state.xml)
        if desired.run_as and _unqualified(actual.account) == _unqualified(desired.run_as):
            # Older versions of Windows store the name instead of the SID.
            actual = msgspec.structs.replace(actual, account=sid)
        task = _merge(desired, task, actual)
        changes: list[Change] = []
        for name in task.__struct_fields__:
            changes += changed(title, getattr(actual, name), getattr(task, name), attribute=name)
    else:
        changes = changed(title, None, f"runs {task.execute}")
    if changes:
        steps["xml"] = write_task(task, state.xml)
        steps["logon_type"] = _SERVICE_LOGON if task.is_service else _LOGON_TYPES.get(task.logon)
        if steps["logon_type"] is None:
            message = f"{title} runs with a stored password, which a change would discard"
            raise ModuleError(f"{message}: set run_as to replace its logon", obstacle=title)
    if desired.start_now and (changes or not state.started):
        changes += changed(title, None, "started", attribute="start_now")
        steps["start"] = True
    return Diff(changes=changes, steps=steps)


def _merge(desired: DesiredTask, task: Task, actual: Task) -> Task:
    """Return ``task`` with the existing values that the params do not specify."""
    kept = list(desired.omitted)
    keeps_account = "account" in kept
    # S4U runs the program on an invisible desktop, which suits only a background job.
    hides_window = actual.logon == "S4U" and task.trigger == "onlogon"
    if (keeps_account and not hides_window) or (task.is_service and actual.is_service):
        kept.append("logon")
    # The first ten characters are the date, which does not matter if start_at has only a time.
    if desired.any_day and actual.start[10:] == task.start[10:]:
        kept.append("start")
    # A lower number is a higher priority, so only a priority below normal is reset.
    if int(actual.priority) < _BELOW_NORMAL_PRIORITY:
        kept.append("priority")
    own_names = (_unqualified(desired.run_as), task.account.lower())
    is_own_logon = _unqualified(actual.trigger_user) in own_names
    if task.trigger == "onlogon" and (keeps_account or task.is_service or is_own_logon):
        kept.append("trigger_user")
    task = msgspec.structs.replace(task, **{field: getattr(actual, field) for field in kept})
    # Registering a task again discards its password, which a background job needs.
    needs_password = actual.logon in _PASSWORD_LOGONS and task.trigger != "onlogon"
    if needs_password and msgspec.structs.replace(task, logon=actual.logon) == actual:
        return actual
    return task


def _unqualified(account: str) -> str:
    return account.rpartition("\\")[2].lower()


def _title(desired: DesiredTask) -> str:
    return desired.folder.rstrip("\\") + "\\" + desired.name


def _needs_elevation(args: Args) -> bool:
    if args.get("state") and not args.get("execute"):
        return False  # depends on whose task it is
    is_timed = args.get("trigger") in ("daily", "weekly", "once")
    return not is_timed or bool(args.get("run_as")) or args.get("run_level") == "highest"


def _lint(task: TaskSpec) -> Iterator[NamedWarning]:
    params = task.params
    account = str(params.get("run_as", ""))
    needs_session = "{{" not in account and builtin_name(account) not in SERVICE_SIDS
    if params.get("ensure") == "absent" or not params.get("execute"):
        return
    if needs_session and params.get("trigger", "startup") == "startup":
        message = "trigger startup fires before anyone logs in, so a user's task does not run"
        yield Warn.TASK_NEEDS_SIGN_IN.saying(
            f"{message}: set run_as: SYSTEM, or trigger: onlogon with run_as"
        )
    elif not account.strip():
        message = "without run_as, a new task runs only while the connecting account is logged in"
        yield Warn.TASK_NEEDS_SIGN_IN.saying(
            f"{message} at the screen: set run_as to SYSTEM, Users or an account"
        )


def _trial(machine: Machine) -> Trial:
    """A disabled task."""
    task = {
        "execute": HARMLESS_PROGRAM,
        "trigger": "daily",
        "run_as": "LOCAL SERVICE",
        "enabled": False,
    }
    change = {"arguments": "/user"}
    return ensure_trial("scheduled_task", {"name": machine.name}, task, change, privileged=True)


class _ScheduledTaskModule(ScriptedModule[DesiredTask, TaskState]):
    def warnings(
        self, params: DesiredTask, state: TaskState, diff: Diff, _ctx: TaskContext
    ) -> list[NamedWarning]:
        """Warn about losing a stored password, unless the new account needs none."""
        needs_session = diff.steps.get("logon_type") not in (None, _SERVICE_LOGON)
        if not (needs_session and state.xml and read_task(state.xml).logon in _PASSWORD_LOGONS):
            return []
        return [
            Warn.STORED_PASSWORD_LOST.saying(
                f"changing {_title(params)} discards its stored password, so it would run only "
                "while its account is logged in: for a background job, set run_as: SYSTEM"
            )
        ]

    def unmet(self, params: DesiredTask, state: TaskState, /) -> list[Change]:
        """A restart must leave the program running."""
        if params.state == "restarted":
            params = msgspec.structs.replace(params, state="running")
        elif params.state == "restarted_if_running":
            return _diff_definition(params, state).changes
        return super().unmet(params, state)


_MODULE = _ScheduledTaskModule(
    "scheduled_task",
    bind=bind_scheduled_task,
    query=lambda desired: {
        "folder": desired.folder,
        "name": desired.name,
        "run_as": desired.run_as,
    },
    state=TaskState,
    diff=_diff,
    title=_title,
    resource=lambda desired, _: ("scheduled task", _title(desired)),
    is_free_text=lambda _, change: change.attribute == "arguments",
    account=lambda desired: desired.run_as,
)


def _effects(args: Args) -> Effects:
    aspects = "execute arguments trigger start_at days run_as"
    return Effects(claims=claims_on(args, "task", "name path", aspects))


BUILTIN = Builtin(
    ScheduledTaskParams,
    _MODULE,
    BATCHABLE_ON_WINDOWS,
    bind_scheduled_task,
    category="system",
    effects=_effects,
    elevation=Elevation(
        "at startup or logon, with `run_as`, or with `run_level: highest`", _needs_elevation
    ),
    lint=_lint,
    ansible={"scheduled_task": "{name: Clean, execute: clean.exe, trigger: daily, run_as: SYSTEM}"},
    trial=_trial,
    param_hints={
        "actions": "write `{execute: player.exe, arguments: --kiosk}`",
        "triggers": "write one, as in `{trigger: daily, start_at: '03:00'}`",
        "username": "write `run_as: SYSTEM`, or an account",
    },
)
