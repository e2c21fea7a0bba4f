"""Compile templates once and render them many times. Imported on first use."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import lru_cache, partial
from itertools import filterfalse
from typing import NamedTuple, cast

from jinja2 import Template, nodes
from jinja2.runtime import Context, Undefined, new_context
from msgspec.structs import replace

from preflight.errors import PreflightError
from preflight.parsing.nested import texts_in
from preflight.parsing.number_keys import with_numbers
from preflight.templating.ansible_vars import WithAnsibleNames
from preflight.templating.dialect import Dialect, Rewriter
from preflight.templating.errors import wrap_errors
from preflight.templating.filters import ON_DERIVED, USES_SECRET
from preflight.templating.inventory import INVENTORY_WORD
from preflight.templating.lazy import (
    ActionVars,
    LazyMap,
    RoutedVars,
    VarResolver,
    WithFallback,
    with_path,
)
from preflight.templating.like_ansible import concat, with_final_newlines
from preflight.templating.limits import BUDGET, Budget, bounded, check_length
from preflight.templating.own_names import OWN_VARIABLES
from preflight.templating.parser import (
    FILES,
    INLINE,
    ROLE_FILES,
    ROLE_INLINE,
    ROLE_VALUES,
    VALUES,
    names_in,
    parse,
    parse_file,
    single_expression,
    split_header,
)
from preflight.templating.printed_list import PrintedList, as_printed
from preflight.templating.scope import (
    HEADER,
    REFERENCE,
    WITH_TAGS,
    FindSecret,
    RoleNames,
    Scope,
    has_file_syntax,
    has_template,
    template_error,
)
from preflight.templating.tags import is_template, with_literal_tags
from preflight.templating.values import (
    Missing,
    final,
    python_text,
    require_unicode,
    truth,
)

Names = Mapping[str, object]
Evaluator = Callable[[Names], object]
Finish = Callable[[object], object]

_RESULT = "result"


class Compiled(NamedTuple):
    evaluate: Evaluator
    uses_loop_vars: bool


class Renderer:
    """Renders templates in one scope, resolving each variable at most once.

    ``like_ansible`` applies to :meth:`text`, and to every variable that it reads.
    """

    def __init__(self, scope: Scope, *, like_ansible: bool = False) -> None:
        self._like_ansible = like_ansible
        self._keeps_tags = scope.keeps_tags
        self._only_builtins = scope.only_builtins
        self._own_vars: Names = self._vars(scope)
        self._visible_vars: Names = self._with_shared(scope)
        self.names: dict[str, object] = {
            "vars": WithAnsibleNames(self._visible_vars, scope, like_ansible=like_ansible),
            "facts": LazyMap(scope.facts, "facts"),
            "env": LazyMap(scope.env, "env"),
            "target": LazyMap(scope.target, "target"),
            "secret": _secret_function(scope.secret),
            **item_names(scope.item),
            OWN_VARIABLES: self._variables_before,
            REFERENCE: scope.secret,
            ON_DERIVED: scope.on_derived,
            USES_SECRET: partial(_uses_secret, scope),
        }
        self._loop_names = tuple(scope.item)

    def value(self, value: object) -> object:
        """Render a value recursively, and return plain data."""
        return compile_value(value, self._loop_names)(self.names)

    def text(self, text: str) -> str:
        """Render the text of a template file."""
        if self._like_ansible and not has_file_syntax(text):
            return text  # with its own line endings
        result = self._with_tags(text)
        with wrap_errors("the template"):
            if isinstance(result, str) and not isinstance(result, PrintedList):
                return result
            return python_text("" if result is None else result)

    def _with_tags(self, text: str) -> object:
        dialect = ROLE_FILES if self._like_ansible else FILES
        evaluate, bare = _compile_file(text, self._loop_names, dialect)
        with wrap_errors("the template"):
            variables = {name: VALUES.getattr(self.names["vars"], name) for name in bare}
            result = evaluate({**self.names, **variables})
        if not self._like_ansible:
            return result
        options = split_header(text)[0] if text.startswith(HEADER) else {}
        return with_final_newlines(result, text, options.get("newline_sequence", "\n"))

    def truth(self, condition: str) -> bool:
        """Evaluate a ``when`` condition."""
        return compile_condition(condition, self._loop_names)(self.names)

    def close(self) -> None:
        """Release the names, which refer back to this renderer, without the garbage collector."""
        self.names.clear()
        self._own_vars = self._visible_vars = {}

    def _variables_before(self, name: str, value: object) -> Names:
        """Return the variables that win over a name's ``value``, if that is the built-in one."""
        is_builtin = value is self.names.get(name) and name not in self._loop_names
        return cast("Names", self.names["vars"]) if is_builtin and not self._only_builtins else {}

    def _vars(self, scope: Scope) -> Names:
        if scope.outer is None:
            variables = scope.vars | scope.results if scope.results else scope.vars
            return LazyMap(variables, "vars", VarResolver(self._var))
        outer, inputs = type(self)(scope.outer, like_ansible=self._like_ansible), scope.inputs
        # Strict, or a `default` inside the action would hide a typo in the caller's `with`.
        given = LazyMap(inputs.given, "with", VarResolver(outer._var, strict=True))
        defaults = LazyMap(inputs.defaults, "vars", VarResolver(self._var, strict=True))
        around = outer._own_vars
        if scope.role:
            around = self._with_role(scope, scope.role, around)
        elif scope.results and scope.in_roles and scope.outer.in_roles:
            # The calling role renders its variables, and needs the results of this part for that.
            caller = replace(scope.outer, results=scope.outer.results | scope.results)
            around = type(self)(caller, like_ansible=self._like_ansible)._own_vars
        return ActionVars(inputs, given, defaults, around, scope.results)

    def _with_shared(self, scope: Scope) -> Names:
        """Return a role's variables, and behind them those that only other roles define.

        A called action builds on ``_own_vars``, so it does not inherit the latter.
        """
        if not (scope.shared and scope.in_roles):
            return self._own_vars
        shared = LazyMap(scope.vars, "vars", VarResolver(self._var))
        return WithFallback(self._own_vars, shared)

    def _with_role(self, scope: Scope, role: RoleNames, outer: Names) -> Names:
        """Return the caller's variables, ``outer``, together with those of the roles.

        A role's variable is rendered inside the action. The target's variables see no inputs, as
        everywhere, but they do see the role's variables: a host's value may build on a default.
        """
        *callers, root = _outer_scopes(scope)
        shadowed = {*root.results}
        for caller in callers:
            shadowed.update(caller.inputs.given, caller.inputs.defaults, caller.results)
        passed = (name for name in role.defined if name in shadowed or name in scope.inputs.given)
        inside = role.own.union(passed)
        shared = scope.shared if scope.in_roles else ()

        outside = type(self)(replace(root, vars=scope.vars), like_ansible=self._like_ansible)
        of_target = outside._own_vars
        routed = RoutedVars(
            of_target,
            lambda name: self._visible_vars if name in inside or name in shared else of_target,
        )
        outside.names["vars"] = WithAnsibleNames(routed, scope, like_ansible=self._like_ansible)
        of_roles = LazyMap(scope.vars, "vars", VarResolver(self._var))

        def route(name: str) -> Names:
            if name in shadowed or name in scope.shared or name not in scope.vars:
                return outer
            return of_roles if name in role.own else of_target

        names = filterfalse(scope.shared.__contains__, scope.vars)
        return RoutedVars(dict.fromkeys([*outer, *names]), route)

    def _var(self, text: str) -> object:
        # Variables are shared by all loop items, so they cannot use loop variables.
        if text.startswith(REFERENCE):
            return _compile_secret(text, ())(self.names)
        if not is_template(text):
            return text
        if text.startswith(WITH_TAGS):
            return self._with_tags(text.removeprefix(WITH_TAGS) if self._like_ansible else text)
        if self._keeps_tags:
            text = with_literal_tags(text)
        with wrap_errors(text):
            if self._like_ansible:
                return with_final_newlines(_compile_role_value(text)(self.names), text)
            return self._evaluate(text)

    def _evaluate(self, text: str) -> object:
        return compile_text(text).evaluate(self.names)


