"""Run the visits that one pass of ``watch`` begins. They find problems, and change no target.

A *pass* is one polling cycle, and a *visit* checks one target against all its playbooks.
``schedule.py`` starts each :class:`Survey`, and reads the findings from its ``visits``.

1. A target takes its playbooks in turn, each as an ordinary check that begins with the health
   checks. If the tasks cannot be planned, those run alone. An import is left out where its
   importer has just examined all of it (``imports.py``).
2. A target that no playbook has reached gets a plain login. That is a problem in itself only if
   its playbook has been lost, as by a rename.
3. What was seen of a target is discarded if an apply has worked on it meanwhile, since a machine
   in the middle of a change may look broken. The pass also withdraws from it at once.

Each target goes at its own pace. A run is costly to start, though, so the targets gather before
each playbook (:class:`_Queue`). Unless one of them is slow, a playbook has a single run.
"""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from functools import partial

import msgspec
from msgspec.structs import replace

from preflight import debug_log
from preflight.engine.lifecycle import Engine
from preflight.engine.queries import connect, mask_credentials
from preflight.errors import ConfigError, NoNetworkError, PreflightError, TargetOfflineError
from preflight.history.target_history import TargetHistory
from preflight.plugins.discovery import PluginSearch
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import Project
from preflight.records.last_seen import LastSeenRecorder, read_last_seen
from preflight.records.run_folders import list_runs, mark_as_pass
from preflight.run.scheduling.limiter import SlotPool
from preflight.secrets.hosts import resolve_credentials
from preflight.secrets.vault import Vault
from preflight.status.playbooks import (
    BrokenPlaybook,
    LoadedPlaybook,
    Playbooks,
    meant_playbooks,
)
from preflight.status.targets import TargetStatus, fleet_status
from preflight.system.listing import first_few
from preflight.warnings import NamedWarning
from preflight.warnings.policy import without_flag
from preflight.watch.applies import Applies, Soaks
from preflight.watch.imports import causes_in, import_count, needs_own_run
from preflight.watch.observation import LOGIN, task_cause
from preflight.watch.playbook_check import PlaybookCheck, as_pass
from preflight.watch.visit import Visit

_CANNOT_RUN = (ConfigError, PreflightError, OSError)


class SurveyOptions(msgspec.Struct, frozen=True, kw_only=True):
    """What to check: ``playbooks``, by default those that are meant for each target.

    ``with_problems`` are the playbooks in which earlier passes have found something.
    ``timeout_s`` limits each target's time in one playbook.
    """

    project: Project
    vault: Vault
    plugins: PluginSearch
    settings: Mapping[str, float | int | bool]
    timeout_s: float
    playbooks: Sequence[str]
    with_problems: Sequence[str]


class Shared:
    """What overlapping surveys have in common. A target waits ``patience_s`` for another."""

    def __init__(self, patience_s: float | None) -> None:
        self.patience_s = patience_s
        self.slots = SlotPool(0)
        self.engines: set[Engine] = set()  # the live ones
        self.errors: list[str] = []  # since the last report, as are the run_ids
        self.run_ids: list[str] = []
        self.soaks = Soaks()
        self.is_stopped = False

    def hide(self, secret: str) -> None:
        for engine in self.engines:
            engine.bus.hide(secret)


