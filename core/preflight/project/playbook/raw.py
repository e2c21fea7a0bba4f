"""The schemas of playbook and action files, with hints for unsupported keys."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Annotated

import msgspec
from msgspec import Meta

from preflight.parsing.nested import as_dict, as_list, texts_with_paths
from preflight.parsing.suggest import nearest, synonym_in
from preflight.project.playbook.ansible import (
    KEYWORD_HINTS,
    by_name,
    is_off,
    keyword_hint,
    module_hint,
    params_note,
)
from preflight.project.playbook.model import Builtins, ModuleSyntax, OtherModule
from preflight.project.rollout import PARSERS, RolloutOptions
from preflight.project.schema import Violation, violations
from preflight.project.settings import Duration
from preflight.project.warning_names import unknown_warning
from preflight.templating.inputs import Input

_KEY_HINTS = KEYWORD_HINTS | {
    "become_password": "it is a variable: put it under the machine's 'vars' in preflight.yml",
    "environment": "only commands take variables: set the param 'env' of shell or powershell",
    "facts": "define custom facts in preflight.yml",
    "health": "only a playbook has health checks: list them beside its 'tasks'",
    "inputs": "only actions have inputs: create actions/NAME/action.yml and call it with 'uses'",
    "inventory": "it belongs in preflight.yml",
    "targets": "only a playbook has targets: set them above 'tasks', or use 'when'",
    **dict.fromkeys(PARSERS, "it belongs under a playbook's 'rollout'"),
    "warnings": "it belongs in preflight.yml; a task has 'ignore_warnings'",
    "vars": (
        "tasks have no variables: define them in the playbook's 'vars' or the role's "
        "vars/main.yml, or give them to an action under 'with'; a variable cannot read item, so "
        "name the item with 'loop_var' instead"
    ),
}
_ACTION_KEY_HINTS = _KEY_HINTS | {
    "import": "only playbooks can import; call another action with 'uses'",
    "vars": "actions have no variables here: declare 'inputs', or write them in defaults/main.yml",
}
_Condition = Annotated[str, Meta(description="a condition")]
Conditions = _Condition | bool | list[_Condition | bool] | None
"""One condition, or a list in which all must hold."""
_LoopVar = Annotated[
    str,
    Meta(
        pattern=r"^(?!(vars|facts|env|target|index|range)$)[a-z_][a-z0-9_]*$",
        description="an unreserved name of lowercase letters, digits and _",
    ),
]
_ResultName = Annotated[
    str,
    Meta(
        pattern=r"^(?!(vars|facts|env|target|item|index|range|secret|self)$)[A-Za-z_][A-Za-z0-9_]*$",
        description="an unreserved name of letters, digits and _",
    ),
]
_Throttle = Annotated[int, Meta(ge=0, description="a number of targets, or 0 for no limit")]
_Concurrency = Annotated[int, Meta(ge=1, le=1000, description="an integer from 1 to 1000")]
_Retries = Annotated[int, Meta(ge=0, le=100, description="an integer from 0 to 100")]
_ListTemplate = Annotated[str, Meta(pattern=r"\{\{", description="a template that yields a list")]


class _Defaults(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    become: bool | dict[str, object] | None = None


class _Plugin(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    config: dict[str, object] = {}


class RawPlaybook(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The schema of a playbook file."""

    name: str = ""
    description: str = ""
    targets: list[str] | str = []
    defaults: _Defaults = _Defaults()
    become: bool | dict[str, object] | None = None
    vars: dict[str, object] | None = None
    plugins: dict[str, _Plugin] = {}
    rollout: RolloutOptions = RolloutOptions()
    imports: list[str] = msgspec.field(name="import", default_factory=list[str])
    tasks: list[dict[str, object]] | None = None
    health: list[dict[str, object]] | None = None


