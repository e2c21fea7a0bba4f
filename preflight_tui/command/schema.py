"""``schema``: print JSON Schemas for completion and validation in editors."""

from __future__ import annotations

import re
from argparse import ArgumentParser, Namespace
from pathlib import Path
from typing import cast

from preflight.engine.queries import read_action
from preflight.errors import ConfigError
from preflight.modules import BUILTINS
from preflight.parsing.nested import as_dict, as_list
from preflight.project.actions import BUILTIN_PREFIX, builtin_actions
from preflight.project.inventory.loader import RawProject
from preflight.project.playbook.raw import BecomeFields, RawAction, RawPlaybook, RawTask
from preflight.project.schema import schema_of
from preflight.templating.inputs import Input
from preflight.warnings import Warn
from preflight_tui.command.shared.docs.manual import key_descriptions, without_links
from preflight_tui.command.shared.docs.module_reference import Param, params_of, summary
from preflight_tui.command.shared.terminal.printing import print_json

_Schema = dict[str, object]
_FILES = {
    "playbook": (RawPlaybook, "keys of a playbook"),
    "action": (RawAction, "keys of a playbook"),
    "config": (RawProject, "keys of preflight.yml"),
}
_TEMPLATE = {"type": "string", "pattern": r"\{\{"}
_SECRET = {"type": "string", "pattern": "^secret:"}
_INPUT_FORMS: dict[str, list[_Schema]] = {  # all that a run converts to each type
    "string": [{"type": ["string", "number", "boolean"]}],
    "path": [{"type": ["string", "number", "boolean"]}],
    "int": [{"type": "integer"}, {"type": "string", "pattern": "^-?[0-9]+$"}],
    "list": [{"type": "array"}],
    "bool": [
        {"type": "boolean"},
        {"type": "integer", "minimum": 0, "maximum": 1},
        {"type": "string", "pattern": "(?i)^(true|false|yes|no|on|off|0|1|)$"},
    ],
}


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    parser.add_argument("file", choices=_FILES, help="a playbook, an action.yml, or preflight.yml")
    parser.add_argument(
        "--plugins", action="store_true", help="start the project's plugins, and add their params"
    )


def run(args: Namespace) -> int:
    """Print the JSON Schema for the requested kind of file. Return 1 if it lacks a plugin."""
    if args.plugins and args.file == "config":
        raise ConfigError("--plugins adds the params of tasks; use it with playbook or action")
    schema = editor_schema(args.file)
    is_complete = True
    if args.plugins:
        from preflight_tui.command.plugin.editor_params import add_plugins

        is_complete = add_plugins(schema)
    print_json(schema)
    return 0 if is_complete else 1


def editor_schema(file: str) -> _Schema:
    """Return the JSON Schema of a ``playbook``, ``action`` or ``config`` file."""
    kind, page = _FILES[file]
    schema = _with_descriptions(schema_of(kind), page)
    if "tasks" in _properties(schema):
        _properties(schema)["tasks"] = {"type": "array", "items": _task_schema()}
    if "warnings" in _properties(schema):
        level = {"enum": ["ignore", "warn", "error"]}
        _properties(schema)["warnings"]["properties"] = {name.value: level for name in Warn}
    if "health" in _properties(schema):
        _properties(schema)["health"] = {
            "description": _properties(schema)["health"].get("description", ""),
            "type": "array",
            "items": {"$ref": "#/properties/tasks/items"},
        }
    return {"$schema": "http://json-schema.org/draft-07/schema#", **_convert_patterns(schema)}


def _convert_patterns(schema: _Schema) -> _Schema:
    """Rewrite all patterns for JavaScript, which has no inline ``(?i)`` flag."""
    return {
        name: _expand_ignore_case(child)
        if name == "pattern" and isinstance(child, str)
        else _convert_nested(child)
        for name, child in schema.items()
    }


def _convert_nested(value: object) -> object:
    if isinstance(value, list):
        return [_convert_nested(child) for child in cast("list[object]", value)]
    return _convert_patterns(cast("_Schema", value)) if isinstance(value, dict) else value


