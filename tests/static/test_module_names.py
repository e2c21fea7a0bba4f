"""Outside ``modules/``, the engine asks a module's declaration instead of testing its name."""

import ast
from pathlib import Path

import pytest

from preflight.modules import BUILTINS

ENGINE = Path(__file__).parents[2] / "core/preflight"
EXCEPTIONS = {
    "project/playbook/ansible.py": "it tests the name of Ansible's module, which ours shares",
    "events/from_text/": "old records have only the module's name",
}


def names_in(node, constants):
    """Return the modules that a literal names, or that are the members or keys of one."""
    match node:
        case ast.Constant(str(text)) if text in BUILTINS:
            return {text}
        case ast.Name(name) if name in constants:
            return names_in(constants[name], {})
        case ast.Tuple(parts) | ast.List(parts) | ast.Set(parts) | ast.Dict(parts):
            return {name for part in parts for name in names_in(part, constants)}
        case ast.MatchValue(inner) | ast.Call(ast.Name("frozenset"), [inner]):
            return names_in(inner, constants)
    return set()


def operands(node):
    """Return what a comparison, a lookup or a ``match`` brings together."""
    match node:
        case ast.Compare(left, _, others):
            return [left, *others]
        case ast.Subscript(table, key) | ast.Call(ast.Attribute(table, "get"), [key, *_]):
            return [table, key]
        case ast.Match(subject, cases):
            return [subject, *(part for case in cases for part in ast.walk(case.pattern))]
    return []


def name_tests(source):
    """Return the lines that test something called "module" against a built-in's name."""
    if "module" not in source or not any(f'"{name}"' in source for name in BUILTINS):
        return []
    tree, constants = ast.parse(source), {}
    for statement in tree.body:
        match statement:
            case ast.Assign([ast.Name(name)], value) | ast.AnnAssign(ast.Name(name), _, value):
                constants[name] = value
    return [
        node.lineno
        for node in ast.walk(tree)
        if any(names_in(each, constants) for each in operands(node))
        and any("module" in ast.unparse(each) for each in operands(node))
    ]


def test_only_the_listed_files_test_the_name_of_a_module():
    found = {
        path.relative_to(ENGINE).as_posix(): lines
        for path in ENGINE.rglob("*.py")
        if not path.is_relative_to(ENGINE / "modules")
        and (lines := name_tests(path.read_text(encoding="utf-8")))
    }
    unlisted = {name: lines for name, lines in found.items() if not name.startswith((*EXCEPTIONS,))}
    assert not unlisted, "declare the fact in Builtin or Effects"
    for exception in EXCEPTIONS:
        assert any(name.startswith(exception) for name in found), f"remove {exception}"


@pytest.mark.parametrize(
    "source",
    [
        'task.module != "file"',
        '(module, param) == ("file", "src")',
        'COPIES = frozenset({"sync", "archive"})\ntask.module in COPIES',
        'DEFAULTS: dict = {"wait": 1}\nDEFAULTS.get(task.module)',
        'match task.module:\n case "stat" | "other": pass',
    ],
)
def test_each_form_of_a_name_test_is_found(source):
    assert name_tests(source)
