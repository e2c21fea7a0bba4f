"""A kiosk of the demo: this machine, with programs of its own and without sudo.

Commands and the console thus need no special case for the demo. This is not a sandbox.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from msgspec.structs import replace

from preflight.interfaces.target import Account, Become, ExecResult
from preflight.targets.local.target import LocalTarget


class SimulatedTarget(LocalTarget):
    """Runs everything as the operator, with ``environment`` added to that of each script."""

    def __init__(self, name: str, environment: Mapping[str, str]) -> None:
        super().__init__(name)
        self._environment = environment

    @property
    def account(self) -> Account:
        """The operator's account, which accepts ``become`` even if sudo is not installed.

        Its tracking files stay in the demo's folder, so that a new demo begins without them.
        """
        return replace(super().account, sudo=True, own_notes="", sharing=None, has_colleagues=False)

    async def exec(
        self,
        script: str,
        *,
        env: Mapping[str, str] | None = None,
        **options: Any,  # noqa: ANN401  # passed on unchanged
    ) -> ExecResult:
        """Run ``script`` with the kiosk's environment."""
        return await super().exec(script, env={**self._environment, **(env or {})}, **options)

    async def _authorize(self, become: Become | None) -> None:
        return None
