"""Choose the command to run next, with the targets, tags and variables of this run.

Each kind of run has a table of rules, and the first rule that applies decides.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import NamedTuple, TypeAlias

from msgspec.structs import replace

from preflight.events import RunFinished
from preflight.events.masking import MASK
from preflight.request import is_erased
from preflight.warnings import Warn
from preflight_tui.views.results.model import Results
from preflight_tui.views.results.problems import NOTICES, Kind
from preflight_tui.views.results.script_run import is_script
from preflight_tui.views.rollout.halts import ONE_FIRST, noted_rollout
from preflight_tui.views.text.command_line import (
    Invocation,
    arguments,
    flag,
    kept_variables,
    rollout_flags,
    typed,
)

_EARLIER_EDIT = "If the fix is in an earlier task or its files, use apply instead of retry."
_HALF_MADE = "If a task has made only a part of its changes, retry refuses it: save a new review."
_FIX_FIRST = "Fix or revert the change first, unless the halt had another cause."
_UNTRIED = "If the change is still bad, the command below breaks another machine."
_UNKNOWN_SOAK = (
    "The halted rollout's waves and soak are not known here. If its soak was longer, add --soak."
)
_SAME_VARIABLES = "If a value of -e caused the halt, correct it or leave it out."
_UNKNOWN_APPLY = "repeat the apply; if it had --reviewed, first save a new review with check --save"
_MIN_NEXT_TIMEOUT_S = 60


class Step(NamedTuple):
    label: str
    command: str
    caveat: str = ""


def _with_halted_rollout(invocation: Invocation, results: Results) -> Invocation:
    """Give a run without waves the flags of the rollout whose halt it has met."""
    request = invocation.request
    if request.bundle or (
        results.waves.plan is not None and not results.problems.halts.has_refused
    ):
        return invocation
    rollout = results.problems.halts.rollout(recorded=request.rollout)
    return invocation._replace(request=replace(request, rollout=rollout))


class _Run:
    """The facts about a finished run that the rules ask for."""

    def __init__(self, results: Results, end: RunFinished, invocation: Invocation | None) -> None:
        self.results = results
        self.end = end
        self.halts = results.problems.halts
        self.invocation = invocation and _with_halted_rollout(invocation, results)
        self.review = invocation.request.review if invocation else None
        self.review_file = invocation.review_file if invocation else None
        self.is_bundle = invocation is not None and invocation.request.bundle
        self.is_rollout = results.waves.plan is not None
        self.problems = {problem.kind for problem in results.problems.all()}.difference(NOTICES)
        self.is_complete = not results.cancelled_by and end.status not in ("cancelled", "crashed")
        self.has_changes = results.change_count() > 0

    @property
    def needs_fix(self) -> bool:
        halt = self.results.waves.outcome.halt
        if halt is not None and not halt.by_operator:
            return not halt.needs_apply  # which follows an edit or another run, not a fault
        return bool(self.problems - {Kind.OFFLINE, Kind.SURVIVED})

    @property
    def is_only_offline(self) -> bool:
        return self.problems == {Kind.OFFLINE} and self.is_complete

    @property
    def is_ready_to_apply(self) -> bool:
        return self.is_complete and self.has_changes and not self.needs_fix

    @property
    def would_undo_a_newer_apply(self) -> bool:
        results = self.results
        return results.problems.is_checkout_stale or results.waves.outcome.is_overtaken

    @property
    def lacks_only_unreviewed_targets(self) -> bool:
        """Whether the offline targets were also offline for the review, which approves nothing."""
        offline = set(self.results.outcomes().get("offline", ()))
        return self.is_only_offline and bool(self.review and offline <= {*self.review.unreachable})

    @property
    def overlooks_broken_machine(self) -> bool:
        """Whether ``-t`` misses the machine with an open halt, without excluding it."""
        selectors = self.invocation.request.targets if self.invocation else ()
        if not selectors:
            return False
        terms = {term.strip() for selector in selectors for term in selector.split(",")}
        missing = self.halts.to_begin_with.difference(self.results.run.targets)
        return any(f"!{name}" not in terms for name in missing)

    @property
    def awaited(self) -> list[str]:
        """The machines with an open halt that a rollout waited for, but could not reach."""
        halt, offline = self.results.waves.outcome.halt, self.results.outcomes().get("offline", ())
        selected = self.results.run.targets
        return [n for n in halt.waits_for if n in offline or n not in selected] if halt else []

    @property
    def bypassed_halt_with_tags(self) -> bool:
        """Whether the tags left out a task of an open halt, so that no repeat can close it."""
        if self.invocation is None or self.review is not None or not self.is_complete:
            return False
        request = self.invocation.request
        is_held = self.halts.has_refused or self.awaited
        return bool(request.tags or request.skip_tags) and not is_held and self.halts.lacks_a_task

    @property
    def fix_first(self) -> str:
        return "" if self.results.are_halted_machines_healthy else _FIX_FIRST

    @property
    def halt_caveat(self) -> str:
        caveats = [self.fix_first] if self.halts.to_begin_with and self.fix_first else []
        if self.invocation and self.invocation.request.rollout is ONE_FIRST:
            caveats.append(_UNKNOWN_SOAK)
        return " ".join(caveats)

    @property
    def halted_with_variables(self) -> bool:
        """Whether a ``-e`` may be the fault. It may as well be needed, so the command keeps it."""
        has_halted = self.results.waves.outcome.halt is not None and self.needs_fix
        return has_halted and bool(self.invocation and self.invocation.request.overrides)

    @property
    def has_no_unfinished_task(self) -> bool:
        return self.results.has_only_loose_errors

    @property
    def only_failed_health_checks(self) -> bool:
        is_health = self.problems <= {Kind.UNHEALTHY, Kind.HEALTH_UNKNOWN}
        return bool(self.problems) and is_health and self.is_complete and not self.has_changes

    @property
    def failed_after_a_change(self) -> bool:
        """The fault may then be in what an earlier task has installed, which a retry leaves out."""
        failed = set(self.results.outcomes().get("failed", ()))
        groups = self.results.differences.groups()
        return any(group.is_change and not failed.isdisjoint(group.targets) for group in groups)

    @property
    def longer_timeout_s(self) -> int:
        """The limit for the next run, if this one has run out of the time that a flag gave it."""
        if self.results.cancelled_by != "timeout" or self.invocation is None:
            return 0
        limit_s = self.invocation.request.settings.get("timeout")
        return round(max(_MIN_NEXT_TIMEOUT_S, 2 * limit_s)) if limit_s else 0

    @property
    def label(self) -> str:
        if self.needs_fix:
            return "Next, after a fix"
        return "Next, once online" if self.is_only_offline else "Next"

    def again(self, command: str, *more: str, label: str = "") -> Step | None:
        """Offer ``command`` with this run's arguments. A replay does not know them."""
        if self.invocation is None:
            return None
        words = [command, *arguments(self.invocation, command), *more]
        caveat = self.halt_caveat if command == "apply" else ""
        return Step(label or self.label, typed(words), caveat)


