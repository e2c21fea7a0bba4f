"""Scenarios for idempotence, for reported outcomes, and for recovery after a kill."""

from __future__ import annotations

import json
from collections.abc import Sequence

import msgspec

from preflight.events.masking.excerpts import excerpt
from preflight.plugins.extensions import DEVICE, OUTCOMES
from preflight.plugins.protocol import DeviceInfo, Response
from preflight.plugins.results import OUTCOME_MEMBERS, Outcome, read_outcome
from preflight.plugins.verify.conversation import (
    CallOutcome,
    ConformanceError,
    Conversation,
    Frame,
    Violation,
)
from preflight.plugins.verify.kit import (
    Baseline,
    InconclusiveError,
    InterruptPoint,
    Kit,
    NotApplicableError,
    Scenario,
)

_READ_ONLY_ID = "V2-IM-02"
_RESET = "--reset SCRIPT, to undo the change that an earlier scenario made"
_INTERRUPTED_NOTE = (
    'the run after an interrupted apply got "interrupted": true. Only a run from the same checkout '
    "gets this flag, so keep a mark on the target for work that must not be lost"
)


def record_baseline(kit: Kit) -> None:
    """Check, apply and check again, as the baseline for later scenarios."""
    if kit.offers(DEVICE) and not _is_device(kit):
        raise NotApplicableError("it needs a device: add a mock to the inventory, and specify -t")
    with kit.ready() as conversation:
        before = kit.state()
        checked = _succeed(conversation, kit, "check")
        if checked.result.get("needs_change") is False:
            if changed := _difference(before, kit.state()):
                message = f"check changed {changed}"
                if not kit.caveat:  # otherwise a script that did not run may have undone it
                    failure = Violation(message, conversation.log.frames)
                    kit.monitor.violations.setdefault(_READ_ONLY_ID, failure)
                raise NotApplicableError(message)
            hint = "--params that need a change" if kit.target.is_resettable else _RESET
            raise NotApplicableError(f"check finds nothing to do: specify {hint}")
        applied = _succeed(conversation, kit, "apply")
        state = kit.state()
        scripts = kit.target.scripts.finished(kit.target.writes())
        still_needs_change = _predicts_change(_succeed(conversation, kit, "check"), kit)
        is_watched = _is_device(kit) or (kit.target.is_real and state is not None)
        kit.baseline = Baseline(
            check_ops=checked.op_count,
            apply_ops=applied.op_count,
            still_needs_change=still_needs_change,
            state=state,
            scripts=scripts,
            is_unobserved=not (checked.op_count or applied.op_count or is_watched),
        )
    kit.note = kit.generated_note


def check_is_read_only(kit: Kit) -> None:
    """Compare the target before and after a check."""
    with kit.ready() as conversation:
        before = kit.state()
        if before is None:
            raise NotApplicableError("specify --look to compare a real target's state")
        _succeed(conversation, kit, "check")
        if changed := _difference(before, kit.state()):
            raise ConformanceError(f"check changed {changed}")


def converges(kit: Kit) -> None:
    """Check that the baseline's final check needed no change."""
    baseline = _baseline(kit)
    if baseline.still_needs_change and not (baseline.check_ops or _is_device(kit)):
        raise NotApplicableError("its check does not inspect the target")
    if baseline.still_needs_change:
        with kit.ready() as conversation:
            for method in ("check", "apply", "check"):
                conversation.call(method, kit.params)
            raise ConformanceError("check still reports needs_change after apply")


def apply_again(kit: Kit) -> None:
    """Apply twice and compare the target."""
    with kit.ready() as conversation:
        _succeed(conversation, kit, "check")
        _succeed(conversation, kit, "apply")
        before = kit.state()
        _succeed(conversation, kit, "apply")
        if changed := _difference(before, kit.state()):
            raise ConformanceError(f"the second apply changed {changed}")


def outcomes(kit: Kit) -> None:
    """Check and apply as a plain apply does, and compare the answers with the target."""
    if not kit.offers(OUTCOMES):
        raise NotApplicableError(f"the plugin does not offer {OUTCOMES}")
    with kit.ready() as conversation:
        before = kit.state()
        checked = _succeed(conversation, kit, "check", apply_follows=True).result
        if changed := _difference(before, kit.state()):
            raise ConformanceError(f"check with apply_follows changed {changed}")
        applied = _succeed(conversation, kit, "apply").result
        _outcome_of("check", checked)
        outcome = _outcome_of("apply", applied)
        changed = _difference(before, kit.state())
        if changed and not checked["needs_change"]:
            raise ConformanceError(f"check with apply_follows missed the change of {changed}")
        if changed and outcome.changed is False:
            raise ConformanceError(f"apply reported no change, but changed {changed}")


