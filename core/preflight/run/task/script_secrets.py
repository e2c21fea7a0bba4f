"""Refuse a script in which the shell would change a secret.

Two renderings must agree. The one with the real values shows whether a value has a character that
is special where it stands. The one with a stand-in shows whether the filter ``quote`` was used.
"""

from __future__ import annotations

import re
from collections.abc import Collection
from contextlib import suppress

from msgspec.structs import replace

from preflight.errors import PreflightError
from preflight.interfaces.module import TaskContext
from preflight.parsing.nested import texts_in
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.scripting.quoting import STAND_IN, occurrences, survives
from preflight.templating.scope import Scope
from preflight.templating.template import render
from preflight.warnings import Warn

_ADVICE = 'pass it under env:, and read it as "$NAME", or $env:NAME in PowerShell'
_CUT = f"has a secret with a character that the shell would interpret: {_ADVICE}"
_QUOTED_TWICE = (
    "has the filter quote inside quotation marks, which adds apostrophes to the secret: "
    f"remove the quotation marks, or {_ADVICE}"
)
_INNER_SHELL = r"\b(ssh|eval)\s|\b(su|runuser|\w*sh|powershell)\s(.*\s)?-\w*[cC]\w*\s"
_OTHER_LANGUAGE = r"#!(?!.*(sh|powershell)\b(?!\S*/))"  # a folder such as /home/josh is no shell
_MIN_PART_CHARS = 4  # a shorter field of a secret may be in the script by chance


def guard_scripts(inputs: TaskInputs, ctx: TaskContext) -> None:
    """Raise if a secret would not arrive whole. Even the check may run a script."""
    items, spec, command = inputs.items, inputs.spec, inputs.module.command
    if command is None:
        return
    params = [name for name in command.scripts if "{{" in str(spec.params.get(name))]
    if not params:
        return
    is_windows = ctx.target.info.runtime_kind == "windows-powershell"
    powershell = command.runs_powershell or is_windows
    for index, _ in items.runnable(params):
        if not inputs.secrets:
            continue
        scope = items.loop.with_item(inputs.scope, index) if items.is_loop else inputs.scope
        for param in params:
            if problem := _problem(str(spec.params[param]), scope, items.secrets, powershell):
                ctx.warn(Warn.UNQUOTED_SECRET.saying(f"the {param} {problem}"))
                if error := ctx.run.warning_gate.task_error(ctx.target.name, ctx.task):
                    raise error
                return


def _problem(template: str, scope: Scope, names: Collection[str], powershell: bool) -> str:
    values = {value for name in list(names) if isinstance(value := scope.secret(name), str)}

    def add_parts(source: object, result: object) -> None:
        parts = [text for text in texts_in(result) if len(text) >= _MIN_PART_CHARS]
        if isinstance(result, dict | list) and any(text in values for text in texts_in(source)):
            values.update(parts)

    script = str(render(template, replace(scope, on_derived=add_parts)))
    if re.match(_OTHER_LANGUAGE, script):
        return ""
    sketch = None
    with suppress(PreflightError):  # a filter such as from_json rejects the stand-in
        sketch = str(render(template, _with_stand_in(scope)))
    for value in values:
        if value.strip() in ("", script.strip()):
            continue  # a secret that is the whole script is meant as code
        if sketch and _is_quoted_twice(value, script, sketch, powershell):
            return _QUOTED_TWICE
        if (sketch is None or STAND_IN in sketch) and _is_cut(value.strip(), script, powershell):
            return _CUT
    return ""


def _with_stand_in(scope: Scope) -> Scope:
    def find(name: str) -> str | None:
        return None if scope.secret(name) is None else STAND_IN

    outer = scope.outer and _with_stand_in(scope.outer)
    return replace(scope, secret=find, on_derived=Scope().on_derived, outer=outer)


def _escaped(value: str, powershell: bool) -> str:
    return value.replace("'", "''" if powershell else "'\"'\"'")


def _is_cut(value: str, script: str, powershell: bool) -> bool:
    if "'" in value:
        script = script.replace(_escaped(value, powershell), "x")
    found = occurrences(value, script, powershell=powershell)
    return not all(survives(value, place, powershell=powershell) for _, place in found)


def _starts_shell(script: str) -> bool:
    """Return whether the last line hands a command to another shell."""
    return bool(re.search(_INNER_SHELL, script.replace("\\\n", " ").rpartition("\n")[2]))


def _is_quoted_twice(value: str, script: str, sketch: str, powershell: bool) -> bool:
    """``quote`` leaves a plain word as it is, and its result may be meant for an inner shell."""

    def is_in_quotes(secret: str, text: str) -> bool:
        return any(
            place in ("single", "double")
            and not (_starts_shell(text[:start]) and survives(value, place, powershell=powershell))
            for start, place in occurrences(
                f"'{_escaped(secret, powershell)}'", text, powershell=powershell
            )
        )

    sketch = sketch.replace(STAND_IN, "x")  # an unescaped apostrophe would open a quote
    is_plain = not powershell and re.fullmatch(r"[\w@%+=:,./-]+", value, re.ASCII)
    return not is_plain and is_in_quotes(STAND_IN, sketch) and is_in_quotes(value, script)
