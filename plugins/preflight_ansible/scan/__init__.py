"""Scan the content of a task before a run, without running Ansible on it.

``walk.py`` finds the Ansible tasks that are certain to run, and ``reads.py`` what their templates
read. ``rules.py`` and ``variables.py`` refuse what cannot work. Whatever is not certain is left to
the guards of the run, so that the scan never refuses a correct role.
"""

from __future__ import annotations

import os
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from preflight_ansible.installation import AnsibleMissing, find_ansible_playbook
from preflight_ansible.params import Params, load_params, split_tags
from preflight_ansible.scan import rules
from preflight_ansible.scan.content import Map, literal
from preflight_ansible.scan.hosts import Selection, is_selected
from preflight_ansible.scan.inventory import InventoryFiles
from preflight_ansible.scan.reads import PlacedRead, certain_reads
from preflight_ansible.scan.sources import sources_of
from preflight_ansible.scan.tags import TagFilter
from preflight_ansible.scan.variables import VariableJudge
from preflight_ansible.scan.walk import Scope, Walk
from preflight_ansible.settings import Settings, read_settings
from preflight_ansible.vault import require_password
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
        self._settings: Settings | None = None
        self._selections: dict[tuple[str, ...], Selection] = {}
        self._files: InventoryFiles | None = None
        self._contents: dict[str, list[_Content]] = {}
        self._members: dict[str, set[str]] = {}  # of each group, among the machines seen so far

    def validate(self, ctx: Context, args: Mapping[str, object]) -> ValidateResult:
        params, machine = _known_params(args, ctx.unknown_params), ctx.inventory
        try:
            self._settings = settings = self._settings or read_settings(
                ctx, find_ansible_playbook()
            )
        except AnsibleMissing as exc:
            raise InvalidParams(str(exc).replace("\n", ". ")) from None
        require_password(settings, bool(args.get("vault_password")))
        if machine.selection not in self._selections:
            self._selections[machine.selection] = Selection(machine)
        selection = self._selections[machine.selection]
        self._files = files = self._files or InventoryFiles(machine.ansible_paths)
        for group in ("all", *machine.groups):
            self._members.setdefault(group, set()).add(machine.name)

        content = self._content(params, machine, settings, files)
        passed = None if isinstance(args.get("vars"), str) else params.vars.keys()
        of_others = {group for group, names in self._members.items() if names != {machine.name}}
        variables = VariableJudge(content.walk, machine, files, passed, of_others, selection)
        errors = [
            *content.errors,
            *rules.judge_plays(content.walk, machine, passed),
            *rules.judge_together(content.walk, machine, selection, settings),
            *rules.judge_connections(content.walk, machine, files, settings),
            *variables.judge(content.reads),
        ]
        return ValidateResult(
            errors=_distinct(errors), warnings=_distinct(content.warnings), sources=content.sources
        )

    def _content(
        self, params: Params, machine: Inventory, settings: Settings, files: InventoryFiles
    ) -> _Content:
        key = repr(replace(params, vars={}))
        known = self._contents.setdefault(key, [])
        for content in known:
            selections = content.walk.selections.items()
            if all(is_selected(machine, pattern) == answer for pattern, answer in selections):
                return content

        walk, folder = _walk(params, machine, settings), Path(machine.playbook_folder)
        inventory = [*map(Path, machine.ansible_paths), *files.variable_folders(folder)]
        content = _Content(
            walk,
            certain_reads(walk),
            errors=[*rules.judge_modules(walk)],
            warnings=[*rules.async_warnings(walk), *rules.lost_settings(settings)],
            sources=sources_of(walk, settings, folder, inventory),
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
    if unknown & {"tags", "skip_tags"} and not args.get("module"):
        known["skip_tags"] = "all"  # no task is certain to run
    return Params() if unknown.intersection(_CONTENT) else load_params(known)


def _walk(params: Params, machine: Inventory, settings: Settings) -> Walk:
    for name, file in (("playbook", params.playbook), ("tasks", params.tasks)):
        if file and not os.path.isfile(file):
            raise InvalidParams(f"{name}: there is no file {file}: check the path")
    tags = TagFilter(
        only=frozenset(split_tags(params.tags) + settings.tags),
        skipped=frozenset(split_tags(params.skip_tags) + settings.skip_tags),
    )
    walk, scope = Walk(settings, tags, machine), Scope(Path(machine.playbook_folder))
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
