"""What a dialect does differently for the template files of a role in ``roles``.

Those give Ansible's bytes: values are written and tested as in Python, and the final newlines
follow Ansible's rule. Other templates cannot, because they must keep the bytes of release 0.6.0.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from functools import partial, wraps
from itertools import chain, islice
from typing import cast

from jinja2 import Environment, TemplateSyntaxError, pass_context
from jinja2.nodes import EvalContext
from jinja2.runtime import Context, Undefined

from preflight.templating.filters import join_with, ternary_with
from preflight.templating.formatting import comment
from preflight.templating.limits import joined, metered
from preflight.templating.serializing import ANSIBLE_SERIALIZERS
from preflight.templating.values import python_compare, python_text, python_truth

_Table = dict[str, object]
_TEXT_FILTERS = (  # these convert their input to text
    *("b64encode", "capitalize", "format", "hash", "lower", "regex_replace"),
    *("regex_search", "title", "trim", "upper", "wordcount"),
)
_TRUE_WORDS = ("true", "yes", "on", "1")


def adapt(filters: _Table, tests: _Table) -> None:
    """Replace the filters and tests whose usual result is not Ansible's."""
    for table, names in ((filters, _TEXT_FILTERS), (tests, ("match", "regex", "search"))):
        table.update({name: _with_texts(table[name], 1) for name in names})
    filters.update(
        ANSIBLE_SERIALIZERS,
        bool=_bool,
        comment=partial(comment, True),
        join=join_with(python_text),
        quote=_with_texts(filters["quote"], 1, keeps_null=True),
        replace=_with_texts(filters["replace"], 3),
        string=python_text,
        ternary=ternary_with(python_truth),
    )
    filters.update(_or_else=_or_else, _piece=_piece, _str=python_text, _truth=python_truth)
    tests.update(_compare=python_compare)


@pass_context  # keeps Jinja from turning a constant into text while compiling
def finalize(_: Context, value: object) -> object:
    """Return the value of one ``{{ }}``, which keeps its type until :func:`concat`."""
    return str(value) if isinstance(value, Undefined) else value


def concat(pieces: Iterable[object]) -> object:
    """Join the output of a template, macro or block. Null is left out; a lone value stays as is."""
    values = (piece for piece in pieces if piece is not None)
    first = list(islice(values, 2))
    if len(first) < 2:
        return first[0] if first else None
    return joined("", map(python_text, chain(first, values)))


def with_final_newlines(result: object, source: str, newline: str = "\n") -> object:
    """Let a text end in at least as many newlines as its ``source``."""
    if not isinstance(result, str):
        return result
    return result + newline * (_final_newlines(source) - _final_newlines(result))


def with_literal_backslashes(text: str) -> str:
    """Return a variable's template with the backslashes in the strings of ``{{ }}`` escaped.

    Ansible takes those literally, but not the ones in a tag such as ``{% set %}``.
    """
    for start, string in reversed(list(_strings_with_backslashes(text))):
        text = text[:start] + repr(string[1:-1]) + text[start + len(string) :]
    return text


def _strings_with_backslashes(text: str) -> Iterator[tuple[int, str]]:
    """Yield the start and the quoted text of each such string in ``{{ }}``."""
    end, in_expression = 0, False
    with suppress(TemplateSyntaxError):  # reported where the variable is used
        for _, kind, token in Environment().lex(text):
            start = text.find(token, end)
            if start < 0:  # the lexer has changed its line endings
                continue
            if kind in ("variable_begin", "variable_end"):
                in_expression = kind == "variable_begin"
            if in_expression and kind == "string" and "\\" in token:
                yield start, token
            end = start + len(token)


def _final_newlines(text: str) -> int:
    return len(text) - len(text.rstrip("\n"))


@pass_context
def _piece(context: Context, value: object) -> object:
    metered(context, python_text(value))
    return value


def _or_else(_value: object, other: object, _is_written: bool) -> object:
    return other


def _bool(value: object) -> bool:
    if isinstance(value, str):
        return value.lower() in _TRUE_WORDS
    return python_truth(value) and value == 1


def _with_texts(entry: object, count: int, *, keeps_null: bool = False) -> Callable[..., object]:
    """Wrap a filter or a test so that it gets its first ``count`` values as text."""
    function = cast("Callable[..., object]", entry)

    def text(value: object) -> object:
        is_kept = isinstance(value, bytes) or (keeps_null and value is None)
        return value if is_kept else python_text(value)

    @wraps(function)  # keeps the mark that makes Jinja pass a context before the input
    def apply(*args: object, **kwargs: object) -> object:
        start = int(isinstance(args[0], Context | Environment | EvalContext))
        end = start + count
        return function(*args[:start], *map(text, args[start:end]), *args[end:], **kwargs)

    return apply
