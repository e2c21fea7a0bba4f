"""The file operations of a plugin that need more than one call to the target."""

from __future__ import annotations

import asyncio
import os
import posixpath
import shutil
import stat
from base64 import b64encode
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import IO

import msgspec

from preflight.errors import PreflightError, TargetError
from preflight.events import Change
from preflight.events.plain_change import PlainChange
from preflight.interfaces.module import TaskContext
from preflight.interfaces.review_gate import NO_REVIEW
from preflight.parsing.modes import leaves_reading_open
from preflight.plugins.extensions import CopyParams, PutFileParams
from preflight.plugins.file_rules import SCANNED_BYTES, FileRules
from preflight.plugins.privacy import is_windows, quote_path, warnings_of_write
from preflight.plugins.rpc.messages import INVALID_PARAMS, OP_FAILED, RpcError
from preflight.scripting.posix import FOLLOW, IS_MISSING
from preflight.system import packed
from preflight.warnings import Warn

NOT_FOUND = "not_found"
DENIED = "denied"

# Only a searchable folder proves that a name in it is missing.
_POSIX_CAUSE = rf"""{FOLLOW}{IS_MISSING}
follow
if [ -f "$path" ] && [ ! -r "$path" ]; then echo {DENIED}; exit; fi
dir=$path
while [ -n "$dir" ] && [ ! -e "$dir" ]; do
  if [ "$dir" = . ]; then echo {DENIED}; exit; fi
  if [ -L "$dir" ]; then
    [ $((links += 1)) -le 40 ] || exit
    old=$path path=$dir; follow; dir=$path path=$old
  else
    dir=${{dir%/*}}
  fi
done
if [ -e "$path" ]; then dir=${{path%/*}}; fi
if [ -d "$dir/" ] && [ ! -x "$dir/" ]; then echo {DENIED}
elif [ -n "$write" ]; then [ ! -d "$dir/" ] || [ -w "$dir/" ] || echo {DENIED}
elif [ ! -e "$path" ] && is_missing "$path"; then echo {NOT_FOUND}
fi
"""
_WINDOWS_CAUSE = f"""
try {{
    $path = [IO.Path]::GetFullPath($path)
    if ([IO.Directory]::Exists($path)) {{ return }}
    if (-not $write) {{
        [IO.File]::Open($path, 'Open', 'Read', 'ReadWrite, Delete').Dispose()
        return
    }}
    if ([IO.File]::Exists($path)) {{
        [IO.File]::Open($path, 'Open', 'Write', 'ReadWrite, Delete').Dispose()
    }}
    while ($path -and -not [IO.Directory]::Exists($path)) {{
        $path = [IO.Path]::GetDirectoryName($path)
    }}
    $probe = [IO.Path]::Combine($path, [IO.Path]::GetRandomFileName())
    if ($path) {{ [IO.File]::Create($probe, 1, 'DeleteOnClose').Dispose() }}
}}
catch {{
    $cause = $_.Exception
    if ($cause -is [Management.Automation.MethodInvocationException]) {{
        $cause = $cause.InnerException
    }}
    if ($cause -is [UnauthorizedAccessException]) {{ '{DENIED}' }}
    elseif ($cause -is [IO.FileNotFoundException] -or $cause -is [IO.DirectoryNotFoundException]) {{
        if (-not $write) {{ '{NOT_FOUND}' }}
    }}
}}
"""


async def failure_kind(path: str, ctx: TaskContext, *, write: bool) -> str:
    """Ask the target why a file could not be read or written; return "" for any other cause."""
    if "\0" in path:
        return ""
    if is_windows(ctx):
        if write and ctx.dry_run:  # only an attempt would tell
            return ""
        encoded = b64encode(path.encode()).decode()
        text = f"[Text.Encoding]::UTF8.GetString([Convert]::FromBase64String('{encoded}'))"
        script = f"$path = {text}; $write = ${write}{_WINDOWS_CAUSE}"
    else:
        flag = "yes" if write else ""
        script = f"path={quote_path(path)} write={flag} links=0{_POSIX_CAUSE}"
    with suppress(PreflightError):
        kind = (await ctx.exec(script, short=True)).text.strip()
        return kind if kind in (NOT_FOUND, DENIED) else ""
    return ""


def permissions_of(params: CopyParams | PutFileParams) -> dict[str, object]:
    options = {"mode": params.mode, "owner": params.owner, "group": params.group}
    return {name: value for name, value in options.items() if value is not None}


async def write_file(params: PutFileParams, data: bytes | IO[bytes], ctx: TaskContext) -> None:
    """Serve ``put_file``. With permissions, the module ``file`` does it."""
    args = {"dest": params.path, **permissions_of(params)}
    if leaves_reading_open(params.mode):
        await FileRules.of(ctx).refuse_if_exposed(params.path, _head(data), ctx)
    if not permissions_of(params):
        # Asking costs a round trip, and elsewhere a link into memory is never a reason to refuse.
        if params.path.startswith("/etc/"):
            for warning in await warnings_of_write(Warn.LINK_INTO_MEMORY, params.path, b"\0", ctx):
                ctx.warn(warning)
            ctx.raise_if_refused()
        await ctx.put_file(params.path, data)
    elif isinstance(data, bytes):
        await ctx.run.call_builtin("file", {**args, "content": data}, _for_builtin(ctx), True)
    else:
        with TemporaryDirectory() as folder:
            source = await asyncio.to_thread(_saved_in, folder, data)
            await ctx.run.call_builtin("file", {**args, "src": source}, _for_builtin(ctx), True)


