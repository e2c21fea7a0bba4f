"""Fails if the screen is blank, or does not show what you expect.

```yaml
- name: Screen has content
  screen: {min_content: 5%}
- name: Start page
  screen: {like: start.png}
- name: Motion
  screen: {motion: true, frames: 5}
```

The task changes nothing, and is meant for [health checks](../../guides/health.md).

## Detect a blank screen, an error page or a frozen player

The task always fails on a blank screen. A screen counts as blank if it shows a single colour, apart
from a thin border and the mouse pointer.

A browser's error page is not blank, but it is nearly empty. To detect an error page, use
`min_content: 5%` if your own page or video fills the screen. With Firefox, or on a small or scaled
screen, use `min_content: 10%`.

A page with only a logo or one line of text also stays below these percentages, so test such a page
with `like` instead.

Video players show a black screen between clips, so the task passes as soon as one captured frame is
good.

With `motion`, the image must change three times, so that the task also detects a player that
freezes just after starting. The first change must come within `frames` captures, and each later
change within three times as many. For slides that last 20 seconds, use `frames: 5` and
`interval: 6s`, which span 24 seconds.

## Compare the screen with a reference image

While the screen looks right, run
[`preflight screenshot`](../../guides/fleet.md#take-screenshots-of-the-machines). Copy the
screenshot from `.preflight/screenshots` to the playbook's folder, because the next screenshot
replaces it.

`like` compares only the layout and the approximate colours, and passes if the resemblance is at
least 45%. A mouse pointer, a clock or a pressed button does not make the comparison fail, but a
different page or a moving logo does. List a reference image for each resolution, and for each page
that a visitor may leave open. When the design changes, take a new screenshot.

## Faults that the screen check cannot detect

The task does not notice:

- wrong or outdated text, or a small dialog over the exhibit;
- a frozen page, unless you set `motion`;
- a display that is switched off, because the image is captured from the computer. An unplugged
  video cable also goes unnoticed, except with `linux-kiosk`;
- one blank monitor next to another that shows something;
- a desktop wallpaper, or an error page with a large image, unless you set `like`.

## How the screen is captured

The target needs the same [tools and
permissions](../../guides/fleet.md#what-a-machine-needs-for-screenshots) as for screenshots. If a
capture fails, the task fails too, and the target's health is reported as unknown.

Outside a kiosk's `screen_hours`, the task can
[wake the screen](../../guides/opening-hours.md#apply-changes-or-take-screenshots-at-night).
"""

from __future__ import annotations

import asyncio
import hashlib
import math
import time
from collections.abc import Sequence
from contextlib import suppress
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, NamedTuple

import msgspec
from msgspec import Meta

from preflight.control import bind_kill_event
from preflight.errors import ConfigError, ModuleError, PreflightError, Reason, TargetError
from preflight.interfaces.declarations import SourceParams
from preflight.interfaces.module import ApplyResult, Args, CheckResult, Requirements, TaskContext
from preflight.module_support.builtin import Builtin, Reader
from preflight.module_support.by_runtime import EVERYWHERE
from preflight.module_support.effects import no_effects
from preflight.module_support.params import ControllerPath, bind, invalid, source_file
from preflight.modules.capture import MAX_BYTES, SMALL_MARK, DarkScreenError, capture
from preflight.parsing.nested import texts_in
from preflight.project.settings import Duration, parse_duration
from preflight.system import packed
from preflight.warnings import Warn

if TYPE_CHECKING:  # Pillow is slow to import, and a bundle may lack it
    from PIL.Image import Image

_Frames = Annotated[int, Meta(ge=1, le=100, description="an integer from 1 to 100")]
_Percentage = Annotated[
    str, Meta(pattern=r"^[0-9]{1,2}(\.[0-9]+)? ?%$", description="a share below 100%, such as 5%")
]
_Pictures = Annotated[list[ControllerPath], Meta(min_length=1)]
_DEFAULT_DISPLAY = "{{ screenshot_display | default('', true) }}"
_CHANGES_FOR_MOTION = 3  # a start makes up to two: from the desktop to a splash screen to a window
_PATIENCE_AFTER_A_CHANGE = 3  # times ``frames``: the next slide is then a whole slide's time away


class ScreenParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    min_content: _Percentage | None = None
    """The minimum percentage of the screen that must differ from the screen's most common
    colour."""
    like: ControllerPath | _Pictures | None = None
    """A PNG file on the controller that the screen must
    [resemble](#compare-the-screen-with-a-reference-image), or a list of alternatives. The file is
    looked up like the `src` of [file](file.md)."""
    frames: _Frames = 3
    """How many frames to capture before giving up."""
    interval: Duration = "2s"
    """The pause between two captures."""
    motion: bool = False
    """Fails unless the image on the screen keeps changing. Do not set this for a static page."""
    display: str | None = None
    """Linux only: the display, such as `:1` or `wayland-0`. The default is the variable
    `screenshot_display`, or else the main display."""


