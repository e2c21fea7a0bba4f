"""Bind a target's health checks, which run commands although they have no diff.

They are bound as written, without facts, results or the values of secrets. A check that does not
evaluate them has none of those, and they may change with the tasks.
"""

from __future__ import annotations

from collections.abc import Iterator

from msgspec.structs import replace

from preflight.plan.planner import TargetPlan
from preflight.plan.review_formats import CURRENT
from preflight.project.playbook.scopes import Scopes
from preflight.run.context import TargetContext
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.review.bound_inputs import BoundInputs
from preflight.run.review.hashing import Hasher, changed_parts, clues_to, keyed_digest
from preflight.run.review.refusal import CHANGED, CHECK_AGAIN, difference
from preflight.templating.scope import refuse_secret


async def health_digest(plan: TargetPlan, context: TargetContext) -> str:
    """Return the digest and the clues for a review, or "" if the target has no health checks."""
    if not plan.health_of_apply:
        return ""
    hasher = Hasher(context.run.mask_secrets or context.mask)
    digests, parts = await _hash_checks(plan, context, hasher)
    key = context.review_keys[0] if hasher.needs_key and context.review_keys else b""
    return f"{keyed_digest(key, digests)}:{clues_to(key, parts)}"


async def health_difference(plan: TargetPlan, context: TargetContext) -> str:
    """Return why the review does not allow the health checks to run, or "" if they may."""
    if context.review is None or context.review.health is None or not plan.health_of_apply:
        return ""
    hasher = Hasher(context.run.mask_secrets or context.mask)
    digests, parts = await _hash_checks(plan, context, hasher)
    reviewed, _, clues = context.review.health.get(plan.host.name, "").partition(":")
    keys = b"", *context.review_keys
    if any(keyed_digest(key, digests) == reviewed for key in keys):
        if context.review.oldest_format.meanings:
            return ""
        from preflight.run.review.old_meanings import changed_meaning  # few runs need it

        refusals = (changed_meaning(inputs) for inputs in _inputs_of_checks(plan, context))
        return next((refusal for refusal in refusals if refusal), "")
    if plan.host.name in context.review.unreachable:
        return f"the target was unreachable during the review: {CHECK_AGAIN}"
    # Under any key but the review's, all parts seem to have changed.
    names = min((changed_parts(key, parts, clues) for key in keys), key=len)
    return difference(names or ["the health checks or their inputs"], CHANGED).message


def _without_facts_and_secrets(context: TargetContext) -> TargetContext:
    scope = replace(context.scope, facts={}, env={}, secret=refuse_secret)
    return replace(context, scope=scope, secret=refuse_secret)


def _inputs_of_checks(plan: TargetPlan, context: TargetContext) -> Iterator[TaskInputs]:
    scope = _without_facts_and_secrets(context).scope
    for spec in plan.health_of_apply:
        module = context.module_inputs(spec.module)
        yield TaskInputs(spec, Scopes(scope).of(spec), module, context.playbook)


async def _hash_checks(
    plan: TargetPlan, context: TargetContext, hasher: Hasher
) -> tuple[list[object], dict[str, object]]:
    context = _without_facts_and_secrets(context)
    digests, parts = list[object](), dict[str, object]()
    for inputs in _inputs_of_checks(plan, context):
        binds = CURRENT._replace(excluded_sources=True)  # the same digest in every version
        if context.review:
            binds = binds._replace(finder_files=context.review.oldest_format.finder_files)
        bound = await BoundInputs(inputs, context, hasher, binds).hash_as_written()
        digests.append(bound.digests)
        parts |= bound.parts
    return digests, parts
