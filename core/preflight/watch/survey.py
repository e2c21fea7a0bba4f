"""One pass over the targets. It finds what is wrong with them, and changes none.

1. Each playbook runs as an ordinary check with health, on the targets that it is meant for. An
   import is left out where its importer has just examined all of it (``imports.py``).
2. The targets that no playbook has reached get a plain login. That is a problem in itself
   only if their playbook has been lost, as by a rename.
3. What was seen of a target is discarded if an apply has worked on it meanwhile, since a machine
   in the middle of a change may look broken. The pass also withdraws from it at once.
"""

from __future__ import annotations

import asyncio
import time
from collections import defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence

from msgspec.structs import replace

from preflight import debug_log
from preflight.engine.lifecycle import Engine
from preflight.engine.preparation import Prepared
from preflight.engine.queries import connect, mask_credentials
from preflight.engine.validation import blocking_errors
from preflight.errors import ConfigError, PreflightError, Reason, TargetOfflineError
from preflight.events import (
    Diagnostic,
    Event,
    HealthChecked,
    TargetFinished,
    TargetReady,
    TargetStarted,
    TargetUnreachableEvent,
    TaskFinished,
)
from preflight.plugins.discovery import PluginSearch
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import Project, host_selector
from preflight.project.settings import Settings
from preflight.records.last_seen import LastSeenRecorder, read_last_seen
from preflight.records.run_folders import list_runs, mark_as_pass
from preflight.secrets.hosts import resolve_credentials
from preflight.secrets.vault import Vault
from preflight.status.playbooks import (
    BrokenPlaybook,
    LoadedPlaybook,
    Playbooks,
    always_pending,
    meant_playbooks,
)
from preflight.status.targets import fleet_status
from preflight.system.listing import first_few
from preflight.warnings import Warn
from preflight.watch.applies import Applies
from preflight.watch.imports import causes_in, needs_own_run
from preflight.watch.observation import LOGIN, Observation

_POLL_S = 0.25


