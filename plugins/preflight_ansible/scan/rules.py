"""Judge the keywords and modules of the plays and tasks that are certain to run on a machine."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator
from pathlib import Path

from preflight_ansible import refusals, together
from preflight_ansible.guards import SSH_PORT, refusal_of_play
from preflight_ansible.scan.content import Map, Place, as_list, literal, maps_in
from preflight_ansible.scan.hosts import Selection, is_selected, pattern_of
from preflight_ansible.scan.inventory import InventoryFiles
from preflight_ansible.scan.walk import Step, Walk, action
from preflight_ansible.settings import Settings
from preflight_sdk import Finding, Inventory

# The options of ssh that decide where it logs in, or what a command on the machine can use.
_LOST_SSH_OPTION = re.compile(
    r"(?<!\S)-[AJFRlp]\b|(?i:(?:(?<=-o)|\b)(?:ForwardAgent(?![= ]+no)|Proxy(?:Jump|Command)"
    r"|RemoteForward|Se(?:nd|t)Env|HostName|User|Port)(?=[= ]))"
)


def judge_plays(
    walk: Walk, machine: Inventory, passed: Collection[str] | None
) -> Iterator[Finding]:
    for play in walk.plays:
        pattern = pattern_of(play.get("hosts"))
        message = refusal_of_play(literal(pattern), machine.name)
        if message and play in walk.plays_with_tasks:
            yield play.place("hosts").finding(message)
        if not is_selected(machine, pattern):
            continue
        for prompt in maps_in(play.get("vars_prompt")):
            name = literal(prompt.get("name"))
            if name and passed is not None and name not in passed:
                yield prompt.place().finding(refusals.variable_prompt(name))


def judge_together(
    walk: Walk, machine: Inventory, selection: Selection, settings: Settings
) -> Iterator[Finding]:
    """Refuse what needs several of the run's machines together."""

    def judge(setter: Map, keyword: str, pattern: str) -> Iterator[Finding]:
        value = next(iter(as_list(setter.get(keyword))), None)
        if found := together.refusal_of_keyword(keyword, value, len(selection.matching(pattern))):
            yield setter.place(keyword).finding(found.message, found.name)

    defaults = Map(settings.config_file)
    defaults["any_errors_fatal"] = settings.any_errors_fatal
    patterns = [pattern_of(play.get("hosts")) for play in walk.plays_with_tasks]
    for play, pattern in zip(walk.plays_with_tasks, patterns, strict=True):
        if is_selected(machine, pattern) and play in walk.plays:
            for keyword in sorted(together.KEYWORDS.keys() - {"run_once"}):
                yield from judge(play if keyword in play else defaults, keyword, pattern)
    for step in walk.certain_tasks:
        task, setters = step.entry, step.scope.setters
        is_repeatable = "register" not in task and action(task, *together.REPEATABLE_ACTIONS)
        for keyword in filter(setters.__contains__, together.KEYWORDS):
            if not (keyword == "run_once" and is_repeatable):
                yield from judge(setters[keyword], keyword, step.scope.pattern)

    plays = [(pattern, selection.matching(pattern)) for pattern in patterns]
    if found := together.refusal_of_order(plays, machine.members):
        index, refusal = found
        yield walk.plays_with_tasks[index].place("hosts").finding(refusal.message, refusal.name)


def lost_settings(settings: Settings) -> Iterator[Finding]:
    for option in _LOST_SSH_OPTION.findall(settings.ssh_arguments):
        message = refusals.ssh_option_lost(option)
        yield Place(settings.config_file, 0).finding(message, "ansible_setting_lost")


def judge_modules(walk: Walk) -> Iterator[Finding]:
    """Yield the refusals that are the same on every machine."""
    for name, place in walk.missing_roles:
        yield place.finding(refusals.missing_role(name))
    for step in walk.certain_tasks:
        task = step.entry
        if found := action(task, "synchronize", "ansible.posix.synchronize"):
            yield task.place(found[0]).finding(refusals.SYNCHRONIZE)
        found = action(task, "pause")
        if found and not found[1].keys() & {"seconds", "minutes", "_free"}:
            yield task.place(found[0]).finding(refusals.PROMPT)


def judge_connections(
    walk: Walk, machine: Inventory, files: InventoryFiles, settings: Settings
) -> Iterator[Finding]:
    """Refuse the tasks that would need another machine, or another login."""

    def has_variable(setting: str, folder: Path) -> bool:
        """Return whether a variable may outrank the keyword and ``ansible.cfg``."""
        names = (f"ansible_{setting}", f"ansible_ssh_{setting}", "ansible_connection")
        return any(it in walk.names or files.definitions(it, machine, folder) != [] for it in names)

    for host, place in walk.added_hosts:
        if host != machine.name:
            yield place.finding(refusals.ADD_HOST)
    for step in walk.certain_tasks:
        setters, folder = step.scope.setters, step.scope.playbook_dir
        if "connection" in setters or "ansible_connection" in walk.names:
            continue
        if "local_action" in step.entry or settings.transport == "local":
            continue
        host, place = _inherited(step, "delegate_to")
        is_elsewhere = host not in ("", machine.name, *refusals.CONTROLLER_NAMES)
        if is_elsewhere and not files.may_be_local(host, folder):
            yield place.finding(refusals.delegation(host))

        if "delegate_to" in setters:
            continue
        in_config = Place(settings.config_file, 0)
        user, place = _inherited(step, "remote_user")
        if "remote_user" not in setters:
            user, place = settings.remote_user, in_config
        if machine.login and user not in ("", machine.login) and not has_variable("user", folder):
            yield place.finding(refusals.remote_user(user, machine.login))
        port, place = _inherited(step, "port") if "port" in setters else (settings.port, in_config)
        is_lost = port and str(port) != str(SSH_PORT) and machine.name not in machine.ports
        if is_lost and not has_variable("port", folder):
            yield place.finding(refusals.port(port))


def async_warnings(walk: Walk) -> Iterator[Finding]:
    for step in walk.certain_tasks:
        if step.entry.get("async") not in (None, "0"):
            yield step.entry.place("async").finding(refusals.ASYNC)


def _inherited(step: Step, keyword: str) -> tuple[str, Place]:
    """Return a keyword's value, unless that is a template, and where it is set."""
    setter = step.scope.setters.get(keyword, Map())
    return literal(setter.get(keyword)), setter.place(keyword)
