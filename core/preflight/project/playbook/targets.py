"""Apply the ``targets`` of a playbook and its imports: which hosts run, and what each one gets."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from preflight.advice import Advice
from preflight.errors import ConfigError, Problem
from preflight.project.inventory.hosts import LOCALHOST, Host
from preflight.project.inventory.loader import (
    Project,
    names_controller,
    parse_selection,
    select,
    split_selectors,
)
from preflight.project.playbook.model import Playbook, PlaybookFile, TaskSpec
from preflight.project.root import CONFIG_NAME
from preflight.project.variables import merge_into
from preflight.warnings import NamedWarning, Warn


class Share(NamedTuple):
    """The tasks and playbook variables of one host."""

    tasks: list[TaskSpec]
    vars: dict[str, object]


class PlaybookTargets:
    """Resolves ``targets`` in a project. ``problems`` lists the names that it does not know.

    A file applies to a host if its ``targets`` include it, and so do those of all files in one of
    the chains of imports that lead to it. A file without the key includes every host.
    """

    def __init__(self, playbook: Playbook, project: Project) -> None:
        self.problems: list[Problem] = []
        self._playbook = playbook
        self._project = project
        self._named = {file.path: self._resolve(file) for file in playbook.files if file.targets}
        self._shares: dict[tuple[tuple[Path, bool], ...], Share] = {}
        # A file that names the controller must not bring it the tasks meant for the inventory.
        self._adds_controller = project.has_inventory and any(
            hosts.get(LOCALHOST.name) is LOCALHOST for hosts in self._named.values()
        )

    def select(self, selectors: Sequence[str]) -> list[Host]:
        """Return the playbook's hosts, narrowed by ``-t``. Raises :class:`ConfigError`."""
        if not self._named:
            return select(self._project, selectors)
        if self.problems:
            raise ConfigError(self.problems)
        hosts = self._hosts()
        location = next(file for file in reversed(self._playbook.files) if file.targets)
        if not hosts:
            message = "this selects no target: add a host to the inventory or to the group"
            raise ConfigError([location.problem(message)])
        names = split_selectors(selectors)
        selection = parse_selection(self._project, names)
        if "all" in selection.included:  # all of the playbook, which may include the controller
            select(self._project, names, allow_empty=True)  # reports unknown names
            excluded = {host for name in selection.excluded for host in self._matching(name)}
            chosen = [host for name, host in hosts.items() if name not in excluded]
        else:
            chosen = [host for host in select(self._project, names) if host.name in hosts]
        if chosen:
            return chosen
        message = f"-t {','.join(names)} matches none of the playbook's targets"
        raise ConfigError([location.problem(f"{message}{Advice.ONLY_NARROWS}")])

    def warnings(self, selectors: Sequence[str]) -> Iterator[NamedWarning]:
        """Warn about names in ``-t`` that have no effect because of ``targets``."""
        if not self._named or self.problems:
            return
        hosts = self._hosts()
        for name in parse_selection(self._project, split_selectors(selectors)).included:
            if name != "all" and hosts.keys().isdisjoint(self._matching(name)):
                message = f"-t {name} is left out: it is not among the playbook's targets"
                yield Warn.TARGET_LEFT_OUT.about(Problem(message, file=str(self._playbook.path)))

    def unnamed_controller(
        self, selectors: Sequence[str], tasks: Sequence[TaskSpec]
    ) -> NamedWarning | None:
        """Warn if ``tasks`` look meant for other machines, and reach the controller by default."""
        if self._project.has_inventory or names_controller(selectors):
            return None
        for_controller: set[Path] = set()
        for_others: set[Path] = set()
        for file in reversed(self._playbook.files):  # importers first
            if names_controller(file.targets) or for_controller.intersection(file.importers):
                for_controller.add(file.path)
            elif file.targets or for_others.intersection(file.importers):
                for_others.add(file.path)
        if any(task.playbook_file in for_others for task in tasks):
            sign = "has 'targets'"
        elif any(t.become is not None and t.playbook_file not in for_controller for t in tasks):
            sign = "uses 'become'"
        else:
            return None
        return Warn.CONTROLLER_NOT_NAMED.saying(
            f"the playbook {sign}, but there is no inventory, so it would change this computer: "
            f"list your machines in {self._project.folder / CONFIG_NAME}"
            + Advice.CHANGE_CONTROLLER.format(name=LOCALHOST.name)
        )

    def share(self, host: Host) -> Share:
        """Return a host's tasks and variables. Hosts with the same files get the same objects."""
        playbook = self._playbook
        if not self._named:
            return Share(playbook.tasks, playbook.vars)
        files = self._files_of(host)
        key = tuple(files.items())
        if key not in self._shares:
            variables: dict[str, object] = {}
            for file in playbook.files:
                merge_into(variables, file.vars if file.path in files else {})
            tasks = [task for task in playbook.tasks if files.get(task.playbook_file)]
            self._shares[key] = Share(tasks, variables)
        return self._shares[key]

    def _hosts(self) -> dict[str, Host]:
        """Return the hosts that the playbook is for, by name."""
        root = self._playbook.files[-1]
        if root.targets:
            return self._named[root.path]
        candidates = list(self._project.hosts) if self._project.has_inventory else [LOCALHOST]
        candidates += [LOCALHOST] if self._adds_controller else []
        is_empty = not self._playbook.tasks
        return {host.name: host for host in candidates if is_empty or self.share(host).tasks}

    def _files_of(self, host: Host) -> dict[Path, bool]:
        """Map the files that apply to a host to whether it gets their tasks, or only variables."""
        gets_all = not (self._adds_controller and host is LOCALHOST)
        files: dict[Path, bool] = {}
        for file in reversed(self._playbook.files):  # importers first
            inherited = [files[path] for path in file.importers if path in files]
            if file.importers and not inherited:
                continue
            if not file.targets:
                files[file.path] = gets_all or any(inherited)
            elif host.name in self._named[file.path]:
                files[file.path] = True
        return files

    def _resolve(self, file: PlaybookFile) -> dict[str, Host]:
        def hosts_of(names: Sequence[str]) -> dict[str, Host]:
            hosts: dict[str, Host] = {}
            for name in names:
                try:
                    hosts |= self._matching(name)
                except ConfigError as exc:
                    self.problems += [file.problem(item.message) for item in exc.problems]
            return hosts

        selection = parse_selection(self._project, split_selectors(file.targets))
        included, excluded = hosts_of(selection.included), hosts_of(selection.excluded)
        return {name: host for name, host in included.items() if name not in excluded}

    def _matching(self, name: str) -> dict[str, Host]:
        return {host.name: host for host in select(self._project, [name], allow_empty=True)}
