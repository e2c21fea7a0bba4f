"""The playbook model: independent of targets, with templates not yet rendered.

``loader.py`` builds a :class:`Playbook`, which is a flat list of :class:`TaskSpec`. Each task
points to the :class:`Action` that it came from. Bundles store both structs, which is why some
fields are ``UNSET`` by default: they are then left out.

This module also decides where a task's *sources* are, the files that it reads on the controller:
:meth:`TaskSpec.folders` lists the folders to search, :func:`folders_for` removes those in which one
name would match by accident, and :func:`resolve_source` takes the first match.
"""

from __future__ import annotations

import hashlib
import os
import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from functools import lru_cache
from pathlib import Path, PureWindowsPath
from typing import Literal, Protocol

import msgspec

from preflight.builtin_actions import BUILTIN_FOLDERS
from preflight.errors import Problem
from preflight.parsing.source import Source
from preflight.project.rollout import RolloutOptions
from preflight.project.root import project_of
from preflight.system import packed
from preflight.system.paths import resolve_path
from preflight.templating.inputs import Inputs
from preflight.warnings import NamedWarning, Warn

HEALTH_PREFIX = "health:"
"""Starts the key of a health check. No other key has a colon."""

ROLE_FOLDERS = ("templates", "files")


class OtherModule(str):
    """A param's hint to use another module, which makes the task's other params irrelevant."""

    __slots__ = ()


class ModuleSyntax(Protocol):
    """The part of a built-in module's declaration that loading a playbook needs."""

    @property
    def params(self) -> type[msgspec.Struct]:
        """The type of its params."""
        ...

    @property
    def ansible(self) -> Mapping[str, str]:
        """The Ansible modules that it replaces, with equivalent params."""
        ...

    @property
    def param_hints(self) -> Mapping[str, str]:
        """The advice for params that it lacks, and under ``name=value`` for values."""
        ...

    @property
    def expressions(self) -> tuple[str, ...]:
        """The params that are written without braces."""
        ...

    @property
    def is_command(self) -> bool:
        """Whether it runs the user's command."""
        ...

    @property
    def read_only(self) -> bool:
        """Whether it never changes anything."""
        ...

    @property
    def health_defaults(self) -> Mapping[str, object]:
        """The params whose default is different in a health check."""
        ...

    @property
    def only_waits(self) -> bool:
        """Whether its apply only waits."""
        ...


Builtins = Mapping[str, ModuleSyntax]


class TaskFolders(list[Path]):
    """The folders of a task's sources, and what :func:`folders_for` needs to leave some out."""

    actions: Mapping[Path, bool] = {}  # the folder of each action, and whether it is in ``roles``
    config_files: Sequence[str] = ()  # see TaskSpec; these are absolute
    hosts_file = ""  # likewise
    subfolder = "files"  # of a role, for this task's sources

    def has_namesake(self, name: str) -> bool:
        """Return whether an action has ``name`` in its ``templates`` or ``files``."""
        paths = (action / folder / name for action in self.actions for folder in ROLE_FOLDERS)
        return any(map(packed.exists, paths))


