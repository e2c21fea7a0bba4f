"""The registry of built-in modules.

Modules use only the target interface, so they work over every transport. The Windows
implementations are in the ``windows`` package.
"""

from __future__ import annotations

import importlib
from collections.abc import Collection, Iterable, Iterator, Mapping
from functools import cache
from types import ModuleType
from typing import TYPE_CHECKING

if TYPE_CHECKING:  # listing the names must not import it
    from preflight.module_support.builtin import Builtin

_FILES = (
    "archive",
    "assert_",
    "authorized_key",
    "cron",
    "debug",
    "directory",
    "download",
    "file",
    "file_key",
    "file_line",
    "firewall_rule",
    "group",
    "hostname",
    "powershell",
    "reboot",
    "screen",
    "service",
    "shell",
    "stat",
    "symlink",
    "sync",
    "system_package",
    "timezone",
    "user",
    "wait",
    "windows.automatic_logon",
    "windows.choco_package",
    "windows.chocolatey_package",
    "windows.environment",
    "windows.package",
    "windows.power_plan",
    "windows.registry",
    "windows.remove_appx_packages",
    "windows.scheduled_task",
    "windows.shortcut",
    "windows.windows_feature",
    "windows.winget_package",
)
"""The built-in modules, named by their source files, in display order."""
_FILE_OF = {file.removeprefix("windows.").removesuffix("_"): file for file in _FILES}

RESERVED = frozenset(
    {
        *("directory", "file", "powershell", "reboot", "service"),
        *("shell", "system_package", "user", "wait"),
    }
)
"""Names that plugins cannot use. A plugin overrides any other built-in, which it may predate."""


class _LazyMapping(Mapping[str, "Builtin"]):
    """A mapping that loads each value on access, because a playbook uses only a few modules."""

    def __init__(self, names: Iterable[str]) -> None:
        self._names = dict.fromkeys(names)

    def __getitem__(self, name: str) -> Builtin:
        if name not in self._names:
            raise KeyError(name)
        return _import_builtin(name)

    def __iter__(self) -> Iterator[str]:
        return iter(self._names)

    def __len__(self) -> int:
        return len(self._names)

    def __contains__(self, name: object) -> bool:
        return name in self._names


def _import_file(name: str) -> ModuleType:
    return importlib.import_module(f"{__name__}.{_FILE_OF[name]}")


@cache
def _import_builtin(name: str) -> Builtin:
    return _import_file(name).BUILTIN


def reference_text(name: str) -> str:
    """Return a built-in's description in Markdown, which is the docstring of its file."""
    return _import_file(name).__doc__ or ""


BUILTINS = _LazyMapping(_FILE_OF)


def builtins_without(plugins: Collection[str]) -> Mapping[str, Builtin]:
    """Return the built-ins that ``plugins`` do not override."""
    return _LazyMapping(name for name in BUILTINS if is_builtin(name, plugins))


def is_builtin(module: str, plugins: Collection[str]) -> bool:
    """Return whether ``module`` is a built-in that ``plugins`` do not override."""
    return module in BUILTINS and (module in RESERVED or module not in plugins)
