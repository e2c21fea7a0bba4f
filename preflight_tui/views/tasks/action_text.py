"""Describe an action, and write the task that uses it."""

from __future__ import annotations

import yaml

from preflight.events import to_json
from preflight.project.playbook.raw import RawAction
from preflight.templating.inputs import Input
from preflight_tui.views.text.sanitize import plain

_PLACEHOLDERS = {"bool": "false", "int": "0", "list": "[]"}


def is_required(spec: Input) -> bool:
    """Return whether a task must give the input."""
    return spec.required and spec.default is None


def default_text(spec: Input) -> str:
    """Return an input's default as JSON, or else whether it is required."""
    if spec.default is None:
        return "required" if spec.required else ""
    return to_json(spec.default).decode()


def task_names(action: RawAction) -> list[str]:
    return [str(task.get("name") or next(iter(task), "")) for task in action.tasks]


def snippet(ref: str, action: RawAction) -> list[str]:
    """Return the lines of a task that uses the action. Optional inputs are comments."""
    title = ref.rpartition("/")[2].partition("@")[0].replace("-", " ").capitalize()
    lines = [f"- name: {_scalar(title)}", f"  uses: {_scalar(ref)}"]
    inputs = sorted(action.inputs.items(), key=lambda item: not is_required(item[1]))
    if inputs:
        lines.append("  with:")
    for name, spec in inputs:
        placeholder = _PLACEHOLDERS.get(spec.type or "", '""')
        if is_required(spec):
            lines.append(f"    {_scalar(name)}: {placeholder}  # required")
        else:
            lines.append(f"    # {_scalar(name)}: {default_text(spec) or placeholder}")
    if inputs and not is_required(inputs[0][1]):  # "with" must not be empty
        name, spec = inputs[0]
        if spec.default is None or "{{" in default_text(spec):
            lines[2] = "  # with:"
        else:
            lines[3] = f"    {_scalar(name)}: {default_text(spec)}"
    return [plain(line) for line in lines]


def _scalar(text: str) -> str:
    """Return text as YAML, quoted if necessary."""
    try:
        is_plain = yaml.safe_load(f"key: {text}") == {"key": text}
    except (yaml.YAMLError, ValueError):
        is_plain = False
    return text if is_plain else to_json(text).decode()
