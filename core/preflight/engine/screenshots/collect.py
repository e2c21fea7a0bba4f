"""Capture the screens of many hosts into a gallery."""

from __future__ import annotations

import asyncio
import base64
import binascii
import io
from collections.abc import Sequence
from datetime import UTC, datetime
from importlib.resources import files

from preflight.engine.queries import connect, mask_credentials
from preflight.engine.screenshots.gallery import Gallery, Screenshot
from preflight.engine.screenshots.images import decode_image, flat_colour
from preflight.errors import PreflightError, Reason, TargetError
from preflight.events import Stream
from preflight.events.last_seen import LastSeenRecorder
from preflight.events.masking import truncate
from preflight.interfaces.target import Become, ExecResult, Target
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import Project, merge_vars
from preflight.system.cancellation import unwrap_exception_group

_MAX_ERROR_CHARS = 500
MAX_BYTES = 32 * 1024 * 1024
_NO_ACCESS = 3  # an exit code of capture.sh


async def take_screenshots(
    project: Project, hosts: Sequence[Host], gallery: Gallery, *, concurrency: int, within_s: float
) -> list[Screenshot]:
    """Capture each host within ``within_s``, and save each result as it arrives."""
    gallery.create()
    last_seen = LastSeenRecorder(project.folder)
    slots = asyncio.Semaphore(concurrency)
    saving = asyncio.Lock()  # keeps only one decoded image in memory

    async def take(host: Host) -> Screenshot:
        display = str(merge_vars(project, host, {}, ()).get("screenshot_display") or "")
        async with slots:
            try:
                limit = asyncio.timeout(within_s)
                async with limit, connect(host, last_seen, limit) as target:
                    data = await capture(target, display=display, sudo_password=host.password)
                async with saving:
                    return await asyncio.to_thread(_save, gallery, host.name, data)
            except PreflightError as exc:
                error = truncate(mask_credentials(exc.message, host), _MAX_ERROR_CHARS)
            except TimeoutError:
                error = f"no screenshot within {within_s:g} s: increase --timeout on a slow link"
        failure = Screenshot(target=host.name, taken_at=_now(), error=" ".join(error.split()))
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
    image = decode_image(data)
    png = io.BytesIO()
    image.save(png, "PNG", compress_level=3)
    shot = Screenshot(
        target=target,
        taken_at=_now(),
        width=image.width,
        height=image.height,
        flat_colour=flat_colour(image),
    )
    gallery.add(shot, png.getvalue())
    return shot


def _now() -> str:
    return datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


async def capture(target: Target, *, display: str = "", sudo_password: str = "") -> bytes:
    """Return the target's screen as PNG or gzipped XWD. Raises :class:`PreflightError`."""
    if target.info.family == "windows":
        try:
            return base64.b64decode(_output(await _run(target, "capture.ps1")))
        except binascii.Error as exc:
            raise TargetError("the target sent an invalid image") from exc
    if target.info.family != "linux":
        raise TargetError(
            f"screenshots are not supported on {target.info.family}, only on Windows and "
            "on Linux with X11 or wlroots",
            Reason.UNSUPPORTED_ON_RUNTIME,
        )
    result = await _run(target, "capture.sh", display)
    if result.exit_code == _NO_ACCESS and target.account.uid != 0:
        try:
            result = await _run(target, "capture.sh", display, Become(password=sudo_password))
        except TargetError as exc:
            if not exc.reason.startswith("sudo"):
                raise
            hint = "to capture another user's session, log in as that user or allow sudo"
            raise TargetError(f"{result.error_text.strip()} ({hint})", exc.reason) from exc
    return _output(result)


async def _run(
    target: Target, script: str, display: str = "", become: Become | None = None
) -> ExecResult:
    """Run a capture script, and stop it if it sends too much."""
    too_large = TargetError(f"the screenshot exceeds the limit of {MAX_BYTES >> 20} MiB")
    cutoff = asyncio.timeout(None)
    received = 0

    def count(_stream: Stream, line: str) -> None:
        nonlocal received
        received += len(line) + 1
        if received > MAX_BYTES and cutoff.when() is None:
            cutoff.reschedule(0)

    try:
        async with cutoff:
            result = await target.exec(
                (files("preflight.engine.screenshots") / script).read_text(encoding="ascii"),
                env={"PREFLIGHT_DISPLAY": display} if display else None,
                on_line=count,
                keep_bytes=MAX_BYTES,
                become=become,
            )
    except TimeoutError:
        raise too_large from None
    if result.truncated:
        raise too_large
    return result


def _output(result: ExecResult) -> bytes:
    if result.exit_code:
        raise TargetError(
            result.error_text.strip() or f"the capture exited with code {result.exit_code}"
        )
    return result.stdout
