"""The inspect, diff, apply, verify cycle shared by all modules that describe a state."""

from __future__ import annotations

import asyncio
import secrets
from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Generic, Required, TypedDict, TypeVar, Unpack, cast

import msgspec

from preflight.errors import ModuleError, PreflightError, Reason
from preflight.events import NO_FACTS, Change, MessageFacts, Stream
from preflight.events.whole_lines import edited
from preflight.interfaces.effects import CHANGES_ANYTHING, Touch
from preflight.interfaces.module import (
    ApplyResult,
    Args,
    CheckResult,
    FileForecast,
    TaskContext,
    VerificationError,
)
from preflight.interfaces.resources import Resource
from preflight.interfaces.target import ExecResult
from preflight.interfaces.transfers import CHECK_OUTDATED, OutdatedCheckError, Savings
from preflight.module_support.script_output import expect
from preflight.redaction import redact_old_text
from preflight.warnings import NamedWarning

P = TypeVar("P")
S = TypeVar("S")

REBOOT_NOTE = "a restart is required to complete the change"
_NOTHING_LISTED = "nothing is listed, so there is nothing to do"
_MAX_INLINE_CHARS = 80
_ESTIMATE_S = 60.0


class Diff(msgspec.Struct, frozen=True, kw_only=True):
    """The difference between the actual and the desired state; no ``changes`` means none.

    ``steps`` is free-form data for :meth:`StateModule.change`. ``message`` replaces the check's
    default message. Set ``reusable`` if the change stays correct even when the target has changed
    since the check: apply then saves the round trip of a second inspection. ``needs_reboot`` means
    that an earlier change still waits for a restart.
    """

    changes: list[Change] = []
    implied: list[Change] = []  # see CheckResult
    essential: list[Change] | None = None  # see CheckResult
    as_reviewed: tuple[list[Change], str] | None = None  # see CheckResult
    removes: Sequence[str] = ()  # see CheckResult
    stamps: Mapping[str, str] = {}  # see CheckResult
    collateral: Sequence[str] = ()  # see CheckResult
    steps: Mapping[str, object] = {}
    message: str = ""
    message_facts: MessageFacts = NO_FACTS
    reusable: bool = False
    footprint: Touch = CHANGES_ANYTHING  # see CheckResult
    needs_reboot: bool = False
    to_send_bytes: int = 0  # see CheckResult
    to_update_bytes: int = 0


class Applied(msgspec.Struct, Generic[S], frozen=True, kw_only=True):
    """The outcome of a change.

    ``state`` is the new state, if it was inspected in the same round trip. A change that
    ``needs_reboot`` is not verified. ``message`` replaces the default message. ``found`` is the
    state before the change, if that turned out to differ from the checked one. With it, ``changed``
    is false if the target has refused all of a change that the task can do without.
    """

    state: S | None = None
    found: S | None = None
    changed: bool = True
    needs_reboot: bool = False
    message: str = ""
    message_facts: MessageFacts = NO_FACTS


