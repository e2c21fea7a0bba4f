"""Run built-in modules through the runner, without a project."""

from __future__ import annotations

from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import cast

from preflight.control import RunControl
from preflight.engine.run_config import builtin_inputs
from preflight.events import TaskFinished, TaskStarted
from preflight.events.bus import Bus
from preflight.interfaces.module import Module, Requirements
from preflight.interfaces.target import Target
from preflight.modules import BUILTINS
from preflight.plan.planner import TargetPlan
from preflight.project.inventory.hosts import Host
from preflight.project.playbook.model import TaskSpec
from preflight.run.context import RunContext
from preflight.run.runner import Runner, RunOptions
from preflight.templating.scope import Scope
from tests.support.events import Recorder


class BuiltinModules:
    """The built-in modules."""

    def get(self, name: str) -> Module:
        return BUILTINS[name].module

    def is_plugin(self, name: str) -> bool:
        return name not in BUILTINS

    def requires(self, name: str) -> Requirements:
        return BUILTINS[name].requires


async def run_tasks(
    target: Target, folder: Path, *tasks: dict[str, object], dry_run: bool = False, sink=None
) -> list[TaskFinished]:
    """Run tasks, each a module's name with its params, on a target that is not yet entered.

    A task with ``cancelled`` is cancelled while the one before it reports its end.
    """
    bus = Bus("run")
    control = RunControl(bus)
    seen = Recorder(bus)
    if sink is not None:
        bus.add_sink(sink)

    def cancel_next(event) -> None:
        if isinstance(event, TaskFinished):
            number = int(event.task) + 1
            if number < len(tasks) and tasks[number].get("cancelled"):
                control.cancel(f"{event.target}/{number}", "operator")

    bus.add_sink(cancel_next)

    @asynccontextmanager
    async def open_modules(_target: str, _names: Scope) -> AsyncGenerator[BuiltinModules]:
        yield BuiltinModules()

    context = RunContext(
        make_target=lambda _: target,
        open_modules=open_modules,
        control=control,
        emit=bus.emit,
        emit_lines=bus.emit_lines,
        hide=bus.hide,
        playbook=folder / "site.yml",
        dry_run=dry_run,
        module_inputs=builtin_inputs,
    )
    specs = [
        TaskSpec(
            key=str(number),
            name=str(number),
            module=str(module),
            params=params,
            barrier="barrier" in task,
            ignore_errors="ignore_errors" in task,
            for_each=task.get("for_each"),
            read_only="read_only" in task,
            changed_when=task.get("changed_when"),
            failed_when=task.get("failed_when"),
            when=task.get("when"),
            register=task.get("register", ""),
            reads={str(key): tasks[key]["register"] for key in task.get("reads", [])},
            check_ahead="check_ahead" in task,
            always="always" in task,
            timeout=task.get("timeout"),
            on_change=cast("list[str]", task.get("on_change", [])),
        )
        for number, task in enumerate(tasks)
        for module, params in task.items()
        if isinstance(params, dict)
    ]
    host = Host(name="here", transport="local")
    plan = TargetPlan(
        host=host, vars={}, tasks=specs, skipped_by_tag=frozenset(), needs_facts=False
    )
    await Runner([plan], context, RunOptions(playbook="site", version="0")).run()
    order = [event.task for event in seen.events if isinstance(event, TaskStarted | TaskFinished)]
    assert order == sorted(order, key=int)
    return seen.of(TaskFinished)
