"""The module interface: ``check`` is read-only, and ``apply`` is safe to repeat."""

from __future__ import annotations

import asyncio
from collections.abc import (
    Awaitable,
    Callable,
    Collection,
    Generator,
    Iterable,
    Mapping,
    Sequence,
)
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import NamedTuple, Protocol, TypeVar, cast, runtime_checkable

import msgspec

from preflight.advice import for_inputs
from preflight.control import Scope, bind_kill_event
from preflight.errors import CommandLostError, ModuleError, PreflightError, Reason, TargetError
from preflight.events import (
    NO_FACTS,
    Change,
    Event,
    MessageFacts,
    Stream,
    TargetOpCancelled,
    TransferProgress,
)
from preflight.events.warning_gate import WarningGate, warning_event
from preflight.interfaces.effects import CHANGES_ANYTHING, Effects, Touch
from preflight.interfaces.neighbours import Neighbours
from preflight.interfaces.resources import Resource
from preflight.interfaces.target import (
    DEFAULT_KEEP_BYTES,
    NO_SHELL,
    Answer,
    Become,
    Call,
    ChainingTarget,
    ExecResult,
    FolderTarget,
    KillReport,
    NextChecks,
    Query,
    Script,
    ScriptTarget,
    Sink,
    Source,
    Target,
)
from preflight.interfaces.transfers import LockoutError, Meter, Transfers
from preflight.project.playbook.model import resolve_source
from preflight.records.gallery import Gallery
from preflight.warnings import NamedWarning, Warn

Args = Mapping[str, object]
Emit = Callable[[Event], None]
Output = Callable[[Stream, str], None]
JoinBatch = Callable[[Query], Awaitable[Answer | None]]
OnPluginResult = Callable[[int, str, dict[str, object]], None]


class ResultCoverage(Protocol):
    """Collects, for a plugin's task, the files that its calls read and whether they saw all."""

    def add(self, files_read: Mapping[str, float], *, stopped_early: bool) -> None:
        """Record one result. ``files_read`` has the Unix time at which each path was read."""
        ...

    def paths(self) -> Mapping[str, Path]:
        """Return the files that are not among the task's sources, by names for any checkout."""
        ...


class FileContent(NamedTuple):
    """The content of a small file, or ``None`` if it is missing."""

    data: bytes | None
    is_private: bool = False


class FileForecast(NamedTuple):
    """What a task does to the one file ``resource``, for the diffs of the tasks after it.

    ``leaves`` is the content after the task. An edit also has the content that it ``found``, and
    can repeat its check on other content with ``check_on``, which raises like a check.
    """

    resource: Resource
    leaves: FileContent
    found: FileContent | None = None
    check_on: Callable[[FileContent], CheckResult] | None = None


class SshdLine(NamedTuple):
    """A line that a task sets in the file ``path``, and that sshd must then use for all logins."""

    path: str
    text: str
    keyword: str
    adds_up: bool  # with the other lines that have this keyword
    is_advisory: bool = False  # it comes with a whole file, which may only repeat a default


