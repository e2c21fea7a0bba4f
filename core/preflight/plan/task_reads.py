"""Answer "what does this task read?" for every guard that runs before a target is contacted.

A task reads the strings that are written in it and in the calls of its actions, the config of its
plugin, and the template file of each item. The variables that these texts name may be templates
too: ``used_vars.py`` follows them.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from functools import cached_property

from preflight.plan.planner import TargetPlan
from preflight.plan.template_files import TaskFiles, TemplateFile, TemplateFinder, distinct
from preflight.project.playbook.model import Playbook, TaskSpec
from preflight.project.playbook.roles import every_value
from preflight.project.playbook.task_texts import Text, all_texts, has_computed_template
from preflight.project.playbook.used_vars import mentioned_names


class TaskReads:
    """The texts of a playbook's tasks. Without a ``plan``, a method answers for all ``plans``."""

    def __init__(self, playbook: Playbook, plans: Sequence[TargetPlan] = ()) -> None:
        self._playbook = playbook
        self._plans = plans
        self._finder = TemplateFinder(playbook.path)
        self._on_any: dict[str, list[TaskFiles]] = {}
        self._joined: dict[tuple[str, TaskFiles | None], str] = {}
        self._computed: dict[int, tuple[object, list[TaskSpec]]] = {}  # holds the list of that id

    def texts(self, task: TaskSpec, plan: TargetPlan | None = None) -> list[Text]:
        """Return every text that a task may render."""
        return all_texts(task, self.config(task), (file.text for file in self.files(task, plan)))

    def joined(self, task: TaskSpec, plan: TargetPlan | None = None) -> str:
        """Return :meth:`texts` as one string, for a quick search."""
        key = task.key, self.on_target(task, plan) if plan else None
        if key not in self._joined:
            self._joined[key] = "\n".join(text.text for text in self.texts(task, plan))
        return self._joined[key]

    def config(self, task: TaskSpec) -> Mapping[str, object]:
        """Return the config of the task's plugin."""
        return self._playbook.plugins.get(task.module, {})

    def files(self, task: TaskSpec, plan: TargetPlan | None = None) -> list[TemplateFile]:
        """Return the template files that a task may render, as far as they are known."""
        if plan is not None:
            return self.on_target(task, plan).rendered
        return distinct([file for files in self.on_any_target(task) for file in files.rendered])

    def on_target(self, task: TaskSpec, plan: TargetPlan) -> TaskFiles:
        """Return the template file of each of a task's items on one target."""
        return self._finder.files(task, plan)

    def on_any_target(self, task: TaskSpec) -> list[TaskFiles]:
        """Return the distinct answers of :meth:`on_target` among the targets that have the task."""
        if not has_computed_template(task):
            return [self._finder.files(task, None)]
        if task.key not in self._on_any:
            having = (p for p in self._plans if any(t.key == task.key for t in self.computed(p)))
            self._on_any[task.key] = list({self.on_target(task, plan): None for plan in having})
        return self._on_any[task.key]

    def computed(self, plan: TargetPlan) -> list[TaskSpec]:
        """Return the target's tasks whose template files may differ from another target's."""
        if id(plan.tasks) not in self._computed:
            tasks = list(filter(has_computed_template, plan.all_tasks))
            self._computed[id(plan.tasks)] = plan.tasks, tasks
        return self._computed[id(plan.tasks)][1]

    def kind_of(self, plan: TargetPlan) -> tuple[object, ...]:
        """Return a key that is equal for targets whose tasks read the same texts."""
        return id(plan.tasks), *(self.on_target(task, plan) for task in self.computed(plan))

    @property
    def is_complete(self) -> bool:
        """Whether all template files are known before the run."""
        tasks = self._playbook.tasks
        return all(files.is_complete for task in tasks for files in self.on_any_target(task))

    def reads_variable(
        self,
        name: str,
        variables: dict[str, object],
        tasks: Iterable[TaskSpec] | None = None,
        plan: TargetPlan | None = None,
    ) -> bool:
        """Return whether one of ``tasks``, or any task, names a variable, even through others."""
        values = self.with_role_values(variables)
        return any(
            name in (mentioned_names(values, self.texts(task, plan)) or ())
            for task in (self._playbook.tasks if tasks is None else tasks)
            if name not in task.reads.values()
        )

    def with_role_values(self, variables: dict[str, object]) -> dict[str, object]:
        """Return a target's variables, with all possible values for each variable of a role."""
        values = {name: [variables.get(name), own] for name, own in self._role_values.items()}
        return variables | values if values else variables

    @cached_property
    def _role_values(self) -> dict[str, object]:
        return every_value({}, self._playbook.tasks)
