"""The life cycle of a run: assemble its parts, open its record, run the plans, clean up.

Every run goes through :class:`Engine`, in four stages. Within the first two, the order matters.

1. The constructor

   a. decrypts the secrets and masks them, before anything is written or emitted;
   b. looks for other runs, which may refuse this run before it has a folder;
   c. creates the run's folder, whose name is the run's id;
   d. opens the state and builds the configuration, both of which need that id.

2. ``__aenter__``

   a. opens the record and its socket, without which other runs take this run for dead;
   b. claims the targets, and validates the plugins;
   c. completes the configuration with what has to be awaited;
   d. starts the workers, which get a copy of the complete configuration;
   e. settles the warnings.

   A run that was told to wait or leave claims its targets after step d, unless it may start
   plugins. If any step fails, the run leaves no record.

3. ``run`` hands the plans to ``run/runner.py``.
4. ``__aexit__`` closes everything, updates the summary of the runs, and prunes old records.

Warnings are collected during the first two stages and emitted when the run begins.
``_settle_warnings`` refuses the run if one of them is an error, and concerns its tasks and hosts.
"""

from __future__ import annotations

import asyncio
import logging
import os
import shutil
import socket
from collections.abc import Awaitable, Callable, Sequence
from contextlib import AsyncExitStack, suppress
from functools import cache, partial
from types import TracebackType
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from preflight import __version__, debug_log
from preflight.advice import Advice
from preflight.control import RunControl
from preflight.engine.abandoned_triggers import abandoned_triggers
from preflight.engine.asked_checks import digest_checks, record_asked
from preflight.engine.concurrent_runs import Contention
from preflight.engine.config_paths import plugins_with_config_files, with_config_paths
from preflight.engine.halts import settle_halts, with_halt_settings
from preflight.engine.note_settings import change_settings, journal_entry, note_settings
from preflight.engine.preparation import Prepared
from preflight.engine.process_count import process_count
from preflight.engine.run_config import (
    RunConfig,
    basis_digests,
    guard_paths,
    inventories,
    plugin_digests,
    task_definitions,
)
from preflight.engine.second_logins import second_login_hosts
from preflight.engine.validation import (
    marked_values,
    masked_override_values,
    storable_request,
    validate_only_errors,
    validating_plugins,
)
from preflight.engine.warning_scope import narrowed_to_run, refusal_of_run
from preflight.errors import ConfigError, PreflightError
from preflight.events import Event
from preflight.events.bus import Bus, Sink
from preflight.events.warning_gate import warning_event
from preflight.history.changes.filling import fill_change_list, needed_by_change_list
from preflight.history.past_applies import last_changes
from preflight.history.target_history import summarize_runs
from preflight.interfaces.target import Target
from preflight.modules import BUILTINS
from preflight.plan.action_mistakes import FOR_ONE_MACHINE
from preflight.plan.secrets import login_secrets
from preflight.plugins.inspection import Inspector
from preflight.plugins.last_known import LastKnownRecorder, last_failure
from preflight.plugins.launch import RunData
from preflight.plugins.trace import WireTrace
from preflight.project.checkout import Checkout
from preflight.project.inventory.hosts import Host
from preflight.project.playbook.ad_hoc import NOT_KEPT, has_secret
from preflight.project.playbook.model import Playbook
from preflight.records.gallery import Gallery
from preflight.records.last_seen import LastSeenRecorder
from preflight.records.run_folders import (
    RecordWriter,
    create_run_folder,
    is_pass,
    is_script_in,
    list_runs,
    prune,
    record_order,
    runs_folder,
)
from preflight.redaction import has_private_text
from preflight.request import REQUEST_NAME, forget_request, save_request, withheld_names
from preflight.run.link.protocol import is_listening
from preflight.run.link.server import LinkServer
from preflight.run.rollout.halt_rules import RolloutHalts
from preflight.run.rollout.outcome import RolloutOutcome
from preflight.run.rollout.planning import (
    left_behind,
    rollout_warnings,
    untested_handlers,
)
from preflight.run.runner import Runner, RunOptions
from preflight.run.scheduling.limiter import SlotPool
from preflight.run.state.digests import Digests, ensure_key, random_key
from preflight.run.state.files import StatePaths
from preflight.run.state.recorder import StateRecorder
from preflight.run.sudo.asker import SudoAsker
from preflight.run.sudo.link import Consoles
from preflight.run.sudo.messages import Operator
from preflight.run.target.target_run import TargetRun
from preflight.run.task.task_report import task_sources
from preflight.secrets.review_keys import encrypt_review_key, review_keys
from preflight.secrets.sudo import SudoPasswords
from preflight.secrets.usage import decrypt_plan_secrets
from preflight.secrets.whole_playbook import (
    mask_playbook_secrets,
    readable_secrets,
    remember_secrets,
    whole_plans,
)
from preflight.system.accounts import user_name
from preflight.system.atomic import atomic_write
from preflight.system.open_files import connections_that_fit
from preflight.validation.late_templates import late_templates
from preflight.validation.variables import undefined_on_some
from preflight.warnings import NamedWarning, Warn, script_warning

