"""Find the template file that each item of a task renders on a target, without contacting it.

A name such as ``{{ item }}.j2`` is rendered offline. If it needs a fact or a result, only the run
knows the file, and the answer says so.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Literal, NamedTuple

from msgspec.structs import replace

from preflight.parsing.nested import texts_in
from preflight.plan.offline import OfflineRenderer
from preflight.plan.planner import TargetPlan, mentions_facts
from preflight.project.playbook.model import TaskSpec, is_builtin_action, resolve_source
from preflight.project.playbook.roles import every_value
from preflight.project.playbook.task_texts import (
    TEMPLATE_PARAM,
    Text,
    has_computed_template,
    read_template_file,
    texts_of,
)
from preflight.project.playbook.used_vars import mentioned_names
from preflight.templating.scope import Scope, has_template

Use = Literal["certain", "possible", "never"]
"""Whether a fault in a file fails the target. A disabled item never renders its file."""


class TemplateFile(NamedTuple):
    """A template file. One whose name is written out is ``certain``, like the task's params."""

    path: Path
    text: str
    use: Use

    def line_of(self, name: str) -> int:
        """Return the number of the first line that contains ``name``, or 0."""
        before, match, _ = self.text.partition(name)
        return before.count("\n") + 1 if match else 0


class TaskFiles:
    """The template files of one task. Targets that have the same ones share one object.

    ``by_item`` has one entry for each item, or a single one for all of them. ``has_all_names`` is
    false if only the run knows a name. ``is_complete`` also needs every file to be readable, since
    an earlier task may yet write one.
    """

    def __init__(
        self, by_item: Sequence[TemplateFile | None], *, has_all_names: bool, has_all_texts: bool
    ) -> None:
        self._by_item = by_item
        self.has_all_names = has_all_names
        self.is_complete = has_all_names and has_all_texts
        self.named = distinct([file for file in by_item if file])
        """The files that the items name, including those of disabled items."""
        self.rendered = [file for file in self.named if file.use != "never"]

    def of_item(self, scope: Scope) -> TemplateFile | None:
        """Return the file of the item in ``scope``, whether or not that item is enabled."""
        index = scope.item.get("index") if len(self._by_item) > 1 else 0
        if isinstance(index, int) and index < len(self._by_item):
            return self._by_item[index]
        return None

    def text_of_item(self, scope: Scope) -> str:
        """Return the text that the item in ``scope`` renders, or an empty string."""
        file = self.of_item(scope)
        return file.text if file and file.use != "never" else ""


def distinct(files: Sequence[TemplateFile]) -> list[TemplateFile]:
    """Return each file once, with its surest use."""
    surest: dict[Path, TemplateFile] = {}
    for file in files:
        other = surest.get(file.path)
        if other is None or other.use == "never" or file.use == "certain":
            surest[file.path] = file
    return list(surest.values())


_NO_FILES = TaskFiles((), has_all_names=True, has_all_texts=True)