def _bind(args: Args) -> ScreenParams:
    params = bind(args, ScreenParams)
    if params.motion and params.frames < 2:
        raise invalid("motion needs at least 2 frames to compare")
    return params


class _Frame(NamedTuple):
    """The measurements of one capture. Shares are in percent."""

    digest: bytes
    blank_colour: str
    content: float
    resemblance: float  # to the closest picture
    closest: str  # describes that picture


class _Picture(NamedTuple):
    """A picture that ``like`` names."""

    name: str
    size: str
    layout: Image
    folder: Path


class ScreenModule:
    async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
        try:
            return await self._judge(_bind(args), ctx)
        except DarkScreenError as exc:
            if ctx.pipeline.is_health_check:
                raise
            return CheckResult(needs_change=False, message=f"not judged: {exc.message}")

    async def _judge(self, params: ScreenParams, ctx: TaskContext) -> CheckResult:
        _expect_pillow()
        display = params.display or (ctx.render(_DEFAULT_DISPLAY) if ctx.render else "")
        pictures = [await _load_picture(name, ctx) for name in texts_in(params.like)]
        start = time.monotonic()
        is_plain = not (params.like or params.min_content or params.motion)
        frames = [await _take_frame(ctx, display, pictures, small=is_plain and ctx.run.in_pass)]
        # Generous, since a capture that ends after the timeout loses the result.
        next_frame_s = parse_duration(params.interval) + 2 * (time.monotonic() - start) + 1

        async def take_another() -> None:
            await asyncio.sleep(parse_duration(params.interval))
            frames.append(await _take_frame(ctx, display, pictures))

        while problem := _problem(frames, params):
            if len(frames) == params.frames:
                raise ModuleError(f"the screen {problem}", Reason.UNHEALTHY)
            await take_another()
        while params.motion and not _has_moved(frames, params.frames):
            if len(_new_pictures(frames)) > 1 and ctx.pipeline.seconds_left() < next_frame_s:
                ctx.warn(
                    Warn.SCREEN_CHECK_TOO_SHORT.saying(
                        "the screen changed, but too seldom to rule out a freeze: "
                        "give the screen check a timeout that spans four slides"
                    )
                )
                return CheckResult(needs_change=False, message="the picture changed")
            await take_another()
        message = "the picture moves" if params.motion else "the screen shows a picture"
        return CheckResult(needs_change=False, message=message)

    async def apply(self, args: Args, ctx: TaskContext) -> ApplyResult:
        return ApplyResult(message=(await self.check(args, ctx)).message, changed=False)


def _problem(frames: Sequence[_Frame], params: ScreenParams) -> str:
    """Return why the frames so far do not pass, or "". One frame must pass all rules but motion."""
    from preflight.modules.capture.measures import MIN_RESEMBLANCE

    verb, period = ("was", "") if len(frames) == 1 else ("stayed", f" for {len(frames)} frames")
    passing = [frame for frame in frames if not frame.blank_colour]
    if not passing:
        colours = dict.fromkeys(frame.blank_colour for frame in frames)
        return f"{verb} blank ({', '.join(colours)}){period}"
    if params.min_content is not None:
        most = max(frame.content for frame in passing)
        needed = float(params.min_content.removesuffix("%"))
        passing = [frame for frame in passing if frame.content >= needed]
        if not passing:
            measured = f"{_percent(most)} content, below min_content {params.min_content}"
            return f"{verb} nearly empty{period}: {measured}"
    if params.like is not None:
        best = max(passing, key=lambda frame: frame.resemblance)
        if best.resemblance < MIN_RESEMBLANCE:
            measured = f"{_percent(best.resemblance)} like {best.closest}, below {MIN_RESEMBLANCE}%"
            return f"looked wrong{period}: {measured}"
    return ""


def _new_pictures(frames: Sequence[_Frame]) -> list[int]:
    """Return the indexes of the frames that show a new image. A blank frame is no motion."""
    return [
        index
        for index, frame in enumerate(frames)
        if not frame.blank_colour and (index == 0 or frame.digest != frames[index - 1].digest)
    ]


