"""Try the built-in modules on throwaway resources, and remove those whatever happens."""

from __future__ import annotations

import secrets
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from pathlib import Path

from preflight.control import RunControl
from preflight.doctor.operations import Operations
from preflight.doctor.report import Report
from preflight.errors import ModuleError, PreflightError
from preflight.events.bus import Bus
from preflight.interfaces.module import TaskContext
from preflight.interfaces.review_gate import NO_REVIEW
from preflight.interfaces.target import Become, Target
from preflight.module_support.trial import Machine, Task, Trial
from preflight.modules import BUILTINS
from preflight.system.cancellation import run_shielded


async def try_modules(machine: Operations, report: Report, limit_s: float) -> None:
    """Report one step for each trial, and list the modules that have none."""
    password = f"{secrets.token_urlsafe(24)}aA1!"  # the suffix satisfies complexity rules
    report.secrets.add(password)
    info = machine.target.info
    subject = Machine(machine.name, machine.windows, info.init, password, machine.path)
    untried: list[str] = []
    for name, builtin in BUILTINS.items():
        if info.runtime_kind not in builtin.requires.runtimes:
            continue
        trial = builtin.trial(subject) if builtin.trial else None
        if trial is None:
            untried.append(name)
            continue
        step = f"module {name}"
        if trial.privileged and not machine.privileged:
            report.add(step, "skipped", "needs elevation")
            continue
        run = _TrialRun(trial, machine, limit_s)
        try:
            await report.run(step, run.run_phases(), None)
        finally:
            if run.needs_cleanup:
                await report.clean_up(f"{name} {machine.name}", run.remove(), limit_s)
    report.add("other modules", "skipped", ", ".join(sorted(untried)))


@asynccontextmanager
async def standalone_context(
    target: Target, task: str, bus: Bus, become: Become | None = None
) -> AsyncGenerator[TaskContext]:
    """Provide what a built-in module needs to work on a target outside of a run."""
    async with RunControl(bus).scope(f"{target.name}/{task}") as scope:
        yield TaskContext(
            review=NO_REVIEW,
            target=target,
            task=task,
            scope=scope,
            emit=bus.emit,
            output=lambda _stream, _line: None,
            folder=Path(),
            become=become,
        )


class _TrialRun:
    """One trial in progress. ``needs_cleanup`` is set while its resource may exist."""

    def __init__(self, trial: Trial, machine: Operations, limit_s: float) -> None:
        self.needs_cleanup = False
        self._trial = trial
        self._machine = machine
        self._limit_s = limit_s

    async def run_phases(self) -> str:
        """Run the phases in order and return their names. An error names its phase."""
        trial = self._trial
        phases = {"create": trial.create, "change": trial.change, "remove": trial.remove}
        for phase, tasks in phases.items():
            for task in tasks:
                try:
                    # A cancel waits for the task: a half-created resource may not be removable.
                    changed = await run_shielded(self._converge(task), within_s=self._limit_s)
                except PreflightError as exc:
                    raise ModuleError(f"{phase}: {exc.message}") from exc
                if not changed:
                    raise ModuleError(f"{phase}: the check did not notice that a change is needed")
        self.needs_cleanup = False
        return ", ".join(f"{phase}, check" for phase, tasks in phases.items() if tasks)

    async def remove(self) -> None:
        """Run every removal task, then raise the first error."""
        errors: list[PreflightError] = []
        for task in self._trial.remove:
            try:
                await self._converge(task)
            except PreflightError as exc:
                errors.append(exc)
        if errors:
            raise errors[0]

    async def _converge(self, task: Task) -> bool:
        """Check, apply and check again. Return whether a change was needed."""
        name, args = task
        module, target = BUILTINS[name].module, self._machine.target
        become = self._machine.become if self._trial.privileged else None
        async with standalone_context(target, name, Bus("doctor"), become) as ctx:
            if not (await module.check(args, ctx)).needs_change:
                return False
            self.needs_cleanup = bool(self._trial.remove)
            await module.apply(args, ctx)
            if (check := await module.check(args, ctx)).needs_change:
                raise ModuleError(f"the next check still finds a difference: {check.message}")
        return True
