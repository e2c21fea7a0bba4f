"""Size-limited versions of Jinja's filters, and further filters and tests named as in Ansible."""

from __future__ import annotations

import base64
import codecs
import json
import math
import re
import shlex
from collections.abc import Callable, Iterable, Mapping
from functools import partial, reduce
from typing import cast

from jinja2 import Environment, pass_context, pass_environment
from jinja2.exceptions import TemplateError
from jinja2.filters import do_urlencode
from jinja2.runtime import Context

from preflight.errors import ConfigError
from preflight.project.parsing.regexes import (
    REGEX_TIMEOUT_S,
    check_boundaries,
    compile_regex,
    explicit_groups,
)
from preflight.project.parsing.source import parse_source
from preflight.project.templating.limits import MAX_PARTS, check_length, check_words
from preflight.project.templating.values import Missing, as_map, as_text, plain

_Key = str | int | None
ON_DERIVED = "on derived"  # a context key that templates cannot name
_MAX_INDENT = 1000
_MAX_DIGITS = 300  # precision of the round filter
_COMMENT_STYLES = {  # opening line, line prefix, closing line
    "plain": ("", "# ", ""),
    "erlang": ("", "% ", ""),
    "c": ("", "// ", ""),
    "cblock": ("/*", " * ", " */"),
    "xml": ("<!--", " - ", "-->"),
}


def _text(value: object) -> str:
    return str(as_text(value))


def _tojson(value: object, indent: int | str | None = None) -> str:
    return _json("tojson", value, indent, sort_keys=False)


def _json(name: str, value: object, indent: int | str | None, *, sort_keys: bool) -> str:
    if (len(indent) if isinstance(indent, str) else indent or 0) > _MAX_INDENT:
        raise TemplateError(f"{name} expects an indent of at most {_MAX_INDENT}")
    encoder = json.JSONEncoder(indent=indent, sort_keys=sort_keys, ensure_ascii=False)
    return _joined(name, encoder.iterencode(plain(value)), "")


def _joined(name: str, texts: Iterable[str], separator: str) -> str:
    """Join the texts, and stop as soon as the result is too long."""
    kept: list[str] = []
    size = 0
    for text in texts:
        size += len(text) + len(separator)
        check_length(size, name)
        kept.append(text)
    return separator.join(kept)


@pass_context  # keeps Jinja from evaluating it during validation
def _replace(_: Context, value: object, old: object, new: object, count: int | None = None) -> str:
    text, old, new = _text(value), _text(old), _text(new)
    times = text.count(old)
    times = times if count is None or count < 0 else min(count, times)
    check_length(times * len(new), "replace")
    return text.replace(old, new, times)


@pass_context
def _join(
    context: Context,
    items: Iterable[object],
    d: object = "",
    attribute: _Key = None,
    *,
    separator: object = None,  # the name of d in earlier releases
) -> str:
    texts = map(_text, _map_attribute(context.environment, items, attribute))
    return _joined("join", texts, _text(d if separator is None else separator))


@pass_environment
def _sum(
    dialect: Environment, items: Iterable[object], attribute: _Key = None, start: object = 0
) -> float:
    total = 0
    for number in (start, *_map_attribute(dialect, items, attribute)):
        if not isinstance(number, int | float):
            raise TemplateError("sum only accepts numbers")
        total += number
    return total


def _map_attribute(dialect: Environment, items: Iterable[object], path: _Key) -> Iterable[object]:
    """Look up a dotted ``path`` such as ``screens.0.name`` in each item."""
    keys: list[str | int] = [] if path is None else [path]
    if isinstance(path, str):
        keys = [int(key) if key.isdigit() else key for key in path.split(".")]
    return (reduce(dialect.getitem, keys, item) for item in items)


def _round(
    value: float,
    precision: int = 0,
    method: str = "common",
    *,
    digits: int | None = None,  # the name of precision in earlier releases
) -> float:
    if isinstance(value, Missing):
        value.fail()
    digits = precision if digits is None else digits
    if abs(digits) > _MAX_DIGITS or method not in ("common", "ceil", "floor"):
        expected = f"at most {_MAX_DIGITS} digits and 'common', 'ceil' or 'floor'"
        raise TemplateError(f"round expects {expected}")
    if not isinstance(cast("object", value), int | float):
        raise TemplateError("round expects a number: add | float")
    if method == "common":
        return round(value, digits)
    rounder = math.ceil if method == "ceil" else math.floor
    return rounder(value * 10**digits) / 10**digits


def _urlencode(value: str | Mapping[str, object]) -> str:
    return do_urlencode(dict(value) if isinstance(value, Mapping) else value)  # Jinja needs a dict


def _regex_replace(
    value: object,
    pattern: object,
    replacement: object = "",
    ignorecase: bool = False,
    multiline: bool = False,
    count: int = 0,
) -> str:
    import regex  # deferred: slow to import

    template, size = _text(replacement), 0
    if re.search("[\x01-\x07]", template):  # Jinja reads '\1' as an octal escape
        raise TemplateError(r"regex_replace: write \\1, with two backslashes, for a group")

    def expand(match: regex.Match[str]) -> str:
        nonlocal size
        text = match.expand(template)
        size += len(text)
        check_length(size, "regex_replace")
        return text

    flags = (re.IGNORECASE if ignorecase else 0) | (re.MULTILINE if multiline else 0)
    try:
        check_boundaries(_text(pattern))
        compiled = compile_regex(_text(pattern), flags)
        template = explicit_groups(template, compiled.groups)
        return compiled.sub(expand, _text(value), count=count, timeout=REGEX_TIMEOUT_S)
    except TimeoutError as exc:
        message = f"regex_replace takes more than {REGEX_TIMEOUT_S} s: simplify the pattern"
        raise TemplateError(message) from exc
    except (ValueError, IndexError, regex.error) as exc:
        raise TemplateError(f"regex_replace: {exc}") from exc


