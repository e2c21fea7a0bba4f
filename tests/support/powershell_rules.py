"""Static checks that a script is valid in Windows PowerShell 5.1, based on tree-sitter.

The other tests run scripts only in PowerShell 7, which accepts more.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import cache

import tree_sitter_powershell
from tree_sitter import Language, Node, Parser

# Verb-Noun or program.exe; anything else is an alias.
_NAME = re.compile(r"(?:[\w.]+\\)?[A-Z][A-Za-z]+-[A-Za-z]+|[\w.-]+\.exe")
_WITH_WILDCARDS = {
    *("Copy-Item", "Get-Acl", "Get-ChildItem", "Get-Content", "Get-FileHash", "Get-Item"),
    *("Get-ItemProperty", "Move-Item", "Remove-Item", "Remove-ItemProperty", "Rename-Item"),
    *("Resolve-Path", "Set-Acl", "Set-Content", "Set-Item", "Set-ItemProperty", "Set-Location"),
    "Test-Path",
}
_FORBIDDEN = {
    "Invoke-Expression": "runs text as a script",
    "Write-Host": "is not for a program's output",
    **dict.fromkeys(
        ("Get-Error", "Get-Uptime", "Join-String", "Remove-Service", "Test-Json"),
        "is not in PowerShell 5.1",
    ),
}
_NEW_PARAMETERS = {
    *("-AsHashtable", "-AsByteStream", "-Parallel", "-SkipCertificateCheck", "-LeafBase"),
    *("-NoProxy", "-SkipEmpty", "-AsUTC", "-DateKind"),
}
_NEW_OPERATORS = {
    "??": "is not in PowerShell 5.1",
    "?.": "is not in PowerShell 5.1",
    "&&": "is not in PowerShell 5.1",
    "||": "is not in PowerShell 5.1",
}
_OTHER_TYPES = {
    "SHA256]::Create": "fails under a FIPS policy in .NET Framework: SHA256CryptoServiceProvider",
}
# Assigning to one of these automatic variables is a terminating error.
_READ_ONLY = r"\$(?:error|executioncontext|false|home|host|pid|psversiontable|shellid|true)\b"
_ASSIGNMENT = re.compile(
    rf"{_READ_ONLY}\s*[-+*/%]?=|\]\s*{_READ_ONLY}|\(\s*{_READ_ONLY}\s+in\b", re.IGNORECASE
)
_TEXT = re.compile(r"@'\n.*?\n'@|#[^\n]*|'(?:[^']|'')*'|\"(?:[^\"`]|`.)*\"", re.DOTALL)


def problems(text: str) -> list[str]:
    """Return the violations, each with its line number."""
    root = _parser().parse(text.encode()).root_node
    violations = [*_check_grammar(root), *_check_commands(root), *_check_tokens(text)]
    if "$ErrorActionPreference = 'Stop'" in text:
        violations += _check_programs(root)
    return [f"line {line}: {message}" for line, message in sorted(violations)]


@cache
def _parser() -> Parser:
    return Parser(Language(tree_sitter_powershell.language()))


def _nodes(node: Node) -> Iterator[Node]:
    yield node
    for child in node.children:
        yield from _nodes(child)


def _text(node: Node | None) -> str:
    return (node.text or b"").decode() if node else ""


def _check_grammar(root: Node) -> Iterator[tuple[int, str]]:
    for node in _nodes(root):
        if node.is_error or node.is_missing:
            message = (
                f"{_text(node)[:40]!r} breaks the grammar"
                if node.is_error
                else "a token is missing"
            )
            yield node.start_point.row + 1, message


def _check_commands(root: Node) -> Iterator[tuple[int, str]]:
    for command in _nodes(root):
        if command.type != "command":
            continue
        line = command.start_point.row + 1
        parts = [node for node in _nodes(command) if node.type == "command_name"]
        name = _text(parts[0]) if parts and parts[0].start_byte - command.start_byte < 3 else ""
        elements = [child for child in command.children if child.type == "command_elements"]
        arguments = [_text(node) for element in elements for node in element.children]
        if name and not _NAME.fullmatch(name) and not name[0].isdigit():  # 4MB is a number
            yield line, f"{name} is an alias, or not a command"
        if name in _FORBIDDEN:
            yield line, f"{name} {_FORBIDDEN[name]}"
        if name in _WITH_WILDCARDS and "-LiteralPath" not in arguments:
            yield line, f"{name} without -LiteralPath treats [ and * as wildcards"
        for parameter in _NEW_PARAMETERS.intersection(arguments):
            yield line, f"{parameter} is not in PowerShell 5.1"


def _check_programs(root: Node) -> Iterator[tuple[int, str]]:
    """Find programs run under 'Stop', where 5.1 treats any stderr output as a fatal error."""
    for node in _nodes(root):
        name = _text(node) if node.type == "command_name" else ""
        if name.endswith(".exe") and "$ErrorActionPreference = 'Continue'" not in _scope_text(node):
            message = f"stderr output of {name} ends the script: run it under 'Continue'"
            yield node.start_point.row + 1, message


def _scope_text(command: Node) -> str:
    """Return the text of the enclosing function, or of the whole script."""
    scope = command
    while scope.parent is not None and scope.type != "function_statement":
        scope = scope.parent
    return _text(scope)


def _check_tokens(text: str) -> Iterator[tuple[int, str]]:
    if not text.isascii():
        yield 1, "non-ASCII text depends on the code page"
    bare = _TEXT.sub(lambda match: re.sub(r"[^\n]", " ", match[0]), text)
    for number, line in enumerate(bare.splitlines(), 1):
        bad = {**_NEW_OPERATORS, **_OTHER_TYPES}
        yield from ((number, f"{token} {hint}") for token, hint in bad.items() if token in line)
        yield from (
            (number, f"{match[0]} assigns to a read-only variable")
            for match in _ASSIGNMENT.finditer(line)
        )
