"""Validate data against a struct type and explain every violation.

msgspec runs first because it takes microseconds. It stops at the first error, so jsonschema
produces the full list when the data is invalid.

The loaders of playbooks and inventories call :func:`violations`, and so does the validation of
params. It works in three steps: ``_schema_errors`` lists jsonschema's errors, ``_explain`` drops
those that we tolerate and rewords the others, and the ``_hint`` functions add the likely fix.

:func:`omit_empty` and :func:`omit_none` let a blank variable stand for an omitted param, where the
param's type has no use for the blank value.
"""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from functools import cache
from typing import TYPE_CHECKING, NamedTuple, NoReturn, TypeVar, cast

import msgspec
from msgspec import inspect

from preflight.events.masking.excerpts import excerpt
from preflight.parsing.modes import SYMBOLIC_MODE
from preflight.parsing.nested import KeyPath, as_dict, as_list
from preflight.parsing.suggest import did_you_mean, nearest
from preflight.parsing.text_file import BACKSLASH_HINT, ESCAPED_PATH, MISTYPED, UNEXPANDED
from preflight.project.settings import DURATION_PATTERN
from preflight.system.patterns import lazy_pattern
from preflight.templating.tags import has_tags
from preflight.templating.template import has_template

if TYPE_CHECKING:
    from jsonschema.exceptions import ValidationError

T = TypeVar("T")

# Unless a second placeholder follows, an inner }} closes nested maps: {{ {'a': {'b': 1}} }}.
_LONE_TEMPLATE = re.compile(r"\{\{(?:(?:(?!\}\}).)*|(?:(?!\{\{).)*)\}\}", re.DOTALL)
_COMMAND_LINES = ("args", "unless", "validate")
_ANY_TEXT = (*_COMMAND_LINES, "msg", "that")  # an entry may be JSON, or begin with a list
# ["a", "b"] or [a, b], but no pattern such as [abc]*. An action may have split the text at commas.
_LIST_TEXT = lazy_pattern(
    r"""\s*\[(?:\s*(['"])[^'"]+\1\s*(?:[,\]]|\Z)|[^\[\],]+, [^\[\]]+\]\s*\Z)"""
)
_LIST_EXPRESSION = (
    "write the whole value as one expression, "
    """such as "{{ ['a', 'b'] }}" or "{{ a if test else b }}\""""
)
_PLAIN_ITEM = re.compile(r"-*[A-Za-z/][\w ./=-]*")
_YAML_BOOLEANS = {"yes", "no", "on", "off", "y", "n", "true", "false"}
# Without one of these params a task does more, or checks less. An empty variable must not do that.
SAFEGUARDS = frozenset(
    {
        *("action", "after", "before", "checksum", "like", "marker"),
        *("path", "program", "regex", "user", "validate"),
    }
)
# The same for ``none``, which is also the value of a variable that was left blank in YAML.
_NEVER_NONE = frozenset(
    {
        *("access", "action", "create_only", "exclude", "keep"),
        *("password", "path", "ports", "run_as", "values"),
    }
)
_TYPES = {
    "string": "a string",
    "integer": "an integer",
    "number": "a number",
    "boolean": "true or false",
    "array": "a list",
    "object": "a map",
    "null": "null",
}


class Violation(NamedTuple):
    """A schema violation at ``path``. With ``key``, the last key is wrong, not its value."""

    path: KeyPath
    message: str
    key: bool = False
    needs_text: bool = False
    """Whether a map or list stands where text belongs, and the message has no hint for that."""


def is_lone_template(value: object) -> bool:
    """Return whether ``value`` is a string that consists of a single placeholder."""
    return isinstance(value, str) and _LONE_TEMPLATE.fullmatch(value) is not None


def convert(data: object, kind: type[T]) -> T:
    """Convert data to ``kind``, parsing strings where numbers or booleans are expected.

    Raises :class:`msgspec.ValidationError`.
    """
    return msgspec.convert(data, kind, strict=False)


def omit_empty(data: object, kind: type) -> object:
    """Drop each optional param that is ``''`` although its type forbids that, at any depth."""
    return _omit(data, _type_info(kind), "", _empty_means_unset)


def omit_none(data: object, kind: type) -> object:
    """Drop each optional param that is ``None`` although its type forbids that, at any depth."""
    return _omit(data, _type_info(kind), None, _none_means_unset)


