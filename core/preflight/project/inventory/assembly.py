"""Assemble and validate an inventory from ``preflight.yml``, ``hosts_file`` and ``vars_dir``.

``loader.py`` calls :func:`read_inventory`. Hosts come from the list in ``preflight.yml``, and from
a ``hosts_file`` that is either a spreadsheet or an Ansible inventory. Each becomes an *entry*: the
host as it is written, with a function that locates its errors. All entries are then validated
alike, and the problems of all files are raised together. ``layers.py`` describes the precedence of
the variables.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from functools import partial
from graphlib import CycleError, TopologicalSorter
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

import msgspec
from msgspec.structs import replace

from preflight.advice import Advice
from preflight.errors import ConfigError, Problem, ProblemT, sort_problems
from preflight.parsing.ansible_vault import is_encrypted
from preflight.parsing.nested import KeyPath
from preflight.parsing.source import Source
from preflight.parsing.suggest import did_you_mean
from preflight.project.inventory.ansible_connection import (
    PASSWORDS,
    AnsibleLogin,
    UnreachableError,
    filled,
    lost_variables,
)
from preflight.project.inventory.ansible_yaml import AnsibleBuilder, VaultBuilder
from preflight.project.inventory.group_order import AnsibleOrder
from preflight.project.inventory.hosts import (
    HOST_PREFIX,
    LOCALHOST,
    OUT_OF_SERVICE,
    Host,
    HostEntry,
    make_hosts,
    reason_for_absence,
)
from preflight.project.inventory.layers import InventoryVariables
from preflight.project.inventory.variable_files import FOLDERS, Layer, Locate, VariableFiles
from preflight.project.schema import Violation, convert, violations
from preflight.project.untemplated import literal_templates
from preflight.system.listing import first_few
from preflight.system.paths import resolve_path
from preflight.templating.scope import REFERENCE
from preflight.warnings import NamedWarning, Warn

if TYPE_CHECKING:
    from preflight.project.inventory.ansible_file import AnsibleInventory

_NOT_BARE_ADDRESS = re.compile(r"@|//|^[^:]*:[0-9]+$|\]:")  # does not match a bare IPv6 address
_BAD_NAME = re.compile(r"[/\x00-\x1f\x7f,]|^\s|\s$|^$")
_MAX_PROBLEMS = 100  # explaining a host is slow, and one wrong variable may affect all of them
_MAX_LISTED = 5


class _Group(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    vars: dict[str, object] = {}
    children: list[str] = []


class RawInventory(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The schema of ``inventory`` in ``preflight.yml``."""

    vars: dict[str, object] = {}
    groups: dict[str, _Group | None] = {}
    hosts: list[HostEntry] = []
    hosts_file: str = ""
    vars_dir: str | list[str] = []


class Inventory(NamedTuple):
    """An inventory; its fields are described in ``Project``."""

    hosts: list[Host]
    groups: list[str]
    ansible_order: AnsibleOrder | None
    variables: InventoryVariables
    warnings: list[NamedWarning]
    hosts_file: Path | None
    paths: list[Path]
    sources: list[Source]
    has_only_placeholders: bool


class _Entry(NamedTuple):
    """A host as it is written, and a function that locates a violation in it."""

    host: HostEntry
    problem: Callable[[Violation], Problem]


def read_inventory(folder: Path, source: Source, raw: RawInventory) -> Inventory:
    """Read the inventory of the project in ``folder``. Raises :class:`ConfigError`."""
    return _Assembly(folder, source, raw).inventory()


