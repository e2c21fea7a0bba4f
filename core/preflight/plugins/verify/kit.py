"""The context of a scenario: the plugin under test, its processes and earlier findings."""

from __future__ import annotations

import contextlib
import json
import os
import threading
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from copy import copy
from pathlib import Path
from typing import Generic, TypeVar

import msgspec

from preflight.events.masking.excerpts import excerpt
from preflight.events.masking.process_secrets import PROCESS_SECRETS
from preflight.parsing.nested import as_dict, as_list
from preflight.plugins.exec_errors import describe_start_error
from preflight.plugins.extensions import BATCH, PARAMS_SCHEMA, RECHECK, RUN_DATA
from preflight.plugins.launch import RunData
from preflight.plugins.protocol import HOST_VERSIONS, is_int, undeclared_schemas
from preflight.plugins.schema import InvalidSchemaError, Schema
from preflight.plugins.schema_marks import SchemaMarks
from preflight.plugins.verify.conversation import (
    ConformanceError,
    Conversation,
    Frame,
    Monitor,
    require_handshake,
)
from preflight.plugins.verify.driver import Driver
from preflight.plugins.verify.example_params import example_params
from preflight.plugins.verify.requirements import Need
from preflight.plugins.verify.script_log import ScriptLog
from preflight.plugins.verify.targets import NO_SERVICES, KitTarget, MemoryTarget, OperationError

S = TypeVar("S")
T = TypeVar("T")

_MAX_POINTS = 60  # later operations are not tested
_CONFIGURE_ID = 1000  # no scenario uses it


class LimiterClosedError(Exception):
    """The limiter was closed because verification is stopping."""


class ProcessLimiter:
    """A closable limit on the number of concurrent plugin processes."""

    def __init__(self) -> None:
        """Allow enough processes to keep the CPUs busy."""
        self.size = 2 * (os.cpu_count() or 1)  # each is idle about half the time
        self._free = threading.Semaphore(self.size)
        self._is_closed = False

    @contextmanager
    def slot(self) -> Generator[None]:
        """Hold a slot during the block. Raises :class:`LimiterClosedError`."""
        with self._free:
            if self._is_closed:
                raise LimiterClosedError
            yield

    def close(self) -> None:
        """Reject all further requests for a slot."""
        self._is_closed = True


class Once(Generic[T]):
    """A value that is computed once while other threads wait for it."""

    def __init__(self) -> None:
        self.result: T | None = None
        self._lock = threading.Lock()

    def get(self, work: Callable[[], T]) -> T:
        """Return the value, computing it on first use."""
        with self._lock:
            if self.result is None:
                self.result = work()
            return self.result


def _parallel_map(work: Callable[[S], T], items: Iterable[S], count: int) -> Generator[T]:
    """Like ``map``, on ``count`` threads. Closing the generator cancels unstarted items."""
    if count == 1:
        yield from map(work, items)
        return
    pool = ThreadPoolExecutor(count)
    try:
        yield from pool.map(work, items)
    finally:
        pool.shutdown(cancel_futures=True)


class NotApplicableError(Exception):
    """The requirement does not apply to this plugin, for the reason in the message."""


class ScriptError(NotApplicableError):
    """The user's ``--reset`` or ``--look`` script failed."""


class InconclusiveError(NotApplicableError):
    """The requirement seems to fail, but the simulated target may be the cause."""


class Subject(msgspec.Struct, frozen=True, kw_only=True):
    """The plugin under test. ``name`` comes from its file name and may be empty."""

    command: Sequence[str]
    name: str
    environment: Mapping[str, str]
    params: Mapping[str, object] | None = None
    config: Mapping[str, object] | None = None
    target: KitTarget = msgspec.field(default_factory=MemoryTarget)
    become_user: str = ""  # the account for which every call is made
    is_strict: bool = False  # whether a lost script fails its requirement


class InterruptPoint(msgspec.Struct, frozen=True):
    """Operation ``number``, counted from 1, of ``method`` in the baseline run."""

    method: str
    number: int

    def __str__(self) -> str:
        return f"{self.method}, operation {self.number}"


class Baseline(msgspec.Struct, frozen=True, kw_only=True):
    """The operation counts and final target state of an uninterrupted run."""

    check_ops: int
    apply_ops: int
    still_needs_change: bool
    state: dict[str, bytes] | None
    scripts: ScriptLog
    is_unobserved: bool = False  # whatever the plugin did, it did out of sight


