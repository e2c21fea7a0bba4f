"""The one watcher of a project: make a pass, queue its messages, send them, and show life."""

from __future__ import annotations

import asyncio
import shutil
import time
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path

import msgspec

from preflight.errors import EXIT_FAILED, EXIT_OK, EXIT_PENDING, ConfigError, PreflightError
from preflight.events.masking import Secrets
from preflight.events.types import timestamp
from preflight.history.target_history import playbook_name
from preflight.plugins.discovery import PluginSearch
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import Project, find_project, select, split_by_service
from preflight.project.root import CONFIG_NAME, project_folder
from preflight.project.watch import Destination
from preflight.records.run_folders import is_pass, runs_folder
from preflight.run.link.protocol import exited_cleanly
from preflight.secrets.prompts import Ask, no_prompt
from preflight.secrets.vault import Vault, pop_identity_variable
from preflight.status.state import State
from preflight.system.atomic import replace
from preflight.system.listing import first_few
from preflight.system.locks import lock_until_exit
from preflight.system.paths import ensure_private_directory
from preflight.targets.ssh.config_commands import renew_match_results
from preflight.watch.delivery import check_address, ping, reveal, send, with_secrets
from preflight.watch.messages import Message, Notice
from preflight.watch.observation import CHECKOUT, LOGIN, Finding, Observation
from preflight.watch.outbox import DeliveryError, deliver
from preflight.watch.recording import record_pass
from preflight.watch.schedule import Outcome, Schedule
from preflight.watch.store import StoredState, read_alert_state, state_path, write_alert_state
from preflight.watch.survey import SurveyOptions

DEFAULT_TIMEOUT_S = 600.0
_MAX_NAMES = 5

STATES: Mapping[str, State | None] = {
    "offline": State.OFFLINE,
    "no_login": State.NO_LOGIN,
    "unhealthy": State.UNHEALTHY,
    "unknown": State.UNKNOWN,
    "check_failed": State.FAILED,
    "drift": State.PENDING,
    "ok": State.IN_ORDER,
    "up": State.UNCHECKED,
    "cancelled": State.UNCHECKED,
    "not_set_up": State.OFFLINE,
    "busy": State.RUNNING,
    "checking": None,
    "closed": None,
    "newer": None,
    "out_of_service": State.OUT_OF_SERVICE,
}
"""Each outcome of a pass, in the terms of ``status`` and the home screen."""


class WatchRequest(msgspec.Struct, frozen=True, kw_only=True):
    """What to watch. Without ``playbooks``, those that are meant for each target."""

    playbooks: Sequence[Path] = ()
    targets: Sequence[str] = ()
    plugins: PluginSearch = PluginSearch()
    settings: Mapping[str, float | int | bool] = {}
    timeout_s: float = DEFAULT_TIMEOUT_S
    every_s: float | None = None


class TargetReport(msgspec.Struct, frozen=True):
    """A target after a pass. ``status`` is its worst problem, or why it was left out.

    Without a problem it is ``ok``, or only ``up`` if no playbook is meant for the target, or
    ``newer`` if it has a commit that this checkout lacks, or ``checking`` if it is slow.
    """

    name: str
    status: str
    problems: Sequence[Finding] = ()
    state: State | None = None

    @classmethod
    def of(cls, name: str, status: str, problems: Sequence[Finding] = ()) -> TargetReport:
        return cls(name, status, problems, STATES[status])


class PassReport(msgspec.Struct, kw_only=True):
    """The outcome of a pass. ``sent`` names the destination of each delivered message.

    ``behind`` explains that targets have a newer commit than this checkout, if any does.
    """

    at: str
    targets: list[TargetReport] = []
    sent: list[str] = []
    errors: list[str] = []
    behind: str = ""

    @property
    def exit_code(self) -> int:
        kinds = {problem.kind for target in self.targets for problem in target.problems}
        if self.errors or kinds - {"drift"}:
            return EXIT_FAILED
        return EXIT_PENDING if kinds or self.behind else EXIT_OK


class _Setup(msgspec.Struct, frozen=True):
    """A project that can be watched, with its addresses decrypted."""

    project: Project
    vault: Vault
    secrets: Secrets
    destinations: dict[str, Destination]
    audiences: dict[str, set[str]]
    heartbeat: str

    async def send(self, destination: str, message: Message) -> None:
        folder = self.project.folder
        name = self.project.project or folder.name
        addresses = {host.name: host.address for host in self.project.hosts}
        message = msgspec.structs.replace(message, addresses=addresses)
        await send(self.destinations[destination], message, name, folder, self.secrets)


def _report(name: str, outcome: Outcome) -> TargetReport:
    problems = outcome.problems
    if outcome.is_waiting and outcome.status == "ok" and not problems:
        return TargetReport.of(name, "busy")
    if outcome.is_dark and outcome.status == "ok" and not problems:
        return TargetReport(name, "closed", state=State.IN_ORDER)
    return TargetReport.of(name, problems[0].kind if problems else outcome.status, problems)


