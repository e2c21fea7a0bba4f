"""Find the groups and the hosts' variables that a template mentions, without rendering it.

This is for templates that need a fact or a result, so that rendering them offline would miss what
the other branch reads. The search gives each expression a *shape*, such as "the variables of one
host". The shape follows the expression through filters, ``set``, ``for`` and the user's variables.
A lookup in a host with a written key mentions that variable. Any use of a host that is not
understood here may read all its variables.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from enum import Enum, auto
from functools import lru_cache
from typing import cast

from jinja2 import nodes

from preflight.errors import PreflightError
from preflight.parsing.nested import texts_in
from preflight.templating.inventory import GROUPS, HOSTVARS
from preflight.templating.parser import ROOTS, parse, parse_file, single_expression
from preflight.templating.scope import SHARED_NAMES, WITH_TAGS, Scope
from preflight.templating.tags import is_template


class _Shape(Enum):
    GROUPS = auto()
    HOSTVARS = auto()
    HOST = auto()  # hostvars[name]
    HOSTS = auto()  # a list of those
    PAIRS = auto()  # hostvars.items()


_ON_KEYS = ("count", "first", "join", "last", "length", "list", "reject", "select", "sort")
_BY_ATTRIBUTE = ("map", "rejectattr", "selectattr", "sort", "sum", "unique")


class Mentions:
    """What the templates given to :meth:`add` mention, directly or through variables.

    A variable's value is a template too, and may need no machine. ``render_variable`` tries to
    render a variable in a scope. If it returns true, the variable's mentions are left out.
    """

    def __init__(self, render_variable: Callable[[str, Scope], bool] | None = None) -> None:
        self._render_variable = render_variable
        self.groups: set[str] = set()
        self.variables: set[str] = set()
        self.has_any_group = False
        self.has_any_variable = False
        self.has_host_names = False
        self._shapes: dict[tuple[str, int], _Shape | None] = {}  # by variable and scope

    def __bool__(self) -> bool:
        is_open = self.has_any_group or self.has_any_variable or self.has_host_names
        return bool(self.groups or self.variables or is_open)

    def add(
        self, text: str, scope: Scope, names: tuple[str, ...], *, condition: bool, file: bool
    ) -> None:
        """Search one template, in which ``names`` are not variables."""
        if tree := _tree(text, names, condition=condition, file=file):
            _Search(self, scope, names).use(tree)

    def use_whole(self, shape: _Shape | None) -> None:
        if shape is _Shape.GROUPS:
            self.has_any_group = True
        elif shape is not None:
            self.has_any_variable = True

    def shape_of_variable(self, name: str, scope: Scope) -> _Shape | None:
        key = name, id(scope)
        if key not in self._shapes:
            self._shapes[key] = None  # ends a cycle
            if not self._needs_no_search(name, scope):
                self._shapes[key] = self._look_up(name, scope)
        return self._shapes[key]

    def _needs_no_search(self, name: str, scope: Scope) -> bool:
        if self._render_variable is None:
            return False
        of_variable = Mentions()
        if of_variable.shape_of_variable(name, scope) is not None:  # its user decides what is read
            return False
        return not of_variable or self._render_variable(name, scope)

    def _look_up(self, name: str, scope: Scope) -> _Shape | None:
        level, is_input = scope, False
        while level.outer is not None:
            if name in level.inputs.given:
                return self._shape_of_value(level.inputs.given[name], level.outer)
            if name in level.inputs.defaults:
                return self._shape_of_value(level.inputs.defaults[name], level)
            is_input = is_input or name in level.inputs.known
            level = level.outer
        if name in scope.vars:
            return self._shape_of_value(scope.vars[name], scope)
        if is_input or name in scope.results:
            return None
        return {GROUPS: _Shape.GROUPS, HOSTVARS: _Shape.HOSTVARS}.get(name)

    def _shape_of_value(self, value: object, scope: Scope) -> _Shape | None:
        for text in texts_in(value):
            if tree := _tree(text, (), condition=False, file=False):
                search, expression = _Search(self, scope, ()), single_expression(tree)
                if expression is not None and isinstance(value, str):
                    return search.shape(expression)
                search.use(tree)
        return None


@lru_cache(maxsize=256)
def _tree(
    text: str, names: tuple[str, ...], *, condition: bool, file: bool
) -> nodes.Template | None:
    try:
        if file or text.startswith(WITH_TAGS):
            return parse_file(text, names)[0]
        has_code = condition or is_template(text)
        return parse(text, condition=condition, names=names) if has_code else None
    except PreflightError:  # reported by validation
        return None


class _Search:
    """Walks one template. ``_local`` has the names that are not variables, with their shapes."""

    def __init__(self, found: Mentions, scope: Scope, names: Iterable[str]) -> None:
        self._found = found
        self._scope = scope
        self._local: dict[str, _Shape | None] = dict.fromkeys([*ROOTS, *names])

    def use(self, *parts: nodes.Node | None) -> None:
        """Search nodes whose whole value is needed."""
        for node in parts:
            if node is not None:
                self._found.use_whole(self.shape(node))

    def shape(self, node: nodes.Node) -> _Shape | None:
        match node:
            case nodes.Name(name="vars"):  # any variable may be read
                for name in (*self._scope.vars, *self._scope.inputs.given):
                    self._found.use_whole(self._found.shape_of_variable(name, self._scope))
            case nodes.Name(name=name):
                if name in SHARED_NAMES:  # it may be a variable too
                    self._found.use_whole(self._found.shape_of_variable(name, self._scope))
                if name in self._local:
                    return self._local[name]
                return self._found.shape_of_variable(name, self._scope)
            case nodes.Getattr():
                return self._lookup(node.node, nodes.Const(node.attr))
            case nodes.Getitem():
                return self._lookup(node.node, node.arg)
            case nodes.Call(node=nodes.Getattr(attr="get") as method, args=[key, *fallback]):
                self.use(*fallback)
                return self._lookup(method.node, key)
            case nodes.Call(node=nodes.Getattr(attr="items" | "keys" | "values") as method):
                return self._listing(self.shape(method.node), method.attr)
            case nodes.Filter(node=nodes.Expr() as value):
                return self._filter(node, self.shape(value))
            case nodes.Test(name="defined" | "undefined"):
                self._found.has_host_names |= self.shape(node.node) is _Shape.HOST
            case nodes.Compare(ops=[nodes.Operand(op="in" | "notin", expr=container)]):
                self._found.has_host_names |= self._lookup(container, node.expr) is _Shape.HOST
            case nodes.CondExpr():
                self.use(node.test)
                first, second = self.shape(node.expr1), node.expr2 and self.shape(node.expr2)
                if first and second and first is not second:
                    self._found.use_whole(second)
                return first or second
            case nodes.Assign(target=nodes.Name(name=name)):
                self._local[name] = self.shape(node.node) or self._local.get(name)
            case nodes.For():
                self._loop(node)
            case _:
                self.use(*node.iter_child_nodes())
        return None

    def _lookup(self, container: nodes.Node, key: nodes.Node) -> _Shape | None:
        name = _written(key)
        if isinstance(container, nodes.Name) and container.name == "vars" and name is not None:
            return self._found.shape_of_variable(name, self._scope)
        return self._step(self.shape(container), key)

    def _step(self, shape: _Shape | None, key: nodes.Node) -> _Shape | None:
        """Return the shape of what ``key`` finds in a value."""
        self.use(key)
        name = _written(key)
        if shape is _Shape.HOSTVARS:
            return _Shape.HOST
        if shape is _Shape.HOSTS:
            return shape if isinstance(key, nodes.Slice) else _Shape.HOST
        if shape is _Shape.GROUPS and name is not None:
            self._found.groups.add(name)
        elif shape is _Shape.HOST and name is not None:
            self._found.variables.add(name)
        else:
            self._found.use_whole(shape)
        return None

    def _listing(self, shape: _Shape | None, method: str) -> _Shape | None:
        if shape is not _Shape.HOSTVARS:
            self._found.use_whole(shape)
            return None
        self._found.has_host_names = True
        return {"items": _Shape.PAIRS, "values": _Shape.HOSTS}.get(method)

    def _filter(self, node: nodes.Filter, shape: _Shape | None) -> _Shape | None:
        name, args = node.name, node.args
        if name == "extract" and args:
            return self._extract(cast("nodes.Expr", node.node), *args[:2])
        if name == "map" and len(args) > 1 and _written(args[0]) == "extract":
            self._found.use_whole(shape)
            extracted = self._extract(nodes.Const(None), *args[1:3])
            return _Shape.HOSTS if extracted is _Shape.HOST else None
        self.use(*args, *node.kwargs, node.dyn_args, node.dyn_kwargs)

        if name in ("default", "d"):  # outside roles, the bare names are undefined here
            is_bare = shape in (_Shape.GROUPS, _Shape.HOSTVARS)
            return None if is_bare and not self._scope.in_roles else shape
        if shape is _Shape.HOSTVARS and name in (*_ON_KEYS, "items", "dictsort"):
            return self._listing(shape, "keys" if name in _ON_KEYS else "items")
        if shape in (_Shape.HOSTS, _Shape.PAIRS) and name in ("list", "reverse"):
            return shape
        if shape is _Shape.HOSTS:
            if name in ("first", "last"):
                return _Shape.HOST
            if name in ("count", "length"):
                return None
            if name in _BY_ATTRIBUTE and (attribute := _attribute(node)):
                self._found.variables.add(attribute.partition(".")[0])
                return None if name in ("map", "sum") else shape
        self._found.use_whole(shape)
        return None

    def _extract(
        self, key: nodes.Node, container: nodes.Node, more: nodes.Node | None = None
    ) -> _Shape | None:
        shape = self._lookup(container, key)
        if more is None:
            return shape
        for further in more.items if isinstance(more, nodes.List) else [more]:
            shape = self._step(shape, further)
        return shape

    def _loop(self, node: nodes.For) -> None:
        shape, outside = self.shape(node.iter), dict(self._local)
        names = [name.name for name in node.target.find_all(nodes.Name)]
        if isinstance(node.target, nodes.Name):
            names = [node.target.name]
        self._local |= dict.fromkeys(names)
        if (shape, len(names)) in ((_Shape.HOSTS, 1), (_Shape.PAIRS, 2)):
            self._local[names[-1]] = _Shape.HOST
        else:
            self._listing(shape, "keys")
        self.use(node.test, *node.body, *node.else_)
        self._local = outside


def _written(node: nodes.Node) -> str | None:
    value = cast("object", node.value) if isinstance(node, nodes.Const) else None
    return value if isinstance(value, str) else None


def _attribute(node: nodes.Filter) -> str | None:
    """Return the written attribute in a filter such as ``selectattr('port')``."""
    if node.name.endswith("attr") and node.args:
        return _written(node.args[0])
    named = (keyword.value for keyword in node.kwargs if keyword.key == "attribute")
    return next(map(_written, named), None)