class CheckResult(msgspec.Struct, frozen=True, kw_only=True):
    """Whether apply is needed, and the ``changes`` that it would make.

    The runner locks ``resources`` during apply, and keeps loop items in order if theirs overlap.
    It passes ``state`` back as :attr:`TaskContext.checked_state` if that is ``reusable`` or was
    read under the lock. Events carry ``redacted`` instead of ``changes`` if it is set.
    They carry ``with_lines`` instead of either, which adds text that no review binds.
    ``needs_restart`` says whether the machine must restart, and is ``None`` if that is not known.
    ``cannot_tell`` skips the task, because the system has no means to answer. A probe that exists
    and fails raises instead. ``cannot_predict`` means that the task needs its apply, because only
    that can tell whether there is more to do than ``changes``. ``is_skipped`` means that the task
    does not apply to this target, which is then as up to date as with a false condition.

    ``implied`` lists what the changes bring with them and what earlier tasks can alter, such as the
    dependencies of a package. It is shown, but a review does not bind it, so it has no removals.

    If ``essential`` is set, a review binds it instead of ``changes`` and ``message``. It leaves out
    what the other changes need and an earlier task may provide, such as the folder of a new file,
    and what makes no difference to the result, such as whether a service runs before its restart.
    ``as_reviewed`` has the changes and the message in the words that stored reviews have hashed, if
    the module has reworded them since.

    Three fields tell a review what is lost beyond what ``changes`` identifies. ``removes`` has the
    paths that go with all their content. ``stamps`` has the size and time of other files that are
    replaced or deleted, by path. ``collateral`` names what is removed although the task does not
    ask for it, such as a conflicting package.

    ``footprint`` covers all that the apply changes and all that can outdate the check, under any
    name that links may give it. A prefetched check outlasts the changes that do not overlap it.
    One that ``survives_changes`` also outlasts commands, because its apply first tests all that the
    check has relied on, and raises ``OutdatedCheckError`` if it finds a difference.
    """

    needs_change: bool
    message: str = ""
    message_facts: MessageFacts = NO_FACTS
    changes: list[Change] = []
    resources: Sequence[Resource] = ()
    state: object = None
    reusable: bool = False
    footprint: Touch = CHANGES_ANYTHING
    survives_changes: bool = False
    redacted: list[Change] | None = None
    with_lines: list[Change] | None = None
    implied: list[Change] = []
    essential: list[Change] | None = None
    as_reviewed: tuple[list[Change], str] | None = None
    removes: Sequence[str] = ()
    stamps: Mapping[str, str] = {}
    collateral: Sequence[str] = ()
    forecast: FileForecast | None = None
    needs_restart: bool | None = None
    cannot_tell: bool = False
    cannot_predict: bool = False
    is_skipped: bool = False
    sshd_lines: Sequence[SshdLine] = ()
    to_send_bytes: int = 0  # the most file content that the apply uploads; no review binds it
    to_update_bytes: int = 0  # the share of that which old versions may reduce by an unknown amount
    to_save_bytes: int = 0  # the share that reuse and compression are expected to save


class VerificationError(ModuleError):
    """A change reported success, but the target still differs by ``changes``."""

    def __init__(self, message: str, changes: list[Change]) -> None:
        super().__init__(message)
        self.changes = changes


class ApplyResult(msgspec.Struct, frozen=True, kw_only=True):
    """A description of the change that was made. ``changed`` is false if there was none."""

    message: str = ""
    message_facts: MessageFacts = NO_FACTS
    changed: bool = True
    is_skipped: bool = False  # see CheckResult
    needs_restart: bool | None = None  # see CheckResult
    check: CheckResult | None = None  # replaces the task's diff, if the change found more to do


RunBuiltin = Callable[[str, Args, "TaskContext", bool], Awaitable[CheckResult]]
"""Checks a built-in module, applies it too if the flag is set, and returns the check."""


async def _no_builtins(name: str, _args: Args, _ctx: TaskContext, _apply: bool) -> CheckResult:
    raise PreflightError(Reason.UNKNOWN_MODULE, f"{name} is not available here")


class ReviewGate:
    """The review, as a module meets it. Each method raises if the task must not go on.

    This base class allows everything.
    """

    is_enforced = False
    """Whether this is a reviewed apply, in which a change must be authorized."""

    async def authorize_change(self, check: CheckResult, ctx: TaskContext) -> None:
        """Allow the changes that the latest inspection of an item has found."""

    def verify_source(self, name: str, path: Path) -> None:
        """Allow a source that the task's params name."""

    async def bind_source(self, index: int, dest: str, source: Path) -> None:
        """Add a source that a plugin has chosen for ``dest`` to the review, or allow it."""


async def _do_nothing(*_: object) -> None:
    pass


