"""Translate Preflight 1.0's expr-lang expressions to Jinja.

Most expressions mean the same in both. This handles the rest, such as ``a && !b``, ``a ? b : c``,
``a contains b`` and ``upper(a)``, with expr-lang's operator precedence.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable

_TOKEN = re.compile(
    r"""
    \s*(?:
        (?P<text> "(?:\\.|[^"\\])*" | '(?:\\.|[^'\\])*' | `[^`]*` )
      | (?P<number> \d+(?:\.\d+)?(?:[eE][+-]?\d+)? )
      | (?P<negated> not\s+(?:in|contains|startsWith|endsWith)\b )
      | (?P<name> [A-Za-z_]\w* )
      | (?P<symbol> && | \|\| | \?\? | \?\. | [=!<>]= | [-+*/%<>!?:.,|()\[\]{}] )
    )
    """,
    re.VERBOSE | re.ASCII,
)

_SEARCHES = {
    "in": "({0} in {1})",
    "contains": "({1} in {0})",
    "startsWith": "{0}.startswith({1})",
    "endsWith": "{0}.endswith({1})",
}
# Operator -> (precedence, Jinja format string for the left and right operand).
_INFIX: dict[str, tuple[int, str]] = {
    "||": (10, "({0} or {1})"),
    "or": (10, "({0} or {1})"),
    "&&": (15, "({0} and {1})"),
    "and": (15, "({0} and {1})"),
    **{symbol: (20, f"({{0}} {symbol} {{1}})") for symbol in ("==", "!=", "<", ">", "<=", ">=")},
    **{name: (20, pattern) for name, pattern in _SEARCHES.items()},
    **{f"not {name}": (20, f"(not {pattern})") for name, pattern in _SEARCHES.items()},
    **{symbol: (30, f"({{0}} {symbol} {{1}})") for symbol in "+-"},
    **{symbol: (60, f"({{0}} {symbol} {{1}})") for symbol in "*/%"},
    "??": (500, "([{0} | default(none), {1}] | reject('none') | first | default(none))"),
}
_PIPE = 80  # Jinja's precedence; 1.0 passes everything on the left to the filter
_PREFIX: dict[str, tuple[int, str]] = {
    "!": (50, "(not {0})"),
    "not": (20, "(not {0})"),  # Jinja's precedence; valid 1.0 expressions mean the same
    "-": (90, "(-{0})"),
    "+": (90, "{0}"),
}
# (function name, argument count) -> Jinja format string.
_CALLS: dict[tuple[str, int], str] = {
    **{(name, 1): f"({{0}} | {name})" for name in ("abs", "first", "float", "int", "join", "last")},
    **{(name, 1): f"({{0}} | {name})" for name in ("lower", "max", "min", "string", "sum")},
    **{(name, 1): f"({{0}} | {name})" for name in ("trim", "upper")},
    **{(name, 2): f"([{{0}}, {{1}}] | {name})" for name in ("max", "min")},
    ("len", 1): "({0} | length)",
    ("toJSON", 1): "({0} | tojson(2))",
    ("join", 2): "({0} | join({1}))",
    ("split", 2): "{0}.split({1})",
    ("replace", 3): "({0} | replace({1}, {2}))",
    ("hasPrefix", 2): "{0}.startswith({1})",
    ("hasSuffix", 2): "{0}.endswith({1})",
    ("indexOf", 2): "{0}.find({1})",
    ("lastIndexOf", 2): "{0}.rfind({1})",
    ("trim", 2): "({0} | trim({1}))",
    ("trimPrefix", 2): "{0}.removeprefix({1})",
    ("trimSuffix", 2): "{0}.removesuffix({1})",
    ("split", 3): "{0}.split({1}, {2} - 1)",
    ("replace", 4): "({0} | replace({1}, {2}, {3}))",
    ("repeat", 2): "({0} * {1})",
    ("toBase64", 1): "({0} | b64encode)",
    ("fromBase64", 1): "({0} | b64decode)",
    ("fromJSON", 1): "({0} | from_json)",
    ("ceil", 1): "({0} | round(0, 'ceil') | int)",
    ("floor", 1): "({0} | round(0, 'floor') | int)",
    ("concat", 2): "({0} + {1})",
    ("reverse", 1): "({0} | reverse | list)",
    ("sort", 1): "({0} | sort(case_sensitive=true))",
    ("sort", 2): "({0} | sort({1} == 'desc', true))",
    ("uniq", 1): "({0} | unique(true) | list)",
    ("take", 2): "{0}[:{1}]",
    ("get", 2): "({0}[{1}] | default(none))",
    ("toPairs", 1): "({0} | items | list)",
    ("keys", 1): "({0}.keys() | list)",
    ("values", 1): "({0}.values() | list)",
}


def translate(expression: str) -> str | None:
    """Return the equivalent Jinja expression, or ``None`` if there is none."""
    try:
        return _Parser(expression).parse()
    except _UntranslatableError:
        return None


class _UntranslatableError(Exception):
    """The expression is invalid or has no Jinja equivalent."""


class _Parser:
    def __init__(self, expression: str) -> None:
        self._tokens: list[tuple[str, str]] = []
        position = 0
        expression = expression.rstrip()
        while position < len(expression):
            match = _TOKEN.match(expression, position)
            if match is None:
                raise _UntranslatableError
            kind = str(match.lastgroup)
            token = match[kind]
            self._tokens.append((kind, " ".join(token.split()) if kind == "negated" else token))
            position = match.end()
        self._tokens.reverse()

    def parse(self) -> str:
        """Parse the entire expression and return its translation."""
        result = self._ternary()
        if self._tokens:
            raise _UntranslatableError
        return result

    def _ternary(self) -> str:
        """Parse ``a ? b : c`` or an expression of higher precedence."""
        result = self._infix(0)
        if not self._accept("?"):
            return result
        yes = self._ternary()
        self._expect(":")
        return f"({yes} if {result} else {self._ternary()})"

    def _infix(self, min_precedence: int) -> str:
        left = self._prefix()
        while True:
            if min_precedence <= _PIPE and self._accept("|"):
                left = self._filtered(left)
                continue
            precedence, pattern = _INFIX.get(self._next, (-1, ""))
            if precedence < min_precedence:
                return left
            self._tokens.pop()
            left = pattern.format(left, self._infix(precedence + 1))

    def _filtered(self, value: str) -> str:
        name, arguments = self._name(), self._list(")") if self._accept("(") else []
        pattern = _CALLS.get((name, 1 + len(arguments)))
        if pattern:
            return pattern.format(value, *arguments)
        return f"({value} | {name}({', '.join(arguments)}))"

    def _prefix(self) -> str:
        if self._next not in _PREFIX:
            return self._postfix()
        precedence, pattern = _PREFIX[self._tokens.pop()[1]]
        return pattern.format(self._infix(precedence))

    def _postfix(self) -> str:
        """Parse a value followed by attribute lookups, indexes and calls."""
        result = self._primary()
        while True:
            if self._accept(".") or self._accept("?."):
                result = f"{result}.{self._name()}"
            elif self._accept("["):
                result = f"{result}[{self._ternary()}]"
                self._expect("]")
            elif self._accept("("):
                result = f"{result}({', '.join(self._list(')'))})"
            else:
                return result

    def _primary(self) -> str:
        if not self._tokens:
            raise _UntranslatableError
        kind, token = self._tokens.pop()
        if kind == "text":
            return json.dumps(token[1:-1], ensure_ascii=False) if token.startswith("`") else token
        if kind == "number":
            return token
        if kind == "name":
            if self._accept("("):
                arguments = self._list(")")
                pattern = _CALLS.get((token, len(arguments)))
                return pattern.format(*arguments) if pattern else f"{token}({', '.join(arguments)})"
            return token
        if token == "(":
            result = self._ternary()
            self._expect(")")
            return f"({result})"
        if token == "[":
            return f"[{', '.join(self._list(']'))}]"
        if token == "{":
            return f"{{ {', '.join(self._list('}', self._pair))} }}"
        raise _UntranslatableError

    def _pair(self) -> str:
        """Parse an entry of a map, whose key needs no quotes."""
        key = repr(self._name()) if self._next.isidentifier() else self._primary()
        self._expect(":")
        return f"{key}: {self._ternary()}"

    def _list(self, end: str, entry: Callable[[], str] | None = None) -> list[str]:
        result: list[str] = []
        while not self._accept(end):
            if result:
                self._expect(",")
            result.append((entry or self._ternary)())
        return result

    def _name(self) -> str:
        if not self._tokens or self._tokens[-1][0] != "name":
            raise _UntranslatableError
        return self._tokens.pop()[1]

    @property
    def _next(self) -> str:
        return self._tokens[-1][1] if self._tokens else ""

    def _accept(self, symbol: str) -> bool:
        if self._next != symbol:
            return False
        self._tokens.pop()
        return True

    def _expect(self, symbol: str) -> None:
        if not self._accept(symbol):
            raise _UntranslatableError
