"""The source avoids the compressed idioms for which ruff has no rule."""

import ast
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
ROOTS = ("core", "plugins", "preflight_tui", "screenshots", "docs/website")
RECORD_BASES = ("NamedTuple", "Struct", "msgspec.Struct")


def is_condition(node):
    match node:
        case ast.Compare() | ast.UnaryOp(op=ast.Not()):
            return True
        case ast.Call(func=ast.Name(id="all" | "any" | "bool" | "isinstance")):
            return True
    return False


def has_starred_argument(node):
    return isinstance(node, ast.Call) and any(isinstance(arg, ast.Starred) for arg in node.args)


def advice(node, records):
    """Return the plain form of a node, if it is a compressed idiom."""
    match node:
        case ast.BinOp(left, ast.Add() | ast.Sub() | ast.Mult(), right):
            if is_condition(left) or is_condition(right):
                return "use a conditional expression instead of arithmetic on a condition"
        case ast.Subscript(slice=index) if is_condition(index):
            return "use a conditional expression instead of a condition as an index"
        case ast.For(iter=ast.IfExp()) | ast.comprehension(iter=ast.IfExp()):
            if ast.unparse(node.iter.orelse) in ("()", "[]"):
                return "put the if around the loop"
        case ast.IfExp(body=ast.IfExp()) | ast.IfExp(orelse=ast.IfExp()):
            return "use if and elif instead of a nested conditional expression"
        case ast.Call(func=ast.Name(id=name)) if name in records:
            if has_starred_argument(node):
                return f"name the fields of {name} instead of unpacking them"
    return None


def test_source_has_no_compressed_idiom():
    files = [file for root in ROOTS for file in (ROOT / root).rglob("*.py")]
    files += (ROOT / "plugins").glob("preflight-plugin-*")
    records, candidates = set(), []
    for file in files:
        for node in ast.walk(ast.parse(file.read_bytes())):
            if isinstance(node, ast.ClassDef):
                if any(ast.unparse(base) in RECORD_BASES for base in node.bases):
                    records.add(node.name)
            elif advice(node, records) or has_starred_argument(node):
                candidates.append((file, node))  # a later file may define the record
    problems = []
    for file, node in candidates:
        if text := advice(node, records):
            line = getattr(node, "iter", node).lineno
            problems.append(f"{file.relative_to(ROOT)}:{line}: {text}")
    assert not problems, "\n".join(problems)


@pytest.mark.parametrize(
    "code",
    [
        "'s' * (count != 1)",
        "pair[not first]",
        "for x in xs if wanted else (): pass",
        "[x for x in (xs if wanted else [])]",
        "a if b else c if d else e",
        "Point(*pair)",
    ],
)
def test_idiom_is_recognised(code):
    assert any(advice(node, {"Point"}) for node in ast.walk(ast.parse(code)))
