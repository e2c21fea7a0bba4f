"""Link each task to the earlier tasks whose registered results it reads.

The links are static, so a result never depends on the timing of background tasks.
"""

from __future__ import annotations

from msgspec.structs import replace

from preflight.project.playbook.model import Playbook, TaskSpec
from preflight.project.playbook.task_texts import read_template
from preflight.project.playbook.used_vars import Text, mentioned_names, texts_of


def link_results(playbook: Playbook) -> Playbook:
    """Return the playbook with each task's ``reads`` filled in and added to its dependencies."""
    registered: dict[str, dict[str, str]] = {}  # action key, or "" -> result name -> task key
    tasks: list[TaskSpec] = []
    for task in playbook.tasks:
        levels = [*(action.key for action in task.actions), ""]
        visible = {key: name for level in levels for name, key in registered.get(level, {}).items()}
        if visible:
            names = _names_read(task, playbook)
            reads = {key: name for key, name in visible.items() if names is None or name in names}
            depends_on = list(dict.fromkeys([*task.depends_on, *reads]))
            task = replace(task, reads=reads, depends_on=depends_on)
        if task.register:
            registered.setdefault(levels[0], {})[task.register] = task.key
        tasks.append(task)
    return replace(playbook, tasks=tasks)


def _names_read(task: TaskSpec, playbook: Playbook) -> set[str] | None:
    """Return the variable names that a task may read, or ``None`` if it may read any."""
    # Inside an action, a result shadows an input of the same name.
    texts = [text._replace(inputs=frozenset[str]()) for text in texts_of(task)]
    if "content_template" in task.params:
        template = read_template(task, playbook)
        if template is None:
            return None
        texts.append(Text(template[1], task.item_names, file=True))
    names: set[str] = set()
    # With targets, a definition that another file overrides still counts on some hosts.
    has_targets = any(file.targets for file in playbook.files[:-1])
    layers = [file.vars for file in playbook.files] if has_targets else []
    for layer in (playbook.vars, *layers):
        if (found := mentioned_names(playbook.vars | layer, texts)) is None:
            return None
        names |= found
    return names
