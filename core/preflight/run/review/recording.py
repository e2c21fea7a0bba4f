"""Give a task of a check its fingerprint, and the outlook that the operator reads.

A fingerprint has two halves: a digest of the task's inputs on the controller (``bound_inputs.py``)
and a digest of what its check found (``findings.py``). It covers all items of a loop.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from pathlib import Path

from preflight.errors import PreflightError, Reason
from preflight.events import NO_FACTS, Outlook, Status
from preflight.interfaces.effects import Effects
from preflight.interfaces.module import ItemResult, TaskContext
from preflight.interfaces.target import Become
from preflight.plan.review import Fingerprint
from preflight.plan.review_formats import CURRENT, Format
from preflight.run.context import TargetContext
from preflight.run.inputs.intent import as_written, describe_in_full, describe_intent
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.review.bound_inputs import BoundInputs
from preflight.run.review.findings import Findings
from preflight.run.review.forecast import PendingChanges, TaskForecast
from preflight.run.review.hashing import Hasher, clues_to, key_id, keyed_digest
from preflight.run.review.task_review import TaskReview
from preflight.sources.digests import Coverage, has_private_file, hash_source

MISSING_PREPARATION = (Reason.MODULE_ERROR, Reason.TARGET_ERROR, Reason.MISSING_PREREQUISITE)
_RESOLVABLE = (*MISSING_PREPARATION, Reason.UNKNOWN_VALUE, Reason.TEMPLATE_ERROR, Reason.UNHEALTHY)
_MAX_UNPREDICTED = 5  # each item of a loop may have its own message


class RecordingReview(TaskReview):
    """Follows one task of a dry run. ``pending`` is shared by the tasks of its target."""

    def __init__(
        self,
        context: TargetContext,
        inputs: TaskInputs,
        pending: PendingChanges,
        binds: Format = CURRENT,
    ) -> None:
        self._context = context
        self._inputs = inputs
        self._pending = pending
        self._binds = binds  # what a fingerprint covers in the review's format
        self._hasher = Hasher(context.run.mask_secrets or context.mask)
        # What the check finds on the target as it is now.
        self._findings = Findings(inputs, self._hasher, binds)
        # What the check would find after the changes of the earlier tasks.
        self._forecast = TaskForecast(pending, inputs.spec)
        # The digests of the rendered inputs, or None if ``bind`` has not hashed them.
        self._bound: BoundInputs | None = None
        # The digests of the task's text, if its params are unknown or depend on results.
        self._as_written: BoundInputs | None = None
        self._waits_for: set[str] = set()  # the earlier tasks that can alter what the check finds
        self._last_result = ItemResult(index=0)  # of the item that was checked last
        self._unpredicted: dict[str, None] = {}  # the messages of the checks with cannot_predict
        self._is_concluded = False  # makes ``conclude`` run only once
        self.awaits_results = self.may_run_after_all = bool(self._forecast.inputs_wait_for)

    async def bind(self, ctx: TaskContext) -> None:
        inputs = self._inputs
        if inputs.spec.read_only and not inputs.module.is_command:
            return  # it can neither change anything nor run the user's code
        bound = BoundInputs(inputs, self._context, self._hasher, self._binds)
        self._bound = await bound.hash_rendered(ctx)
        self._findings.unchecked = set(self._bound.items)

    async def bind_source(self, index: int, dest: str, source: Path) -> None:
        coverage = Coverage(modes=True, finder_files=self._binds.finder_files)
        digest = await hash_source(source, coverage)
        self._findings.copied.setdefault(index, {})[dest] = digest
        self._findings.parts[f"the source of {dest}"] = digest
        if await asyncio.to_thread(has_private_file, source):
            self._hasher.needs_key = True

    def record_check(self, result: ItemResult) -> ItemResult:
        self._last_result = result
        if result.cannot_predict:
            self._unpredicted[result.message] = None
        return self._forecast.foresee(result, self._findings.add(result))

    async def conclude(self, ctx: TaskContext, failure: PreflightError | None = None) -> None:
        if self._is_concluded:
            return
        self._is_concluded = True
        findings = self._findings
        findings.failure = findings.failure or failure
        findings.add_unchecked_effects()
        self._waits_for = self._forecast.waits_for(
            findings.effects, was_checked=findings.has_any_result, has_failed=findings.has_failed
        )
        if not self._inputs.spec.read_only:
            await self._complete(ctx)
        if self._bound:
            await self._bound.forget_written_config()

    def finish(self, status: Status, reason: str, name: str) -> None:
        spec, effects = self._inputs.spec, self._findings.effects
        if self._inputs.module.only_waits:
            effects = Effects()  # it changes nothing, so it leaves nothing unknown
        would_change = status in ("changed", "ignored") and not spec.read_only
        self._pending.add(spec, effects, self._waits_for, would_change=would_change)
        if self._forecast.has_waiting_item:
            self._pending.forget_content(spec.key)

    def fingerprint(self) -> str:
        if (bound := self._bound or self._as_written) is None:
            return ""
        keys, findings = self._context.review_keys, self._findings
        key = keys[0] if self._hasher.needs_key and keys else b""
        uncheckable = findings.unchecked if findings.has_failed else ()
        fingerprint = Fingerprint(
            key_id=key_id(key),
            inputs=keyed_digest(key, self._bound.digests if self._bound else []),
            diff=findings.digest(key, findings.unchecked),
            unchecked=findings.unchecked,
            waits=bool(self._waits_for),
            builds=bool(self._forecast.builds_on),
            input_clues=clues_to(key, self._input_parts()),
            target_clues=clues_to(key, findings.parts),
            prunable=findings.prunable_digest(key),
            changing=self._forecast.changing.union(uncheckable),
            config=bound.config_digests(key),
        )
        return str(fingerprint)

    async def _complete(self, ctx: TaskContext) -> None:
        """Add what no diff shows to the findings, and describe it."""
        findings, waits = self._findings, bool(self._waits_for)
        is_uncertain = waits or findings.has_failed
        if findings.failure and not self._inputs.spec.tolerates_failure:
            follows_changes = waits or self._forecast.has_waiting_item
            is_uncertain = follows_changes and findings.failure.reason in _RESOLVABLE
        if is_uncertain:
            await self._bind_as_written(ctx)
            await findings.list_uncertain(ctx, findings.unchecked, self._pending.links, waits=waits)
            await self._list_unnamed_deletions(ctx)
        await findings.list_losses(ctx, set())
        self.outlook = self._outlook(ctx.become)

    async def _list_unnamed_deletions(self, ctx: TaskContext) -> None:
        """If a result that is not final names what the task deletes, list what it may name."""
        from preflight.run.inputs.unnamed_deletions import (
            UNLISTED,
            pruned_folders,
            unnamed_deletions,
        )

        reads, has_failed = self._inputs.spec.reads, self._findings.has_failed
        unsettled = [
            reads[key] for key in reads if has_failed or self._pending.results_wait_for([key])
        ]
        if deletions := unnamed_deletions(self._inputs, unsettled, self._context.scope):
            folders = pruned_folders(self._inputs, deletions, self._pending.links)
            await self._findings.list_prunable(folders, ctx)
            if not self._findings.prunable:
                ctx.warn(UNLISTED)

    async def _bind_as_written(self, ctx: TaskContext) -> None:
        """Bind the text of a task whose params the check cannot vouch for."""
        inputs, findings = self._inputs, self._findings
        if self._bound is None:
            with suppress(PreflightError):  # its params are not known
                await self.bind(ctx)
        if self._bound is None or self.awaits_results:  # an unknown list counts as one item
            findings.unchecked = set(inputs.items.known_args() or [0]) - findings.checked
        if self._bound is None or inputs.spec.reads:
            bound = BoundInputs(inputs, self._context, self._hasher, self._binds)
            self._as_written = await bound.hash_as_written()
            findings.as_written = bound.digests

    def _input_parts(self) -> dict[str, object]:
        rendered = self._bound.parts if self._bound else {}
        return (self._as_written.parts if self._as_written else {}) | rendered

    def _outlook(self, become: Become | None) -> Outlook | None:
        pending, forecast, findings = self._pending, self._forecast, self._findings
        is_conditional = not (forecast.changing or findings.has_failed)
        is_unknown = bool(self._waits_for or (is_conditional and forecast.builds_on))
        if is_conditional and not is_unknown:
            return None
        inputs, mask, message = self._inputs, self._context.mask, self._last_result.message
        intent, intent_facts = describe_intent(inputs, mask) if is_unknown else ("", NO_FACTS)
        is_cut = (intent_facts if intent else self._last_result.message_facts).is_cut
        items = findings.unchecked.union(findings.checked if is_unknown else findings.changing)
        details = describe_in_full(
            inputs, items, mask, intent=intent, message=message, is_cut=is_cut
        )
        if inputs.module.is_command and become and not become.share:
            details.append(f"runs as {become.user}")
        details += as_written(inputs, mask) if findings.unchecked else []
        details += sorted(line for item in findings.changing.values() for line in item.omitted)
        shown = {path for item in findings.changing.values() for path in item.shown}
        shows_only_message = not (intent or self._last_result.changes or inputs.items.is_loop)
        unpredicted = [] if shows_only_message else [*self._unpredicted][:_MAX_UNPREDICTED]
        outlook = Outlook(
            waits_for=pending.latest(self._waits_for),
            intent=intent,
            intent_facts=intent_facts,
            details=details,
            builds_on=pending.latest(forecast.builds_on),
            needs=pending.latest(pending.needs(inputs.spec)),
            deletes=sorted(findings.deleted - shown),
            behind_links=findings.behind_links,
            unpredicted=[*map(mask, unpredicted)],
            may_delete=bool(self._waits_for and findings.effects.deletions)
            and not inputs.effects(inputs.spec.params).is_single_file,
        )
        return None if outlook == Outlook() else outlook
