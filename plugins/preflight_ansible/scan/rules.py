"""Judge the keywords and modules of the plays and tasks that are certain to run on a machine."""

from __future__ import annotations

from collections.abc import Collection, Iterator

from preflight_ansible import refusals
from preflight_ansible.guards import REPEATABLE_ACTIONS, refusal_of_play
from preflight_ansible.scan.content import Map, Place, is_true, literal, maps_in
from preflight_ansible.scan.hosts import is_selected, pattern_of
from preflight_ansible.scan.inventory import InventoryFiles
from preflight_ansible.scan.walk import Step, Walk, action
from preflight_sdk import Finding, Inventory


def judge_plays(
    walk: Walk, machine: Inventory, passed: Collection[str] | None
) -> Iterator[Finding]:
    for play in walk.plays:
        pattern = pattern_of(play.get("hosts"))
        if message := refusal_of_play(literal(pattern), machine.name):
            yield play.place("hosts").finding(message)
        if not is_selected(machine, pattern):
            continue
        if play.get("serial") not in (None, "0"):
            yield play.place("serial").finding(refusals.SERIAL)
        for prompt in maps_in(play.get("vars_prompt")):
            name = literal(prompt.get("name"))
            if name and passed is not None and name not in passed:
                yield prompt.place().finding(refusals.variable_prompt(name))


def judge_modules(walk: Walk) -> Iterator[Finding]:
    """Yield the refusals that are the same on every machine."""
    for name, place in walk.missing_roles:
        yield place.finding(refusals.missing_role(name))
    for step in walk.certain_tasks:
        task = step.entry
        run_once, place = _inherited(step, "run_once")
        if is_true(run_once) and ("register" in task or not action(task, *REPEATABLE_ACTIONS)):
            yield place.finding(refusals.RUN_ONCE)
        if found := action(task, "synchronize", "ansible.posix.synchronize"):
            yield task.place(found[0]).finding(refusals.SYNCHRONIZE)
        found = action(task, "pause")
        if found and not found[1].keys() & {"seconds", "minutes", "_free"}:
            yield task.place(found[0]).finding(refusals.PROMPT)


def judge_connections(walk: Walk, machine: Inventory, files: InventoryFiles) -> Iterator[Finding]:
    """Refuse the tasks that would need another machine, or another login."""
    for host, place in walk.added_hosts:
        if host != machine.name:
            yield place.finding(refusals.ADD_HOST)
    for step in walk.certain_tasks:
        setters, folder = step.scope.setters, step.scope.playbook_dir
        if not setters or "connection" in setters or "ansible_connection" in walk.names:
            continue
        if "local_action" in step.entry:
            continue
        host, place = _inherited(step, "delegate_to")
        is_elsewhere = host not in ("", machine.name, *refusals.CONTROLLER_NAMES)
        if is_elsewhere and not files.may_be_local(host, folder):
            yield place.finding(refusals.delegation(host))

        user, place = _inherited(step, "remote_user")
        if user not in ("", machine.login) and machine.login and "delegate_to" not in setters:
            # The variable outranks the keyword.
            has_variable = files.definitions("ansible_user", machine, folder) != []
            if not has_variable and "ansible_user" not in walk.names:
                yield place.finding(refusals.remote_user(user, machine.login))


def async_warnings(walk: Walk) -> Iterator[Finding]:
    for step in walk.certain_tasks:
        if step.entry.get("async") not in (None, "0"):
            yield step.entry.place("async").finding(refusals.ASYNC)


def _inherited(step: Step, keyword: str) -> tuple[str, Place]:
    """Return a keyword's value, unless that is a template, and where it is set."""
    setter = step.scope.setters.get(keyword, Map())
    return literal(setter.get(keyword)), setter.place(keyword)
