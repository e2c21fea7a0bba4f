"""Scenarios for cancellation."""

from __future__ import annotations

from itertools import takewhile

from preflight.plugins.verify.conversation import (
    ConformanceError,
    Conversation,
    Frame,
    encode_frame,
    id_key,
    is_cleanup,
    is_op,
    is_response,
    signature,
)
from preflight.plugins.verify.kit import (
    CancelOutcome,
    InconclusiveError,
    InterruptPoint,
    Kit,
    NotApplicableError,
    Once,
    Scenario,
)
from preflight.plugins.verify.scenarios.idempotence import (
    describe_lost_script,
    hold,
    recover,
    require_no_lost_script,
)

GRACE_S = 2.0
"""Seconds for a plugin to respond to a cancelled call (docs/plugins/protocol.md, section 4)."""

_EARLY_S = 0.2  # a plugin that does not wait for its operation responds within this
_MARGIN_S = 0.5  # allowance for a busy machine


def waits_for_operations(kit: Kit) -> None:
    """Check that a call does not return while one of its operations is pending."""
    for outcome in kit.at_each_point(_cancel_once):
        if outcome.returned_early:
            raise ConformanceError(f"returned without waiting for {outcome.op}", outcome.frames)


def responds_in_time(kit: Kit) -> None:
    """Cancel at the first operation, and while the plugin works without the handle."""
    has_operations = kit.baseline is not None and kit.baseline.check_ops + kit.baseline.apply_ops
    if has_operations:
        _require_response(_cancel_once(kit, kit.interrupt_points()[0]))
    with kit.ready() as conversation:
        cancelled = [_cancel_when_busy(kit, conversation, method) for method in ("check", "apply")]
    if not has_operations and not any(cancelled):
        raise NotApplicableError(
            "check and apply use no handle operation with these params, and end at once"
        )


def _cancel_when_busy(kit: Kit, conversation: Conversation, method: str) -> bool:
    """Cancel a call once it keeps the host waiting. Return False if it never does."""
    id = conversation.send_request(method, kit.params)
    if conversation.serve_until_response(id, conversation.serve, _EARLY_S):
        return False
    conversation.send({"method": "cancel", "params": {"id": id}})
    if conversation.read_until(lambda new: is_response(new, id), GRACE_S) is None:
        raise ConformanceError(
            f"no response within {GRACE_S:g} s after {method} was cancelled with no operation "
            "pending: let a cancel interrupt slow work "
            "(in Python, use ctx.wait or ctx.interruptible)"
        )
    return True


def immediate_cancel(kit: Kit) -> None:
    """Send a request and its cancel in one write."""
    method = kit.interrupt_points()[0].method
    with kit.ready() as conversation:
        conversation.expect(7, method)
        request = encode_frame({"id": 7, "method": method, "params": kit.params})
        conversation.send_raw(request + encode_frame({"method": "cancel", "params": {"id": 7}}))
        if not _answered(conversation, 7, None):
            raise ConformanceError(f"no response within {GRACE_S:g} s: the cancel was lost")


def cancels_operation(kit: Kit) -> None:
    """Check that the plugin cancels its pending operation."""
    outcome = _cancel_once(kit, kit.interrupt_points()[0])
    if not outcome.abandoned:
        raise ConformanceError(f"the cancel was not forwarded to {outcome.op}", outcome.frames)


def responds_at_every_point(kit: Kit) -> None:
    """Cancel at every operation."""
    for outcome in kit.at_each_point(_cancel_once):
        _require_response(outcome)


def survives_at_every_point(kit: Kit) -> None:
    """Check that the session accepts another call after each cancellation."""
    for outcome in kit.at_each_point(_cancel_once):
        if outcome.next_call_error:
            raise ConformanceError(outcome.next_call_error, outcome.frames)


def recovers_after_cleanup(kit: Kit) -> None:
    """Check that no clean-up leaves the target in a state that misleads the next run."""
    outcomes = list(kit.at_each_point(_cancel_once))
    for outcome in outcomes:
        if outcome.cleanup_error and outcome.caveat:
            raise InconclusiveError(outcome.cleanup_error + outcome.caveat)
        if outcome.cleanup_error:
            raise ConformanceError(outcome.cleanup_error, outcome.frames)
    for outcome in outcomes:
        require_no_lost_script(kit, outcome.lost_script, outcome.frames)


def _require_response(outcome: CancelOutcome) -> None:
    if not outcome.answered:
        message = f"no response within {GRACE_S:g} s after a cancel at {outcome.op}"
        if outcome.cleaned_up:
            message += ": its clean-up takes too long"
        elif not outcome.abandoned:
            message += ': cancel that operation, or give it "cleanup": true if it is clean-up'
        raise ConformanceError(message, outcome.frames)


