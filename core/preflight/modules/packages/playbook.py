"""What the whole playbook wants of packages, so that one task does not undo another.

Most tasks declare their packages before the run. Those that read a registered result or a package
file cannot, so each task also records its packages for the tasks after it.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from itertools import takewhile

from preflight.errors import ModuleError, PreflightError
from preflight.events import Change
from preflight.interfaces.effects import EXISTENCE, Effects
from preflight.interfaces.module import PackageTask, TaskContext
from preflight.modules.packages.files import identify, read_header
from preflight.project.playbook.model import resolve_source


def record_task(wants: Mapping[str, bool], plan: Sequence[Change], ctx: TaskContext) -> None:
    """Tell the later tasks which packages this one lists, and whether it has some to install."""
    tasks = ctx.run.package_tasks.setdefault(ctx.target.name, {})
    tasks[ctx.task, ctx.item_index] = PackageTask(
        wants,
        is_builtin=ctx.builtin_inputs is not None,
        is_pending=ctx.dry_run and any(change.after for change in plan),
    )


def earlier_tasks(ctx: TaskContext) -> list[PackageTask]:
    """Return the records of the tasks and loop items before this one."""
    tasks = ctx.run.package_tasks.get(ctx.target.name, {})
    return [tasks[key] for key in takewhile(lambda key: key != (ctx.task, ctx.item_index), tasks)]


async def pinned_packages(ctx: TaskContext) -> list[str]:
    """Return the packages to which a task gives a version, or that it installs from a file."""
    planned = ctx.run.planned_effects()
    names = {name for name, version in _claims(planned, repr("version")) if version != ""}
    for effects in planned:
        if (task := effects.task) and task.spec.module == "system_package" and _will_run(effects):
            with suppress(ModuleError, OSError):  # reported when that task runs
                if src := str(task.args.get("src") or ""):
                    path = resolve_source(src, task.spec.folders(task.playbook))
                    header = await asyncio.to_thread(read_header, path)
                    names.add((await identify(src, header, ctx))[0])
                elif file := task.args.get("remote_src"):
                    names.add((await identify(str(file), b"", ctx))[0])
    return sorted(names)


def spared_packages(architecture: str, ctx: TaskContext) -> set[str]:
    """Return what ``autoremove`` must leave: all that is listed, even under a false condition."""
    listed = _claims(ctx.run.planned_effects(), EXISTENCE)
    listed += [entry for task in earlier_tasks(ctx) for entry in task.wants.items()]
    present = {_as_in_plan(name, architecture) for name, exists in listed if exists}
    absent = {_as_in_plan(name, architecture) for name, exists in listed if not exists}
    wanted = {name for name, exists in final_wishes(architecture, ctx).items() if exists}
    return (present - absent) | wanted


def final_wishes(architecture: str, ctx: TaskContext) -> dict[str, bool]:
    """Return whether each package is installed after the last task that lists it and will run."""
    # A built-in action may choose its packages by what is installed, and would then accept a rival.
    own_tasks = [task for task in earlier_tasks(ctx) if not task.is_builtin]
    listed = [entry for task in own_tasks for entry in task.wants.items()]
    listed += _claims(filter(_will_run, ctx.run.planned_effects()), EXISTENCE)
    return {_as_in_plan(name, architecture): bool(exists) for name, exists in listed}


def _will_run(effects: Effects) -> bool:
    task = effects.task
    try:
        return task is None or ("never" not in task.spec.tags and task.is_enabled(task.spec))
    except PreflightError:  # reported when that task runs
        return False


def _as_in_plan(name: str, architecture: str) -> str:
    """Return a package's name without the native ``architecture``, which is empty for dnf."""
    plain, _, suffix = name.partition(":")
    return plain if suffix in (architecture, "all", "any", "native") else name


def _claims(tasks: Iterable[Effects], aspect: str) -> list[tuple[str, object]]:
    return [
        (str(claim.subject[1]), claim.value)
        for effects in tasks
        for claim in effects.claims or ()
        if claim.subject[0] == "package" and claim.aspect == aspect
    ]
