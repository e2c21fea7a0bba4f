"""Follow a task's playbook, roles or task file to the Ansible tasks that it may run.

Everything that is found is either *certain* to be reached on the machine, or not. It is not
certain behind a ``when``, if the tags leave it out, in a ``rescue`` section, in a loop that may be
empty, after a task that can end the play, or in a file whose name is a template. Only what is
certain may be refused.
"""

from __future__ import annotations

import glob
import os
import re
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from pathlib import Path
from typing import NamedTuple

from preflight_ansible.params import split_tags
from preflight_ansible.scan.content import (
    EXTENSIONS,
    Map,
    Place,
    as_list,
    as_map,
    is_template,
    is_true,
    literal,
    maps_in,
    read_yaml,
    variable_files,
)
from preflight_ansible.scan.hosts import is_selected, pattern_of
from preflight_ansible.scan.tags import TagFilter
from preflight_ansible.settings import Settings
from preflight_sdk import Inventory

INHERITED = (
    *("delegate_to", "remote_user", "port", "connection"),
    *("run_once", "throttle", "any_errors_fatal"),
)
"""The keywords of interest that a task takes from the plays, roles and blocks around it."""

_TEMPLATE = re.compile(r"\{\{.*?\}\}")
_PREFIXES = ("", "ansible.builtin.", "ansible.legacy.")


@dataclass(frozen=True)
class Scope:
    """What a task gets from everything around it."""

    playbook_dir: Path
    is_certain: bool = True
    role: Path | None = None
    collections: tuple[str, ...] = ()
    setters: dict[str, Map] = field(default_factory=dict[str, Map])  # of the INHERITED keywords
    files: tuple[Path, ...] = ()  # the chain of includes, to end a recursion
    tags: frozenset[str] = frozenset()
    is_left_out: bool = False  # by tags
    pattern: str = ""  # the hosts of the play

    def only_if(self, is_certain: bool) -> Scope:
        return replace(self, is_certain=self.is_certain and is_certain)

    def inheriting(self, entry: Map) -> Scope:
        setters = self.setters | {key: entry for key in INHERITED if key in entry}
        tags = split_tags([*map(str, as_list(entry.get("tags")))])
        return replace(self, setters=setters, tags=self.tags.union(tags))


class Step(NamedTuple):
    """A play, role entry, block or task. ``outer`` is the scope before its own conditions."""

    entry: Map
    scope: Scope
    outer: Scope
    is_task: bool = False


def action(task: Map, *modules: str) -> tuple[str, Map] | None:
    """Return the key and the arguments of a task's module, if it is one of ``modules``."""
    for name in (prefix + module for module in modules for prefix in _PREFIXES):
        if name in task:
            return name, _arguments(task, name)
    return None


def _arguments(task: Map, key: str) -> Map:
    """Return a module's arguments as a map. A string without ``=`` gets the key ``_free``."""
    arguments, value = Map(*task.place(key)), task[key]
    arguments.update(as_map(task.get("args")))
    arguments.update(as_map(value))
    if isinstance(value, str) and os.path.isabs(value):  # which may contain anything
        arguments["_free"] = value
    elif isinstance(value, str):
        pairs = re.findall(r"""(?:^|\s)(\w+)=("[^"]*"|'[^']*'|(?:\{\{.*?\}\}|\S)+)""", value)
        arguments.update({name: text.strip("'\"") for name, text in pairs} or {"_free": value})
    return arguments


