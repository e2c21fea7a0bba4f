"""Parse templates and reject unsupported constructs, such as includes and recursive loops.

A *value* is a template in YAML, whose blocks ``tags.py`` finds. A *file* has all of Jinja's syntax.
``names`` are the loop variables in scope. A *bare* name is a variable written without ``vars.``;
in the tree of a value, it is rewritten to ``vars.name``.

There are three ways to a tree, and the first that works is used:

1. ``_parse_lookups`` builds it directly for a value that has only plain lookups.
2. ``_parse_checked`` lets Jinja parse the text, and then checks and adjusts the tree.
3. After a syntax error, placeholders in Preflight 1.0's syntax are translated and parsed again.

This module is imported on first use, because Jinja is slow to import. The run-time
restrictions are in :mod:`.dialect`.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Iterable
from contextlib import suppress
from typing import Any, cast

from jinja2 import nodes
from jinja2.exceptions import TemplateSyntaxError, UndefinedError
from jinja2.meta import find_undeclared_variables
from jinja2.visitor import NodeTransformer

from preflight.parsing.suggest import did_you_mean
from preflight.templating.calls import ReadCalls
from preflight.templating.dialect import Dialect
from preflight.templating.errors import explain, shorten
from preflight.templating.expr_lang import translate
from preflight.templating.filters import UNSUPPORTED
from preflight.templating.list_filters import needs_seed
from preflight.templating.references import unknown_facts
from preflight.templating.scope import HEADER, template_error
from preflight.templating.tags import has_tags, with_marked_tags

VALUES = Dialect(blocks=False)
FILES = Dialect(blocks=True)
ROLE_VALUES = Dialect(blocks=False, like_ansible=True)
ROLE_FILES = Dialect(blocks=True, like_ansible=True)
INLINE = Dialect(blocks=True, inline=True)
ROLE_INLINE = Dialect(blocks=True, like_ansible=True, inline=True)
ROOTS = ("vars", "facts", "env", "target")
_FUNCTIONS = ("range", "secret")
_ONLY_CALLED = (*_FUNCTIONS, "self")  # anywhere but in a call, these are variables
# Bare names that are not variables: Jinja keywords and functions.
_RESERVED = frozenset(
    (
        *("true", "false", "none", "True", "False", "None"),
        *("not", "and", "or", "if", "else", "in", "is", "self", "nil"),
        *_FUNCTIONS,
    )
)
_FORBIDDEN: dict[type[nodes.Node], tuple[str, str]] = {  # the tag, and what to write instead
    nodes.CallBlock: ("call", "pass the text to the macro as an argument"),
    nodes.Include: ("include", "put the text of that file here"),
    nodes.Import: ("import", "put the macros of that file here"),
    nodes.FromImport: ("import", "put the macros of that file here"),
    nodes.Extends: ("extends", "join the two files, and choose the parts with {% if %}"),
    nodes.Block: ("block", "remove the tag, and keep its text"),
}
_LOOKUP = re.compile(r"\{\{\s*([A-Za-z_]\w*(?:\.[A-Za-z_]\w*){0,20})\s*\}\}", re.ASCII)
_PLACEHOLDER = re.compile(r"\{\{((?:(?!\{\{|\}\}).)+)\}\}", re.DOTALL)
_BOOLEAN_WORDS = ("yes", "no", "on", "off")  # only as a whole condition
_LINE_END = re.compile(r"\r\n?|\n")
_FLAGS = ("trim_blocks", "lstrip_blocks", "keep_trailing_newline")
_STARTS = {"block_start_string": "{%", "variable_start_string": "{{", "comment_start_string": "{#"}
_OPTIONS = (
    *_FLAGS,
    *_STARTS,
    *("block_end_string", "variable_end_string", "comment_end_string"),
    *("line_statement_prefix", "line_comment_prefix", "newline_sequence"),
)
_OPTION = re.compile(r"""\s*(\w+)\s*:\s*(\w+|'(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*")\s*(?:,|$)""")


def parse(
    text: str, *, condition: bool, names: tuple[str, ...] = (), with_blocks: Dialect = INLINE
) -> nodes.Template:
    """Parse a value or a condition. Raises :class:`PreflightError` if it is invalid.

    The tree of a value that has tags belongs to the dialect ``with_blocks``.
    """
    if not condition and has_tags(text):
        return _parse(with_blocks, text, names)
    source = text.strip() if condition else text
    if condition and source.lower() in _BOOLEAN_WORDS:
        source = repr(source)
    if condition and not source.startswith("{{"):
        source = f"{{{{ {source} }}}}"
    tree = _parse(VALUES, source, names)
    if condition and single_expression(tree) is None:
        raise template_error(f"{shorten(text)}: must be one expression: write it without {{{{ }}}}")
    return tree


def parse_file(
    text: str, names: tuple[str, ...], dialect: Dialect = FILES
) -> tuple[nodes.Template, frozenset[str]]:
    """Parse a template file; return its tree and the variables used without ``vars.``.

    The dialects of files differ only in whitespace here, so either finds the same names and errors.
    """
    tree = _parse(dialect, text, names)
    return tree, frozenset(_bare_vars(find_undeclared_variables(tree), names))


def check_template_file(
    text: str, names: tuple[str, ...], own: frozenset[str] = frozenset()
) -> tuple[int, str]:
    """Return the line and message of a template file's first error, or ``(0, "")``.

    An unknown fact is an error too, at the first line that has its name, or else at line 0.
    """
    try:
        tree = _parse_with_fallback(FILES, text, names)
    except TemplateSyntaxError as exc:
        return exc.lineno, explain(exc, text, in_file=True)
    except RecursionError:
        return 1, "is nested too deeply"
    unknown = (fact for fact in unknown_facts(tree) if fact.name.partition(".")[0] not in own)
    if fact := next(unknown, None):
        before, found, _ = text.partition(fact.name)
        return before.count("\n") + 1 if found else 0, fact.message
    return 0, ""


def _parse(dialect: Dialect, source: str, names: tuple[str, ...] = ()) -> nodes.Template:
    plain = _parse_lookups(source, names) if dialect is VALUES else None
    if plain is not None:
        return plain
    in_file = dialect.has_blocks and not dialect.is_inline
    try:
        return _parse_with_fallback(dialect, source, names)
    except TemplateSyntaxError as exc:
        where = f"line {exc.lineno}" if in_file else shorten(source)
        raise template_error(f"{where}: {explain(exc, source, in_file=in_file)}") from exc
    except RecursionError:
        raise template_error(f"{shorten(source)}: is nested too deeply") from None


def _parse_with_fallback(dialect: Dialect, source: str, names: tuple[str, ...]) -> nodes.Template:
    if dialect.is_inline:
        return _parse_checked(dialect, with_marked_tags(source), source, names)
    if dialect.has_blocks and source.startswith(HEADER):
        options, body = split_header(source)
        try:
            return _parse_checked(dialect, body, body, names, options)
        except TemplateSyntaxError as exc:
            exc.lineno += 1  # the header line
            raise
    try:
        return _parse_checked(dialect, source, source, names)
    except TemplateSyntaxError:
        return _parse_checked(dialect, _translate_legacy(dialect, source, names), source, names)


def _parse_checked(
    dialect: Dialect,
    source: str,
    original: str,
    names: tuple[str, ...],
    header: dict[str, Any] | None = None,
) -> nodes.Template:
    """Parse ``source`` with Jinja, and raise ``TemplateSyntaxError`` for what we do not support.

    ``original`` is the text before any translation, for hints. ``header`` holds a file's options.
    """
    options = dict(header or {})
    # Jinja normalizes line endings to one kind, so choose that of the first line.
    if (line_end := _LINE_END.search(source)) and line_end[0] != "\n" and not dialect.like_ansible:
        options.setdefault("newline_sequence", line_end[0])
    environment = dialect.overlay(**options) if options else dialect
    tree = environment.parse(source)
    for forbidden in tree.find_all(tuple(_FORBIDDEN)):
        tag, hint = _FORBIDDEN[type(forbidden)]
        raise TemplateSyntaxError(f"{tag} is not supported in templates: {hint}", forbidden.lineno)
    for loop in tree.find_all(nodes.For):
        if loop.recursive:
            raise TemplateSyntaxError(
                "recursive loops are not supported: write a macro", loop.lineno
            )
    _check_filters(dialect, tree)
    if "(" in source:
        ReadCalls().visit(tree).set_environment(dialect)
    if dialect is FILES:
        _end_yaml_once(tree)
    if any(name in source for name in _ONLY_CALLED):
        callees = (call.node for call in tree.find_all(nodes.Call))
        called = {callee.name for callee in callees if isinstance(callee, nodes.Name)}
        _qualify(tree, set[str](_ONLY_CALLED).difference(names, called & _assigned(tree)))
        tree.set_environment(dialect)
    if "nil" in source:
        _ReadNil().visit(tree).set_environment(dialect)
    try:
        used = find_undeclared_variables(tree) if dialect.has_blocks else names_in(tree)
    except UndefinedError as exc:  # Jinja evaluates constant expressions while compiling
        raise TemplateSyntaxError(exc.message or "", 1) from exc
    _check_names(_bare_vars(used, names), original)
    _check_calls(dialect, tree, names)
    if dialect is VALUES or dialect.is_inline:
        _qualify(tree, set(_bare_vars(used, names)))
        tree.set_environment(dialect)
    return tree


def _assigned(tree: nodes.Template) -> set[str]:
    """Return the names to which a block gives a value."""
    names = {node.name for node in tree.find_all(nodes.Name) if node.ctx != "load"}
    names.update(macro.name for macro in tree.find_all(nodes.Macro))
    return names | {"loop"} if tree.find(nodes.For) else names


def _qualify(tree: nodes.Template, variables: set[str]) -> None:
    """Read the bare ``variables`` from ``vars``. One that a block assigns begins with its value."""
    assigned = _assigned(tree) & variables
    _QualifyVars(variables - assigned).visit(tree)
    for name in sorted(assigned):
        # The default only tells validation that the variable is optional.
        value = nodes.Filter(_variable(name, 1), "d", [_variable(name, 1)], [], None, None)
        tree.body.insert(0, nodes.Assign(nodes.Name(name, "store"), value).set_lineno(1))


def _variable(name: str, line: int) -> nodes.Expr:
    return nodes.Getattr(nodes.Name("vars", "load", lineno=line), name, "load", lineno=line)


def _end_yaml_once(tree: nodes.Template) -> None:
    """Keep ``to_yaml`` at the end of a file from adding a blank line, as in Ansible.

    Other values that end in a newline still add one, because they did in earlier releases.
    """
    match tree.body:
        case [*_, nodes.Output(nodes=[*_, value, nodes.TemplateData(data="\n")]) as output]:
            filters = (value, *value.find_all(nodes.Filter))
            if any(isinstance(node, nodes.Filter) and node.name == "to_yaml" for node in filters):
                chomped = nodes.Filter(value, "_chomped", [], [], None, None, lineno=value.lineno)
                output.nodes[-2] = cast("nodes.Expr", chomped.set_environment(FILES))
        case _:
            pass


def _translate_legacy(dialect: Dialect, source: str, names: tuple[str, ...]) -> str:
    """Translate the placeholders that are only valid in Preflight 1.0's syntax."""

    def translate_placeholder(placeholder: re.Match[str]) -> str:
        with suppress(TemplateSyntaxError):
            _parse_checked(dialect, placeholder[0], placeholder[0], names)
            return placeholder[0]
        equivalent = translate(placeholder[1])
        return placeholder[0] if equivalent is None else f"{{{{ {equivalent} }}}}"

    # Preflight 1.0 has no blocks, so text that contains one must be Jinja.
    return source if "{%" in source else _PLACEHOLDER.sub(translate_placeholder, source)


def _parse_lookups(source: str, names: tuple[str, ...]) -> nodes.Template | None:
    """Build the tree of a template that has only plain lookups; otherwise return ``None``.

    Most templates qualify, and Jinja takes ten times longer to build the same tree.
    """
    pieces = _LOOKUP.split(source)  # literal text and lookups alternate
    if len(pieces) == 1:
        return None
    output: list[nodes.Expr] = []
    for index, piece in enumerate(pieces):
        if index % 2 == 0:
            if "{{" in piece or (piece.endswith("{") and index < len(pieces) - 1):
                return None
            if piece:
                output.append(nodes.TemplateData(piece, lineno=1, environment=VALUES))
            continue
        # A lookup such as a.b.c. A bare name gets `vars.` in front, as _QualifyVars would do.
        root, *steps = piece.split(".")
        if root not in ROOTS and root not in names:
            if root in _RESERVED:
                return None
            root, steps = "vars", [root, *steps]
        node: nodes.Expr = nodes.Name(root, "load", lineno=1, environment=VALUES)
        for step in steps:
            node = nodes.Getattr(node, step, "load", lineno=1, environment=VALUES)
        output.append(node)
    body: list[nodes.Node] = [nodes.Output(output, lineno=1, environment=VALUES)]
    return nodes.Template(body, lineno=1, environment=VALUES)


def names_in(tree: nodes.Template) -> frozenset[str]:
    """Return the names in a value's tree, including any that its blocks assign.

    Jinja's ``find_undeclared_variables`` compiles the tree, which would dominate validation time.
    """
    return frozenset(node.name for node in tree.find_all(nodes.Name))


class _ReadNil(NodeTransformer):
    """Reads Preflight 1.0's ``nil`` as null, unless a variable has that name."""

    def visit_Name(self, node: nodes.Name) -> nodes.Node:
        """Give ``nil`` its fallback."""
        return _or_null(node) if _is_nil(node) else node

    def visit_Compare(self, node: nodes.Compare) -> nodes.Node:
        """Let an undefined value equal ``nil``."""
        operand = node.ops[0]
        if operand.op in ("eq", "ne") and (_is_nil(node.expr) or _is_nil(operand.expr)):
            node.expr, operand.expr = _or_null(node.expr), _or_null(operand.expr)
        return self.generic_visit(node)


def _is_nil(node: nodes.Node) -> bool:
    return isinstance(node, nodes.Name) and (node.name, node.ctx) == ("nil", "load")


def _or_null(node: nodes.Expr) -> nodes.Expr:
    return nodes.Filter(node, "default", [nodes.Const(None)], [], None, None, lineno=node.lineno)


class _QualifyVars(NodeTransformer):
    """Rewrites the given names to ``vars.name``, except where they are called."""

    def __init__(self, variables: set[str]) -> None:
        self._variables = variables

    def visit_Name(self, node: nodes.Name) -> nodes.Node:
        """Qualify the name if it is one of the variables."""
        return _variable(node.name, node.lineno) if node.name in self._variables else node

    def visit_Call(self, node: nodes.Call) -> nodes.Node:
        """Leave the name of a function as it is."""
        function = node.node
        self.generic_visit(node)
        if isinstance(function, nodes.Name):
            node.node = function
        return node


def _bare_vars(used: Iterable[str], names: tuple[str, ...]) -> list[str]:
    """Return the names that are neither built in nor loop variables."""
    return sorted(set(used).difference((*ROOTS, *_FUNCTIONS, *names)))


def _check_names(bare: Iterable[str], source: str) -> None:
    """Reject a bare name that is really the end of a key with a dash."""
    for name in bare:
        if f"-{name}" not in source:  # the search below is slow in a large file
            continue
        if dashed := re.search(rf"([\w.]+)\.([\w-]+-{name}\b[\w-]*)", source):
            hint = f"write {dashed[1]}['{dashed[2]}'] for a name with a dash"
            raise TemplateSyntaxError(f"{name} is not available here: {hint}", 1)


def _check_calls(dialect: Dialect, tree: nodes.Template, names: tuple[str, ...]) -> None:
    known = (*names, *(macro.name for macro in tree.find_all(nodes.Macro)))
    for call in tree.find_all(nodes.Call):
        if isinstance(call.node, nodes.Name) and _bare_vars([call.node.name], known):
            name = call.node.name
            equivalent = {"len": "length"}.get(name, name)
            hint = f": write A | {equivalent}" if equivalent in dialect.filters else ""
            if name in UNSUPPORTED:
                hint = f": {UNSUPPORTED[name]}"
            raise TemplateSyntaxError(f"unknown function {name!r}{hint}", call.lineno)


def _check_filters(dialect: Dialect, tree: nodes.Template) -> None:
    """Reject unknown filters and tests, and strip ``ansible.builtin.`` from their names."""
    for node in tree.find_all((nodes.Filter, nodes.Test)):
        known = dialect.filters if isinstance(node, nodes.Filter) else dialect.tests
        name = node.name = str(node.name).removeprefix("ansible.builtin.")
        if name not in known:
            kind = type(node).__name__.lower()
            hint = did_you_mean(name, [other for other in known if not other.startswith("_")])
            if instead := UNSUPPORTED.get(name.rpartition(".")[2]):  # without its collection
                hint = f": {instead}"
            elif name in dialect.tests:
                hint = f": write A is {name}"
            raise TemplateSyntaxError(f"unknown {kind} {name!r}{hint}", node.lineno)
        if name in ("random", "shuffle") and not _has_seed(node):
            raise TemplateSyntaxError(needs_seed(name), node.lineno)


def _has_seed(node: nodes.Filter | nodes.Test) -> bool:
    is_named = any(argument.key == "seed" for argument in node.kwargs)
    return is_named or len(node.args) == (3 if node.name == "random" else 1)


def single_expression(tree: nodes.Template) -> nodes.Expr | None:
    """Return the template's expression if it consists of exactly one, else ``None``."""
    match tree.body:
        case [nodes.Output(nodes=[expression])] if not isinstance(expression, nodes.TemplateData):
            return expression
        case _:
            return None


def split_header(text: str) -> tuple[dict[str, Any], str]:
    """Split a file that starts with a header into Jinja environment options and the template.

    Raises ``TemplateSyntaxError`` for an invalid header.
    """
    header, *body = re.split(r"\r\n?|\n", text, maxsplit=1)
    header, position = header.rstrip(), len(HEADER)
    options: dict[str, Any] = {}
    while position < len(header):
        match = _OPTION.match(header, position)
        if match is None:
            raise _error("write comma-separated options, such as trim_blocks: False")
        options[match[1]] = _parse_value(match[1], match[2])
        position = match.end()
    if len({options.get(name, default) for name, default in _STARTS.items()}) < len(_STARTS):
        raise _error("blocks, variables and comments need different start strings")
    return options, "".join(body)


def _parse_value(name: str, literal: str) -> str | bool:
    if name not in _OPTIONS:
        hint = did_you_mean(name, _OPTIONS) or f"; valid options: {', '.join(_OPTIONS)}"
        raise _error(f"unknown option {name!r}{hint}")
    if name in _FLAGS:
        word = literal.strip("'\"").lower()
        if word not in ("true", "false"):
            raise _error(f"{name} must be True or False")
        return word == "true"
    try:
        value = ast.literal_eval(literal)
    except (SyntaxError, ValueError):
        value = None
    if not isinstance(value, str) or not value:
        raise _error(f"{name} must be a non-empty string in quotes")
    if name == "newline_sequence" and value not in ("\n", "\r\n", "\r"):
        raise _error(r"newline_sequence must be '\n', '\r\n' or '\r'")
    return value


def _error(message: str) -> TemplateSyntaxError:
    return TemplateSyntaxError(f"invalid {HEADER} header: {message}", 1)