def _cancel_once(kit: Kit, point: InterruptPoint) -> CancelOutcome:
    """Return the outcome of cancelling at a point, cached for use by several scenarios."""
    outcome = kit.cancel_outcomes.setdefault(point, Once()).get(lambda: _cancel(kit.fork(), point))
    kit.monitor.merge(outcome.monitor)
    return outcome


def _cancel(kit: Kit, point: InterruptPoint) -> CancelOutcome:
    """Cancel at a point, without waiting again for a failure seen at an earlier one."""
    earlier = _earlier(kit, point)
    with kit.ready() as conversation:
        call = hold(conversation, kit, point)
        if call.held is None:
            return CancelOutcome(op=str(point), monitor=kit.monitor)
        op = f"{point} ({call.held['method']})"
        if conversation.read_until(lambda frame: is_response(frame, call.id), _EARLY_S) is not None:
            return CancelOutcome(
                op=op, monitor=kit.monitor, returned_early=True, frames=conversation.log.frames
            )
        if not all(other.answered for other in earlier):
            return CancelOutcome(op=op, monitor=kit.monitor)
        conversation.send({"method": "cancel", "params": {"id": call.id}})
        served_before = len(conversation.served)
        answered = _answered(conversation, call.id, call.held)
        if not answered and _is_unmarked_cleanup(kit, point, call.held):
            conversation.serve(call.held)
            answered = bool(conversation.read_until(lambda new: is_response(new, call.id), GRACE_S))
        cleaned_up = conversation.served[served_before:]
        next_call_error = cleanup_error = lost_script = ""
        if answered and not any(other.next_call_error for other in earlier):
            try:
                kit.require_alive(conversation, f"after a cancel at {op}")
            except ConformanceError as exc:
                next_call_error = str(exc)
        if cleaned_up and answered and not next_call_error:
            try:
                recover(conversation, kit, point)
                lost_script = describe_lost_script(kit, f"the clean-up of a cancel at {op}")
            except ConformanceError as exc:
                cleanup_error = f"after the clean-up of a cancel at {op}: {exc}"
        return CancelOutcome(
            op=op,
            monitor=kit.monitor,
            answered=answered,
            abandoned=is_cleanup(call.held) or id_key(call.held["id"]) in conversation.abandoned,
            next_call_error=next_call_error,
            cleaned_up=cleaned_up,
            cleanup_error=cleanup_error,
            lost_script=lost_script,
            caveat=kit.caveat,
            frames=conversation.log.frames,
        )


def _is_unmarked_cleanup(kit: Kit, point: InterruptPoint, op: Frame) -> bool:
    """Return whether the operation also follows a cancel at the point before, as from ``defer``."""
    points = kit.interrupt_points()
    index = points.index(point)
    return index > 0 and signature(op) in _cancel_once(kit, points[index - 1]).cleaned_up


def _earlier(kit: Kit, point: InterruptPoint) -> list[CancelOutcome]:
    """Return the outcomes known so far for earlier points."""
    before = takewhile(lambda other: other != point, kit.interrupt_points())
    outcomes = [
        kit.cancel_outcomes[other].result for other in before if other in kit.cancel_outcomes
    ]
    return [outcome for outcome in outcomes if outcome is not None]


def _answered(conversation: Conversation, id: object, held: Frame | None) -> bool:
    """Wait for a cancelled call, acknowledging cancelled operations and serving its clean-up."""
    waiting = [held] if held is not None else []
    conversation.rejects_operations = held is not None
    if held is not None and is_cleanup(held):
        conversation.serve(waiting.pop())

    def stop(frame: Frame) -> bool:
        if held is None and is_op(frame) and not (is_cleanup(frame) or conversation.abandoned):
            waiting.append(frame)
            return True
        for op in [other for other in waiting if id_key(other["id"]) in conversation.abandoned]:
            waiting.remove(op)
            conversation.send_error(op, -32800, "cancelled")
        return is_response(frame, id)

    received = conversation.read_until(stop, GRACE_S + _MARGIN_S)
    while received is not None and is_op(received):
        received = conversation.read_until(stop, GRACE_S + _MARGIN_S)
    conversation.rejects_operations = False
    return received is not None


SCENARIOS: dict[str, Scenario] = {
    "V2-OR-05": waits_for_operations,
    "V2-GR-01": responds_in_time,
    "V2-GR-02": immediate_cancel,
    "V2-CA-02": cancels_operation,
    "V2-CO-01": responds_at_every_point,
    "V2-CO-02": survives_at_every_point,
    "V2-CO-03": recovers_after_cleanup,
}
