"""What needs several machines together, and therefore cannot work with one Ansible for each.

An entry is refused only if it can matter for the machines that the run has selected, and the user
can overrule it by the name of its warning. The scan and the run's guards both decide here.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from itertools import combinations, permutations
from shlex import quote
from typing import NamedTuple

from preflight_ansible.refusals import ONE_MACHINE

PLAY_HOSTS = ("ansible_play_hosts", "ansible_play_hosts_all", "ansible_play_batch", "play_hosts")
"""The variables that list the machines of a play."""

REPEATABLE_ACTIONS = ("assert", "debug", "fail")
"""These may have ``run_once``, unless they register a result that all machines should share."""

_WAVES = "`rollout: {waves: [1, 25%, rest]}` in preflight's playbook"


class Refusal(NamedTuple):
    name: str
    """The warning in preflight's reference."""
    message: str


def _is_on(value: str, _machines: int) -> bool:
    return value.lower() in ("true", "yes", "on", "y", "t", "1")


def _splits(value: str, machines: int) -> bool:
    """Return whether a number or a percentage of machines is less than all of them."""
    limit = 100 if value.endswith("%") else machines
    return 0 < float(value.removesuffix("%")) < limit


def _stops_others(value: str, machines: int) -> bool:
    return 100 * (machines - 1) / machines > float(value.removesuffix("%"))


def _not_stopping(keyword: str) -> Refusal:
    return Refusal(
        "ansible_errors_fatal",
        f"{keyword} would not stop the other machines, because {ONE_MACHINE}: remove it, and write "
        f"{_WAVES}, which halts at a failure",
    )


KEYWORDS: Mapping[str, tuple[Callable[[str, int], bool], Refusal]] = {
    "any_errors_fatal": (_is_on, _not_stopping("any_errors_fatal")),
    "max_fail_percentage": (_stops_others, _not_stopping("max_fail_percentage")),
    "run_once": (
        _is_on,
        Refusal(
            "ansible_run_once",
            f"run_once would run on every machine, because {ONE_MACHINE}: remove it if the task "
            "may be repeated, or replace it with `when: inventory_hostname == 'NAME'`",
        ),
    ),
    "serial": (
        _splits,
        Refusal(
            "ansible_serial",
            f"serial would not limit anything, because {ONE_MACHINE}: remove it, and write "
            + _WAVES,
        ),
    ),
    "throttle": (
        _splits,
        Refusal(
            "ansible_serial",
            f"throttle would not limit anything, because {ONE_MACHINE}: move it to preflight's "
            "task, as in `throttle: 1`",
        ),
    ),
}
"""For each keyword, whether a value matters in a play for several machines, and the refusal."""


def refusal_of_keyword(keyword: str, value: object, machines: int) -> Refusal | None:
    """Judge a keyword in a play for so many machines. Of ``serial``, pass the first batch."""
    matters, refusal = KEYWORDS[keyword]
    try:
        return refusal if machines > 1 and matters(str(value).strip(), machines) else None
    except ValueError:  # the keyword is not set, or its value is still a template
        return None


def refusal_of_play_hosts(variable: str) -> Refusal:
    """Return the refusal for reading one of ``PLAY_HOSTS`` in a play for several machines."""
    return Refusal(
        "ansible_play_hosts",
        f"{variable} would list only the current machine, because {ONE_MACHINE}: read the play's "
        "group instead, as in `groups['NAME']`",
    )


def refusal_of_order(
    plays: Sequence[tuple[str, Collection[str]]], groups: Mapping[str, Collection[str]]
) -> tuple[int, Refusal] | None:
    """Find a play with a machine that would not wait for an earlier play, and return its index.

    ``plays`` has the host pattern and the selected machines of each play that has tasks.
    """
    members = [set(machines) for _, machines in plays]
    for earlier, later in combinations(range(len(plays)), 2):
        if members[earlier] and members[later] - members[earlier]:
            flags = (f"`-t {quote(_selector(each, groups))}`" for each in _in_order(members))
            return later, Refusal(
                "ansible_play_order",
                f"the play for {plays[later][0]} would not wait for the earlier play for "
                f"{plays[earlier][0]}, and would run even if that fails, because {ONE_MACHINE}: "
                f"apply with {' and then '.join(flags)}, or add `ignore_warnings: "
                "[ansible_play_order]` to preflight's task if the groups are independent",
            )
    return None


def _in_order(plays: Sequence[set[str]]) -> Iterator[set[str]]:
    """Yield the sets of machines that have the same plays, beginning with the earliest plays."""
    alike: dict[tuple[bool, ...], set[str]] = {}
    for machine in set[str]().union(*plays):
        alike.setdefault(tuple(machine in play for play in plays), set()).add(machine)
    return (alike[key] for key in sorted(alike, reverse=True))


def _selector(machines: set[str], groups: Mapping[str, Collection[str]]) -> str:
    """Return a value for ``-t`` that selects exactly these machines."""
    for name, members in groups.items():
        if machines == set(members) and name != "ungrouped":
            return name
    if len(machines) == 1:
        return min(machines)
    for name, other in permutations(groups, 2):
        if machines == set(groups[name]).difference(groups[other]):
            return f"{name},!{other}"
    return ",".join(sorted(machines))