class Walk:
    """Collects what a task reaches. Call one of the public methods, and then read the lists."""

    def __init__(self, settings: Settings, tags: TagFilter, machine: Inventory) -> None:
        self.plays: list[Map] = []  # also those that are for other machines
        self.plays_with_tasks: list[Map] = []  # that the tags select
        self.selections: dict[str, bool | None] = {}  # all that depends on the machine
        self.steps: list[Step] = []
        self.playbook_dirs: set[Path] = set()
        self.roles: list[Path] = []
        self.files: list[Path] = []
        self.defaults: list[Map] = []  # variables that the inventory overrides
        self.variables: list[Map] = []  # those of plays and roles, which override the inventory
        self.local_names: set[str] = set()  # variables that only some tasks have
        self.has_unknown_variables = False  # whether a file that was not found may set more
        self.added_hosts: list[tuple[str, Place]] = []
        self.missing_roles: list[tuple[str, Place]] = []
        self._settings = settings
        self._tags = tags
        self._machine = machine
        self._seen: set[object] = set()
        self._handlers: list[tuple[object, Scope]] = []
        self._notified: set[str] = set()  # by tasks that are certain
        self._may_have_ended = False

    @cached_property
    def certain_tasks(self) -> list[Step]:
        return [step for step in self.steps if step.is_task and step.scope.is_certain]

    @cached_property
    def names(self) -> set[str]:
        """The variables that the content sets itself."""
        return self.local_names.union(*self.variables, *self.defaults)

    def playbook(self, file: Path, scope: Scope) -> None:
        if file in scope.files:
            return
        self.files.append(file)
        scope = replace(scope, playbook_dir=file.parent, files=(*scope.files, file))
        for play in maps_in(read_yaml(file)):
            if imported := action(play, "import_playbook"):
                if name := literal(play[imported[0]]):
                    self.playbook(file.parent / name, self._enter(play, scope))
            else:
                self.play(play, scope)

    def play(self, play: Map, scope: Scope) -> None:
        if scope.is_certain:
            self.plays.append(play)
        pattern = pattern_of(play.get("hosts"))
        self.selections[pattern] = is_for_machine = is_selected(self._machine, pattern)
        # A play for other machines is followed too, because group_by can add this one to a group.
        scope = self._enter(play, scope.only_if(is_for_machine is True)).inheriting(play)
        scope = replace(scope, pattern=pattern)
        self.playbook_dirs.add(scope.playbook_dir)
        self.variables += maps_in(play.get("vars"))
        for name in as_list(play.get("vars_files")):
            for alternative in as_list(name):
                self._include_variables(
                    alternative, [scope.playbook_dir / "vars", scope.playbook_dir]
                )

        self._handlers = [(play.get("handlers"), scope)]
        self._notified = set()
        self._seen.clear()  # each play needs its own steps
        first_step = len(self.steps)
        self._task_list(play.get("pre_tasks"), scope)
        for entry in as_list(play.get("roles")):
            self._listed_role(entry, play.place("roles"), scope)
        self._task_list(play.get("tasks"), scope)
        self._task_list(play.get("post_tasks"), scope)
        if any(step.is_task and not step.scope.is_left_out for step in self.steps[first_step:]):
            self.plays_with_tasks.append(play)
        for handlers, outer in self._handlers:  # a handler can add more
            for handler in maps_in(handlers):
                names = map(literal, [handler.get("name"), *as_list(handler.get("listen"))])
                self._task(handler, outer.only_if(not self._notified.isdisjoint(names)))

    def task_file(self, file: Path, scope: Scope) -> None:
        setters = tuple(setter.place() for setter in scope.setters.values())
        visit = (file, scope.is_certain, setters, scope.tags, scope.is_left_out)
        if file in scope.files or visit in self._seen:
            return
        self._seen.add(visit)
        self.files.append(file)
        self._task_list(read_yaml(file), replace(scope, files=(*scope.files, file)))

    def _enter(self, entry: Map, outer: Scope) -> Scope:
        """Record a container, and return the scope of its content."""
        scope = _after_conditions(entry, outer)
        collections = map(literal, as_list(entry.get("collections")))
        scope = replace(scope, collections=(*filter(None, collections), *scope.collections))
        # Its condition is read only for the tasks in it, which the tags may all leave out.
        self.steps.append(Step(entry, scope, outer.only_if(not any(self._tags))))
        if "hosts" not in entry:
            self._note_local_names(entry)
        return scope

    def _note_local_names(self, entry: Map) -> None:
        loop_control = as_map(entry.get("loop_control"))
        names = (entry.get("register"), loop_control.get("loop_var"), loop_control.get("index_var"))
        self.local_names.update(map(literal, names), *maps_in(entry.get("vars")))

    def _task_list(self, tasks: object, scope: Scope) -> None:
        for task in maps_in(tasks):
            self._task(task, scope)

    def _task(self, task: Map, outer: Scope) -> None:
        outer = outer.only_if(not self._may_have_ended)
        if "block" in task:
            scope = self._enter(task, outer).inheriting(task)
            self._task_list(task["block"], scope)
            self._task_list(task.get("rescue"), scope.only_if(False))
            self._task_list(task.get("always"), scope)
        elif found := action(task, "import_tasks", "include_tasks", "include"):
            scope = self._include_scope(task, *found, outer)
            name = found[1].get("file") or found[1].get("_free")
            for file, is_named in _task_files(name, Path(task.file), scope):
                self.task_file(file, scope.only_if(is_named))
        elif found := action(task, "import_role", "include_role"):
            scope, arguments = self._include_scope(task, *found, outer), found[1]
            name = literal(arguments.get("name") or arguments.get("role"))
            if role := self._find_role(name, scope):
                self._role(role, scope, arguments)
        else:
            self._module_task(task, outer)

    def _include_scope(self, task: Map, key: str, arguments: Map, outer: Scope) -> Scope:
        """An import passes its keywords on to its tasks, and an include only those in ``apply``."""
        if "import_" in key:
            return self._enter(task, outer).inheriting(task)
        scope = self._enter(task, self._after_tags(task, outer))
        applied = as_map(arguments.get("apply"))
        return _after_conditions(applied, scope).inheriting(applied)

    def _after_tags(self, task: Map, outer: Scope) -> Scope:
        is_selected = self._tags.selects(outer.inheriting(task).tags)
        return outer if is_selected else replace(outer, is_certain=False, is_left_out=True)

    def _module_task(self, task: Map, outer: Scope) -> None:
        outer = self._after_tags(task, outer)
        scope = _after_conditions(task, outer).inheriting(task)
        self.steps.append(Step(task, scope, outer, is_task=True))
        self._note_local_names(task)
        if scope.is_certain:
            self._notified.update(filter(None, map(literal, as_list(task.get("notify")))))
        if found := action(task, "meta"):
            self._may_have_ended |= str(found[1].get("_free")).startswith("end_")
        elif found := action(task, "add_host"):
            if scope.is_certain and (host := literal(found[1].get("name"))):
                self.added_hosts.append((host, task.place(found[0])))
        elif found := action(task, "set_fact"):
            self.local_names.update(found[1])
        elif found := action(task, "include_vars"):
            folders = [scope.role / "vars"] if scope.role else []
            folders += [Path(task.file).parent, scope.playbook_dir / "vars", scope.playbook_dir]
            self._include_variables(found[1].get("file") or found[1].get("_free"), folders)

    def _include_variables(self, name: object, folders: Sequence[Path]) -> None:
        candidates = _candidates(name, folders)
        self.has_unknown_variables |= not candidates
        for file, _ in candidates:
            self.files.append(file)
            self.local_names.update(as_map(read_yaml(file)))

    def _listed_role(self, entry: object, place: Place, scope: Scope) -> None:
        """Follow an entry of a play's ``roles`` or of a role's ``dependencies``."""
        name = literal(entry)
        if isinstance(entry, Map):
            self.local_names.update(entry)  # any other key is a param of the role
            scope = self._enter(entry, scope).inheriting(entry)
            name, place = literal(entry.get("role") or entry.get("name")), entry.place()
        # A collection may also be installed in Ansible's Python, where the scan does not look.
        is_plain = re.fullmatch(r"[\w-]+(\.[\w-]+)?", name) and not scope.collections
        if role := self._find_role(name, scope):
            self._role(role, scope, Map())
        elif is_plain and scope.is_certain:
            self.missing_roles.append((name, place))

    def _role(self, role: Path, scope: Scope, arguments: Map) -> None:
        if role in scope.files:
            return
        scope = replace(scope, role=role, files=(*scope.files, role))
        if role not in self.roles:
            self.roles.append(role)

        def stem(kind: str) -> Path:
            return role / kind / str(arguments.get(f"{kind}_from") or "main")

        meta = as_map(_read_first(role / "meta" / "main"))
        collections = filter(None, map(literal, as_list(meta.get("collections"))))
        scope = replace(scope, collections=(*collections, *scope.collections))
        for dependency in as_list(meta.get("dependencies")):
            self._listed_role(dependency, meta.place("dependencies"), scope)
        self.defaults += (as_map(read_yaml(file)) for file in variable_files(stem("defaults")))
        self.variables += (as_map(read_yaml(file)) for file in variable_files(stem("vars")))
        self._handlers.append((_read_first(stem("handlers")), scope))
        if file := _first_file(stem("tasks")):
            self.task_file(file, replace(scope, files=scope.files[:-1]))

    def _find_role(self, name: str, scope: Scope) -> Path | None:
        """Search where Ansible does. A role in a collection also finds its siblings."""
        if not name:
            return None
        qualified = [name] if name.count(".") >= 2 else [f"{c}.{name}" for c in scope.collections]
        in_collections = [
            Path(folder, "ansible_collections", *parts[:2], "roles", *parts[2:])
            for parts in (each.split(".") for each in qualified if "/" not in each)
            for folder in (scope.playbook_dir / "collections", *self._settings.collections)
        ]
        siblings = [scope.role.parent] if scope.role else []
        roles_path = map(Path, self._settings.roles)
        folders = [scope.playbook_dir / "roles", *roles_path, *siblings, scope.playbook_dir]
        if scope.role and "ansible_collections" in scope.role.parts:
            folders = [*siblings, *folders]
        candidates = [*in_collections, *(folder / name for folder in (*folders, Path.cwd()))]
        return next((path.resolve() for path in candidates if os.path.isdir(path)), None)


