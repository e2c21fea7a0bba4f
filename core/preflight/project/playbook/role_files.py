"""Read the ``defaults`` and ``vars`` folders beside an ``action.yml``, as Ansible reads a role's.

An older action may keep something else under these names. So a file that does not hold variables
is left out with the warning ``vars_file_ignored``, which is an error by default.
"""

from __future__ import annotations

import os
from collections.abc import Iterable
from pathlib import Path

import yaml

from preflight.parsing.ansible_vault import without_partial_lists
from preflight.parsing.nested import KeyPath
from preflight.parsing.source import Source
from preflight.project.inventory.ansible_yaml import AnsibleBuilder
from preflight.project.inventory.variable_files import VariableFiles
from preflight.project.playbook.model import Role
from preflight.templating.scope import WITH_TAGS
from preflight.warnings import NamedWarning, Warn

_NAMES = ("main.yml", "main.yaml", "main.json", "main")  # Ansible reads the first that exists


def is_in_roles(ref: str, file: Path) -> bool:
    """Return whether ``uses: ref`` found its ``file`` in ``roles``, and not in another place."""
    names = ("roles", *ref.split("/"))
    return file.parent.parts[-len(names) :] == names


class _ActionBuilder(AnsibleBuilder):
    last_key_wins = True

    def value_of(self, node: yaml.ScalarNode, path: KeyPath) -> object:
        """Mark a text that has tags such as ``{% if %}``, which Ansible allows in any value."""
        value = super().value_of(node, path)
        if isinstance(value, str) and node.tag != "!unsafe" and "%}" in value.partition("{%")[2]:
            return WITH_TAGS + value
        return value


class _RoleBuilder(_ActionBuilder):
    def value_of(self, node: yaml.ScalarNode, path: KeyPath) -> object:
        """Keep the backslashes inside ``{{ }}``, which Ansible does not read as escapes."""
        value = super().value_of(node, path)
        if isinstance(value, str) and "\\" in value.partition("{{")[2]:
            from preflight.templating.like_ansible import with_literal_backslashes  # slow

            return with_literal_backslashes(value)
        return value


class RoleFiles:
    """Reads the variables of actions, and collects the ``sources`` and the ``warnings``."""

    def __init__(self) -> None:
        self.sources: list[Source] = []
        self.default_sources: list[Source] = []  # those of them that are in ``defaults``
        self.warnings: list[NamedWarning] = []

    def read(self, action_folder: Path, inputs: Iterable[str], *, in_roles: bool) -> Role | None:
        """Return the variables of the action in a folder, or ``None`` if it has none."""
        builder = _RoleBuilder if in_roles else _ActionBuilder
        defaults = self._variables(action_folder / "defaults", builder)
        variables = self._variables(action_folder / "vars", builder)
        for name in inputs:  # an input takes the target's variable, whatever the folders hold
            if name in variables:
                defaults[name] = variables.pop(name)
        return Role(defaults=defaults, vars=variables) if defaults or variables else None

    def _variables(self, folder: Path, builder: type[_ActionBuilder]) -> dict[str, object]:
        main = next((folder / name for name in _NAMES if os.path.exists(folder / name)), None)
        if main is None:
            return {}
        files = VariableFiles(folder, builder)
        variables: dict[str, object] = {}
        for layer in files.layers(main):
            for name, value in layer.values.items():
                variables[name] = without_partial_lists(value)
        self.sources += files.sources
        if folder.name == "defaults":
            self.default_sources += files.sources
        self.warnings += files.warnings
        for problem in files.problems:
            problem.message = f"the action gets no variables from this file: {problem.message}"
            self.warnings.append(Warn.VARS_FILE_IGNORED.about(problem))
        return variables