def _nothing(_: _Run) -> None:
    return None


def _repeat_command(run: _Run) -> Step | None:
    if run.invocation is not None and run.invocation.request.stdin is not None:
        return None  # a retry would lack the input
    if is_erased(Path(run.results.run.path)):
        return None
    return Step("To repeat it where it did not succeed", typed(["retry", run.end.run_id]))


def _repeat_with_apply(_: _Run) -> Step:
    """The command is not spelled out, since its params may have a password."""
    return Step("To make the changes, repeat the command with", "--apply")


def _health(run: _Run) -> Step | None:
    return run.again("health")


def _check(run: _Run) -> Step | None:
    return run.again("check", *flag("--save", run.review_file))


def _check_all(run: _Run) -> Step | None:
    """A rollout has to begin with the machine at which the halt is open."""
    if run.invocation is None:
        return None
    everywhere = run.invocation._replace(request=replace(run.invocation.request, targets=[]))
    words = ["check", *arguments(everywhere, "check"), *flag("--save", run.review_file)]
    return Step("Next, with the broken machine", typed(words), _FIX_FIRST)


def _update_and_check(run: _Run) -> Step | None:
    if run.is_bundle:  # it has no checkout, and the error says what to do
        return None
    save = flag("--save", run.review_file)
    return run.again("check", *save, label="Next, after updating this checkout")