def _uses_secret(scope: Scope, name: str) -> bool:
    """Render a variable afresh, since one that is already resolved would read no secret."""
    decrypted: dict[str, None] = {}
    Renderer(scope.tracking_secrets(decrypted)).value(f"{{{{ {name} }}}}")
    return bool(decrypted)


def _outer_scopes(scope: Scope) -> Iterator[Scope]:
    while scope.outer is not None:
        scope = scope.outer
        yield scope


def item_names(item: Names) -> dict[str, object]:
    """Wrap loop variables so that failed lookups report their path."""
    return {name: with_path(with_numbers(item[name]), f"for_each.{name}") for name in item}


def compile_value(
    value: object, loop_names: tuple[str, ...], *, is_entry: bool = False
) -> Evaluator:
    """Return an evaluator that renders every string in ``value`` to plain data."""
    if not has_template(value):
        return lambda _: value
    if isinstance(value, dict):
        fields = {
            key: compile_value(item, loop_names) for key, item in cast("Names", value).items()
        }
        return lambda names: {key: evaluate(names) for key, evaluate in fields.items()}
    if isinstance(value, list):
        entries = cast("list[object]", value)
        evaluators = [compile_value(entry, loop_names, is_entry=True) for entry in entries]
        return lambda names: [evaluate(names) for evaluate in evaluators]
    return _compile_string(cast("str", value), loop_names, is_entry=is_entry)