class Survey:
    """One pass. ``timeout_s`` limits each target's time in one playbook.

    Afterwards, a target is in ``observations``, or in ``skipped`` with the reason.
    """

    def __init__(
        self,
        project: Project,
        vault: Vault,
        plugins: PluginSearch,
        settings: Mapping[str, float | int | bool],
        timeout_s: float,
    ) -> None:
        self._project = project
        self._vault = vault
        self._plugins = plugins
        self._settings = settings
        self._timeout_s = timeout_s
        self._applies = Applies(project.folder)
        self._cancel: Callable[[], object] = lambda: None
        self._checked: defaultdict[str, list[LoadedPlaybook]] = defaultdict(list)  # by target
        self.is_stopped = False
        self.without_playbook: set[str] = set()
        self.observations: defaultdict[str, Observation] = defaultdict(Observation)
        self.skipped: dict[str, str] = {}
        self.errors: list[str] = []
        self.run_ids: list[str] = []

    def stop(self) -> None:
        self.is_stopped = True
        self._cancel()

    async def run(
        self, hosts: Sequence[Host], playbooks: Sequence[str], with_problems: Sequence[str]
    ) -> None:
        """Check ``playbooks``, by default those that are meant for each of ``hosts``.

        ``with_problems`` are the playbooks in which earlier passes have found something.
        """
        folder = self._project.folder
        statuses = fleet_status(folder, hosts, list_runs(folder))
        self.without_playbook = {host.name for host in hosts}
        histories = {status.host.name: status.history for status in statuses}
        library = Playbooks(self._project, self._plugins)
        meant = meant_playbooks(library, statuses, playbooks)
        meant.sort(key=lambda each: _import_count(each[0]), reverse=True)  # importers first
        for playbook, targets in meant:
            self.without_playbook.difference_update(targets)
            available = self._available(targets)
            if isinstance(playbook, LoadedPlaybook):
                available = {
                    target
                    for target in available
                    if not self._is_settled(playbook, target)
                    or needs_own_run(playbook, target, histories[target])
                }
                for target in available:
                    self._checked[target].append(playbook)
            if available:
                await self._try_playbook(playbook, available)

        if with_problems:
            for playbook, targets in meant_playbooks(library, statuses, with_problems):
                if isinstance(playbook, LoadedPlaybook):
                    self._follow_importers(playbook, targets)

        uncontacted = [host for host in hosts if LOGIN not in self.observations[host.name].examined]
        available = self._available([host.name for host in uncontacted])
        if available:
            await self._log_in([host for host in uncontacted if host.name in available])

        if not playbooks:
            self._report_those_not_judged(library)
        self._skip_those_not_set_up()
        self._applies.update()
        self.skipped |= {host.name: "busy" for host in hosts if host.name in self._applies.busy}
        for target in self.skipped:
            self.observations.pop(target, None)

    def _is_settled(self, playbook: LoadedPlaybook, target: str) -> bool:
        """Return whether the check of an importer has found all that the playbook's own would."""
        observation = self.observations[target]
        for importer in self._checked[target]:
            causes = causes_in(playbook, importer, target)
            if causes is not None and observation.has_settled(importer.name, causes.values()):
                return True
        return False

    def _follow_importers(self, playbook: LoadedPlaybook, targets: Collection[str]) -> None:
        """Where a playbook was not checked itself, let an importer speak for its problems."""
        for target in targets:
            checked = self._checked[target]
            if any(each.name == playbook.name for each in checked):
                continue
            for importer in checked:
                self.observations[target].follow(causes_in(playbook, importer, target) or {})

    def _available(self, targets: Collection[str]) -> set[str]:
        """Return the targets that may be contacted. A second refused login could lock one out."""
        if self.is_stopped:
            return set()
        self._applies.update()
        free = set(targets) - self._applies.busy - self.skipped.keys()
        return {target for target in free if not self.observations[target].is_unreachable}

    def _report_those_not_judged(self, library: Playbooks) -> None:
        """Report the targets whose playbook is lost. One that never had any is a spare."""
        if not any(map(library.possible_for, self.without_playbook)):
            return
        for target in sorted(self.without_playbook & self._with_lost_playbook(library)):
            if possible := library.possible_for(target):
                self.without_playbook.remove(target)
                detail = (
                    "its health is not watched, because no playbook names it or has run on it: "
                    f"check it once with its playbook, or set 'targets' in {first_few(possible)}"
                )
                if not self.observations[target].is_unreachable:
                    self.observations[target].gave_up(possible[0], detail)

    def _with_lost_playbook(self, library: Playbooks) -> set[str]:
        """Return the targets that were renamed or whose playbook is gone; in a new clone, all."""
        folder, hosts = self._project.folder, self._project.hosts
        statuses = fleet_status(folder, hosts, list_runs(folder))
        if not meant_playbooks(library, statuses, ()):
            return set(self.without_playbook)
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

    def _skip_those_not_set_up(self) -> None:
        """Skip the targets that have no playbook and have never answered."""
        sightings = read_last_seen(self._project.folder)
        for target in self.without_playbook & sightings.keys():
            if self.observations[target].is_unreachable and not sightings[target].seen_at:
                self.skipped[target] = "not_set_up"

    async def _try_playbook(
        self, playbook: LoadedPlaybook | BrokenPlaybook, targets: Collection[str]
    ) -> None:
        try:
            if isinstance(playbook, BrokenPlaybook):
                raise ConfigError([playbook.problem])
            await self._check_playbook(playbook.name, self._as_pass(playbook.prepared, targets))
        except (ConfigError, PreflightError, OSError) as exc:
            cause = exc.problems[0] if isinstance(exc, ConfigError) else exc
            error = debug_log.mask(f"{playbook.name} cannot be checked: {cause}")
            self.errors.append(error)
            for target in targets:
                self.observations[target].gave_up(playbook.name, error)

    def _as_pass(self, prepared: Prepared, targets: Collection[str]) -> Prepared:
        """Return a playbook's run as a check of ``targets``, with all their health checks."""
        plans = [
            replace(plan, runs_all_checks=True)
            for plan in prepared.plans
            if plan.host.name in targets
        ]
        request = replace(
            prepared.request,
            dry_run=True,
            health="also",
            targets=[host_selector(self._project, plan.host.name) for plan in plans],
            settings={**self._settings, "keep_runs": 0},  # a pass prunes no run of others
        )
        levels = dict(prepared.project.warning_levels)
        if (
            levels.get(Warn.NEWER_COMMIT) == "error"
        ):  # that would keep the health checks from running
            del levels[Warn.NEWER_COMMIT]
        project = replace(prepared.project, warning_levels=levels)
        return replace(prepared, request=request, project=project, plans=plans, vault=self._vault)

    async def _check_playbook(self, name: str, prepared: Prepared) -> None:
        if problems := blocking_errors(prepared):
            raise ConfigError(problems)
        engine = Engine(prepared, id_prefix="watch-", estimates_uploads=False)
        mark_as_pass(engine.folder)
        self.run_ids.append(engine.run_id)
        check = _PlaybookCheck(
            name, prepared, engine, self.observations, self._applies, self._timeout_s
        )
        self._cancel = lambda: engine.control.cancel("", "signal")
        async with engine:
            engine.add_sink(check.on_event)
            supervisor = asyncio.create_task(check.supervise())
            try:
                await engine.run()
            finally:
                supervisor.cancel()
        self.skipped |= dict.fromkeys(check.cancelled, "cancelled")

    async def _log_in(self, hosts: Sequence[Host]) -> None:
        last_seen = LastSeenRecorder(self._project.folder)
        default = self._project.settings.concurrency or Settings().concurrency
        slots = asyncio.Semaphore(int(self._settings.get("concurrency", default)) or len(hosts))

        async def log_in(host: Host) -> None:
            observation = self.observations[host.name]
            try:
                host = resolve_credentials(host, self._vault.find)
                async with (
                    slots,
                    asyncio.timeout(self._timeout_s) as limit,
                    connect(host, last_seen, limit),
                ):
                    pass
            except PreflightError as exc:
                kind = "offline" if isinstance(exc, TargetOfflineError) else "no_login"
                observation.found(LOGIN, kind, mask_credentials(exc.message, host))
            except TimeoutError:
                observation.found(LOGIN, "offline", "connection timed out")
            else:
                observation.passed(LOGIN)

        logins = asyncio.gather(*map(log_in, hosts))
        self._cancel = logins.cancel
        try:
            await logins
        except asyncio.CancelledError:
            if not self.is_stopped:
                raise
        finally:
            last_seen.save()


