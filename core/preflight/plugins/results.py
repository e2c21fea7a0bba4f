"""Take the data, warnings and progress that a plugin reports, within limits."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection
from contextlib import suppress
from typing import Annotated, cast

import msgspec
from msgspec.structs import replace

from preflight.errors import ModuleError, PluginError, Reason
from preflight.events import TaskProgress
from preflight.events.masking import truncate
from preflight.interfaces.module import TaskContext
from preflight.plugins.extensions import OUTCOMES, RESULTS
from preflight.plugins.protocol import Response, TaskProgressParams
from preflight.warnings import Warn

MAX_DATA_BYTES = 1024 * 1024
OUTCOME_MEMBERS = ("changed", "cannot_predict", "skipped", "stopped_early", "files_read")
_MAX_DEPTH = 32
_MAX_WARNINGS = 20
_MAX_WARNING_CHARS = 1000
_MAX_UNIT_CHARS = 40
_PROGRESS_S = 1.0


class Details(msgspec.Struct, frozen=True):
    """The members that the results extension adds to a result."""

    data: dict[str, object] = {}
    warnings: list[str] = []
    needs_restart: bool | None = None


class Outcome(msgspec.Struct, frozen=True):
    """What a result says about the target. None means that the plugin has not said it."""

    needs_restart: bool | None = None
    changed: bool | None = None
    cannot_predict: bool | None = None
    skipped: bool | None = None
    stopped_early: bool | None = None
    files_read: dict[Annotated[str, msgspec.Meta(pattern=r"^[^\x00]+$")], float] | None = None


def read_outcome(response: Response) -> Outcome:
    """Return the members that the outcomes extension adds to a result. Raises ``ValueError``."""
    members = {name: getattr(response, name) for name in OUTCOME_MEMBERS}
    outcome = msgspec.convert(members, Outcome)
    if outcome.skipped and outcome.changed is None and not response.error:
        return replace(outcome, changed=False)
    return outcome


def read_details(response: Response, mask: Callable[[str], str] = str) -> Details:
    """Return the details of a result. Raises ``ValueError``."""
    if response.data is None and response.warnings is None and response.needs_restart is None:
        return Details()
    values = {name: getattr(response, name) for name in Details.__struct_fields__}
    details = msgspec.convert({k: v for k, v in values.items() if v is not None}, Details)
    _check_depth(details.data, _MAX_DEPTH)
    if (size := len(msgspec.json.encode(details.data))) > MAX_DATA_BYTES:
        raise ValueError(f"data has {size} bytes, more than the limit of {MAX_DATA_BYTES}")
    warnings = [
        truncate(mask(text), _MAX_WARNING_CHARS) for text in details.warnings[:_MAX_WARNINGS]
    ]
    if omitted := len(details.warnings) - len(warnings):
        warnings.append(f"{omitted} more warnings were omitted")
    return Details(details.data, warnings, details.needs_restart)


def accept(response: Response, plugin: str, ctx: TaskContext, active: Collection[str]) -> Outcome:
    """Show a result's warnings, pass it to ``register``, and return its outcome.

    ``active`` holds the extensions of the session. Raises :class:`PluginError`.
    """
    try:
        details = read_details(response, ctx.mask) if RESULTS in active else Details()
        outcome = read_outcome(response) if OUTCOMES in active else Outcome()
    except ValueError as exc:
        raise PluginError(
            Reason.PLUGIN_PROTOCOL, f"plugin {plugin}: invalid result: {exc}"
        ) from exc
    for warning in details.warnings:
        ctx.warn(Warn.FROM_PLUGIN.saying(warning))
    # Like a command's output, this stays as it is: the bus masks whatever a task shows of it.
    ctx.on_result(ctx.item_index, response.error or response.message, details.data)
    if ctx.coverage is not None:
        ctx.coverage.add(outcome.files_read or {}, stopped_early=outcome.stopped_early is True)
    return replace(outcome, needs_restart=details.needs_restart)


def failure_of(response: Response) -> ModuleError:
    """Return the failure of a result that has an ``error``."""
    failure = ModuleError(response.error)
    with suppress(msgspec.ValidationError):
        failure.depends_on = msgspec.convert(response.error_depends_on, tuple[str, ...])
    return failure


def _check_depth(value: object, depth: int) -> None:
    if depth < 0:
        raise ValueError(f"data is nested more than {_MAX_DEPTH} levels deep")
    if isinstance(value, dict):
        value = [*cast("dict[str, object]", value).values()]
    if isinstance(value, list):
        for item in cast("list[object]", value):
            _check_depth(item, depth - 1)


class ProgressReporter:
    """Emits the latest progress of a call, at most once a second."""

    def __init__(self, plugin: str) -> None:
        self._plugin = plugin
        self._timer: asyncio.TimerHandle | None = None
        self._waiting: tuple[TaskProgressParams, TaskContext] | None = None

    def report(self, params: TaskProgressParams, ctx: TaskContext) -> None:
        self._waiting = params, ctx
        if self._timer is None:
            self._tick()

    def end(self) -> None:
        """Emit what is still waiting, because its call has ended."""
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        self._emit()

    def _tick(self) -> None:
        loop = asyncio.get_running_loop()
        self._timer = loop.call_later(_PROGRESS_S, self._tick) if self._waiting else None
        self._emit()

    def _emit(self) -> None:
        if self._waiting is not None:
            (params, ctx), self._waiting = self._waiting, None
            ctx.emit(
                TaskProgress(
                    target=ctx.target.name,
                    task=ctx.task,
                    done=params.done,
                    total=params.total,
                    plugin=self._plugin,
                    unit=truncate(ctx.mask(params.unit), _MAX_UNIT_CHARS),
                )
            )