if TYPE_CHECKING:
    from preflight.engine.workers.pool import WorkerPool
    from preflight.events.types import RolloutPlan
    from preflight.notes.changes import ChangeSettings
    from preflight.notes.settings import NoteSettings
    from preflight.plugins.discovery import DiscoveredPlugin

_log = logging.getLogger(__name__)


class _Waves(NamedTuple):
    """The waves of a run, and the targets at which an earlier rollout stopped."""

    rollout: RolloutPlan | None  # the waves that this run follows; a dry run has none
    rollout_of_apply: RolloutPlan | None  # in a dry run, those that an apply would follow
    halted_at: list[str]  # looked up only without ``rollout``, which has a wave for these targets

    @classmethod
    def plan(cls, prepared: Prepared) -> _Waves:
        request, rollout, rollout_of_apply = prepared.request, None, None
        if not request.dry_run:
            rollout = prepared.plan_rollout()
        elif request.health == "auto":
            with suppress(ConfigError):  # a check does not depend on its waves
                rollout_of_apply = prepared.plan_rollout()
        return cls(rollout, rollout_of_apply, [] if rollout else prepared.halted_at())

    @property
    def planned(self) -> RolloutPlan | None:
        """The waves of this run, or of the apply that it previews."""
        return self.rollout or self.rollout_of_apply

    @property
    def resumed(self) -> set[str]:
        """The targets of the wave that resumes an earlier rollout, unless they have passed."""
        waves = [w for w in self.planned.waves if w.kind == "resumed"] if self.planned else []
        return {name for wave in waves for name in wave.targets if name not in wave.passed}


