"""Dispatch a module to its POSIX or Windows implementation."""

from __future__ import annotations

import importlib
from typing import Protocol, runtime_checkable

from preflight.interfaces.module import ApplyResult, Args, CheckResult, Module, TaskContext

WINDOWS = "windows-powershell"
EVERYWHERE = frozenset({"posix-shell", WINDOWS})


def is_windows(ctx: TaskContext) -> bool:
    """Return whether the task's target runs Windows."""
    return ctx.target.info.runtime_kind == WINDOWS


@runtime_checkable
class BindsParams(Protocol):
    """A module that can validate params for its platform without a target."""

    def bind(self, args: Args) -> object:
        """Convert the params; raise :class:`preflight.errors.ModuleError` if they are invalid."""
        ...


class ByRuntime:
    """Delegates to ``posix``, or to the lazily imported ``MODULE`` of ``windows/<name>.py``."""

    def __init__(self, posix: Module, name: str) -> None:
        self._posix = posix
        self._name = name

    async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
        """Check with the implementation for the target's platform."""
        return await self._implementation(ctx.target.info.runtime_kind).check(args, ctx)

    async def apply(self, args: Args, ctx: TaskContext) -> ApplyResult:
        """Apply with the implementation for the target's platform."""
        return await self._implementation(ctx.target.info.runtime_kind).apply(args, ctx)

    def validate(self, args: Args, runtime: str) -> None:
        """Raise :class:`preflight.errors.ModuleError` if the params are invalid on ``runtime``."""
        module = self._implementation(runtime)
        if isinstance(module, BindsParams):
            module.bind(args)

    def _implementation(self, runtime: str) -> Module:
        if runtime != WINDOWS:
            return self._posix
        module: Module = importlib.import_module(f"preflight.modules.windows.{self._name}").MODULE
        return module