def _saved_in(folder: str, data: IO[bytes]) -> str:
    path = Path(folder, "content")
    data.seek(0)
    try:
        with path.open("wb") as file:
            shutil.copyfileobj(data, file)
        path.chmod(0o644)  # its folder is private, and a private source would be warned of
    except OSError as exc:
        message = f"put_file: the controller cannot buffer the file: {exc.strerror}"
        raise RpcError(OP_FAILED, message) from exc
    return str(path)


def _head(data: bytes | IO[bytes]) -> bytes:
    if isinstance(data, bytes):
        return data
    data.seek(0)
    return data.read(SCANNED_BYTES)


def _for_builtin(ctx: TaskContext) -> TaskContext:
    # A review binds the plugin's own result and the source, but not this inner check.
    return msgspec.structs.replace(ctx, review=NO_REVIEW, used_secrets=(), is_for_plugin=True)


async def copy_source(params: CopyParams, ctx: TaskContext, *, apply: bool) -> bytes:
    """Serve ``compare``, or with ``apply`` ``copy``, through the module ``file`` or ``sync``."""
    ctx = ctx if params.index is None else ctx.for_item(params.index)
    if params.source is not None:
        changes = await _copy(params, params.source, ctx, apply=apply)
    elif apply or not permissions_of(params):
        raise RpcError(INVALID_PARAMS, "source is missing")
    else:
        args = {"dest": params.path, "create_only": True, **permissions_of(params)}
        check = await ctx.run.call_builtin("file", args, _for_builtin(ctx), False)
        changes = [change for change in check.changes if change.path != params.path]
        FileRules.of(ctx).record_implied(check.implied, ctx)
    FileRules.of(ctx).record_builtin(changes)
    return msgspec.json.encode({"changes": [*map(PlainChange.of, changes)]})


async def _copy(params: CopyParams, name: str, ctx: TaskContext, *, apply: bool) -> list[Change]:
    if not name or "\0" in name:
        raise RpcError(INVALID_PARAMS, f"source {name!r} is not a path")
    rules = FileRules.of(ctx)
    source = rules.find_source(name, ctx)
    if rules.is_bundled and not packed.exists(source):
        fix = "name it, or its folder with a slash, in a param of the task, and stage again"
        raise RpcError(OP_FAILED, f"{name} is not in the bundle: {fix}", NOT_FOUND)
    args = {"src": str(source), "dest": params.path, **permissions_of(params)}
    if _is_folder(source):
        module = "sync"
        args["delete"] = params.delete
        if params.delete:
            rules.record_mirror(params.path, source, ctx)
    else:
        module = "file"
        args["show_diff"] = rules.show_diff(ctx.item_index)
    await ctx.review.bind_source(ctx.item_index, params.path, source)
    check = await ctx.run.call_builtin(module, args, _for_builtin(ctx), apply)
    await ctx.review.bind_source(ctx.item_index, params.path, source)
    if check.forecast and params.mode is None:
        # The source is a plain file on the controller, so the secret in it only gets a warning.
        await rules.refuse_if_exposed(
            params.path, check.forecast.leaves.data or b"", _for_builtin(ctx)
        )
    rules.record_implied(check.implied, ctx)
    return ctx.visible_changes(msgspec.structs.replace(check, implied=[]))


def _is_folder(source: Path) -> bool:
    try:
        return stat.S_ISDIR(packed.stat(source).st_mode)
    except OSError as exc:
        kind = {FileNotFoundError: NOT_FOUND, PermissionError: DENIED}
        message = f"can't read {str(source)!r} on the controller: {exc.strerror}"
        cause = next((name for error, name in kind.items() if isinstance(exc, error)), "")
        raise RpcError(OP_FAILED, message, cause) from exc


async def put_folder_elevated(
    path: str, source: str, names: Sequence[str], ctx: TaskContext
) -> None:
    """Create a folder file by file, since the transport's fast way does not elevate."""

    async def run(script: str) -> None:
        result = await ctx.exec(f"p={quote_path(path)} t={quote_path(temporary)}\n{script}")
        if result.exit_code:
            raise TargetError(f"can't write {path!r}: {result.error_text.strip()}")

    path = path.rstrip("/") or "/"
    parent, base = posixpath.split(path)
    temporary = posixpath.join(parent, f".preflight-folder-{base}")
    absent = '[ ! -e "$p" ] && [ ! -L "$p" ] || { echo already exists >&2; exit 1; }\n'
    await run(absent + 'umask 022; rm -rf "$t" && mkdir -p "${t%/*}/" && mkdir "$t"')
    for name in names:
        try:
            with open(os.path.join(source, name), "rb") as file:  # noqa: ASYNC230
                mode = os.fstat(file.fileno()).st_mode & 0o755
                await ctx.put_file(f"{temporary}/{name}", file, mode=mode)
        except OSError as exc:
            raise TargetError(f"can't read the source of {path!r}: {name}: {exc.strerror}") from exc
    await run(absent + 'mv "$t" "$p"')
