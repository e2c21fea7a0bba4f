"""Validate the keys of playbooks, actions and tasks, and say what to write instead of a wrong one.

``loader.py`` and ``steps.py`` call this with parsed YAML. ``schema.violations`` finds the mistakes,
and this module improves their messages. A *hint* is the advice for one unknown key, and replaces
the generic "did you mean". An empty hint leaves the message as it is.

If several hints fit an unknown key of a task, the first of these wins:

1. The key is a param of the task's module, and is not indented far enough.
2. The task has ``uses``, and the key does not look like a keyword, so it may be an input.
3. The key is in ``_KEY_HINTS``: it belongs somewhere else, or is a keyword of Ansible.
4. The key is another keyword of Ansible, or one of its modules.

The top level of a file has only the last two. For an unknown param of a module, the order is:

1. The module's hint for this param with this value, written ``name=value`` in ``param_hints``.
2. The module's hint for this param.
3. The key belongs to the task, and is indented too far.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping

from preflight.parsing.nested import as_dict, texts_with_paths
from preflight.parsing.suggest import nearest, synonym_in
from preflight.project.playbook.ansible import (
    KEYWORD_HINTS,
    by_name,
    is_off,
    keyword_hint,
    module_hint,
    module_offer,
    params_note,
)
from preflight.project.playbook.model import Builtins, ModuleSyntax, OtherModule
from preflight.project.playbook.raw import TASK_KEYS, RawAction, RawTask, split_names
from preflight.project.rollout import PARSERS
from preflight.project.schema import Violation, violations
from preflight.project.warning_names import unknown_warning

_KEY_HINTS = KEYWORD_HINTS | {
    "become_password": "it is a variable: put it under the machine's 'vars' in preflight.yml",
    "environment": "only commands take variables: set the param 'env' of shell or powershell",
    "facts": "define custom facts in preflight.yml",
    "health": "only a playbook has health checks: list them next to its 'tasks'",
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
    for name in split_names(fields.get("ignore_warnings")):
        if message := unknown_warning(name):
            errors.append(Violation(("ignore_warnings",), message))
    if isinstance(fields.get("always"), list):  # Ansible's section of a block
        message = "takes no tasks: list them after the others, each with `always: true`"
        errors = [error for error in errors if error.path[:1] != ("always",)]
        errors.append(Violation(("always",), message))

    # From the weakest hint to the strongest, so that each overwrites the ones before it.
    hints = _ansible_hints(errors, fields, builtins) | _KEY_HINTS
    if "uses" in fields:  # the action is not loaded yet, so its inputs are unknown
        for key, value in fields.items():
            is_keyword = key in _KEY_HINTS or keyword_hint(key) or nearest(key, TASK_KEYS)
            if not is_keyword or (key == "args" and isinstance(value, list)):
                hints[key] = "if it is an input of the action, indent it under 'with'"
    if as_dict(fields.get("args")):  # Ansible's keyword, since our param is a list
        params = [name for name in params if name != "args"]
    hints |= dict.fromkeys(params, f"indent it under {params_key!r}")
    return _with_hints(errors, hints)


def param_violations(params: object, builtin: ModuleSyntax, *, params_key: str) -> list[Violation]:
    """Validate a module's params, with a hint for task keys that are indented too far."""
    errors = _param_errors(params, builtin, params_key)
    if errors and (note := params_note(params_key, params)):
        errors[0] = errors[0]._replace(message=f"{errors[0].message} ({note})")
    return errors


