"""Capture the screens of many hosts into a gallery."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence

from preflight.advice import Advice
from preflight.engine.queries import connect, mask_credentials
from preflight.errors import PreflightError, Reason
from preflight.events.masking import truncate
from preflight.interfaces.target import Become
from preflight.modules.capture import capture
from preflight.modules.capture.images import decode_image
from preflight.modules.capture.saving import save_picture
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import Project, merge_vars
from preflight.records.gallery import Gallery, Screenshot
from preflight.records.last_seen import LastSeenRecorder
from preflight.system.cancellation import unwrap_exception_group

_MAX_ERROR_CHARS = 500


async def take_screenshots(
    project: Project,
    hosts: Sequence[Host],
    gallery: Gallery,
    *,
    concurrency: int,
    within_s: float,
    retry_blocked: bool = True,
    saving: asyncio.Lock | None = None,
) -> list[Screenshot]:
    """Capture each host within ``within_s``, and save each result as it arrives."""
    gallery.create()
    last_seen = LastSeenRecorder(project.folder)
    slots = asyncio.Semaphore(concurrency)
    saving = saving or asyncio.Lock()  # keeps only one decoded image in memory

    async def take(host: Host) -> Screenshot:
        display = str(merge_vars(project, host, {}, ()).get("screenshot_display") or "")
        become = Become(password=host.sudo_password or host.password)
        async with slots:
            try:
                limit = asyncio.timeout(within_s)
                async with limit, connect(host, last_seen, limit) as target:
                    data = await capture(
                        target, display=display, become=become, retry_blocked=retry_blocked
                    )
                async with saving:
                    return await asyncio.to_thread(_save, gallery, host.name, data)
            except PreflightError as exc:
                reason = exc.reason
                error = truncate(mask_credentials(exc.message, host), _MAX_ERROR_CHARS)
            except TimeoutError:
                reason = Reason.TIMEOUT
                error = f"no screenshot within {within_s:g} s{Advice.ALLOW_LONGER_SCREENSHOT}"
        failure = Screenshot(target=host.name, reason=reason, error=" ".join(error.split()))
        await asyncio.to_thread(gallery.add, failure, b"")
        return failure

    try:
        with unwrap_exception_group():
            async with asyncio.TaskGroup() as group:
                tasks = [group.create_task(take(host)) for host in hosts]
    finally:
        last_seen.save()
    return [task.result() for task in tasks]


def _save(gallery: Gallery, target: str, data: bytes) -> Screenshot:
    return save_picture(gallery, target, decode_image(data))
