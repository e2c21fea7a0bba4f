"""Format, pad and wrap text, within the size limits."""

from __future__ import annotations

import re
import string
from collections.abc import Mapping, Sequence
from typing import cast

from jinja2 import Environment, pass_environment
from jinja2.exceptions import TemplateError
from jinja2.filters import do_format, do_wordwrap

from preflight.templating.limits import check_length, check_words
from preflight.templating.values import as_map, as_text, plain, python_text

_MAX_WIDTH = 1000
_PERCENT_FIELD = re.compile(r"%(?:%|(?:\([^()]*\))?[-+ #0]?[0-9]{0,3}(?:\.[0-9]{1,3})?[a-zA-Z])")
_COMMENT_STYLES = {  # opening line, line prefix, closing line
    "plain": ("", "# ", ""),
    "erlang": ("", "% ", ""),
    "c": ("", "// ", ""),
    "cblock": ("/*", " * ", " */"),
    "xml": ("<!--", " - ", "-->"),
}


def format_filter(value: object, *args: object, **kwargs: object) -> str:
    """Fill in fields such as ``%s``."""
    text = check_words(str(as_text(value)))
    if "%" in _PERCENT_FIELD.sub("", text):
        raise TemplateError("format expects fields such as %s or %03d, at most 999 wide")
    values = [plain(argument) for argument in args]
    named = {name: plain(argument) for name, argument in kwargs.items()}
    longest = max((len(str(argument)) for argument in named.values()), default=0)
    check_length(text.count("%") * (_MAX_WIDTH + longest), "format")  # a name can be repeated
    return do_format(text, *values, **named)


def format_operator(text: str, values: object) -> str:
    """Return ``text % values``."""
    if "%" not in text:
        raise TemplateError("% needs a number on its left: add | int")
    if (named := as_map(values)) is not None and "%(" in text:
        return format_filter(text, **named)
    is_several = isinstance(values, tuple)
    return format_filter(text, *(cast("tuple[object, ...]", values) if is_several else [values]))


def format_method(text: str, *args: object, **kwargs: object) -> str:
    """Fill in fields such as ``{}`` or ``{name:>8}``."""
    return _Formatter().vformat(check_words(text), args, kwargs)


class _Formatter(string.Formatter):
    """Python's ``str.format``, without access to attributes."""

    def __init__(self) -> None:
        self._length = 0

    def get_field(
        self, field_name: str, args: Sequence[object], kwargs: Mapping[str, object]
    ) -> tuple[object, str]:
        if not re.fullmatch(r"\w+", field_name):
            raise TemplateError(f"format cannot look up {{{field_name}}}: pass the value itself")
        try:
            value = args[int(field_name)] if field_name.isdigit() else kwargs[field_name]
        except LookupError:
            raise TemplateError(f"format has no value for {{{field_name}}}") from None
        return plain(value, keep_keys=True), field_name

    def format_field(self, value: object, format_spec: str) -> str:
        if re.search(r"\d{4}", format_spec.lstrip("0")):
            raise TemplateError("format expects fields that are at most 999 wide")
        text = format(value, format_spec)
        self._length += len(text)
        check_length(self._length, "format")
        return text


def center(value: object, width: int = 80) -> str:
    """Pad a text on both sides."""
    check_length(width, "center")
    return python_text(value).center(width)


@pass_environment
def wordwrap(
    dialect: Environment,
    value: object,
    width: int = 79,
    break_long_words: bool = True,
    wrapstring: str | None = None,
    break_on_hyphens: bool = True,
) -> str:
    """Break a text into lines."""
    text = check_words(python_text(value))
    check_length(len(text) * len(wrapstring or "\n"), "wordwrap")
    return do_wordwrap(dialect, text, width, break_long_words, wrapstring, break_on_hyphens)


def comment(
    like_ansible: bool,
    value: object,
    style: str = "plain",
    decoration: str | None = None,
    *,
    beginning: str | None = None,
    prefix: str | None = None,
    prefix_count: int = 1,
    postfix: str | None = None,
    postfix_count: int = 1,
    end: str | None = None,
) -> str:
    """Write a text as a comment.

    ``decoration`` begins each of its lines. Above them stand the lines ``beginning`` and
    ``prefix``, and below them ``postfix`` and ``end``. With ``like_ansible``, a final newline
    begins another line, and empty lines around the comment stay.
    """
    if style not in _COMMENT_STYLES:
        raise TemplateError(f"comment expects one of the styles {', '.join(_COMMENT_STYLES)}")
    opening, margin, closing = _COMMENT_STYLES[style]
    opening = opening if beginning is None else beginning
    margin = margin if decoration is None else decoration
    text = check_words(str(as_text(value)))
    if end is None and closing and closing.strip() in text:
        raise TemplateError(f"comment: the text contains {closing.strip()}, which would end it")
    closing = closing if end is None else end
    above, below = (margin.rstrip() if line is None else line for line in (prefix, postfix))
    body = text.split("\n") if like_ansible else text.splitlines()
    frame_length = (len(above) + 1) * abs(prefix_count) + (len(below) + 1) * abs(postfix_count)
    check_length(len(text) + len(body) * len(margin) + frame_length, "comment")
    lines = [opening] if opening else []
    if (above if like_ansible else prefix) != "":
        lines += ["" if above == "\n" else above] * prefix_count
    lines += [margin + line if line else margin.rstrip() for line in body]
    if like_ansible:
        lines[-1] = margin + body[-1]  # even an empty one keeps the margin's space
    lines += [below] * postfix_count + ([closing] if closing else [])
    result = "\n".join(lines)
    is_trimmed = prefix is None and postfix is None and not like_ansible
    return result.strip("\n") if is_trimmed else result