class PackageTask(NamedTuple):
    """What the check of a ``system_package`` task has found, for the tasks after it."""

    wants: Mapping[str, bool]  # whether each of its packages is to be installed
    is_builtin: bool  # it belongs to a built-in action
    is_pending: bool  # it would install or upgrade a package, but this is a dry run


_T = TypeVar("_T")


class Ask(Protocol):
    """Returns a target's answer to a task's request: an earlier one, or else that of ``send``."""

    def __call__(
        self, task: str, become: Become | None, text: str, send: Callable[[], Awaitable[_T]]
    ) -> Awaitable[_T]: ...


class RunEnvironment(msgspec.Struct, frozen=True, kw_only=True, eq=False):
    """A run's settings for its modules, and what a target's run offers to all of its tasks.

    The engine makes it, and the runner hands it down whole. Whoever knows a value sets it with
    ``structs.replace``.
    """

    machine: str = ""  # equal for all targets on one machine
    is_first_check: bool = False  # a rollout's dry run, which is all that an unchanged target gets
    ask: Ask | None = None  # lets a rollout's turn reuse the answers of its first check
    has_secrets: bool = False
    # For guards and fingerprints: the run's mask without plugins' masked params, if that differs.
    mask_secrets: Callable[[str], str] | None = None
    planned_effects: Callable[[], Sequence[Effects]] = tuple  # of all tasks; it renders them
    neighbours: Neighbours = msgspec.field(default_factory=Neighbours)
    # By target, and then by task and item, in the order of their first checks.
    package_tasks: dict[str, dict[tuple[str, int], PackageTask]] = {}
    warning_gate: WarningGate = msgspec.field(default_factory=WarningGate)
    gallery: Gallery | None = None  # keeps the latest picture of each screen
    on_picture: Callable[[bytes], None] | None = None  # set if a thumbnail PNG is wanted
    may_wake_screen: bool = True  # false in watch, and in a refresh that nobody asked for
    in_pass: bool = False  # of watch
    stdin: bytes = b""  # for the one command of `exec --stdin`
    call_builtin: RunBuiltin = _no_builtins  # for plugins


class PipelineHooks(msgspec.Struct, frozen=True, kw_only=True, eq=False):
    """The calls from a module back into the pipeline of its task."""

    on_source: Callable[[str, Path], None] = lambda _name, _path: None  # called before it is read
    before_change: Callable[[], Awaitable[None]] = _do_nothing  # see Builtin.stages
    after_upload: Callable[[], Awaitable[None]] = _do_nothing  # the same, but maybe hours later
    before_write: Callable[[str], Awaitable[None]] = _do_nothing  # gets a path that no check named
    on_changed: Callable[[], None] = lambda: None  # call if the task may still fail after a change
    on_still_pending: Callable[[], None] = lambda: None  # the next check will find work again
    seconds_left: Callable[[], float] = lambda: float("inf")  # until the task's timeout
    item_output: Callable[[int], Output] | None = None
    has_own_timeout: bool = False  # from the playbook, unlike the default of a health check
    is_health_check: bool = False


class SharedTrip(NamedTuple):
    """The round trip that the checks of a batch share."""

    join: JoinBatch
    hashes: list[str]  # collects the small files that those checks will hash


