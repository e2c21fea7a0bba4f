"""The review of one task on one target. The package's docstring has the whole design.

A fingerprint has two halves: a digest of the task's inputs on the controller (``bound_inputs.py``)
and a digest of what its check found (``findings.py``). One fingerprint covers all items of a loop.
The pipeline calls, in this order:

======================  ======================================================================
``bind``                hashes the inputs; compares them at once if the check would run code
``record_check``        notes the check of each item; in a dry run, returns its true diff
``conclude``            lists what would be lost; in a dry run, finds out what the task waits for
``authorize``           compares the fingerprint, and reads the sources again
``confirm``             after a plugin's apply, reads its sources once more
``finish``              tells the target's later tasks about this one
======================  ======================================================================

A module passes the methods of :class:`ReviewGate` when it inspects the target again before its
change, or reads a source. In an apply without a review, nothing is hashed or refused.
"""

from __future__ import annotations

import asyncio
import stat
from contextlib import suppress
from pathlib import Path

from msgspec.structs import replace

from preflight.errors import PreflightError, Reason
from preflight.events import Outlook, Status
from preflight.interfaces.effects import Effects
from preflight.interfaces.module import CheckResult, ItemResult, TaskContext
from preflight.interfaces.sources import UNREADABLE, Coverage, hash_source, source_digest
from preflight.plan.review import VERSION, Fingerprint, Review
from preflight.project.nested import texts_in
from preflight.run.context import TargetContext
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.review.bound_inputs import BoundInputs, hash_as_written, hash_inputs
from preflight.run.review.change_gate import ChangeGate, unseen_deletion
from preflight.run.review.findings import Findings, bits_of, indexes_of, list_losses
from preflight.run.review.forecast import TaskForecast
from preflight.run.review.hashing import Hasher, key_id, keyed_digest, value_digest
from preflight.run.review.intent import describe_intent
from preflight.run.review.old_formats import OldApproval
from preflight.run.review.refusal import CHECK_AGAIN, ReviewError, not_as_reviewed
from preflight.run.review.target_review import EarlierTask, Rehearsed, TargetReview

_MAX_LISTED_PATHS = 200
_MAX_PATHS_IN_REFUSAL = 3
_MISSING_PREPARATION = (Reason.MODULE_ERROR, Reason.TARGET_ERROR, Reason.MISSING_PREREQUISITE)
_MAY_BE_RESOLVED = (
    *_MISSING_PREPARATION,
    *(Reason.UNKNOWN_VALUE, Reason.TEMPLATE_ERROR, Reason.UNHEALTHY),
)
_INPUTS_CHANGED = (
    "the task, its login, or a file, secret or plugin it uses, has changed since the review"
)


