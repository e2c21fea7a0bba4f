"""What the whole playbook wants of packages, so that one task does not undo another."""

from __future__ import annotations

from preflight.interfaces.effects import EXISTENCE
from preflight.interfaces.module import TaskContext


def pinned_packages(ctx: TaskContext) -> list[str]:
    """Return the packages to which a task gives a version."""
    return sorted({name for name, version in _claims(ctx, repr("version")) if version != ""})


def wanted_packages(ctx: TaskContext) -> set[str]:
    """Return the packages that a task installs and none removes."""
    return {name for name, _ in _claims(ctx, EXISTENCE)} - unwanted_packages(ctx)


def unwanted_packages(ctx: TaskContext) -> set[str]:
    """Return the packages that a task removes."""
    return {name for name, exists in _claims(ctx, EXISTENCE) if not exists}


def _claims(ctx: TaskContext, aspect: str) -> list[tuple[str, object]]:
    return [
        (str(claim.subject[1]), claim.value)
        for effects in ctx.run.planned_effects()
        for claim in effects.claims or ()
        if claim.subject[0] == "package" and claim.aspect == aspect
    ]