class TaskContext(msgspec.Struct, frozen=True, kw_only=True, eq=False):
    """A module's access to the target and the run. Derive a variant with ``structs.replace``."""

    # From the run
    target: Target
    emit: Emit
    dry_run: bool = False
    apply_follows: bool = False  # on a check that asks for it, and no review or rollout reads that
    unapplied: Collection[Touch] = ()  # what earlier tasks of a dry run would change
    mask: Callable[[str], str] = str
    transfers: Transfers = msgspec.field(default_factory=Transfers)
    run: RunEnvironment = msgspec.field(default_factory=RunEnvironment)
    # From the task
    task: str
    scope: Scope
    output: Output
    review: ReviewGate
    folder: Path  # contains the file that defines the task
    source_folders: Sequence[Path] = ()  # searched for source files, if not only ``folder``
    become: Become | None = None
    used_secrets: Collection[str] = ()  # names of the secrets in the task's params and templates
    find_secret: Callable[[str], str | bytes | None] = lambda _: None  # their values
    ignored_warnings: Collection[str] = ()  # by the task, or by an action that contains it
    builtin_inputs: Collection[str] | None = None  # see TaskSpec
    # Gets a param's name and value, and says whether the task last ran with another value.
    is_param_edited: Callable[[str, object], bool] = lambda _name, _value: False
    pipeline: PipelineHooks = PipelineHooks()
    # From the loop, for each item
    item_index: int = 0
    render: Callable[[str], str] | None = None  # renders a template with the item's variables
    after_failure: bool = False  # an earlier attempt may have left partial results
    trusts_guard_path: bool = False  # even if the target has marked it as unfinished
    checked_state: object = None  # see CheckResult.state
    may_check_again: bool = False  # the apply may raise OutdatedCheckError about that state
    loop_notes: dict[str, object] = {}  # shared by all items
    # From the batching of checks
    batch: SharedTrip | None = None
    next_checks: NextChecks | None = None  # they may travel with the change
    may_send: bool = True  # false for a check that is only asked what it would send
    # From the caller of the module, which may intercept what it reports
    is_for_plugin: bool = False  # a built-in module does a part of a plugin's work
    on_result: OnPluginResult = lambda _index, _message, _data: None
    coverage: ResultCoverage | None = None
    on_command: Callable[[ExecResult], None] = lambda _: None  # receives the user's command result
    accepts_result: Callable[[ExecResult], bool] | None = None  # if not just exit code 0
    on_lost_command: Callable[[str], None] = lambda _: None  # receives its operation id
    on_sent: Callable[[int], None] = lambda _: None  # receives the bytes of each upload
    on_unconfirmed: Callable[[KillReport], None] | None = None  # if set, replaces their reporting
    on_warning: Callable[[NamedWarning], None] | None = None  # likewise

    def __repr__(self) -> str:
        """Leave out the fields, which include a password."""
        return f"<TaskContext {self.target.name}/{self.task}>"

    @property
    def is_remote(self) -> bool:
        """Whether uploads cross a network."""
        return not getattr(self.target, "is_local", False)

    def for_item(self, index: int) -> TaskContext:
        """Return a context that attributes output to one loop item."""
        item_output = self.pipeline.item_output
        output = item_output(index) if item_output else self.output
        return msgspec.structs.replace(self, item_index=index, output=output)

    def asking_anew(self) -> TaskContext:
        """Return a context whose requests never get an answer from a rollout's first check."""
        if self.run.ask is None:
            return self
        return msgspec.structs.replace(self, run=msgspec.structs.replace(self.run, ask=None))

    def warn(self, warning: NamedWarning, *, stops: bool = True) -> None:
        """Report something that the operator should fix or know, unless they ignore it.

        Targets share a warning if its text is equal, so leave out PIDs and temporary names. This
        never raises. Warn in the check if you can: an ``error`` then prevents the change. A
        task that leaves out the change by itself can go on: see :meth:`WarningGate.decide`.
        """
        if (text := for_inputs(warning.text, self.builtin_inputs)) != warning.text:
            warning = warning.with_text(text)
        event = warning_event(warning, self.target.name, self.task)
        if self._ignores(event.code):
            return
        if self.on_warning is not None:
            self.on_warning(warning)
            return
        decided = self.run.warning_gate.decide(event, self.item_index, stops=stops)
        if decided is not None:
            self.emit(decided)
            if decided is event:
                self.report_progress(event.summary)

    def mention(self, remark: NamedWarning, *, stops: bool = True) -> None:
        """Report correct work in a plain line, unless the user ignores or forbids it by name."""
        if self.run.warning_gate.policy.is_error(remark.name):
            self.warn(remark, stops=stops)
        elif not self._ignores(remark.name):
            event = warning_event(remark, self.target.name, self.task)
            self.emit(msgspec.structs.replace(event, level="info"))

    def raise_if_refused(self) -> None:
        """Raise if a warning of this item is an error. An apply calls this before its change."""
        gate = self.run.warning_gate
        if error := gate.pending_error(self.target.name, self.task, self.item_index):
            raise error

    def _ignores(self, name: str) -> bool:
        return name in self.ignored_warnings or self.run.warning_gate.policy.is_ignored(name)

    def report_progress(self, message: str) -> None:
        """Add a line about progress, such as a wait, to the task's error output."""
        self.output("err", message)

    def holds_secret(self, text: str) -> bool:
        """Return whether ``text`` has a secret. The plain value of a masked param is none."""
        return (self.run.mask_secrets or self.mask)(text) != text

    def hide_replaced_secrets(self, changes: list[Change]) -> list[Change]:
        """Hide each value that a secret replaces: it may be the secret before a rotation."""
        return [
            change.with_old_value_hidden()
            if change.before and change.after and self.mask(change.after) != change.after
            else change
            for change in changes
        ]

    def visible_changes(self, check: CheckResult) -> list[Change]:
        """Return the changes of a check in the form that events may carry."""
        changes = check.with_lines or check.redacted or self.hide_replaced_secrets(check.changes)
        return [*changes, *check.implied]

    def source_path(self, name: str) -> Path:
        """Resolve a param that names a file on the controller."""
        path = resolve_source(name, self.source_folders or [self.folder])
        self.pipeline.on_source(name, path)
        self.review.verify_source(name, path)
        return path

    async def exec(
        self,
        script: str,
        *,
        stdin: bytes = b"",
        env: Mapping[str, str] | None = None,
        stream: bool = False,
        short: bool = False,
        is_change: bool = False,
        keep_bytes: int = DEFAULT_KEEP_BYTES,
    ) -> ExecResult:
        """Run a script on the target; with ``stream``, its lines become task output.

        See :meth:`preflight.interfaces.target.Target.exec` for ``short``. The next checks travel
        with a script that ``is_change``. One that is streamed counts as a change.
        """
        if self.run.ask and not (stdin or env or stream or is_change):
            send = partial(self.asking_anew().exec, script, short=short, keep_bytes=keep_bytes)
            return await self.run.ask(self.task, self.become, script, send)
        if self.batch is not None and short and not (stdin or env or stream):
            answer = await self.batch.join(script)
            if isinstance(answer, ExecResult):
                return answer

        def on_kill(report: KillReport) -> None:
            self.report_kill(report)
            if report.operation_id and not report.is_confirmed and not short:
                self.on_lost_command(report.operation_id)

        next_checks = await self._begin_request(is_change=is_change or stream)
        try:
            with bind_kill_event(self.scope.kill):
                return await self.target.exec(
                    script,
                    stdin=stdin,
                    env=env,
                    on_line=self.output if stream else None,
                    on_kill=on_kill,
                    keep_bytes=keep_bytes,
                    become=self.become,
                    short=short,
                    next_checks=next_checks,
                )
        except CommandLostError as exc:
            if not short:
                self.on_lost_command(exc.operation_id)
            raise

    async def answer_from_batch(self, script: str) -> Answer | None:
        """Return the answer to a script if it needs no request of its own."""

        async def join() -> Answer | None:
            return await self.batch.join(script) if self.batch else None

        return await (
            self.run.ask(self.task, self.become, script, join) if self.run.ask else join()
        )

    async def call(
        self, script: Script, params: Mapping[str, object], *, stream: bool = False
    ) -> dict[str, object]:
        """Call a bundled PowerShell script on a Windows target and return its result.

        With ``stream``, its lines become task output. See :class:`ScriptTarget`.
        """
        if not isinstance(self.target, ScriptTarget):
            message = f"{self.target.name} is not a Windows target, so it cannot run this module"
            raise TargetError(message, Reason.UNSUPPORTED_ON_RUNTIME)
        if self.batch is not None and not stream:
            answer = await self.batch.join(Call(script, params))
            if isinstance(answer, dict):
                return answer
        next_checks = await self._begin_request(is_change=stream)
        with bind_kill_event(self.scope.kill):
            return await self.target.call(
                script,
                params,
                on_line=self.output if stream else None,
                on_kill=self.report_kill,
                become=self.become,
                next_checks=next_checks,
            )

    async def _begin_request(self, *, is_change: bool) -> NextChecks | None:
        """Return the checks that may travel with a request. It outdates their earlier answer."""
        if not self.may_send:
            raise TargetError("this request has to wait for its turn")
        if self.next_checks is None:
            return None
        self.next_checks.discard_answer()
        if not is_change:
            return None
        await self.next_checks.prepare()
        return self.next_checks

    @contextmanager
    def guarding_owner(self) -> Generator[bool]:
        """Yield whether a write must stop before it locks out a file's owner, and report if so."""
        name = Warn.OWNER_NOT_KEPT
        try:
            yield self.run.warning_gate.policy.is_error(name) and not self._ignores(name)
        except LockoutError as exc:
            self.warn(exc.warning)
            self.raise_if_refused()
            raise

    @contextmanager
    def transfer(self, path: str) -> Generator[Meter]:
        """Limit the bandwidth of the uploads in the block, and report their progress."""
        if self.next_checks is not None:
            self.next_checks.discard_answer()  # the upload outdates it
        meter = Meter(self.transfers, self.report_kill)

        def report(rate: float) -> None:
            remaining = meter.total_bytes - meter.done_bytes
            self.emit(
                TransferProgress(
                    target=self.target.name,
                    task=self.task,
                    path=path,
                    done_bytes=meter.done_bytes,
                    total_bytes=meter.total_bytes,
                    bytes_per_s=round(rate),
                    remaining_s=round(remaining / rate) if rate else None,
                    preparing=meter.is_preparing,
                )
            )

        try:
            with (
                self.guarding_owner() as meter.guards_owner,
                bind_kill_event(self.scope.kill),
                meter.running(report),
            ):
                yield meter
        finally:
            if self.is_remote:
                self.on_sent(meter.uploaded_bytes)
        for warning in meter.warnings:
            self.warn(warning)

    async def put_file(
        self, path: str, data: bytes | Source, *, mode: int | None = None, precondition: str = ""
    ) -> None:
        """Write a file on the target with the task's privileges. See ``Meter.precondition``."""
        with self.transfer(path) as meter:
            meter.precondition = precondition
            await self.target.put_file(path, data, mode=mode, become=self.become)

    async def put_file_then(
        self, path: str, data: Source, query: Query, *, mode: int | None, precondition: str = ""
    ) -> Answer | None:
        """Write a file, and return the answer to ``query`` if it could run in that round trip."""
        if not (query and hasattr(self.target, "put_file_then")):  # isinstance is slow
            return await self.put_file(path, data, mode=mode, precondition=precondition)
        target = cast("ChainingTarget", self.target)
        next_checks = await self._begin_request(is_change=True)
        with self.transfer(path) as meter:
            meter.precondition = precondition
            return await target.put_file_then(
                path, data, query, mode=mode, become=self.become, next_checks=next_checks
            )

    async def put_folder(self, path: str, source: str, names: Sequence[str]) -> None:
        """Write a new folder on the target; see :class:`FolderTarget`."""
        if not isinstance(self.target, FolderTarget) or not self.target.supports_folders:
            raise TargetError(f"{self.target.name} does not support folder uploads")
        with self.transfer(path):
            await self.target.put_folder(path, source, names)

    async def get_file(
        self, path: str, *, into: Sink | None = None, limit_bytes: int | None = None
    ) -> bytes:
        """Read a file from the target with the task's privileges."""
        if self.run.ask and into is None and limit_bytes is None:
            send = partial(self.asking_anew().get_file, path)
            return await self.run.ask(self.task, self.become, f"\0{path}", send)  # unlike a script
        with bind_kill_event(self.scope.kill):
            return await self.target.get_file(
                path, into=into, limit_bytes=limit_bytes, become=self.become
            )

    def report_kill(self, report: KillReport) -> None:
        """Report a killed process, and mark the cancel as unconfirmed if it may have survived."""
        if not report.is_confirmed:
            if self.on_unconfirmed is not None:
                self.on_unconfirmed(report)
                return
            self.scope.is_confirmed = False
        self.emit(
            TargetOpCancelled(
                target=self.target.name,
                task=self.task,
                op=report.op,
                pid=report.pid,
                how=report.how,
                elapsed_ms=report.elapsed_ms,
                survivors=report.survivors,
            )
        )