def _behind(observations: Mapping[str, Observation]) -> str:
    names = sorted(name for name, seen in observations.items() if seen.has_newer_commit)
    if not names:
        return ""
    return (
        f"newer work was applied to {first_few(names, _MAX_NAMES)}, "
        "so drift is not watched there: pull or merge it (it may have to be pushed first)"
    )


def _observe_checkout(behind: str, targets: Collection[Observation]) -> dict[str, Observation]:
    """Return what a pass says about the checkout: nothing, unless a target has answered."""
    observation = Observation()
    if behind:
        observation.found(CHECKOUT, "drift", behind)
    elif any(LOGIN in each.examined and not each.is_unreachable for each in targets):
        observation.passed(CHECKOUT)
    else:
        return {}
    return {CHECKOUT: observation}


class Watcher:
    """Makes passes over a project. The constructor raises :class:`ConfigError`."""

    def __init__(self, request: WatchRequest, ask: Ask = no_prompt) -> None:
        self._request = request
        self._folder = project_folder(next(iter(request.playbooks), Path.cwd()).absolute())
        if not request.playbooks and not (self._folder / CONFIG_NAME).exists():
            find_project(self._folder)  # it explains a misnamed file
            raise ConfigError(f"{CONFIG_NAME} was not found: run watch in a project's folder")
        for path in request.playbooks:
            if not path.is_file():
                raise ConfigError(f"{path}: playbook not found; to select targets, use -t")
            if project_folder(path.absolute()) != self._folder:
                raise ConfigError(f"{path} is in another project: give each its own watcher")
        self._identity = pop_identity_variable()
        self._last_key = ""
        self._ask = ask
        self._setup = self._load()
        self._is_fresh = True
        self._state = StoredState()
        self._has_made_pass = False
        self._errors: list[str] = []
        self._schedule = Schedule(request.every_s)
        self._last_runs: list[str] = []

    def _load(self) -> _Setup:
        project = find_project(self._folder)
        if project.watch_problems:
            raise ConfigError(project.watch_problems)
        watched = select(project, self._request.targets)
        audiences = {
            name: {host.name for host in select(project, destination.targets, allow_empty=True)}
            if destination.targets
            else {CHECKOUT, *(host.name for host in watched)}
            for name, destination in project.watch.alerts.items()
        }
        vault = Vault(project.secrets, project.folder, ask=self._ask, identity=self._identity)
        if self._last_key:  # nobody may be there to enter a passphrase again
            key = vault.reread_key() or self._last_key
            vault = Vault(project.secrets, project.folder, ask=self._ask, identity=key)
        secrets = Secrets()
        vault.mask_with(secrets.add)
        config, destinations = project.watch, dict[str, Destination]()
        place = "heartbeat"
        try:
            if heartbeat := reveal(config.heartbeat, vault):
                check_address(Destination(webhook=heartbeat))
            for name, destination in config.alerts.items():
                place = f"alerts.{name}"
                destinations[name] = with_secrets(destination, vault)
                check_address(destinations[name])
        except (DeliveryError, PreflightError) as exc:
            raise ConfigError(f"watch.{place} in {CONFIG_NAME}: {exc}") from None
        return _Setup(project, vault, secrets, destinations, audiences, heartbeat)

    def start(self) -> None:
        """Become the project's only watcher until this process ends, and read the state."""
        path = state_path(self._folder)
        with suppress(OSError):  # a full disk must not silence the alerts; each pass reports it
            ensure_private_directory(path.parent)
        if path.parent.is_dir() and not lock_until_exit(path.parent):
            hint = "stop it first, or see what it has found with: preflight status"
            raise ConfigError(f"another watcher is running in {self._folder}; {hint}")
        for leftover in path.parent.glob(".*.*.*"):  # of a watcher that was killed
            leftover.unlink()
        for folder in runs_folder(self._folder).glob("*"):
            if is_pass(folder) and not exited_cleanly(folder):
                shutil.rmtree(folder, ignore_errors=True)
        try:
            self._state = read_alert_state(self._folder)
        except ValueError:
            replace(path, kept := path.with_suffix(".damaged"))
            self._errors.append(f"{kept} is damaged: open alerts will be raised again")

    def stop(self) -> None:
        """Cancel the current pass, which then counts for nothing."""
        self._schedule.stop()

    async def close(self) -> None:
        """Withdraw from the slow targets of earlier passes, so that no check stays behind."""
        self.stop()
        await self._schedule.wait_for_all()

    async def send_tests(self) -> dict[str, str]:
        """Send a test message to each destination. Return their errors, which may be empty."""
        now, results = timestamp(), dict[str, str]()
        message = Message.of([Notice("test", "example", "offline", "this is a test", now, now)])
        for name in self._setup.destinations:
            try:
                await self._setup.send(name, message)
                results[name] = ""
            except DeliveryError as exc:
                results[name] = str(exc)
        return results

    async def make_pass(self) -> PassReport | None:
        """Make one pass and send what is due. Return ``None`` if it was stopped."""
        self._reload()
        renew_match_results()
        setup, request = self._setup, self._request
        project, config = setup.project, setup.project.watch
        selected = select(project, request.targets)
        hosts, out_of_service = split_by_service(project, request.targets, selected)
        started_at = time.time()
        opened = [host for host in hosts if config.is_open(host.name, host.groups, started_at)]
        names = [playbook_name(project.folder, path.absolute()) for path in request.playbooks]
        options = SurveyOptions(
            project=project,
            vault=setup.vault,
            plugins=request.plugins,
            settings=request.settings,
            timeout_s=request.timeout_s,
            playbooks=names,
            with_problems=self._state.playbooks_with_problems(),
        )
        would_alert = partial(self._state.would_alert, alert_after=config.alert_after)
        outcomes = await self._schedule.make_pass(opened, options, would_alert)
        shared = self._schedule.shared
        self._remove_old_passes()
        if shared.is_stopped:
            return None

        now = time.time()
        outcomes |= {host.name: Outcome("out_of_service") for host in out_of_service}
        observations = {name: each.news for name, each in outcomes.items() if each.news}
        for host in hosts:
            if host.name not in outcomes or not config.is_open(host.name, host.groups, now):
                outcomes[host.name] = Outcome("closed")
        report = PassReport(
            at=timestamp(now),
            targets=[_report(host.name, outcomes[host.name]) for host in selected],
            errors=[*self._errors, *dict.fromkeys(shared.errors)],
            behind=_behind(observations),
        )
        self._errors, shared.errors = [], []
        closed = {name for name, outcome in outcomes.items() if outcome.status == "closed"}
        self._record(hosts, observations, closed, report, now)
        self._save(report)
        await asyncio.gather(*(self._deliver(name, report) for name in self._state.outbox))
        if error := record_pass(project, outcomes, int(now), request.every_s):
            report.errors.append(error)
        # A watcher that cannot do its job must look dead.
        if setup.heartbeat and not report.errors:
            try:
                await ping(setup.heartbeat)
            except DeliveryError as exc:
                report.errors.append(f"the heartbeat was not sent: {exc}")
        return report

    def _record(
        self,
        hosts: Sequence[Host],
        observations: dict[str, Observation],
        closed: set[str],
        report: PassReport,
        now: float,
    ) -> None:
        """Count the pass for the alerts. ``closed`` targets are outside their ``watch.hours``."""
        project = self._setup.project
        config = project.watch
        # Passes from cron cannot be counted without the file, so the first bad one has to alert.
        if not self._has_made_pass and not self._save(report):
            config = msgspec.structs.replace(config, alert_after=1)
        self._has_made_pass = True

        for target in report.targets:
            if target.name in closed:
                observations.pop(target.name, None)
            elif target.status == "not_set_up":  # whatever was watched there is gone
                observations[target.name] = Observation()
        observations |= _observe_checkout(report.behind, observations.values())
        everyone = (*(host for host in project.hosts if not host.out_of_service), *hosts)
        watched = {host.name for host in everyone if config.ever_opens(host.name, host.groups)}
        removed = self._state.problems.keys() - watched - {CHECKOUT}
        self._state.record(
            observations, config, self._setup.audiences, now, closed=closed, removed=removed
        )

    def _reload(self) -> None:
        """Read the project again. After a bad edit, keep watching it as it was."""
        if self._is_fresh:
            self._is_fresh = False
            return
        self._last_key = self._setup.vault.keys_text or self._last_key
        try:
            self._setup = self._load()
        except ConfigError as exc:
            self._errors.append(f"using the last valid configuration: {exc.problems[0]}")

    def _save(self, report: PassReport) -> bool:
        """Save the state, and return whether a later watcher will find it."""
        try:
            failure, is_saved = write_alert_state(self._folder, self._state), True
        except OSError as exc:
            failure, is_saved = exc, False
        if failure is not None:
            error = f"cannot save {state_path(self._folder)}: {failure.strerror or failure}"
            if error not in report.errors:
                report.errors.append(error)
        return is_saved

    async def _deliver(self, name: str, report: PassReport) -> None:
        def on_sent() -> None:
            report.sent.append(name)
            self._save(report)

        if error := await deliver(
            self._state.outbox[name], partial(self._setup.send, name), on_sent
        ):
            report.errors.append(
                f"the message for {name} is kept for the next polling cycle: {error}"
            )
            self._save(report)

    def _remove_old_passes(self) -> None:
        """Keep the records of this pass, and of the last one, which a console may be reading."""
        shared = self._schedule.shared
        run_ids = [*shared.run_ids, *(engine.run_id for engine in shared.engines)]
        shared.run_ids = []
        if not run_ids:
            return
        kept, self._last_runs = {*run_ids, *self._last_runs}, [*run_ids]
        for folder in runs_folder(self._folder).glob("*"):
            if folder.name not in kept and is_pass(folder):
                shutil.rmtree(folder, ignore_errors=True)
