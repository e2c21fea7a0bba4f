"""Tell the plugin which machines of the whole run each play is for.

Ansible's limit is one machine, but its inventory has all of them, so Ansible's own code decides
what a host pattern matches.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from ansible import template
from ansible.errors import AnsibleError
from preflight_link import ask

refused_variables: list[str] = []
"""The variables that the tasks of the running play must not read."""

_run: dict[str, Any] = {}


def report_order(job: Mapping[str, Any], playbook: Any, manager: Any, loader: Any) -> None:
    """Report the plays that have tasks, before the first of them starts."""
    inventory = manager._inventory
    groups = _groups_of(inventory, job["target"])
    _run.update(job, manager=manager, inventory=inventory, groups=groups)
    if len(job["selection"]) < 2 or len(playbook.get_plays()) < 2:
        return
    plays: list[dict[str, object]] = []
    for play in playbook.get_plays():
        loader.set_basedir(play._included_path or playbook._basedir)  # for its vars_files
        try:
            variables = manager.get_vars(play=play)
            hosts = template.Templar(loader=loader, variables=variables).template(play.hosts)
            if _has_tasks(play):
                plays.append({**_describe(play, hosts), "machines": _machines(hosts)})
        except AnsibleError:  # its pattern needs a result of an earlier play, or is invalid
            continue
    ask("plays", plays=plays)


def report_start(play: Any) -> None:
    """Report the play that is starting. Its keywords have been rendered."""
    machines = _machines(play.hosts)
    # group_by has added only this machine to its groups, but would have added others too.
    new_groups = _groups_of(_run["inventory"], _run["target"]) - _run["groups"]
    if _run["target"] in machines and any(group in str(play.hosts) for group in new_groups):
        machines = _run["selection"]
    values = {
        "machines": len(machines),
        "serial": next(iter(play.serial), None),
        "max_fail_percentage": play.max_fail_percentage,
    }
    has_tasks = _run["target"] in machines or _has_tasks(play)  # which saves compiling it twice
    reply, _ = ask("play", **_describe(play, play.hosts), has_tasks=has_tasks, values=values)
    refused_variables[:] = reply["refused_variables"]


def _describe(play: Any, hosts: Any) -> dict[str, str]:
    patterns = hosts if isinstance(hosts, list) else [hosts]
    return {"hosts": ",".join(map(str, patterns)), "path": play.get_path()}


def _machines(hosts: Any) -> list[str]:
    matching = _run["inventory"].get_hosts(hosts, ignore_limits=True, ignore_restrictions=True)
    return sorted({host.name for host in matching}.intersection(_run["selection"]))


def _groups_of(inventory: Any, name: str) -> set[str]:
    return {group.name for group in inventory.get_host(name).get_groups()}


def _has_tasks(play: Any) -> bool:
    """Return whether the run's tags select any task of a play."""
    variables = _run["manager"].get_vars(play=play)
    try:
        blocks = [block.filter_tagged_tasks(variables) for block in play.compile()]
    except AnsibleError:  # a tag needs a variable of a machine
        return True
    return any(not task.implicit for task in _tasks_in(blocks))


def _tasks_in(entries: list[Any]) -> Iterator[Any]:
    for entry in entries:
        if hasattr(entry, "rescue"):
            yield from _tasks_in([*entry.block, *entry.always])
        else:
            yield entry