def _uses_loop_vars(value: object, loop_names: tuple[str, ...]) -> bool:
    templates = (text for text in texts_in(value) if is_template(text))
    return any(compile_text(text, loop_names).uses_loop_vars for text in templates)


def compile_condition(condition: str, loop_names: tuple[str, ...]) -> Callable[[Names], bool]:
    """Return a function that evaluates a ``when`` condition."""
    evaluate = compile_text(condition, loop_names, condition=True).evaluate

    def is_enabled(names: Names) -> bool:
        with wrap_errors(condition):
            return truth(evaluate(names))

    return is_enabled


@lru_cache(maxsize=32_768)  # compiling costs as much as 30 renderings
def compile_text(
    text: str,
    loop_names: tuple[str, ...] = (),
    *,
    condition: bool = False,
    adjust: Callable[[nodes.Template], None] | None = None,
) -> Compiled:
    """Compile one string, whose tree ``adjust`` may change first.

    Raises :class:`PreflightError` for an invalid template.
    """
    tree = parse(text, condition=condition, names=loop_names)
    if adjust:
        adjust(tree)
    uses_loop_vars = not names_in(tree).isdisjoint(loop_names)
    with wrap_errors(text):
        dialect = INLINE if tree.environment is INLINE else VALUES
        share = _sharing(text, tree)
        rewriter = Rewriter(dialect)
        if condition:
            rewriter.mark_condition(tree)
        rewriter.visit(tree)
        finish = _unchecked if condition else _checked  # conditions accept unset env variables
        evaluate = share(_compile_tree(tree, finish, dialect))
    if dialect is INLINE and text.endswith("\n"):  # Jinja removes the newline after a final tag
        evaluate = partial(_keeping_final_newlines, evaluate, text)
    return Compiled(evaluate, uses_loop_vars)


def _keeping_final_newlines(evaluate: Evaluator, text: str, names: Names) -> object:
    result = evaluate(names)
    ended = result and with_final_newlines(result, text, "\r\n" if text.endswith("\r\n") else "\n")
    return PrintedList(str(ended), result.entries) if isinstance(result, PrintedList) else ended


@lru_cache(maxsize=4096)
def _compile_role_value(text: str) -> Evaluator:
    """Compile a variable for a role's template file, without its final newline."""
    source = text.replace("\r\n", "\n").removesuffix("\n")
    tree = parse(source, condition=False, with_blocks=ROLE_INLINE)
    dialect = ROLE_INLINE if tree.environment is ROLE_INLINE else ROLE_VALUES
    share = _sharing(text, tree)
    Rewriter(dialect).visit(tree.set_environment(dialect))
    return share(_compile_tree(tree, _checked, dialect))


@lru_cache(maxsize=32_768)
def _compile_string(text: str, loop_names: tuple[str, ...], *, is_entry: bool) -> Evaluator:
    if text.startswith(REFERENCE):
        return _compile_secret(text, loop_names)
    evaluate = compile_text(text, loop_names).evaluate

    def render(names: Names) -> object:
        with wrap_errors(text):
            value = evaluate(names)
            is_text = isinstance(value, str) and not isinstance(value, PrintedList)
            return value if is_text else final(value, is_entry=is_entry)

    return render


def _compile_secret(text: str, loop_names: tuple[str, ...]) -> Evaluator:
    """Compile ``secret:NAME``. The text stays literal if it cannot name a secret."""
    evaluate: Evaluator = (
        compile_text(text, loop_names).evaluate if is_template(text) else lambda _: text
    )

    def decrypt(names: Names) -> object:
        with wrap_errors(text):
            reference = str(evaluate(names))
        find = cast("FindSecret", names[REFERENCE])
        value = find(reference.removeprefix(REFERENCE))
        return reference if value is None else value

    return decrypt


def _secret_function(find: FindSecret) -> Callable[[object], str | bytes]:
    """Return the ``secret()`` function that templates call."""

    def secret(name: object) -> str | bytes:
        if isinstance(name, Missing) and name.cause:
            name.fail()
        value = find(name) if isinstance(name, str) else None
        if value is None:
            argument = name.path.removeprefix("vars.") if isinstance(name, Missing) else repr(name)
            raise template_error(f"secret({argument}) is not a secret name: put the name in quotes")
        return value

    return secret


