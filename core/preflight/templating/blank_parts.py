"""Find the placeholder that leaves a part of a path empty, as in ``media/{{ room }}``.

The rendered path does not show this, and the placeholder may be in a variable, in an action's input
or in a loop's list. The path is therefore rendered a second time, with a *mark* in place of each
blank value that is joined to other text. A mark travels through variables and filters like any
text, and contains the name of the blank value.
"""

from __future__ import annotations

import re
from contextlib import closing, suppress
from typing import cast

from jinja2 import nodes

from preflight.errors import PreflightError
from preflight.templating.errors import wrap_errors
from preflight.templating.parser import single_expression
from preflight.templating.references import lookup_path
from preflight.templating.renderer import Renderer, compile_text
from preflight.templating.scope import Scope
from preflight.templating.tags import is_template
from preflight.templating.values import plain

_START, _END = "\ue001", "\ue002"
_MARK = re.compile(f"{_START}([^{_END}]*){_END}")
_SLASHES = re.compile(r"[\\/]+")
_LAYOUT = re.compile(r"[\s'/\\]+")
_BLANK_PART = re.compile(rf"(?:^|[\\/])(?:{_MARK.pattern})+(?![^\\/])")


def with_marks(value: object, scope: Scope) -> object:
    """Render a value with marks. Raises :class:`PreflightError`."""
    with closing(_MarkingRenderer(scope)) as renderer:
        return renderer.value(value)


def blank_part(template: str, path: str, scope: Scope) -> str | None:
    """Return the name of a blank value that is a whole part of ``path``, the rendered ``template``.

    The loop variables in ``scope`` must come from :func:`with_marks`.
    """
    with suppress(PreflightError):
        marked = str(with_marks(template, scope))
        # If a mark has changed the outcome of a test, the template has dealt with the blank value.
        is_same_path = _SLASHES.split(_MARK.sub("", marked)) == _SLASHES.split(path)
        if is_same_path and (found := _BLANK_PART.search(marked)):
            return found[1]
    return None


def marked_text(template: str, text: str, scope: Scope) -> str:
    """Return ``text``, the rendered ``template``, with marks, even if it is only a placeholder."""
    with suppress(PreflightError):
        marked = str(with_marks(template + "/", scope)).removesuffix("/")
        # The filter quote may add quotes for a mark.
        if _LAYOUT.sub("", without_marks(marked)) == _LAYOUT.sub("", text):
            return marked
    return text


def blank_names(marked: str) -> list[str]:
    """Return the names of all blank values in a text."""
    return _MARK.findall(marked)


def blank_parts(marked: str) -> list[str]:
    """Return the names of the blank values that are whole parts of a path, but for ``*``."""
    return _BLANK_PART.findall(marked.replace("*", ""))


def without_marks(marked: str) -> str:
    return _MARK.sub("", marked)


class _MarkingRenderer(Renderer):
    def value(self, value: object) -> object:
        if isinstance(value, dict):
            return {key: self.value(each) for key, each in cast("dict[str, object]", value).items()}
        if isinstance(value, list):
            return [self.value(each) for each in cast("list[object]", value)]
        if not (isinstance(value, str) and is_template(value)):
            return value
        with wrap_errors(value):
            return plain(self._evaluate(value, self._loop_names))

    def _evaluate(self, text: str, loop_names: tuple[str, ...] = ()) -> object:
        value = compile_text(text, loop_names, adjust=_add_marks).evaluate(self.names)
        # Text without a slash is no path yet, and must stay blank for `or` and `default`.
        is_name = isinstance(value, str) and not _SLASHES.search(value)
        return _MARK.sub("", cast("str", value)) if is_name else value


def _add_marks(tree: nodes.Template) -> None:
    """Make each expression that is joined to other text give a mark if it is blank."""
    for node in list(tree.find_all(nodes.Node)):
        match node:
            case nodes.Output() if single_expression(tree) is None:
                node.nodes = list(map(_marking, node.nodes))
            case nodes.Concat():
                node.nodes = list(map(_marking, node.nodes))
            case nodes.Add():
                node.left, node.right = _marking(node.left), _marking(node.right)
            case nodes.Filter(name="join" | "path_join", node=nodes.List() as parts):
                parts.items = list(map(_marking, parts.items))
            case nodes.Filter(name="format"):
                node.args = list(map(_marking, node.args))
            case _:
                pass


def _marking(node: nodes.Expr) -> nodes.Expr:
    match node:
        case nodes.TemplateData() | nodes.Const():
            return node
        case nodes.Filter(name="default" | "d", args=[nodes.Const(value=""), *_] | []):
            return node  # the author means this part to be optional
        case nodes.Filter(name="quote", node=nodes.Expr() as quoted):
            node.node = _marking(quoted)
            return node
        case _:
            mark = nodes.Const(_START + _name_of(node) + _END)
            marking = nodes.Filter(node, "_if_blank", [mark], [], None, None)
            marking.set_lineno(node.lineno)
            marking.set_environment(node.environment)  # pyright: ignore[reportArgumentType]
            return marking


def _name_of(node: nodes.Expr) -> str:
    while isinstance(node, nodes.Filter) and node.node:
        node = node.node
    return re.sub(r"[^\w.-]", "_", ".".join(lookup_path(node))).removeprefix("vars.")