def _go_back(run: _Run) -> Step | None:
    """Offer the same command without the warning. A review has to be made again for that."""
    label, ignore = "To roll back on purpose", flag("--ignore-warning", Warn.NEWER_COMMIT.value)
    if run.results.is_check:
        return run.again("check", *flag("--save", run.review_file), *ignore, label=label)
    if run.review is not None:
        save = flag("--save", run.review_file or "review.json")
        return run.again("check", *save, *ignore, label=label)
    return run.again("apply", *ignore, label=label)


def _new_review(run: _Run, label: str = "") -> Step | None:
    return run.again("check", *flag("--save", run.review_file or "review.json"), label=label)


def _save_again(run: _Run) -> Step | None:
    return _new_review(run, "After fixing that")


def _apply_what_was_checked(run: _Run) -> Step | None:
    if run.invocation and run.review_file:
        waves = rollout_flags(run.invocation.request.rollout)
        words = ["apply", *flag("--reviewed", run.review_file), *waves]
        names = run.invocation.withheld()
        flags = " ".join(f"--secret-var {name}=@FILE" for name in names)
        asks = f"It asks for {', '.join(names)} again. In a script, add {flags}." if names else ""
        return Step("Next", typed(words), f"{run.halt_caveat} {asks}".strip())
    return run.again("apply", label="Next")


def _same_apply(run: _Run, label: str = "") -> Step | None:
    """A review approves each change once, and a fix voids it. So a new review takes its place."""
    if run.review is not None:
        return _new_review(run, label)
    if run.invocation is None and run.is_rollout:
        return Step(label or run.label, _UNKNOWN_APPLY)
    if run.invocation and (limit_s := run.longer_timeout_s):
        request = run.invocation.request
        longer = replace(request, settings={**request.settings, "timeout": limit_s})
        words = ["apply", *arguments(run.invocation._replace(request=longer), "apply")]
        return Step(f"{run.label}, with more time", typed(words))
    return run.again("apply", label=label)


def _go_on_without(run: _Run) -> Step | None:
    """Until the machine answers and is selected, the same apply would be refused again."""
    if run.invocation is None:
        return None
    names, request = run.awaited, run.invocation.request
    targets = [*request.targets, *(f"!{name}" for name in names)]
    narrowed = run.invocation._replace(request=replace(request, targets=targets))
    step = _same_apply(_Run(run.results, run.end, narrowed), f"To go on without {', '.join(names)}")
    return step and step._replace(caveat=_UNTRIED)


def _close_halt(run: _Run) -> Step | None:
    """After a bypass or a repair without waves, offer the rollout that can close the halt."""
    if run.invocation is None or run.review is not None:
        return None
    request = run.invocation.request
    rollout = noted_rollout(run.halts.notices)
    if rollout is None:
        rollout = ONE_FIRST
    request = replace(request, tags=[], skip_tags=[], targets=[], rollout=rollout)
    command = "check" if run.invocation.request.targets else "apply"  # which has more machines
    words = [command, *arguments(run.invocation._replace(request=request), command)]
    return Step("To close the halt", typed(words), run.fix_first)


