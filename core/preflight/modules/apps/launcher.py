"""Keep an app closed while ``sync`` or ``archive`` moves its files into place.

The work is done by ``preflight-app``, the launcher that the app actions install on the target. Its
hold expires by itself, so the app comes back even if the controller never releases it. An app
that is not set up yet is not running, so its files can arrive first.

If the ``app`` of a task is not set up yet, nothing is closed. The task then warns if ``dest``
already has files, since the name may be misspelt. A task that comes before the app's action knows
only the old ``command``, and refuses to delete that program. To rename the program, the user has to
apply once without ``delete``.
"""

from __future__ import annotations

import asyncio
import ntpath
import posixpath
import re
from collections.abc import AsyncGenerator, Collection
from contextlib import asynccontextmanager, suppress
from shlex import quote
from typing import Annotated
from urllib.parse import unquote

from msgspec import Meta

from preflight.errors import ModuleError, PreflightError
from preflight.interfaces.module import TaskContext
from preflight.interfaces.target import ExecResult
from preflight.module_support.by_runtime import ByRuntime, is_windows
from preflight.module_support.script_output import error_summary, expect
from preflight.modules.apps.records import read_settings
from preflight.transfers.folders import Commit
from preflight.transfers.names import fold_name
from preflight.transfers.tree import Tree, parent_of
from preflight.warnings import Warn, script_warning

AppName = Annotated[
    str,
    Meta(pattern=r"^[A-Za-z0-9][A-Za-z0-9_-]*$", description="a name of letters, digits, - and _"),
]

_NOT_FOUND = 127
_NO_APP = "there is no app"  # the start of both launchers' message
_WARNING = re.compile(r"^preflight-warning: ([^\r\n]+)", re.MULTILINE)
_RELEASE_AFTER_FAILURE_S = 20


@asynccontextmanager
async def app_closed(name: str | None, ctx: TaskContext) -> AsyncGenerator[None]:
    """Close the app, if one is named, and start it again however the block ends."""
    if name is None:
        yield
        return
    try:
        held = await _launcher("hold", name, ctx)
        if not _why_missing(name, held):
            expect(held, f"cannot close the app {name}")
        yield
    except BaseException:
        await _try_to_start("release", name, ctx)
        raise
    ctx.pipeline.on_changed()
    if _why_missing(name, held):
        return
    try:
        expect(await _launcher("renew", name, ctx), f"cannot start the app {name}")
    except asyncio.CancelledError:
        await _try_to_start("renew", name, ctx)  # the new files need the new settings
        raise


async def _try_to_start(verb: str, name: str, ctx: TaskContext) -> None:
    with suppress(PreflightError, TimeoutError):  # the first error is the one to report
        async with asyncio.timeout(_RELEASE_AFTER_FAILURE_S):
            await _launcher(verb, name, ctx)


async def expect_program(
    name: str, dest: Tree, steps: Commit, links: Collection[str], ctx: TaskContext
) -> str:
    """Return the app's program if it is in ``dest``. Refuse to delete it for a build without one.

    ``links`` are the names of the new build's links. A folder that has files but no app gets a
    warning, since the name may be misspelt.
    """
    if not dest.entries:
        return ""
    result = await _launcher("program", name, ctx)
    if reason := _why_missing(name, result):
        ctx.warn(Warn.APP_UNKNOWN.saying(f"no app is closed while {dest.root} changes: {reason}"))
        return ""
    expect(result, f"cannot inspect the app {name}")
    path = unquote(result.text.strip()) if is_windows(ctx) else result.text.strip()

    def key(text: str) -> str:
        return text.replace("\\", "/").lower() if dest.naming != "posix" else text

    if not key(path).startswith(key(f"{dest.root}/")):
        return ""
    program = path[len(dest.root) + 1 :]
    remaining = dest.entries.keys() - {*steps.obstacles, *steps.removals}
    names = {key(entry) for entry in (*remaining, *steps.moves, *links)}
    suffixes = ("", ".exe", ".cmd", ".bat") if dest.naming == "windows" else ("",)
    if not steps.removals or any(key(program) + suffix in names for suffix in suffixes):
        return program
    # The listing does not show what is in a kept folder or behind a link.
    unlisted = names - {parent_of(entry) for entry in names}
    if not any(key(program).startswith(f"{entry}/") for entry in unlisted):
        fix = "correct command, or raise strip_components if an archive has a top folder"
        raise ModuleError(f"the new build has no {program}, so the old one stays: {fix}")
    return program


async def expect_startable(program: str, staged: str, ctx: TaskContext) -> None:
    """Refuse a script whose first line names an interpreter that ends in a carriage return."""
    if is_windows(ctx):
        return
    start = await ctx.exec(f"dd if={quote(staged)} bs=256 count=1", short=True)
    if re.match(rb"#![^\n]*\r", start.stdout):
        problem = f"{program} has Windows line endings, so the old build stays"
        raise ModuleError(f"{problem}: save it with LF")


async def expect_script(name: str, dest: Tree, steps: Commit, ctx: TaskContext) -> None:
    """Refuse to delete what an interpreter runs, as in ``node server.js``."""
    if not steps.removals:
        return
    settings = await read_settings(name, dest, ctx)
    script = next((word for word in settings.args if not word.startswith("-")), "")

    def key(folder: str, path: str) -> str:
        full = (ntpath if is_windows(ctx) else posixpath).join(folder, path)
        return fold_name(posixpath.normpath(full.replace("\\", "/")), dest)

    if script and key(settings.folder, script) in (key(dest.root, it) for it in steps.removals):
        fix = "correct args, or raise strip_components if an archive has a top folder"
        raise ModuleError(f"the new build has no {script}, so the old one stays: {fix}")


async def _run_launcher(verb: str, name: str, ctx: TaskContext) -> ExecResult:
    return await ctx.exec(f"PATH=$PATH:/usr/local/bin; preflight-app {verb} {name}")


async def _launcher(verb: str, name: str, ctx: TaskContext) -> ExecResult:
    """Run a verb of the launcher, and pass on its warnings."""
    result = await ByRuntime(_run_launcher, "sync", "run_launcher").of(ctx)(verb, name, ctx)
    for line in _WARNING.findall(f"{result.text}\n{result.error_text}"):
        ctx.warn(script_warning(line))
    return result


def _why_missing(name: str, result: ExecResult) -> str:
    """Return a message if the launcher's result shows that the app is not set up."""
    if result.exit_code == _NOT_FOUND:
        return f"{_NO_APP} {name!r}; this machine has: none"
    message = error_summary(result)
    return message if message.startswith(_NO_APP) else ""
