"""Look up variables in Ansible's inventory, ``group_vars`` and ``host_vars``."""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path

from preflight_ansible.scan.content import Map, read_text, read_yaml, variable_files
from preflight_sdk import Inventory

_LOCAL_HOST = re.compile(
    r"^(?!localhost\b|127\.0\.0\.1\b).*ansible_connection\W+local\b", re.MULTILINE
)


class InventoryFiles:
    """Reads each file once, for all machines."""

    def __init__(self, paths: Sequence[str]) -> None:
        self._folders = [Path(path).parent for path in paths]
        text = "\n".join(read_text(Path(path)) for path in paths)
        # The scan does not parse an inventory, so any word in it may be a variable.
        self._words = set(re.findall(r"\w+", text))
        self._has_local_hosts = _LOCAL_HOST.search(text) is not None
        self._layers: dict[tuple[Path, str, str], list[object]] = {}

    def variable_folders(self, playbook_dir: Path) -> list[Path]:
        folders = dict.fromkeys([*self._folders, playbook_dir])
        return [folder / kind for folder in folders for kind in ("group_vars", "host_vars")]

    def may_be_local(self, host: str, playbook_dir: Path) -> bool:
        """Return whether a host may be another name for the controller."""
        layers = self._layers_of(playbook_dir, "host_vars", host)
        return self._has_local_hosts or "'ansible_connection': 'local'" in str(layers)

    def definitions(self, name: str, machine: Inventory, playbook_dir: Path) -> list[Map] | None:
        """Return the files that set a variable for the host, or else for its groups, or for all.

        Return ``None`` if the inventory itself or an encrypted file may have the value.
        """
        if name in self._words:
            return None
        for kind, owners in (
            ("host_vars", [machine.name]),
            ("group_vars", [group for group in machine.groups if group != "all"]),
            ("group_vars", ["all"]),
        ):
            layers = [
                each for owner in owners for each in self._layers_of(playbook_dir, kind, owner)
            ]
            if None in layers:
                return None
            if found := [layer for layer in layers if isinstance(layer, Map) and name in layer]:
                return found
        return []

    def _layers_of(self, playbook_dir: Path, kind: str, owner: str) -> list[object]:
        key = (playbook_dir, kind, owner)
        if key not in self._layers:
            folders = (each for each in self.variable_folders(playbook_dir) if each.name == kind)
            files = (file for folder in folders for file in variable_files(folder / owner))
            self._layers[key] = [read_yaml(file) for file in files]
        return self._layers[key]