class StateModule(ABC, Generic[P, S]):
    """A module that compares params ``P`` with an inspected state ``S``, on any kind of target."""

    @abstractmethod
    def bind(self, args: Args, /) -> P:
        """Validate the rendered params, without access to a target."""

    @abstractmethod
    def title(self, params: P, /) -> str:
        """Return the name of the managed object, for messages."""

    @abstractmethod
    async def inspect(self, params: P, ctx: TaskContext, /) -> S:
        """Read the actual state without changing anything."""

    @abstractmethod
    def diff(self, params: P, state: S, /) -> Diff:
        """Compare the states; raise :class:`ModuleError` if the desired one is unreachable."""

    @abstractmethod
    async def change(self, params: P, state: S, diff: Diff, ctx: TaskContext, /) -> Applied[S]:
        """Make the changes in ``diff``, which is never empty."""

    async def load(self, args: Args, _ctx: TaskContext, /) -> P:
        """Return the desired state. Override this to read files on the controller."""
        return self.bind(args)

    def lists_nothing(self, _params: P, /) -> bool:
        """Return whether the task's only work is an empty list, so it need not see the target."""
        return False

    def resources(self, params: P, _state: S, /) -> Sequence[Resource]:
        """Return the resources to lock during a change and to order loop items by."""
        return [("object", self.title(params).casefold())]

    def unmet(self, params: P, state: S, /) -> list[Change]:
        """Return the differences left after a change. Override this to exempt a restart."""
        return self.diff(params, state).changes

    def is_free_text(self, _params: P, _change: Change, /) -> bool:
        """Return whether a change's old value is text in which a playbook may have put a secret.

        Names, paths, numbers and states are not.
        """
        return False

    def redact(
        self, params: P, _state: S, changes: list[Change], ctx: TaskContext, /
    ) -> list[Change]:
        """Return ``changes`` without the values that must not be shown."""
        return [
            redact_old_text(change, ctx) if self.is_free_text(params, change) else change
            for change in ctx.hide_replaced_secrets(changes)
        ]

    def warnings(
        self, _params: P, _state: S, _diff: Diff, _ctx: TaskContext, /
    ) -> Sequence[NamedWarning]:
        """Return warnings about a change that its author may not have meant."""
        return ()

    def forecast(
        self, _params: P, _state: S, _diff: Diff, _ctx: TaskContext, /
    ) -> FileForecast | None:
        """Return the content that the task leaves in its file, if it has one and that is known."""
        return None

    async def savings(self, _params: P, _state: S, _ctx: TaskContext, /) -> Savings | None:
        """Estimate how much of the diff's upload need not be sent. Writes nothing on the target."""
        return None

    async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
        """Inspect the target and report the difference."""
        return await self.check_loaded(await self.load(args, ctx), ctx)

    async def check_loaded(self, params: P, ctx: TaskContext) -> CheckResult:
        if self.lists_nothing(params):
            return CheckResult(needs_change=False, message=_NOTHING_LISTED)
        state = await self.inspect(params, ctx)
        try:
            diff = self.diff(params, state)
        except PreflightError as exc:
            exc.resources = tuple(self.resources(params, state))
            raise
        for warning in self.warnings(params, state, diff, ctx):
            ctx.warn(warning)
        check = self.check_result(params, state, diff, ctx)
        if check.to_send_bytes and ctx.transfers.estimates:
            with suppress(TimeoutError, ModuleError):  # the upper bound remains
                async with asyncio.timeout(min(_ESTIMATE_S, ctx.pipeline.seconds_left() / 2)):
                    found = await self.savings(params, state, ctx)
                if found:
                    return msgspec.structs.replace(
                        check,
                        to_save_bytes=found.saved_bytes,
                        to_update_bytes=found.uncertain_bytes,
                    )
        return check

    def check_result(self, params: P, state: S, diff: Diff, ctx: TaskContext) -> CheckResult:
        verdict = "would be changed" if diff.changes else "is up to date"
        return CheckResult(
            needs_change=bool(diff.changes),
            message=diff.message or f"{self.title(params)} {verdict}",
            message_facts=diff.message_facts,
            changes=diff.changes,
            redacted=self.redact(params, state, diff.changes, ctx),
            implied=diff.implied,
            essential=diff.essential,
            as_reviewed=diff.as_reviewed,
            removes=diff.removes,
            stamps=diff.stamps,
            collateral=diff.collateral,
            forecast=self.forecast(params, state, diff, ctx),
            resources=self.resources(params, state),
            state=state,
            reusable=diff.reusable,
            footprint=diff.footprint,
            needs_restart=diff.needs_reboot or None,
            to_send_bytes=diff.to_send_bytes if diff.to_send_bytes and ctx.is_remote else 0,
            to_update_bytes=diff.to_update_bytes if diff.to_update_bytes and ctx.is_remote else 0,
        )

    async def apply(self, args: Args, ctx: TaskContext) -> ApplyResult:
        """Make the change, and fail unless the target is then in the desired state."""
        return await self.apply_loaded(await self.load(args, ctx), ctx)

    async def apply_loaded(self, params: P, ctx: TaskContext) -> ApplyResult:
        if self.lists_nothing(params):
            return ApplyResult(message=_NOTHING_LISTED, changed=False)
        title = self.title(params)
        state = cast("S | None", ctx.checked_state)
        if state is None:
            state = await self.inspect(params, ctx)
        diff = self.diff(params, state)
        if not diff.changes:
            return ApplyResult(message=f"{title}: no further change was needed")
        if ctx.review.is_enforced:
            await ctx.review.authorize_change(self.check_result(params, state, diff, ctx), ctx)
        applied = await self.change(params, state, diff, ctx)
        if applied.changed:
            ctx.pipeline.on_changed()
        message, facts = applied.message or f"changed {title}", applied.message_facts
        if applied.needs_reboot:
            message += f"; {REBOOT_NOTE}"
            return ApplyResult(message=message, message_facts=facts, needs_restart=True)
        try:
            state = await self.inspect(params, ctx) if applied.state is None else applied.state
            unmet = self.redact(params, state, self.unmet(params, state), ctx)
        except PreflightError as exc:
            message = f"{title} was changed, but verification failed: {exc.message}"
            raise ModuleError(message, exc.reason) from exc
        if unmet:
            if ctx.review.is_enforced:
                _refuse_new_deletions(unmet, diff)
            details = "; ".join(map(_describe, unmet))
            raise VerificationError(f"{title} still differs after the change: {details}", unmet)
        if (found := applied.found) is None:
            return ApplyResult(message=message, message_facts=facts)
        check = self.check_result(params, found, self.diff(params, found), ctx)
        return ApplyResult(
            message=message, message_facts=facts, changed=applied.changed, check=check
        )