class Requirements(msgspec.Struct, frozen=True, kw_only=True):
    """The conditions under which a module can run on a target.

    ``root`` requires administrative privileges. ``remote`` forbids running on the controller.
    ``batchable`` means that the check is one short script whose result stays valid until the target
    is changed, so the runner may prefetch it; a function decides by a task's params.
    ``replayable`` means that a check which is not batchable neither waits nor runs a user's
    command, so a rollout may reuse the target's answers to it.
    ``needs_elevation`` takes the module's name and a task's params, and returns whether a local
    Windows run must be elevated.
    """

    runtimes: frozenset[str] = frozenset({"posix-shell"})
    root: bool = False
    remote: bool = False
    batchable: bool | Callable[[Args], bool] = False
    replayable: bool = False
    needs_elevation: Callable[[str, Args], bool] | None = None
    elevates: Callable[[], bool] = lambda: False  # whether a plugin supports become

    def incompatibility(self, module: str, runtime: str, transport: object) -> str:
        """Return why ``module`` cannot run there, or "". ``runtime`` is empty if unknown."""
        if runtime == NO_SHELL and runtime not in self.runtimes:
            return f"{module} needs a shell, which a device (transport: none) does not have"
        if runtime and runtime not in self.runtimes:
            supported = ", ".join(sorted(self.runtimes))
            return f"{module} does not work on {runtime}, only on {supported}"
        if self.remote and transport == "local":
            return f"{module} would stop preflight itself: run it from another machine"
        return ""