def _sharing(text: str, tree: nodes.Template) -> Callable[[Evaluator], Evaluator]:
    """Return what makes hosts share a template's result. Call it before the tree is rewritten."""
    if not INVENTORY_WORD.search(text):
        return lambda evaluate: evaluate
    from preflight.templating.sharing import shareable_names, shared  # few runs need it

    return partial(shared, shareable_names(tree))


def _compile_tree(tree: nodes.Template, finish: Finish, dialect: Dialect) -> Evaluator:
    """Compile a value. A template that is a single expression keeps that value's type."""
    expression = single_expression(tree)
    if expression is None:
        template = dialect.from_string(tree)
        return lambda names: _run(template, names)
    body: list[nodes.Node] = [nodes.Assign(nodes.Name(_RESULT, "store"), expression, lineno=1)]
    assign = nodes.Template(body, lineno=1).set_environment(dialect)
    template = dialect.from_string(cast("nodes.Template", assign))

    def run_expression(names: Names) -> object:
        context = _new_context(template, names)
        for _ in template.root_render_func(context):
            pass
        return finish(cast("object", context.vars[_RESULT]))

    return run_expression


@lru_cache(maxsize=64)
def _compile_file(
    text: str, loop_names: tuple[str, ...], dialect: Dialect
) -> tuple[Evaluator, frozenset[str]]:
    tree, bare = parse_file(text, loop_names, dialect)
    with wrap_errors("the template"):
        share = _sharing(text, tree)
        Rewriter(dialect).visit(tree)
        return share(partial(_run, dialect.from_string(tree))), bare


def _run(template: Template, names: Names) -> object:
    """Return a template's output, which is text unless its dialect is like Ansible's."""
    context = _new_context(template, names)
    if cast("Dialect", template.environment).like_ansible:
        return _checked(concat(template.root_render_func(context)))
    pieces: list[str] = []
    length = 0
    for piece in template.root_render_func(context):  # stream, to stop a runaway loop early
        pieces.append(piece)
        length += len(piece)
        check_length(length)
    return as_printed(require_unicode("".join(pieces)), pieces)


def _new_context(template: Template, names: Names) -> Context:
    # With shared=True, Jinja uses this dict without copying it, which halves the cost of a context.
    variables = {**template.environment.globals, **names, BUDGET: Budget()}
    return new_context(template.environment, None, template.blocks, variables, shared=True)


def _unchecked(value: object) -> object:
    return value


def _checked(value: object) -> object:
    if isinstance(value, Undefined):
        cast("Missing", value).fail()
    bounded(value)
    return require_unicode(value) if isinstance(value, str) else value


class Loop:
    """A task's compiled params and condition.

    ``names`` are the loop variables. Params that use none of them, listed in :attr:`shared`, are
    rendered once for all items and must not be mutated. Raises :class:`PreflightError` for an
    invalid template.
    """

    def __init__(
        self,
        params: Mapping[str, object],
        when: str | bool | None,
        *,
        scope: Scope,
        names: tuple[str, ...],
    ) -> None:
        self._names = Renderer(scope).names
        self.shared = frozenset(key for key in params if not _uses_loop_vars(params[key], names))
        self._params: dict[str, Evaluator] = {}
        for name, raw in params.items():
            evaluate = compile_value(raw, names)
            self._params[name] = _Once(evaluate) if name in self.shared else evaluate
        self._when: Evaluator | bool = when is not False
        if isinstance(when, str):
            condition = compile_condition(when, names)
            uses_item = compile_text(when, names, condition=True).uses_loop_vars
            self._when = condition if uses_item else _Once(condition)

    def is_enabled(self, item: Mapping[str, object]) -> bool:
        """Evaluate the condition for one item. Raises :class:`PreflightError`."""
        when = self._when
        return when if isinstance(when, bool) else cast("bool", when(self._context(item)))

    def params(
        self, item: Mapping[str, object], only: Iterable[str] | None = None
    ) -> dict[str, object]:
        """Render the params for one item, or ``only`` some. Raises :class:`PreflightError`."""
        names = self._context(item)
        wanted = self._params if only is None else only
        return {name: self._params[name](names) for name in wanted}

    def _context(self, item: Mapping[str, object]) -> dict[str, object]:
        return {**self._names, **item_names(item)}


class _Once:
    """An evaluator that caches its first result or error."""

    def __init__(self, evaluate: Evaluator) -> None:
        self._evaluate = evaluate
        self._result: list[object] = []
        self._failure: PreflightError | None = None

    def __call__(self, names: Mapping[str, object]) -> object:
        if self._failure is not None:
            raise PreflightError(self._failure.reason, self._failure.message)
        if not self._result:
            try:
                self._result.append(self._evaluate(names))
            except PreflightError as exc:
                self._failure = exc
                raise
        return self._result[0]
