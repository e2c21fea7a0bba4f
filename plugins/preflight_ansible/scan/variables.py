"""Refuse a template that would get a wrong value on a machine.

That is a variable which preflight sets and the task does not pass, the literal text
``secret:NAME``, a fact of another machine, or the list of the play's machines.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass, field

from preflight_ansible import refusals, together
from preflight_ansible.scan.content import Map, is_template
from preflight_ansible.scan.hosts import Selection
from preflight_ansible.scan.inventory import InventoryFiles
from preflight_ansible.scan.reads import PlacedRead
from preflight_ansible.scan.templates import reads_of
from preflight_ansible.scan.walk import Walk
from preflight_sdk import Finding, Inventory

_SECRET = re.compile(r"secret:[\w./-]+")


@dataclass
class VariableJudge:
    walk: Walk
    machine: Inventory
    files: InventoryFiles
    passed: Collection[str] | None
    """The names in the task's ``vars``, or ``None`` if only the run knows them."""
    groups_of_others: Collection[str]
    """The groups that are known to have a member other than this machine."""
    selection: Selection
    _judged: set[tuple[str, str]] = field(default_factory=set[tuple[str, str]])

    def judge(self, reads: Iterable[PlacedRead]) -> Iterator[Finding]:
        for placed in reads:
            read, place = placed.read, placed.place
            if read.kind == "variable" and read.name in together.PLAY_HOSTS:
                if len(self.selection.matching(placed.pattern)) > 1:
                    refusal = together.refusal_of_play_hosts(read.name)
                    yield place.finding(refusal.message, refusal.name)
            elif read.kind == "variable" and (read.name, placed.pattern) not in self._judged:
                self._judged.add((read.name, placed.pattern))
                yield from self._judge_variable(placed)
            elif read.kind == "fact":
                is_other_host = read.host not in ("", self.machine.name, *refusals.CONTROLLER_NAMES)
                if is_other_host or read.group in self.groups_of_others:
                    yield place.finding(refusals.facts_of_other_host(read.name))

    def _judge_variable(self, placed: PlacedRead) -> Iterator[Finding]:
        walk, name = self.walk, placed.read.name
        if self.passed is None or name in self.passed or name in walk.local_names:
            return
        if walk.has_unknown_variables:
            return
        definitions: list[Map] | None = [layer for layer in walk.variables if name in layer]
        if not definitions:
            if name in self.machine.variables and not name.startswith("ansible_"):
                yield placed.place.finding(refusals.variable_not_passed(name))
                return
            definitions = self.files.definitions(name, self.machine, placed.playbook_dir)
        if definitions == []:
            definitions = [layer for layer in walk.defaults if name in layer]
        if definitions is None or len(definitions) != 1:  # only Ansible knows which one wins
            return

        # Of a map or list, Ansible renders only the members that a task reads.
        value, written = definitions[0][name], definitions[0].place(name)
        if isinstance(value, str) and _SECRET.fullmatch(value):
            yield written.finding(refusals.literal_secret(name, value))
        elif isinstance(value, str) and is_template(value):
            yield from self.judge(placed._replace(read=it, place=written) for it in reads_of(value))
