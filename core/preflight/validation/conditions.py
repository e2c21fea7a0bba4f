"""Inspect the syntax trees of conditions and templates, for the other validation checks.

Some functions yield warnings or their texts, such as :func:`always_true`. The others return what a
template reads or tests, such as :func:`read_paths`. ``results`` always maps the name of each
registered result that a task sees to the module that produces it. A template with a syntax error
counts as empty here, because that error is reported elsewhere.

Callers import this module on first use, because it needs Jinja, which is slow to import.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from functools import lru_cache

from jinja2 import nodes

from preflight.errors import PreflightError
from preflight.module_support.builtin import PathResult
from preflight.modules import BUILTINS
from preflight.parsing.suggest import did_you_mean, typo_of
from preflight.project.playbook.task_texts import Text
from preflight.templating.parser import parse, parse_file
from preflight.templating.references import (
    lookup_path,
    mentioned_paths,
    operands,
    optional_names,
    required_paths,
    unknown_facts,
)
from preflight.templating.results import OUTPUT_FIELDS, STATUS_FIELDS
from preflight.templating.template import mentioned_vars
from preflight.warnings import NamedWarning, Warn

_BOOLEAN_WORDS = ("", "true", "false", "yes", "no", "on", "off", "0", "1")
_RESULT_NAMES = (
    *(*STATUS_FIELDS, *OUTPUT_FIELDS, "results"),
    *("message", "data"),  # a plugin may have the name of a built-in
    *("get", "items", "keys", "values"),
)
_UNQUOTED_VERSION = re.compile(r"\bversion\(\s*([0-9]+\.[0-9]+0)\s*[,)]")
_REBOOT_HINT = "write reboot: {condition: if_needed} without this test"


def always_true(
    condition: str, names: tuple[str, ...], results: Mapping[str, str]
) -> Iterator[NamedWarning]:
    """Warn about each constant operand of a condition. ``names`` are the loop variables."""
    for node in _operands(condition, names):
        for message in _constant_operand(node, results):
            if not _only_guards(node, Text(condition, names, condition=True)):
                yield Warn.CONSTANT_CONDITION.saying(message)


def _only_guards(node: nodes.Node, condition: Text) -> bool:
    """Return whether an operand is needless but harmless, like ``s`` in ``s and s.exists``."""
    match node:
        case nodes.Compare(ops=[nodes.Operand(expr=nodes.Const(value=None))]):
            tested = lookup_path(node.expr)
        case nodes.Test():
            tested = lookup_path(node.node)
        case _:
            tested = lookup_path(node)
    others = (part for part in _operands(condition.text, condition.names) if part is not node)
    return bool(tested) and any(
        len(path) > 1 and path[0] == tested[1] for part in others for path in mentioned_paths(part)
    )


def _constant_operand(node: nodes.Node, results: Mapping[str, str]) -> Iterator[str]:
    match node:
        case nodes.Const(value=str(text)) if text.strip().lower() not in _BOOLEAN_WORDS:
            yield f"the text {text!r} is always true: remove its quotes, or compare it"
        case nodes.Const(value=int(number) | float(number)) if number not in (0, 1):
            yield f"{number} alone is always true: compare it, as in x in [1, {number}]"
        case nodes.Tuple(items=[_, *_]) | nodes.List(items=[_, *_]):
            yield "a list inside a condition is always true: join its parts with 'and'"
        case nodes.Compare(
            ops=[nodes.Operand(op="eq" | "ne", expr=nodes.Const(value=str(name)))]
        ) if lookup_path(node.expr) == ("target", "groups"):
            yield f"target.groups is a list, never a name: write {name!r} in target.groups"
        case nodes.Compare(ops=[nodes.Operand(op=operator, expr=right)]):
            yield from _compared_result(node.expr, operator, right, results)
        case nodes.Test(name="defined" | "undefined"):
            yield from _defined_flag(lookup_path(node.node), results)
        case _:
            yield from _whole_result(lookup_path(node), results)


def unknown_fields(text: Text, results: Mapping[str, str]) -> Iterator[NamedWarning]:
    """Warn about fields that a built-in module never returns, such as those of Ansible.

    A condition, or a fallback for a misspelt field, hides the mistake. In a param, another field
    with a fallback is fine, and one without a fallback fails its task, if that ever runs.
    """
    if not results:
        return
    required = set(required_paths(tree_of(text)))
    for path in sorted(read_paths(text)):
        name, *fields = path
        module = results.get(name, "")
        if declared := _path_result(name, results):
            known = (*declared.flags, *declared.details)
            # Skip the level under which Ansible nests these fields, as in result.stat.exists.
            fields = fields[1:] if fields[:1] == [declared.alias] else fields
            advice = f"see preflight help {module}"
        elif module not in BUILTINS or BUILTINS[module].read_only:  # a reader has its own fields
            continue
        else:
            known = (*STATUS_FIELDS, *OUTPUT_FIELDS)
            is_reboot = fields[:1] == ["reboot_required"]
            advice = _REBOOT_HINT if is_reboot else "see preflight help register"
        if not fields or fields[0] in (*known, *_RESULT_NAMES):
            continue
        hint = did_you_mean(fields[0], known)
        is_hidden = text.condition or (bool(typo_of(fields[0], known)) and path not in required)
        if is_hidden or hint or path in required:
            message = f"the result {name} has no field {fields[0]}{hint or f': {advice}'}"
            yield Warn.UNDEFINED_NAME.saying(message, is_advisory=not is_hidden)


@lru_cache(maxsize=4096)
def _operands(condition: str, names: tuple[str, ...]) -> tuple[nodes.Node, ...]:
    return tuple(operands(tree_of(Text(condition, names, condition=True))))


def _path_result(name: str, results: Mapping[str, str]) -> PathResult | None:
    """Return the declared fields of a result whose module describes a path, if it does."""
    builtin = BUILTINS.get(results.get(name, ""))
    return builtin.reader.path_result if builtin and builtin.reader else None


def _whole_result(path: tuple[str, ...], results: Mapping[str, str]) -> Iterator[str]:
    """Warn about a condition that tests a whole result, instead of one of its fields."""
    match path:
        case ("vars", name, *fields) if declared := _path_result(name, results):
            if fields in ([], [declared.alias]):
                yield f"{'.'.join(path[1:])} is always true: test {name}.exists"
        case ("vars", name) if name in results:
            yield f"the result {name} is always true: test a field, such as {name}.changed"
        case _:
            pass


def _compared_result(
    left: nodes.Expr, operator: str, right: nodes.Expr, results: Mapping[str, str]
) -> Iterator[str]:
    """Warn about a comparison with a command's whole result, where its output is meant."""
    if operator not in ("in", "notin"):
        sides = [left, right]
    elif isinstance(left, nodes.Const) and left.value in _RESULT_NAMES:
        sides = []  # a test for a field, as in 'rc' in result
    else:
        sides = [left, right] if isinstance(left, nodes.Const) else [left]
    for side in sides:
        match lookup_path(side):
            case ("vars", name) if module := BUILTINS.get(results.get(name, "")):
                if module.is_command:
                    yield f"the result {name} is a map: compare a field, such as {name}.stdout"
            case _:
                pass