def _param_errors(params: object, builtin: ModuleSyntax, params_key: str) -> list[Violation]:
    """Return the violations of a module's params, each with its best hint."""
    errors = violations(params, builtin.params, templates=True)
    if not errors:
        return []

    # Forms that are valid in Ansible: no params, `remote_src: yes`, or params as one string.
    if params is None and (example := by_name(builtin.ansible).get(params_key)):
        return [Violation((), f"must be a map, got no value; write its params, as in {example}")]
    if (flag := as_dict(params).get("remote_src")) in ("yes", "no"):  # Ansible's booleans
        return _param_errors(as_dict(params) | {"remote_src": flag == "yes"}, builtin, params_key)
    if isinstance(params, str) and (builtin.is_command or "=" in params):
        form = "{script: …}" if builtin.is_command else "{key: value} instead of key=value"
        return [Violation(error.path, f"{error.message}; write {form}") for error in errors]

    # From the weakest hint to the strongest, so that each overwrites the ones before it.
    known = builtin.params.__struct_encode_fields__
    beside = (key for key in TASK_KEYS if not synonym_in(key, known))
    hints = dict.fromkeys(beside, f"it belongs next to {params_key!r}, not under it")
    own_hints = by_name(builtin.param_hints)
    hints |= own_hints
    written = as_dict(params)
    for key, value in written.items():
        spelled = "false" if is_off(value) else value
        hints[key] = own_hints.get(f"{key}={spelled}") or hints.get(key, "")

    # If one param calls for another module, the task's other mistakes no longer matter.
    for error in errors:
        if error.key and isinstance(hints.get(str(error.path[0])), OtherModule):
            return _with_hints([error], hints)
    if written and written.keys() <= own_hints.keys():  # their hints say what to write instead
        errors = [error for error in errors if error.key]
    return [_with_value_hint(error, params, hints) for error in _with_hints(errors, hints)]


def _with_value_hint(error: Violation, params: object, hints: Mapping[str, str]) -> Violation:
    """Extend the message of a wrong value that has a hint under ``name=value``."""
    if error.key or not error.path:
        return error
    value = dict(texts_with_paths((), params)).get(error.path)
    if value is None and len(error.path) == 1:  # such as a number
        value = as_dict(params).get(str(error.path[0]))
    hint = hints.get(f"{error.path[-1]}={value}")
    return error._replace(message=f"{error.message}: {hint}") if hint else error


def _unknown_key(error: Violation) -> str | None:
    """Return the key if the violation is about an unknown key at the top level."""
    return str(error.path[0]) if error.key and len(error.path) == 1 else None


def _ansible_hints(
    errors: list[Violation], fields: Mapping[str, object], builtins: Builtins
) -> dict[str, str]:
    """Map each unknown key to what replaces Ansible's keyword or module of that name, if any."""
    hints: dict[str, str] = {}
    for key in map(_unknown_key, errors):
        if key is not None:
            hints[key] = keyword_hint(key) or module_hint(key, builtins, fields.get(key))
    return hints


def is_mistyped_module(violation: Violation, builtins: Builtins) -> bool:
    """Return whether an unknown key was meant as the module, to avoid a second error."""
    key = str(violation.path[-1]) if violation.key else ""
    known = [*RawTask.__struct_encode_fields__, *builtins]
    return bool(module_hint(key, builtins)) or (key != "" and nearest(key, known) in builtins)


def as_unknown_module(
    errors: list[Violation], fields: Mapping[str, object], builtins: Builtins
) -> list[Violation] | None:
    """Reword the errors of a task without a module, if only one key can be meant as its module."""
    known = [*RawTask.__struct_encode_fields__, *builtins]
    unknown = (key for key in map(_unknown_key, errors) if key is not None)
    without_hint = (key for key in unknown if key not in _KEY_HINTS and not keyword_hint(key))
    names = [key for key in without_hint if not nearest(key, known)]
    if len(names) != 1:
        return None
    hint = (
        f"no built-in module has this name: {module_offer(names[0], fields.get(names[0]))}; or use "
        "'shell' or 'powershell', or call a plugin with 'module: NAME' and 'params: …'"
    )
    return _with_hints(errors, {names[0]: hint})


def _with_hints(errors: list[Violation], hints: Mapping[str, str]) -> list[Violation]:
    """Replace the message of each unknown top-level key that has a hint."""
    reworded: list[Violation] = []
    for error in errors:
        key = _unknown_key(error)
        if key is not None and hints.get(key):
            reworded.append(error._replace(message=f"unknown key {error.path[0]!r}: {hints[key]}"))
        else:
            reworded.append(error)
    return reworded
