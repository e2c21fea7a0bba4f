"""Read the docstrings of a class's attributes, which exist only in the source file."""

from __future__ import annotations

import ast
import inspect
from itertools import pairwise


def attribute_docstrings(kind: type) -> dict[str, str]:
    """Return the docstring of each attribute that ``kind`` itself declares, without indentation."""
    (definition,) = ast.parse(inspect.getsource(kind)).body
    assert isinstance(definition, ast.ClassDef)
    docstrings: dict[str, str] = {}
    for pair in pairwise(definition.body):
        match pair:
            case (
                ast.AnnAssign(ast.Name(name)) | ast.Assign([ast.Name(name)]),
                ast.Expr(ast.Constant(str(text))),
            ):
                docstrings[name] = inspect.cleandoc(text).strip()
            case _:
                pass
    return docstrings
