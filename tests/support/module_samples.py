"""Valid params for any built-in module, derived from its declaration alone."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator

import msgspec
import yaml
from msgspec import inspect as types

from preflight.errors import ModuleError
from preflight.module_support.by_runtime import ByRuntime
from preflight.module_support.params import bind
from preflight.modules import BUILTINS, reference_text

# One text for each format that a param may demand.
_TEXTS = (
    *("sample", "/srv/sample", r"C:\Sample\sample.exe", "0640", "5m", "12", "07:30", "2030-01-02"),
    *("a" * 64, "127.0.0.1", "http://127.0.0.1/sample", "# {mark} sample", "sample %s"),
    "{01234567-89AB-CDEF-0123-456789ABCDEF}",
    *("SYSTEM", "/srv/sample.deb", "cp850"),
)


def samples(module: str) -> dict[str, dict]:
    """Map each param to valid params that include it. A param without any is left out."""
    examples = [params for params in _examples(module) if _is_valid(module, params)]
    found = {}
    for field in types.type_info(BUILTINS[module].params).fields * 2:  # one may need a later one
        name = field.encode_name
        candidates = _with_param([*examples, *found.values()], name, list(_values(field.type)))
        valid = (params for params in candidates if _is_valid(module, params))
        if name not in found and (params := next(valid, None)):
            found[name] = params
    return found


def _examples(module: str) -> Iterator[dict]:
    yield from map(yaml.safe_load, BUILTINS[module].ansible.values())
    for block in re.findall(r"^```yaml\n(.*?)^```", reference_text(module), re.M | re.S):
        document = yaml.safe_load(block)
        tasks = document["tasks"] if isinstance(document, dict) else document
        yield from (task[module] for task in tasks if module in task)


def _with_param(examples: list[dict], name: str, values: list) -> Iterator[dict]:
    """Yield the examples that have a param, then each with it added or replacing another."""
    yield from (params for params in examples if name in params)
    for params in examples:
        yield from ({**params, name: value} for value in values)
    for params in examples:
        for other in params:
            rest = {key: value for key, value in params.items() if key != other}
            yield from ({**rest, name: value} for value in values)


def _values(info: types.Type) -> Iterator[object]:
    match info:
        case types.Metadata():
            yield from _values(info.type)
        case types.UnionType():
            yield from (value for member in info.types for value in _values(member))
        case types.LiteralType():
            yield from info.values
        case types.BoolType():
            yield from (True, False)
        case types.IntType() | types.FloatType():
            yield from (12, 1, 1200)
        case types.StrType() | types.AnyType() | types.CustomType():
            yield from _TEXTS
        case types.ListType() | types.VarTupleType():
            yield from ([value] for value in _values(info.item_type))
            yield ["sample", "%s"]
        case types.DictType():
            yield from ({"Sample": value} for value in _values(info.value_type))
        case types.StructType():
            required = [field for field in info.fields if field.required]
            yield {field.encode_name: next(_values(field.type)) for field in required}


def _is_valid(module: str, params: dict) -> bool:
    """Return whether literal params are valid on at least one platform."""
    builtin = BUILTINS[module]
    if re.search(r"\{\{|secret:", json.dumps(params, default=str)):
        return False
    for runtime in sorted(builtin.requires.runtimes):
        try:
            bind(params, builtin.params)
            if builtin.validate and not builtin.expressions:  # which it takes evaluated
                builtin.validate(params)
            if isinstance(builtin.module, ByRuntime):
                builtin.module.validate(params, runtime)
        except (ModuleError, msgspec.ValidationError):
            continue
        return True
    return False
