"""Read and write Task Scheduler XML, which does not depend on the system language."""

from __future__ import annotations

from datetime import date
from xml.etree import ElementTree
from xml.etree.ElementTree import Element

import msgspec

from preflight.errors import ModuleError
from preflight.module_support.windows.accounts import SERVICE_SIDS, builtin_name
from preflight.modules.windows.support.task_times import WEEKDAYS, iso_duration

_NAMESPACE = "http://schemas.microsoft.com/windows/2004/02/mit/task"
_TRIGGERS = {
    "startup": "BootTrigger",
    "onlogon": "LogonTrigger",
    "daily": "CalendarTrigger",
    "weekly": "CalendarTrigger",
    "once": "TimeTrigger",
}
_LEVELS = {"least": "LeastPrivilege", "highest": "HighestAvailable"}
# The element in Settings of each field of Task, and the value that Windows assumes without it.
_SETTINGS = {
    "time_limit": ("ExecutionTimeLimit", "PT72H"),
    "needs_mains": ("DisallowStartIfOnBatteries", "true"),
    "stops_on_battery": ("StopIfGoingOnBatteries", "true"),
    "needs_idle": ("RunOnlyIfIdle", "false"),
    "needs_network": ("RunOnlyIfNetworkAvailable", "false"),
    "instances": ("MultipleInstancesPolicy", "IgnoreNew"),
    "priority": ("Priority", "7"),
}
# Elements that restrict when a trigger fires, with their neutral values.
_TRIGGER_LIMITS = {
    "Enabled": "true",
    "EndBoundary": "",
    "RandomDelay": "PT0S",
    "ExecutionTimeLimit": "PT0S",
    "ScheduleByWeek/WeeksInterval": "1",
}


class Task(msgspec.Struct, frozen=True, kw_only=True):
    """The managed properties of a task, by default with no condition and no time limit.

    ``account`` is a SID, or empty for the current account. ``logon`` is a LogonType or ``Group``,
    and does not apply to service accounts. The last three fields are read but never written.
    """

    execute: str = ""
    arguments: str = ""
    working_dir: str = ""
    trigger: str = ""
    start: str = ""
    delay: str = ""
    account: str = ""
    run_level: str = "least"
    enabled: bool = True
    logon: str = "InteractiveToken"
    days: str = ""
    trigger_user: str = ""
    repeat_every: str = ""
    repeat_for: str = ""
    stops_after_repeats: str = ""
    restart_interval: str = ""
    restart_count: str = ""
    time_limit: str = "PT0S"
    needs_mains: str = "false"
    stops_on_battery: str = "false"
    needs_idle: str = "false"
    needs_network: str = "false"
    instances: str = "IgnoreNew"
    priority: str = "4"  # normal for CPU, memory and I/O
    trigger_limits: str | None = None
    other_triggers: str | None = None
    other_actions: str | None = None

    @property
    def is_service(self) -> bool:
        """Whether the task runs as a service account, which needs no session."""
        return self.account in SERVICE_SIDS.values()


def write_task(task: Task, existing: str = "") -> str:
    """Return the task's XML, with the unmanaged elements of an ``existing`` definition."""
    root = _parse(existing) if existing else Element("Task")
    root.set("xmlns", _NAMESPACE)
    root.set("version", max(root.get("version", ""), "1.2"))
    triggers = _element(root, "Triggers")
    triggers.clear()
    if task.trigger:  # without a trigger, the task runs only on demand
        _write_trigger(_element(triggers, _TRIGGERS[task.trigger]), task)

    principal = _element(root, "Principals/Principal")
    is_group = task.logon == "Group"
    _remove(principal, "UserId", "GroupId", "LogonType", "RunLevel")
    _write(principal, "GroupId" if is_group else "UserId", task.account)
    _write(principal, "LogonType", "" if is_group or task.is_service else task.logon)
    _write(principal, "RunLevel", _LEVELS[task.run_level])

    settings = _element(root, "Settings")
    for field, (tag, _) in _SETTINGS.items():
        _write(settings, tag, getattr(task, field))
    _write(settings, "Enabled", "true" if task.enabled else "false")
    # Windows accepts DeleteExpiredTaskAfter only together with an EndBoundary.
    _remove(settings, "RestartOnFailure", "DeleteExpiredTaskAfter")
    _write(settings, "RestartOnFailure/Interval", task.restart_interval)
    _write(settings, "RestartOnFailure/Count", task.restart_count)

    actions = _element(root, "Actions")
    actions.clear()
    actions.set("Context", principal.attrib.setdefault("id", "Author"))
    _write(actions, "Exec/Command", task.execute)
    _write(actions, "Exec/Arguments", task.arguments)
    _write(actions, "Exec/WorkingDirectory", task.working_dir)
    return ElementTree.tostring(root, encoding="unicode")