class _Assembly:
    """Collects the problems and warnings while one inventory is read."""

    def __init__(self, folder: Path, source: Source, raw: RawInventory) -> None:
        self._folder = folder
        self._source = source
        self._raw = raw
        self._problems: list[Problem] = []
        self._warnings: list[NamedWarning] = []
        self._hosts_file = resolve_path(folder, raw.hosts_file) if raw.hosts_file else None
        self._ansible: AnsibleInventory | None = None
        if self._hosts_file is not None:
            from preflight.project.inventory.ansible_file import read_ansible_inventory

            self._ansible = read_ansible_inventory(self._hosts_file)
        builder = VaultBuilder if self._ansible is None else AnsibleBuilder
        self._files = VariableFiles(folder, builder)
        imported = [name for name in self._ansible.groups if name != "all"] if self._ansible else []
        self._groups = dict.fromkeys([*raw.groups, *imported])

    def inventory(self) -> Inventory:
        # An Ansible host gets its login from variables, so its entry is built after those are read.
        entries = list(self._listed_entries())
        tree = self._group_tree()
        ansible_names = list(self._ansible.hosts) if self._ansible else []
        variables = self._variables([*(entry.host.name for entry in entries), *ansible_names])
        if self._ansible is not None and not self._problems:
            entries += self._ansible_entries(self._ansible, tree, variables)

        self._problems += _host_problems(entries, self._groups)
        # Placeholders count only while the inventory has no other host.
        entries = [entry for entry in entries if not entry.host.placeholder] or entries
        known_hosts = str(self._folder.absolute() / ".preflight" / "state" / "known_hosts")
        hosts, jump_violations = make_hosts([entry.host for entry in entries], known_hosts)
        for index, item in jump_violations:
            self._problems.append(entries[index].problem(item._replace(path=("jump", *item.path))))
        if self._problems:
            raise ConfigError(_distinct(self._problems))

        # Add the groups that contain a host's groups. Ansible's hosts already have them.
        for index, host in enumerate(hosts):
            if host.name not in variables.ansible_hosts:
                groups = tree.expand(host.groups)
                hosts[index] = host if groups is host.groups else replace(host, groups=groups)
        hosts = [_with_service_mark(*pair, variables) for pair in zip(hosts, entries, strict=True)]

        self._warnings += _ambiguous_names(entries, hosts, self._groups)
        for entry in entries:
            fields = msgspec.structs.asdict(entry.host).items()
            written = {name: value for name, value in fields if value and name != "vars"}
            for violation in literal_templates(written):
                warning = Warn.TEMPLATE_NOT_RENDERED.about(entry.problem(violation))
                self._warnings.append(warning.concerning([entry.host.name]))

        ansible_sources = self._ansible.sources if self._ansible else []
        return Inventory(
            hosts=hosts,
            groups=list(self._groups),
            ansible_order=self._ansible.order if self._ansible else None,
            variables=variables,
            warnings=_distinct(self._warnings),
            hosts_file=self._hosts_file,
            paths=[*filter(None, [self._hosts_file]), *self._files.paths],
            sources=[*ansible_sources, *self._files.sources],
            has_only_placeholders=any(entry.host.placeholder for entry in entries),
        )

    def _locate(self, *path: str | int, key: bool = False) -> Locate:
        return partial(self._source.problem, path=("inventory", *path), key=key)

    def _listed_entries(self) -> Iterator[_Entry]:
        """Yield the hosts of ``preflight.yml`` and of a spreadsheet."""

        def inline_problem(index: int, item: Violation) -> Problem:
            return self._locate("hosts", index, *item.path, key=item.key)(item.message)

        for index, host in enumerate(self._raw.hosts):
            yield _Entry(host, partial(inline_problem, index))
        if self._hosts_file is not None and self._ansible is None:
            from preflight.project.inventory.csv_hosts import HostTable

            table = HostTable(self._hosts_file)
            self._warnings += table.warnings
            for index, host in enumerate(table.entries):
                yield _Entry(host, partial(table.problem, index))

    def _group_tree(self) -> GroupTree:
        imported = self._ansible.children if self._ansible else {}
        children = {name: dict(imported.get(name, {})) for name in self._groups}
        for name, group in self._raw.groups.items():
            for index, child in enumerate(group.children if group else ()):
                locate = children[name][child] = self._locate("groups", name, "children", index)
                if child not in self._groups:
                    hint = did_you_mean(child, self._groups) or "; add it under inventory.groups"
                    self._problems.append(locate(f"the group {child!r} is not defined{hint}"))
        try:
            return GroupTree(children)
        except CycleError as exc:
            names: list[str] = exc.args[1]  # starts and ends with the same group, outer first
            message = f"a group contains itself: {' -> '.join(names)}; remove one of them"
            raise ConfigError([children[names[0]][names[1]](message)]) from None

    def _variables(self, host_names: Sequence[str]) -> InventoryVariables:
        """Read the variable files, and collect the layers of all groups and hosts."""
        files, ansible = self._files, self._ansible
        group_names = dict.fromkeys(["all", *self._groups])
        names = dict.fromkeys([*host_names, LOCALHOST.name])
        folders = self._variable_folders(group_names, names)
        group_files = files.read_all([path / FOLDERS[0] for path in folders], group_names)
        host_files = files.read_all([path / FOLDERS[1] for path in folders], names)
        self._problems += files.problems
        self._warnings += files.warnings

        groups: dict[str, list[Layer]] = {}
        foreign: list[Layer] = []  # those that may have been written for Ansible
        if ansible is not None:
            groups = {name: [layer] for name, layer in ansible.groups.items()}
            foreign += ansible.groups.values()
            foreign += [host.vars for host in ansible.hosts.values()]
        for table in (*group_files, *host_files):
            for layers in table.values():
                foreign += layers
        self._warnings += lost_variables(foreign, connects=ansible is not None)

        # The layers from preflight.yml come after those of an Ansible inventory, and so win.
        everywhere = [*groups.pop("all", ()), self._own_layer("inventory", self._raw.vars, ())]
        for name, group in self._raw.groups.items():
            layer = self._own_layer(f"group {name}", group.vars if group else {}, ("groups", name))
            groups.setdefault(name, []).append(layer)
        values = (item for layer in foreign for item in layer.values.items())
        hosts = ansible.hosts if ansible else {}
        return InventoryVariables(
            everywhere=everywhere,
            groups=groups,
            group_files=group_files,
            host_files=host_files,
            ansible_hosts=frozenset(hosts),
            encrypted=frozenset(name for name, value in values if is_encrypted(value)),
            foreign=foreign,
            own_locations={name: host.vars.locations for name, host in hosts.items()},
        )

    def _own_layer(self, name: str, values: dict[str, object], path: KeyPath) -> Layer:
        return Layer(name, values, {key: self._locate(*path, "vars", key) for key in values})

    def _variable_folders(self, groups: Collection[str], hosts: Collection[str]) -> list[Path]:
        """Return the folders in ``vars_dir``, and report those that are missing or forgotten."""

        def has_files(folder: Path) -> bool:
            return any(os.path.lexists(folder / name) for name in FOLDERS)

        names = [self._raw.vars_dir] if isinstance(self._raw.vars_dir, str) else self._raw.vars_dir
        folders = [resolve_path(self._folder, name or ".") for name in names]
        for folder in folders:
            message = f"{folder} has no group_vars or host_vars: name the folder that contains them"
            if not os.path.isdir(folder) or folder.name in FOLDERS:
                self._problems.append(self._locate("vars_dir")(message))

        # Ansible reads these folders by itself, but preflight only reads those in vars_dir.
        read = set(map(os.path.realpath, folders))
        beside_hosts = [self._hosts_file.parent] if self._ansible and self._hosts_file else []
        locate = self._locate("hosts_file") if self._hosts_file else self._locate()
        for folder in dict.fromkeys([*beside_hosts, self._folder]):
            if has_files(folder) and os.path.realpath(folder) not in read:
                is_inside = folder.is_relative_to(self._folder)
                shown = folder.relative_to(self._folder) if is_inside else folder
                name = shown.as_posix()
                message = f"group_vars and host_vars in {name!r} are not read: add it to vars_dir"
                unread = VariableFiles(self._folder, AnsibleBuilder)
                owners = [
                    owner
                    for kind, known in zip(FOLDERS, (groups, hosts), strict=True)
                    for owner, layers in unread.read(folder / kind, known).items()
                    if any(layer.values or layer.is_encrypted for layer in layers)
                ]
                warning = Warn.VARS_FILE_IGNORED.about(locate(message), is_advisory=not owners)
                self._warnings.append(warning.concerning(owners))
        return folders

    def _ansible_entries(
        self, ansible: AnsibleInventory, tree: GroupTree, variables: InventoryVariables
    ) -> Iterator[_Entry]:
        """Yield the hosts of an Ansible inventory, and warn about those that we cannot reach."""
        self._warnings += ansible.warnings
        left_out: dict[str, tuple[Problem, list[str]]] = {}  # each cause, with its hosts
        for name, host in ansible.hosts.items():
            if len(self._problems) >= _MAX_PROBLEMS:
                break
            groups = tree.expand_by_depth(list(host.groups) or ["ungrouped"], ansible.priorities)
            layers = variables.layers(name, groups, host.vars, like_ansible=True)
            try:
                connection = AnsibleLogin(name, layers, host.locate)
            except UnreachableError as exc:
                left_out.setdefault(str(exc.problem), (exc.problem, []))[1].append(name)
                continue
            except ConfigError as exc:
                self._problems += exc.problems
                continue
            self._warnings += connection.warnings
            problem = partial(_ansible_problem, connection.locations, host.locate)
            own = {key: value for key, value in host.vars.values.items() if key not in PASSWORDS}
            fields = {**connection.fields, "name": name, "groups": groups, "vars": own}
            try:
                yield _Entry(convert(fields, HostEntry), problem)
            except msgspec.ValidationError:
                self._problems += map(problem, violations(fields, HostEntry, templates=False))
        for cause, names in left_out.values():
            cause.message += f"; left out: {first_few(names, _MAX_LISTED)}"
            self._warnings.append(Warn.TARGET_LEFT_OUT.about(cause))


