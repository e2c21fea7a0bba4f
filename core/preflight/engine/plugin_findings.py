"""Ask the plugins that have ``validate`` what they think of their tasks, before any change.

Each such plugin is started once, without a target. It is asked about every item of its tasks on
every target, unless the variables disable that item. Equal questions are asked only once.

Its errors refuse the run. The exception is an error about only some targets, in a task whose
condition needs a fact: that condition may be there to keep the task from those very targets.
An error that has the name of a warning becomes that warning, so the user's settings decide.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

import msgspec

from preflight.engine.plugin_inventory import PluginInventory
from preflight.errors import PluginError, Problem
from preflight.parsing.nested import as_dict, as_list
from preflight.plan.offline import OfflineRenderer
from preflight.plan.planner import TargetPlan
from preflight.plugins.discovery import DiscoveredPlugin, Discovery
from preflight.plugins.extensions import BECOME, INVENTORY, VALIDATE
from preflight.plugins.protocol import Handshake
from preflight.plugins.schema import InvalidSchemaError, Schema
from preflight.plugins.session import Session
from preflight.plugins.validate_call import Finding, ValidateResponse, call_validate, without_target
from preflight.project.playbook.model import TaskSpec, playbook_folders
from preflight.project.playbook.plugin_sources import SourceLookup
from preflight.system.listing import first_few
from preflight.templating.scope import Scope
from preflight.warnings import NamedWarning, Warn

if TYPE_CHECKING:
    from preflight.engine.preparation import Prepared


class PluginFindings(NamedTuple):
    """What the plugins have found. ``discovery`` has the sources that they have reported."""

    errors: list[Problem]
    warnings: list[NamedWarning]
    discovery: Discovery


class _Question(NamedTuple):
    """One item of a task on one target. ``is_enabled`` is false if that needs the target."""

    task: TaskSpec
    plan: TargetPlan
    params: bytes
    is_enabled: bool


_Answers = list[tuple[_Question, ValidateResponse]]


async def ask_plugins(prepared: Prepared, plugins: Sequence[DiscoveredPlugin]) -> PluginFindings:
    """Start each of ``plugins``, and collect what it says about its tasks."""
    errors: list[Problem] = []
    warnings: list[NamedWarning] = []
    completed: dict[str, DiscoveredPlugin] = {}
    for plugin in plugins:
        async with without_target(plugin, prepared.settings) as session:
            if isinstance(session, PluginError):  # whether that refuses a run is decided elsewhere
                cause = session.message.partition("\n")[0]
                problem = Problem(
                    f"plugin {plugin.name} cannot start, and has not validated its tasks: {cause}",
                    file=str(prepared.playbook.path),
                )
                warnings.append(Warn.PARAMS_NOT_VALIDATED.about(problem, is_advisory=True))
                continue
            answers = await _ask(session, prepared, plugin)
        for task in prepared.playbook.tasks:
            if about_task := [each for each in answers if each[0].task.key == task.key]:
                _sort_findings(task, about_task, plugin, errors, warnings)
        sources = _reported_sources(answers, prepared, plugin)
        completed[plugin.name] = msgspec.structs.replace(plugin, reported_sources=sources)
    found = [completed.get(plugin.name, plugin) for plugin in prepared.discovery.plugins]
    return PluginFindings(
        errors, warnings, msgspec.structs.replace(prepared.discovery, plugins=found)
    )


async def _ask(session: Session, prepared: Prepared, plugin: DiscoveredPlugin) -> _Answers:
    """Return the plugin's answers, up to its first failure."""
    if not session.handshake.has(VALIDATE):
        return []
    answers: _Answers = []
    known: dict[bytes, ValidateResponse] = {}
    for question in _questions(prepared, plugin, session.handshake):
        if question.params not in known:
            known[question.params] = await call_validate(session, question.params)
        answers.append((question, known[question.params]))
        if known[question.params].error:
            break
    return answers


def _questions(
    prepared: Prepared, plugin: DiscoveredPlugin, handshake: Handshake
) -> Iterator[_Question]:
    playbook, start = prepared.playbook, plugin.last_source_folder.absolute()
    params_schema = None
    with suppress(InvalidSchemaError):  # the run warns of it
        params_schema = Schema(handshake.params_schema or {})
    inventory = PluginInventory(prepared.project, playbook.path, prepared.selection)
    for plan in prepared.plans:
        tasks = {task.key: task for task in plan.selected_tasks if task.module == plugin.name}
        if not tasks:
            continue
        renderer = OfflineRenderer(plan.vars, plan.names())
        config, _ = _Values(renderer, renderer.root).of(
            playbook.plugins.get(plugin.name, {}),
            SourceLookup(playbook_folders(playbook.path), start),
            handshake.config_schema,
        )
        common: dict[str, object] = {"config": config}
        if handshake.has(INVENTORY):
            common["inventory"] = inventory.of(plan)
        for task in tasks.values():
            lookup = SourceLookup(task.folders(playbook.path), start)
            items = renderer.for_each(task)
            for scope in renderer.item_scopes(task, items.value if items.is_known else None):
                runs, values = renderer.runs(task, scope), _Values(renderer, scope)
                if runs.is_known and not runs.value:
                    continue
                args, unknown = values.of(task.params, lookup, handshake.params_schema)
                if (args := _as_typed(args, params_schema)) is None:
                    continue
                params = {**common, "args": args, "unknown_params": unknown}
                if handshake.has(BECOME) and (user := values.become_user(task)):
                    params["become"] = {"user": user}
                yield _Question(task, plan, msgspec.json.encode(params), runs.is_known)


