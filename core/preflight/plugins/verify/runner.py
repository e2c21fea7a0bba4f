"""Decide for ``plugin verify`` whether a plugin meets each requirement of the protocol.

A *requirement* is one rule of the protocol (``requirements.py``). Most have a *scenario*, a
function that starts its own plugin processes through a *kit* and raises if the plugin breaks the
rule. The others are *monitored*: every conversation of every scenario watches for a violation.
A requirement is tested only after those in its ``after`` have passed, so one defect is reported
once.

Scenarios that need no real target run in parallel. Load can make a plugin slow, so a failed
scenario is rerun alone and only that result counts.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterable, Mapping
from concurrent.futures import Future, ThreadPoolExecutor, wait
from contextlib import closing
from typing import Literal

import msgspec

from preflight.plugins.verify.conversation import ConformanceError, Monitor
from preflight.plugins.verify.driver import kill_all
from preflight.plugins.verify.kit import (
    InconclusiveError,
    Kit,
    NotApplicableError,
    Scenario,
    ScriptError,
    Subject,
)
from preflight.plugins.verify.requirements import (
    BASELINE_ID,
    BY_ID,
    LIVENESS_ID,
    NEEDS,
    REQUIREMENTS,
    Requirement,
)
from preflight.plugins.verify.targets import KitTarget, MemoryTarget

Status = Literal["passed", "failed", "n/a"]


_POLL_S = 0.05


class Verdict(msgspec.Struct, frozen=True, kw_only=True):
    """The result of one requirement. ``seen`` describes the failure or why it was skipped.

    ``is_inconclusive`` marks an apparent failure that the simulated target may have caused.
    ``blocked_by`` is the ID of the requirement whose failure kept this one from being tested.
    ``unanswered_scripts`` are those whose result the in-memory target made up.
    """

    requirement: Requirement
    status: Status
    seen: str = ""
    is_inconclusive: bool = False
    blocked_by: str = ""
    has_failed_script: bool = False  # that of --reset or --look
    is_unobserved: bool = False  # see Baseline
    unanswered_scripts: frozenset[str] = frozenset()
    frames: list[str] = []


Scenarios = Mapping[str, Scenario]
Verdicts = Mapping[str, Verdict]


def verify(
    subject: Subject,
    scenarios: Scenarios,
    *,
    on_verdict: Callable[[Verdict], None] = lambda verdict: None,
) -> list[Verdict]:
    """Return a verdict for every requirement, calling ``on_verdict`` after each scenario.

    Requirements that are monitored across all scenarios are decided last.
    """
    verdicts: dict[str, Verdict] = {}
    monitors: dict[str, Monitor] = {}
    with closing(_evaluate_all(Kit(subject), scenarios)) as results:
        for verdict, kit in results:
            id = verdict.requirement.id
            if "params" in verdict.requirement.needs:  # the others do not test the plugin's work
                scripts = frozenset(kit.monitor.unanswered_scripts)
                verdict = msgspec.structs.replace(verdict, unanswered_scripts=scripts)
            verdicts[id], monitors[id] = verdict, kit.monitor
            if id in scenarios:
                on_verdict(verdict)

    # A violation that any scenario has seen fails the monitored requirement.
    monitor = Monitor()
    for requirement in REQUIREMENTS:
        monitor.merge(monitors[requirement.id])
    for id, failure in monitor.violations.items():
        if verdicts[id].status != "failed":
            verdicts[id] = Verdict(
                requirement=BY_ID[id], status="failed", seen=failure.message, frames=failure.frames
            )
    # The rule about when output may arrive is untested if the plugin never sent any.
    if verdicts["V2-OR-04"].status == "passed" and not monitor.output_count:
        order = verdicts["V2-OR-04"].requirement
        verdicts[order.id] = Verdict(requirement=order, status="n/a", seen="it sent no output")
    return [verdicts[requirement.id] for requirement in REQUIREMENTS]


def _evaluate_all(kit: Kit, scenarios: Scenarios) -> Generator[tuple[Verdict, Kit]]:
    """Yield each final verdict with the kit that produced it."""
    verdicts: dict[str, Verdict] = {}
    for requirement in _dependency_order([BY_ID[LIVENESS_ID]]):  # nearly all others depend on these
        kit = kit.fork()
        verdicts[requirement.id] = _evaluate(kit, requirement, scenarios, verdicts)
        yield verdicts[requirement.id], kit
    with _ParallelPass(kit, scenarios, verdicts) as parallel:
        for requirement in _dependency_order(REQUIREMENTS):
            if requirement.id in verdicts:
                continue
            if result := parallel.result(requirement.id):
                verdicts[requirement.id], used_kit = result
                kit.baseline = used_kit.baseline or kit.baseline
            else:  # undecided, and the parallel scenarios have ended, so this one runs alone
                kit = used_kit = kit.fork()
                verdicts[requirement.id] = _evaluate(kit, requirement, scenarios, verdicts)
            yield verdicts[requirement.id], used_kit


class _ParallelPass:
    """Evaluate the remaining requirements concurrently on in-memory targets.

    Failures, their dependents and scenarios that need a real target are left undecided.
    """

    def __init__(self, kit: Kit, scenarios: Scenarios, verdicts: Verdicts) -> None:
        self._kit = kit.fork()
        self._kit.is_alone = False
        if kit.target.is_real:
            self._kit.target = MemoryTarget()
        self._kit.cancel_outcomes = {}
        self._scenarios = scenarios
        self._verdicts = dict(verdicts)
        self._futures: dict[str, Future[tuple[Verdict, Kit] | None]] = {}
        self._pool = ThreadPoolExecutor(len(REQUIREMENTS))  # tasks block on their prerequisites
        for requirement in _dependency_order(REQUIREMENTS):
            if requirement.id not in verdicts and not _needs_real_target(requirement, kit.target):
                self._futures[requirement.id] = self._pool.submit(self._evaluate, requirement)

    def __enter__(self) -> _ParallelPass:
        return self

    def __exit__(self, *_: object) -> None:
        """Stop any scenarios that are still running."""
        self._kit.limiter.close()
        while wait(self._futures.values(), _POLL_S).not_done:
            kill_all()
        self._pool.shutdown()

    def result(self, id: str) -> tuple[Verdict, Kit] | None:
        """Return a result. If it is undecided, wait for all scenarios to end and return None."""
        result = self._futures[id].result() if id in self._futures else None
        if result is None:
            wait(self._futures.values())
        return result

    def _evaluate(self, requirement: Requirement) -> tuple[Verdict, Kit] | None:
        """Wait for the prerequisites, then run the scenario. Return None if it must run alone."""
        kit, verdicts = self._kit.fork(), self._verdicts.copy()
        for id in requirement.after:
            if id in verdicts:
                continue
            prerequisite = self._futures[id].result() if id in self._futures else None
            if prerequisite is None:
                return None
            verdicts[id] = prerequisite[0]
            kit.baseline = prerequisite[1].baseline or kit.baseline
        verdict = _evaluate(kit, requirement, self._scenarios, verdicts)
        return None if verdict.status == "failed" or verdict.is_inconclusive else (verdict, kit)


def _needs_real_target(requirement: Requirement, target: KitTarget) -> bool:
    """Return whether a requirement must run on the real target.

    That holds for those that use params, and for all if the target cannot be reset: the first apply
    then leaves nothing for later scenarios to change.
    """
    return target.is_real and ("params" in requirement.needs or not target.is_resettable)


def _dependency_order(requirements: Iterable[Requirement]) -> list[Requirement]:
    """Sort requirements so that each follows its prerequisites."""
    ordered: dict[str, Requirement] = {}
    for requirement in requirements:
        for entry in (*_dependency_order(BY_ID[id] for id in requirement.after), requirement):
            ordered.setdefault(entry.id, entry)
    return list(ordered.values())


def _evaluate(
    kit: Kit, requirement: Requirement, scenarios: Scenarios, verdicts: Verdicts
) -> Verdict:
    """Run the scenario of a requirement, if it applies. ``verdicts`` has its prerequisites."""
    if failed := _failed_prerequisite(requirement, verdicts):
        seen = f"not tested because {failed} failed"
        return Verdict(requirement=requirement, status="n/a", seen=seen, blocked_by=failed)
    reason = _skip_reason(kit, requirement, verdicts)
    if reason:
        return Verdict(requirement=requirement, status="n/a", seen=reason)
    try:
        if scenario := scenarios.get(requirement.id):  # the others are monitored in every scenario
            scenario(kit)
    except InconclusiveError as exc:
        return Verdict(requirement=requirement, status="n/a", seen=str(exc), is_inconclusive=True)
    except ScriptError as exc:
        return Verdict(requirement=requirement, status="n/a", seen=str(exc), has_failed_script=True)
    except NotApplicableError as exc:
        return Verdict(requirement=requirement, status="n/a", seen=f"{exc}{kit.caveat}")
    except ConformanceError as exc:
        return _verdict_after_failure(exc, kit, requirement)
    is_unobserved = kit.baseline is not None and kit.baseline.is_unobserved
    return Verdict(
        requirement=requirement, status="passed", seen=kit.note, is_unobserved=is_unobserved
    )


def _verdict_after_failure(error: ConformanceError, kit: Kit, requirement: Requirement) -> Verdict:
    """Fail a requirement, unless generated params or the in-memory target may be the cause."""
    last = kit.conversations[-1] if kit.conversations else None
    is_plain_call = requirement.id in (LIVENESS_ID, BASELINE_ID)
    stderr = clues = ""
    if last is not None and last.has_timed_out:
        stderr = last.driver.quoted_stderr
        clues = kit.caveat + stderr
    elif is_plain_call:
        clues = kit.caveat

    if is_plain_call and kit.generated:
        flags = " and ".join(f"--{name}" for name in kit.generated)
        message = f"{error}, with {kit.generated_note}: specify {flags}{clues}"
        return Verdict(requirement=requirement, status="n/a", seen=message, is_inconclusive=True)
    if requirement.concerns_target_state and kit.caveat:
        message = f"{error}{kit.caveat}{stderr}"
        return Verdict(requirement=requirement, status="n/a", seen=message, is_inconclusive=True)
    frames = error.frames
    if not frames and last is not None:
        frames = last.log.frames
    return Verdict(requirement=requirement, status="failed", seen=f"{error}{clues}", frames=frames)


def _failed_prerequisite(requirement: Requirement, verdicts: Verdicts) -> str:
    for id in requirement.after:
        if verdicts[id].status == "failed":
            return id
        if verdicts[id].blocked_by:
            return verdicts[id].blocked_by
    return ""


def _skip_reason(kit: Kit, requirement: Requirement, verdicts: Verdicts) -> str:
    prerequisites = [verdicts[id] for id in requirement.after]
    for need in requirement.needs:
        if kit.missing(need):
            return NEEDS[need]
    return next((verdict.seen for verdict in prerequisites if verdict.status == "n/a"), "")
