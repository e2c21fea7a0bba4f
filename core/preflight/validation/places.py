"""Say in which file a machine's variable is set, or where to set it for that machine alone."""

from __future__ import annotations

import os
from collections.abc import Iterable, Sequence
from functools import cached_property

from preflight.parsing.nested import as_dict, as_list, texts_in
from preflight.parsing.source import read_source
from preflight.plan.planner import TargetPlan
from preflight.project.inventory.loader import Project
from preflight.project.playbook.model import Action, action_chain
from preflight.project.playbook.task_texts import Text
from preflight.project.playbook.used_vars import mentioned_names
from preflight.project.root import CONFIG_NAME
from preflight.project.variables import value_at
from preflight.system.listing import first_few


class Places:
    def __init__(self, project: Project) -> None:
        self._project = project

    def of_inputs(self, action: Action, inputs: Iterable[str], plan: TargetPlan) -> str:
        """Name the inventory's variables behind some inputs, as in ``url in screens.csv``."""
        names = set(inputs)
        for level in action_chain(action):
            given = level.inputs.given
            texts = texts_in([given[name] for name in names if name in given])
            read = mentioned_names({} if level.outer else plan.vars, map(Text, texts))
            names = {name for name in names if name not in level.inputs}.union(read or ())
        files = {name: self._file_of(name, plan) for name in sorted(names)}
        return " or ".join(f"{name} in {file}" for name, file in files.items() if file)

    def is_set_for_some(self, name: str) -> bool:
        """Return whether any machine has a variable, even one that this run leaves out."""
        *parents, last = name.split(".")
        layers = map(self._project.variables.layers_of, self._project.hosts)
        return any(last in as_dict(value_at(it.values, parents)) for each in layers for it in each)

    def to_set_for(self, machines: Sequence[str]) -> str:
        """Return the advice for a variable that these machines lack."""
        files = " or ".join(dict.fromkeys(map(self._file_that_lists, machines)))
        return f"set it for {first_few(machines, 5)} in {files}"

    def _file_of(self, name: str, plan: TargetPlan) -> str:
        """Return "" if the value is not from the inventory."""
        if name not in plan.vars:
            return self._file_that_lists(plan.host.name)
        for layer in reversed(self._project.variables.layers_of(plan.host)):
            if name not in layer.values:
                continue
            if layer.values[name] != plan.vars[name] and not as_dict(plan.vars[name]):
                return ""  # the playbook or -e overrides it
            if locate := layer.locations.get(name):
                return self._shown(locate("").file)
            return self._file_that_lists(plan.host.name)
        return ""

    def _file_that_lists(self, machine: str) -> str:
        file = self._project.hosts_file
        return CONFIG_NAME if file is None or machine in self._in_config else self._shown(str(file))

    def _shown(self, file: str) -> str:
        return file.removeprefix(f"{self._project.folder}{os.sep}")

    @cached_property
    def _in_config(self) -> set[str]:
        config = as_dict(read_source(self._project.folder / CONFIG_NAME).data)
        hosts = as_list(as_dict(config.get("inventory")).get("hosts"))
        return {str(as_dict(host).get("name")) for host in hosts}
