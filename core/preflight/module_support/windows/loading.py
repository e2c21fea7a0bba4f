"""Load our PowerShell scripts, and convert their results.

``lib/flush.ps1`` flushes a registry hive only if the account can open it. Only SYSTEM can open the
hive that holds the password of ``automatic_logon``.
"""

from __future__ import annotations

import re
from functools import cache
from importlib.resources import files
from typing import TypeVar

import msgspec

from preflight.errors import ModuleError
from preflight.interfaces.target import Script

SHARED = "preflight.module_support.windows"
_INCLUDE = re.compile(r"^# include: ([\w-]+)$", re.MULTILINE)

S = TypeVar("S", bound=msgspec.Struct)


@cache
def load_script(package: str, name: str) -> Script:
    """Return a package's ``scripts/<name>.ps1``.

    A line ``# include: x`` inserts ``scripts/lib/x.ps1`` from the package ``SHARED``.
    """
    # Read as a resource, because the package may be inside a zip file.
    text = (files(package) / "scripts" / f"{name}.ps1").read_text(encoding="utf-8")
    whole = _INCLUDE.sub(lambda line: load_script(SHARED, f"lib/{line[1]}").text, text)
    return Script(name=name, text=whole)


def convert_result(name: str, result: object, state: type[S]) -> S:
    try:
        return msgspec.convert(result, state, strict=False)
    except msgspec.ValidationError as exc:
        raise ModuleError(f"{name}: unexpected result from the target: {exc}") from exc
