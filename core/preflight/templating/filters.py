"""Size-limited versions of Jinja's filters, and further filters and tests named as in Ansible."""

from __future__ import annotations

import base64
import codecs
import hashlib
import json
import math
import ntpath
import posixpath
import re
import shlex
import string
import uuid
from collections.abc import Callable, Generator, Iterable, Mapping
from contextlib import contextmanager
from functools import partial, reduce
from operator import eq, ge, gt, le, lt, ne
from typing import TYPE_CHECKING, Any, cast
from urllib.parse import urlsplit

from jinja2 import Environment, pass_context, pass_environment
from jinja2.exceptions import TemplateError
from jinja2.filters import do_float, do_forceescape, do_indent, do_int, do_urlencode
from jinja2.runtime import Context

from preflight.errors import ConfigError
from preflight.events.masking.excerpts import excerpt
from preflight.parsing.regexes import (
    REGEX_TIMEOUT_S,
    check_boundaries,
    compile_regex,
    explicit_groups,
)
from preflight.parsing.source import parse_source
from preflight.templating.formatting import center, comment, format_filter, wordwrap
from preflight.templating.limits import (
    MAX_PARTS,
    check_length,
    check_parts,
    check_words,
    joined,
)
from preflight.templating.list_filters import LIST_FILTERS, LIST_TESTS, as_list
from preflight.templating.scope import UNKNOWN
from preflight.templating.serializing import SERIALIZERS
from preflight.templating.values import Missing, as_map, as_text, python_text, truth

if TYPE_CHECKING:
    from regex import Match, Pattern

_Key = str | int | None
ON_DERIVED = "on derived"  # a context key that templates cannot name
USES_SECRET = "uses secret"  # likewise
_NO_DEFAULT: Any = object()
_MAX_DIGITS = 300  # precision of the round filter
_HASHES = ("md5", "sha1", "sha224", "sha256", "sha384", "sha512")
_UUID_NAMESPACE = "361e6d51-faec-444a-9079-341386da8e2e"  # Ansible's, to get the same UUIDs
_URL_PARTS = (
    "fragment",
    "hostname",
    "netloc",
    "password",
    "path",
    "port",
    "query",
    "scheme",
    "username",
)
VERSION_OPERATORS: Mapping[str, Callable[[Any, Any], bool]] = {
    **{"<": lt, "<=": le, "==": eq, "=": eq, "!=": ne, ">=": ge, ">": gt},
    **{"lt": lt, "le": le, "eq": eq, "ne": ne, "ge": ge, "gt": gt},
}


def _text(value: object) -> str:
    return str(as_text(value))


@pass_context  # keeps Jinja from evaluating it during validation
def _replace(_: Context, value: object, old: object, new: object, count: int | None = None) -> str:
    text, old, new = _text(value), _text(old), _text(new)
    times = text.count(old)
    times = times if count is None or count < 0 else min(count, times)
    check_length(times * len(new), "replace")
    return text.replace(old, new, times)


def join_with(text: Callable[[object], str]) -> Callable[..., str]:
    """Return the filter ``join`` that writes each item with ``text``."""

    @pass_context
    def join(
        context: Context,
        items: Iterable[object],
        d: object = "",
        attribute: _Key = None,
    ) -> str:
        texts = map(text, _map_attribute(context.environment, items, attribute))
        return joined("join", texts, text(d))

    return join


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


def _int(value: object, default: object = _NO_DEFAULT, base: int = 10) -> object:
    number = do_int(value, cast("int", default), base)
    return _without_number("int", value) if number is _NO_DEFAULT else number


def _float(value: object, default: object = _NO_DEFAULT) -> object:
    number = do_float(value, cast("float", default))
    return float(_without_number("float", value)) if number is _NO_DEFAULT else number


def _without_number(name: str, value: object) -> int:
    """Refuse text that is no number. Roles rely on 0 for an empty or null value."""
    if isinstance(value, str) and value.strip() and UNKNOWN not in value:
        raise TemplateError(
            f"{name}: '{excerpt(value, 60)}' is not a number: "
            "correct the value where it is set, and write it like 3 or 1.5. "
            f"Only if any such text should count as 0, write {name}(0)"
        )
    return 0


def _round(value: float, precision: int = 0, method: str = "common") -> float:
    if isinstance(value, Missing):
        value.fail()
    if abs(precision) > _MAX_DIGITS or method not in ("common", "ceil", "floor"):
        expected = f"at most {_MAX_DIGITS} digits and 'common', 'ceil' or 'floor'"
        raise TemplateError(f"round expects {expected}")
    if not isinstance(cast("object", value), int | float):
        raise TemplateError("round expects a number: add | float")
    if method == "common":
        return round(value, precision)
    rounder = math.ceil if method == "ceil" else math.floor
    return rounder(value * 10**precision) / 10**precision


def _urlencode(value: str | Mapping[str, object]) -> str:
    return do_urlencode(dict(value) if isinstance(value, Mapping) else value)  # Jinja needs a dict


