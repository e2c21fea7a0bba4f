"""Read the hosts, groups and variables of an Ansible inventory in INI or YAML format.

``assembly.py`` calls :func:`read_ansible_inventory` for the project's ``hosts_file``. Both formats
fill the same :class:`AnsibleInventory`, which holds the file's contents as they are written.
``ansible_connection.py`` later turns variables such as ``ansible_host`` into a login.

Every value is stored with a ``Locate``, so that a later error can point to its line.
"""

from __future__ import annotations

import ast
import itertools
import re
import shlex
import string
import warnings
from collections.abc import Iterator, Sequence
from functools import partial
from math import prod
from pathlib import Path
from typing import NamedTuple, cast

from preflight.errors import ConfigError, Problem
from preflight.parsing.nested import KeyPath, as_dict
from preflight.parsing.number_keys import as_key
from preflight.parsing.source import Source, parse_source, read_text
from preflight.parsing.syntax import unfinished_merge
from preflight.parsing.text_file import paste_error_hint
from preflight.project.inventory.ansible_yaml import (
    VAULT_HEADER,
    InventoryBuilder,
    base_60_warnings,
    is_portable,
)
from preflight.project.inventory.csv_hosts import MAX_HOSTS, is_spreadsheet
from preflight.project.inventory.group_order import AnsibleOrder
from preflight.project.inventory.variable_files import Layer, Locate
from preflight.warnings import NamedWarning, Warn

_MAX_PROBLEMS = 100  # in the wrong file every line is invalid
_GROUP = r"[^\s:\[\],]+"
_SECTION = re.compile(rf"\[(?P<group>{_GROUP})(?::(?P<kind>\w+))?\]\s*(?:#.*)?")
_CHILD = re.compile(rf"(?P<group>{_GROUP})\s*(?:#.*)?")
_RANGE = re.compile(r"\[([0-9]{0,9}|[A-Za-z]):([0-9]{1,9}|[A-Za-z])(?::([0-9]{1,9}))?\]")
_WITH_PORT = re.compile(r"(?:\[(?P<inner>.+)\]|(?P<plain>(?:[^:\[\]]|\[[^\]]*\])+)):(?P<port>\d+)")
_HOST_NAME = re.compile(r"\w[\w.@+-]*|[0-9A-Fa-f.]*:[0-9A-Fa-f.]*:[\w:.%]*")
_YAML_START = re.compile(r"\s*(?:---|\{|[^\s=\[]+:(?:\s|$))")
_CONTENT_LINE = re.compile(r"^[ \t]*[^\s#;].*", re.MULTILINE)
_DYNAMIC = "a dynamic inventory is not run: save its hosts with ansible-inventory --list --yaml"


class AnsibleHost(NamedTuple):
    """A host with its own variables, the groups that list it, and where it first appears."""

    vars: Layer
    groups: dict[str, None]
    locate: Locate


class AnsibleInventory:
    """The contents of an inventory file. ``groups`` holds each group's variables, and has ``all``.

    ``children`` tells where each nesting is written, and omits ``all``, which contains every group.
    """

    def __init__(self, name: str) -> None:
        self._name = name
        self.hosts: dict[str, AnsibleHost] = {}
        self.groups: dict[str, Layer] = {}
        self.children: dict[str, dict[str, Locate]] = {}
        self.priorities: dict[str, int] = {}
        self.order = AnsibleOrder()
        self.sources: list[Source] = []
        self.problems: list[Problem] = []
        self.warnings: list[NamedWarning] = []
        self.add_group("all")
        self.add_group("ungrouped")

    def add_group(self, name: str) -> None:
        """Define a group, unless it exists."""
        if name not in self.groups:
            self.groups[name] = Layer(f"group {name} in {self._name}")
            self.children[name] = {}
            self.order.add_group(name)

    def add_child(self, group: str, child: str, locate: Locate) -> None:
        """Put one group into another."""
        self.order.add_child(group, child)
        if child == "all":
            self.problems.append(locate("'all' contains every group, so none can contain it"))
        elif group != "all":
            self.children[group].setdefault(child, locate)

    def set_group_variable(self, group: str, name: str, value: object, locate: Locate) -> None:
        """Set a variable of a group, or its priority."""
        if name != "ansible_group_priority":
            self.groups[group].set(name, value, locate)
        elif re.fullmatch(r"-?[0-9]{1,9}", str(value)):
            self.priorities[group] = int(str(value))
        else:
            self.problems.append(locate(f"{name} must be an integer"))

    def add_hosts(self, pattern: str, group: str, variables: Layer, locate: Locate) -> None:
        """Add the hosts of a pattern such as ``pc[01:20]:2222`` to a group."""
        match = _WITH_PORT.fullmatch(pattern)
        without_port = (match["inner"] or match["plain"]) if match else pattern
        try:
            names = _expand(without_port)
        except ValueError as exc:
            self.problems.append(locate(f"{pattern!r} {exc}"))
            return
        for name in names:
            if name not in self.hosts:
                self.hosts[name] = AnsibleHost(Layer(f"target {name}"), {}, locate)
                if match:  # as in Ansible, only where the host first appears
                    self.hosts[name].vars.set("ansible_port", int(match["port"][:9]), locate)
            self.order.add_host(group, name)
            host = self.hosts[name]
            host.vars.values.update(variables.values)
            host.vars.locations.update(variables.locations)
            if group not in ("all", "ungrouped"):
                host.groups[group] = None
        if len(self.hosts) > MAX_HOSTS:
            raise ConfigError([locate(f"exceeds the limit of {MAX_HOSTS:,} hosts: split it")])