class CancelOutcome(msgspec.Struct, frozen=True, kw_only=True):
    """The outcome of cancelling a call at one operation.

    ``returned_early`` means that the plugin responded before the operation finished, leaving
    nothing to cancel.
    """

    op: str
    monitor: Monitor
    returned_early: bool = False
    answered: bool = True
    abandoned: bool = True
    next_call_error: str = ""
    cleaned_up: list[int] = []  # the signatures of the operations after the cancel
    cleanup_error: str = ""
    lost_script: str = ""
    caveat: str = ""
    frames: list[str] = []


class Kit:
    """The context of one scenario, including what earlier scenarios learned."""

    def __init__(self, subject: Subject) -> None:
        self.subject = subject
        self.target = subject.target
        self.monitor = Monitor()
        self.versions: tuple[int, int] = HOST_VERSIONS  # what each conversation offers
        self.handshake: Frame = {}
        self.args = subject.params  # None if no params are available
        self.args_are_generated = False
        self.config = subject.config or {}
        self.config_is_generated = False
        self.baseline: Baseline | None = None
        self.conversations: list[Conversation] = []
        self.cancel_outcomes: dict[InterruptPoint, Once[CancelOutcome]] = {}
        self.note = ""  # for the report, if the scenario passes
        self.is_alone = True  # no other scenario runs
        self.limiter = ProcessLimiter()

    def fork(self) -> Kit:
        """Return a copy with its own target, monitor and conversations."""
        other = copy(self)
        other.target = self.target.fresh_copy()
        other.monitor = Monitor()
        other.conversations = []
        other.note = ""
        return other

    def interrupt_points(self) -> list[InterruptPoint]:
        """Return the baseline's operations. Raises :class:`NotApplicableError` if it has none."""
        baseline = self.baseline
        counts = [("check", baseline.check_ops), ("apply", baseline.apply_ops)] if baseline else []
        points = [InterruptPoint(method, n + 1) for method, count in counts for n in range(count)]
        if not points:
            raise NotApplicableError("check and apply use no handle operation with these params")
        return points[:_MAX_POINTS]

    def at_each_point(self, work: Callable[[Kit, InterruptPoint], T]) -> Iterator[T]:
        """Run ``work`` at every interrupt point and merge the findings in order.

        The points run concurrently unless this scenario runs alone.
        """

        def run_at(point: InterruptPoint) -> tuple[Kit, T | Exception]:
            kit = self.fork()
            try:
                return kit, work(kit, point)
            except (ConformanceError, NotApplicableError) as exc:
                return kit, exc

        threads = 1 if self.is_alone else self.limiter.size
        with contextlib.closing(_parallel_map(run_at, self.interrupt_points(), threads)) as results:
            for kit, result in results:
                self.monitor.merge(kit.monitor)
                self.target, self.conversations = kit.target, kit.conversations
                if isinstance(result, Exception):
                    raise result
                yield result

    @property
    def params(self) -> dict[str, object]:
        """The params of ``check`` and ``apply`` requests."""
        return {"args": self.call_args(self.args or {})}

    def call_args(self, args: Mapping[str, object]) -> dict[str, object]:
        """Merge args over the config if the plugin lacks ``configure``, as the host does."""
        return {**args} if self.offers(RUN_DATA) else {**self.config, **args}

    @property
    def limit(self) -> int:
        """The plugin's stated message limit, or 0."""
        stated = self.handshake.get("max_message_bytes")
        return stated if is_int(stated) else 0

    def generate_args(self) -> None:
        """Convert given params and config as a run does. Generate others for a fake target."""
        self._hide_secret_params()
        schema = self.schemas().get("params_schema")
        self.args = self.args and _converted(self.args, schema)
        if self.args is None and schema is not None and not self.target.is_real:
            self.args = example_params(schema)
            self.args_are_generated = self.args is not None
        schema = self.schemas().get("config_schema")
        self.config = _converted(self.config, schema)
        if self.subject.config is None and schema is not None and not self.target.is_real:
            self.config = example_params(schema) or {}
            self.config_is_generated = bool(self.config)

    def _hide_secret_params(self) -> None:
        """Keep the given values that a schema marks as secret out of the report."""
        given = {"params_schema": self.call_args(self.args or {}), "config_schema": self.config}
        for name, schema in (self.schemas() | undeclared_schemas(self.handshake)).items():
            # Params that include the config have keys that their schema need not know.
            is_merged = name == "params_schema" and given[name] != (self.args or {})
            for secret in SchemaMarks(schema).secrets(given[name], with_unknown=not is_merged):
                PROCESS_SECRETS.hide(secret)

    def offers(self, capability: str) -> bool:
        return capability in as_list(self.handshake.get("capabilities"))

    def state(self) -> dict[str, bytes] | None:
        """Return a snapshot of the target, or None if it cannot be observed."""
        try:
            return self.target.state()
        except OperationError as exc:
            raise ScriptError(str(exc)) from exc

    @contextlib.contextmanager
    def start(self, *, limit: int = 0, reset: bool = True) -> Generator[Conversation]:
        """Reset the target and start a process, without a handshake."""
        if reset:
            try:
                self.target.reset()
            except OperationError as exc:
                raise ScriptError(str(exc)) from exc
        with self.limiter.slot():
            try:
                driver = Driver(self.subject.command, self.subject.environment)
            except OSError as exc:
                raise ConformanceError(
                    describe_start_error(exc, Path(self.subject.command[0]))
                ) from exc
            with driver:
                conversation = Conversation(
                    driver,
                    self.target,
                    self.monitor,
                    limit,
                    become_user=self.subject.become_user,
                    versions=self.versions,
                )
                self.conversations.append(conversation)
                try:
                    yield conversation
                finally:
                    self.target.forwards.end()
                    self.monitor.unanswered_scripts |= self.target.scripts.unanswered

    @contextlib.contextmanager
    def ready(
        self, *, reset: bool = True, limit: int = 0, run: RunData | None = None, **overrides: object
    ) -> Generator[Conversation]:
        """Start a process and complete the handshake. Raises :class:`ConformanceError`."""
        is_configured = bool(self.config or run) and self.offers(RUN_DATA)
        if is_configured:
            overrides["capabilities"] = [*as_list(overrides.get("capabilities")), RUN_DATA]
        with self.start(reset=reset, limit=limit) as conversation:
            require_handshake(conversation.initialize(**overrides))
            if is_configured:
                run = run or RunData(id="verify")
                params = {"run": msgspec.to_builtins(run), "config": self.config}
                if error := conversation.call("configure", params, id=_CONFIGURE_ID).error:
                    raise ConformanceError(f"it rejected its config: {error}")
            yield conversation

    @property
    def caveat(self) -> str:
        """A note that the in-memory target may have caused a failure, or an empty string."""
        script = " ".join(self.target.unsimulated.split())
        if not script:
            return ""
        if script == NO_SERVICES:
            return f"; but {NO_SERVICES}"
        return (
            f"; but the in-memory target can't run {excerpt(script)!r} and returned exit code 0: "
            "define its result with --answers, or use --local"
        )

    @property
    def generated_note(self) -> str:
        """A description of the generated params and config, or an empty string."""
        return " and ".join(
            f"{name} generated from its schema, {json.dumps(value, ensure_ascii=False)}"
            for name, value in self.generated.items()
        )

    @property
    def generated(self) -> dict[str, object]:
        """The generated values, by the name of the flag that would replace them."""
        params = {"params": self.args} if self.args_are_generated else {}
        return {**params, **({"config": self.config} if self.config_is_generated else {})}

    def require_alive(self, conversation: Conversation, situation: str) -> None:
        """Raise :class:`ConformanceError` unless the session still responds to a check."""
        try:
            conversation.call("check", self.params)
        except ConformanceError as exc:
            raise ConformanceError(f"{situation}, the next check was not answered: {exc}") from exc

    def missing(self, need: Need) -> bool:
        """Return whether a requirement's precondition is unmet."""
        match need:
            case "stated":
                return self.limit <= 0
            case "params":
                return self.args is None
            case "batch":
                return not self.offers(BATCH)
            case "recheck":
                return not (self.offers(BATCH) and self.offers(RECHECK))
            case "schema":
                return not self.schemas()

    def schemas(self) -> dict[str, Frame]:
        """Return the plugin's schemas, if it offers the extension."""
        names = ("params_schema", "config_schema") if self.offers(PARAMS_SCHEMA) else ()
        return {name: as_dict(self.handshake[name]) for name in names if name in self.handshake}


Scenario = Callable[[Kit], None]


def _converted(values: Mapping[str, object], schema: Frame | None) -> Mapping[str, object]:
    try:
        return Schema(schema).fit(values) if schema and values else values
    except InvalidSchemaError:  # a scenario reports it
        return values