def _defined_flag(path: tuple[str, ...], results: Mapping[str, str]) -> Iterator[str]:
    """Warn about Ansible's test for a missing path, where the flags are undefined."""
    match path:
        case ("vars", name, alias, flag) if declared := _path_result(name, results):
            if alias == declared.alias and flag in declared.flags:
                field = f"{name}.{alias}.{flag}"
                yield f"{field} is defined even for a missing path: test {name}.exists"
        case _:
            pass


def lookups(text: Text) -> Iterator[tuple[str, ...]]:
    """Yield each lookup, such as ``env.HOME``. A computed key is ``""``."""
    pending: list[nodes.Node] = [tree_of(text)]
    while pending:
        node = pending.pop()
        if path := lookup_path(node):
            yield path
        elif isinstance(node, nodes.Getitem) and (path := lookup_path(node.node)):
            yield (*path, "")
            pending.append(node.arg)
        else:
            pending += node.iter_child_nodes()


@lru_cache(maxsize=4096)
def read_paths(text: Text) -> frozenset[tuple[str, ...]]:
    """Return the variables that a template may read, without the inputs of its actions."""
    paths = mentioned_paths(tree_of(text))
    return frozenset(path for path in paths if path and path[0] not in text.inputs)


def variable_paths(text: Text) -> set[tuple[str, ...]]:
    """Return :func:`read_paths`, and the lookups that a template file writes without ``vars.``."""
    paths = set(read_paths(text))
    if text.file:
        bare = (path for path in lookups(text) if path[0] not in text.inputs)
        with suppress(PreflightError):  # reported as an error
            names = mentioned_vars(text.text, names=text.names, file=True)
            paths.update(tuple(filter(None, path)) for path in bare if path[:1] in names)
    return paths


def guarded_names(text: Text) -> set[str]:
    """Return the names that a template tests for, or gives a default."""
    return set(optional_names(tree_of(text)))


def tested_groups(text: Text, *, with_group_names: bool) -> Iterator[str]:
    """Yield the name in each test such as ``'lobby' in target.groups``."""
    with_group_names = with_group_names and "group_names" not in text.inputs
    for node in tree_of(text).find_all(nodes.Compare):
        test = node.ops[0]
        if test.op not in ("in", "notin") or not isinstance(node.expr, nodes.Const):
            continue
        name, path = str(node.expr.value), lookup_path(test.expr)
        is_from_ansible = with_group_names and path == ("vars", "group_names")
        if path == ("target", "groups") or (is_from_ansible and name != "ungrouped"):
            yield name


