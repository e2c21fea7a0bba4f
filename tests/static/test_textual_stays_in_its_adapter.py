"""Only the adapter uses Textual's private names."""

import ast
import re
from pathlib import Path

from textual.app import App
from textual.screen import Screen

from preflight_tui.console import textual_adapter


def test_no_other_module_uses_private_names():
    adapter = Path(textual_adapter.__file__)
    reserved = {name for name in (*dir(App()), *dir(Screen())) if re.match("_[a-z]", name)}
    for path in set(adapter.parent.rglob("*.py")) - {adapter}:
        for node in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
            if isinstance(node, ast.ImportFrom) and node.module.startswith("textual"):
                assert not re.search(r"[ .]_", ast.unparse(node)), path
            elif isinstance(node, ast.ClassDef) and node.bases:
                names = set(re.findall(r"(?:(?<!os)\.|def )(_\w+)", ast.unparse(node)))
                assert not names & reserved, path
