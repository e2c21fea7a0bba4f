"""The common part of the modules that run installers.

The package modules wait up to 30 s to verify a change, because some installers exit before they
have finished.
"""

from __future__ import annotations

import asyncio
import time
from abc import abstractmethod
from collections.abc import Sequence
from typing import TypeVar

from preflight.events import Change
from preflight.interfaces.module import TaskContext
from preflight.interfaces.resources import Resource
from preflight.module_support.base import Applied, Diff, StateModule
from preflight.modules.windows.support.scripted import script

P = TypeVar("P")
S = TypeVar("S")

VERIFY_TIMEOUT_S = 30.0
"""The time for a change to appear. Some installers exit while a child process does the work."""

_POLL_S = 1.0


class InstallerModule(StateModule[list[P], S]):
    """Installs and removes a list of packages ``P`` in order, and stops at the first failure."""

    @abstractmethod
    def compare(self, package: P, state: S, /) -> list[Change]:
        """Return the change that one package needs, if any."""

    @abstractmethod
    async def run_installer(self, package: P, state: S, ctx: TaskContext, /) -> bool:
        """Install or remove one package, and return whether that needs a restart."""

    def lists_nothing(self, packages: list[P]) -> bool:
        return not packages

    def title(self, _packages: list[P]) -> str:
        return "the package list"

    def resources(self, _packages: list[P], _state: S) -> Sequence[Resource]:
        """Return one resource for all packages: Windows runs one installation at a time."""
        return [("packages",)]

    def diff(self, packages: list[P], state: S) -> Diff:
        changes = [change for package in packages for change in self.compare(package, state)]
        message = f"{len(changes)} of {len(packages)} packages would be changed"
        return Diff(changes=changes, message=message) if changes else Diff()

    async def change(
        self, packages: list[P], state: S, _diff: Diff, ctx: TaskContext
    ) -> Applied[S]:
        """Run the installers. Only packages that wait for a restart are left unverified."""
        pending = [package for package in packages if self.compare(package, state)]
        finished: list[P] = []
        for package in pending:
            if await self.run_installer(package, state, ctx):
                await remember_restart(ctx)
            else:
                finished.append(package)
        message = f"changed {len(pending)} packages"
        deadline = time.monotonic() + VERIFY_TIMEOUT_S
        while self.unmet(finished, state := await self.inspect(packages, ctx)):
            if time.monotonic() >= deadline:
                return Applied(state=state)  # fails verification
            await asyncio.sleep(_POLL_S)
        return Applied(state=state, needs_reboot=finished != pending, message=message)


async def remember_restart(ctx: TaskContext) -> None:
    """Record on the target, until its next boot, that ``reboot`` is needed."""
    await ctx.call(script("remember-restart"), {})


def version_parts(version: str) -> list[tuple[int, str]]:
    """Return the number and suffix of each part, so that 26.01 equals 26.1.0.0."""
    parts: list[tuple[int, str]] = []
    for part in version.strip().lower().removeprefix("v").split("."):
        suffix = part.lstrip("0123456789")
        parts.append((int(part.removesuffix(suffix) or 0), suffix))
    while parts and parts[-1] == (0, ""):
        parts.pop()
    return parts