def read_ansible_inventory(path: Path) -> AnsibleInventory | None:
    """Read a ``hosts_file``, or return ``None`` for a spreadsheet. Raises :class:`ConfigError`."""
    if path.is_dir():
        raise ConfigError([Problem("is a folder: name the inventory file in it", file=str(path))])
    if is_spreadsheet(path):
        return None
    file, text, suffix = str(path), read_text(path), path.suffix.lower()
    if text.startswith("#!"):
        raise ConfigError([Problem(_DYNAMIC, file=file)])
    if text.startswith(VAULT_HEADER):
        raise ConfigError([Problem("is encrypted with Ansible Vault: decrypt it", file=file)])
    if suffix == ".toml":
        message = "TOML is not supported: convert it with ansible-inventory --list --yaml"
        raise ConfigError([Problem(message, file=file)])
    inventory = AnsibleInventory(path.name)
    first = _CONTENT_LINE.search(text)
    looks_like_yaml = first is not None and _YAML_START.match(first[0]) and suffix != ".ini"
    if looks_like_yaml or suffix in (".yml", ".yaml", ".json"):
        _read_yaml(parse_source(file, text, InventoryBuilder), inventory)
    else:
        _read_ini(file, text, inventory)
    if inventory.problems:
        raise ConfigError(inventory.problems)
    return inventory


def _expand(pattern: str) -> list[str]:
    """Return the names that a pattern stands for. Raises ``ValueError``."""
    ranges = [_range(*match.groups("1")) for match in _RANGE.finditer(pattern)]
    literals = _RANGE.split(pattern)[::4]  # split also returns the three groups of each range
    if not _HOST_NAME.fullmatch("0".join(literals)):
        raise ValueError("is not a host name, an address, or a range such as pc[01:20]")
    if prod(len(values) for values, _ in ranges) > MAX_HOSTS:
        raise ValueError(f"exceeds the limit of {MAX_HOSTS:,} hosts")
    parts = [[str(value).zfill(width) for value in values] for values, width in ranges]
    return [
        "".join(itertools.chain(*zip(literals, (*choice, ""), strict=True)))
        for choice in itertools.product(*parts)
    ]


def _range(first: str, last: str, step: str) -> tuple[Sequence[object], int]:
    """Return the values of a range and the width to pad them to."""
    if first.isalpha() != last.isalpha() or int(step) == 0:
        raise ValueError("has an invalid range: write [1:9], [a:f], or [1:9:2] with a step")
    width = len(first) if first.startswith("0") and len(first) > 1 else 0
    if width and width != len(last):
        raise ValueError("has a range whose ends differ in length: write [01:20] or [1:20]")
    letters = string.ascii_letters
    values: Sequence[object] = (
        letters[letters.index(first) : letters.index(last) + 1 : int(step)]
        if first.isalpha()
        else range(int(first or 0), int(last) + 1, int(step))
    )
    if not values:
        raise ValueError("has an empty range: put the lower end first")
    return values, width


def _read_ini(file: str, text: str, inventory: AnsibleInventory) -> None:
    """Read an INI file line by line. The latest section header decides what a line means."""
    if conflict := unfinished_merge(file, text):
        raise ConfigError([conflict])
    group, kind = "ungrouped", "hosts"
    # A group may be mentioned before its section, so undefined groups are reported at the end. A
    # section [name:vars] only mentions a group, and does not define it.
    defined = set(inventory.groups)
    mentioned: dict[str, Locate] = {}
    for number, raw in enumerate(text.splitlines(), 1):
        line, locate = raw.strip(), partial(Problem, file=file, line=number)
        if not line or line[0] in "#;":
            continue
        try:
            if section := _SECTION.fullmatch(line):
                group, kind = section["group"], section["kind"] or "hosts"
                inventory.add_group(group)
                mentioned.setdefault(group, locate)
                if kind != "vars":
                    defined.add(group)
                    inventory.order.add_to_waiting_parents(group)
                if kind not in ("hosts", "vars", "children"):
                    raise ValueError(f"unknown section type {kind!r}: write vars or children")
            elif line.startswith("[") and line.endswith("]"):
                raise ValueError("invalid section: write [name], without spaces or commas")
            elif kind == "hosts":
                _read_host_line(line, group, inventory, locate)
            elif kind == "vars":
                _read_variable_line(line, group, inventory, locate)
            elif kind == "children":
                if not (child := _CHILD.fullmatch(line)):
                    raise ValueError("expected the name of one group")
                mentioned.setdefault(child["group"], locate)
                inventory.add_child(group, child["group"], locate)
        except ValueError as exc:
            inventory.problems.append(locate(paste_error_hint(line) or str(exc)))
        if len(inventory.problems) >= _MAX_PROBLEMS:
            return
    inventory.problems += [
        locate(f"the group {name!r} is not defined: correct the name, or add a section [{name}]")
        for name, locate in mentioned.items()
        if name not in defined
    ]


