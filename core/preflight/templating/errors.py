"""Turn Jinja's exceptions into error messages with hints."""

from __future__ import annotations

import inspect
import re
from collections.abc import Callable, Generator
from contextlib import contextmanager
from functools import wraps

from jinja2 import Environment
from jinja2.exceptions import TemplateError, TemplateSyntaxError
from jinja2.nodes import EvalContext
from jinja2.runtime import Context

from preflight.errors import PreflightError
from preflight.templating.scope import HEADER, template_error

# Syntax from other template languages, and the hint for each.
_HINTS = (
    *((sign, "use straight quotes, ' or \"") for sign in "\u2018\u2019\u201c\u201d\u201e"),
    (" matches ", "write A is search(B) for a regular expression"),
    ("char '&'", "write 'and' for &&"),
    ("got '|'", "write 'or' for ||"),
    ("{%", "a block cannot be inside {{ }} or in a condition"),
    ("?", "write CONDITION ? A : B, or A if CONDITION else B"),
)
# Placeholders of other tools: {{.Name}}, {{json .}}, {{#if a}}, {{ $labels.job }}, {{}}, or an
# unclosed one.
_FOREIGN = re.compile(r"\{\{\s*[#/^>&$%.}]|\{\{[^{}]*(\s\.|$)")
_UNCLOSED = re.compile(r"\{\{([^{}]*\}(?!\})|((?!\}\}).)*$)", re.DOTALL)
_PASSED_BY_JINJA = ("_", "context", "dialect", "env", "environment", "eval_ctx")


@contextmanager
def wrap_errors(text: str) -> Generator[None]:
    """Re-raise exceptions as a template error that quotes the expression."""
    try:
        yield
    except PreflightError:
        raise
    except (RecursionError, MemoryError):
        raise template_error(f"{shorten(text)}: is too large or nested too deeply") from None
    except Exception as exc:
        message = exc.message if isinstance(exc, TemplateError) else exc
        raise template_error(f"{shorten(text)}: {message}") from exc


def explaining_arguments(name: str, function: Callable[..., object]) -> Callable[..., object]:
    """Wrap a filter or a test, so that a call with wrong arguments is told the valid ones."""

    @wraps(function)  # keeps the mark that makes Jinja pass a context before the input
    def apply(*args: object, **kwargs: object) -> object:
        try:
            return function(*args, **kwargs)
        except TypeError:
            if problem := _argument_problem(function, args, kwargs):
                raise TemplateError(f"{name} {problem}") from None
            raise

    return apply


def _argument_problem(
    function: Callable[..., object], args: tuple[object, ...], kwargs: dict[str, object]
) -> str:
    declared = inspect.signature(function).parameters.values()
    parameters = [parameter for parameter in declared if parameter.name not in _PASSED_BY_JINJA]
    written = [arg for arg in args if not isinstance(arg, Context | Environment | EvalContext)]
    try:
        inspect.Signature(parameters).bind(*written, **kwargs)
    except TypeError:
        names = [parameter.name for parameter in parameters[1:]]  # the first is the input
        unknown = [name for name in kwargs if name not in names]
        problem = f"has no argument {unknown[0]!r}" if unknown else "has wrong arguments"
        return f"{problem}: it takes {', '.join(names) or 'none'}"
    return ""


def explain(exc: TemplateSyntaxError, source: str, *, in_file: bool = False) -> str:
    """Describe a syntax error. With ``in_file``, the caller adds the line number."""
    line = f" on line {exc.lineno}" if "\n" in source and not in_file else ""
    message = (exc.message or "is not an expression").rstrip(".")
    if message.endswith("got '='"):
        return f"{message}{line}; write == to compare"
    if in_file and source.startswith(HEADER):  # the hints below assume the default delimiters
        return message
    literal = "write {{ '{{' }} for literal braces"
    if _UNCLOSED.search(source):
        return f"placeholder is not closed{line}: add }}}}, or {literal}"
    if _FOREIGN.search(source):
        return f"{message}{line}; {literal}"
    if "expected" in message:
        for fragment, hint in _HINTS:
            if (fragment in source or fragment in message) and not (in_file and fragment == "{%"):
                return f"{message}{line}; {hint}"
    return f"{message}{line}"


def shorten(text: str) -> str:
    """Return ``text`` on one line, truncated to 80 characters."""
    one_line = " ".join(text.split())
    return one_line if len(one_line) <= 80 else one_line[:77] + "…"