def _outcome_of(method: str, result: Frame) -> Outcome:
    members = {name: result.get(name) for name in OUTCOME_MEMBERS}
    try:
        return read_outcome(msgspec.convert(members, Response))
    except ValueError as exc:
        raise ConformanceError(f"the result of {method}: {exc}") from exc


def killed_anywhere(kit: Kit) -> None:
    """Kill the plugin at each operation and check that a new process recovers."""
    # A lost script is reported last, so that it hides no certain failure at a later point.
    for lost_script, frames in list(kit.at_each_point(_killed_at)):
        require_no_lost_script(kit, lost_script, frames)
    kit.note = _INTERRUPTED_NOTE


def _killed_at(kit: Kit, point: InterruptPoint) -> tuple[str, list[str]]:
    with kit.ready() as conversation:
        hold(conversation, kit, point)
    with kit.ready(reset=False) as conversation:
        try:
            recover(conversation, kit, point)
        except ConformanceError as exc:
            message = f"after a kill at {point}: {exc}"
            raise ConformanceError(message, exc.frames or conversation.log.frames) from exc
        return describe_lost_script(kit, f"a kill at {point}"), conversation.log.frames


def describe_lost_script(kit: Kit, interruption: str) -> str:
    """Describe an answered script of the baseline that a recovery has left out, or return ""."""
    script = kit.target.scripts.first_lost(_baseline(kit).scripts)
    return script and (
        f"after {interruption} and the next run, {excerpt(script)!r} has not run as in an "
        "uninterrupted apply: keep a mark on the target until the script has run, "
        "or give its answer read_only: true if it only reads"
    )


def require_no_lost_script(kit: Kit, description: str, frames: Sequence[str]) -> None:
    """Fail for a lost script only with ``--strict``, because the script may only read."""
    if description and kit.subject.is_strict:
        raise ConformanceError(description, frames)
    if description:
        raise InconclusiveError(description)


def hold(conversation: Conversation, kit: Kit, point: InterruptPoint) -> CallOutcome:
    """Run up to an interruption point and leave its operation pending."""
    if point.method == "apply":
        conversation.call("check", kit.params)
    return conversation.call(point.method, kit.params, hold_at=point.number)


def recover(conversation: Conversation, kit: Kit, point: InterruptPoint) -> None:
    """Check that a run after an interruption ends like the baseline."""
    baseline = _baseline(kit)
    interrupted = point.method == "apply"
    if _succeed(conversation, kit, "check", interrupted=interrupted).result["needs_change"]:
        _succeed(conversation, kit, "apply", interrupted=interrupted)
    if changed := _difference(baseline.state, kit.state()):
        raise ConformanceError(f"the next run differs from an uninterrupted one in: {changed}")
    if _predicts_change(_succeed(conversation, kit, "check"), kit) != baseline.still_needs_change:
        raise ConformanceError("the next run's final check differs from an uninterrupted run's")


def _succeed(conversation: Conversation, kit: Kit, method: str, **flags: bool) -> CallOutcome:
    set_flags = {name: True for name, is_set in flags.items() if is_set}
    outcome = conversation.call(method, {**kit.params, **set_flags})
    if outcome.error:
        raise ConformanceError(f"{method} failed: {outcome.error}", conversation.log.frames)
    if method == "check" and not isinstance(outcome.result.get("needs_change"), bool):
        message = f"expected a boolean needs_change, got {excerpt(json.dumps(outcome.result), 300)}"
        raise ConformanceError(message, conversation.log.frames)
    return outcome


def _predicts_change(check: CallOutcome, kit: Kit) -> bool:
    """Return whether a check has found work. If it cannot predict, only its changes count."""
    if kit.offers(OUTCOMES) and check.result.get("cannot_predict") is True:
        return bool(check.result.get("changes"))
    return check.result["needs_change"] is True


def _is_device(kit: Kit) -> bool:
    return isinstance(kit.target.info, DeviceInfo)


def _baseline(kit: Kit) -> Baseline:
    if kit.baseline is None:
        raise NotApplicableError("there was no uninterrupted run to compare with")
    return kit.baseline


def _difference(old: dict[str, bytes] | None, new: dict[str, bytes] | None) -> str:
    """Name up to five entries that differ. Empty if none does or a snapshot is missing."""
    if old is None or new is None:
        return ""
    names = sorted(name for name in {*old, *new} if old.get(name) != new.get(name))
    notes = dict.fromkeys(old.keys() - new.keys(), " (gone)")
    notes |= dict.fromkeys(new.keys() - old.keys(), " (new)")
    return ", ".join(name + notes.get(name, "") for name in names[:5])


SCENARIOS: dict[str, Scenario] = {
    "V2-IM-01": record_baseline,
    _READ_ONLY_ID: check_is_read_only,
    "V2-IM-03": converges,
    "V2-IM-04": apply_again,
    "V2-EX-08": outcomes,
    "V2-KO-01": killed_anywhere,
}