class Module(Protocol):
    """The implementation of a kind of task, either built in or provided by a plugin.

    Both methods raise :class:`preflight.errors.PreflightError` on failure, with
    ``Reason.INVALID_PARAMS`` for invalid ``args``.
    """

    async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
        """Determine whether the target is in the desired state, without changing it."""
        ...

    async def apply(self, args: Args, ctx: TaskContext) -> ApplyResult:
        """Bring the target into the desired state; safe to repeat."""
        ...


class Item(msgspec.Struct, frozen=True):
    """One ``for_each`` item: its zero-based index and its rendered args."""

    index: int
    args: dict[str, object]
    after_failure: bool = False  # see TaskContext; set only for an ItemsModule


class ItemResult(msgspec.Struct, frozen=True, kw_only=True):
    """The outcome of checking or applying one item; ``needs_change`` is set by checks only."""

    index: int
    needs_change: bool = False
    message: str = ""
    message_facts: MessageFacts = NO_FACTS
    failure: PreflightError | None = None
    changes: list[Change] = []
    check: CheckResult | None = None  # in a batch, set only for the items that have changes
    changed: bool = True  # see ApplyResult
    needs_restart: bool | None = None  # see CheckResult
    cannot_predict: bool = False  # see CheckResult
    is_skipped: bool = False  # likewise
    provisional: bool = False  # an earlier item may invalidate this check

    @property
    def cannot_tell(self) -> bool:
        return self.check is not None and self.check.cannot_tell

    @classmethod
    def of_check(cls, index: int, outcome: CheckResult | PreflightError) -> ItemResult:
        if isinstance(outcome, PreflightError):
            return cls(index=index, failure=outcome)
        return cls(
            index=index,
            needs_change=outcome.needs_change,
            message=outcome.message,
            message_facts=outcome.message_facts,
            changes=outcome.changes,
            check=outcome,
            needs_restart=outcome.needs_restart,
            cannot_predict=outcome.cannot_predict,
            is_skipped=outcome.is_skipped,
        )

    @classmethod
    def of_apply(cls, index: int, applied: ApplyResult) -> ItemResult:
        return cls(
            index=index,
            message=applied.message,
            message_facts=applied.message_facts,
            check=applied.check,
            changed=applied.changed,
            is_skipped=applied.is_skipped,
            needs_restart=applied.needs_restart,
        )

    @property
    def resources(self) -> Sequence[Resource]:
        """The resources that the check has named, even if it failed."""
        source = self.check or self.failure
        return source.resources if source else ()