def _with_service_mark(host: Host, entry: _Entry, variables: InventoryVariables) -> Host:
    """Take ``out_of_service`` from a host's variables, unless its field already gives a reason."""
    layers = variables.layers_of(host)
    marked = [layer for layer in layers if OUT_OF_SERVICE in layer.values]
    if host.out_of_service or not marked:
        return host
    is_own = any(OUT_OF_SERVICE in layer.values for layer in variables.own_layers(host))
    if entry.host.out_of_service is not None and not is_own:
        return host  # the field keeps the host in service, whatever its groups say

    def error(message: str) -> ConfigError:
        locate = marked[-1].locations.get(OUT_OF_SERVICE)
        text = f"{OUT_OF_SERVICE}: {message}"
        return ConfigError([locate(text) if locate else entry.problem(Violation((), text))])

    mark = marked[-1].values[OUT_OF_SERVICE]
    if mark and isinstance(mark, list | dict):
        raise error("must be a reason, true or false: set it for each machine or group")
    # A template that stayed text would count as a reason, even if it stands for false.
    values = {name: value for layer in layers for name, value in layer.values.items()}
    try:
        text = filled(mark or "", host.name, values)
    except LookupError as exc:
        raise error(f"{exc}; write its value") from None
    return replace(host, out_of_service=reason_for_absence(text))


