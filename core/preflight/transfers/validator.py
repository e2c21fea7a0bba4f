"""The ``validate`` param: a command that must accept new content before it is written."""

from __future__ import annotations

from shlex import quote

from preflight.errors import ModuleError
from preflight.interfaces.module import TaskContext
from preflight.module_support.by_runtime import is_windows
from preflight.module_support.paths.permissions import Permissions
from preflight.module_support.script_output import error_lines, expect
from preflight.scripting.posix import STAT, TRY_CHMOD
from preflight.transfers.content import Content, put_content
from preflight.transfers.staging import split_path
from preflight.transfers.target_files import files_of, open_staging_beside, remove_staging

_COPY_PERMISSIONS = (
    TRY_CHMOD
    + r"""
if [ -e "$path" ]; then
  old=$(stat_of "$path") && owner=${old#*:} || exit
  chown "${owner%:*:*}" "$candidate" 2>/dev/null
  try_chmod "${old%%:*}" "$candidate" || exit
fi
"""
)


def check_validator(command: list[str] | None) -> None:
    """Raise ``ValueError`` unless the ``validate`` param mentions the file to check."""
    if command is not None and not any("%s" in argument for argument in command[1:]):
        raise ValueError("validate needs %s for the new file, as in [visudo, -cf, '%s']")


async def expect_valid(
    command: list[str] | None,
    path: str,
    content: Content,
    ctx: TaskContext,
    permissions: Permissions | None = None,
) -> None:
    """Raise if there is a ``validate`` command, and it rejects the content for ``path``.

    The command sees a file with the final name and permissions, in a private folder.
    """
    if not command:
        return
    root, name = (await open_staging_beside(path, ctx)).root, split_path(path, ctx)[1]
    candidate = root + ("\\" if is_windows(ctx) and "\\" in root else "/") + name
    argv = [argument.replace("%s", candidate) for argument in command]
    try:
        await put_content(candidate, content, None, ctx)
        if not is_windows(ctx):
            script = f"{STAT}path={quote(path)} candidate={quote(candidate)}{_COPY_PERMISSIONS}"
            script += (permissions or Permissions()).apply_script(candidate)
            expect(await ctx.exec(script, short=True), f"cannot set the permissions of {path}")
        result = await files_of(ctx).run(argv, ctx)
    finally:
        await remove_staging(root, ctx)
    if result.exit_code:
        cause = next(iter(error_lines(result)), f"exit code {result.exit_code}")
        cause = cause.replace(candidate, name)
        raise ModuleError(f"validation with {argv[0]} failed, so the file was not written: {cause}")
