"""Keep a task from reading a custom fact whose command has failed, unless it expects null."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import suppress
from functools import cache

from preflight.errors import PreflightError
from preflight.events.warning_gate import WarningError
from preflight.parsing.nested import texts_in
from preflight.project.playbook.model import TaskSpec
from preflight.project.playbook.task_texts import Text, all_texts
from preflight.project.playbook.used_vars import task_vars
from preflight.run.context import TargetContext
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.templating.scope import Scope
from preflight.templating.template import render
from preflight.warnings import Warn
from preflight.warnings.policy import error_text

_NAME = Warn.CUSTOM_FACT_FAILED
_ONLY_THE_FACT = r"\{\{\s*facts\.own\.(\w+)\s*\}\}"


def root_scope(context: TargetContext, spec: TaskSpec) -> Scope:
    """Return the target's scope for one task.

    Only an actual read raises, so a task that its ``when`` skips first does not fail.
    """
    scope = context.scope
    if not scope.failed_facts or _NAME in spec.ignored_warnings:
        return scope
    if not context.run.warning_gate.policy.is_error(_NAME):
        return scope
    from preflight.templating.guarded_facts import with_guard  # few runs need it

    @cache
    def refused(file: str | None) -> set[str]:
        return set(_without_fallback(context, spec, file))

    def find_refusal(name: str, file: str | None) -> WarningError | None:
        if name not in scope.failed_facts or name not in refused(file):
            return None
        fix = f"correct its command, or write facts.own.{name} | default('VALUE', true)"
        return WarningError(_NAME, error_text(f"{scope.failed_facts[name]}: {fix}", _NAME))

    return with_guard(scope, find_refusal)


def require_facts_of_config(inputs: TaskInputs) -> None:
    """Raise if a plugin's config reads a failed fact. The plugin gets it without this guard."""
    if inputs.scope.failed_facts:
        render(inputs.module.config, inputs.scope.root)


def _without_fallback(context: TargetContext, spec: TaskSpec, file: str | None) -> Iterator[str]:
    """Yield the custom facts that a task and one template file mention, but never test."""
    from preflight.templating.null_tests import null_tested  # imports Jinja, which is slow

    texts = all_texts(spec, context.module_inputs(spec.module).config, [file] if file else [])
    variables: dict[str, object] = {}
    with suppress(PreflightError):  # a broken template fails its task anyway
        variables = task_vars(context.scope.vars, spec, texts)
    texts += map(Text, texts_in(variables))

    tested = {
        path[-1]
        for text in texts
        for path in null_tested(text.text, text.names, condition=text.condition, file=text.file)
    }
    # A variable or an input may only pass the fact on, and be tested in its place.
    for values in (variables, *(action.inputs.given for action in spec.actions)):
        for name, value in values.items():
            alias = re.fullmatch(_ONLY_THE_FACT, value) if isinstance(value, str) else None
            if alias and name.partition(" ")[0] in tested:
                tested.add(alias[1])
    for name in context.scope.failed_facts.keys() - tested:
        mention = re.compile(rf"\bown(?:\.|\[['\"]){name}\b")
        if any(mention.search(text.text) for text in texts):
            yield name
