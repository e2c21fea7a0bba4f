"""Layers of inventory variables, and the files in ``group_vars`` and ``host_vars``.

A *layer* holds the variables from one place, such as a file or a group. ``layers.py`` puts the
layers in their order of precedence. ``assembly.py`` uses :class:`VariableFiles` for each folder in
``vars_dir``, and ``role_files.py`` for the variables of roles.

As in Ansible, a group or host has one entry in such a folder: a file with its name and a known
suffix, or a folder of files.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Collection, Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import TypeAlias

import msgspec

from preflight.errors import ConfigError, Problem
from preflight.parsing.ansible_vault import ENCRYPTED_FILE_MESSAGE
from preflight.parsing.nested import as_dict
from preflight.parsing.source import Builder, Source, parse_source, read_text
from preflight.parsing.suggest import typo_of, typos
from preflight.project.inventory.ansible_yaml import VAULT_HEADER, AnsibleBuilder, base_60_warnings
from preflight.warnings import NamedWarning, Warn

Locate: TypeAlias = Callable[[str], Problem]
"""Turns a message into a problem at a certain place. Finding the line is deferred until then."""

FOLDERS = ("group_vars", "host_vars")
_SUFFIXES = ("", ".yml", ".yaml", ".json")  # in Ansible's order of preference


class Layer(msgspec.Struct, frozen=True):
    """The variables from one place, under the ``name`` that ``inventory show`` prints.

    ``is_encrypted`` marks a whole file from Ansible Vault, whose variables are unknown.
    """

    name: str
    values: dict[str, object] = {}
    locations: dict[str, Locate] = {}
    is_encrypted: bool = False

    def set(self, name: str, value: object, locate: Locate) -> None:
        """Add or replace a variable."""
        self.values[name] = value
        self.locations[name] = locate


class VariableFiles:
    """Reads the ``group_vars`` and ``host_vars`` of folders, in increasing precedence.

    ``builder`` gives the values their types. ``paths`` lists the files and folders that were read.
    """

    def __init__(self, project: Path, builder: type[Builder]) -> None:
        self._project = project
        self._builder = builder
        self.sources: list[Source] = []
        self.paths: list[Path] = []
        self.problems: list[Problem] = []
        self.warnings: list[NamedWarning] = []
        self._unknown: list[dict[str, Path]] = []  # each folder's entries without an owner

    def read_all(
        self, folders: Sequence[Path], names: Collection[str]
    ) -> list[dict[str, list[Layer]]]:
        """Read each folder, and warn about entries that resemble a name without any file."""
        self._unknown = []
        tables = [self.read(folder, names) for folder in folders]
        for entries in filter(None, self._unknown):
            without_file = [name for name in names if not any(name in each for each in tables)]
            self._warn_of_misspelt(entries, without_file)
        return tables

    def read(self, folder: Path, names: Collection[str]) -> dict[str, list[Layer]]:
        """Return the layers of each group or host in ``names``, and warn about ignored files."""
        # Entries are removed from this ordered set as their group or host is found.
        unused = dict.fromkeys(self._list(folder)) if os.path.lexists(folder) else {}
        if not unused:
            return {}
        layers: dict[str, list[Layer]] = {}
        for name in names:
            found = [name + suffix for suffix in _SUFFIXES if name + suffix in unused]
            if not found:
                continue
            layers[name] = self.layers(folder / found[0], name)
            # "a.yml" may also be the name of another host.
            for other in (entry for entry in found[1:] if entry not in names):
                message = f"is ignored in favour of {found[0]}: merge the two"
                self._warn_of_ignored(folder / other, message, name, layers[name])
            for entry in (entry for entry in found if entry == name or entry not in names):
                del unused[entry]

        # Warn about the remaining entries that were probably meant for one of the names.
        by_lowercase = {name.lower(): name for name in names} if unused else {}
        unknown: dict[str, Path] = {}
        for entry in unused:
            if (owner := entry.partition(".")[0]) in names or (owner := Path(entry).stem) in names:
                if owner in layers and Path(entry).suffix.lower() not in _SUFFIXES:
                    continue  # such as lobby.yml.orig next to lobby.yml
                message = f"is ignored because of its extension: rename it to {owner}.yml"
            elif owner := by_lowercase.get(Path(entry).stem.lower()):
                message = f"is ignored because of upper or lower case: did you mean {owner!r}?"
            else:
                has_suffix = Path(entry).suffix in _SUFFIXES
                unknown[Path(entry).stem if has_suffix else entry] = folder / entry
                continue
            self._warn_of_ignored(folder / entry, message, owner, layers.get(owner, ()))
        self._unknown.append(unknown)
        return layers

    def layers(self, path: Path, owner: str = "all") -> list[Layer]:
        """Return the layer of a host's or group's file, or those of all files in its folder."""
        return [self._layer(file, owner) for file in self._files(path, ())]

    def _warn_of_misspelt(self, entries: dict[str, Path], without_file: Sequence[str]) -> None:
        """Warn about near names. An entry with another name may belong to another inventory."""
        for stem, owner in typos(entries, without_file, shortest=3):
            path = entries[stem]
            is_lost = bool(typo_of(stem, [owner])) and self._has_other_values(path, ())
            message = f"is ignored because the inventory has no {stem!r}: did you mean {owner!r}?"
            self._warn(Warn.VARS_FILE_IGNORED.saying(message, is_advisory=not is_lost), path, owner)

    def _has_other_values(self, path: Path, read: Sequence[Layer]) -> bool:
        known = {name: value for layer in read for name, value in layer.values.items()}
        return any(
            layer.is_encrypted or not layer.values.items() <= known.items()
            for layer in VariableFiles(self._project, self._builder).layers(path)
        )

    def _warn_of_ignored(self, path: Path, message: str, owner: str, read: Sequence[Layer]) -> None:
        """Warn about an ignored entry. It is an error if ``owner`` certainly loses values."""
        ending = path.name.lower().removeprefix(owner.lower())
        # lobby.yml.off is probably off on purpose.
        is_lost = ending.removesuffix(".txt") in _SUFFIXES and self._has_other_values(path, read)
        self._warn(Warn.VARS_FILE_IGNORED.saying(message, is_advisory=not is_lost), path, owner)

    def _list(self, folder: Path) -> list[str]:
        """List a folder without hidden files and editors' backups."""
        self.paths.append(folder)
        try:
            names = sorted(os.listdir(folder))
        except OSError as exc:
            self.problems.append(Problem(f"cannot be read: {exc.strerror}", file=str(folder)))
            return []
        return [name for name in names if not (name.startswith(".") or name.endswith("~"))]

    def _files(self, path: Path, ancestors: Sequence[str]) -> Iterator[Path]:
        """Yield a file, or the files below a folder. ``ancestors`` stops a loop of symlinks."""
        if not os.path.isdir(path):
            yield path
        elif (real := os.path.realpath(path)) not in ancestors:
            for entry in (path / name for name in self._list(path)):
                if entry.suffix in (("",) if os.path.isdir(entry) else _SUFFIXES):
                    yield from self._files(entry, (*ancestors, real))

    def _layer(self, path: Path, owner: str) -> Layer:
        is_inside = path.is_relative_to(self._project)
        shown = path.relative_to(self._project) if is_inside else path
        layer = Layer(shown.as_posix())
        self.paths.append(path)
        try:
            text = read_text(path)
            if text.startswith(VAULT_HEADER):
                self._warn(Warn.ANSIBLE_VAULT.saying(ENCRYPTED_FILE_MESSAGE), path, owner)
                return Layer(layer.name, is_encrypted=True)
            source = parse_source(str(path), text, self._builder)
        except ConfigError as exc:
            self.problems += exc.problems
            return layer
        variables = as_dict(source.data)
        if not isinstance(source.data, dict | None):
            self.problems.append(source.problem("must be a map of variables: write 'name: value'"))
        self.sources.append(source)
        if issubclass(self._builder, AnsibleBuilder):
            self.warnings += base_60_warnings(source)
        for name, value in variables.items():
            layer.set(name, value, partial(source.problem, path=(name,), key=True))
        return layer

    def _warn(self, warning: NamedWarning, path: Path, owner: str) -> None:
        self.warnings.append(warning.at(Problem("", file=str(path))).concerning([owner]))