OnItemResult = Callable[[ItemResult], None]
ItemWindows = Callable[[Iterable[int]], Iterable[Sequence[Item]]]
"""Renders the items with some indexes, in groups of bounded size."""


async def check_item(item: Item, module: Module, ctx: TaskContext) -> ItemResult:
    """Check one item with its own ``ctx``."""
    try:
        return ItemResult.of_check(item.index, await module.check(item.args, ctx))
    except PreflightError as exc:
        return ItemResult(index=item.index, failure=exc)


async def apply_item(
    item: Item, module: Module, ctx: TaskContext, report: OnItemResult, *, in_loop: bool = True
) -> None:
    """Apply one item with its own ``ctx``, and report the result.

    An apply may finish although it is cancelled, and then leaves its result in the cancel scope.
    ``in_loop``, that is the result of this item only, so it is taken out and reported here.
    """
    try:
        applied = await module.apply(item.args, ctx)
    except PreflightError as exc:
        report(ItemResult(index=item.index, failure=exc))
    except asyncio.CancelledError:
        if in_loop and isinstance(late := ctx.scope.result, ApplyResult):
            ctx.scope.result = None
            ctx.scope.outcome = "answered"  # the remaining items are still cancelled
            report(ItemResult.of_apply(item.index, late))
        raise
    else:
        report(ItemResult.of_apply(item.index, applied))


