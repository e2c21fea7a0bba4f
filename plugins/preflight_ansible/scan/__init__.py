"""Scan the content of a task before a run, without running Ansible on it.

``walk.py`` finds the Ansible tasks that are certain to run, and ``reads.py`` what their templates
read. ``rules.py`` and ``variables.py`` refuse what cannot work. Whatever is not certain is left to
the guards of the run, so that the scan never refuses a correct role.
"""

from __future__ import annotations

import os
from collections.abc import Mapping
from pathlib import Path
from typing import NamedTuple

from preflight_ansible.installation import AnsibleMissing, find_ansible_playbook
from preflight_ansible.params import Params, load_params
from preflight_ansible.scan import rules
from preflight_ansible.scan.content import Map, literal
from preflight_ansible.scan.hosts import is_selected
from preflight_ansible.scan.inventory import InventoryFiles
from preflight_ansible.scan.reads import PlacedRead, certain_reads
from preflight_ansible.scan.search_paths import SearchPaths, search_paths
from preflight_ansible.scan.sources import sources_of
from preflight_ansible.scan.variables import VariableJudge
from preflight_ansible.scan.walk import Scope, Walk
from preflight_sdk import Context, Finding, InvalidParams, Inventory, ValidateResult

_CONTENT = ("playbook", "roles", "tasks", "module")


class _Content(NamedTuple):
    """What is the same for all machines that the same plays are for."""

    walk: Walk
    reads: list[PlacedRead]
    errors: list[Finding]
    warnings: list[Finding]
    sources: list[Path]


class Scanner:
    """Answers ``validate`` for all tasks and machines of one run, and reads their files once."""

    def __init__(self) -> None:
        self._paths: SearchPaths | None = None
        self._files: InventoryFiles | None = None
        self._contents: dict[str, list[_Content]] = {}
        self._members: dict[str, set[str]] = {}  # of each group, among the machines seen so far

    def validate(self, ctx: Context, args: Mapping[str, object]) -> ValidateResult:
        params, machine = _known_params(args, ctx.unknown_params), ctx.inventory
        try:
            self._paths = self._paths or search_paths(ctx, find_ansible_playbook())
        except AnsibleMissing as exc:
            raise InvalidParams(str(exc).replace("\n", ". ")) from None
        self._files = files = self._files or InventoryFiles(machine.ansible_paths)
        for group in ("all", *machine.groups):
            self._members.setdefault(group, set()).add(machine.name)

        content = self._content(params, machine, self._paths, files)
        passed = None if isinstance(args.get("vars"), str) else params.vars.keys()
        of_others = {group for group, names in self._members.items() if names != {machine.name}}
        errors = [
            *content.errors,
            *rules.judge_plays(content.walk, machine, passed),
            *rules.judge_connections(content.walk, machine, files),
            *VariableJudge(content.walk, machine, files, passed, of_others).judge(content.reads),
        ]
        return ValidateResult(
            errors=_distinct(errors), warnings=_distinct(content.warnings), sources=content.sources
        )

    def _content(
        self, params: Params, machine: Inventory, paths: SearchPaths, files: InventoryFiles
    ) -> _Content:
        key = repr((params.playbook, params.roles, params.tasks, params.module, params.args))
        known = self._contents.setdefault(key, [])
        for content in known:
            selections = content.walk.selections.items()
            if all(is_selected(machine, pattern) == answer for pattern, answer in selections):
                return content

        walk, folder = _walk(params, machine, paths), Path(machine.playbook_folder)
        inventory = [*map(Path, machine.ansible_paths), *files.variable_folders(folder)]
        content = _Content(
            walk,
            certain_reads(walk),
            errors=[*rules.judge_modules(walk)],
            warnings=[*rules.async_warnings(walk)],
            sources=sources_of(walk, paths, folder, inventory),
        )
        known.append(content)
        return content


def _known_params(args: Mapping[str, object], unknown: frozenset[str]) -> Params:
    """Return a task's params, without those that only the run can render."""
    known: dict[str, object] = {
        name: value
        for name, value in args.items()
        if name not in unknown or isinstance(value, dict)  # whose keys are known
    }
    return Params() if unknown.intersection(_CONTENT) else load_params(known)


def _walk(params: Params, machine: Inventory, paths: SearchPaths) -> Walk:
    for name, file in (("playbook", params.playbook), ("tasks", params.tasks)):
        if file and not os.path.isfile(file):
            raise InvalidParams(f"{name}: there is no file {file}: check the path")
    walk, scope = Walk(paths, machine), Scope(Path(machine.playbook_folder))
    if params.playbook:
        walk.playbook(Path(params.playbook), scope)
        return walk

    # Like the play that the plugin generates. Its findings have no file, and so appear at the task.
    play, task = Map(), Map()
    if params.tasks:
        task["import_tasks"] = params.tasks
    elif params.module:
        # Ansible does not render these arguments, so the scan must not see their templates.
        task[params.module] = arguments = Map()
        arguments.update({name: literal(value) for name, value in params.args.items()})
    play.update(hosts="all", roles=params.roles, tasks=[task])
    walk.play(play, scope)
    return walk


def _distinct(findings: list[Finding]) -> list[Finding]:
    return list({(each.file, each.line, each.message): each for each in findings}.values())
