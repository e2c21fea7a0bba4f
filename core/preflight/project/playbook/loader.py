"""Load a playbook with its imports and actions, collecting the problems of all files.

``engine/preparation.py`` calls :func:`read_playbook`, which works in four stages:

1. Read each playbook file into steps (``steps.py``), with the imports before their importer.
2. Give the steps their keys, load the actions that they use, and sort them by their dependencies.
3. Replace each use of an action with its tasks (``expansion.py``).
4. Link each task to the registered results that it reads (``used_vars.py``).

A mistake is recorded in ``problems``, and loading continues without the invalid part. Errors that
would only follow from it are left out: those about the inputs of a *broken* action, and about
unknown task names in a *partial* playbook, which is one with an unreadable import.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import reduce
from pathlib import Path

import msgspec
from msgspec.structs import replace

from preflight.builtin_actions import rules_of
from preflight.errors import ConfigError, Problem, sort_problems
from preflight.parsing.nested import as_dict, as_list, as_str
from preflight.parsing.source import Source, read_source
from preflight.parsing.suggest import did_you_mean, nearest
from preflight.project.playbook.action_file import ActionFile
from preflight.project.playbook.ansible import list_problems
from preflight.project.playbook.config_namesakes import with_config_files
from preflight.project.playbook.expansion import MAX_TASKS, Expansion, merge_become
from preflight.project.playbook.graph import TaskIndex, toposort
from preflight.project.playbook.health import health_error, with_health_defaults
from preflight.project.playbook.inlined_scripts import read_action_source
from preflight.project.playbook.key_errors import file_violations
from preflight.project.playbook.model import (
    HEALTH_PREFIX,
    Builtins,
    Playbook,
    PlaybookFile,
    TaskSpec,
)
from preflight.project.playbook.raw import RawAction, RawPlaybook, split_names
from preflight.project.playbook.role_files import RoleFiles, is_in_roles
from preflight.project.playbook.steps import Step, StepReader
from preflight.project.playbook.task_keys import key_text, task_keys
from preflight.project.playbook.used_vars import link_results
from preflight.project.rollout import PARSERS, RolloutOptions
from preflight.project.schema import convert as as_type
from preflight.project.variables import merge_into
from preflight.system.paths import case_hint, resolve_path
from preflight.templating.inputs import Input, TextOrList, coerce
from preflight.templating.template import UnknownKey, has_template

_MAX_DEPTH = 100  # nesting of 'import' or 'uses'

FindAction = Callable[[str], Path]
"""Returns the file of the action that ``uses`` names, or raises :class:`ConfigError`."""


def read_playbook(
    path: Path,
    *,
    builtins: Builtins,
    find_action: FindAction,
    config_files: Sequence[Path] = (),
    hosts_file: Path | None = None,
) -> tuple[Playbook, list[Problem]]:
    """Load a playbook without its invalid tasks, and return it with all problems.

    ``builtins`` are the modules that can be used directly as task keys. ``config_files`` are the
    project's configuration and inventory, of which one may be the ``hosts_file``. Raises
    :class:`ConfigError` only if the file cannot be read as a playbook at all.
    """
    loader = _Loader(builtins, find_action)
    playbook = link_results(with_config_files(loader.playbook(path), config_files, hosts_file))
    return playbook, sort_problems(loader.problems)


def load_action(ref: str, *, builtins: Builtins, find_action: FindAction) -> RawAction:
    """Load the action that ``ref`` names, and validate the actions that it uses.

    Raises :class:`ConfigError` with the problems of all files.
    """
    loader = _Loader(builtins, find_action)
    data = loader.action(ref)
    inputs = as_dict(as_dict(data).get("inputs"))
    problems = [each for each in loader.problems if not UnknownKey.is_below(each.message, inputs)]
    if problems:
        raise ConfigError(sort_problems(problems))
    return as_type(data, RawAction)


class _Loader:
    """Loads each file once. Invalid values are reported and replaced by their defaults."""

    def __init__(self, builtins: Builtins, find_action: FindAction) -> None:
        self._builtins = builtins
        self._find_action = find_action
        self.problems: list[Problem] = []
        self._actions: dict[str, ActionFile] = {}
        self._broken: set[str] = set()
        self._action_stack: list[str] = []
        self._import_stack: dict[str, str] = {}
        self._is_partial = False
        self._files: dict[str, PlaybookFile] = {}  # by real path
        self._vars: dict[str, object] = {}
        self._plugins: dict[str, object] = {}
        self._targeted_plugins: dict[str, object] = {}  # set by imports with targets
        self._rollout = RolloutOptions()
        self._role_files = RoleFiles()
        self._become: list[object] = []  # in increasing precedence

    def playbook(self, path: Path) -> Playbook:
        source = self._read_playbook(path)
        document = source.data

        # Tasks and health checks are sorted separately, and the health checks come last.
        loaded = self._load_file(source)
        steps = self._sort_steps([step for step in loaded if step.path[0] == "tasks"])
        checks = [step for step in loaded if step.path[0] == "health"]
        steps += self._sort_steps(checks, HEALTH_PREFIX)
        if isinstance(source.data, str | int | float):  # already reported
            raise ConfigError(self.problems)

        tasks: list[TaskSpec] = []
        expansion = Expansion(steps, self._actions, self.problems)
        has_become = False
        try:
            become = reduce(merge_become, self._become, None)
            of_imports = (reduce(merge_become, step.file_become, None) for step in steps)
            has_become = any(each is not None for each in (become, *of_imports))
            tasks = expansion.expand(become)
        except ConfigError as exc:
            self.problems += exc.problems
        tasks = [self._health_check(task) if task.is_health else task for task in tasks]
        return Playbook(
            name=as_str(as_dict(document).get("name")) or path.stem,
            path=path,
            vars=self._vars,
            tasks=tasks,
            empty_reason="" if tasks else _empty_reason(source.data),
            is_partial=self._is_partial,
            omitted_results=frozenset(expansion.omitted_results),
            description=as_str(as_dict(document).get("description")),
            plugins={
                name: as_dict(as_dict(entry).get("config")) for name, entry in self._plugins.items()
            },
            files=list(self._files.values()),
            rollout=self._rollout,
            role_sources=self._role_files.sources,
            default_sources=self._role_files.default_sources,
            role_warnings=self._role_files.warnings,
            action_plugins={ref: file.plugins for ref, file in self._actions.items()},
            is_one_off=as_dict(document).get("one_off") is True,
            has_become=has_become,
            declines_become=any(each is False for each in self._become),
        )

    def _read_playbook(self, path: Path) -> Source:
        source = read_source(path)
        if isinstance(source.data, list):
            raise ConfigError(list_problems(source, self._builtins))
        return source

    def _health_check(self, task: TaskSpec) -> TaskSpec:
        if message := health_error(task, self._builtins):
            step = [task, *task.actions][-1]  # the line that the playbook's author can change
            inner = "" if step is task else f"its task {task.name!r}: "
            if not any(known.line == step.line for known in self._problems_in(step.file)):
                self.problems.append(step.problem(inner + message))
        return with_health_defaults(task, self._builtins)

    def _problems_in(self, file: Path) -> Iterator[Problem]:
        return (problem for problem in self.problems if problem.file == str(file))

    def action(self, ref: str) -> object:
        """Load an action and its dependencies, and return its raw document."""
        source = read_action_source(self._find_action(ref))
        self._action_stack.append(ref)
        self._actions[ref] = self._action(source)
        return source.data

    def _load_file(self, source: Source) -> list[Step]:
        """Return a playbook's steps after those of its imports, and merge its variables last."""
        if len(as_list(as_dict(source.data).get("tasks"))) > MAX_TASKS:
            raise ConfigError([source.problem(f"has more than {MAX_TASKS} tasks: split it")])
        real_path = os.path.realpath(source.file)
        # The entries that this file and its imports add to _become start here.
        become_start = len(self._become)
        self._import_stack[real_path] = source.file
        reader = StepReader(source, self._builtins)
        reader.report((), file_violations(source.data, RawPlaybook, self._builtins))
        document = as_dict(source.data)
        steps: list[Step] = []
        for index, name in enumerate(as_list(document.get("import"))):
            if isinstance(name, str):
                steps += self._import(source, index, name)
        del self._import_stack[real_path]

        defaults = as_dict(document.get("defaults"))
        for path, become in (
            (("defaults", "become"), defaults.get("become")),
            (("become",), document.get("become")),
        ):
            self._become.append(reader.become(path, become))
        targets = _read_targets(reader, document)
        self._files[real_path] = PlaybookFile(
            path=Path(source.file),
            targets=targets,
            line=source.position(("targets",), key=True)[0] if targets else 0,
            vars=as_dict(document.get("vars")),
        )
        reader.check_templates(("vars",), document.get("vars"))
        reader.reject_templates(("name",), document.get("name"))
        merge_into(self._vars, as_dict(document.get("vars")))
        merge_into(self._plugins, as_dict(document.get("plugins")))
        self._rollout = _read_rollout(reader, document).over(self._rollout)
        steps += reader.steps(document.get("tasks"))
        steps += reader.steps(document.get("health"), "health")

        # The settings of an import with its own targets are not meant for the other targets. Move
        # its `become` from the whole playbook to its own steps.
        if targets and self._import_stack:
            own, self._become = self._become[become_start:], self._become[:become_start]
            steps = [step._replace(file_become=(*own, *step.file_become)) for step in steps]
            for name, entry in as_dict(document.get("plugins")).items():
                if self._targeted_plugins.setdefault(name, entry) != entry:
                    message = "another import has other settings, and all targets share them"
                    reader.add_error(("plugins", name), f"{message}: use the same, with variables")
        self.problems += reader.problems
        return steps

    def _import(self, source: Source, index: int, name: str) -> list[Step]:
        """Return the steps of an imported playbook, or none if it was already imported."""
        path = resolve_path(Path(source.file).parent, name)
        real = os.path.realpath(path)
        message = ""
        if real in self._import_stack:
            chain = list(self._import_stack.values())[list(self._import_stack).index(real) :]
            message = f"import cycle: {' -> '.join([*chain, chain[0]])}"
        elif len(self._import_stack) >= _MAX_DEPTH:
            message = f"imports are nested more than {_MAX_DEPTH} levels deep"
        elif not os.path.isfile(path):
            hint = " (templates are not allowed here)" if has_template(name) else ""
            hint = " (it is a directory)" if os.path.isdir(path) else hint
            message = f"playbook {name!r} not found{hint}; looked for {path}{case_hint(path)}"
        if message:
            self.problems.append(source.problem(message, ("import", index)))
            self._is_partial = True
            return []
        try:
            steps = [] if real in self._files else self._load_file(self._read_playbook(path))
        except ConfigError as exc:
            self.problems += exc.problems
            self._is_partial = True
            return []
        self._files[real].importers.append(Path(source.file))
        return steps

    def _sort_steps(self, steps: Sequence[Step], prefix: str = "") -> list[Step]:
        """Assign keys to sibling steps, resolve their references and sort them for execution."""
        texts = [key_text(step.spec.name, step.spec.id) for step in steps]
        keys = [prefix + key for key in task_keys(texts)]
        specs = [replace(step.spec, key=key) for step, key in zip(steps, keys, strict=True)]
        by_key = {
            spec.key: step._replace(spec=spec) for step, spec in zip(steps, specs, strict=True)
        }
        for step in steps:
            if step.uses:
                self._load_used_action(step)
        index = TaskIndex(specs)
        specs = [self._resolve_references(step, index, steps) for step in by_key.values()]
        ordered, cycle = toposort(specs)
        if cycle:
            names = " -> ".join(spec.id or spec.name for spec in (*cycle, cycle[0]))
            message = f"dependency cycle: {names}; remove one depends_on"
            self.problems.append(by_key[cycle[0].key].problem(message, "depends_on"))
        return [by_key[spec.key]._replace(spec=spec) for spec in ordered or specs]

    def _resolve_references(self, step: Step, index: TaskIndex, steps: Sequence[Step]) -> TaskSpec:
        """Return the step's task with keys instead of names in its dependencies."""
        spec = step.spec
        if message := index.id_conflict(spec):
            self.problems.append(step.problem(message, "id"))

        def resolve(field: str, references: list[str]) -> Iterator[str]:
            for position, reference in enumerate(references):
                try:
                    yield index.resolve(reference, spec)
                except LookupError as exc:
                    if not self._is_partial:  # otherwise it may be in the unreadable import
                        hint = self._nested_task_hint(steps, reference)
                        self.problems.append(step.problem(f"{exc}{hint}", field, position))

        on_change = list(resolve("on_change", spec.on_change))
        depends_on = dict.fromkeys([*resolve("depends_on", spec.depends_on), *on_change])
        return replace(spec, depends_on=list(depends_on), on_change=on_change)

    def _nested_task_hint(self, steps: Sequence[Step], name: str) -> str:
        """Return a hint if ``name`` is a task inside an action, where it cannot be referenced."""
        for step in steps:
            inner_steps = self._actions[step.uses].steps if step.uses in self._actions else []
            if any(name in (inner.spec.name, inner.spec.id) for inner in inner_steps):
                return f": it is inside the action {step.uses}, so refer to {step.spec.name!r}"
        return ""

    def _load_used_action(self, step: Step) -> None:
        """Load the action that a step uses, and validate the step's inputs against it."""
        ref = step.uses
        if ref in self._action_stack:
            chain = " -> ".join([*self._action_stack[self._action_stack.index(ref) :], ref])
            self.problems.append(step.problem(f"the action uses itself: {chain}", "uses"))
            return
        if ref not in self._actions:
            self._action_stack.append(ref)
            try:
                if len(self._action_stack) > _MAX_DEPTH:
                    raise ConfigError(f"actions are nested more than {_MAX_DEPTH} levels deep")
                self._actions[ref] = self._action(read_action_source(self._find_action(ref)))
            except ConfigError as exc:
                self._actions[ref] = ActionFile(steps=[], inputs={})
                self._broken.add(ref)
                if not has_template(ref):  # which is already reported
                    self.problems += [
                        problem if problem.file else step.problem(problem.message, "uses")
                        for problem in exc.problems
                    ]
            finally:
                self._action_stack.pop()
        if ref not in self._broken:  # a broken action's inputs are unknown
            self._check_inputs(step, self._actions[ref])

    def _action(self, source: Source) -> ActionFile:
        """Read the file of the action on top of ``_action_stack``."""
        reader = StepReader(source, self._builtins)
        errors = file_violations(source.data, RawAction, self._builtins)
        reader.report((), errors)
        document = as_dict(source.data)
        become = reader.become(
            ("defaults", "become"), as_dict(document.get("defaults")).get("become")
        )
        declared = RawAction(tasks=[]) if errors else as_type(document, RawAction)
        inputs = declared.inputs
        for name in inputs.keys() & rules_of(self._action_stack[-1]).list_inputs:
            if inputs[name].type is None:  # an older bundle's copy takes only a string
                inputs[name] = TextOrList(**msgspec.structs.asdict(inputs[name]))
        for name, declaration in inputs.items():
            path = ("inputs", name, "default")
            reader.check_templates(path, declaration.default)
            reader.add_error(path, _type_error(declaration.default, declaration))
        steps = reader.steps(document.get("tasks"))
        self.problems += reader.problems
        if errors:
            self._broken.add(self._action_stack[-1])
        in_roles = is_in_roles(self._action_stack[-1], Path(source.file))
        role = self._role_files.read(Path(source.file).parent, inputs, in_roles=in_roles)
        return ActionFile(
            steps=self._sort_steps(steps),
            inputs=inputs,
            become=become,
            role=role,
            in_roles=in_roles,
            plugins=declared.plugins,
        )

    def _own_task_hint(self, name: str) -> str:
        """Show the task to write if ``name`` is a module."""
        if (builtin := self._builtins.get(name)) is None:
            return ""
        fields = msgspec.structs.fields(builtin.params)
        params = ", ".join(f"{each.encode_name}: …" for each in fields if each.required) or "…"
        return f"; add a task for it: '- {name}: {{{params}}}', and see 'preflight help {name}'"

    def _check_inputs(self, step: Step, action: ActionFile) -> None:
        """Validate a step's ``with``, which may also set the variables of a role."""
        variables = sorted(action.role.names) if action.role else []
        inputs = {**dict.fromkeys(variables, Input()), **action.inputs}
        # A required input that is misspelt gets one error, and does not count as missing too.
        misspelt = {nearest(name, inputs) for name in step.arguments if name not in inputs}
        for name, value in step.arguments.items():
            if name not in inputs:
                known = f"; valid names: {', '.join(sorted(inputs)) or 'none'}"
                hint = did_you_mean(name, inputs) or self._own_task_hint(name) or known
                message = f"{step.uses} has no input {name!r}{hint}"
                self.problems.append(step.problem(message, "with", name, key=True))
            elif message := _type_error(value, inputs[name]):
                self.problems.append(step.problem(message, "with", name))
        for name, declaration in inputs.items():
            is_given = name in misspelt or step.arguments.get(name) not in (None, "")
            if declaration.required and declaration.default is None and not is_given:
                message = f"{step.uses} requires the input {name!r}: add it under 'with'"
                self.problems.append(step.problem(message))