class Role(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """The variables in an action's ``defaults`` and ``vars`` folders, and the ``-e`` for them.

    ``shared`` holds those of the playbook's other roles. Only an outermost role has them.
    """

    defaults: dict[str, object] = {}
    vars: dict[str, object] = {}
    overrides: list[str] = []
    shared: dict[str, object] = {}

    @property
    def names(self) -> set[str]:
        """The names of its own variables."""
        return {*self.defaults, *self.vars}

    @property
    def layers(self) -> list[dict[str, object]]:
        """All its variables, in increasing precedence."""
        return [self.shared, self.defaults, self.vars]


class Action(msgspec.Struct, frozen=True, kw_only=True):
    """One use of an action.

    ``key`` prefixes the keys of its tasks, and ``ref`` is the value of ``uses``. ``outer`` is the
    enclosing action, in whose scope ``when`` and the inputs are rendered. ``depends_on`` and
    ``on_change`` hold the keys of sibling tasks and actions; ``on_change`` is inherited from
    ``outer`` if it is not set. ``in_roles`` says that it was found in the project's ``roles``.
    """

    key: str
    name: str
    ref: str
    inputs: Inputs = Inputs()
    role: Role | msgspec.UnsetType = msgspec.UNSET  # unset keeps it out of a bundle
    in_roles: Literal[True] | msgspec.UnsetType = msgspec.UNSET
    when: str | bool | None = None
    depends_on: list[str] = []
    on_change: list[str] = []
    tags: list[str] = []
    ignore_errors: bool = False
    ignored_warnings: list[str] = []  # with those of the enclosing actions
    background: bool = False
    outer: Action | None = None
    file: Path = Path()
    line: int = 0

    @property
    def actions(self) -> Iterator[Action]:
        """The enclosing actions, innermost first."""
        return action_chain(self.outer)

    def problem(self, message: str) -> Problem:
        """Return a problem located at the task that uses this action."""
        file = str(self.file) if self.file.name else ""  # legacy bundles have no source file
        return Problem(f"task {self.name!r}: {message}", file=file, line=self.line)

    def warning(self, warning: NamedWarning) -> NamedWarning:
        """Return ``warning`` located at this task, which may ignore it."""
        return _task_warning(self, warning)


class TaskSpec(msgspec.Struct, frozen=True, kw_only=True):
    """A task that calls a module, with its templates not yet rendered.

    ``key`` is stable and unique in the playbook; inside an action it is a path, ``action/task``.
    ``depends_on`` holds task keys. ``become`` is ``None`` if disabled. ``timeout`` is in seconds
    and covers all attempts; ``retries`` counts the attempts after the first.

    ``for_each`` is a list or a template that yields one. Templates see the item as ``loop_var`` and
    its 0-based position as ``index``. Up to ``concurrency`` items run at once if the module allows
    it.

    A ``barrier`` task waits until all targets have reached it. A ``background`` task runs alongside
    the following ones. ``on_change`` is a subset of ``depends_on``: the task runs only if one of
    those tasks changed something.

    ``register`` names the task's result. ``reads`` maps the keys of the tasks whose results it uses
    to their names. ``throttle`` limits how many targets run it at once; 0 means no limit.

    An ``always`` task is not skipped because of an earlier failure. ``config_files`` are those
    files of the project's configuration that have a namesake in one of the task's actions.
    ``hosts_file`` is the inventory, if its bare name must not lead to it. Both are relative to the
    project, so that they hold in a bundle too.
    """

    key: str
    name: str
    module: str
    params: dict[str, object]
    id: str = ""
    when: str | bool | None = None
    depends_on: list[str] = []
    on_change: list[str] = []
    tags: list[str] = []
    ignore_errors: bool = False
    ignored_warnings: list[str] = []  # with those of the enclosing actions
    become: dict[str, object] | None = None
    timeout: float | None = None
    retries: int = 0
    for_each: list[object] | str | None = None
    loop_var: str = "item"
    concurrency: int = 1
    barrier: bool = False
    background: bool = False
    throttle: int = 0
    register: str = ""
    reads: dict[str, str] = {}
    changed_when: str | bool | None = None
    failed_when: str | bool | None = None
    read_only: bool = False
    check_ahead: bool | msgspec.UnsetType = msgspec.UNSET  # see run/task/own_guards.py
    always: bool = False
    keeps_tags: Literal[True] | msgspec.UnsetType = msgspec.UNSET  # see literal_tags.py
    config_files: list[str] | msgspec.UnsetType = msgspec.UNSET  # unset keeps it out of a bundle
    hosts_file: str | msgspec.UnsetType = msgspec.UNSET
    typed_in: str | msgspec.UnsetType = msgspec.UNSET  # a one-off command's only source folder
    action: Action | None = None
    file: Path = Path()
    line: int = 0

    @property
    def is_health(self) -> bool:
        return self.key.startswith(HEALTH_PREFIX)

    @property
    def item_names(self) -> tuple[str, ...]:
        """The names of the task's loop variables; empty without ``for_each``."""
        return () if self.for_each is None else (self.loop_var, "index")

    @property
    def result_name(self) -> str:
        """The name of the task's own result in ``changed_when`` and ``failed_when``."""
        return self.register or "result"

    @property
    def result_conditions(self) -> list[str]:
        """The expressions in ``changed_when`` and ``failed_when``."""
        return [text for text in (self.changed_when, self.failed_when) if isinstance(text, str)]

    @property
    def handles_result(self) -> bool:
        """Whether the task registers its result or overrides how it is interpreted."""
        has_condition = self.changed_when is not None or self.failed_when is not None
        return has_condition or self.read_only or bool(self.register)

    @property
    def actions(self) -> Iterator[Action]:
        """The enclosing actions, innermost first."""
        return action_chain(self.action)

    @property
    def builtin_action(self) -> Action | None:
        """The outermost built-in action around the task, which is the task that its user wrote."""
        around = [action for action in self.actions if action.ref.startswith("preflight/")]
        return around[-1] if around else None

    @property
    def builtin_inputs(self) -> Collection[str] | None:
        """All that the user can set, if this is a step of a built-in action."""
        return action.inputs.known if (action := self.builtin_action) else None

    def shares_builtin_action(self, other: TaskSpec) -> bool:
        """Return whether two tasks are steps of the same use of a built-in action."""
        own, others = self.builtin_action, other.builtin_action
        return own is not None and others is not None and own.key == others.key

    @property
    def swaps_own_folder(self) -> bool:
        """Whether this is the step in which a built-in action updates its app's folder."""
        return "app" in self.params and self.builtin_action is not None

    @property
    def playbook_file(self) -> Path:
        """The playbook file that contains the task, or the call of its outermost action."""
        return [self, *self.actions][-1].file

    @property
    def is_in_role(self) -> bool:
        """Whether one of the enclosing actions is in ``roles``."""
        return any(action.in_roles for action in self.actions)

    @property
    def tolerates_failure(self) -> bool:
        """Whether the task or an enclosing action has ``ignore_errors``."""
        return self.ignore_errors or any(action.ignore_errors for action in self.actions)

    @property
    def in_background(self) -> bool:
        """Whether the task or an enclosing action runs in the background."""
        return self.background or any(action.background for action in self.actions)

    def folders(self, playbook: Path) -> TaskFolders:
        """Return the controller directories to search for the task's source files.

        The task's own directory comes first, then those of its callers, and finally the project
        root, which was the working directory of Preflight 1.0.

        An action also has ``files``, and ``templates`` if the task renders its source and copies
        none. As in Ansible, those of a role in ``roles`` come before its own directory, and the
        playbook that uses a role has them too. For other actions they come last, so that every
        name leads to the same file as in 0.6.0, which searched neither them nor ``roles``.
        """
        if self.typed_in:
            return TaskFolders([Path(self.typed_in)])
        files = tuple(step.file for step in (self, *self.actions))
        in_roles = tuple(action.in_roles is True for action in self.actions)
        renders = "content_template" in self.params and "src" not in self.params
        names = ROLE_FOLDERS if renders else ("files",)
        folders = TaskFolders(_source_folders(files, in_roles, names, playbook))
        if self.action is not None:
            folders.actions = _action_folders(files, in_roles)
        if self.config_files:
            project = project_of(playbook.parent)
            folders.config_files = [os.path.abspath(project / name) for name in self.config_files]
        if self.hosts_file:
            folders.subfolder = names[0]
            folders.hosts_file = os.path.abspath(project_of(playbook.parent) / self.hosts_file)
        return folders

    def problem(self, message: str) -> Problem:
        """Return a problem located at this task."""
        file = str(self.file) if self.file.name else ""  # legacy bundles have no source file
        return Problem(f"task {self.name!r}: {message}", file=file, line=self.line)

    def warning(self, warning: NamedWarning) -> NamedWarning:
        """Return ``warning`` located at this task, which may ignore it."""
        return _task_warning(self, warning)


def _task_warning(task: TaskSpec | Action, warning: NamedWarning) -> NamedWarning:
    is_waived = warning.name in task.ignored_warnings
    about_task = NamedWarning(warning.name, warning.text, tasks=[task.name], is_waived=is_waived)
    about_task.is_advisory = warning.is_advisory
    return about_task.at(task.problem(""))


def playbook_folders(playbook: Path) -> Sequence[Path]:
    """Return the directories to search for a source that a playbook names outside its tasks."""
    return _source_folders((), (), (), playbook)


@lru_cache(maxsize=256)
def _source_folders(
    files: tuple[Path, ...], in_roles: tuple[bool, ...], names: tuple[str, ...], playbook: Path
) -> tuple[Path, ...]:
    """Return the folders to search, in the order that :meth:`TaskSpec.folders` describes.

    ``files`` are the files of the task's actions, innermost first, and then its playbook file.
    ``in_roles`` has one flag for each action. ``names`` are the subfolders to search, best first.
    """
    first: list[Path] = []  # before the project's root
    last: list[Path] = []  # after it
    for file, is_role in zip(files, in_roles, strict=False):
        if not file.name:
            continue
        subfolders = [file.parent / name for name in names]
        if is_role:
            first += [subfolders[0], file.parent, *subfolders[1:]]
        else:
            first.append(file.parent)
            last += [] if is_builtin_action(file.parent) else subfolders
    # The playbook file that holds the call may be an import, so the main playbook follows it.
    for folder in [*(file.parent for file in files[-1:] if file.name), playbook.parent]:
        first += [folder / names[0], folder] if any(in_roles) else [folder]
    return tuple(dict.fromkeys([*first, project_of(playbook.parent), *last]))


@lru_cache(maxsize=256)
def _action_folders(files: tuple[Path, ...], in_roles: tuple[bool, ...]) -> Mapping[Path, bool]:
    folders = {file.parent: flag for file, flag in zip(files, in_roles, strict=False) if file.name}
    return {folder: flag for folder, flag in folders.items() if not is_builtin_action(folder)}


def folders_for(name: str, folders: Sequence[Path]) -> Sequence[Path]:
    """Return ``folders`` without those where ``name`` would match by accident.

    Such a match may be the inventory, with its passwords. A name in the ``templates`` of a role
    never means a file of the project. A name in the ``templates`` or ``files`` of any action never
    means the project's inventory or configuration. Instead of the task's ``hosts_file``, a bare
    name means the file in the ``templates`` or ``files`` beside that.
    """
    if not isinstance(folders, TaskFolders):
        return folders
    roles = [folder for folder, in_roles in folders.actions.items() if in_roles]
    name = name.replace("\\", "/")
    is_guarded = folders.hosts_file or folders.config_files or roles
    if not is_guarded or bundled_name(name) or ".." in Path(name).parts:
        return folders

    # A role has a template of this name: search only the actions' own folders.
    if any(packed.exists(role / "templates" / name) for role in roles):
        own = {action / each for action in folders.actions for each in ("", *ROLE_FOLDERS)}
        return [folder for folder in folders if folder in own or is_builtin_action(folder)]
    # An action has a file of this name: skip the folders where the name is our configuration.
    if folders.config_files and folders.has_namesake(name):
        config_files = folders.config_files
        return [each for each in folders if os.path.abspath(each / name) not in config_files]
    # Where a bare name would be the inventory, search the subfolder next to it instead.
    if "/" in (name.removeprefix("./") if roles else name):
        return folders
    return [
        each / folders.subfolder if os.path.abspath(each / name) == folders.hosts_file else each
        for each in folders
    ]


def is_role_folder(folder: Path, folders: Sequence[Path]) -> bool:
    """Return whether one of a task's ``folders`` is the ``files`` or ``templates`` of another."""
    return folder.name in ROLE_FOLDERS and folder.parent in folders


def without_role_folders(folders: Sequence[Path]) -> Sequence[Path]:
    """Return a task's folders without the ``files`` and ``templates`` that are searched last."""
    while is_role_folder(folders[-1], folders):
        folders = folders[:-1]
    return folders


def resolve_source(name: str, folders: Sequence[Path]) -> Path:
    """Resolve ``name`` in the first folder that contains it, or else in the user's first."""
    folders = folders_for(name, folders)
    candidates = [resolve_path(folder, name) for folder in folders]
    alias = bundled_name(name)
    copies = [folder / alias for folder in folders] if alias else []
    found = next((path for path in copies + candidates if packed.exists(path)), None)
    return found or resolve_path(users_folder(folders), name)


def is_builtin_action(folder: Path) -> bool:
    """Return whether ``folder`` holds a built-in action."""
    return folder.parent in BUILTIN_FOLDERS


def users_folder(folders: Sequence[Path]) -> Path:
    """Return where a missing source belongs: in the first folder that is no built-in action."""
    return next((folder for folder in folders if not is_builtin_action(folder)), folders[0])


def bundled_name(name: str) -> str:
    """Return where a bundle stores a file named by an absolute path; empty for a relative one."""
    if not re.match(r"[/\\~]|[A-Za-z]:[/\\]", name):
        return ""
    digest = hashlib.sha256(name.encode(errors="replace")).hexdigest()[:16]
    return f".preflight-external/{digest}/{PureWindowsPath(name).name}"


def action_chain(action: Action | None) -> Iterator[Action]:
    """Yield an action and those that enclose it, innermost first."""
    while action is not None:
        yield action
        action = action.outer


def actions_of(tasks: Iterable[TaskSpec]) -> list[Action]:
    """Return the distinct actions that enclose ``tasks``, outer ones first."""
    by_key = {action.key: action for task in tasks for action in reversed(list(task.actions))}
    return list(by_key.values())


class PlaybookFile(msgspec.Struct, frozen=True, kw_only=True):
    """A playbook or one of its imports, with its own ``targets`` and ``vars``.

    ``line`` is that of ``targets``. ``importers`` are the paths of the files that import it.
    """

    path: Path
    targets: list[str] = []
    line: int = 0
    vars: dict[str, object] = {}
    importers: list[Path] = []

    def problem(self, message: str) -> Problem:
        """Return a problem located at the file's ``targets``."""
        return Problem(message, file=str(self.path), line=self.line, pointer="/targets")


class Playbook(msgspec.Struct, frozen=True, kw_only=True):
    """A playbook with imports and actions expanded, and ``tasks`` in execution order.

    ``path`` is not resolved. ``empty_reason`` explains an empty task list. ``is_partial`` means
    that an import could not be read, so variables and tasks may be missing. ``files`` lists
    each import before its importers, and ends with the playbook itself; a bundle has none. ``vars``
    and ``tasks`` are those of all files, whatever their ``targets``. ``tasks`` ends with the
    health checks, so that they are validated like any task. ``omitted_results`` are the names
    that invalid tasks, which are left out, would register. ``role_sources`` are the files with the
    variables of its actions, and ``role_warnings`` are about those. ``has_become`` says whether
    one of its files sets ``become`` for all its tasks; a bundle does not record that.
    ``is_one_off`` is the playbook's own ``one_off``, and never that of an import.
    """

    name: str
    path: Path
    vars: dict[str, object]
    tasks: list[TaskSpec]
    empty_reason: str = ""
    is_partial: bool = False
    omitted_results: frozenset[str] = frozenset()
    description: str = ""
    plugins: dict[str, dict[str, object]] = {}
    files: list[PlaybookFile] = []
    rollout: RolloutOptions = RolloutOptions()
    role_sources: list[Source] = []
    default_sources: list[Source] = []  # the role_sources that hold defaults
    role_warnings: list[NamedWarning] = []
    action_plugins: dict[str, Mapping[str, str]] = {}  # the ``plugins`` of each action, by its ref
    is_one_off: bool = False
    has_become: bool | None = None
    declines_become: bool = False  # one of its files says ``become: false``

    def warning(self, warning: NamedWarning, key: str) -> NamedWarning:
        """Return ``warning`` located at a ``key`` of this playbook, such as ``vars``."""
        problem = Problem(f"{key}: {warning.text}", file=str(self.path))
        return warning.name.about(problem, is_advisory=warning.is_advisory)

    def as_warning(
        self, name: Warn, problem: Problem, *, is_advisory: bool = False
    ) -> NamedWarning:
        """Return a problem as a warning, which the tasks at its location may ignore."""
        steps = (*self.tasks, *actions_of(self.tasks))
        there = [step for step in steps if step.line == problem.line]
        there = [step for step in there if str(step.file) == problem.file]
        is_waived = bool(there) and all(name in step.ignored_warnings for step in there)
        warning = NamedWarning(name, problem.message, is_waived=is_waived, is_advisory=is_advisory)
        return warning.at(problem)

    @property
    def has_health(self) -> bool:
        """Whether any target has a health check."""
        return bool(self.tasks) and self.tasks[-1].is_health

    @property
    def main_tasks(self) -> list[TaskSpec]:
        """The tasks without the health checks."""
        return [task for task in self.tasks if not task.is_health]