_type_info = cache(inspect.type_info)


def _omit(
    data: object, info: inspect.Type, blank: object, means_unset: Callable[[inspect.Field], bool]
) -> object:
    """Copy ``data`` without the fields that equal ``blank`` and for which that means unset."""
    for option in _options(info):
        if isinstance(option, inspect.ListType) and isinstance(data, list):
            items = cast("list[object]", data)
            return [_omit(item, option.item_type, blank, means_unset) for item in items]
        if isinstance(option, inspect.StructType) and isinstance(data, dict):
            fields = {field.encode_name: field for field in option.fields}
            kept: dict[str, object] = {}
            for name, value in cast("dict[str, object]", data).items():
                field = fields.get(name)
                if field is None:  # validation reports the unknown key
                    kept[name] = value
                elif not (value == blank and means_unset(field)):
                    kept[name] = _omit(value, field.type, blank, means_unset)
            return kept
    return data


def _options(info: inspect.Type) -> list[inspect.Type]:
    """Return the members of a union, or the type itself, without their annotations."""
    if isinstance(info, inspect.Metadata):
        return _options(info.type)
    if isinstance(info, inspect.UnionType):
        return [option for member in info.types for option in _options(member)]
    return [info]


def _empty_means_unset(field: inspect.Field) -> bool:
    """Return whether a field is optional, and takes fixed words or a non-empty string."""
    if field.required or field.encode_name in SAFEGUARDS:
        return False
    return any(
        isinstance(option, inspect.LiteralType)
        or (
            isinstance(option, inspect.StrType)
            and (option.min_length or not re.search(option.pattern or "", ""))
        )
        for option in _options(field.type)
    )


def _none_means_unset(field: inspect.Field) -> bool:
    if field.required or field.encode_name in _NEVER_NONE:
        return False
    takes_none = (inspect.NoneType, inspect.AnyType, inspect.CustomType)
    return not any(isinstance(option, takes_none) for option in _options(field.type))


def violations(
    data: object, kind: type, *, templates: bool, extra_keys: Iterable[str] = ()
) -> list[Violation]:
    """Return all reasons why ``data`` is not a valid ``kind``.

    Quoted numbers and booleans are accepted. With ``templates``, a single placeholder matches any
    type, and a rule of the struct that needs a rendered value is skipped. ``extra_keys`` are also
    considered as suggestions for an unknown key.
    """
    if templates:
        data = omit_empty(data, kind)
    try:
        convert(data, kind)
    except msgspec.ValidationError as exc:
        message = re.sub(r" - at `[^`]*`$", "", str(exc))
    else:
        return []
    errors = _schema_errors(data, schema_of(kind))
    if not errors:  # a rule in __post_init__ failed
        if templates and has_template(data) and _may_become_valid(as_dict(data), kind):
            return []
        return [Violation((), message[0].lower() + message[1:])]
    explained = [
        violation for error in errors for violation in _explain(error, tuple(extra_keys), templates)
    ]
    return sorted(explained, key=lambda violation: [str(step) for step in violation.path])


def lists_as_text(params: Mapping[str, object]) -> list[Violation]:
    """Report the entries of list params that are the text of a list."""
    return [
        Violation((name, index), f"is the text of a list, not one entry; {_LIST_EXPRESSION}")
        for name, value in params.items()
        if name not in _ANY_TEXT
        for index, entry in enumerate(as_list(value))
        if isinstance(entry, str) and _LIST_TEXT.match(entry)
    ]


class _Unrendered:
    """Replaces a templated value. Any use but a test for ``None`` raises ``TypeError``."""

    def _refuse(self, *_: object) -> NoReturn:
        raise TypeError("the value is not rendered yet")

    __bool__ = __eq__ = __format__ = __getattr__ = __hash__ = __str__ = _refuse


def _may_become_valid(data: Mapping[str, object], kind: type) -> bool:
    """Return whether the rules of a struct may hold after rendering, which can unset a param."""
    emptied = {name: "" if is_lone_template(value) else value for name, value in data.items()}
    optional = emptied.keys() - as_dict(omit_empty(emptied, kind)).keys()
    required = {field.encode_name for field in msgspec.structs.fields(kind) if field.required}
    may_be_none = {name for name in data if is_lone_template(data[name])} - required
    # Each choice is a set of params that rendering might unset. Instead of every subset, try these
    # three, then each param alone, and all params but one.
    choices = [(), optional, may_be_none]
    choices += [each for name in may_be_none for each in ({name}, may_be_none - {name})]
    return any(
        _needs_rendering({name: data[name] for name in data if name not in unset}, kind)
        for unset in choices
    )