def _as_typed(args: dict[str, object], schema: Schema | None) -> dict[str, object] | None:
    """Convert the params as a run does. Return None if the schema's own errors are to be shown."""
    with suppress(InvalidSchemaError):
        if schema is not None and schema.violations(args):
            return None if schema.early_violations(args) else dict(schema.fit(args))
    return args


class _Values:
    """Renders values for one item. A string that needs the target or a secret stays as it is."""

    def __init__(self, renderer: OfflineRenderer, scope: Scope) -> None:
        self._renderer = renderer
        self._scope = scope

    def of(
        self, written: dict[str, object], lookup: SourceLookup, schema: object
    ) -> tuple[dict[str, object], list[str]]:
        """Return params or a config with full paths, and the names that are not fully known."""
        known: dict[str, object] = {}
        unknown: dict[str, object] = {}
        for name, value in written.items():
            if (rendered := self._renderer.value(value, self._scope)).is_known:
                known[name] = rendered.value
            else:
                unknown[name] = self._partly(value)
        return {**written, **lookup.with_full_paths(known, schema), **unknown}, [*unknown]

    def become_user(self, task: TaskSpec) -> str:
        """Return the task's account, or "" if it certainly has no ``become``."""
        if task.become is None:
            return ""
        fields = as_dict(task.become)
        enabled = self._renderer.value(fields.get("enabled", True), self._scope)
        if enabled.is_known:
            answer = self._renderer.condition("enabled", Scope(item={"enabled": enabled.value}))
            if answer.is_known and not answer.value:
                return ""
        return str(self._partly(fields.get("user")) or "root")

    def _partly(self, value: object) -> object:
        if (rendered := self._renderer.value(value, self._scope)).is_known:
            return rendered.value
        if members := as_dict(value):
            return {key: self._partly(member) for key, member in members.items()}
        return [*map(self._partly, as_list(value))] or value


def _sort_findings(
    task: TaskSpec,
    answers: _Answers,
    plugin: DiscoveredPlugin,
    errors: list[Problem],
    warnings: list[NamedWarning],
) -> None:
    """Add each finding about a task once, to ``errors`` or to ``warnings``."""
    targets = {question.plan.host.name for question, _ in answers}
    found: dict[tuple[Finding, bool], list[_Question]] = {}
    for question, response in answers:
        if response.error:
            errors.append(
                task.problem(f"plugin {plugin.name} failed in validate: {response.error}")
            )
        for is_error, findings in ((True, response.errors), (False, response.warnings)):
            for finding in findings:
                found.setdefault((finding, is_error), []).append(question)
    for (finding, is_error), questions in found.items():
        names = list(dict.fromkeys(question.plan.host.name for question in questions))
        is_general = len(names) == len(targets)
        message = finding.message if is_general else f"{finding.message} (on {first_few(names)})"
        problem = task.problem(message)
        if finding.file:
            problem.file = os.path.abspath(plugin.folder / finding.file)
            problem.line = finding.line
        refuses = is_error and (is_general or any(question.is_enabled for question in questions))
        if name := next((name for name in Warn if name == finding.name), None):
            warnings.append(task.warning(name.saying(message, is_advisory=not refuses)).at(problem))
        elif refuses:
            errors.append(problem)
        else:
            warnings.append(task.warning(Warn.FROM_PLUGIN.saying(message)).at(problem))


def _reported_sources(
    answers: _Answers, prepared: Prepared, plugin: DiscoveredPlugin
) -> tuple[tuple[str, str, tuple[str, ...]], ...]:
    """Return each task's sources on each target, by names that work in any checkout."""
    project, start = prepared.project.folder, plugin.last_source_folder.absolute()
    names: dict[tuple[str, str], str] = {}  # by task and path, for all targets
    found: dict[tuple[str, str], set[str]] = {}
    for question, response in answers:
        task, target = question.task, str(question.plan.names()["name"])
        for source in response.sources:
            if (task.key, source) not in names:
                lookup = SourceLookup(task.folders(prepared.playbook.path), start)
                path = Path(os.path.abspath(plugin.folder / os.path.expanduser(source)))
                names[task.key, source] = lookup.portable_name(path, project)
            found.setdefault((task.key, target), set()).add(names[task.key, source])
    return tuple((*key, tuple(sorted(sources))) for key, sources in found.items())