def _after_conditions(entry: Map, scope: Scope) -> Scope:
    """Return the scope of what runs only if an entry's ``when``, tags and loop let it."""
    # Other loops, such as with_fileglob, may have no items even if their list has some.
    loops_have_items = all(
        key in ("loop", "with_items", "with_list") and _has_items(entry[key])
        for key in loop_keys(entry)
    )
    return scope.only_if(is_unconditional(entry) and loops_have_items)


def is_unconditional(entry: Map) -> bool:
    return all(map(is_true, as_list(entry.get("when")))) and "never" not in str(entry.get("tags"))


def loop_keys(entry: Map) -> list[str]:
    return [key for key in entry if key == "loop" or key.startswith("with_")]


def _has_items(loop: object) -> bool:
    return any(literal(item) or isinstance(item, Map) for item in as_list(loop))


def _first_file(stem: Path) -> Path | None:
    return next(filter(os.path.isfile, (Path(f"{stem}{ending}") for ending in EXTENSIONS)), None)


def _read_first(stem: Path) -> object:
    file = _first_file(stem)
    return read_yaml(file) if file else None


def _task_files(name: object, including: Path, scope: Scope) -> list[tuple[Path, bool]]:
    in_role = [scope.role / "tasks", scope.role] if scope.role else []
    return _candidates(name, [including.parent, *in_role, scope.playbook_dir])


def _candidates(name: object, folders: Sequence[Path]) -> list[tuple[Path, bool]]:
    """Return the files that a name may mean, each with whether it is certainly the one."""
    if not isinstance(name, str):
        return []
    name = re.sub(r"^\{\{ *role_path *\}\}/(tasks|vars)/", "", name.strip())
    if not is_template(name):
        return [(folder / name, True) for folder in folders if os.path.isfile(folder / name)][:1]
    # As in setup-{{ ansible_os_family }}.yml. Only the first folder is specific enough for a guess.
    pattern = "*".join(map(glob.escape, _TEMPLATE.split(name)))
    found = (folders[0] / each for each in sorted(glob.glob(pattern, root_dir=folders[0])))
    return [(file, False) for file in found if file.is_file() and file.suffix in EXTENSIONS]