class TemplateFinder:
    """Finds the files of a playbook's tasks. It reads each file once."""

    def __init__(self, playbook: Path) -> None:
        self._playbook = playbook
        self._by_name: dict[tuple[str, str], tuple[Path, str | None]] = {}
        self._by_items: dict[object, TaskFiles] = {}
        self._by_values: dict[object, TaskFiles | None] = {}  # None: they differ all the same
        self._by_target: dict[tuple[str, str], TaskFiles] = {}
        self._deciding_vars: dict[str, list[str] | None] = {}

    def files(self, task: TaskSpec, plan: TargetPlan | None) -> TaskFiles:
        """Return a task's files on a target. Without one, only a written name is known."""
        if not (name := task.params.get(TEMPLATE_PARAM)):
            return _NO_FILES
        if not has_computed_template(task):
            return self._read(task, ((str(name), "certain"),), has_all_names=True)
        if plan is None:
            return self._read(task, (), has_all_names=False)
        key = task.key, plan.host.name
        if key not in self._by_target:
            shared = self._shared(task, plan)
            files = shared or self._render(task, OfflineRenderer(plan.vars, plan.names()))[0]
            self._by_target[key] = files
        return self._by_target[key]

    def _shared(self, task: TaskSpec, plan: TargetPlan) -> TaskFiles | None:
        """Return the files if variables alone decide them, so that a fleet renders names once."""
        if task.key not in self._deciding_vars:
            self._deciding_vars[task.key] = _deciding_vars(task, {})
        names = self._deciding_vars[task.key]
        values = repr([plan.vars.get(name, ...) for name in names or ()])
        if "{{" in values or "{%" in values:  # they may lead to further variables
            names = _deciding_vars(task, plan.vars)
            values = repr([(name, plan.vars.get(name, ...)) for name in names or ()])
        if names is None:
            return None
        if (task.key, values) not in self._by_values:
            files, is_exact = self._render(task, OfflineRenderer.shared_by([plan]))
            self._by_values[task.key, values] = files if is_exact else None
        return self._by_values[task.key, values]

    def _render(self, task: TaskSpec, renderer: OfflineRenderer) -> tuple[TaskFiles, bool]:
        """Return the files, and whether ``renderer`` knew all that decides them."""
        items = renderer.for_each(task)
        # A list that is written out keeps its length, whatever its entries turn out to be.
        is_listed = not items.depends_on_target or isinstance(task.for_each, list)
        has_all_names = not (items.depends_on_target or (items.error and items.secrets))
        is_exact = has_all_names
        counts = items.is_known and failure_counts(task)
        names: list[tuple[str, Use]] = []
        for scope in renderer.item_scopes(task, items.value if is_listed else None):
            name = renderer.value(task.params[TEMPLATE_PARAM], scope)
            runs = renderer.runs(task, scope)
            ensure = renderer.value(task.params.get("ensure"), scope)
            is_named = name.is_exact and not has_template(name.value)
            is_decided = runs.is_known and ensure.is_known
            has_all_names &= is_named
            is_exact &= is_named and runs.is_exact and ensure.is_exact
            use: Use = "certain" if counts and is_decided else "possible"
            if items.is_known and ((runs.is_known and not runs.value) or ensure.value == "absent"):
                use = "never"
            names.append((name.value if is_named and isinstance(name.value, str) else "", use))
        return self._read(task, tuple(names), has_all_names=has_all_names), is_exact

    def _read(
        self, task: TaskSpec, names: tuple[tuple[str, Use], ...], *, has_all_names: bool
    ) -> TaskFiles:
        key = task.key, names, has_all_names
        if key not in self._by_items:
            files = list(self._each_file(task, names))
            has_all_texts = all(
                file or not name or use == "never"
                for file, (name, use) in zip(files, names, strict=True)
            )
            self._by_items[key] = TaskFiles(
                files, has_all_names=has_all_names, has_all_texts=has_all_texts
            )
        return self._by_items[key]

    def _each_file(
        self, task: TaskSpec, names: Sequence[tuple[str, Use]]
    ) -> Iterator[TemplateFile | None]:
        for name, use in names:
            if not name:
                yield None
                continue
            if (task.key, name) not in self._by_name:
                self._by_name[task.key, name] = Path(), None
                with suppress(OSError, ValueError):  # the name is no valid path
                    path = resolve_source(name, task.folders(self._playbook))
                    self._by_name[task.key, name] = path, read_template_file(path)
            path, text = self._by_name[task.key, name]
            yield None if text is None else TemplateFile(path, text, use)


def with_facts_for_files(plans: Sequence[TargetPlan], playbook: Path) -> list[TargetPlan]:
    """Set ``needs_facts`` where a template file mentions facts, or only the run knows the file."""
    finder = TemplateFinder(playbook)

    def may_read_facts(task: TaskSpec, plan: TargetPlan) -> bool:
        files = finder.files(task, plan)
        return not files.is_complete or any(mentions_facts(file.text) for file in files.named)

    def completed(plan: TargetPlan) -> TargetPlan:
        tasks = (task for task in plan.tasks_of_run if TEMPLATE_PARAM in task.params)
        if plan.needs_facts or not any(may_read_facts(task, plan) for task in tasks):
            return plan
        return replace(plan, needs_facts=True)

    return [completed(plan) for plan in plans]


def failure_counts(task: TaskSpec) -> bool:
    """Return whether a fault in an enabled task is a reason to refuse the run."""
    if is_builtin_action(task.file.parent):  # it checks its inputs, and names them as the user does
        return False
    return not (task.tolerates_failure or task.on_change)


def _deciding_vars(task: TaskSpec, variables: dict[str, object]) -> list[str] | None:
    """Return the variables that may decide a task's files, or ``None`` if that could be any."""
    values = dict(every_value(variables, [task]))
    for inputs in (action.inputs for action in task.actions):
        for name, value in (*inputs.given.items(), *inputs.defaults.items()):
            values[name] = [values.get(name), value]
    params = [task.params[TEMPLATE_PARAM], task.params.get("ensure")]
    texts = [Text(text, task.item_names) for text in texts_in(params)]
    texts += map(Text, texts_in(task.for_each))
    texts += (
        Text(text.text, text.names, condition=True) for text in texts_of(task) if text.condition
    )
    names = mentioned_names(values, texts)
    return None if names is None else sorted(names)