def _read_host_line(line: str, group: str, inventory: AnsibleInventory, locate: Locate) -> None:
    try:
        pattern, *words = shlex.split(line, comments=True)
    except ValueError:
        raise ValueError("a quote is not closed, or the line ends with a backslash") from None
    variables = Layer("")
    for word in words:
        variables.set(*_assignment(word, strip=False), locate)
    if words and f"{words[-1]}#" in line:
        name = words[-1].partition("=")[0]
        message = f"the # in the value of {name} starts a comment: put the value in quotes"
        warning = Warn.MISREAD_VALUE.about(locate(message), is_advisory=True)
        if words[-1].endswith("="):  # as in colour=#ff0000, which leaves nothing of the value
            warning = warning.concerning(None, [name], "")
        inventory.warnings.append(warning)
    inventory.add_hosts(pattern, group, variables, locate)


def _read_variable_line(line: str, group: str, inventory: AnsibleInventory, locate: Locate) -> None:
    name, value = _assignment(line, strip=True)
    inventory.set_group_variable(group, name, value, locate)
    # A comment after a value without quotes has become part of that value.
    if line.endswith(str(value)) and re.search(r"\s[#;]", str(value)):
        hint = "move the comment to its own line, or put the value in quotes"
        problem = locate(f"the value of {name} has a comment: {hint}")
        inventory.warnings.append(Warn.MISREAD_VALUE.about(problem, is_advisory=True))


def _assignment(text: str, *, strip: bool) -> tuple[str, object]:
    name, equals, value = text.partition("=")
    if not (equals and name.strip()):  # the text may be part of a password, so do not repeat it
        raise ValueError("expected name=value; put a value with spaces in straight quotes")
    return name.strip(), _ini_value(value.strip() if strip else value)


def _ini_value(text: str) -> object:
    """Parse a Python literal, as Ansible does, or keep the text."""
    try:
        with warnings.catch_warnings(action="ignore"):  # about escapes, as in "C:\Users"
            return _as_data(ast.literal_eval(text))
    except (ValueError, TypeError, SyntaxError, MemoryError, RecursionError):
        return text


def _as_data(value: object) -> object:
    if isinstance(value, list | tuple):
        return [_as_data(item) for item in cast("Sequence[object]", value)]
    if isinstance(value, dict):
        items = cast("dict[object, object]", value).items()
        return {as_key(key): _as_data(item) for key, item in items}
    if not is_portable(value):
        raise ValueError(value)
    if isinstance(value, str):
        value.encode()  # an escape may have produced a lone surrogate
    return value


def _read_yaml(source: Source, inventory: AnsibleInventory) -> None:
    inventory.sources.append(source)
    inventory.warnings += base_60_warnings(source)
    groups = as_dict(source.data)
    if isinstance(groups.get("plugin"), str) or "_meta" in groups:
        raise ConfigError([source.problem(_DYNAMIC)])
    if not groups:
        raise ConfigError([source.problem("must be a map of groups, such as all: {hosts: …}")])
    for name, body in groups.items():
        _read_group(source, (name,), body, inventory)


def _read_group(source: Source, path: KeyPath, body: object, inventory: AnsibleInventory) -> None:
    """Read a group of a YAML inventory, and the groups under its ``children``."""
    group = str(path[-1])
    inventory.add_group(group)

    def entries(parent: KeyPath, value: object) -> Iterator[tuple[str, object, Locate]]:
        """Yield each key of a map with its value and location, and report any other type."""
        if not isinstance(value, dict | None):
            message = "must be a map: write each name with a colon, and without a dash"
            inventory.problems.append(source.problem(message, parent))
        for name, item in as_dict(cast("object", value)).items():
            yield name, item, partial(source.problem, path=(*parent, name), key=True)

    for key, section, locate_key in entries(path, body):
        if key not in ("hosts", "children", "vars"):
            hint = "a group has only 'hosts', 'children' and 'vars'"
            inventory.problems.append(locate_key(f"unknown key {key!r}: {hint}"))
            continue
        is_one_name = isinstance(section, str) and key != "vars"  # as in "hosts: lobby"
        members = {section: None} if is_one_name else section
        for name, value, locate in entries((*path, key), members):
            if key == "vars":
                inventory.set_group_variable(group, name, value, locate)
            elif key == "children":
                _read_group(source, (*path, key, name), value, inventory)
                inventory.add_child(group, name, locate)
            else:
                variables = Layer("")
                for variable in entries((*path, key, name), value):
                    variables.set(*variable)
                inventory.add_hosts(name, group, variables, locate)