@contextmanager
def _regex(
    name: str, pattern: object, ignorecase: bool, multiline: bool
) -> Generator[Pattern[str]]:
    """Compile the pattern of a filter or test, and report its errors under that ``name``."""
    import regex  # deferred: slow to import

    flags = (re.IGNORECASE if ignorecase else 0) | (re.MULTILINE if multiline else 0)
    try:
        check_boundaries(_text(pattern))
        yield compile_regex(_text(pattern), flags)
    except TimeoutError as exc:
        message = f"{name} takes more than {REGEX_TIMEOUT_S} s: simplify the pattern"
        raise TemplateError(message) from exc
    except (ValueError, IndexError, regex.error) as exc:
        raise TemplateError(f"{name}: {exc}") from exc


def _check_group_reference(name: str, text: str) -> str:
    if re.search("[\x01-\x07]", text):  # Jinja reads '\1' as an octal escape
        raise TemplateError(rf"{name}: write \\1, with two backslashes, for a group")
    return text


def _regex_replace(
    value: object,
    pattern: object,
    replacement: object = "",
    ignorecase: bool = False,
    multiline: bool = False,
    count: int = 0,
) -> str:
    template, size = _check_group_reference("regex_replace", _text(replacement)), 0

    def expand(match: Match[str]) -> str:
        nonlocal size
        text = match.expand(template)
        size += len(text)
        check_length(size, "regex_replace")
        return text

    with _regex("regex_replace", pattern, ignorecase, multiline) as compiled:
        template = explicit_groups(template, compiled.groups)
        return compiled.sub(expand, _text(value), count=count, timeout=REGEX_TIMEOUT_S)


def _regex_search(
    value: object, pattern: object, *groups: str, ignorecase: bool = False, multiline: bool = False
) -> object:
    """Return the first match, or a list of the ``groups`` in it. Without a match, return null."""
    references = [_check_group_reference("regex_search", group) for group in groups]
    with _regex("regex_search", pattern, ignorecase, multiline) as compiled:
        match = compiled.search(_text(value), timeout=REGEX_TIMEOUT_S)
        if match is None:
            return None
        return [match.expand(reference) for reference in references] if groups else match[0]


def _regex_findall(
    value: object, regex: object, multiline: bool = False, ignorecase: bool = False
) -> list[object]:
    with _regex("regex_findall", regex, ignorecase, multiline) as compiled:
        text = check_words(python_text(value))
        matches: list[object] = compiled.findall(text, timeout=REGEX_TIMEOUT_S)
    return as_list("regex_findall", matches)


def _regex_escape(value: object) -> str:
    return re.escape(python_text(value))


def _matches(
    name: str, value: object, pattern: object, ignorecase: bool = False, multiline: bool = False
) -> bool:
    """The test ``match``, which looks at the start of a text, or ``search``."""
    with _regex(name, pattern, ignorecase, multiline) as compiled:
        find = compiled.match if name == "match" else compiled.search
        return find(_text(value), timeout=REGEX_TIMEOUT_S) is not None


def _is_version(value: object, other: object, operator: str = "eq") -> bool:
    if operator not in VERSION_OPERATORS:
        raise TemplateError(f"version expects one of {', '.join(VERSION_OPERATORS)}")
    left, right = _version_parts(value), _version_parts(other)
    if not _are_comparable(left, right):
        raise TemplateError(
            f"version cannot compare {_text(value)!r} with {_text(other)!r}: "
            "take the number out first, as in regex_search('[0-9]+[.][0-9.]+')"
        )
    return VERSION_OPERATORS[operator](left, right)


def _version_parts(value: object) -> list[str | int]:
    """Split a version into numbers and words."""
    parts = re.findall(r"[0-9]+|[^0-9.]+", check_words(_text(value)).strip())
    if not parts:
        raise TemplateError("version: the version is empty")
    return [int(part) if part[0] in string.digits else part for part in parts]


def _are_comparable(left: list[str | int], right: list[str | int]) -> bool:
    """Return whether the first difference is between two numbers, or two words after a number."""
    if (":" in left[:2]) != (":" in right[:2]):  # a package's epoch, as in 1:9.2
        return False
    for position, (ours, theirs) in enumerate(zip(left, right, strict=False)):
        if ours != theirs:
            return type(ours) is type(theirs) and (isinstance(ours, int) or position > 0)
    return True


def _basename(value: object) -> str:
    return posixpath.basename(_text(value))


def _dirname(value: object) -> str:
    return posixpath.dirname(_text(value))


def _win_basename(value: object) -> str:
    return ntpath.basename(_text(value))


def _win_dirname(value: object) -> str:
    return ntpath.dirname(_text(value))


def _splitext(value: object) -> list[str]:
    return list(posixpath.splitext(_text(value)))


def _path_join(value: object) -> str:
    parts = [value] if isinstance(value, str) else as_list("path_join", value)
    return posixpath.join("", *map(_text, parts))


def _urlsplit(value: object, query: str = "") -> object:
    url = urlsplit(_text(value))
    if query and query not in _URL_PARTS:
        raise TemplateError(f"urlsplit expects one of {', '.join(_URL_PARTS)}")
    return getattr(url, query) if query else {part: getattr(url, part) for part in _URL_PARTS}


