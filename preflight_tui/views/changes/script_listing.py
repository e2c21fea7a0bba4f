"""Print each script of a built-in action once, on lines of its own.

A step's params often hold one script twice, to check and to apply, and a list of arguments is a
single line of JSON. Here a label takes the script's place, and its text follows the first use.
"""

from __future__ import annotations

import re
from hashlib import sha256
from textwrap import indent

import msgspec
from msgspec.structs import replace

from preflight.events import Outlook
from preflight.system.patterns import lazy_pattern
from preflight_tui.views.changes.differences import UserTask

_LIST_PARAM = lazy_pattern(r"^\w+: \[.*", re.MULTILINE)
_JSON_STRING = lazy_pattern(r'"(?:[^"\\]|\\.)*"')
_SCRIPT_PARAM = lazy_pattern(r"^(\w*script|unless):((?:\n+ .*)+)", re.MULTILINE)


class ScriptListing:
    """Remembers the scripts that it has listed, so all that it returns must be shown, in order."""

    def __init__(self) -> None:
        self._labels: dict[str, str] = {}  # by indented script

    def of_task(self, task: UserTask) -> UserTask:
        if not task.is_action:
            return task
        steps = [
            [replace(group, outlook=self.of_step(group.outlook)) for group in variants]
            for variants in task.steps
        ]
        return replace(task, steps=steps)

    def of_step(self, outlook: Outlook) -> Outlook:
        listed = len(self._labels)
        details = [self._with_labels(params) for params in outlook.details]
        details += [f"{label}:\n{script}" for script, label in list(self._labels.items())[listed:]]
        return replace(outlook, details=details)

    def _with_labels(self, params: str) -> str:
        params = _SCRIPT_PARAM.sub(lambda param: f"{param[1]}: {self._label(param[2])}", params)
        return _LIST_PARAM.sub(lambda param: _JSON_STRING.sub(self._argument, param[0]), params)

    def _argument(self, quoted: re.Match[str]) -> str:
        try:
            text = msgspec.json.decode(quoted[0], type=str)
        except msgspec.DecodeError:  # masking can break the quoting
            return quoted[0]
        return self._label(indent(text, "  ")) if "\n" in text.strip() else quoted[0]

    def _label(self, script: str) -> str:
        script = script.strip("\n")
        digest = sha256(script.encode(errors="replace")).hexdigest()
        return self._labels.setdefault(script, f"<script {digest[:6]}>")
