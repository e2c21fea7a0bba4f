"""Warn about a secret that a template puts into a script without ``quote``.

This only warns: the task itself refuses a value that the shell would really change.
Here, nothing is decrypted. Templates are rendered with a stand-in for every secret, which so passes
through variables, inputs and loops as in a run. If it comes out intact, it was not quoted.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from itertools import islice

from preflight.modules import BUILTINS
from preflight.parsing.nested import TextJoiner, texts_in
from preflight.plan.offline import OfflineRenderer
from preflight.plan.planner import TargetPlan
from preflight.plan.task_reads import TaskReads
from preflight.project.playbook.model import Playbook, TaskSpec
from preflight.scripting.quoting import STAND_IN, occurrences
from preflight.secrets.usage import UsageScanner
from preflight.templating.scope import Scope
from preflight.warnings import NamedWarning, Warn

_MAX_ITEMS = 1000
_PLACEHOLDER = re.compile(r"""\{\{(?:'[^']*'|"[^"]*"|[^'"])*?\}\}""")
_MESSAGE = (
    "has a secret in its text, so the shell may cut it or print a part: "
    'pass it under env:, and read it as "$NAME", or $env:NAME in PowerShell'
)


def unquoted_secrets(
    plans: Iterable[TargetPlan], entries: Collection[str], playbook: Playbook
) -> Iterator[NamedWarning]:
    """Yield one warning for each script that gets an unquoted secret on any target."""
    remaining = [
        (task, param)
        for task in playbook.tasks
        if task.module in BUILTINS and (command := BUILTINS[task.module].command)
        for param in command.scripts
        if "{{" in str(task.params.get(param))
    ]
    if not entries or not remaining:
        return
    reads, joiner = TaskReads(playbook), TextJoiner()
    for plan in plans:
        scanner = UsageScanner(plan, entries, reads, joiner)
        finder = _Finder(plan, reads)
        for task, param in list(remaining):
            if task.key in plan.skipped_by_tag or not scanner.may_use_secret(task):
                continue
            if finder.has_unquoted_secret(task, str(task.params[param])):
                remaining.remove((task, param))
                text = f"the {param} {_MESSAGE}"
                yield task.warning(Warn.UNQUOTED_SECRET.saying(text, is_advisory=True))


class _Finder:
    """Renders one target's scripts with the stand-in."""

    def __init__(self, plan: TargetPlan, reads: TaskReads) -> None:
        self._variables = reads.with_role_values(plan.vars)
        self._renderer = OfflineRenderer(
            plan.vars, plan.names(), find_secret=lambda _name: STAND_IN
        )

    def has_unquoted_secret(self, task: TaskSpec, script: str) -> bool:
        for scope in islice(self._renderer.each_item(task), _MAX_ITEMS):
            runs = self._renderer.runs(task, scope)
            if (runs.value or not runs.is_known) and self._in_script(task, script, scope):
                return True
        return False

    def _in_script(self, task: TaskSpec, script: str, scope: Scope) -> bool:
        whole = self._renderer.value(script, scope)
        if whole.error:  # one placeholder, such as a registered result, must not hide the others
            parts = _PLACEHOLDER.findall(script)
            return any(self._in_placeholder(task, part, scope) for part in parts)
        is_secret_script = str(whole.value).strip() == STAND_IN  # which is meant as code
        # Without its apostrophe, the stand-in does not disturb the script's own quotes.
        word = STAND_IN.replace("'", "_")
        text = re.sub(STAND_IN, word, str(whole.value), flags=re.IGNORECASE)
        command = BUILTINS[task.module].command
        found = occurrences(word, text, powershell=bool(command and command.runs_powershell))
        return any(place != "literal" for _, place in found) and not is_secret_script

    def _in_placeholder(self, task: TaskSpec, placeholder: str, scope: Scope) -> bool:
        rendered = self._renderer.value(placeholder, scope)
        if not (rendered.error and rendered.secrets):
            return _has_stand_in(rendered.value)
        # A filter such as from_json rejects the stand-in, so any quote on the way has to count.
        definitions: list[Mapping[str, object]] = [self._variables]
        for action in task.actions:
            definitions += [action.inputs.given, action.inputs.defaults]
        return "quote" not in _reachable_words(placeholder, definitions)


def _has_stand_in(value: object) -> bool:
    return any(STAND_IN in text.lower() for text in texts_in(value))


def _reachable_words(template: str, definitions: list[Mapping[str, object]]) -> set[str]:
    """Return the words in a template, and in the variables that it names at any depth."""
    words: set[str] = set()
    pending = [template]
    while pending:
        for word in set(re.findall(r"\w+", pending.pop())) - words:
            words.add(word)
            pending += texts_in([variables.get(word) for variables in definitions])
    return words