def _needs_rendering(data: Mapping[str, object], kind: type) -> bool:
    """Return whether the rules of a struct read a templated value before they fail."""
    try:
        kind(
            **{
                field.name: _Unrendered() if has_template(value) else convert(value, field.type)
                for field in msgspec.structs.fields(kind)
                if (value := data.get(field.encode_name)) is not None
            }
        )
    except TypeError:
        return True
    except (ValueError, msgspec.ValidationError):
        return False
    return True


def schema_of(kind: type) -> dict[str, object]:
    """Return the JSON Schema of a type with all references inlined.

    Struct names and docstrings are omitted, because they are not written for playbook authors.
    """
    schema: dict[str, object] = msgspec.json.schema(kind, schema_hook=_anything)
    definitions = cast("dict[str, dict[str, object]]", schema.pop("$defs", {}))

    def resolve(value: object) -> object:
        if isinstance(value, list):
            return [resolve(item) for item in cast("list[object]", value)]
        if not isinstance(value, dict):
            return value
        fields = dict(cast("dict[str, object]", value))
        name = str(fields.pop("$ref", "")).rpartition("/")[2]
        fields = {**definitions.get(name, {}), **fields}
        if fields.get("type") == "object":
            fields.pop("description", None)
            fields.pop("title", None)
        return {key: resolve(item) for key, item in fields.items()}

    return cast("dict[str, object]", resolve(schema))


def _explain(
    error: ValidationError, extra_keys: tuple[str, ...], templates: bool
) -> Iterator[Violation]:
    """Reword one error of jsonschema. Yield nothing if we accept the value after all."""
    path = tuple(error.absolute_path)
    schema = cast("dict[str, object]", error.schema)
    instance = cast("object", error.instance)
    if templates:
        # Only the rendered value can be checked. A lone template may render to any type, but a
        # template within other text always gives a string.
        if is_lone_template(instance):
            return
        non_text_types = ("array", "object", "null")
        rejects_text = error.validator == "type" and error.validator_value in non_text_types
        if isinstance(instance, str) and not rejects_text and has_template(instance):
            return

    # A number or boolean in quotes is accepted.
    if error.validator in ("type", "anyOf") and isinstance(instance, str):
        parsed = _parse_quoted(instance, schema)
        if parsed is not None:
            instance = parsed
            if not _schema_errors(parsed, schema):
                return

    match error.validator:
        case "additionalProperties" if schema.get("additionalProperties") is False:
            known = _keys_of(schema)
            for key in as_dict(instance):
                if key not in known:
                    hint = _split_mode_hint(key) or did_you_mean(key, [*known, *extra_keys])
                    hint = hint or f"; valid names: {', '.join(sorted(known))}"
                    yield Violation((*path, key), f"unknown key {key!r}{hint}", True)
        case "required":
            name = str(error.message).split("'")[1]
            known = _keys_of(schema)
            unknown = [key for key in as_dict(instance) if key not in known]
            # A misspelt key already has its error, so it does not count as missing too.
            if name not in [nearest(key, [*known, *extra_keys]) for key in unknown]:
                yield Violation(path, f"the key {name!r} is missing")
        case "enum":
            allowed = [str(entry) for entry in cast("list[object]", error.validator_value)]
            if error.parent and {"type": "boolean"} in as_list(error.parent.validator_value):
                allowed = ["true", "false", *allowed]
            hint = did_you_mean(str(instance), allowed)
            expected = ", ".join(allowed)
            yield Violation(
                path, f"must be one of {expected}, got {_describe_value(instance)}{hint}"
            )
        case "minItems" if instance == []:
            yield Violation(path, "is an empty list: add an entry, or remove the key")
        case "anyOf" if inner := matching_branch_errors(error):
            for entry in inner:
                yield from _explain(entry, extra_keys, templates)
        case "type" | "anyOf":
            yield _wrong_type(path, schema, instance, templates)
        case _:
            message = str(error.message)
            if description := schema.get("description"):
                message = f"must be {description}, got {_describe_value(instance)}"
            yield Violation(path, f"{message}{_typo_hint(instance, schema)}")