def _import_count(playbook: LoadedPlaybook | BrokenPlaybook) -> int:
    return len(playbook.imported_files) if isinstance(playbook, LoadedPlaybook) else 0


class _PlaybookCheck:
    """Turns the events of one playbook's check into observations, and limits each target's time."""

    def __init__(
        self,
        name: str,
        prepared: Prepared,
        engine: Engine,
        observations: Mapping[str, Observation],
        applies: Applies,
        timeout_s: float,
    ) -> None:
        self._name = name
        self._prepared = prepared
        self._plans = {plan.host.name: plan for plan in prepared.plans}
        self._control = engine.control
        self._observations = observations
        self._applies = applies
        self._timeout_s = timeout_s
        self._deadlines: dict[str, float] = {}  # of the targets that are being checked
        self._changes: defaultdict[str, dict[str, str]] = defaultdict(dict)  # task names by key
        self._unchecked: defaultdict[str, set[str]] = defaultdict(set)  # task keys
        self._with_finding: set[str] = set()  # which explains why they end as failed
        self.cancelled: set[str] = set()

    async def supervise(self) -> None:
        """Withdraw from the targets that take too long, or that an apply has begun to work on."""
        while True:
            await asyncio.sleep(_POLL_S)
            self._applies.update()
            for target, deadline in list(self._deadlines.items()):
                if target in self._applies.busy:
                    self._control.cancel(target, "operator")
                elif time.monotonic() > deadline:
                    self._control.cancel(target, "timeout")

    def on_event(self, event: Event) -> None:
        target = event.target
        if target not in self._plans:
            return
        observation = self._observations[target]
        match event:
            case TargetStarted():
                self._deadlines[target] = time.monotonic() + self._timeout_s
            case TargetReady():
                observation.passed(LOGIN)
            case Diagnostic(code=Warn.NEWER_COMMIT):
                observation.has_newer_commit = True
            case TargetUnreachableEvent():
                kind = "no_login" if event.login_failed else "offline"
                observation.found(LOGIN, kind, event.reason)
            case TaskFinished():
                observation.add_task(self._name, event)
                if event.status == "changed":
                    self._changes[target][event.task] = event.name
                elif event.status == "failed":
                    self._with_finding.add(target)
                elif event.status == "ignored" or event.reason == Reason.UNKNOWN_VALUE:
                    self._unchecked[target].add(event.task)
            case HealthChecked() if not observation.is_unreachable:
                observation.add_health(self._name, self._plans[target].health, event)
                if event.verdict in ("unhealthy", "unknown"):
                    self._with_finding.add(target)
            case TargetFinished():
                self._deadlines.pop(target, None)
                self._finish(observation, event)
            case _:
                pass

    def _finish(self, observation: Observation, event: TargetFinished) -> None:
        name, target = self._name, event.target
        cancel = self._control.request_for(target)
        if cancel is not None and cancel.by == "timeout":
            observation.gave_up(name, f"{name}: the check took more than {self._timeout_s:g} s")
        elif cancel is not None:
            self.cancelled.add(target)
        elif observation.is_unreachable:
            return
        elif event.status == "ok" or (event.status == "failed" and target in self._with_finding):
            observation.passed(name)
        else:
            observation.gave_up(name, f"{name}: {event.message or event.status}")

        # What an apply is about to change has not drifted, nor has what a newer commit changed.
        changes = self._changes.pop(target, None)
        unchecked = self._unchecked.pop(target, ())
        if changes and not (self._applies.is_due(target) or observation.has_newer_commit):
            expected = always_pending(self._prepared, self._plans[target], changes, unchecked)
            observation.add_drift(name, changes, expected, event.halts)
