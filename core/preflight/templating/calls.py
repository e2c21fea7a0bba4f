"""Functions and methods that exist only where a template calls them.

``namespace`` and ``update`` are also likely names for a variable or a key, and
``app.update | default(false)`` must not find a method. So :class:`ReadCalls` turns each such call
into a filter, and the names stay free everywhere else.

Methods such as ``append`` change only a list or map that the template itself wrote out. Variables
and facts are shared with other tasks.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import cast

from jinja2 import nodes, pass_context
from jinja2.exceptions import TemplateError
from jinja2.runtime import Context, LoopContext
from jinja2.utils import Namespace
from jinja2.visitor import NodeTransformer

from preflight.templating.filters import ON_DERIVED
from preflight.templating.formatting import format_method
from preflight.templating.limits import bounded, check_length, joined, metered
from preflight.templating.values import Missing, python_text

_FUNCTIONS = ("dict", "namespace")
_PADDING = ("center", "ljust", "rjust", "zfill")
_TEXT_METHODS = (*_PADDING, "format", "join", "partition", "replace", "rpartition")
_LOOP_METHODS = ("changed", "cycle")
_LIST_CHANGES = ("append", "extend", "insert", "pop", "remove")
_MAP_CHANGES = ("pop", "setdefault", "update")
_METHODS = frozenset((*_TEXT_METHODS, *_LOOP_METHODS, *_LIST_CHANGES, *_MAP_CHANGES, "copy"))


class _OwnList(list[object]):
    """A list that the template created, and may change."""


class _OwnMap(dict[object, object]):
    """A map that the template created, and may change."""


class _Namespace(Namespace):
    def __repr__(self) -> str:
        return "namespace"  # its contents escape the size limits


class ReadCalls(NodeTransformer):
    """Rewrites the calls of this module's functions and methods as filters."""

    def visit_Call(self, node: nodes.Call) -> nodes.Node:
        """Rewrite ``dict(…)`` as ``none | _dict(…)``, and ``a.b(…)`` as ``a | _method('b', …)``."""
        self.generic_visit(node)
        callee, args = node.node, node.args
        if isinstance(callee, nodes.Name) and callee.name in _FUNCTIONS:
            subject, name = nodes.Const(None), f"_{callee.name}"
        elif isinstance(callee, nodes.Getattr) and callee.attr in _METHODS:
            subject, name, args = callee.node, "_method", [nodes.Const(callee.attr), *args]
        else:
            return node
        call = nodes.Filter(subject, name, args, node.kwargs, node.dyn_args, node.dyn_kwargs)
        return call.set_lineno(node.lineno)


def _own(value: object) -> object:
    if isinstance(value, Mapping):
        return _OwnMap(cast("Mapping[object, object]", value))
    return _OwnList(cast("list[object]", value))


@pass_context  # keeps Jinja from evaluating it while compiling
def _dict(_context: Context, _: None, /, *args: Iterable[object], **kwargs: object) -> object:
    return bounded(cast("Callable[..., object]", _OwnMap)(*args, **kwargs))


@pass_context
def _namespace(_context: Context, _: None, /, *args: object, **kwargs: object) -> Namespace:
    return _Namespace(*args, **kwargs)


@pass_context
def _method(
    context: Context, subject: object, name: str, /, *args: object, **kwargs: object
) -> object:
    for value in (subject, *args):
        if isinstance(value, Missing):
            value.fail()
    if isinstance(subject, str) and name in _TEXT_METHODS:
        text = _text_method(subject, name, args, kwargs)
        context[ON_DERIVED](subject, text)
        return text
    if isinstance(subject, LoopContext) and name in _LOOP_METHODS:
        return getattr(subject, name)(*args, **kwargs)
    is_list, is_map = isinstance(subject, list), isinstance(subject, Mapping)
    container = cast("object", subject)
    if name == "copy" and (is_list or is_map):
        return _own(container)
    if not ((is_list and name in _LIST_CHANGES) or (is_map and name in _MAP_CHANGES)):
        raise TemplateError(f"this value has no method {name}()")
    if not isinstance(container, _OwnList | _OwnMap):
        raise TemplateError(
            f"{name}() cannot change a variable: in a template file, "
            "write {% set mine = NAME.copy() %} and change that"
        )
    bounded([args, kwargs])
    result = getattr(container, name)(*args, **kwargs)
    if name in ("extend", "update"):
        metered(context, container)
    return result


def _text_method(
    text: str, name: str, args: tuple[object, ...], kwargs: dict[str, object]
) -> object:
    if name == "format":
        return format_method(text, *args, **kwargs)
    match name, args:
        case "join", [items]:
            return joined(name, map(python_text, cast("Iterable[object]", items)), text)
        case "replace", [str(old), str(new), *_]:
            check_length(text.count(old) * len(new), name)
        case _, [int(width), *_]:
            check_length(width, name)
        case _:
            pass
    return getattr(text, name)(*args, **kwargs)


CALL_FILTERS: Mapping[str, object] = {
    "_dict": _dict,
    "_method": _method,
    "_namespace": _namespace,
    "_own": _own,
}
