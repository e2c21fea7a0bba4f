"""Add the params of plugins to the JSON Schema that ``schema`` prints.

A plugin's schema describes params after templates are rendered and scalars are converted, in draft
2020-12. An editor sees them as written, and reads draft 7. So only the keywords that mean the same
in both cases are kept: an editor may miss a mistake, but must not mark what a run accepts.
"""

from __future__ import annotations

from preflight.parsing.nested import as_dict, as_list, resolve_reference
from preflight.plugins.discovery import PluginSearch
from preflight.plugins.schema import InvalidSchemaError, Schema
from preflight_tui.command.plugin.common import discover_and_inspect, exit_code, print_failures
from preflight_tui.command.shared.terminal.printing import print_error
from preflight_tui.views.text.sanitize import plain

_Json = dict[str, object]
_NOTES = ("title", "description", "default", "examples")
_LIMITS = ("required", "minItems", "maxItems", "minimum", "maximum")
_RENDERED_LATER = {"type": "string", "pattern": r"\{\{|^secret:"}
_BOOLEAN_TEXT = {"type": "string", "pattern": "^([Tt][Rr][Uu][Ee]|[Ff][Aa][Ll][Ss][Ee]|0|1)$"}
_NUMBER_TEXT = {"type": "string", "pattern": "^-?[0-9][0-9.eE+-]*$"}
_CONVERTED_FORMS: dict[object, list[object]] = {  # what a run converts to each type
    "string": [{"type": ["number", "boolean"]}],
    "integer": [_NUMBER_TEXT],
    "number": [_NUMBER_TEXT],
    "boolean": [_BOOLEAN_TEXT, {"type": "integer", "minimum": 0, "maximum": 1}],
}


def add_plugins(schema: _Json) -> bool:
    """Start the plugins, and extend a schema that has tasks. Return whether all were added."""
    _, inspections = discover_and_inspect(PluginSearch())
    print_failures(inspections)
    is_complete = exit_code(inspections) == 0
    task = as_dict(as_dict(as_dict(schema["properties"])["tasks"])["items"])
    keys = as_dict(task["properties"])
    rules = list(as_list(task["allOf"]))
    definitions: _Json = {}
    as_dict(keys["module"])["examples"] = [it.plugin.name for it in inspections if it.handshake]
    for inspection in inspections:
        name, handshake = inspection.plugin.name, inspection.handshake
        if handshake is None or handshake.params_schema is None:
            continue
        declared = dict(handshake.params_schema)
        try:
            Schema(declared)
        except InvalidSchemaError as exc:
            print_error(plain(f"{name}: its params are left out, as its schema is invalid: {exc}"))
            is_complete = False
            continue
        params = _EditorParams(declared, definitions).convert(declared)
        then: _Json = {"properties": {"params": params}}
        if declared.get("additionalProperties") is True:  # a run enforces nothing of such a schema
            then = {"properties": {"params": {"anyOf": [params, {}]}}}
        elif declared.get("required"):
            then["required"] = ["params"]
        is_called = {"properties": {"module": {"const": name}}, "required": ["module"]}
        rules.append({"if": is_called, "then": then})
    task["allOf"] = rules
    schema["definitions"] = definitions
    return is_complete


class _EditorParams:
    """Converts one plugin's schema. What it refers to is added to ``definitions``."""

    def __init__(self, root: _Json, definitions: _Json) -> None:
        self._root = root
        self._definitions = definitions
        self._names: dict[str, str] = {}

    def convert(self, schema: object) -> object:
        """Return the editor's form of a schema, or of a part of it."""
        if isinstance(schema, bool):
            return schema
        given = as_dict(schema)
        notes = {key: given[key] for key in _NOTES if key in given}
        if given.get("deprecated") is True:  # editors that read draft 7 know only the message
            notes |= {
                "deprecated": True,
                "deprecationMessage": str(given.get("description") or "deprecated"),
            }
        rule = {key: given[key] for key in ("type", *_LIMITS) if key in given}
        if "properties" in given:
            fields = as_dict(given["properties"]).items()
            rule["properties"] = {name: self.convert(child) for name, child in fields}
        # Each of these applies only to what the other keyword, which is dropped, leaves over.
        for key, other in (("additionalProperties", "patternProperties"), ("items", "prefixItems")):
            if key in given and other not in given:
                rule[key] = self.convert(given[key])
        parts = [self.convert(part) for part in as_list(given.get("allOf"))]
        # A template matches every branch, which oneOf would forbid.
        unions = [as_list(given[key]) for key in ("anyOf", "oneOf") if key in given]
        parts += [{"anyOf": [self.convert(part) for part in union]} for union in unions]
        if "$ref" in given:
            parts.append(self._reference(str(given["$ref"])))
        if parts:
            rule["allOf"] = parts
        if choices := [given["const"]] if "const" in given else as_list(given.get("enum")):
            rule["enum"] = choices
            # Only a choice that looks like a number or boolean can be written in another type.
            forms = [form for choice in choices for form in _other_spellings(choice)]
        else:
            kinds = as_list(given.get("type")) or [given.get("type")]
            forms = [form for kind in kinds for form in _CONVERTED_FORMS.get(kind, [])]
        return {**notes, "anyOf": [rule, *forms, _RENDERED_LATER]}

    def _reference(self, ref: str) -> _Json:
        if ref != "#" and not ref.startswith("#/"):
            return {}  # an anchor
        if ref not in self._names:
            name = self._names[ref] = f"params-{len(self._definitions)}"
            self._definitions[name] = {}  # takes the name first, since references can be nested
            self._definitions[name] = self.convert(resolve_reference(self._root, ref))
        return {"$ref": f"#/definitions/{self._names[ref]}"}


def _other_spellings(choice: object) -> list[object]:
    if isinstance(choice, bool):
        return _CONVERTED_FORMS["boolean"]
    if isinstance(choice, int | float):
        return [{"const": str(choice)}]
    if choice in ("true", "false"):
        return [{"const": choice == "true"}]
    is_number = isinstance(choice, str) and choice.lstrip("-").replace(".", "", 1).isdecimal()
    return [{"type": "number"}] if is_number else []
