"""The SDK imports only public modules of the standard library."""

import ast
import sys
from pathlib import Path

import preflight_sdk


def test_imports_only_public_standard_modules():
    imported = set()
    for path in Path(preflight_sdk.__file__).parent.rglob("*.py"):
        for node in ast.walk(ast.parse(path.read_bytes())):
            if isinstance(node, ast.Import):
                imported.update(alias.name.partition(".")[0] for alias in node.names)
            elif isinstance(node, ast.ImportFrom):
                imported.add(node.module.partition(".")[0])
    public = {name for name in sys.stdlib_module_names if not name.startswith("_")}
    assert imported - public == {"__future__", "preflight_sdk"}
