"""Capture the screens of many hosts into a gallery."""

from __future__ import annotations

import asyncio
import hashlib
from collections.abc import Sequence

from preflight.advice import Advice
from preflight.engine.queries import connect, mask_credentials
from preflight.errors import PreflightError, Reason
from preflight.events.masking import truncate
from preflight.interfaces.target import Become, Target
from preflight.modules.capture import capture
from preflight.modules.capture.images import decode_image
from preflight.modules.capture.saving import save_picture
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import Project, merge_vars
from preflight.records.gallery import Gallery, Screenshot
from preflight.records.last_seen import LastSeenRecorder
from preflight.system.cancellation import unwrap_exception_group

_MAX_ERROR_CHARS = 500


class Camera:
    """Captures screens into one gallery. A screen that has not changed only gets a new time."""

    def __init__(
        self, gallery: Gallery, *, retry_blocked: bool, has_own_timeout: bool = False
    ) -> None:
        self.gallery = gallery
        self._retry_blocked = retry_blocked
        self._has_own_timeout = has_own_timeout
        self._saving = asyncio.Lock()  # keeps only one decoded image in memory
        self._saved: dict[str, tuple[bytes, Screenshot]] = {}  # with the digest of the data

    async def take(
        self,
        project: Project,
        host: Host,
        last_seen: LastSeenRecorder,
        within_s: float,
        *,
        may_wake: bool = False,
    ) -> Screenshot:
        """Log in, and store the picture or the failure."""
        try:
            async with (
                asyncio.timeout(within_s) as limit,
                connect(host, last_seen, limit) as target,
            ):
                data = await self._capture(project, host, target, may_wake=may_wake)
            return await self._store(host.name, data)
        except PreflightError as exc:
            return await self._store_failure(host, exc.reason, exc.message)
        except TimeoutError:
            error = f"no screenshot within {within_s:g} s{Advice.ALLOW_LONGER_SCREENSHOT}"
            return await self._store_failure(host, Reason.TIMEOUT, error)

    async def take_if_quick(
        self, project: Project, host: Host, target: Target, within_s: float
    ) -> None:
        """Use a connection that other work is waiting for. Running out of time stores nothing."""
        try:
            data = await asyncio.wait_for(self._capture(project, host, target), within_s)
            await self._store(host.name, data)
        except PreflightError as exc:
            await self._store_failure(host, exc.reason, exc.message)
        except TimeoutError:
            return

    async def _capture(
        self, project: Project, host: Host, target: Target, *, may_wake: bool = False
    ) -> bytes:
        return await capture(
            target,
            display=str(merge_vars(project, host, {}, ()).get("screenshot_display") or ""),
            become=Become(password=host.sudo_password or host.password),
            retry_blocked=self._retry_blocked,
            has_own_timeout=self._has_own_timeout,
            may_wake=may_wake,
        )

    async def _store(self, name: str, data: bytes) -> Screenshot:
        async with self._saving:
            return await asyncio.to_thread(self._save, name, data)

    def _save(self, name: str, data: bytes) -> Screenshot:
        digest = hashlib.sha256(data).digest()
        earlier_digest, earlier = self._saved.get(name, (b"", None))
        shot = self.gallery.renew(earlier) if earlier and digest == earlier_digest else None
        shot = shot or save_picture(self.gallery, name, decode_image(data))
        self._saved[name] = digest, shot
        return shot

    async def _store_failure(self, host: Host, reason: str, message: str) -> Screenshot:
        error = truncate(mask_credentials(message, host), _MAX_ERROR_CHARS)
        failure = Screenshot(target=host.name, reason=reason, error=" ".join(error.split()))
        await asyncio.to_thread(self.gallery.add, failure, b"")
        return failure


async def take_screenshots(
    project: Project,
    hosts: Sequence[Host],
    gallery: Gallery,
    *,
    concurrency: int,
    within_s: float,
    has_own_timeout: bool = False,
) -> list[Screenshot]:
    """Capture each host within ``within_s``, and save each result as it arrives."""
    gallery.create()
    camera = Camera(gallery, retry_blocked=True, has_own_timeout=has_own_timeout)
    last_seen = LastSeenRecorder(project.folder)
    slots = asyncio.Semaphore(concurrency)

    async def take(host: Host) -> Screenshot:
        async with slots:
            return await camera.take(project, host, last_seen, within_s, may_wake=True)

    try:
        with unwrap_exception_group():
            async with asyncio.TaskGroup() as group:
                tasks = [group.create_task(take(host)) for host in hosts]
    finally:
        last_seen.save()
    return [task.result() for task in tasks]
