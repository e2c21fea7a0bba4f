"""A shim on the plugin's ``PYTHONPATH`` that supplies the host's SDK as a fallback.

It removes itself from the path first, so that the plugin's own copy takes precedence. It exposes no
other host package, because the plugin may run on a different Python.

The folder ``preflight_sdk`` beside it is for editors and type checkers, which run nothing. It has
the SDK's files: links in a checkout, and copies in a wheel (see ``hatch_build.py``). Its
``__init__`` is a ``.pyi``, so those tools prefer the folder, while Python prefers this file.
"""

from __future__ import annotations

import os.path
import sys

_here = os.path.dirname(os.path.abspath(__file__))
sys.path[:] = [entry for entry in sys.path if os.path.abspath(entry) != _here]
del sys.modules[__name__]
try:
    __import__(__name__)
except ModuleNotFoundError as exc:
    if exc.name != __name__:
        raise
    if sys.version_info < (3, 11):  # noqa: UP036  # the shebang may name any Python
        _version = ".".join(map(str, sys.version_info[:2]))
        raise ImportError(
            f"preflight_sdk needs Python 3.11 or later, but the plugin runs on {_version}"
        ) from None
    _root = os.path.dirname(os.path.dirname(_here))
    sys.path.append(_root)
    try:
        __import__(__name__)
    finally:
        sys.path.remove(_root)
