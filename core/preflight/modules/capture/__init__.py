"""Capture a target's screen. :mod:`.images` decodes the result, and needs Pillow.

On GNOME, ``gnome.js`` runs in gjs, as the session's owner. It asks Mutter to cast the area of all
monitors to PipeWire, and encodes the first frame with GStreamer. Mutter ends the cast when that
process exits, also after a cancel. GStreamer may update its list of plugins in the account's
``~/.cache``, which makes the first capture slower.

Mutter does not promise to keep ``org.gnome.Mutter.ScreenCast`` stable. The calls that we use are in
the source of GNOME 43, 48 and 51, and ran on 48. ``gnome-screenshot`` is no alternative, because
GNOME Shell 51 no longer accepts its calls.
"""

from __future__ import annotations

import asyncio
import base64
import binascii
import re
from importlib.resources import files

from preflight.errors import ErrorParts, Reason, TargetError
from preflight.events import Stream
from preflight.interfaces.target import Become, ExecResult, Target
from preflight.modules.capture.blocks import unless_blocked

MAX_BYTES = 32 * 1024 * 1024
# JPEG blurs text, which would add content to an error page. Such pages are far smaller than this.
JPEG_ABOVE_BYTES = 400_000
ANSWER_WITHIN_S = 30
SMALL_MARK = b"small:"
# The scripts' exit codes, which the top of capture.sh explains.
_NO_ACCESS, _FROZEN, _DOWN, _ABSENT, _NO_ANSWER, _DARK = 3, 5, 6, 7, 8, 9


class NoAnswerError(TargetError):
    """The display did not answer in time. Retries would multiply the wait."""

    may_retry = False


class DarkScreenError(TargetError):
    """A kiosk is dark because of its ``screen_hours``, which retries would not outlast."""

    may_retry = False


async def capture(
    target: Target,
    *,
    display: str = "",
    become: Become | None = None,
    become_at_once: bool = False,
    retry_blocked: bool = False,
    allow_jpeg: bool = False,
    has_own_timeout: bool = False,
    may_wake: bool = False,
    allow_small: bool = False,
) -> bytes:
    """Return the target's screen as PNG or gzipped XWD. Raises :class:`PreflightError`.

    ``become``, by default root, is used only for a Linux session that the login cannot read.
    With ``become_at_once``, root is tried first, and prefers the login's own session.
    A ``display`` that ends in ``.png`` is a file on the target, which stands for its screen.
    ``retry_blocked`` tries even if antivirus software has recently blocked a capture.
    With ``allow_jpeg``, a frame above ``JPEG_ABOVE_BYTES`` comes as a JPEG of full size, if the
    target can make one and it is smaller. The choice depends only on the picture, so a frozen
    screen always decodes to the same pixels.
    The target gives its display ``ANSWER_WITHIN_S``, unless the user ``has_own_timeout``.
    ``may_wake`` first switches on a kiosk's screen that is dark because of its ``screen_hours``.
    With ``allow_small``, grim sends ``SMALL_MARK`` and a quarter of the width and height.
    """
    if display.endswith(".png"):
        return await target.get_file(display, limit_bytes=MAX_BYTES)
    env = {
        "PREFLIGHT_JPEG_ABOVE": str(JPEG_ABOVE_BYTES if allow_jpeg else 0),
        "PREFLIGHT_ANSWER_S": str(0 if has_own_timeout else ANSWER_WITHIN_S),
    }
    if target.info.family == "windows":
        return await unless_blocked(
            target, lambda: _capture_windows(target, env), retry=retry_blocked
        )
    if target.info.family != "linux":
        raise TargetError(
            f"screenshots are not supported on {target.info.family}, only on Windows and Linux",
            Reason.UNSUPPORTED_ON_RUNTIME,
        )
    env |= {
        "PREFLIGHT_DISPLAY": display,
        "PREFLIGHT_GNOME_JS": _read("gnome.js"),
        "PREFLIGHT_WAKE": str(int(may_wake)),
        "PREFLIGHT_SMALL": str(int(allow_small)),
    }
    if target.account.uid == 0:
        return _output(await _run(target, "capture.sh", env))
    become = become or Become()
    elevated = None
    if become_at_once and become.user == "root":
        login = {"PREFLIGHT_LOGIN": str(target.account.uid)}
        elevated = await _try_sudo(target, env | login, become)
        if isinstance(elevated, ExecResult):
            return _output(elevated)

    result = await _run(target, "capture.sh", env)
    if result.exit_code not in (_NO_ACCESS, _ABSENT):
        return _output(result)
    elevated = elevated or await _try_sudo(target, env, become)
    if isinstance(elevated, ExecResult):
        return _output(elevated)
    hint = "to capture another user's session, log in as that user or allow sudo"
    error = TargetError(f"{result.error_text.strip()} ({hint})", elevated.reason)
    raise error.with_parts(_parts(result)) from elevated


async def _try_sudo(
    target: Target, env: dict[str, str], become: Become
) -> ExecResult | TargetError:
    """Return the result of the Linux script, or the error with which sudo has refused."""
    try:
        return await _run(target, "capture.sh", env, become)
    except TargetError as exc:
        if not exc.reason.startswith("sudo"):
            raise
        return exc


async def _capture_windows(target: Target, env: dict[str, str]) -> bytes:
    result = await _run(target, "capture.ps1", env)
    try:
        image = base64.b64decode(_output(result))
    except binascii.Error as exc:
        raise TargetError("the target sent an invalid image") from exc
    if not image:
        raise TargetError(result.error_text.strip() or "the capture ended without an image")
    return image


async def _run(
    target: Target, script: str, env: dict[str, str], become: Become | None = None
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
                _read(script),
                env=env,
                on_line=count,
                keep_bytes=MAX_BYTES,
                become=become,
            )
    except TimeoutError:
        raise too_large from None
    if result.truncated:
        raise too_large
    return result


def _read(script: str) -> str:
    text = (files(__name__) / script).read_text(encoding="ascii")
    # Each pass of watch sends the script, and with sudo twice, so its comments stay here.
    return re.sub(r"(?m)^ *#.*", "", text) if script == "capture.sh" else text


def _output(result: ExecResult) -> bytes:
    if result.exit_code in (_FROZEN, _NO_ANSWER):
        hint = result.error_text.strip() or "it may be frozen"
        message = f"the display did not answer within {ANSWER_WITHIN_S} s, so {hint}"
        raise NoAnswerError(message, Reason.TIMEOUT).with_parts(_parts(result))
    if result.exit_code == _DARK:
        raise DarkScreenError(result.error_text.strip()).with_parts(ErrorParts(is_dark=True))
    if result.exit_code:
        raise TargetError(
            result.error_text.strip() or f"the capture exited with code {result.exit_code}"
        ).with_parts(_parts(result))
    return result.stdout


def _parts(result: ExecResult) -> ErrorParts | None:
    is_down = result.exit_code in (_FROZEN, _DOWN, _ABSENT)
    return ErrorParts(is_display_down=True) if is_down else None