class Engine:
    """One run, as an async context manager that owns its record, its socket and its workers.

    Add sinks before calling :meth:`run`, and cancel through :attr:`control`. The constructor
    raises :class:`ConfigError` if secrets cannot be decrypted or the run cannot start. Unless the
    request names the run, it gets an unused id that starts with ``id_prefix``.

    A program that does nothing but this run passes ``owns_process``. A large run then gets workers
    without the setting ``processes``, and they may be forks of this process. A check whose report
    nobody reads is cheaper without ``estimates_uploads``. Runs with the same ``slots`` share one
    concurrency.

    ``validate_plugins`` is awaited on entry, once the run has claimed its targets. It may start
    plugins, and refuses the run by raising :class:`ConfigError`.
    """

    def __init__(
        self,
        prepared: Prepared,
        *,
        id_prefix: str = "",
        owns_process: bool = False,
        estimates_uploads: bool = True,
        slots: SlotPool | None = None,
        validate_plugins: Callable[[], Awaitable[None]] | None = None,
    ) -> None:
        request, vault, project = prepared.request, prepared.vault, prepared.project.folder
        if request.trace_wire is not None and request.cluster:
            raise ConfigError("--trace-wire needs a single process: omit --cluster")
        self._prepared = prepared
        self._request = request
        self.stored_request = storable_request(prepared)  # also for a saved review
        self._owns_process = owns_process
        self._estimates_uploads = estimates_uploads
        self._slots = slots
        self._validate_plugins = validate_plugins
        self.bus = Bus()
        self.control = RunControl(self.bus)
        if debug_log.is_enabled():
            self.bus.add_sink(debug_log.log_event)

        self._warnings: list[NamedWarning] = []
        self._secrets: list[str] = []  # for the workers to mask, besides those of the vault
        self._outcome = RolloutOutcome()  # follows the events; stays empty without a rollout
        self._halts = RolloutHalts()
        self._workers: WorkerPool | None = None  # started on entry, if the run uses workers
        self._final_steps: list[Callable[[], None]] = []
        self._stack = AsyncExitStack()  # closes what ``__aenter__`` has opened

        # a. The plans, and their secrets.
        vault.mask_with(self.bus.hide)
        self._plans = decrypt_plan_secrets(prepared.plans, vault, prepared.playbook)
        self._waves = _Waves.plan(prepared)
        if self._waves.rollout is not None:
            self.bus.add_sink(self._outcome.update)
            self._plans = [replace(plan, in_waves=True) for plan in self._plans]
        identity = vault.keys_text  # so far, it is set only if the tasks of this run need the key
        self._plans = SudoPasswords(vault.find, self._warnings.append).add_to_plans(self._plans)
        not_masked = self._mask_secrets()
        self._mask_plugin_params()
        is_script = is_script_in(runs_folder(project), prepared.playbook.path)
        if is_script:
            self._discard_command_with_secret()

        # b. The other runs.
        self._targets = {plan.host.name for plan in self._plans}
        self._contention = Contention(prepared, self._targets, is_script=is_script)

        # c. The folder.
        self._trace = WireTrace(request.trace_wire, emit=self.bus.emit, mask=self.bus.mask)
        self.folder = create_run_folder(project, request.run_id, prefix=id_prefix)
        self.run_id = self.bus.run_id = self.folder.name
        if not request.bundle:
            remember_secrets(vault)
        self._add_first_warnings(not_masked)

        # d. The state, the configuration that workers also get, and the context of this process.
        addresses = {plan.host.name: plan.host.endpoint for plan in self._plans}
        self._last_seen = LastSeenRecorder(None if request.bundle else project, addresses)
        if not request.bundle:
            self.bus.add_sink(self._last_seen)
            self.bus.add_sink(LastKnownRecorder())
        self._state_key, recorder = self._open_state()
        self._config = self._run_config(recorder, identity)
        _log.debug("recording in %s with %s", self.folder, self._config.settings)
        self._context = self._config.create_context(
            self.bus, self.control, self._trace, self.bus.hide, recorder
        )
        self._inspector = Inspector(
            prepared.discovery, emit=self.bus.emit, settings=prepared.settings
        )

    def _mask_secrets(self) -> str:
        """Mask the secrets of the playbook, the logins and the whole project.

        Returns the warning about those that could not be read, if any.
        """
        prepared, vault = self._prepared, self._prepared.vault
        not_masked = mask_playbook_secrets(
            prepared.plans, vault, prepared.playbook, self._secrets.append
        )
        self._secrets += login_secrets(whole_plans(self._plans, prepared.playbook), vault.find)
        self._secrets += readable_secrets(vault)
        for secret in self._secrets:
            self.bus.hide(secret)
        return not_masked

    def _mask_plugin_params(self) -> None:
        """Mask the secret params that are known now. A plugin's task masks the others."""
        marked = marked_values(self._prepared)
        secrets = marked.secrets() if marked else ()
        for value in {*secrets, *masked_override_values(self._prepared)}:
            self.bus.hide_param(value)

    def withheld(self) -> list[str]:
        """Return the names of the ``-e`` whose values are not stored."""
        return withheld_names(self.stored_request)

    def _update_stored_request(self) -> None:
        """Store the request again if other values are now known to reach masked params."""
        earlier = self.stored_request
        self.stored_request = storable_request(self._prepared, self.bus.hidden_params)
        if self.stored_request != earlier and (self.folder / REQUEST_NAME).exists():
            save_request(self.stored_request, self.folder)

    def _add_first_warnings(self, not_masked: str) -> None:
        """Collect the warnings with which the run begins, in the order in which they are shown.

        ``not_masked`` is the warning about secrets that could not be read for masking, if any.
        """
        prepared, request = self._prepared, self._request
        self._warnings += prepared.warnings()
        self._warnings += prepared.unnamed_controller()
        for warning in self._warnings:  # as errors, these fail their machines and not the run
            warning.is_advisory |= warning.name in FOR_ONE_MACHINE
        if not request.dry_run:  # a target may get its turn only much later
            self._warnings += undefined_on_some(
                prepared.playbook, prepared.project, self._plans, prepared.reads
            )
        if not_masked:
            self._warnings.append(Warn.SECRET_UNREADABLE.saying(not_masked))
        if self._waves.rollout is not None:
            self._warnings += rollout_warnings(self._waves.rollout)
            self._warnings += untested_handlers(self._plans)
        if request.review is not None:
            self._warnings += request.review.oldest_format.warnings()
        if request.review is not None and request.retry is None:
            from preflight.engine.applied_reviews import guard_against_repeats

            self._plans, repeats = guard_against_repeats(prepared, request.review, self._plans)
            self._warnings += repeats
        if missing := self._missing_approved_targets():
            self._warnings.append(
                Warn.TARGET_LEFT_OUT.saying(
                    f"the changes approved for {', '.join(missing)} are not applied: "
                    "no longer among the playbook's targets"
                )
            )

    async def __aenter__(self) -> Engine:
        try:
            await self._start()
        except BaseException:  # a run that never started leaves no record
            await self._stack.aclose()
            shutil.rmtree(self.folder, ignore_errors=True)
            raise
        return self

    async def _start(self) -> None:
        """Take the steps of the second stage, in the order that the module's docstring explains."""
        await self._open_record()

        to_ask = [] if self._request.bundle else plugins_with_config_files(self._prepared)
        may_start_plugins = self._validate_plugins is not None or bool(
            to_ask or validating_plugins(self._prepared)
        )
        # Plugins and workers can take seconds to start, and other runs must see this one
        # meanwhile. But a run that was told to yield looks for others as late as it can.
        claims_late = self._contention.was_told_to_yield and not may_start_plugins
        if not claims_late:
            self._contention.claim(self.folder, self.warn_at_start)
        if self._validate_plugins is not None:
            await self._validate_plugins()
            self._mask_plugin_params()  # more schemas are known now
            self._update_stored_request()
            if self._prepared.is_command:
                self._discard_command_with_secret()

        await self._let_plugins_validate()
        await self._complete_configuration(to_ask)
        await self._note_asked_checks()

        self._workers = await self._start_workers()
        if claims_late:
            self._contention.claim(self.folder, self.warn_at_start)
        elif may_start_plugins or self._workers is not None:
            self._contention.look_again(self.run_id)

        await self._settle_warnings()

    def add_sink(self, sink: Sink) -> None:
        """Send every event of the run to ``sink``."""
        self.bus.add_sink(sink)

    def ask_for_sudo(self, operator: Operator) -> None:
        """Ask ``operator`` for sudo passwords that the inventory lacks. By default nobody is."""
        self._context.sudo.operator = operator

    def borrow(
        self, host: Host, target: Target, asker: SudoAsker, *, may_wake_screen: bool = True
    ) -> None:
        """Let a run of health checks use an open connection, and the source of its passwords."""
        self.ask_for_sudo(asker.operator)
        asker.mask_with(self.bus.hide)
        run = replace(self._context.run, may_wake_screen=may_wake_screen)
        self._context = replace(self._context, borrowed=(host, target), sudo=asker, run=run)

    async def _serve_sudo(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        if isinstance(operator := self._context.sudo.operator, Consoles):
            await operator.serve(reader, writer)

    def encrypted_review_key(self) -> str:
        """Return the key of this check's fingerprints, which only the recipients can decrypt."""
        try:
            return encrypt_review_key(self._config.review_keys[0], self._prepared.vault)
        except ConfigError as exc:
            self.warn_at_start(
                Warn.SECRET_UNREADABLE.saying(f"other recipients cannot apply this review: {exc}")
            )
            return ""

    def warn_at_start(self, message: NamedWarning | str) -> None:
        """Add a warning to those with which :meth:`run` begins. Plain text is a script's."""
        self._warnings.append(script_warning(message) if isinstance(message, str) else message)

    def call_at_end(self, step: Callable[[], None]) -> None:
        """Call ``step`` before the last event. If it raises :class:`ConfigError`, the run fails."""
        self._final_steps.append(step)

    async def run(self) -> int:
        """Run all plans and return the exit code."""
        if self._context.may_wait:
            from preflight.engine.waiting import WaitingRun

            waiting = WaitingRun(
                self._prepared, self._plans, self._context, self._contention, self._last_seen
            )
            self._stack.push_async_callback(waiting.close)
            await waiting.begin()
            self.bus.add_sink(waiting.follow)
            self._context = replace(self._context, waiting=waiting)
        async with self._inspector:
            return await Runner(
                self._plans,
                self._context,
                self._run_options(),
                at_start=self._contention.waiter(),
                at_end=self._finish,
                create_run=TargetRun if self._workers is None else self._workers.create_run,
                slots=self._slots,
            ).run()

    async def __aexit__(
        self, kind: type[BaseException] | None, exc: BaseException | None, tb: TracebackType | None
    ) -> None:
        await self._stack.aclose()
        project = self._prepared.project.folder
        if is_script_in(runs_folder(project), self._prepared.playbook.path):
            self._discard_command_with_secret()  # a plugin's schema may be known only now
        if not self._request.bundle:
            summarize_runs(project, list_runs(project))
        if keep := self._prepared.settings.keep_runs:
            prune(project, keep, needed_by_change_list(project))

    def _missing_approved_targets(self) -> list[str]:
        """Return the targets that have approved changes in the review, but are not in this run."""
        review = self._request.review
        if review is None or self._request.retry is not None:
            return []
        approved = {name for name, tasks in review.approved.items() if tasks}
        excused = {host.name for host in self._prepared.out_of_service}
        return sorted(approved - self._targets - excused)

    def _discard_command_with_secret(self) -> None:
        """Erase the stored text of a one-off command if it has a secret. The plans keep it."""
        playbook = self._prepared.playbook
        if has_secret(playbook, self.bus.mask) or _has_private_params(playbook):
            try:
                atomic_write(playbook.path, NOT_KEPT)
            except OSError as exc:
                problem = f"cannot erase the secret in {playbook.path}: {exc.strerror or exc}"
                raise ConfigError(f"{problem}; delete that file") from exc

    def _open_state(self) -> tuple[bytes, StateRecorder]:
        """Start recording the state. Return the project's digest key and the recorder."""
        prepared, paths = self._prepared, self._prepared.state_paths
        runs = runs_folder(prepared.project.folder)
        guards = guard_paths(prepared)
        # A playbook below .preflight is a one-off command, which stores nothing but its marks.
        is_command = prepared.playbook_name.startswith(".preflight/")
        read_only = self._request.dry_run or (is_command and not guards)
        key_problem = ""
        try:
            key = ensure_key(paths.folder)
        except OSError as exc:
            key, key_problem = random_key(), f"{paths.folder}: {exc.strerror or exc}"
            if not read_only:
                self._warnings.append(
                    Warn.STATE_NOT_KEPT.saying(f"cannot save the state: {key_problem}")
                )
        self._warnings += abandoned_triggers(
            paths,
            Digests(key),
            root=prepared.unpacked or prepared.project.folder,
            current=prepared.playbook_name,
            inventory={
                "localhost",
                *self._targets,
                *(host.name for host in prepared.project.hosts),
            },
            targets=self._targets,
        )
        name = prepared.playbook_name
        if is_command:
            from preflight.run.state.commands import command_state_name  # few runs need it

            name = command_state_name(prepared.playbook, guards, Digests(key))
            paths = StatePaths(paths.project, paths.working_dir, is_for_commands=True)
        recorder = StateRecorder(
            paths,
            name,
            prepared.playbook.tasks,
            Digests(key),
            guard_paths=guards,
            run_id=self.run_id,
            is_active=lambda run_id: run_id != self.run_id and is_listening(runs / run_id),
            emit=self.bus.emit,
            read_only=read_only or bool(key_problem),
            foresees=self._request.dry_run and self._request.health != "only",
            key_problem=key_problem,
            review=prepared.request.review,
            halted_on=self._waves.resumed,
            others=prepared.other_playbooks(Digests(key)),
            definitions=cache(lambda: task_definitions(prepared, Digests(key))),
        )
        if self._request.health != "only":
            targets = sorted(self._targets)
            self._warnings += recorder.foreseen_errors(targets, prepared.warning_policy)
        self.bus.add_sink(recorder)
        return key, recorder

    def _run_config(self, recorder: StateRecorder, identity: str) -> RunConfig:
        """Build the configuration, except for what :meth:`_complete_configuration` adds."""
        prepared, request, digests = self._prepared, self._request, Digests(self._state_key)
        has_waves = bool(self._waves.planned)
        halted_at = self._waves.resumed.union(self._waves.halted_at)
        return RunConfig(
            gallery=None
            if self._request.bundle
            else Gallery.of_project(self._prepared.project.folder, is_automatic=True),
            run=RunData(
                id=self.run_id,
                playbook=prepared.playbook.name,
                project=prepared.project.project,
                environment=prepared.project.environment,
                dry_run=request.dry_run,
            ),
            playbook=prepared.playbook.path,
            configs=prepared.playbook.plugins,
            notes=note_settings(prepared, self.run_id, halted_at, has_waves=has_waves),
            settings=prepared.settings,
            discovery=prepared.discovery,
            vault=prepared.vault,
            reboot_journal=prepared.reboot_journal,
            verify_folder=prepared.verify_folder,
            review=request.review,
            review_keys=review_keys(prepared.vault, identity, self._state_key, request.review),
            digests=digests,
            bases=None if request.bundle else basis_digests(prepared, digests),
            tracked_tasks=recorder.tracked_tasks,
            warning_policy=prepared.warning_policy,
            template_guards=late_templates(
                prepared.playbook,
                prepared.project,
                prepared.reads,
                secrets=prepared.vault.names,
                is_bundle=bool(request.bundle),
            ),
            other_hosts={}
            if request.cluster
            else second_login_hosts(prepared.project, self._plans),
            inventories=inventories(prepared),
            stdin=request.stdin or b"",
            estimates_uploads=request.dry_run and self._estimates_uploads,
            checkout_folder=None if request.bundle else prepared.project.folder,
        )

    async def _let_plugins_validate(self) -> None:
        """Refuse the run for the errors that plugins find, and note the sources that they name."""
        if plugins := validating_plugins(self._prepared):
            from preflight.engine.plugin_findings import ask_plugins  # few runs need it

            findings = await ask_plugins(self._prepared, plugins)
            for finding in findings.errors:  # they may quote a file, and pass no bus
                finding.message = self.bus.mask(finding.message)
            if findings.errors:
                raise refusal_of_run(self._prepared, findings.errors)
            self._warnings += findings.warnings
            self._prepared = replace(self._prepared, discovery=findings.discovery)

    async def _complete_configuration(self, to_ask: Sequence[DiscoveredPlugin]) -> None:
        """Add what the constructor cannot await. Nothing else changes the configuration.

        Each part needs the one before it. The plugins in ``to_ask`` say which files their configs
        name. The checkout is examined for edits to the files that the run reads, including those.
        The notes on the targets then record the checkout's commit.
        """
        if to_ask:
            self._prepared = await with_config_paths(self._prepared, to_ask)
        prepared = self._prepared
        changes = await change_settings(prepared, self.run_id, user_name())
        changes = changes and replace(changes, places=prepared.project.places)
        notes = self._complete_notes(self._config.notes, changes)
        entry = journal_entry(prepared, self.run_id, user_name(), changes)
        self._config = replace(
            self._config,
            discovery=prepared.discovery,
            change_settings=changes,
            journal_entry=entry,
            notes=notes,
        )
        self._context = replace(
            self._context,
            module_inputs=self._config.module_inputs_lookup(),
            change_settings=changes,
            journal_entry=entry,
            notes=notes,
        )

    def _complete_notes(
        self, notes: NoteSettings | None, changes: ChangeSettings | None
    ) -> NoteSettings | None:
        """Return the notes' settings with the commit, the soak, and the recorded halts."""
        if not (notes and notes.run_id and changes):
            return notes
        by, rollout = changes.note, self._waves.rollout
        notes = replace(
            notes,
            origin=replace(notes.origin, user=by.user, commit=by.commit, has_edits=by.has_edits),
            has_soak=bool(rollout and rollout.soak_ms),
            soak_s=rollout.soak_ms / 1000 if rollout else 0,
        )
        return with_halt_settings(self._prepared, notes, self._waves.planned)

    async def _note_asked_checks(self) -> None:
        """Record that the operator has run these health checks, so that a console may repeat them.

        A run of ``watch`` does not count, because no operator asked for its checks.
        """
        if self._request.bundle or is_pass(self.folder):
            return
        project, playbook = self._prepared.project.folder, self._prepared.playbook_name
        with suppress(PreflightError, OSError):  # the check reports it
            digests = await digest_checks(self._prepared, self._plans, self._state_key)
            if digests:
                self.bus.add_sink(partial(record_asked, project, playbook, digests))

    async def _open_record(self) -> None:
        """Start the run's record, and serve it to consoles."""
        record_order(self.folder)
        writer = RecordWriter(self.folder)
        save_request(self.stored_request, self.folder)
        self._stack.callback(writer.close)
        self.bus.add_sink(writer)
        self._stack.callback(self._trace.close)
        link = await self._stack.enter_async_context(
            LinkServer(
                self.folder,
                writer.path,
                self.control,
                inspect=self._inspector.start,
                show_wire=self._show_wire,
                serve_sudo=self._serve_sudo,
            )
        )

        def serve(event: Event) -> None:
            if not writer.failed:
                link.wake()
                return
            forget_request(self.folder)  # a retry would repeat the work that the record lacks
            link.relay(event)

        self.bus.add_sink(serve)

    async def _start_workers(self) -> WorkerPool | None:
        """Start the run's workers, importing them only if it has any."""
        request = self._request
        if request.cluster and self._config.settings.bandwidth_limit:
            raise ConfigError("--bandwidth-limit does not work with --cluster: omit one of them")
        count = process_count(self._prepared, may_choose=self._owns_process)
        if count <= 1 and not request.cluster:
            return None
        from preflight.engine.workers.messages import WorkerSetup

        setup = WorkerSetup(
            config=self._config,
            folder=os.getcwd(),
            secrets=self._secrets,
            debug=debug_log.is_enabled(),
        )
        if request.cluster:
            from preflight.engine.workers.cluster import cluster_pool

            playbook, warn = self._prepared.playbook, self._warnings.append
            pool = cluster_pool(
                request.cluster, count, setup, self._plans, playbook, self._context, warn
            )
            return await self._stack.enter_async_context(pool)
        from preflight.engine.workers.processes import local_pool

        _log.debug("starting %d workers", count)
        pool = local_pool(count, setup, self._plans, self._context, may_fork=self._owns_process)
        try:
            return await self._stack.enter_async_context(pool)
        except (OSError, RecursionError) as exc:  # the latter from pickling nested variables
            problem = f"cannot start {count} worker processes: {exc}"
            if self._config.settings.processes > 1:  # the user asked for them
                raise ConfigError(f"{problem}{Advice.ONE_PROCESS}") from exc
            _log.debug("%s; continuing in one process", problem)
            return None

    async def _settle_warnings(self) -> None:
        """Complete the warnings of the start. Raises :class:`ConfigError` if any is an error."""
        self._warnings += validate_only_errors(self._prepared)  # this may start plugins
        if self._request.health == "only" and any(plan.in_pass for plan in self._plans):
            self._warnings = []  # watch reports them for the tasks, and they must not stop health
        self._warnings += self._contention.warnings()
        await self._warn_of_edits_before_a_retry()
        narrowed = narrowed_to_run(self._prepared, self._warnings)
        self._warnings = self._prepared.warning_policy.sift(narrowed)

    async def _warn_of_edits_before_a_retry(self) -> None:
        """Warn if a retry leaves the passed targets with content that has been edited since."""
        prepared, retry, bases = self._prepared, self._request.retry, self._config.bases
        if bases is None or retry is None:
            return
        from preflight.engine.edited_tasks import is_edited

        plans = {plan.host.name: plan for plan in prepared.plans if plan.host.name in retry.passed}
        if edited := [
            name
            for name, run, outcome in last_changes(
                prepared.project.folder, prepared.playbook, plans
            )
            if await is_edited(prepared, plans[name], bases, outcome.applied[name], run.version)
        ]:
            self.warn_at_start(left_behind(edited))

    def _run_options(self) -> RunOptions:
        prepared, request, settings = self._prepared, self._request, self._config.settings
        changes = self._config.change_settings
        return RunOptions(
            playbook=prepared.playbook.name or prepared.playbook.path.name,
            version=__version__,
            concurrency=connections_that_fit(settings.concurrency or len(prepared.plans)),
            timeout=settings.timeout,
            fail_fast=settings.fail_fast,
            exit_code_for_changes=request.pending_is_4,
            allow_offline=request.allow_offline,
            cancel_grace=settings.cancel_grace,
            retry_of=request.retry.run_id if request.retry is not None else "",
            plugin_folders=prepared.discovery.listings(last_failure),
            warnings=self._warnings,
            rollout=self._waves.rollout,
            halts=self._halts,
            rollout_of_apply=self._waves.rollout_of_apply,
            started_by="@".join(filter(None, [user_name(), socket.gethostname()])),
            checkout=changes.checkout if changes else Checkout(),
            halted_at=self._waves.halted_at if request.dry_run else [],
            sources=task_sources(prepared.playbook),
            plugin_digests={} if request.bundle else plugin_digests(prepared),
            has_health=prepared.has_health,
            health_only=request.health == "only",
            read_only=prepared.is_read_only_command,
            lacks_approved_target=bool(self._missing_approved_targets()),
        )

    def _show_wire(self) -> None:
        self._trace.enable()
        if self._workers is not None:
            self._workers.show_wire()

    async def _finish(self) -> None:
        """Note a halt or its end, and close all that could emit after ``run_finished``."""
        if self._waves.rollout is not None:
            await settle_halts(
                self._prepared, self._plans, self._context, self._outcome, self._halts
            )
        await self._context.sudo.operator.close()
        await self._inspector.close()
        self._trace.close()
        self._update_stored_request()
        if not self._request.dry_run:
            self._list_changes()
        for step in self._final_steps:
            step()

    def _list_changes(self) -> None:
        """Add this run to the change list, while a problem can still be reported as an event."""
        project = self._prepared.project.folder
        if problem := fill_change_list(project, list_runs(project), ending=self.run_id):
            warning = Warn.STATE_NOT_KEPT.saying(
                f"the change list was not updated, so the runs' records are kept: {problem}"
            )
            warning.is_advisory = True
            self.bus.emit(warning_event(warning))


def _has_private_params(playbook: Playbook) -> bool:
    """Return whether the params of ``exec --module`` or ``plugin run`` have private text."""
    if playbook.name.startswith("!"):  # a shell command, whose text is no diff
        return False
    for task in playbook.tasks:
        builtin = BUILTINS.get(task.module)
        if has_private_text(task.params, builtin.public_content if builtin else None):
            return True
    return has_private_text(playbook.plugins, None)