def _has_moved(frames: Sequence[_Frame], patience: int) -> bool:
    """Return whether the frames so far show motion. Raise if the picture has stood for too long.

    ``patience`` is the param ``frames``. With its default of 3, each change after the first must
    come within nine captures.
    """
    new_pictures = _new_pictures(frames)
    changes, still = len(new_pictures) - 1, len(frames) - new_pictures[-1]
    if still >= patience * (_PATIENCE_AFTER_A_CHANGE if changes else 1):
        problem = "changed, but then did not move" if changes else "did not move"
        raise ModuleError(f"the screen {problem} for {still} frames", Reason.UNHEALTHY)
    return changes >= _CHANGES_FOR_MOTION


def _percent(value: float) -> str:
    """Round down, so that a value never seems to reach the limit that it has missed."""
    return f"{math.floor(value * 10) / 10:g}%"


def _expect_pillow() -> None:
    if find_spec("PIL") is None:
        message = "this preflight.pyz has no Pillow: stage it together with this playbook"
        raise ModuleError(message, Reason.MISSING_PREREQUISITE)


async def _load_picture(name: str, ctx: TaskContext) -> _Picture:
    with source_file("like", name, ctx) as path:
        return await asyncio.to_thread(_read_picture, name, path)


def _read_picture(name: str, path: Path) -> _Picture:
    from preflight.modules.capture.images import decode_image
    from preflight.modules.capture.measures import layout_of

    with packed.open_file(path) as file:
        data = file.read(MAX_BYTES)
    try:
        image = decode_image(data)
    except TargetError as exc:
        fix = "save one with 'preflight screenshot'"
        raise invalid(f"like {name!r} is not a PNG screenshot: {fix}") from exc
    return _Picture(name, _size_of(image), layout_of(image), path.resolve().parent)


async def _take_frame(
    ctx: TaskContext, display: str, pictures: Sequence[_Picture], *, small: bool = False
) -> _Frame:
    try:
        with bind_kill_event(ctx.scope.kill):
            data = await capture(
                ctx.target,
                display=display,
                become=ctx.become,
                become_at_once=ctx.become is not None,
                allow_jpeg=True,
                has_own_timeout=ctx.pipeline.has_own_timeout,
                may_wake=ctx.run.may_wake_screen,
                allow_small=small,
            )
        is_small = small and data.startswith(SMALL_MARK)
        frame = await asyncio.to_thread(_measure, data, pictures, ctx, is_small=is_small)
    except DarkScreenError:
        raise
    except PreflightError as exc:
        # As a timeout, it would be a finding about the screen.
        reason = Reason.TARGET_ERROR if exc.reason is Reason.TIMEOUT else exc.reason
        failure = ModuleError(f"cannot capture the screen: {exc.message}", reason)
        failure.may_retry = exc.may_retry
        raise failure.with_parts(exc.parts) from exc
    return frame or await _take_frame(ctx, display, pictures)


def _measure(
    data: bytes, pictures: Sequence[_Picture], ctx: TaskContext, *, is_small: bool
) -> _Frame | None:
    """Return None for a small frame that leaves a doubt, and do not keep it."""
    from preflight.modules.capture import measures
    from preflight.modules.capture.images import decode_image, thumbnail

    image = decode_image(data.removeprefix(SMALL_MARK))
    if is_small and not measures.has_ample_content(image):
        return None
    if ctx.run.on_picture is not None:
        ctx.run.on_picture(thumbnail(image))
    _keep(image, pictures, ctx)
    layout = measures.layout_of(image)
    resemblances: list[tuple[float, str]] = []
    for picture in pictures:
        description = picture.name
        if picture.size != _size_of(image):
            description += f" (which is {picture.size}, and the screen {_size_of(image)})"
        resemblances.append((measures.resemblance_percent(layout, picture.layout), description))
    resemblance, closest = max(resemblances, default=(0.0, ""))
    return _Frame(
        digest=hashlib.sha256(image.tobytes()).digest(),
        blank_colour=measures.blank_colour(image),
        content=measures.content_percent(image),
        resemblance=resemblance,
        closest=closest,
    )


def _keep(image: Image, pictures: Sequence[_Picture], ctx: TaskContext) -> None:
    """Make a frame the target's latest picture, unless the task compares with such a picture."""
    from preflight.modules.capture.saving import save_picture

    gallery = ctx.run.gallery
    if gallery is None or any(
        each.folder == gallery.folder.resolve() / "latest" for each in pictures
    ):
        return
    with suppress(OSError, ConfigError):  # a full disk here says nothing about the screen
        gallery.create()
        save_picture(gallery, ctx.target.name, image)


def _size_of(image: Image) -> str:
    return f"{image.width}x{image.height}"


BUILTIN = Builtin(
    ScreenParams,
    ScreenModule(),
    Requirements(runtimes=EVERYWHERE),
    _bind,
    sources=SourceParams(("like",)),
    category="checks",
    effects=no_effects,
    reader=Reader(),
    libraries=("pillow",),
)
