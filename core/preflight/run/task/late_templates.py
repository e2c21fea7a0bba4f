"""Refuse a mistake in a template file that validation could not find, before the task's check."""

from __future__ import annotations

from preflight.interfaces.module import TaskContext
from preflight.plan.planner import TargetPlan
from preflight.run.context import TargetContext, TemplateGuards
from preflight.run.inputs.task_inputs import TaskInputs


def guard_templates(
    guards: TemplateGuards, context: TargetContext, inputs: TaskInputs, ctx: TaskContext
) -> None:
    """Raise if the file of an item that runs has a certain mistake."""
    spec, params = inputs.spec, inputs.module.sources.templates
    variables = {k: v for k, v in inputs.scope.vars.items() if k not in spec.reads.values()}
    plan = TargetPlan(host=context.host, vars=variables, tasks=[spec])
    names: dict[str, None] = {}
    for _, args in inputs.items.runnable():
        if not any(touch.verb == "deletes" for touch in inputs.effects(args).touches):
            names |= {str(args[param]): None for param in params if args.get(param)}
    for name in names:
        for warning in guards.mistakes(spec, inputs.read_template(name) or "", plan):
            ctx.warn(warning.with_text(f"{name}: {warning.text}"))
    if error := ctx.run.warning_gate.task_error(ctx.target.name, ctx.task):
        raise error