class LoopOptions(msgspec.Struct, frozen=True, kw_only=True):
    """How an :class:`ItemsModule` runs a loop."""

    shared: frozenset[str]  # the args that are equal for all items
    concurrency: int
    retry_delays: Sequence[float]  # the seconds before each retry of an item
    on_outdated: Callable[[int], None]  # receives the items whose last answer no longer counts
    started: set[int]  # receives the items whose apply may have begun


@runtime_checkable
class ItemsModule(Protocol):
    """A module that takes a loop's items together, retries them, and reports each once."""

    async def check_items(
        self, items: Sequence[Item], ctx: TaskContext, report: OnItemResult, options: LoopOptions
    ) -> None: ...

    async def apply_items(
        self,
        items: Sequence[Item],
        due: Collection[int],
        ctx: TaskContext,
        report: OnItemResult,
        options: LoopOptions,
    ) -> None:
        """End as if the items had run in order. Those in ``due`` need a change right now."""
        ...

    async def verify_items(
        self, windows_of: ItemWindows, ctx: TaskContext, options: LoopOptions
    ) -> None:
        """Raise if the items that were applied have had no effect at all."""
        ...


@runtime_checkable
class SchemaModule(Protocol):
    """A module whose schema may mark params as secret or as deprecated."""

    async def read_params(self, items: Iterable[Args], ctx: TaskContext) -> bool:
        """Mask and warn, before a task's params are recorded. Return whether they may be."""
        ...
