"""Choose between the POSIX and the Windows implementation of a module, or of a part of it."""

from __future__ import annotations

import importlib
from typing import Generic, Protocol, TypeVar, runtime_checkable

from preflight.interfaces.module import ApplyResult, Args, CheckResult, Module, TaskContext
from preflight.interfaces.target import NO_SHELL

WINDOWS = "windows-powershell"
EVERYWHERE = frozenset({"posix-shell", WINDOWS})
WITH_DEVICES = EVERYWHERE | {NO_SHELL}

T_co = TypeVar("T_co", covariant=True)


def is_windows(ctx: TaskContext) -> bool:
    """Return whether the task's target runs Windows."""
    return ctx.target.info.runtime_kind == WINDOWS


@runtime_checkable
class BindsParams(Protocol):
    """A module that can validate params for its platform without a target."""

    def bind(self, args: Args) -> object:
        """Convert the params; raise :class:`preflight.errors.ModuleError` if they are invalid."""
        ...


@runtime_checkable
class ValidatesOnRuntime(Protocol):
    """A module whose rules for params depend on the platform, such as :class:`ByRuntime`."""

    def validate(self, args: Args, runtime: str) -> None: ...


class ByRuntime(Generic[T_co]):
    """Holds ``posix``, and the ``attribute`` of ``windows/<name>.py``, which is imported lazily.

    A choice between two modules is itself a module.
    """

    def __init__(self, posix: T_co, name: str, attribute: str = "MODULE") -> None:
        self._posix = posix
        self._name = name
        self._attribute = attribute

    def of(self, ctx: TaskContext) -> T_co:
        """Return the implementation for the task's target."""
        return self._choose(ctx.target.info.runtime_kind)

    async def check(self: ByRuntime[Module], args: Args, ctx: TaskContext) -> CheckResult:
        """Check with the implementation for the target's platform."""
        return await self.of(ctx).check(args, ctx)

    async def apply(self: ByRuntime[Module], args: Args, ctx: TaskContext) -> ApplyResult:
        """Apply with the implementation for the target's platform."""
        return await self.of(ctx).apply(args, ctx)

    def validate(self, args: Args, runtime: str) -> None:
        """Raise :class:`preflight.errors.ModuleError` if the params are invalid on ``runtime``."""
        module = self._choose(runtime)
        if isinstance(module, BindsParams):
            module.bind(args)

    def _choose(self, runtime: str) -> T_co:
        if runtime != WINDOWS:
            return self._posix
        module = importlib.import_module(f"preflight.modules.windows.{self._name}")
        return getattr(module, self._attribute)