def version_mistakes(text: Text) -> Iterator[str]:
    """Warn about a ``version`` test with a number that loses a zero."""
    if any(node.name == "version" for node in tree_of(text).find_all(nodes.Test)):
        for number in _UNQUOTED_VERSION.findall(text.text):  # the tree has lost the zero already
            yield f"the version {number} is read as {float(number)}: write '{number}' in quotes"


def misspelt_optional_facts(text: Text, own_facts: Collection[str]) -> Iterator[NamedWarning]:
    """Warn about a fact that has a fallback and does not exist, but resembles one that does."""
    local = {*text.names, *_assigned_names(text)}
    for node in _optional_values(text):
        for fact in unknown_facts(node):
            if fact.hint and fact.name.partition(".")[0] not in local:
                yield Warn.UNDEFINED_NAME.saying(fact.message, is_advisory=not fact.is_typo)
        match lookup_path(node):
            case ("facts", "own", name) if name not in own_facts:
                if hint := did_you_mean(name, own_facts):
                    yield Warn.UNDEFINED_NAME.saying(
                        f"facts.own.{name} is not defined{hint}",
                        is_advisory=not typo_of(name, own_facts),
                    )
            case _:
                pass


def names_of_any_type(text: Text) -> set[str]:
    """Return the names that a template assigns, or examines as in ``flags is string``."""
    names = _assigned_names(text)
    for node in tree_of(text).find_all((nodes.Test, nodes.Compare)):
        if isinstance(node, nodes.Compare):
            value = node.expr
            if isinstance(value, nodes.Filter) and value.name == "type_debug" and value.node:
                value = value.node
            names.update(lookup_path(value))
        elif node.name not in ("defined", "undefined", "none"):
            inner = node.find_all((nodes.Name, nodes.Getattr))
            names.update(name for each in inner for name in lookup_path(each))
    return names


def _assigned_names(text: Text) -> set[str]:
    return {node.name for node in tree_of(text).find_all(nodes.Name) if node.ctx != "load"}


def multiplied_vars(text: Text) -> set[tuple[str, ...]]:
    """Return the variables that are operands of ``*``."""
    products = tree_of(text).find_all(nodes.Mul)
    return _variables(text, (side for node in products for side in (node.left, node.right)))


def iterated_vars(text: Text, list_filters: Collection[str]) -> set[tuple[str, ...]]:
    """Return the variables that ``for`` or one of ``list_filters`` takes for a list.

    A ``join`` without a separator makes a string again, so the filters before it mean characters.
    """
    values: list[nodes.Node | None] = [loop.iter for loop in tree_of(text).find_all(nodes.For)]
    on_characters: set[int] = set()
    for node in tree_of(text).find_all(nodes.Filter):  # the last filter of a chain comes first
        if id(node) in on_characters or _joins_without_separator(node):
            on_characters.add(id(node.node))
        elif node.name in list_filters:
            values.append(node.node)
    sources = map(_before_neutral_filters, values)
    return _variables(text, (v for v in sources if not isinstance(v, nodes.List | nodes.Dict)))


def _joins_without_separator(node: nodes.Filter) -> bool:
    return node.name == "join" and not node.kwargs and node.args in ([], [nodes.Const("")])


def _before_neutral_filters(value: nodes.Node | None) -> nodes.Node | None:
    """Skip the filters that give a string for a string, and a list for a list."""
    while isinstance(value, nodes.Filter) and value.name in ("default", "d", "reverse"):
        value = value.node
    return value


def _optional_values(text: Text) -> Iterator[nodes.Node]:
    for node in tree_of(text).find_all((nodes.Filter, nodes.Test)):
        if node.name in ("default", "d", "defined", "undefined") and node.node:
            yield node.node


def _variables(text: Text, values: Iterable[nodes.Node | None]) -> set[tuple[str, ...]]:
    """Return the variables among ``values``, and in the lists and maps among them."""
    paths: set[tuple[str, ...]] = set()
    for node in filter(None, values):
        path = lookup_path(node)
        if isinstance(node, nodes.Dict):
            paths |= _variables(text, (pair.value for pair in node.items))
        elif isinstance(node, nodes.List):
            paths |= _variables(text, node.items)
        elif path[:1] == ("vars",):
            paths.add(path[1:])
        elif text.file and path[:1] in mentioned_vars(text.text, names=text.names, file=True):
            paths.add(path)
    return {path for path in paths if path and path[0] not in text.inputs}


@lru_cache(maxsize=64)
def tree_of(text: Text) -> nodes.Template:
    """Return the syntax tree of a template, which must not be changed."""
    try:
        if text.file:
            return parse_file(text.text, text.names)[0]
        return parse(text.text, condition=text.condition, names=text.names)
    except PreflightError:  # reported as an error
        return nodes.Template([])
