"""The Jinja environment: allowed filters, methods and operators, and their resource limits.

Jinja's sandbox only blocks private attributes. Here, nothing is reachable unless it is listed.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from copy import deepcopy
from functools import wraps
from typing import cast

from jinja2 import Environment, nodes, pass_context
from jinja2.exceptions import TemplateError
from jinja2.nativetypes import NativeCodeGenerator
from jinja2.runtime import Context, LoopContext, Macro
from jinja2.sandbox import ImmutableSandboxedEnvironment
from jinja2.utils import Namespace
from jinja2.visitor import NodeTransformer

from preflight.templating import like_ansible as ansible
from preflight.templating.action_filters import ACTION_FILTERS
from preflight.templating.ansible_vars import WITH_OWN_ERRORS
from preflight.templating.calls import CALL_FILTERS
from preflight.templating.errors import explaining_arguments
from preflight.templating.filters import FILTERS, ON_DERIVED, TESTS
from preflight.templating.formatting import format_operator
from preflight.templating.inventory_maps import (
    INVENTORY_FILTERS,
    as_guard,
    group_lookup,
    with_guarding_default,
)
from preflight.templating.limits import (
    bounded,
    check_parts,
    check_words,
    count_iteration,
    counted,
    metered,
)
from preflight.templating.list_filters import listed
from preflight.templating.own_names import own_or_builtin, shared_read
from preflight.templating.results import Result
from preflight.templating.tags import COMMENT_END, COMMENT_START, TAG_END, TAG_START
from preflight.templating.values import (
    Missing,
    as_map,
    as_text,
    compare,
    or_else,
    printed,
    truth,
)

_MAX_GENERATED = 100_000  # characters from one `*`, or numbers from one range()
_MAX_BITS = 4096  # size of an integer


def _name_set(text: str) -> frozenset[str]:
    return frozenset(text.split())


_FILTERS = _name_set(
    """
    abs capitalize count d default dictsort first groupby items join last length
    list lower map max min reject rejectattr reverse round select selectattr sort string sum
    title trim truncate upper wordcount
    """
)
_BY_CHARACTER = _name_set(
    "groupby join list map max min reject rejectattr select selectattr sort unique urlencode"
)
_SELECTING_FILTERS = _name_set("d default first last mandatory ternary")  # these create no value
_LAZY_FILTERS = _name_set("items map reject rejectattr reverse select selectattr unique")
# These give a count, a boolean, one of their arguments, or a value that is not new.
_UNMASKED_FILTERS = _SELECTING_FILTERS | _name_set("bool count length wordcount")
_BY_WORD = _name_set("title wordcount")
_TEXT_METHODS = _name_set(
    """
    capitalize count endswith find isalnum isalpha isdigit islower isupper lower lstrip
    removeprefix removesuffix rfind rsplit rstrip split splitlines startswith strip title upper
    """
)
_LOOP_ATTRIBUTES = _name_set("first index index0 last length nextitem previtem revindex revindex0")
_METHODS: tuple[tuple[type, frozenset[str]], ...] = (
    (Mapping, frozenset(("get", "items", "keys", "values"))),
    (list, frozenset(("count", "index"))),
    (str, _TEXT_METHODS),
    (LoopContext, _LOOP_ATTRIBUTES),
    (tuple, frozenset(("grouper", "list"))),  # the results of groupby
)


class Dialect(ImmutableSandboxedEnvironment):
    """The environment for playbook values or, with ``blocks``, for template files.

    With ``like_ansible``, it is that for a role's template files and the variables that they read.
    With ``inline``, the blocks are those of a value, which ``tags.py`` has marked.
    """

    intercepted_binops = frozenset(("+", "*", "**", "%", "//", "/"))

    def __init__(self, *, blocks: bool, like_ansible: bool = False, inline: bool = False) -> None:
        # Values only recognize {{ }}, so that a shell's ${#name} and awk's {% stay literal.
        delimiters = {} if blocks and not inline else _PRIVATE_DELIMITERS
        super().__init__(
            undefined=Missing,
            finalize=ansible.finalize if like_ansible else printed,
            keep_trailing_newline=not like_ansible,
            trim_blocks=True,
            lstrip_blocks=not like_ansible,
            cache_size=0,
            optimized=False,  # folding constants takes quadratic time
            **delimiters,
        )
        self.has_blocks = blocks
        self.is_inline = inline
        self.like_ansible = like_ansible
        self.globals.clear()
        self.globals.update(cast("dict[str, type[range]]", {"range": _range}))
        filters = cast("dict[str, object]", self.filters)
        allowed = {name: filters[name] for name in _FILTERS}
        filters.clear()
        filters.update(allowed, **FILTERS, bool=truth, string=as_text, _str=str)
        filters.update(_truth=truth, _counted=counted, _metered=metered, _bounded=bounded)
        filters.update(_if_blank=_if_blank)
        filters.update(CALL_FILTERS, _or_else=or_else, _listed=listed, _chomped=_chomped)
        filters.update(
            ACTION_FILTERS, _piece=_piece, _own_or_builtin=own_or_builtin, **INVENTORY_FILTERS
        )
        tests = cast("dict[str, object]", self.tests)
        tests.update(TESTS, _compare=compare)
        if like_ansible:
            ansible.adapt(filters, tests)
            self.code_generator_class = NativeCodeGenerator  # leaves the output to concat
            self.concat = cast("Callable[[Iterable[str]], str]", ansible.concat)
        for table, names in ((filters, ("d", "default")), (tests, ("defined", "undefined"))):
            for name in names:
                table[name] = as_guard(cast("Callable[..., object]", table[name]))
        filters["map"] = with_guarding_default(cast("Callable[..., object]", filters["map"]))
        for table, names, check in (
            (filters, _BY_CHARACTER, _check_characters),
            (filters, _BY_WORD, _check_words),
            (filters, ("items",), _check_defined),
            (tests, ("divisibleby", "even", "odd"), _check_not_text),
        ):
            for name in names:
                table[name] = _checking(cast("Callable[..., object]", table[name]), check)
        for table, names in ((filters, {*_FILTERS, *FILTERS, "bool", "string"}), (tests, TESTS)):
            for name in names:
                table[name] = explaining_arguments(name, cast("Callable[..., object]", table[name]))
        for name in {*_FILTERS, *FILTERS} - _UNMASKED_FILTERS:
            filters[name] = _masking(cast("Callable[..., object]", filters[name]))

    def call(
        self, context: Context, function: object, /, *args: object, **kwargs: object
    ) -> object:
        """Call a function or a method, unless it would split a text into too many parts."""
        if isinstance(function, Macro):
            count_iteration(context)
        text = getattr(function, "__self__", None) if not isinstance(function, Missing) else None
        if isinstance(text, str) and getattr(function, "__name__", "") in (
            "split",
            "rsplit",
            "splitlines",
        ):
            separator = args[0] if args else kwargs.get("sep")
            if isinstance(separator, str):
                check_parts(text.count(separator))
            else:
                check_words(text)
        result = super().call(context, function, *args, **kwargs)
        if isinstance(text, str) and not isinstance(result, int):  # a count or a position
            context[ON_DERIVED](text, result)
        return result

    def getattr(self, obj: object, attribute: str) -> object:
        """Look up a map key or an allowed method. Other attributes are undefined."""
        if isinstance(obj, Missing):
            return obj.child(attribute)
        if isinstance(obj, Namespace) and not attribute.startswith("_"):
            return getattr(obj, attribute, Missing(path=f"{attribute!r} of the namespace"))
        fields = as_map(obj)
        if fields is not None and attribute in fields:
            return fields[attribute]
        for kind, names in _METHODS:
            if isinstance(obj, kind) and attribute in names and hasattr(obj, attribute):
                return cast("object", getattr(obj, attribute))
        return _missing(obj, attribute)

    def getitem(self, obj: object, argument: object) -> object:
        """Look up a map key, an index or a slice."""
        if isinstance(obj, Missing):
            return obj.child(argument)
        fields = as_map(obj)
        if fields is not None:
            if isinstance(argument, str | int) and argument in fields:
                return fields[cast("str", argument)]
            return _missing(fields, argument)
        if isinstance(obj, tuple | Namespace) and isinstance(argument, str):
            return self.getattr(cast("object", obj), argument)
        if isinstance(obj, list | tuple | str | range) and isinstance(argument, int | slice):
            items = cast("list[object]", obj)
            try:
                return items[cast("int", argument)]
            except IndexError:
                pass
        return _missing(cast("object", obj), cast("object", argument))

    def call_binop(self, context: Context, operator: str, left: object, right: object) -> object:
        """Apply an arithmetic operator, rejecting results that would be too large."""
        if operator == "*":
            _check_product(left, right)
        elif operator == "**":
            _check_power(left, right)
        elif operator == "%" and isinstance(left, str):
            return metered(context, format_operator(left, right))
        result = cast("object", super().call_binop(context, operator, left, right))
        return metered(context, bounded(result))


_PRIVATE_DELIMITERS = {
    "block_start_string": TAG_START,
    "block_end_string": TAG_END,
    "comment_start_string": COMMENT_START,
    "comment_end_string": COMMENT_END,
}


def _missing(obj: object, key: object) -> object:
    if isinstance(obj, WITH_OWN_ERRORS):
        return obj.missing(str(key))
    fields = as_map(obj)
    if fields is not None:
        path = cast("str", getattr(fields, "path", "the map"))
        advice = f": the result has only {', '.join(obj)}" if isinstance(obj, Result) else ""
        return Missing(path=f"{path}.{key}", candidates=list(fields), advice=advice)
    if isinstance(obj, list | tuple):
        return Missing(path=f"item {key} of a list of {len(cast('list[object]', obj))}")
    kind = {"str": "a string", "int": "a number", "float": "a number"}
    return Missing(path=f"{key!r} of {kind.get(type(obj).__name__, 'a value')}")


def _range(*bounds: int) -> range:
    numbers = range(*bounds)
    if len(numbers) > _MAX_GENERATED:
        raise TemplateError(f"range produces more than {_MAX_GENERATED} numbers")
    return numbers


@pass_context
def _piece(context: Context, value: object) -> object:
    return metered(context, as_text(value))


def _if_blank(value: object, mark: str) -> object:
    return mark if value is None or (isinstance(value, str) and not value) else value


def _chomped(value: object) -> str:
    return str(as_text(value)).removesuffix("\n")


def _checking(
    function: Callable[..., object], check: Callable[[object], None]
) -> Callable[..., object]:
    """Wrap a filter or a test so that ``check`` sees its input first."""

    @wraps(function)  # keeps the mark that makes Jinja pass a context before the input
    def apply(*args: object, **kwargs: object) -> object:
        has_context = isinstance(args[0], Context | Environment | nodes.EvalContext)
        check(args[1] if has_context else args[0])
        return function(*args, **kwargs)

    return apply


def _masking(function: Callable[..., object]) -> Callable[..., object]:
    """Wrap a filter so that its result is masked if its input is a secret."""
    wanted = getattr(getattr(function, "jinja_pass_arg", None), "name", "")

    @pass_context
    def apply(context: Context, value: object, /, *args: object, **kwargs: object) -> object:
        if wanted:
            first = {"environment": context.environment, "eval_context": context.eval_ctx}
            result = function(first.get(wanted, context), value, *args, **kwargs)
        else:
            result = function(value, *args, **kwargs)
        context[ON_DERIVED](value, result)
        return result

    return apply


def _check_characters(value: object) -> None:
    check_parts(len(value) if isinstance(value, str) else 0)


def _check_words(value: object) -> None:
    check_words(str(value))


def _check_defined(value: object) -> None:
    if isinstance(value, Missing):
        value.fail()


def _check_not_text(value: object) -> None:
    if isinstance(value, str):  # Python's % would format it
        raise TemplateError("this test needs a number: add | int")


def _check_product(left: object, right: object) -> None:
    for operand, times in ((left, right), (right, left)):
        if isinstance(operand, list | tuple):
            raise TemplateError("a list cannot be multiplied")
        length = len(operand) if isinstance(operand, str) else 0
        if isinstance(times, int) and length * times > _MAX_GENERATED:
            raise TemplateError(f"* produces more than {_MAX_GENERATED} characters")
    if isinstance(left, int) and isinstance(right, int):
        _check_bits(left.bit_length() + right.bit_length())


def _check_power(left: object, right: object) -> None:
    if isinstance(left, int) and isinstance(right, int):
        _check_bits(max(1, left.bit_length()) * abs(right))


def _check_bits(bits: int) -> None:
    if bits > _MAX_BITS:
        raise TemplateError("the number is too large")


def _copied(node: nodes.Expr) -> nodes.Expr:
    """Return a copy of a node that can be rewritten separately."""
    return deepcopy(node, {id(node.environment): node.environment})


def _ends_in_literal(node: nodes.Expr) -> bool:
    while isinstance(node, nodes.Or):
        node = node.right
    return isinstance(node, nodes.Const) and not isinstance(node.value, bool)


class Rewriter(NodeTransformer):
    """Rewrites a Jinja syntax tree to use our truthiness, comparisons and limits.

    Command-line variables are always strings. So ``not``, ``and``, ``or`` and ``if`` treat
    ``"false"`` and ``"no"`` as false, and ``8080 == "8080"`` is true. Outside a condition,
    ``or`` can keep those words: see :func:`or_else`. A dialect like Ansible's keeps Python's rules.
    """

    def __init__(self, dialect: Dialect) -> None:
        self._dialect = dialect
        self._conditions: dict[int, nodes.Node] = {}  # by identity, since equal nodes can recur
        self._keys: dict[int, list[nodes.Expr]] = {}  # what is looked up in each shared name

    def mark_condition(self, node: nodes.Node) -> None:
        """Note that only the truth of a node matters, before it is rewritten."""
        if id(node) in self._conditions:
            return
        self._conditions[id(node)] = node
        if isinstance(node, nodes.Template | nodes.Output | nodes.And | nodes.Or | nodes.CondExpr):
            for child in node.iter_child_nodes():
                self.mark_condition(child)

    def visit(self, node: nodes.Node, *args: object, **kwargs: object) -> nodes.Node:
        """Rewrite a node, and charge the value that it creates to the budget."""
        if lookup := group_lookup(node):
            name, operands = lookup
            groups, *others = (cast("nodes.Expr", self.visit(operand)) for operand in operands)
            return self._filter(groups, name, *others)
        if read := shared_read(node):
            name, key = read
            # The outermost node comes first, and knows best: env.get('A') looks up A, and not get.
            self._keys.setdefault(id(name), [] if key is None else [_copied(key)])
            if node is name:
                keys = [cast("nodes.Expr", self.visit(each)) for each in self._keys.pop(id(name))]
                return self._filter(name, "_own_or_builtin", nodes.Const(name.name), *keys)
        new = cast("nodes.Expr", super().visit(node, *args, **kwargs))
        is_copy = isinstance(node, nodes.Filter) and node.name == "list" and node.node is not None
        if (is_copy or isinstance(node, nodes.List | nodes.Dict)) and self._dialect.has_blocks:
            new = self._filter(new, "_own")
        if isinstance(node, nodes.Filter) and node.name in _LAZY_FILTERS:
            return self._filter(self._filter(self._filter(new, "_metered"), "_listed"), "_metered")
        if isinstance(node, nodes.List | nodes.Dict) or (
            isinstance(node, nodes.Tuple) and node.ctx == "load"
        ):
            return self._filter(self._filter(new, "_bounded"), "_metered")
        is_slice = isinstance(node, nodes.Getitem) and isinstance(node.arg, nodes.Slice)
        is_filter = isinstance(node, nodes.Filter) and node.name not in _SELECTING_FILTERS
        if is_slice or is_filter or isinstance(node, nodes.Call | nodes.Concat):
            return self._filter(new, "_metered")
        return new

    def visit_Concat(self, node: nodes.Concat) -> nodes.Node:
        """Charge the operands before they are joined."""
        self.generic_visit(node)
        node.nodes = [self._filter(self._filter(part, "_str"), "_metered") for part in node.nodes]
        return node

    def visit_AssignBlock(
        self, node: nodes.AssignBlock | nodes.FilterBlock | nodes.Macro
    ) -> nodes.Node:
        """Charge the text that the block collects."""
        self.generic_visit(node)
        for output in node.find_all(nodes.Output):
            output.nodes = [self._filter(part, "_piece") for part in output.nodes]
        return node

    def visit_FilterBlock(self, node: nodes.FilterBlock) -> nodes.Node:
        """Rewrite like a ``set`` block."""
        return self.visit_AssignBlock(node)

    def visit_Macro(self, node: nodes.Macro) -> nodes.Node:
        """Rewrite like a ``set`` block."""
        return self.visit_AssignBlock(node)

    def visit_Not(self, node: nodes.Not) -> nodes.Node:
        """Test the operand with :func:`truth`."""
        self.mark_condition(node.node)
        node = cast("nodes.Not", self.generic_visit(node))
        node.node = self._filter(node.node, "_truth")
        return node

    def visit_And(self, node: nodes.And | nodes.Or) -> nodes.Node:
        """Rewrite ``a and b`` as ``b if truth(a) else a``, and ``a or b`` the other way round."""
        # The left operand is duplicated, so regroup chains to avoid exponential growth.
        while isinstance(inner := node.left, type(node)):
            node.left = inner.left
            node.right = self._located(type(node)(inner.right, node.right), node)
        is_and = isinstance(node, nodes.And)
        is_written = nodes.Const(_ends_in_literal(node))
        is_condition = id(node) in self._conditions
        if is_condition:
            self.mark_condition(node.right)  # it may be new
        if is_and:
            self.mark_condition(node.left)
        self.generic_visit(node)
        test, right = self._filter(node.left, "_truth"), node.right
        # In `flag and 'a' or 'b'`, the left side can be the flag.
        if not (is_and or is_condition or isinstance(inner, nodes.And)):
            right = self._filter(node.left, "_or_else", right, is_written)
        branches = (right, node.left) if is_and else (node.left, right)
        return self._located(nodes.CondExpr(test, *branches), node)

    def visit_Or(self, node: nodes.Or) -> nodes.Node:
        """Rewrite like ``and``."""
        return self.visit_And(node)

    def visit_If(self, node: nodes.If | nodes.CondExpr) -> nodes.Node:
        """Test the condition with :func:`truth`."""
        self.mark_condition(node.test)
        self.generic_visit(node)
        node.test = self._filter(cast("nodes.Expr", node.test), "_truth")
        return node

    def visit_CondExpr(self, node: nodes.CondExpr) -> nodes.Node:
        """Rewrite like an ``if`` block."""
        return self.visit_If(node)

    def visit_For(self, node: nodes.For) -> nodes.Node:
        """Count the iterations against the loop limit."""
        if node.test is not None:
            self.mark_condition(node.test)
        node = cast("nodes.For", self.generic_visit(node))
        node.iter = self._filter(cast("nodes.Expr", node.iter), "_counted")
        return node

    def visit_Compare(self, node: nodes.Compare) -> nodes.Node:
        """Use :func:`compare`, except for membership tests and chained comparisons."""
        node = cast("nodes.Compare", self.generic_visit(node))
        if len(node.ops) != 1 or node.ops[0].op in ("in", "notin"):
            return node
        operand = node.ops[0]
        args: list[nodes.Expr] = [nodes.Const(operand.op), operand.expr]
        return self._located(nodes.Test(node.expr, "_compare", args, [], None, None), node)

    def _filter(self, node: nodes.Expr, name: str, *args: nodes.Expr) -> nodes.Expr:
        return self._located(nodes.Filter(node, name, list(args), [], None, None), node)

    def _located(self, new: nodes.Expr, old: nodes.Node) -> nodes.Expr:
        new.set_lineno(old.lineno)
        new.set_environment(self._dialect)
        return new