def _read_targets(reader: StepReader, document: Mapping[str, object]) -> list[str]:
    value = document.get("targets")
    names = split_names(value)
    reader.reject_templates(("targets",), value)
    # Like an empty -t, a list that was emptied must not select every machine.
    if isinstance(value, str | list) and not (names and all(map(split_names, names))):
        reader.add_error(("targets",), "is empty: name groups or targets, or write 'targets: all'")
    return [name for name in names if split_names(name) and "{{" not in name]


def _read_rollout(reader: StepReader, document: Mapping[str, object]) -> RolloutOptions:
    """Return a file's ``rollout``, with each invalid option reported and unset."""
    try:
        options = msgspec.convert(document.get("rollout", {}), RolloutOptions)
    except msgspec.ValidationError:  # already reported
        return RolloutOptions()
    for key, parse in PARSERS.items():
        value = getattr(options, key)
        try:
            if has_template(value):
                reader.reject_templates(("rollout", key), value)
            elif value is not None:
                parse(value)
                continue
        except ValueError as exc:
            reader.add_error(("rollout", key), str(exc))
        options = replace(options, **{key: None})
    return options


def _empty_reason(document: object) -> str:
    if document is None:
        return "the file is empty"
    if "tasks" in as_dict(document):
        return "the task list is empty"
    return "neither the playbook nor its imports have 'tasks'"


def _type_error(value: object, declaration: Input) -> str:
    """Return why a value does not match the input's type. Templates are checked at run time."""
    if has_template(value):
        return ""
    try:
        coerce(value, declaration)
    except ValueError as exc:
        return str(exc)
    return ""
