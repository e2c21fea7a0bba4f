"""Work out how a task uses one value: whether it prints the value, or tests its truth.

Nothing is rendered, because an unknown fact would hide branches. Instead, each lookup is followed
backwards, through ``set``, ``for``, the task's loop, inputs and other variables, until it arrives
at the value. Two things travel along: the ``keys`` that are still to be looked up, and the
:class:`Use` that is made of the result. If the way back is unclear, no use is reported.

Callers import this module on first use, because it needs Jinja, which is slow to import.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from enum import Enum, auto
from functools import partial
from typing import NamedTuple

from jinja2 import nodes

from preflight.parsing.nested import as_dict, as_list
from preflight.project.playbook.model import Action, TaskSpec
from preflight.project.playbook.roles import visible_in
from preflight.project.playbook.task_texts import Text
from preflight.templating.scope import WITH_TAGS
from preflight.templating.tags import is_template
from preflight.validation.conditions import tree_of
from preflight.validation.lint import condition_params
from preflight.warnings.names import Subject

_ANY = "*"  # the key of every entry
_SAME_ENTRIES = frozenset(  # filters that return their input, or some of its entries
    {
        *("combine", "list", "lower", "mandatory", "reject", "rejectattr", "reverse"),
        *("select", "selectattr", "sort", "string", "trim", "unique", "upper"),
    }
)


class Use(Enum):
    """What becomes of a value."""

    PRINTED = auto()
    """It reaches a file or a param, and nothing has tested it or would replace it."""
    TRUTH = auto()
    """Its truth is tested, and the same test does not compare it with a string."""
    EXAMINED = auto()
    """It is compared, counted, or has a fallback."""


_Keys = tuple[str, ...]
_Lookup = Callable[[_Keys, Use], set[Use]]


class _Place(NamedTuple):
    """Where a template stands: in an ``action``, and with the ``local`` names around it."""

    action: Action | None
    local: Mapping[str, _Lookup] = {}

    def having(self, names: Mapping[str, _Lookup]) -> _Place:
        return _Place(self.action, {**self.local, **names})


def _unrelated(_keys: _Keys, _use: Use) -> set[Use]:
    return set()


def _of_entries(lookup: _Lookup) -> _Lookup:
    return lambda keys, use: lookup((_ANY, *keys), use)


def _under_test(test: set[Use], body: set[Use]) -> set[Use]:
    """Combine a test with what depends on it. A value that was tested is not printed blindly."""
    return test | (body - {Use.PRINTED} if test else body)


def _as_one_test(uses: set[Use]) -> set[Use]:
    return uses - {Use.TRUTH} if Use.EXAMINED in uses else uses


class ValueUses:
    """Finds the uses of the ``subject``'s value on a target that has ``variables``."""

    def __init__(self, subject: Subject, variables: dict[str, object]) -> None:
        self._subject = subject
        self._variables = variables
        self._followed: dict[object, set[Use]] = {}

    def by(self, task: TaskSpec, files: Iterable[Text], config: object) -> set[Use]:
        """Return the uses by a task, its template ``files`` and its plugin's ``config``."""
        place = _Place(task.action, dict.fromkeys(task.reads.values(), _unrelated))
        if task.for_each is not None:
            items = partial(self._data, task.for_each, None, place)
            place = place.having({"index": _unrelated, task.loop_var: _of_entries(items)})

        tests = self._conditions([task.when], place)
        for action in task.actions:
            tests |= self._conditions([action.when], _Place(action.outer))
        conditions = [*task.result_conditions]
        for name in condition_params(task):
            conditions += as_dict(task.params.get(name))
        body = self._conditions(conditions, place)
        params = [task.params[name] for name in task.params if name not in condition_params(task)]
        body |= self._data([params, task.become], None, place, (), Use.PRINTED)
        body |= self._data(config, None, _Place(None), (), Use.PRINTED)
        for file in files:
            body |= self._node(tree_of(file), place, (), Use.PRINTED)
        return _under_test(tests, body)

    def _conditions(self, conditions: Iterable[object], place: _Place) -> set[Use]:
        texts = (Text(text, condition=True) for text in conditions if isinstance(text, str))
        return {use for text in texts for use in self._test(tree_of(text), place)}

    def _test(self, node: nodes.Node, place: _Place) -> set[Use]:
        return _as_one_test(self._node(node, place, (), Use.TRUTH))

    def _data(
        self, data: object, path: _Keys | None, place: _Place, keys: _Keys, use: Use
    ) -> set[Use]:
        """Follow ``keys`` into YAML data, which has a ``path`` if it is part of a variable."""
        if path == self._subject.variable and data == self._subject.value:
            return set() if keys else {use}
        if isinstance(data, str):
            if not is_template(data):
                return set()
            text = Text(data, file=data.startswith(WITH_TAGS))
            return self._node(tree_of(text), place, keys, use)
        if not keys and use is not Use.PRINTED:  # a test of a map says nothing about its entries
            return set()
        entries = as_dict(data) or {str(index): each for index, each in enumerate(as_list(data))}
        wanted = entries if not keys or keys[0] == _ANY else entries.keys() & {keys[0]}
        return {
            found
            for key in wanted
            for found in self._data(entries[key], path and (*path, key), place, keys[1:], use)
        }

    def _variable(self, action: Action | None, keys: _Keys, use: Use) -> set[Use]:
        """Follow a lookup below ``vars``, once, so that a circular reference ends."""
        question = action and action.key, keys, use
        if question not in self._followed:
            self._followed[question] = set()
            self._followed[question] = self._definition(action, keys, use)
        return self._followed[question]

    def _definition(self, action: Action | None, keys: _Keys, use: Use) -> set[Use]:
        if not keys or len(keys) > len(self._subject.variable) + 20:  # as from a: "{{ a.b }}"
            return set()
        name, level = keys[0], action
        while level is not None:
            if name in level.inputs.given:
                return self._data(
                    level.inputs.given[name], None, _Place(level.outer), keys[1:], use
                )
            if name in level.inputs.defaults:
                return self._data(level.inputs.defaults[name], None, _Place(level), keys[1:], use)
            level = level.outer
        visible = visible_in(action, self._variables)
        if name not in visible.vars:
            return set()
        place = _Place(action if name in visible.from_roles else None)
        return self._data(visible.vars[name], (name,), place, keys[1:], use)

    def _block(self, body: Sequence[nodes.Node], place: _Place, keys: _Keys, use: Use) -> set[Use]:
        found: set[Use] = set()
        for node in body:
            if isinstance(node, nodes.Assign) and isinstance(node.target, nodes.Name):
                place = place.having({node.target.name: partial(self._node, node.node, place)})
            else:
                found |= self._node(node, place, keys, use)
        return found

    def _node(self, node: nodes.Node, place: _Place, keys: _Keys, use: Use) -> set[Use]:
        def follow(*parts: nodes.Node | None, keys: _Keys = keys, use: Use = use) -> set[Use]:
            return {each for part in parts if part for each in self._node(part, place, keys, use)}

        match node:
            case nodes.Template():
                return self._block(node.body, place, keys, use)
            case nodes.Output(nodes=[only]):
                return follow(only)
            case nodes.Name(name="vars") if keys and keys[0] in place.local:
                return place.local[keys[0]](keys[1:], use)
            case nodes.Name(name="vars"):
                return self._variable(place.action, keys, use)
            case nodes.Name(name=name) if name in place.local:
                return place.local[name](keys, use)
            case nodes.Name(name=name):  # a template file needs no "vars."
                return self._variable(place.action, (name, *keys), use)
            case nodes.Getattr():
                return follow(node.node, keys=(node.attr, *keys))
            case nodes.Getitem(arg=nodes.Const(value=key)):
                return follow(node.node, keys=(str(key), *keys))
            case nodes.Getitem():
                return follow(node.node, keys=(_ANY, *keys))
            case nodes.Call(
                node=nodes.Getattr(attr="get") as method, args=[nodes.Const(value=key), *_]
            ):
                return follow(method.node, keys=(str(key), *keys))
            case nodes.Call(node=nodes.Getattr(attr="keys")):
                return set()
            case nodes.Call(
                node=nodes.Getattr(attr="items" | "values" | "lower" | "strip") as method
            ):
                return follow(method.node)
            case nodes.Call(node=nodes.Name()) | nodes.Macro():  # a macro may test its arguments
                return set()
            case nodes.List() | nodes.Tuple() if keys:
                return follow(*node.items, keys=keys[1:])
            case nodes.Add() if keys:
                return follow(node.left, node.right)
            case nodes.If():
                body = self._block(node.body, place, keys, use) | follow(*node.elif_)
                body |= self._block(node.else_, place, keys, use)
                return _under_test(self._test(node.test, place), body)
            case nodes.CondExpr():
                return _under_test(self._test(node.test, place), follow(node.expr1, node.expr2))
            case nodes.For():
                return self._loop(node, place, use)
            case nodes.And():
                return _under_test(follow(node.left, keys=(), use=Use.TRUTH), follow(node.right))
            case nodes.Or():
                has_fallback = use is Use.PRINTED and not keys
                return follow(node.left, use=Use.EXAMINED if has_fallback else use) | follow(
                    node.right
                )
            case nodes.Not():
                return follow(node.node, keys=(), use=Use.TRUTH)
            case nodes.Compare(ops=[nodes.Operand(expr=nodes.Const(value=bool()))]):
                return follow(node.expr, keys=(), use=Use.TRUTH)
            case nodes.Test(name="defined" | "undefined"):  # an empty value is defined
                return set()
            case nodes.Test(name="true" | "false" | "truthy" | "falsy"):
                return follow(node.node, keys=(), use=Use.TRUTH)
            case nodes.Compare() | nodes.Test():
                return follow(*node.iter_child_nodes(), keys=(), use=Use.EXAMINED)
            case nodes.Filter(node=nodes.Expr() as value):
                return self._filter(node, partial(self._node, value, place), keys, use) | (
                    follow(*node.args) if node.name != "map" else set()
                )
            case _ if keys or use is Use.TRUTH:
                return set()
            case _:
                return follow(*node.iter_child_nodes())

    def _filter(self, node: nodes.Filter, value: _Lookup, keys: _Keys, use: Use) -> set[Use]:
        match node:
            case nodes.Filter(name="bool" | "ternary"):
                return value((), Use.TRUTH)
            case nodes.Filter(name="default" | "d"):
                # Only default(x, true) replaces null, but default('') asks for an empty result.
                is_blank = all(getattr(arg, "value", True) in ("", None) for arg in node.args)
                has_fallback = is_blank or len(node.args) + len(node.kwargs) > 1
                is_replaced = has_fallback and use is Use.PRINTED and not keys
                return value(keys, Use.EXAMINED if is_replaced else use)
            case nodes.Filter(
                name="selectattr" | "rejectattr", args=[nodes.Const(value=key), *test]
            ):
                tested = value((_ANY, *str(key).split(".")), Use.EXAMINED if test else Use.TRUTH)
                return _under_test(tested, value(keys, use))
            case nodes.Filter(name="select", args=[]):
                return _under_test(value((_ANY,), Use.TRUTH), value(keys, use))
            case nodes.Filter(name="map") if node.kwargs:  # map(attribute="name")
                attribute = str(getattr(node.kwargs[0].value, "value", ""))
                return value((_ANY, *attribute.split("."), *keys[1:]), use)
            case nodes.Filter(name="dict2items") if keys:
                return value((_ANY, *keys[2:]), use) if keys[1:2] != ("key",) else set()
            case nodes.Filter(name="first" | "last"):
                return value((_ANY, *keys), use)
            case nodes.Filter(name="length" | "count"):
                return value((), Use.EXAMINED)
            case _ if node.name in (*_SAME_ENTRIES, "items", "dictsort"):
                return value(keys, use)
            case _:
                return set() if keys else value((), Use.EXAMINED if use is Use.TRUTH else use)

    def _loop(self, node: nodes.For, place: _Place, use: Use) -> set[Use]:
        """In ``for name, value in map.items()``, the last name stands for the entries."""
        targets = [
            each.name
            for each in (node.target, *node.target.iter_child_nodes())
            if isinstance(each, nodes.Name)
        ]
        names: dict[str, _Lookup] = dict.fromkeys(targets, _unrelated)
        names |= dict.fromkeys(targets[-1:], _of_entries(partial(self._node, node.iter, place)))
        inside = place.having(names)
        test = self._test(node.test, inside) if node.test else set[Use]()
        return _under_test(test, self._block([*node.body, *node.else_], inside, (), use))
