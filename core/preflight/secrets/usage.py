"""Find and decrypt the secrets that a plan uses, before any target is contacted.

``engine/lifecycle.py`` calls :func:`decrypt_plan_secrets` before the first event, so that every
event can be masked. Bundles and validation use the same search, :func:`used_names`.

A template may compute a secret's name, so searching its text is not enough. The search has two
stages: a quick look at the text finds the tasks that *may* use a secret, and only those are then
rendered offline, with a placeholder for each secret's value.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from itertools import islice
from pathlib import Path
from typing import Literal

import msgspec

from preflight.errors import ConfigError, PreflightError, Problem
from preflight.parsing.nested import TextJoiner, texts_in
from preflight.plan.offline import UNKNOWN, OfflineRenderer
from preflight.plan.planner import TargetPlan
from preflight.plan.task_reads import TaskReads
from preflight.project.playbook.model import Playbook, TaskSpec
from preflight.project.playbook.task_texts import Text
from preflight.secrets.hosts import names_in_host, resolve_credentials
from preflight.secrets.vault import Vault
from preflight.templating.scope import REFERENCE, SECRET_NAME, Scope
from preflight.templating.secret_names import secret_names
from preflight.templating.template import has_secret_function

_SECRET_WORD = "secret"
# Every use of `vars` but `vars.NAME`, such as `vars[site ~ '_secret']` or `vars.get(name)`.
_ANY_VARIABLE = re.compile(r"\bvars\b(?!\.(?!(?:copy|get|items|values)\b)\w)")
_CONTENT_PARAMS = ("content", "line", "block", "replace")
_MAX_ITEMS = 1000  # secrets that only later loop items name are decrypted on use

_Kind = Literal["value", "condition", "file"]
_RENDER = {
    "value": OfflineRenderer.value,
    "condition": OfflineRenderer.condition,
    "file": OfflineRenderer.file,
}


def secret_files(plans: Iterable[TargetPlan], vault: Vault, playbook: Playbook) -> dict[str, Path]:
    """Map the secrets that ``plans`` use to their files. Secret variables have none.

    Raises :class:`ConfigError` if a host or a mandatory task names an unknown secret.
    """
    names = used_names(plans, vault.names, playbook)
    missing: list[Problem] = []
    for name, task in names.items():
        if name in vault.names:
            continue
        if task is None:  # a host names it
            missing.append(Problem(vault.not_found_message(name)))
        elif is_mandatory(task):
            missing.append(task.problem(vault.not_found_message(name)))
    if missing:
        raise ConfigError(missing)
    return {name: vault.path(name) for name in names if name in vault.entries}


def used_names(
    plans: Iterable[TargetPlan], entries: Collection[str], playbook: Playbook
) -> dict[str, TaskSpec | None]:
    """Map each secret that ``plans`` use to a task that needs it, preferably a mandatory one.

    Inventory secrets come first and map to ``None``. Names that depend on facts are missing.
    """
    users: dict[str, TaskSpec | None] = {}
    reads = TaskReads(playbook)
    joiner = TextJoiner()
    scanners = [UsageScanner(plan, entries, reads, joiner) for plan in plans]
    for scanner in scanners:
        users.update(dict.fromkeys(names_in_host(scanner.plan.host)))

    # The tasks that may use a secret are mostly the same for all targets, so they are cached.
    candidates: dict[tuple[object, ...], list[TaskSpec]] = {}
    for scanner in scanners:
        key = (reads.kind_of(scanner.plan), scanner.secret_vars, scanner.has_computed_variable)
        if key not in candidates:
            tasks = scanner.plan.all_tasks
            candidates[key] = [task for task in tasks if scanner.may_use_secret(task)]
        for task in candidates[key]:
            if task.key in scanner.plan.skipped_by_tag:
                continue
            for name in scanner.of(task):
                # Keep a host or a mandatory task: those make a missing secret an error.
                other = users.setdefault(name, task)
                if other is not None and not is_mandatory(other):
                    users[name] = task
    return users


def is_mandatory(task: TaskSpec) -> bool:
    """Return whether a task always runs and its failure is not ignored."""
    conditions = [step.when for step in (task, *task.actions)]
    return all(when in (None, True) for when in conditions) and not task.tolerates_failure


class UsageScanner:
    """Renders one target's templates to see which secrets they read.

    A template that needs facts takes its defaults. If it has none, it counts as reading the
    secrets whose names it spells out.

    Only a template that may reach a secret is rendered: it has ``secret:`` or ``secret()``, or it
    names a variable that leads to one. The mere word, as in a comment or a filter's name, counts
    only where a variable is looked up by a computed name, which no search can follow.
    """

    def __init__(
        self, plan: TargetPlan, entries: Collection[str], reads: TaskReads, joiner: TextJoiner
    ) -> None:
        self.plan = plan
        self._entries = entries
        self._reads = reads
        variables = reads.with_role_values(plan.vars)
        self.secret_vars = secret_vars_pattern(variables, joiner)
        self.has_computed_variable = self.secret_vars is not None and any(
            _has_computed_name(joiner.of(value)) for value in variables.values()
        )

    @cached_property
    def _renderer(self) -> OfflineRenderer:
        return self._new_renderer()

    def may_use_secret(self, task: TaskSpec) -> bool:
        """Return whether any text of a task could refer to a secret."""
        joined = self._reads.joined(task, self.plan)
        if self._names_secret_variable(joined):
            return True
        if _SECRET_WORD not in joined:
            return False
        return any(self._word_counts(task, text) for text in self._reads.texts(task, self.plan))

    def of(self, task: TaskSpec) -> Iterator[str]:
        """Yield the names of the secrets that a task reads."""
        for kind, text, scope in self._templates(task):
            if self._may_reference(task, text, kind):
                rendered = _RENDER[kind](self._renderer, text, scope)
                yield from rendered.secrets
                if rendered.error:
                    yield from sorted(secret_names([text]))

    def writes_secret(self, task: TaskSpec) -> bool:
        """Return whether the file that a task writes contains a secret."""
        if not self.may_use_secret(task) or not self._may_run_on_posix(task):
            return False
        content = next(filter(None, map(task.params.get, _CONTENT_PARAMS)), None)
        files = self._reads.on_target(task, self.plan)
        for scope in self._item_scopes(task):
            template = files.text_of_item(scope)
            for source, rendered in (
                (content, self._renderer.value(content, scope)),
                (template, self._renderer.file(template, scope)),
            ):
                if rendered.secrets or UNKNOWN in str(rendered.value):  # the latter from its item
                    return True
                if rendered.error and secret_names([str(source)], self._entries):
                    return True
        return False

    def _templates(self, task: TaskSpec) -> Iterator[tuple[_Kind, str, Scope]]:
        """Yield each template of a task, with its kind and the scope that renders it."""
        renderer, scopes = self._renderer, self._renderer.scopes
        for text in texts_in(self._reads.config(task)):
            yield "value", text, renderer.root
        for action in task.actions:
            inputs = action.inputs
            for text in texts_in(list(inputs.given.values())):
                yield "value", text, scopes.of(action)
            unset = [value for name, value in inputs.defaults.items() if name not in inputs.given]
            for text in texts_in(unset):
                yield "value", text, scopes.within(action)
        scope = scopes.of(task)
        for text in texts_in([task.for_each, task.name, task.become]):
            yield "value", text, scope
        for text in texts_in([task.when, *task.result_conditions]):
            yield "condition", text, scope
        for text, file_scope in self._files(task):
            yield "file", text, file_scope
        if params := [text for text in texts_in(task.params) if self._may_reference(task, text)]:
            for item_scope in self._item_scopes(task):
                for text in params:
                    yield "value", text, item_scope

    def _files(self, task: TaskSpec) -> Iterator[tuple[str, Scope]]:
        """Yield the template file of each item. One that reads no item is yielded only once."""
        files = self._reads.on_target(task, self.plan)
        texts = {f.text: None for f in files.rendered if self._may_reference(task, f.text, "file")}
        by_item = {text for text in texts if any(name in text for name in task.item_names)}
        if by_item:
            for scope in self._item_scopes(task):
                if (text := files.text_of_item(scope)) in by_item:
                    texts.pop(text, None)
                    yield text, scope
        yield from ((text, self._renderer.scopes.of(task)) for text in texts)

    def _may_run_on_posix(self, task: TaskSpec) -> bool:
        """Return whether a task's conditions may hold on a system that has file modes."""
        for family in ("linux", "darwin"):
            renderer = self._new_renderer(os={"family": family})
            runs = renderer.runs(task, renderer.scopes.of(task))
            if runs.value or not runs.is_known:
                return True
        return False

    def _item_scopes(self, task: TaskSpec) -> Iterator[Scope]:
        return islice(self._renderer.each_item(task), _MAX_ITEMS)

    def _new_renderer(self, os: Mapping[str, object] | None = None) -> OfflineRenderer:
        def find(name: str) -> str | None:
            return UNKNOWN if name in self._entries or SECRET_NAME.fullmatch(name) else None

        variables, target = self.plan.vars, self.plan.names()
        return OfflineRenderer(variables, target, os=os, use_defaults=True, find_secret=find)

    def _may_reference(self, task: TaskSpec, text: str, kind: _Kind = "value") -> bool:
        """Return whether a template is worth rendering."""
        if self._names_secret_variable(text):
            return True
        return _SECRET_WORD in text and self._word_counts(
            task, Text(text, task.item_names, condition=kind == "condition", file=kind == "file")
        )

    def _names_secret_variable(self, text: str) -> bool:
        return self.secret_vars is not None and self.secret_vars.search(text) is not None

    def _word_counts(self, task: TaskSpec, template: Text) -> bool:
        """Return whether a template has the word "secret" in a way that may lead to one."""
        text = template.text
        if _SECRET_WORD not in text:
            return False
        if text.startswith(REFERENCE) or secret_names([text]) or self.has_computed_variable:
            return True
        if self.secret_vars is not None and _has_computed_name(self._reads.joined(task, self.plan)):
            return True
        return has_secret_function(
            text, condition=template.condition, names=template.names, file=template.file
        )