def _quote(value: object, shell: str = "sh") -> str:
    check_words(_text(value))
    if shell == "sh":
        quoted = shlex.quote(_text(value))
    elif shell == "powershell":  # curly quotes also end a string there
        quoted = "'" + re.sub("(['\u2018-\u201b])", r"\1\1", _text(value)) + "'"
    else:
        raise TemplateError("quote expects 'sh' or 'powershell'")
    check_length(len(quoted), "quote")
    return quoted


def _combine(*values: object, recursive: bool = False) -> dict[str, object]:
    combined: dict[str, object] = {}
    for value in map(plain, values):
        for entry in cast("list[object]", value) if isinstance(value, list) else [value]:
            fields = as_map(entry)
            if fields is None:
                raise TemplateError("combine expects maps, or lists of maps")
            for key, new in fields.items():
                old = combined.get(key)
                merges = recursive and as_map(old) is not None and as_map(new) is not None
                combined[key] = _combine(old, new, recursive=True) if merges else new
    return combined


def _comment(value: object, style: str = "plain", decoration: str | None = None) -> str:
    if style not in _COMMENT_STYLES:
        raise TemplateError(f"comment expects one of the styles {', '.join(_COMMENT_STYLES)}")
    opening, prefix, closing = _COMMENT_STYLES[style]
    prefix = prefix if decoration is None else decoration
    text = check_words(_text(value))
    if closing and closing.strip() in text:
        raise TemplateError(f"comment: the text contains {closing.strip()}, which would end it")
    lines = ["", *text.splitlines(), ""]
    check_length(len(text) + len(lines) * len(prefix), "comment")
    body = (prefix + line if line else prefix.rstrip() for line in lines)
    return "\n".join([opening, *body, closing]).strip("\n")


def _charset(encoding: str) -> str:
    if codecs.lookup(encoding).name in ("idna", "punycode"):  # these take quadratic time
        raise TemplateError(f"{encoding} is not a character encoding")
    return encoding


def _b64encode(value: object, encoding: str = "utf-8") -> str:
    data = value if isinstance(value, bytes) else _text(value).encode(_charset(encoding))
    check_length(len(data) * 4 // 3, "b64encode")
    return base64.b64encode(data).decode()


def _b64decode(value: object, encoding: str = "utf-8") -> str:
    try:
        return base64.b64decode("".join(_text(value).split()), validate=True).decode(
            _charset(encoding)
        )
    except ValueError:
        raise TemplateError(f"b64decode: the value is not base64 of {encoding} text") from None


def _from_json(value: object) -> object:
    try:
        return json.loads(check_words(_text(value)).removeprefix("\ufeff"))
    except ValueError as exc:
        raise TemplateError(f"from_json: the value is not JSON: {exc}") from None


def _from_yaml(value: object) -> object:
    try:
        text = check_words(_text(value), MAX_PARTS // 5)
        return parse_source("", text.removeprefix("\ufeff")).data
    except ConfigError as exc:  # its message may quote part of a secret
        raise TemplateError(f"from_yaml: invalid YAML on line {exc.problems[0].line}") from None


def _to_nice_json(value: object, indent: int = 4, sort_keys: bool = True) -> str:
    return _json("to_nice_json", value, indent, sort_keys=sort_keys)


def _has_status(field: str, expected: bool, value: object) -> bool:
    if isinstance(value, Missing):
        value.fail()
    fields = as_map(value)
    if fields is None or field not in fields:
        raise TemplateError("this test needs the registered result of a finished task")
    return fields[field] == expected


def _tracked(function: Callable[..., object]) -> Callable[..., object]:
    """Wrap a filter so that its output is masked if its input is a secret."""

    @pass_context
    def apply(context: Context, value: object, *args: object, **kwargs: object) -> object:
        result = function(value, *args, **kwargs)
        context[ON_DERIVED](value, result)
        return result

    return apply


FILTERS: Mapping[str, object] = {
    "b64decode": _tracked(_b64decode),
    "b64encode": _b64encode,
    "combine": _combine,
    "comment": _comment,
    "from_json": _tracked(_from_json),
    "from_yaml": _tracked(_from_yaml),
    "join": _join,
    "quote": _quote,
    "regex_replace": _tracked(_regex_replace),
    "replace": _replace,
    "round": _round,
    "sum": _sum,
    "to_nice_json": _to_nice_json,
    "tojson": _tojson,
    "urlencode": _urlencode,
}
TESTS: Mapping[str, object] = {
    "changed": partial(_has_status, "changed", True),
    "failed": partial(_has_status, "failed", True),
    "skipped": partial(_has_status, "skipped", True),
    "succeeded": partial(_has_status, "failed", False),
}