class _Queue:
    """Gathers the targets of a playbook, until all have come or the first has lost patience."""

    def __init__(
        self,
        playbook: LoadedPlaybook | BrokenPlaybook,
        targets: Collection[str],
        patience_s: float | None,
        start_run: Callable[[_Queue, list[str]], None],
    ) -> None:
        self.playbook = playbook
        self.finished = {target: asyncio.Event() for target in targets}
        self._expected = set(targets)
        self._waiting: list[str] = []
        self._patience_s = patience_s
        self._start_run = start_run
        self._timer: asyncio.TimerHandle | None = None

    async def check(self, target: str) -> None:
        if not self._waiting and self._patience_s is not None:
            self._timer = asyncio.get_running_loop().call_later(self._patience_s, self._start)
        self._waiting.append(target)
        self.stop_expecting(target)
        await self.finished[target].wait()

    def stop_expecting(self, target: str) -> None:
        self._expected.remove(target)
        if self._waiting and not self._expected:
            self._start()

    def _start(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
        targets, self._waiting = self._waiting, []
        self._start_run(self, targets)


class Survey:
    """Makes a visit to each of ``hosts``."""

    def __init__(
        self, hosts: Sequence[Host], options: SurveyOptions, shared: Shared, *, is_health_only: bool
    ) -> None:
        self._hosts = hosts
        self._options = options
        self._project = options.project
        self._shared = shared
        self._is_health_only = is_health_only
        self._group = asyncio.TaskGroup()
        self._logins: list[asyncio.Task[None]] = []
        self._last_seen = LastSeenRecorder(self._project.folder)
        self._checked: defaultdict[str, list[LoadedPlaybook]] = defaultdict(list)  # by target
        self._queues: list[_Queue] = []
        self._with_problems: list[tuple[LoadedPlaybook | BrokenPlaybook, list[str]]] = []
        self._lost: dict[str, list[str]] = {}
        self._histories: dict[str, TargetHistory] = {}
        self.applies = Applies(self._project.folder)
        self.visits = {
            host.name: Visit(host.name, self.applies, is_health_only=is_health_only)
            for host in hosts
        }

    def cancel_logins(self) -> None:
        for login in self._logins:
            login.cancel()

    async def run(self) -> None:
        folder, options = self._project.folder, self._options
        statuses = fleet_status(folder, self._hosts, list_runs(folder))
        self._histories = {status.host.name: status.history for status in statuses}
        library = Playbooks(self._project, options.plugins)
        meant = meant_playbooks(library, statuses, options.playbooks)
        meant.sort(key=lambda each: import_count(each[0]), reverse=True)  # importers first
        for playbook, targets in meant:
            self._queues.append(_Queue(playbook, targets, self._shared.patience_s, self._start_run))
            for target in targets:
                self.visits[target].has_playbook = True
        if options.with_problems:
            self._with_problems = meant_playbooks(library, statuses, options.with_problems)
        if not options.playbooks:
            self._lost = self._candidates_for_lost_playbooks(library)
        try:
            async with self._group:
                for status in statuses:
                    self._group.create_task(self._visit(status))
        finally:
            self._last_seen.save()

    async def _visit(self, status: TargetStatus) -> None:
        """Take one target through its playbooks, and log in if none of them has reached it."""
        target = status.host.name
        visit = self.visits[target]
        for queue in (each for each in self._queues if target in each.finished):
            if failed := status.failed_apply(queue.playbook.name):
                visit.failed_applies[failed.playbook] = failed.message
            if visit.stand_in is not None:  # it may be running this playbook's health checks
                await visit.stand_in.ended.wait()
            if self._may_contact(target) and self._is_needed(queue.playbook, status):
                if _has_no_health(queue.playbook, status):
                    visit.observation.needs_no_verdict(queue.playbook.name)
                await queue.check(target)
                if isinstance(queue.playbook, LoadedPlaybook):
                    self._checked[target].append(queue.playbook)
            else:
                queue.stop_expecting(target)
        self._follow_importers(target)

        if LOGIN not in visit.observation.examined and self._may_contact(target):
            self._logins.append(login := self._group.create_task(self._log_in(status.host)))
            await asyncio.wait([login])
        if target in self._lost:
            self._report_lost_playbook(visit, self._lost[target])

        # A target that was never reached and has no playbook is not set up yet, and is no problem.
        was_tried = target in self._last_seen.addresses  # not so if its password is missing
        is_new = was_tried and not (visit.has_playbook or status.sighting.seen_at)
        if is_new and visit.observation.is_unreachable:
            visit.skipped = "not_set_up"
        visit.ended.set()

    def _may_contact(self, target: str) -> bool:
        return self.visits[target].may_contact and not self._shared.is_stopped

    def _is_needed(self, playbook: LoadedPlaybook | BrokenPlaybook, status: TargetStatus) -> bool:
        """Return whether a playbook needs its own run, apart from that of its importer."""
        target = status.host.name
        if isinstance(playbook, BrokenPlaybook) or not self._is_settled(playbook, target):
            return True
        return needs_own_run(playbook, target, status.history)

    def _is_settled(self, playbook: LoadedPlaybook, target: str) -> bool:
        """Return whether the check of an importer has found all that the playbook's own would."""
        for importer in self._checked[target]:
            if (causes := causes_in(playbook, importer, target)) is None:
                continue
            wanted = [*causes.values()]
            if self._is_health_only:
                wanted = [it for it in wanted if not it.startswith(task_cause(importer.name, ""))]
            if self.visits[target].observation.has_settled(importer.name, wanted):
                return True
        return False

    def _follow_importers(self, target: str) -> None:
        """Update the known problems of an imported playbook from the check of its importer."""
        checked, observation = self._checked[target], self.visits[target].observation
        for playbook, targets in self._with_problems:
            if (
                isinstance(playbook, LoadedPlaybook)
                and target in targets
                and playbook not in checked
            ):
                for importer in checked:
                    observation.follow(causes_in(playbook, importer, target) or {})

    def _candidates_for_lost_playbooks(self, library: Playbooks) -> dict[str, list[str]]:
        """Return, for each target that has lost its playbook, the playbooks that could be meant.

        A target that never had a playbook is a spare, and is left out.
        """
        without = [name for name, visit in self.visits.items() if not visit.has_playbook]
        possible = {name: found for name in without if (found := library.possible_for(name))}
        lost = self._with_lost_playbook(library) if possible else ()
        return {name: found for name, found in possible.items() if name in lost}

    def _with_lost_playbook(self, library: Playbooks) -> set[str]:
        """Return the targets that were renamed or whose playbook is gone; in a new clone, all."""
        folder, hosts = self._project.folder, self._project.hosts
        statuses = fleet_status(folder, hosts, list_runs(folder))
        if not meant_playbooks(library, statuses, ()):
            return set(self.visits)
        names = {host.name for host in hosts}
        former = {it.address for name, it in read_last_seen(folder).items() if name not in names}
        return {
            status.host.name
            for status in statuses
            if status.host.endpoint in former
            or any(
                name.endswith((".yml", ".yaml")) and library.load(name) is None
                for name in status.history.read_ledger().attempts
            )
        }

    def _report_lost_playbook(self, visit: Visit, possible: Sequence[str]) -> None:
        visit.has_playbook = True
        detail = (
            "its health is not watched, because no playbook names it or has run on it: "
            f"check it once with its playbook, or set 'targets' in {first_few(possible)}"
        )
        if not visit.observation.is_unreachable:
            visit.give_up(possible[0], detail)

    def _start_run(self, queue: _Queue, targets: list[str]) -> None:
        self._group.create_task(self._try_playbook(queue, targets))

    async def _try_playbook(self, queue: _Queue, targets: list[str]) -> None:
        """Check a playbook on the gathered targets, and release each of them from the queue.

        If the playbook cannot be checked, its health checks are tried alone. A mistake that
        concerns only some targets does not keep the others from being checked.
        """
        playbook, error = queue.playbook, ""

        def finish(target: str) -> None:
            if error and not queue.finished[target].is_set():
                self.visits[target].give_up(playbook.name, error)
            queue.finished[target].set()

        try:
            if isinstance(playbook, BrokenPlaybook):
                raise ConfigError([playbook.problem])
            await self._check(playbook, targets, finish, with_tasks=not self._is_health_only)
        except _CANNOT_RUN as exc:
            cause = exc.problems[0] if isinstance(exc, ConfigError) else exc
            error = debug_log.mask(without_flag(f"{playbook.name} cannot be checked: {cause}"))
            self._shared.errors.append(error)
            if spared := self._spared_by(cause, targets):
                self._start_run(queue, spared)
                targets = [target for target in targets if target not in spared]
        if error:
            left = [target for target in targets if not queue.finished[target].is_set()]
            with suppress(*_CANNOT_RUN):  # the health is then unknown, with the first error
                await self._check(playbook, left, finish, with_tasks=False)
        for target in targets:
            finish(target)

    def _spared_by(self, cause: object, targets: list[str]) -> list[str]:
        """Return the other targets, if the cause of a refusal concerns only some of them."""
        if not isinstance(cause, NamedWarning):
            return []
        hosts = (host for host in self._project.hosts if host.name in targets)
        spared = [host.name for host in hosts if not cause.subject.includes(host.name, host.groups)]
        return spared if len(spared) < len(targets) else []

    async def _check(
        self,
        playbook: LoadedPlaybook | BrokenPlaybook,
        targets: Collection[str],
        on_finished: Callable[[str], None],
        *,
        with_tasks: bool,
    ) -> None:
        if playbook.prepared is None:
            return
        options, shared = self._options, self._shared
        self.applies.update()
        available = {name: self._histories[name] for name in targets if self._may_contact(name)}
        prepared = replace(playbook.prepared, vault=options.vault)
        prepared = as_pass(prepared, available, options.settings, with_tasks=with_tasks)
        for target in set(targets) - {plan.host.name for plan in prepared.plans}:
            on_finished(target)
        if not prepared.plans:
            return
        try:
            engine = Engine(
                prepared, id_prefix="watch-", estimates_uploads=False, slots=shared.slots
            )
        finally:
            options.vault.mask_with(shared.hide)  # the new run has displaced the other live ones
        mark_as_pass(engine.folder)
        check = PlaybookCheck(
            playbook.name,
            prepared,
            engine,
            self.visits,
            self.applies,
            options.timeout_s,
            on_finished,
        )
        shared.engines.add(engine)
        supervisor = asyncio.create_task(check.supervise())
        try:
            async with engine:
                engine.add_sink(check.on_event)
                engine.add_sink(partial(shared.soaks.update, playbook.name))
                await engine.run()
        finally:
            supervisor.cancel()
            shared.engines.remove(engine)
            shared.run_ids.append(engine.run_id)

    async def _log_in(self, host: Host) -> None:
        observation = self.visits[host.name].observation
        try:
            host = resolve_credentials(host, self._options.vault.find)
            async with (
                self._shared.slots.slot(strict=True),
                asyncio.timeout(self._options.timeout_s) as limit,
                connect(host, self._last_seen, limit),
            ):
                pass
        except PreflightError as exc:
            kind = "offline" if isinstance(exc, TargetOfflineError) else "no_login"
            detail = mask_credentials(exc.message, host)
            observation.found(LOGIN, kind, detail, no_network=isinstance(exc, NoNetworkError))
        except TimeoutError:
            observation.found(LOGIN, "offline", "connection timed out")
        else:
            observation.passed(LOGIN)


def _has_no_health(playbook: LoadedPlaybook | BrokenPlaybook, status: TargetStatus) -> bool:
    """Return whether the playbook has no health checks for the target, and has no verdict there.

    A stored verdict counts because a bad edit may have removed the checks.
    """
    if playbook.prepared is None or playbook.name in status.history.health:
        return False
    return not any(
        plan.checks for plan in playbook.prepared.plans if plan.host.name == status.host.name
    )