def _split_mode_hint(key: object) -> str:
    """In ``{mode: u=rw,go=r}``, YAML takes ``go=r`` for a key."""
    return "; put a mode with commas in quotes" if re.fullmatch(SYMBOLIC_MODE, str(key)) else ""


def _typo_hint(value: object, schema: dict[str, object]) -> str:
    """Suggest a fix for a missing unit, a shell variable, lost backslashes or curly quotes."""
    if schema.get("pattern") == DURATION_PATTERN and str(value).isdigit():
        return f"; write {value}s"
    if not isinstance(value, str):
        return ""
    if variable := re.match(UNEXPANDED, "$HOME" if value.startswith("~/") else value):
        name = variable[1] or variable[2]
        expression = f"env.{name}" if name.isidentifier() else f"env['{name}']"
        is_personal = name.upper() in ("HOME", "USER", "USERPROFILE", "APPDATA", "LOCALAPPDATA")
        whose = " for the login account, or the full path for a become user" if is_personal else ""
        return f"; write {{{{ {expression} }}}}{whose}"
    if not re.match(MISTYPED, value):
        return ""
    if re.match(ESCAPED_PATH, value):
        return f"; {BACKSLASH_HINT}"
    return "; use straight quotes"


def _parse_quoted(text: str, schema: dict[str, object]) -> object:
    """Parse a string as a number or boolean if the schema expects that instead of a string."""
    branches = cast("list[dict[str, object]]", schema.get("anyOf", [schema]))
    expected = {branch.get("type") for branch in branches}
    for name, kind in (("integer", int), ("number", float), ("boolean", bool)):
        if name in expected and "string" not in expected:
            with suppress(msgspec.ValidationError):
                return convert(text, kind)
    return None


def _schema_errors(value: object, schema: dict[str, object]) -> list[ValidationError]:
    # jsonschema takes 0.1 s to import, and valid files never need it.
    from jsonschema import Draft202012Validator

    validator = Draft202012Validator(schema)
    validate = cast("Callable[[object], Iterable[ValidationError]]", validator.iter_errors)  # pyright: ignore[reportUnknownMemberType]  # incomplete stubs
    return list(validate(value))


def _keys_of(schema: dict[str, object]) -> dict[str, object]:
    return cast("dict[str, object]", schema.get("properties", {}))


def matching_branch_errors(error: ValidationError) -> list[ValidationError]:
    """Return the errors of the only ``anyOf`` branch that has the value's type, if any."""
    branches: dict[object, list[ValidationError]] = {}
    for suberror in error.context or ():
        branches.setdefault(suberror.schema_path[0], []).append(suberror)
    matching = [
        errors
        for errors in branches.values()
        if not any(nested.validator == "type" and not nested.relative_path for nested in errors)
    ]
    return matching[0] if len(matching) == 1 else []


def _wrong_type(
    path: KeyPath, schema: dict[str, object], instance: object, templates: bool
) -> Violation:
    """Say which types a value may have, what it is instead, and how to correct it."""
    key = path[-1] if path else ""
    # In Ansible, remote_src is a boolean.
    if key == "remote_src" and isinstance(instance, bool):
        fix = "move the path from src to here; for a URL, use 'download' first"
        fix = fix if instance else "remove it"
        return Violation(path, f"must be a path on the target, not yes or no; {fix}")

    # A branch is the schema of one allowed type. Null is mentioned only if nothing else is allowed.
    branches = cast("list[dict[str, object]]", schema.get("anyOf", [schema]))
    branches = [option for option in branches if option.get("type") != "null"] or branches
    kinds = [str(branch.get("type", "")) for branch in branches]
    descriptions = [_describe_schema(branch, example=instance is not None) for branch in branches]
    is_number = type(instance) in (int, float)
    if kinds == ["string"] and is_number and not _schema_errors(str(instance), schema):
        # The value is not shown, as it may be secret.
        return Violation(path, "must be a string, got a number; put it in quotes")

    # Describe what is expected. A union's own description replaces those of its branches.
    is_collection = type(instance) in (list, dict)
    if kinds == ["string"] and is_collection:
        descriptions = [_TYPES["string"]]  # the expected format would only distract
    description = schema.get("description") if "anyOf" in schema else None
    if "number" in kinds and "integer" in kinds:
        descriptions.remove(_TYPES["integer"])  # "a number" covers it
    expected = str(description or " or ".join(option for option in descriptions if option))

    # An example or a description already shows how to write a list, so it needs no hint.
    lists = (branch for branch in branches if branch.get("type") == "array")
    is_explained = any(map(_example, branches)) or any("description" in each for each in lists)
    hint = _type_hint(kinds, instance, templates, key, is_explained=is_explained)
    hint = hint or _typo_hint(instance, branches[0])
    is_nested_list = isinstance(key, int) and bool(as_list(instance)) and "array" not in kinds
    if is_nested_list and not hint:
        hint = f"; to use its entries, {_LIST_EXPRESSION}, and join lists with +"
        if len(path) > 1 and path[-2] in _COMMAND_LINES:
            hint += "; for JSON, write {{ … | tojson }}"

    is_free_text = kinds[0] == "string" and not {"description", "enum"} & branches[0].keys()
    takes_text = not description and (is_free_text or kinds == ["string"])
    message = f"must be {expected}, got {_describe_value(instance)}{hint}"
    return Violation(path, message, needs_text=takes_text and is_collection and not hint)