class PosixModule(StateModule[P, S]):
    """A state module that inspects with one shell script, so a change can verify itself."""

    @abstractmethod
    def inspect_script(self, params: P, ctx: TaskContext, /) -> str:
        """Return the script that prints the actual state."""

    @abstractmethod
    def parse(self, params: P, result: ExecResult, /) -> S:
        """Parse the result of :meth:`inspect_script`; raise if the script failed."""

    async def inspect(self, params: P, ctx: TaskContext, /) -> S:
        return self.parse(params, await ctx.exec(self.inspect_script(params, ctx), short=True))

    async def run_change(
        self, script: str, params: P, ctx: TaskContext, **options: Unpack[_ChangeOptions]
    ) -> S | None:
        """Call :func:`run_and_inspect`, and return the value for ``Applied.state``."""
        result = await run_and_inspect(script, self.inspect_script(params, ctx), ctx, **options)
        return None if result is None else self.parse(params, result)


class _ChangeOptions(TypedDict, total=False):
    error: Required[str]
    prefer: Sequence[str]
    stream: bool
    short: bool
    isolated: bool
    precondition: str


async def run_and_inspect(
    script: str,
    inspection: str,
    ctx: TaskContext,
    *,
    error: str,
    prefer: Sequence[str] = (),
    stream: bool = False,
    short: bool = False,
    isolated: bool = True,
    precondition: str = "",
) -> ExecResult | None:
    """Run ``script`` and ``inspection`` in one round trip, and return the inspection's result.

    If the script fails, ``error`` and ``prefer`` are passed to :func:`expect`. The output of the
    inspection is never streamed. A script that only runs programs need not be ``isolated`` in a
    subshell. If the ``precondition`` fails, this raises :class:`OutdatedCheckError`.
    """
    marker = f"preflight-verify-{secrets.token_hex(8)}"
    ended: set[Stream] = set()

    def output(name: Stream, line: str) -> None:
        text, at_marker, _ = line.partition(marker)
        if name not in ended and (text or not at_marker):
            ctx.output(name, edited(line, text))
        if at_marker:
            ended.add(name)

    filtered = msgspec.structs.replace(ctx, output=output)
    begin, end = "()" if isolated else "{}"
    script = (
        f"{precondition}{begin}\n:\n{script}\n{end} || exit\necho {marker}; echo {marker} >&2\n"
    )
    script += inspection
    result = await filtered.exec(script, stream=stream, short=short, is_change=True)
    if precondition and result.exit_code == CHECK_OUTDATED:
        raise OutdatedCheckError
    separator = f"{marker}\n".encode()
    _, succeeded, stdout = result.stdout.partition(separator)
    if not succeeded and separator not in result.stderr:  # stdout may be truncated
        expect(result, error, prefer=prefer)
    if not succeeded or result.truncated:
        return None
    stderr = result.stderr.partition(separator)[2]
    return msgspec.structs.replace(result, stdout=stdout, stderr=stderr)


def changed(
    path: str, before: object, after: object, *, attribute: str | None = None
) -> list[Change]:
    """Return the change of one field, or an empty list if both values are equal."""
    if before == after:
        return []
    old, new = (None if value is None else str(value) for value in (before, after))
    if attribute:
        return [Change.of(path, attribute, before=old, after=new)]
    return [Change(path=path, before=old, after=new)]


def _refuse_new_deletions(unmet: Sequence[Change], diff: Diff) -> None:
    """Raise if all that is left to do is to delete what has appeared during a reviewed change."""
    planned = {change.path for change in (*diff.changes, *(diff.essential or ()))}
    if all(change.after is None and change.path not in planned for change in unmet):
        names = ", ".join(change.path for change in unmet)
        problem = f"{names} appeared during the change, and the review did not show its deletion"
        way_out = "move it away and retry, or check and review it again"
        raise ModuleError(f"{problem}: {way_out}", Reason.NOT_AS_REVIEWED)


def _describe(change: Change) -> str:
    # Values are never escaped or shortened here, because that would defeat secret masking.
    actual, desired = ("absent" if text is None else text for text in (change.before, change.after))
    both = actual + desired
    if "\n" in both or len(both) > _MAX_INLINE_CHARS:
        return f"{change.path} does not have the expected value"
    return f"{change.path} is {actual}, expected {desired}"