def _write_trigger(trigger: Element, task: Task) -> None:
    _write(trigger, "StartBoundary", task.start)
    _write(trigger, "Repetition/Interval", task.repeat_every)
    _write(trigger, "Repetition/Duration", task.repeat_for)
    _write(trigger, "Repetition/StopAtDurationEnd", task.stops_after_repeats)
    _write(trigger, "UserId", task.trigger_user)
    _write(trigger, "Delay", task.delay)
    if task.trigger == "daily":
        _write(trigger, "ScheduleByDay/DaysInterval", "1")
    elif task.trigger == "weekly":
        _write(trigger, "ScheduleByWeek/WeeksInterval", "1")
        for day in task.days.split(","):
            _element(trigger, f"ScheduleByWeek/DaysOfWeek/{day.title()}")


def read_task(text: str) -> Task:
    """Parse a task's XML, using Windows' defaults for missing elements."""
    root = _parse(text)
    trigger, *other_triggers = root.findall("Triggers/*") or [Element("")]
    action, *other_actions = root.findall("Actions/*") or [Element("")]
    principal, settings = _element(root, "Principals/Principal"), _element(root, "Settings")
    user, group = _read(principal, "UserId"), _read(principal, "GroupId")
    days = {day.tag.lower() for day in trigger.iterfind("ScheduleByWeek/DaysOfWeek/*")}
    limits = [
        f"{path} {value}"
        for path, neutral in _TRIGGER_LIMITS.items()
        if (value := _read(trigger, path)) not in ("", neutral)
    ]
    repeat_for = _read(trigger, "Repetition/Duration")
    task = Task(
        execute=_read(action, "Command"),
        arguments=_read(action, "Arguments"),
        working_dir=_read(action, "WorkingDirectory"),
        trigger=_trigger_name(trigger),
        start=_start(trigger),
        delay=_read_duration(trigger, "Delay"),
        account=group or SERVICE_SIDS.get(builtin_name(user), user),
        run_level="highest" if _read(principal, "RunLevel") == _LEVELS["highest"] else "least",
        enabled=_read(settings, "Enabled") != "false",
        logon="Group" if group else _read(principal, "LogonType") or "InteractiveToken",
        days=",".join(day for day in WEEKDAYS if day in days),
        trigger_user=_read(trigger, "UserId"),
        repeat_every=_read_duration(trigger, "Repetition/Interval"),
        repeat_for=repeat_for,
        stops_after_repeats=repeat_for and _read(trigger, "Repetition/StopAtDurationEnd"),
        restart_interval=_read_duration(settings, "RestartOnFailure/Interval"),
        restart_count=_read(settings, "RestartOnFailure/Count"),
        trigger_limits=", ".join(limits) or None,
        other_triggers=", ".join(map(_trigger_name, other_triggers)) or None,
        other_actions=", ".join(_read(item, "Command") or item.tag for item in other_actions)
        or None,
    )
    values = {field: _read(settings, tag) or default for field, (tag, default) in _SETTINGS.items()}
    return msgspec.structs.replace(task, **values)


def _trigger_name(trigger: Element) -> str:
    if trigger.tag != "CalendarTrigger":
        return next((name for name, tag in _TRIGGERS.items() if tag == trigger.tag), trigger.tag)
    if trigger.find("ScheduleByDay") is None:
        return "monthly" if trigger.find("ScheduleByWeek") is None else "weekly"
    is_daily = _read(trigger, "ScheduleByDay/DaysInterval") in ("", "1")
    return "daily" if is_daily else "every few days"


def _start(trigger: Element) -> str:
    """Return the start boundary. For a recurring trigger, all past dates are equivalent."""
    start = _read(trigger, "StartBoundary")
    if trigger.tag == "TimeTrigger" or start[:10] > date.today().isoformat():
        return start
    return "2020-01-01" + start[10:] if trigger.tag == "CalendarTrigger" else ""


def _parse(text: str) -> Element:
    """Parse a definition, and remove the namespace from its tags."""
    try:
        root = ElementTree.fromstring(text.partition("?>")[2] or text)
    except ElementTree.ParseError as exc:
        raise ModuleError(f"the task's definition cannot be read: {exc}") from exc
    for element in root.iter():
        element.tag = element.tag.removeprefix(f"{{{_NAMESPACE}}}")
    return root


def _read(parent: Element, path: str) -> str:
    return (parent.findtext(path) or "").strip()


def _read_duration(parent: Element, path: str) -> str:
    text = _read(parent, path)
    try:
        return iso_duration(text)
    except ValueError:  # Windows also accepts months and years
        return text


def _element(parent: Element, path: str) -> Element:
    """Return the element at ``path``, creating it if necessary."""
    for tag in path.split("/"):
        child = parent.find(tag)
        parent = ElementTree.SubElement(parent, tag) if child is None else child
    return parent


def _write(parent: Element, path: str, text: str) -> None:
    if text:
        _element(parent, path).text = text


def _remove(parent: Element, *tags: str) -> None:
    parent[:] = [child for child in parent if child.tag not in tags]
