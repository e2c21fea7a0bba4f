"""Scenarios that compare batch results with one call per item."""

from __future__ import annotations

import json
from collections.abc import Mapping

from preflight.events.masking.excerpts import excerpt
from preflight.parsing.nested import as_dict, as_list
from preflight.plugins.extensions import BATCH, RECHECK
from preflight.plugins.verify.conversation import ConformanceError, Frame, error_code, id_key
from preflight.plugins.verify.kit import Kit, Scenario

Outcome = tuple[object, bool]  # needs_change, and whether it failed
Args = Mapping[str, object]


def check_batch(kit: Kit) -> None:
    """Check three items, the second of which has no args."""
    items: list[Args] = [kit.args or {}, {}, kit.args or {}]
    _compare(_singly(kit, "check", items), _batch(kit, "check", {}, items))


def apply_batch(kit: Kit) -> None:
    """Apply the same items singly and as a batch, and compare the target as well.

    The item without args is included only if check rejects it, to avoid unrequested changes.
    """
    [(_, rejected)] = _singly(kit, "check", [{}])
    invalid: list[Args] = [{}] if rejected else []
    items: list[Args] = [kit.args or {}, *invalid, kit.args or {}]
    singly = _singly(kit, "apply", items)
    state = kit.state()
    _compare(singly, _batch(kit, "apply", {}, items))
    if state is not None and state != kit.state():
        raise ConformanceError("apply_batch and per-item apply left the target in different states")


def common_args(kit: Kit) -> None:
    """Send all args as common, then override an invalid common value in the item."""
    params = dict(kit.args or {})
    item_args = dict(list(params.items())[:1])
    expected = _singly(kit, "check", [params])
    _compare(expected, _batch(kit, "check", params, [{}]))
    _compare(expected, _batch(kit, "check", {**params, **dict.fromkeys(item_args)}, [item_args]))


def recheck(kit: Kit) -> None:
    """Send the same item twice, and expect the applies that two separate tasks would make."""
    expected: list[bool] = []
    with kit.ready() as conversation:
        for _ in range(2):
            check = conversation.call("check", kit.params)
            expected.append(check.result.get("needs_change") is True and not check.error)
            if expected[-1]:
                conversation.call("apply", kit.params)
    results = _results(kit, "apply", {}, [kit.args or {}] * 2, recheck=True)
    for index, result in enumerate(results):
        is_applied = isinstance(result.get("check"), dict)
        if not (is_applied or result.get("error") or result.get("needs_change") is False):
            raise ConformanceError(f"item {index} has neither check nor a needs_change of false")
        # The first item may be in order by now, on a target that cannot be reset.
        if is_applied and not expected[index]:
            raise ConformanceError(f"item {index} was applied, but needs no change in its turn")
    with kit.ready(reset=False) as conversation:
        if conversation.call("check", kit.params).result.get("needs_change") and not expected[-1]:
            raise ConformanceError("the items still need a change after the batch")


def _singly(kit: Kit, method: str, items: list[Args]) -> list[Outcome]:
    with kit.ready() as conversation:
        calls = [conversation.call(method, {"args": kit.call_args(args)}) for args in items]
        return [_outcome(method, {**call.result, "error": call.error}) for call in calls]


def _outcome(method: str, result: Frame) -> Outcome:
    failed = bool(result.get("error"))
    return result.get("needs_change") if method == "check" and not failed else None, failed


def _batch(kit: Kit, method: str, common: Args, items: list[Args]) -> list[Outcome]:
    return [_outcome(method, result) for result in _results(kit, method, common, items)]


def _results(
    kit: Kit, method: str, common: Args, items: list[Args], *, recheck: bool = False
) -> list[Frame]:
    entries = [{"index": n, "args": dict(args)} for n, args in enumerate(items)]
    params = {"common": kit.call_args(common), "items": entries, "concurrency": 1}
    if recheck:
        params["recheck"] = True
    with kit.ready(capabilities=[BATCH, RECHECK] if recheck else [BATCH]) as conversation:
        call = conversation.call(f"{method}_batch", params)
    if error_code(call.response or {}) is not None or call.result.get("error"):
        raise ConformanceError(f"the whole batch failed: {excerpt(json.dumps(call.response), 300)}")
    progress = [body for body in conversation.progress if id_key(body.get("id")) == id_key(call.id)]
    results: dict[object, Frame] = {}
    for body in [*progress, call.result]:
        for result in map(as_dict, as_list(body.get("results"))):
            index = result.get("index")
            if index not in range(len(items)):
                raise ConformanceError(f"a result has the unknown index {id_key(index)}")
            results.setdefault(index, result)  # the first result for an index counts
    if missing := [n for n in range(len(items)) if n not in results]:
        raise ConformanceError(f"no result for item {missing[0]}")
    return [results[n] for n in range(len(items))]


def _compare(singly: list[Outcome], batch: list[Outcome]) -> None:
    for index, (single, batched) in enumerate(zip(singly, batch, strict=True)):
        if single != batched:
            raise ConformanceError(
                f"item {index}: {_describe(single)} on its own, but {_describe(batched)} in a batch"
            )


def _describe(outcome: Outcome) -> str:
    needs_change, failed = outcome
    return "it fails" if failed else f"needs_change is {id_key(needs_change)}"


SCENARIOS: dict[str, Scenario] = {
    "V2-BA-01": check_batch,
    "V2-BA-02": apply_batch,
    "V2-BA-03": common_args,
    "V2-BA-04": recheck,
}
