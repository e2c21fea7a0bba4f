"""The results of a diagnosis. All text is masked as it is added."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable
from typing import Literal

import msgspec

from preflight.engine.doctor.remedies import remedy_for
from preflight.errors import PreflightError, TargetError
from preflight.events.masking import Secrets
from preflight.interfaces.target import STOP_TIMEOUT_S
from preflight.plan.secrets import host_secrets
from preflight.project.inventory.hosts import Host
from preflight.system.cancellation import run_shielded

Status = Literal["ok", "warning", "failed", "skipped", "cancelled"]


class StepResult(msgspec.Struct, frozen=True):
    """The outcome of one step. Failures and warnings may have a ``remedy``."""

    step: str
    status: Status
    elapsed_ms: int
    detail: str
    remedy: str


class LimitationError(Exception):
    """A step found a limitation that affects only some playbooks. It is reported as a warning."""


class Report:
    """Collects the results for one host, and passes each to ``on_result``."""

    def __init__(self, host: Host, on_result: Callable[[StepResult], None] | None = None) -> None:
        self.host = host
        self.results: list[StepResult] = []
        self.windows = host.transport == "winrm"  # known for other transports once connected
        self.secrets = Secrets(host_secrets(host))
        self.on_result = on_result

    @property
    def passed(self) -> bool:
        """Whether no step failed or was cancelled."""
        return not any(result.status in ("failed", "cancelled") for result in self.results)

    def add(self, step: str, status: Status, detail: str = "", elapsed_s: float = 0) -> None:
        """Record the result of a step."""
        remedy = ""
        if status in ("failed", "warning"):
            remedy = remedy_for(step, self.host.transport, windows=self.windows)
        detail = self.secrets.mask(detail)
        self.results.append(StepResult(step, status, round(elapsed_s * 1000), detail, remedy))
        if self.on_result is not None:
            self.on_result(self.results[-1])

    async def run(self, step: str, work: Awaitable[str], limit_s: float | None) -> bool:
        """Time a step, record the detail that it returns or its error, and return its success."""
        started = time.monotonic()
        status: Status
        try:
            async with asyncio.timeout(limit_s):
                status, detail = "ok", await work
        except LimitationError as exc:
            status, detail = "warning", str(exc)
        except PreflightError as exc:
            status, detail = "failed", exc.message
        except TimeoutError:
            status, detail = "failed", "timed out; if the machine is slow, raise --timeout"
        except asyncio.CancelledError:
            self.add(step, "cancelled", "", time.monotonic() - started)
            raise
        self.add(step, status, detail, time.monotonic() - started)
        return status != "failed"

    async def clean_up(self, resource: str, removal: Awaitable[None], limit_s: float) -> None:
        """Finish a removal even if cancelled, and record whether ``resource`` is gone."""

        async def remove() -> str:
            try:
                async with asyncio.timeout(limit_s):
                    await removal
            except (PreflightError, TimeoutError) as exc:
                raise TargetError(f"{resource} may remain: {str(exc) or 'timed out'}") from exc
            return f"removed {resource}"

        await run_shielded(
            self.run("cleanup", remove(), None), within_s=limit_s + 2 * STOP_TIMEOUT_S
        )