def _describe_schema(schema: dict[str, object], *, example: bool) -> str:
    """Describe the expected value, optionally with an example of a map's required keys."""
    if "enum" in schema:
        return f"one of {', '.join(map(str, cast('list[object]', schema['enum'])))}"
    name = str(schema.get("description") or _TYPES.get(str(schema.get("type", "")), ""))
    sample = _example(schema) if example else ""
    return f"{name} such as {sample}" if sample else name


def _example(schema: dict[str, object]) -> str:
    if schema.get("type") == "array":
        inner = _example(cast("dict[str, object]", schema.get("items", {})))
        return f"[{inner}]" if inner else ""
    required = cast("list[str]", schema.get("required", []))
    return "{" + ", ".join(f"{name}: …" for name in required) + "}" if required else ""


def _type_hint(
    kinds: list[str], instance: object, templates: bool, key: object, *, is_explained: bool
) -> str:
    if not templates and is_lone_template(instance):
        return "; templates are not allowed here"
    if kinds == ["string"] and list(as_dict(instance).values()) == [None]:
        return "; put text with { } in quotes"
    if "boolean" in kinds and str(instance).lower() in _YAML_BOOLEANS:
        return "; only true and false are booleans"
    if "array" in kinds and isinstance(instance, dict) and not is_explained:
        return "; begin each entry with '- '"
    if "array" in kinds and isinstance(instance, str) and not is_explained:
        return _list_hint(instance, is_command=key in _COMMAND_LINES)
    if ("integer" in kinds or "number" in kinds) and isinstance(instance, str):
        return _number_hint(instance)
    if instance is None:
        if "object" in kinds:
            return "; indent its keys below it, or write {}"
        return "; set a value, or remove the key"
    if "object" in kinds and isinstance(instance, list):
        return "; write 'name:' instead of '- name'"
    return ""


def _list_hint(text: str, *, is_command: bool) -> str:
    """Show text as a YAML list: the words of a command line, or else what commas separate."""
    if has_tags(text) or _LIST_TEXT.match(text):  # in brackets, it would be a single entry
        return f"; {_LIST_EXPRESSION}"
    try:
        items = shlex.split(text) if is_command else re.split(r", *", text)
    except ValueError:  # an unclosed quote
        return ""
    if is_command and (has_template(text) or re.search(r"[|&;<>\\]", text)):
        return "; write each argument as an entry"
    quoted = (item if _PLAIN_ITEM.fullmatch(item) else json.dumps(item) for item in items)
    return f"; write [{', '.join(quoted)}]"


def _number_hint(text: str) -> str:
    """Explain how to write a number that was parsed as a string."""
    try:
        number = float(text.replace("_", ""))
    except ValueError:
        return ""
    plain = int(number) if abs(number) < 1e15 and number == int(number) else number
    return f"; write {plain}, without quotes"


def _describe_value(value: object) -> str:
    """Describe a value for the "got …" part of an error message."""
    if value is None:
        return "no value"
    if isinstance(value, dict):
        return "a map"
    if isinstance(value, list):
        return "a list"
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, bytes):
        return "a binary secret"
    if isinstance(value, str):
        return repr(excerpt(value, 60))
    return str(value)


def _anything(_: type) -> dict[str, object]:
    return {"$comment": "anything"}  # the schema of `object`; msgspec rejects an empty one
