"""Keep a task from reading a custom fact whose command has failed, unless it expects null."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from contextlib import suppress

from msgspec.structs import replace

from preflight.errors import PreflightError
from preflight.events.warning_gate import WarningError
from preflight.parsing.nested import as_dict, texts_in
from preflight.project.playbook.model import TaskSpec
from preflight.project.playbook.task_texts import read_template_beside
from preflight.project.playbook.used_vars import Text, task_vars, texts_of
from preflight.run.context import TargetContext
from preflight.templating.scope import Scope
from preflight.warnings import Warn
from preflight.warnings.policy import error_text

_NAME = Warn.CUSTOM_FACT_FAILED
_ONLY_THE_FACT = r"\{\{\s*facts\.own\.(\w+)\s*\}\}"


class _GuardedFacts(dict[str, object]):
    """The custom facts, of which the ``refused`` ones raise when a template reads them."""

    def __init__(self, facts: Mapping[str, object], refused: Mapping[str, str]) -> None:
        super().__init__(facts)
        self._refused = refused

    def __getitem__(self, key: str) -> object:
        if key in self._refused:
            fix = f"correct its command, or write facts.own.{key} | default('VALUE', true)"
            raise WarningError(_NAME, error_text(f"{self._refused[key]}: {fix}", _NAME))
        return super().__getitem__(key)


def root_scope(context: TargetContext, spec: TaskSpec) -> Scope:
    """Return the target's scope for one task.

    Only an actual read raises, so a task that its ``when`` skips first does not fail.
    """
    scope = context.scope
    if not scope.failed_facts or _NAME in spec.ignored_warnings:
        return scope
    if not context.run.warning_gate.policy.is_error(_NAME):
        return scope
    names = set(_without_fallback(context, spec))
    refused = {name: cause for name, cause in scope.failed_facts.items() if name in names}
    own = _GuardedFacts(as_dict(scope.facts["own"]), refused)
    return replace(scope, facts={**scope.facts, "own": own})


def _without_fallback(context: TargetContext, spec: TaskSpec) -> Iterator[str]:
    """Yield the custom facts that a task mentions, but never tests for a value."""
    from preflight.templating.null_tests import null_tested  # imports Jinja, which is slow

    texts = list(texts_of(spec))
    if template := read_template_beside(spec, context.playbook):
        texts.append(Text(template[1], spec.item_names, texts[0].inputs, file=True))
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