def _ansible_problem(locations: dict[str, Locate], fallback: Locate, item: Violation) -> Problem:
    field = str(item.path[0]) if item.path else "name"
    return locations.get(field, fallback)(f"{field}: {item.message}")


def _distinct(problems: Sequence[ProblemT]) -> list[ProblemT]:
    """Sort problems, and drop the repeats that a group's variable causes on each of its hosts."""
    return sort_problems({str(problem): problem for problem in problems}.values())


def _host_problems(entries: Sequence[_Entry], groups: Collection[str]) -> Iterator[Problem]:
    seen: dict[str, _Entry] = {}
    for entry in entries:
        first = seen.setdefault(entry.host.name, entry)
        yield from map(entry.problem, _host_violations(entry.host, groups))
        if first is not entry:
            here, there = (item.problem(Violation((), "")) for item in (entry, first))
            place = (
                f"line {there.line}"
                if here.file == there.file
                else f"{Path(there.file).name}:{there.line}"
            )
            message = f"target {entry.host.name!r} is already defined at {place}: rename one"
            yield entry.problem(Violation(("name",), message))


def _host_violations(host: HostEntry, groups: Collection[str]) -> Iterator[Violation]:
    if _BAD_NAME.search(host.name):
        message = "must be a name without '/', ',', control characters or surrounding spaces"
        yield Violation(("name",), f"{host.name!r} {message}")
    for field in ("username", "address"):
        if str(getattr(host, field)).startswith(REFERENCE):
            allowed = "'password', 'private_key' and 'private_key_passphrase'"
            yield Violation((field,), f"only {allowed} can be secrets")
    if "{{" in host.address:
        yield Violation(("address",), "templates are not allowed here: write each target's address")
    elif _NOT_BARE_ADDRESS.search(host.address.removeprefix(REFERENCE)):
        hint = "write only the host name or IP address, and set 'username' and 'port' separately"
        yield Violation(("address",), f"{host.address!r} is not a plain address: {hint}")
    for position, group in enumerate(host.groups):
        if group not in groups:
            hint = did_you_mean(group, groups) or "; add it under inventory.groups"
            message = f"the group {group!r} of {host.name!r} is not defined{hint}"
            yield Violation(("groups", position), message)