def _expand_ignore_case(pattern: str) -> str:
    if not pattern.startswith("(?i)"):
        return pattern

    def both_cases(match: re.Match[str]) -> str:
        part = match[0]
        if len(part) == 1:
            return f"[{part.upper()}{part.lower()}]"
        return part.replace("A-Z", "A-Za-z") if part.startswith("[") else part

    return re.sub(r"\\.|\[[^]]*\]|[A-Za-z]", both_cases, pattern.removeprefix("(?i)"))


def _task_schema() -> _Schema:
    """Return the schema of a task, with a property for each built-in module."""
    schema = _with_descriptions(schema_of(RawTask), "tasks and their keys")
    # Only built-in actions use this key. As a pattern it is valid, but editors do not suggest it.
    schema["patternProperties"] = {"^_check_ahead$": {"type": "boolean"}}
    for name, builtin in BUILTINS.items():
        module_schema = schema_of(builtin.params)
        _describe_params(module_schema, params_of(builtin.params))
        module_schema["properties"] = {
            key: _or_template(child) for key, child in _properties(module_schema).items()
        }
        _properties(schema)[name] = {"description": summary(name), **module_schema}
    actions = {name: read_action(name, Path.cwd()) for name in builtin_actions()}
    _properties(schema)["uses"]["anyOf"] = [
        *({"const": name, "description": action.description} for name, action in actions.items()),
        {"type": "string", "pattern": f"^(?!{BUILTIN_PREFIX})"},
    ]
    schema["allOf"] = [_call_schema(name, action) for name, action in actions.items()]
    return schema


def _call_schema(name: str, action: RawAction) -> _Schema:
    """Return the rule for the ``with`` of a task that uses a built-in action."""
    required = [key for key, it in action.inputs.items() if it.required and it.default is None]
    inputs = {
        "properties": {key: _input_schema(it) for key, it in action.inputs.items()},
        "additionalProperties": False,
        "required": required,
    }
    return {
        "if": {"properties": {"uses": {"const": name}}, "required": ["uses"]},
        "then": {"properties": {"with": inputs}, "required": ["with"] if required else []},
    }


def _input_schema(declared: Input) -> _Schema:
    schema: _Schema = {"description": declared.description}
    if declared.default is not None:
        schema["default"] = declared.default
    forms = _INPUT_FORMS.get(declared.type or "")
    if declared.choices and declared.type != "list":
        texts = [str(choice) for choice in declared.choices]
        numbers = [int(text) for text in texts if text.isdigit()]
        forms = [{"enum": [*numbers, *texts]}]
    if forms:
        schema["anyOf"] = [*forms, _TEMPLATE, _SECRET, {"type": "null"}]
    return schema


def _describe_params(schema: _Schema, params: list[Param]) -> None:
    """Add the descriptions of params to the schema of a map, or of whatever holds such maps."""
    for param in params:
        if (child := _properties(schema).get(param.name)) is not None:
            child["description"] = without_links(param.description)
            _describe_params(child, param.fields)
    for nested in (*as_list(schema.get("anyOf")), schema.get("items")):
        if entry := as_dict(nested):
            _describe_params(entry, params)


def _with_descriptions(schema: _Schema, section: str) -> _Schema:
    """Add descriptions from the manual, and the separate schema of ``become``."""
    descriptions = key_descriptions(section)
    if "become" in _properties(schema):
        fields = _with_descriptions(schema_of(BecomeFields), "run tasks as root with sudo: become")
        fields["properties"] = {
            key: _or_template(child) for key, child in _properties(fields).items()
        }
        _properties(schema)["become"] = {"anyOf": [{"type": "boolean"}, fields, {"type": "null"}]}
    for name, child in _properties(schema).items():
        if name in descriptions:
            child["description"] = descriptions[name]
    return schema


def _or_template(schema: _Schema) -> _Schema:
    """Extend a schema to accept a template string too, at any depth."""
    for option in map(as_dict, as_list(schema.get("anyOf")) or [schema]):
        fields = _properties(option)
        fields.update({name: _or_template(child) for name, child in fields.items()})
        for key in ("items", "additionalProperties"):
            if nested := as_dict(option.get(key)):
                option[key] = _or_template(nested)
    metadata = {name: schema.pop(name) for name in ("description", "default") if name in schema}
    return {**metadata, "anyOf": [*cast("list[object]", schema.get("anyOf", [schema])), _TEMPLATE]}


def _properties(schema: _Schema) -> dict[str, _Schema]:
    return cast("dict[str, _Schema]", schema.get("properties", {}))
