"""Describe the scripts of built-in actions, instead of printing them.

A script reaches a result in two ways: as the command that a step runs, or as a file that a step
installs. Only the views use the shortened result, so records, JSON and fingerprints stay whole.
"""

from __future__ import annotations

import re
from functools import cache
from pathlib import PureWindowsPath
from typing import TypeVar

from msgspec.structs import replace

from preflight.builtin_actions import BUILTIN_FOLDERS
from preflight.events import (
    Change,
    Event,
    ItemFinished,
    MessageFacts,
    Outlook,
    TargetStarted,
    TaskFinished,
)
from preflight_tui.views.tasks.task_keys import builtin_action_of

E = TypeVar("E", bound=Event)

_COMMAND_MODULES = ("shell", "powershell")
# Unlike a short command such as "systemctl daemon-reload", which is worth reading.
_SCRIPT = re.compile(r"\bsh -\w*c |\.ps1\b|[$;|]")
_LABEL = "a built-in script"
_MESSAGES = {
    "would_run": f"would run {_LABEL}",
    "ran": f"ran {_LABEL}",
    "nothing_to_do": f"{_LABEL} finds nothing to do",
}
_MIN_SCRIPT_LINES = 10  # a shorter file holds settings, or stands for hidden content


class OwnScripts:
    """Rewrites the results of built-in actions' steps. Give it every event of a run."""

    def __init__(self) -> None:
        self._modules: dict[str, str] = {}  # of the steps, by key

    def describe(self, event: E) -> E:
        """Return the event to show. Only the result of a step differs from the original."""
        if isinstance(event, TargetStarted) and event.actions:
            actions = {action.key: action for action in event.actions}
            for task in event.tasks:
                if task.key not in self._modules and builtin_action_of(task.key, actions):
                    self._modules[task.key] = task.module
        if not isinstance(event, TaskFinished | ItemFinished):
            return event
        module = self._modules.get(event.task)
        if module == "file":
            return replace(event, changes=[describe_file(change) for change in event.changes])
        if module not in _COMMAND_MODULES:
            return event
        message, facts = event.message, event.message_facts
        if _is_script(facts, module):
            message, facts = _MESSAGES[facts.outcome], _labelled(facts)
        if isinstance(event, TaskFinished) and event.outlook is not None:
            event = replace(event, outlook=_without_params(event.outlook, module))
        return replace(event, message=message, message_facts=facts)


def _is_script(facts: MessageFacts, module: str) -> bool:
    if facts.command:
        return facts.is_cut or bool(_SCRIPT.search(facts.command))
    return facts.runs_command and module == "powershell"  # shell has counted the lines instead


def _labelled(facts: MessageFacts) -> MessageFacts:
    return replace(facts, command=_LABEL, is_cut=False)


def _without_params(outlook: Outlook, module: str) -> Outlook:
    if _is_script(facts := outlook.intent_facts, module):
        outlook = replace(outlook, intent=f"run {_LABEL}", intent_facts=_labelled(facts))
    return replace(outlook, details=[])


def describe_file(change: Change) -> Change:
    """Reduce one of our installed scripts to one line, and those that hold the user's values."""
    texts = change.before or "", change.after or ""
    if texts[1].count("\n") < _MIN_SCRIPT_LINES:
        return change
    prefixes = _setting_prefixes(PureWindowsPath(change.path).name)
    if prefixes is None:
        return change
    (old_code, old_values), (code, values) = (_split(text, prefixes) for text in texts)
    title = f"(a built-in script of {len(code) + len(values)} lines)"
    old_title = title if old_code == code else "(another version of the script)"
    before = None if change.before is None else "\n".join([old_title, *old_values])
    return Change(path=change.path, before=before, after="\n".join([title, *values]))


def _split(text: str, prefixes: tuple[str, ...]) -> tuple[list[str], list[str]]:
    """Return the lines of code, and the lines with the user's values."""
    lines = text.splitlines()
    values = [line for line in lines if line.startswith(prefixes)]
    return [line for line in lines if line not in values], values


@cache
def _setting_prefixes(name: str) -> tuple[str, ...] | None:
    """Return how the templated lines of our script ``name`` begin, or None if there is none."""
    for path in (path for folder in BUILTIN_FOLDERS for path in folder.rglob("*")):
        if path.name == name and any(path.glob("*.sh")):  # its parts, which have no templates
            return ()
        if path.suffix in (".sh", ".ps1", ".js") and path.name in (name, f"{name}.sh"):
            lines = path.read_text(encoding="utf-8").splitlines()
            if len(lines) >= _MIN_SCRIPT_LINES:
                return tuple(line.partition("{{")[0] for line in lines if "{{" in line)
    return None