def _has_computed_name(text: str) -> bool:
    return "vars" in text and _ANY_VARIABLE.search(text) is not None


def secret_vars_pattern(
    variables: Mapping[str, object], joiner: TextJoiner
) -> re.Pattern[str] | None:
    """Return a pattern for the variables that refer to a secret, directly or indirectly.

    It matches substrings too, since a false positive only costs one rendering.
    """
    texts = {name: joiner.of(value) for name, value in variables.items()}
    names = {name for name, text in texts.items() if _SECRET_WORD in text}
    while names:
        pattern = re.compile("|".join(map(re.escape, sorted(names))))
        more = {name for name, text in texts.items() if name not in names and pattern.search(text)}
        if not more:
            return pattern
        names |= more
    return None


def decrypt_plan_secrets(
    plans: Sequence[TargetPlan], vault: Vault, playbook: Playbook
) -> list[TargetPlan]:
    """Decrypt the secrets that ``plans`` use, and return the plans with credentials resolved.

    This precedes the first event, so every event is masked. Raises :class:`ConfigError`, except for
    secrets of conditional or ignored tasks, which fail when they run.
    """
    problems: list[Problem] = []
    for name, task in used_names(plans, vault.names, playbook).items():
        try:
            vault.value(name)
        except PreflightError as exc:
            if task is None:
                problems.append(Problem(exc.message))
            elif is_mandatory(task):
                problems.append(task.problem(exc.message))
    if problems:
        raise ConfigError(problems)
    return [
        msgspec.structs.replace(plan, host=resolve_credentials(plan.host, vault.find))
        for plan in plans
    ]