def _retry(run: _Run) -> Step:
    label = run.label
    flags = kept_variables(run.invocation) if run.invocation and run.needs_fix else []
    if limit_s := run.longer_timeout_s:  # a retry would inherit the limit
        label, flags = f"{label}, with more time", [*flags, "--timeout", f"{limit_s}s"]
    caveat = _EARLIER_EDIT if run.review is None and run.failed_after_a_change else ""
    if run.review is not None and not run.is_only_offline:
        caveat = _HALF_MADE
    return Step(label, typed(["retry", run.end.run_id, *flags]), caveat)


_Rule: TypeAlias = tuple[Callable[[_Run], bool], Callable[[_Run], Step | None]]

_AFTER_A_SCRIPT: Sequence[_Rule] = (
    (lambda run: MASK in run.results.run.playbook, _nothing),  # one with a secret is not kept
    (lambda run: not run.results.is_check and run.end.exit_code != 0, _repeat_command),
    (lambda run: run.results.is_check and run.has_changes, _repeat_with_apply),
)
_AFTER_HEALTH: Sequence[_Rule] = ((lambda run: run.end.exit_code != 0, _health),)
_AFTER_A_CHECK: Sequence[_Rule] = (
    (lambda run: run.would_undo_a_newer_apply, _update_and_check),
    (lambda run: run.results.problems.lacks_own_commit, _go_back),
    (lambda run: run.overlooks_broken_machine, _check_all),
    (lambda run: bool(run.end.error), _save_again),
    (lambda run: run.is_ready_to_apply, _apply_what_was_checked),
    (lambda run: bool(run.problems) or not run.is_complete, _check),
)
_AFTER_AN_APPLY: Sequence[_Rule] = (
    (lambda run: Kind.NOT_AS_REVIEWED in run.problems, lambda run: _new_review(run, "Next")),
    (lambda run: run.lacks_only_unreviewed_targets, _new_review),
    (lambda run: run.end.status == "ok" and bool(run.halts.notices), _close_halt),
    (lambda run: run.end.status == "ok", _nothing),
    # The same flags could bring back what was withdrawn, and the error has the right command.
    (lambda run: run.results.problems.is_run_outdated, _nothing),
    (
        lambda run: run.results.problems.has_overlap,
        lambda run: _same_apply(run, "Next, if yours is right (pull or merge theirs first)"),
    ),
    (lambda run: run.would_undo_a_newer_apply, _update_and_check),
    (lambda run: run.results.problems.lacks_own_commit, _go_back),
    (lambda run: run.bypassed_halt_with_tags, _close_halt),
    (lambda run: run.overlooks_broken_machine, _check_all),
    (lambda run: bool(run.awaited), _go_on_without),
    (lambda run: run.halts.has_refused, lambda run: _same_apply(run, "Next")),
    (lambda run: run.has_no_unfinished_task, _nothing),
    (lambda run: run.results.problems.needs_apply, lambda run: _same_apply(run, "Next")),
    # A retry would not bring a fix or a revert to the targets that have passed their wave.
    (lambda run: run.is_rollout, _same_apply),
    (lambda run: run.only_failed_health_checks and run.review is not None, _health),
    (lambda run: run.only_failed_health_checks, _same_apply),
    (lambda run: run.is_bundle and run.review is None, _same_apply),
    (lambda _: True, _retry),
)


def next_step(results: Results, end: RunFinished, invocation: Invocation | None) -> Step | None:
    """Return what to do after a run, if anything. A replay has no ``invocation``."""
    run = _Run(results, end, invocation)
    step = next((offer(run) for applies, offer in _rules_for(results) if applies(run)), None)
    if step and run.halted_with_variables:
        return step._replace(caveat=f"{step.caveat} {_SAME_VARIABLES}".lstrip())
    return step


def _rules_for(results: Results) -> Sequence[_Rule]:
    if is_script(results.run):
        return _AFTER_A_SCRIPT
    if "PREFLIGHT_BUNDLES" in os.environ:  # a stick has no `preflight`
        return ()
    if results.run.health_only:
        return _AFTER_HEALTH
    return _AFTER_A_CHECK if results.is_check else _AFTER_AN_APPLY
