"""Find values that YAML reads differently than their author meant.

Text in curly quotes may be meant, so it only gets a warning. ``#ff0000``, which is a comment, is an
error in a task, and in a variable if it misleads a task: see ``engine/project_warnings.py``.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

from preflight.errors import PreflightError
from preflight.parsing.nested import KeyPath, as_dict, as_list, texts_in
from preflight.parsing.source import PLAIN, Source, parse_source, read_text
from preflight.plan.planner import TargetPlan
from preflight.plan.task_reads import TaskReads
from preflight.project.inventory.loader import Project
from preflight.project.playbook.model import Playbook, TaskSpec, is_builtin_action
from preflight.project.playbook.raw import split_names
from preflight.project.playbook.used_vars import task_vars
from preflight.project.root import CONFIG_NAME
from preflight.system.patterns import lazy_pattern
from preflight.templating.tags import is_template
from preflight.warnings import NamedWarning, Warn
from preflight.warnings.names import Subject

_CURLY_QUOTED = lazy_pattern(
    "[\u2018\u201a\u201c\u201e][^\u2018-\u201e]*[\u2018\u2019\u201c\u201d]"
)
_ONE_WORD_COMMENT = lazy_pattern(r"\s+#[^\s#]+(\s+#.*)?\s*")
_SUSPECT = lazy_pattern(r"[:-][ \t]+#[^\s#]|[:,\[-]\s*[\u2018\u201a\u201c\u201e]")
_TASK_LISTS = ("tasks", "health")


def yaml_sources(
    playbook: Playbook, project: Project, is_wanted: Callable[[str], object] = bool
) -> Iterator[Source]:
    """Yield the user's YAML files whose text ``is_wanted``. The others are not parsed again."""
    files = [playbook.path, *(task.file for task in playbook.tasks), project.folder / CONFIG_NAME]
    for path in dict.fromkeys(files):
        is_users = path.is_file() and not is_builtin_action(path.parent)
        if is_users and is_wanted(text := read_text(path)):
            yield parse_source(str(path), text)
    for source in (*project.sources, *playbook.role_sources):
        if is_wanted("\n".join(source.lines)):
            yield source


def ignored_at(source: Source, pointer: str) -> list[str]:
    """Return the warnings that the task around ``pointer`` ignores."""
    match pointer.split("/"):
        case ["", key, index, _, *_] if key in _TASK_LISTS and index.isdigit():
            tasks = as_list(as_dict(source.data).get(key))[int(index) :]
            return split_names(as_dict(tasks[0]).get("ignore_warnings")) if tasks else []
        case _:
            return []


def suspect_values(playbook: Playbook, project: Project) -> Iterator[NamedWarning]:
    """Yield the warnings of the files that look suspect. This is quick enough for every run."""
    for source in yaml_sources(playbook, project, _SUSPECT.search):
        yield from misread_values(source, playbook, project)


def misread_values(source: Source, playbook: Playbook, project: Project) -> Iterator[NamedWarning]:
    """Yield the warnings about one file, except those that the task around the value ignores."""
    for node, path in source.scalars():
        if node.tag == PLAIN and _CURLY_QUOTED.fullmatch(node.value):
            message = "curly quotes become part of the value: use straight quotes"
            problem, is_certain = source.problem(message, path), False
        elif not node.value and (problem := source.problem("", path)).message:
            rest_of_line = source.lines[problem.line - 1][problem.column - 1 :]
            # "#none yet" is a comment that lacks a space, but "#ff0000" is a value.
            is_certain = bool(_ONE_WORD_COMMENT.fullmatch(rest_of_line))
        else:
            continue
        if Warn.MISREAD_VALUE in ignored_at(source, problem.pointer):
            continue
        warning = Warn.MISREAD_VALUE.about(problem, is_advisory=True)
        if not is_certain:
            yield warning
        elif variable := _variable_at(source, path, playbook, project):
            yield warning.concerning([variable[0]], map(str, variable[1]), None)
        else:
            is_in_task = len(path) > 2 and path[0] in _TASK_LISTS
            yield warning.with_advisory(not is_in_task or path[2:3] == ("name",))


def _variable_at(
    source: Source, path: KeyPath, playbook: Playbook, project: Project
) -> tuple[str, KeyPath] | None:
    """Return the host or group that a value is for, and the value's path among its variables."""
    if source in playbook.role_sources:
        return "all", path
    if source in project.sources:
        for files in (*project.variables.group_files, *project.variables.host_files):
            for owner, layers in files.items():
                if any(project.folder / layer.name == Path(source.file) for layer in layers):
                    return owner, path
    match path:
        case ("vars", *variable) | ("inventory", "vars", *variable):
            return "all", tuple(variable)
        case ("inventory", "groups", str(group), "vars", *variable):
            return group, tuple(variable)
        case ("inventory", "hosts", int(index), "vars", *variable):
            hosts = as_list(as_dict(as_dict(source.data).get("inventory")).get("hosts"))
            return str(as_dict(hosts[index]).get("name")), tuple(variable)
        case _ if source in project.sources:  # an Ansible inventory
            return _in_ansible_group(path)
        case _:
            return None


def _in_ansible_group(path: KeyPath) -> tuple[str, KeyPath] | None:
    match path:
        case (_, "children", *rest):
            return _in_ansible_group(tuple(rest))
        case (_, "hosts", owner, *variable) | (owner, "vars", *variable):
            return str(owner), tuple(variable)
        case _:
            return None


def hosts_that_read(subject: Subject, plans: Sequence[TargetPlan], reads: TaskReads) -> list[str]:
    """Return the hosts on which a selected task gets a wrong result from the misread value."""
    hosts: list[str] = []
    answers: dict[object, bool] = {}  # hosts with the same tasks and templates read the same
    for plan in plans:
        if subject.includes(plan.host.name, plan.host.groups):
            templates = tuple(text for text in texts_in(plan.vars) if is_template(text))
            key = reads.kind_of(plan), templates, repr(plan.vars.get(subject.variable[0]))
            if key not in answers:
                tasks = plan.selected_tasks
                answers[key] = any(_is_misled(task, subject, plan, reads) for task in tasks)
            if answers[key]:
                hosts.append(plan.host.name)
    return hosts


def _is_misled(task: TaskSpec, subject: Subject, plan: TargetPlan, reads: TaskReads) -> bool:
    """An empty value misleads where it is printed, and a word such as ``nein`` as a condition."""
    if not _reads(task, subject, plan, reads):
        return False
    from preflight.validation.value_uses import Use, ValueUses  # imports Jinja, which is slow

    templates = [text for text in reads.texts(task, plan) if text.file]
    uses = ValueUses(subject, plan.vars).by(task, templates, reads.config(task))
    return (Use.TRUTH if subject.value else Use.PRINTED) in uses


def _reads(task: TaskSpec, subject: Subject, plan: TargetPlan, reads: TaskReads) -> bool:
    try:
        used = task_vars(plan.vars, task, reads.texts(task, plan))
    except PreflightError:  # a broken template has its own error
        return False
    name, *steps = subject.variable
    # A role's variable is named "NAME of ACTION".
    values = (value for key, value in used.items() if key.partition(" of ")[0] == name)
    return any(_has_at(value, steps, subject.value) for value in values)


def _has_at(tree: object, steps: Sequence[str], wanted: object) -> bool:
    if not steps:
        return tree == wanted
    children = as_dict(tree) or {str(index): item for index, item in enumerate(as_list(tree))}
    return steps[0] in children and _has_at(children[steps[0]], steps[1:], wanted)