class RawAction(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The schema of ``action.yml``."""

    tasks: list[dict[str, object]]
    name: str = ""
    version: str = ""
    description: str = ""
    author: str = ""
    defaults: _Defaults = _Defaults()
    inputs: dict[str, Input] = {}


class RawTask(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The schema of a task, excluding the key that names a built-in module."""

    name: str = ""
    id: str = ""
    module: str = ""
    params: dict[str, object] = {}
    uses: str = ""
    arguments: dict[str, object] = msgspec.field(name="with", default_factory=dict[str, object])
    when: Conditions = None
    depends_on: list[str] | str = []
    on_change: list[str] | str = []
    tags: list[str] | str = []
    ignore_errors: bool = False
    ignore_warnings: list[str] | str = []
    always: bool = False
    become: bool | dict[str, object] | None = None
    timeout: Duration | None = None
    retries: _Retries = 0
    for_each: list[object] | _ListTemplate | None = None
    loop_var: _LoopVar = "item"
    concurrency: _Concurrency = 1
    barrier: bool = False
    background: bool = False
    throttle: _Throttle = 0
    register: _ResultName | None = None
    changed_when: Conditions = None
    failed_when: Conditions = None
    read_only: bool = False


TASK_KEYS = frozenset(RawTask.__struct_encode_fields__)


def split_names(value: object) -> list[str]:
    """Return the names in a list, or in a string that separates them with commas."""
    if isinstance(value, str):
        return [name.strip() for name in value.split(",") if name.strip()]
    return [name for name in as_list(value) if isinstance(name, str)]


def file_violations(document: object, kind: type, builtins: Builtins) -> list[Violation]:
    """Validate the top level of a playbook or action file against ``kind``."""
    errors = violations({} if document is None else document, kind, templates=False)
    hints = _ACTION_KEY_HINTS if kind is RawAction else _KEY_HINTS
    return _with_hints(errors, {**_ansible_hints(errors, as_dict(document), builtins), **hints})


def task_violations(
    fields: dict[str, object],
    builtins: Builtins,
    *,
    params: Collection[str],
    params_key: str,
) -> list[Violation]:
    """Validate a task's own keys. ``params`` are the keys that belong under ``params_key``."""
    errors = violations(fields, RawTask, templates=False, extra_keys=builtins)
    # A condition that was commented out must not make the task run everywhere.
    needs_value = ("when", "for_each", "register", "changed_when", "failed_when")
    for key in needs_value:
        if key in fields and (fields[key] is None or (key != "for_each" and fields[key] == [])):
            errors.append(Violation((key,), "is empty: set a value, or remove the key"))
    unknown = filter(None, map(unknown_warning, split_names(fields.get("ignore_warnings"))))
    errors += (Violation(("ignore_warnings",), message) for message in unknown)
    if isinstance(fields.get("always"), list):  # Ansible's section of a block
        message = "takes no tasks: list them after the others, each with `always: true`"
        errors = [error for error in errors if error.path[:1] != ("always",)]
        errors.append(Violation(("always",), message))
    hints = _ansible_hints(errors, fields, builtins) | _KEY_HINTS
    if "uses" in fields:  # the action is not loaded yet, so its inputs are unknown
        for key, value in fields.items():
            is_keyword = key in _KEY_HINTS or keyword_hint(key) or nearest(key, TASK_KEYS)
            if not is_keyword or (key == "args" and isinstance(value, list)):
                hints[key] = "if it is an input of the action, indent it under 'with'"
    if as_dict(fields.get("args")):  # Ansible's keyword, since our param is a list
        params = [name for name in params if name != "args"]
    return _with_hints(errors, hints | dict.fromkeys(params, f"indent it under {params_key!r}"))


def param_violations(params: object, builtin: ModuleSyntax, *, params_key: str) -> list[Violation]:
    """Validate a module's params, with a hint for task keys that are indented too far."""
    errors = _param_errors(params, builtin, params_key)
    if errors and (note := params_note(params_key, params)):
        errors[0] = errors[0]._replace(message=f"{errors[0].message} ({note})")
    return errors


def _param_errors(params: object, builtin: ModuleSyntax, params_key: str) -> list[Violation]:
    errors = violations(params, builtin.params, templates=True)
    if not errors:
        return []
    if params is None and (example := by_name(builtin.ansible).get(params_key)):
        return [Violation((), f"must be a map, got no value; write its params, as in {example}")]
    if (flag := as_dict(params).get("remote_src")) in ("yes", "no"):  # Ansible's booleans
        return _param_errors(as_dict(params) | {"remote_src": flag == "yes"}, builtin, params_key)
    if isinstance(params, str) and (builtin.is_command or "=" in params):
        form = "{script: …}" if builtin.is_command else "{key: value} instead of key=value"
        return [Violation(error.path, f"{error.message}; write {form}") for error in errors]
    known = builtin.params.__struct_encode_fields__
    beside = (key for key in TASK_KEYS if not synonym_in(key, known))
    hints = dict.fromkeys(beside, f"it belongs beside {params_key!r}, not under it")
    own_hints, written = by_name(builtin.param_hints), as_dict(params)
    hints |= own_hints
    for key, value in written.items():
        spelled = "false" if is_off(value) else value
        hints[key] = own_hints.get(f"{key}={spelled}") or hints.get(key, "")
    for error in errors:
        if error.key and isinstance(hints.get(str(error.path[0])), OtherModule):
            return _with_hints([error], hints)
    if written and written.keys() <= own_hints.keys():  # their hints say what to write instead
        errors = [error for error in errors if error.key]
    return [_with_value_hint(error, params, hints) for error in _with_hints(errors, hints)]


def _with_value_hint(error: Violation, params: object, hints: Mapping[str, str]) -> Violation:
    """Extend the message of a wrong value that has a hint under ``name=value``."""
    value = dict(texts_with_paths((), params)).get(error.path)
    hint = hints.get(f"{error.path[-1]}={value}") if error.path and not error.key else None
    return error._replace(message=f"{error.message}: {hint}") if hint else error


def _ansible_hints(
    errors: list[Violation], fields: Mapping[str, object], builtins: Builtins
) -> dict[str, str]:
    unknown = (str(error.path[0]) for error in errors if error.key and len(error.path) == 1)
    return {
        key: keyword_hint(key) or module_hint(key, builtins, fields.get(key)) for key in unknown
    }


def is_mistyped_module(violation: Violation, builtins: Builtins) -> bool:
    """Return whether an unknown key was meant as the module, to avoid a second error."""
    key = str(violation.path[-1]) if violation.key else ""
    known = [*RawTask.__struct_encode_fields__, *builtins]
    return bool(module_hint(key, builtins)) or (key != "" and nearest(key, known) in builtins)


def as_unknown_module(errors: list[Violation], builtins: Builtins) -> list[Violation] | None:
    """Reword the errors of a task without a module, if only one key can be meant as its module."""
    known = [*RawTask.__struct_encode_fields__, *builtins]
    unknown = (str(error.path[0]) for error in errors if error.key and len(error.path) == 1)
    without_hint = (key for key in unknown if key not in _KEY_HINTS and not keyword_hint(key))
    names = [key for key in without_hint if not nearest(key, known)]
    if len(names) != 1:
        return None
    hint = (
        "no built-in module has this name: use 'shell' or 'powershell', or call a plugin with "
        "'module: NAME' and 'params: …'"
    )
    return _with_hints(errors, {names[0]: hint})


def _with_hints(errors: list[Violation], hints: Mapping[str, str]) -> list[Violation]:
    """Replace the message of each unknown top-level key that has a hint."""
    return [
        error._replace(message=f"unknown key {error.path[0]!r}: {hint}")
        if error.key and len(error.path) == 1 and (hint := hints.get(str(error.path[0])))
        else error
        for error in errors
    ]


class BecomeFields(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The keys of a ``become`` map."""

    enabled: bool = True
    user: str = ""
    password: str = ""
    method: str = ""
    share: str = ""
    load_profile: bool = False


def merge_become(base: dict[str, object] | None, override: object) -> dict[str, object] | None:
    """Merge a ``become`` value into the inherited settings; ``None`` means disabled.

    ``false`` or ``enabled: false`` disables it and drops the inherited settings, and ``true``
    enables it. A missing value or an empty map changes nothing.
    """
    if isinstance(override, bool):
        return (base or {}) if override else None
    if not (fields := as_dict(override)):
        return base
    if fields.get("enabled") is False:
        return None
    merged = {**(base or {}), **fields}
    if "user" in fields and "share" not in fields:
        merged.pop("share", None)  # it belongs to the inherited user
    if merged.get("enabled") is True:
        del merged["enabled"]
    return merged