def _ambiguous_names(
    entries: Sequence[_Entry], hosts: Sequence[Host], groups: Collection[str]
) -> Iterator[NamedWarning]:
    """Warn about each host whose name is also that of a group with other members."""
    for entry, host in zip(entries, hosts, strict=True):
        if host.name == "all" or host.name in groups:
            members = [other.name for other in hosts if host.name in ("all", *other.groups)]
            if members != [host.name]:
                effect = Advice.GROUP_IS_SELECTED.format(name=host.name)
                hint = "rename one" + Advice.SELECT_HOST.format(selector=HOST_PREFIX + host.name)
                message = f"{host.name!r} is also a group{effect}: {hint}"
                problem = entry.problem(Violation(("name",), message))
                warning = Warn.HOST_NAMED_LIKE_GROUP.about(problem, is_advisory=True)
                yield warning.concerning(None, value=host.name)


class GroupTree:
    """The nesting of groups, given each one's children. Raises ``CycleError``."""

    def __init__(self, children: Mapping[str, Iterable[str]]) -> None:
        parents: dict[str, list[str]] = {name: [] for name in children}
        for name, members in children.items():
            for child in members:
                parents.setdefault(child, []).append(name)
        self._depth: dict[str, int] = {}
        self._parents = parents
        self._lineages: dict[str, list[str]] = {}
        for name in TopologicalSorter(parents).static_order():
            self._depth[name] = 1 + max(map(self._depth.__getitem__, parents[name]), default=0)

    def expand(self, groups: list[str]) -> list[str]:
        """Return ``groups`` in their order, each preceded by the groups that contain it."""
        if not any(map(self._parents.get, groups)):
            return groups
        return list(dict.fromkeys(name for group in groups for name in self._lineage(group)))

    def expand_by_depth(self, groups: list[str], priorities: Mapping[str, int]) -> list[str]:
        """Like :meth:`expand`, in Ansible's order: by depth, then priority, then name."""
        return sorted(
            self.expand(groups), key=lambda name: (self._depth[name], priorities.get(name, 1), name)
        )

    def _lineage(self, group: str) -> list[str]:
        """Return a group and all groups that contain it, the outermost first."""
        if group not in self._lineages:
            found, pending = {group: None}, [group]
            while pending:
                new = [name for name in self._parents.get(pending.pop(), ()) if name not in found]
                found |= dict.fromkeys(new)
                pending += new
            self._lineages[group] = sorted(found, key=lambda name: self._depth.get(name, 1))
        return self._lineages[group]
