"""Take hosts out of service and put them back, by editing their entries in ``preflight.yml``."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from preflight.errors import ConfigError, Problem
from preflight.parsing.nested import as_dict, as_list
from preflight.parsing.source import Source, parse_source, read_source
from preflight.parsing.text_file import decode, encode_as
from preflight.project.inventory.ansible_file import read_ansible_inventory
from preflight.project.inventory.csv_hosts import HostTable
from preflight.project.inventory.hosts import OUT_OF_SERVICE, reason_for_absence
from preflight.project.inventory.loader import Project, read_project
from preflight.project.root import CONFIG_NAME
from preflight.project.schema import Violation
from preflight.project.variables import value_at
from preflight.secrets.config_editor import remove_from_entry, set_in_entry
from preflight.secrets.store import replace_file
from preflight.system.locks import file_lock

_HOSTS = ("inventory", "hosts")


class NeedsEditorError(Exception):
    """A host's mark must be edited by hand."""

    def __init__(self, name: str) -> None:
        super().__init__(name)
        self.name = name


def set_reason(folder: Path, names: Sequence[str], reason: str) -> None:
    """Take hosts out of service, or put them back if ``reason`` is empty. Edits all or none.

    Raises :class:`NeedsEditorError`, :class:`ConfigError` or ``OSError``.
    """
    if reason and not reason_for_absence(reason):
        raise ConfigError(f"the inventory reads {reason!r} as 'in service': give another reason")
    path = folder / CONFIG_NAME
    with file_lock(folder):
        raw = path.read_bytes()
        text = _with_mark(path, decode(raw), names, reason or None)
        wrong = _differing(path, text, names, reason)
        if wrong and not reason:  # a group has the mark, which the host's own field overrides
            text = _with_mark(path, text, wrong, mark=False)
            wrong = _differing(path, text, names, reason)
        if wrong:
            raise NeedsEditorError(wrong[0])
        replace_file(path, encode_as(raw, text), mode=0o644)


def _with_mark(path: Path, text: str, names: Sequence[str], mark: str | bool | None) -> str:
    """Return ``text`` with the field of each host set to ``mark``, or removed for ``None``."""
    listed = _listed_names(parse_source(str(path), text))
    for name in names:
        if name not in listed:
            raise NeedsEditorError(name)
        index = listed.index(name)
        try:
            if mark is None:
                text = remove_from_entry(str(path), text, _HOSTS, index, OUT_OF_SERVICE)
            else:
                text = set_in_entry(str(path), text, _HOSTS, index, [OUT_OF_SERVICE], mark)
        except ConfigError as exc:
            raise NeedsEditorError(name) from exc
    return text


def _differing(path: Path, text: str, names: Sequence[str], reason: str) -> list[str]:
    """Load the edited project, and return those of ``names`` that do not have the reason."""
    project = read_project(path.parent, parse_source(str(path), text))
    reasons = {host.name: host.out_of_service for host in project.hosts}
    return [name for name in names if reasons.get(name) != reason_for_absence(reason)]


def _listed_names(config: Source) -> list[str]:
    return [str(as_dict(entry).get("name")) for entry in as_list(value_at(config.data, _HOSTS))]


def hosts_in_other_file(project: Project, names: Sequence[str]) -> list[str]:
    """Return those of ``names`` that come from the ``hosts_file``. Raises :class:`ConfigError`."""
    if project.hosts_file is None:
        return []
    listed = _listed_names(read_source(project.folder / CONFIG_NAME))
    return [name for name in names if name not in listed]


def how_to_edit(project: Project, name: str) -> Problem:
    """Return where a host's mark is switched by hand, and how. Raises :class:`ConfigError`."""
    host = next((host for host in project.hosts if host.name == name), None)
    config = read_source(project.folder / CONFIG_NAME)
    unknown = ConfigError(f"the inventory no longer has a host named {name}")
    if host is None:
        raise unknown

    def advice(kind: str) -> str:
        if host.out_of_service:
            return f"Set the {kind} {OUT_OF_SERVICE} of {name} to false."
        return f"Give {name} the {kind} {OUT_OF_SERVICE}, with the reason as its value."

    for layer in reversed(project.variables.own_layers(host)):
        if locate := layer.locations.get(OUT_OF_SERVICE):
            return locate(advice("variable"))
    if name in (listed := _listed_names(config)):
        kind = "variable" if OUT_OF_SERVICE in host.vars else "field"
        return config.problem(advice(kind), (*_HOSTS, listed.index(name)))
    if project.hosts_file is None:
        raise unknown
    if ansible := read_ansible_inventory(project.hosts_file):
        if name in ansible.hosts:
            return ansible.hosts[name].locate(advice("variable"))
        raise unknown
    table = HostTable(project.hosts_file)
    for index, entry in enumerate(table.entries):
        if entry.name == name:
            row = table.problem(index, Violation((), ""))
            return Problem(advice("column"), file=row.file, line=row.line)
    raise unknown