class TaskReview:
    """Computes a task's fingerprint, and refuses the changes that were not approved."""

    def __init__(self, context: TargetContext, inputs: TaskInputs, target: TargetReview) -> None:
        self._context = context
        self._inputs = inputs
        self._target = target
        self._key = inputs.spec.key
        self._review = review = context.review
        self._hasher = Hasher(context.mask)
        self._findings = Findings(inputs, self._hasher)
        self._forecast = TaskForecast(target.pending, inputs.spec)
        self._bound: BoundInputs | None = None
        self._as_written: BoundInputs | None = None
        self._waits_for: set[str] = set()
        self._is_concluded = False
        self._is_applying = False
        self._wait_ctx: TaskContext | None = None  # set if the module only waits
        self.outlook: Outlook | None = None

        # What the operator approved. The text is empty if the task could not be bound.
        self._approval = review.approval(context.target.name, self._key) if review else None
        self._expected = Fingerprint.parse(self._approval or "")
        self._gate = ChangeGate(target)
        self._old: OldApproval | None = None
        if review is not None and self._approval is not None and not self._is_current:
            self._old = OldApproval(review, self._approval, inputs, context.mask)

    @property
    def is_enforced(self) -> bool:
        return self._review is not None and not self._context.dry_run

    @property
    def is_in_old_format(self) -> bool:
        return self._old is not None

    @property
    def forbids_cached_state(self) -> bool:
        """Whether a change may not reuse its check. A package may, to save a download."""
        return self.is_enforced and self._findings.effects.reach == "declared"

    @property
    def must_retest_guard(self) -> bool:
        """Whether a command must test again for the path that it would create."""
        if not (self.is_enforced and self._inputs.module.is_command):
            return False
        return any(touch.verb == "tests" for touch in self._findings.effects.touches)

    @property
    def awaits_results(self) -> bool:
        """Whether earlier changes of a dry run can alter a result that the task reads."""
        return self._context.dry_run and bool(self._forecast.awaited_results)

    @property
    def may_run_after_all(self) -> bool:
        """Whether a task that a dry run skips belongs in the review."""
        was_reviewed = self._context.dry_run and self._is_current
        return self.awaits_results or was_reviewed

    @property
    def fingerprint(self) -> str:
        """The fingerprint of the check so far, or an empty string if the task was never bound."""
        if self._bound is None and self._as_written is None:
            return ""
        keys = self._context.review_keys
        key = keys[0] if self._hasher.needs_key and keys else b""
        unchecked = self._findings.unchecked
        fingerprint = Fingerprint(
            key_id=key_id(key),
            inputs=self._inputs_digest(key),
            diff=self._findings.digest(key, unchecked),
            unchecked=bits_of(unchecked),
            waits=bool(self._waits_for),
            builds=bool(self._forecast.builds_on),
        )
        return str(fingerprint)

    async def bind(self, ctx: TaskContext) -> None:
        """Hash the inputs. Raises :class:`ReviewError` if the check would run changed code."""
        inputs, expected = self._inputs, self._expected
        # The task after a wait looks at what has appeared, because the wait itself may have failed.
        for key, path in (await self._target.wait_watch.end_wait(ctx)).items():
            self._target.refusals.setdefault(key, unseen_deletion(path))
        if not self._context.dry_run and self._approval is None:
            return
        if inputs.spec.read_only and not inputs.module.is_command:
            return  # it can neither change anything nor run the user's code
        version = expected.version if expected else VERSION
        self._bound = await hash_inputs(
            inputs, self._context, self._hasher, version=version, become=ctx.become, warn=ctx.warn
        )
        self._findings.unchecked = set(self._bound.items)
        if expected is not None and inputs.check_runs_code:
            self._compare_inputs(expected)

    def record_check(self, result: ItemResult) -> ItemResult:
        """Note the check of one item, and return the result to report."""
        if self._review is None and not self._context.dry_run:
            return result
        effects = self._findings.add(result)
        if self._context.dry_run:
            return self._forecast.foresee(result, effects)
        self._gate.record(result.index, result.check, provisional=result.provisional)
        if self._old is not None:
            self._old.record(result)
        if result.failure is not None and not result.provisional:
            return replace(result, failure=self._explain(result.failure))
        return result

    async def conclude(self, ctx: TaskContext, failure: PreflightError | None = None) -> None:
        """Complete the fingerprint, after the checks or instead of them."""
        if self._inputs.module.only_waits:
            self._wait_ctx = ctx
        if self._is_concluded or not (self._context.dry_run or self._is_current):
            return
        self._is_concluded = True
        findings, expected = self._findings, self._expected
        if not self._context.dry_run:
            await findings.list_losses(ctx, set())
            return
        findings.failure = findings.failure or failure
        findings.add_unchecked_effects()
        self._waits_for = self._forecast.waits_for(
            findings.effects, was_checked=findings.was_checked, has_failed=findings.has_failed
        )
        if not self._inputs.spec.read_only:
            await self._bind_what_is_unknown(ctx)
            await findings.list_losses(ctx, indexes_of(expected.unchecked) if expected else set())
            self.outlook = self._outlook()
            if expected is not None and expected.waits:
                self._target.wait_watch.add(self._inputs, findings.effects.changes, ctx.become)

    async def authorize(self) -> None:
        """Raise :class:`ReviewError` unless the change that the check found was approved."""
        self._is_applying = True
        if self._review is None:
            return
        self._require_approval(self._review)
        if refusal := self._target.refusals.get(self._key):
            raise refusal
        if self._old is not None:
            key = self._compare_inputs(self._expected) if self._expected else b""
            self._old.authorize(self._findings, key)
        elif self._expected is not None:
            self._compare_findings(self._expected, self._compare_inputs(self._expected))
            if self._inputs.module.is_command:
                for args in self._inputs.items.known_args().values():
                    start_folder = self._inputs.effects(args).start_folder
                    self._target.require_no_refused_path(args, start_folder)
        if self._bound is not None:
            for name in self._bound.sources:
                if await self._has_changed(name, self._bound):
                    raise not_as_reviewed(f"{name} has changed since the review")
        if self._wait_ctx is not None:
            await self._target.wait_watch.begin_wait(self._wait_ctx)

    async def confirm(self) -> None:
        """Fail if a source changed during the apply of a plugin, which opens its files itself."""
        if self._bound is None:
            return
        for name in sorted(self._bound.plugin_sources):
            if await self._has_changed(name, self._bound):
                problem = f"{name} changed while the plugin was using it"
                raise PreflightError(Reason.UNKNOWN_OUTCOME, f"{problem}: {CHECK_AGAIN}")

    def finish(self, status: Status, reason: str, name: str) -> None:
        """Record the task's outcome for the later tasks of its target."""
        target = self._target
        if not self._context.dry_run:
            target.wait_watch.discard(self._key)
            if reason in (Reason.NOT_APPROVED, Reason.NOT_AS_REVIEWED):
                target.withheld[self._key] = name
            if reason == Reason.NOT_AS_REVIEWED:
                self._findings.add_unchecked_effects()  # a dependent is skipped before its check
                target.note_refusal(self._key, self._findings.effects)
            return
        effects = self._findings.effects
        if self._inputs.module.only_waits:
            effects = Effects()  # it changes nothing, so it leaves nothing unknown
        would_change = status in ("changed", "ignored") and not self._inputs.spec.read_only
        target.pending.add(self._inputs.spec, effects, self._waits_for, would_change=would_change)
        if self._review is None or status == "cancelled":
            return
        if self._expected is not None and self._expected.needs_rehearsal:
            try:
                target.rehearsed[self._key] = self._judge_rehearsal(self._expected)
            except ReviewError as refusal:
                target.refuse_early(self._key, name, effects, refusal)
        if self._approval is not None:
            is_action = effects.reach == "action"
            params = list(self._inputs.items.known_args().values()) if is_action else []
            target.earlier.append(EarlierTask(self._key, effects, "\n".join(texts_in(params))))

    async def authorize_change(self, check: CheckResult, ctx: TaskContext) -> None:
        """Raise :class:`ReviewError` unless the item's approved check had these changes."""
        assert self._review is not None
        self._require_approval(self._review)
        if self._inputs.module.is_command:
            return  # the review showed the task itself, without a diff
        index, losses = ctx.item_index, dict[str, str]()
        if self._old is None:
            losses = {**check.stamps, **await list_losses(self._inputs, check.removes, ctx)}
        elif self._old.allows_any_change(index, check):
            return
        else:
            self._gate.collateral.update(check.collateral)  # part of the diff
        runs_programs = self._inputs.effects({}).reach != "declared"
        self._gate.authorize(
            index, check, losses, after_failure=ctx.after_failure, runs_programs=runs_programs
        )

    def verify_source(self, name: str, path: Path) -> None:
        """Raise :class:`ReviewError` if a source differs from the one that was bound."""
        if self._expected is None or self._bound is None:
            return
        if source_digest(path, self._bound.coverage) != self._bound.sources.get(name, UNREADABLE):
            raise not_as_reviewed(f"{name} has changed since the review")

    async def bind_source(self, index: int, dest: str, source: Path) -> None:
        """Record a source that a plugin's check compares, and hold its apply to that content."""
        if self._bound is None:
            return
        copied, digest = self._findings.copied, await hash_source(source, Coverage(modes=True))
        if not self._is_applying:
            copied.setdefault(index, {})[dest] = digest
            if await asyncio.to_thread(_has_private_file, source):
                self._hasher.needs_key = True
            if (rehearsed := self._target.rehearsed.get(self._key)) is None:
                return
            copied = rehearsed.copied
        if dest in copied.get(index, {}):
            allowed = {copied[index][dest]}
        else:  # another item's check may have compared it
            allowed = {copies[dest] for copies in copied.values() if dest in copies}
        if allowed and digest not in allowed:
            raise not_as_reviewed(f"{source} has changed since the review")

    @property
    def _is_current(self) -> bool:
        return self._expected is not None and self._expected.version >= VERSION

    async def _bind_what_is_unknown(self, ctx: TaskContext) -> None:
        """Bind the text and the paths of a task whose params or diff the check cannot vouch for."""
        findings, expected = self._findings, self._expected
        waits = expected.waits if expected else bool(self._waits_for)
        if expected is None and findings.failure and not self._inputs.spec.tolerates_failure:
            if not (waits and findings.failure.reason in _MAY_BE_RESOLVED):
                return  # it fails for good, so it cannot be approved
        elif not (waits or findings.has_failed or (expected and expected.unchecked)):
            return
        if self._bound is None:
            with suppress(PreflightError):  # its params are not known
                await self.bind(ctx)
        if self._bound is None or self._forecast.awaited_results:
            findings.unchecked = findings.not_checked()
        # The rehearsal lists the same paths as the review, even if it can check more.
        unchecked = indexes_of(expected.unchecked) if expected else findings.unchecked
        if self._bound is None or self._inputs.spec.reads:
            self._as_written = await hash_as_written(self._inputs, self._context, self._hasher)
            findings.as_written = self._as_written.digests
        if waits or unchecked:
            await findings.list_uncertain_paths(ctx, unchecked, waits=waits)

    def _outlook(self) -> Outlook | None:
        pending, forecast, findings = self._target.pending, self._forecast, self._findings
        is_conditional = not (forecast.needs_change or findings.has_failed)
        is_unknown = bool(self._waits_for or (is_conditional and forecast.builds_on))
        if is_conditional and not is_unknown:
            return None
        paths = findings.deleted_paths
        if len(paths) > _MAX_LISTED_PATHS:
            paths[_MAX_LISTED_PATHS:] = [f"and {len(paths) - _MAX_LISTED_PATHS} more"]
        outlook = Outlook(
            waits_for=pending.latest(self._waits_for),
            intent=describe_intent(self._inputs, self._context.mask) if is_unknown else "",
            builds_on=pending.latest(forecast.builds_on),
            needs=pending.latest(pending.needed_by(self._inputs.spec)),
            deletes=paths,
        )
        return None if outlook == Outlook() else outlook

    def _judge_rehearsal(self, expected: Fingerprint) -> Rehearsed:
        """Raise :class:`ReviewError` unless the rehearsal has found what the review did."""
        findings, key = self._findings, self._compare_inputs(expected)
        unchecked = indexes_of(expected.unchecked)
        if findings.failure is not None and not findings.unchecked <= unchecked:
            raise not_as_reviewed(f"its check now fails ({findings.failure.message})")
        is_same = findings.unchecked <= unchecked and findings.matches(
            expected.diff, key, unchecked
        )
        # If its work is done, as after an interrupted apply, it has nothing to overwrite.
        if not is_same and not (findings.is_in_order and not self._inputs.spec.reads):
            raise self._differs()
        items, inputs = self._inputs.items.known_args(), self._as_written or self._bound
        return Rehearsed(
            waits_for=self._waits_for,
            diffs=findings.diffs,
            params=set(map(value_digest, items.values())),
            changes={
                touch for args in items.values() for touch in self._inputs.effects(args).changes
            },
            collateral=findings.collateral,
            losses=findings.losses,
            sources=inputs.sources if inputs else {},
            plugin=inputs.plugin if inputs else [],
            copied=findings.copied,
        )

    def _compare_findings(self, expected: Fingerprint, key: bytes) -> None:
        """Raise :class:`ReviewError` unless the task may change what it has found in its turn."""
        findings, target = self._findings, self._target
        self._gate.losses = findings.losses
        if not expected.needs_rehearsal:
            if not findings.matches(expected.diff, key, set()):
                raise self._differs()
            self._gate.collateral = findings.collateral
            return
        if (rehearsed := target.rehearsed.get(self._key)) is None:
            raise not_as_reviewed("it could not be compared before the earlier tasks ran")
        if refused := target.refused_before(findings.effects, rehearsed.waits_for):
            raise not_as_reviewed(f"it waits for {refused}, which was refused")
        self._gate.collateral = rehearsed.collateral
        if not expected.waits:
            self._gate.losses.update(rehearsed.losses)
        unchecked = indexes_of(expected.unchecked)
        for index, item in findings.changing.items():
            if expected.waits or index in unchecked:
                self._refuse_unnamed_losses(index, rehearsed)
            elif findings.diffs[index] != rehearsed.diffs.get(index) and not (
                target.finds_own_content(item.file)
            ):
                raise self._differs()

    def _refuse_unnamed_losses(self, index: int, rehearsed: Rehearsed) -> None:
        """Let an item only add things if the review could not say which object it manages."""
        args, item = self._inputs.items.args(index), self._findings.changing[index]
        changes = set(self._inputs.effects(args).changes)
        if value_digest(args) in rehearsed.params or (changes and changes <= rehearsed.changes):
            return
        if item.deleted:
            raise unseen_deletion(item.deleted)
        if changes and item.replaced:
            raise not_as_reviewed(f"{item.replaced} would be replaced, but was not in the review")

    def _differs(self) -> ReviewError:
        """Name the task's paths. A fingerprint cannot tell which of them differs."""
        paths = sorted({touch.path for touch in self._findings.effects.changes if touch.path})
        if len(paths) > _MAX_PATHS_IN_REFUSAL:
            paths[_MAX_PATHS_IN_REFUSAL:] = ["..."]
        where = f" ({', '.join(paths)})" if paths else ""
        return not_as_reviewed(f"the change differs from the approved one{where}")

    def _explain(self, failure: PreflightError) -> PreflightError:
        """Turn a failed check into a skip, if the review has withheld what the task needs."""
        target = self._target
        if failure.reason not in _MISSING_PREPARATION or self._review is None:
            return failure
        if refusal := target.refusals.get(self._key):
            return refusal
        awaited: set[str] = set()
        if self._key in target.rehearsed:
            awaited = target.rehearsed[self._key].waits_for
        elif self._approval is None and self._review.was_seen(self._context.target.name, self._key):
            awaited = set(target.withheld)
        if missing := sorted(awaited.intersection(target.withheld)):
            refused = [key for key in missing if target.is_refused(key)]
            is_held_back = bool(refused) and self._approval is not None
            reason = Reason.NOT_AS_REVIEWED if is_held_back else Reason.NOT_APPROVED
            needed = target.withheld[(refused or missing)[0]]
            return ReviewError(reason, f"needs {needed}: {failure.message}")
        return failure

    def _require_approval(self, review: Review) -> None:
        if self._approval is not None:
            return
        if review.was_seen(self._context.target.name, self._key):
            raise ReviewError(Reason.NOT_APPROVED, "needs a change that was not approved")
        raise not_as_reviewed("needs a change that the review did not show")

    def _compare_inputs(self, expected: Fingerprint) -> bytes:
        """Return the review's key, if the task's inputs are unchanged."""
        keys = {key_id(key): key for key in (b"", *self._context.review_keys)}
        if expected.key_id not in keys:
            raise ReviewError(
                Reason.NOT_AS_REVIEWED,
                "its secrets or hidden diffs were reviewed with another key: use the private "
                f"key or the .preflight/state/key that the check used, or {CHECK_AGAIN}",
            )
        key, bound = keys[expected.key_id], self._bound
        rehearsed = self._target.rehearsed.get(self._key)
        if expected.waits and rehearsed is not None and bound is not None:
            # Its params may hold results by now. Only files can have changed since the rehearsal.
            is_same = bound.sources.items() <= rehearsed.sources.items()
            is_same = is_same and bound.plugin == rehearsed.plugin
        else:
            is_same = self._inputs_digest(key) == expected.inputs
        if not is_same:
            raise not_as_reviewed(_INPUTS_CHANGED)
        return key

    def _inputs_digest(self, key: bytes) -> str:
        return keyed_digest(key, self._bound.digests if self._bound else [])

    async def _has_changed(self, name: str, bound: BoundInputs) -> bool:
        """Read a source again, bypassing the digest that the task's inputs have kept."""
        return await hash_source(self._inputs.resolve(name), bound.coverage) != bound.sources[name]


def _has_private_file(source: Path) -> bool:
    try:
        return any(not path.stat().st_mode & stat.S_IROTH for path in (source, *source.rglob("*")))
    except OSError:
        return True