def _escape(value: object) -> str:
    return str(do_forceescape(check_words(python_text(value))))


def _pow(value: float, exponent: float) -> float:
    return math.pow(value, exponent)


def _split(value: object, sep: str | None = None, maxsplit: int = -1) -> list[str]:
    text = _text(value)
    check_parts(text.count(sep) if sep else 0)
    return check_words(text).split(sep, maxsplit)


def _indent(value: object, width: int | str = 4, first: bool = False, blank: bool = False) -> str:
    text = check_words(_text(value))
    columns = len(width) if isinstance(width, str) else width
    check_length(len(text) + (len(text.splitlines()) + 1) * columns, "indent")
    return do_indent(text, width, first, blank)


def _hash(value: object, hashtype: str = "sha1") -> str:
    if hashtype not in _HASHES:
        raise TemplateError(f"hash expects one of {', '.join(_HASHES)}")
    return hashlib.new(hashtype, _text(value).encode(), usedforsecurity=False).hexdigest()


def _md5(value: object) -> str:
    return _hash(python_text(value), "md5")


def _sha1(value: object) -> str:
    return _hash(python_text(value), "sha1")


def _to_uuid(value: object, namespace: str = _UUID_NAMESPACE) -> str:
    return str(uuid.uuid5(uuid.UUID(namespace), python_text(value)))


def ternary_with(is_true: Callable[[object], bool]) -> Callable[..., object]:
    """Return the filter ``ternary`` that tests its input with ``is_true``."""

    def ternary(value: object, if_true: object, if_false: object, *if_null: object) -> object:
        if value is None and if_null:
            return if_null[0]
        return if_true if is_true(value) else if_false

    return ternary


def _mandatory(value: object, msg: str = "") -> object:
    if isinstance(value, Missing):
        if msg:
            raise TemplateError(f"{value.path} is not defined: {msg}")
        value.fail()
    return value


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


def _has_status(field: str, expected: bool, value: object) -> bool:
    if isinstance(value, Missing):
        value.fail()
    fields = as_map(value)
    if fields is None or field not in fields:
        raise TemplateError("this test needs the registered result of a finished task")
    return fields[field] == expected


FILTERS: Mapping[str, object] = {
    **LIST_FILTERS,
    **SERIALIZERS,
    "b64decode": _b64decode,
    "b64encode": _b64encode,
    "basename": _basename,
    "center": center,
    "checksum": _sha1,
    "comment": partial(comment, False),
    "dirname": _dirname,
    "e": _escape,
    "escape": _escape,
    "float": _float,
    "format": format_filter,
    "from_json": _from_json,
    "from_yaml": _from_yaml,
    "hash": _hash,
    "indent": _indent,
    "int": _int,
    "join": join_with(_text),
    "mandatory": _mandatory,
    "md5": _md5,
    "path_join": _path_join,
    "pow": _pow,
    "quote": _quote,
    "regex_escape": _regex_escape,
    "regex_findall": _regex_findall,
    "regex_replace": _regex_replace,
    "regex_search": _regex_search,
    "replace": _replace,
    "round": _round,
    "safe": python_text,
    "sha1": _sha1,
    "split": _split,
    "splitext": _splitext,
    "sum": _sum,
    "ternary": ternary_with(truth),
    "to_uuid": _to_uuid,
    "urlencode": _urlencode,
    "urlsplit": _urlsplit,
    "win_basename": _win_basename,
    "win_dirname": _win_dirname,
    "wordwrap": wordwrap,
}
TESTS: Mapping[str, object] = {
    **LIST_TESTS,
    "changed": partial(_has_status, "changed", True),
    "failed": partial(_has_status, "failed", True),
    "match": partial(_matches, "match"),
    "regex": partial(_matches, "regex"),
    "search": partial(_matches, "search"),
    "skipped": partial(_has_status, "skipped", True),
    "succeeded": partial(_has_status, "failed", False),
    "version": _is_version,
    "version_compare": _is_version,
}

_NO_LOOKUPS = (
    "for the common lookups, send a file with 'src' or 'content_template' and a folder with "
    "'sync', read a password with secret('NAME'), join lists with + or flatten, and for this "
    "computer's environment write -e NAME=\"$NAME\", since env.NAME is the target's; "
    "others may have no equivalent"
)
_NO_TIME = "leave it out, since the time would be a change in every run"
_NO_ADDRESSES = "take the address apart with split('/'), or give each part a variable"
UNSUPPORTED: Mapping[str, str] = {
    **dict.fromkeys(("lookup", "q", "query"), _NO_LOOKUPS),
    **dict.fromkeys(("now", "strftime"), _NO_TIME),
    **dict.fromkeys(("ipaddr", "ipv4", "ipv6"), _NO_ADDRESSES),
    "json_query": "write selectattr(…) and map(attribute=…)",
    "password_hash": "give 'user' the password itself, as in password: secret:NAME",
}
"""What to do instead of the filters and functions of Ansible that we lack."""
