"""The file operations of a plugin that need more than one call to the target."""

from __future__ import annotations

import os
import posixpath
import stat
from base64 import b64encode
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from shlex import quote

import msgspec

from preflight.errors import PreflightError, TargetError
from preflight.interfaces.module import TaskContext
from preflight.interfaces.review_gate import NO_REVIEW
from preflight.plugins.protocol import CopyParams
from preflight.plugins.rpc.messages import INVALID_PARAMS, OP_FAILED, RpcError
from preflight.scripting.posix import FOLLOW, IS_MISSING
from preflight.system import packed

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
    if ctx.target.info.runtime_kind == "windows-powershell":
        if write and ctx.dry_run:  # only an attempt would tell
            return ""
        encoded = b64encode(path.encode()).decode()
        text = f"[Text.Encoding]::UTF8.GetString([Convert]::FromBase64String('{encoded}'))"
        script = f"$path = {text}; $write = ${write}{_WINDOWS_CAUSE}"
    else:
        flag = "yes" if write else ""
        script = f"path={_quote_path(path)} write={flag} links=0{_POSIX_CAUSE}"
    with suppress(PreflightError):
        kind = (await ctx.exec(script, short=True)).text.strip()
        return kind if kind in (NOT_FOUND, DENIED) else ""
    return ""


async def copy_source(params: CopyParams, ctx: TaskContext, *, apply: bool) -> bytes:
    """Serve ``compare``, or with ``apply`` ``copy``, through the module ``file`` or ``sync``."""
    source = Path(params.source)
    module = "sync" if _is_folder(params) else "file"
    options = {name: getattr(params, name) for name in ("mode", "owner", "group")}
    args = {"src": params.source, "dest": params.path}
    args |= {name: value for name, value in options.items() if value is not None}
    if module == "sync":
        args |= {"delete": params.delete}
    inner = ctx if params.index is None else ctx.for_item(params.index)
    # A review binds the plugin's own result and the source, but not this inner check.
    inner = msgspec.structs.replace(inner, review=NO_REVIEW, used_secrets=())
    await ctx.review.bind_source(inner.item_index, params.path, source)
    check = await ctx.run_builtin(module, args, inner, apply)
    await ctx.review.bind_source(inner.item_index, params.path, source)
    return msgspec.json.encode({"changes": inner.visible_changes(check)})


def _is_folder(params: CopyParams) -> bool:
    if not os.path.isabs(params.source) or "\0" in params.source:
        raise RpcError(INVALID_PARAMS, f"source {params.source!r} is not an absolute path")
    try:
        return stat.S_ISDIR(packed.stat(params.source).st_mode)
    except OSError as exc:
        kind = {FileNotFoundError: NOT_FOUND, PermissionError: DENIED}
        message = f"can't read {params.source!r} on the controller: {exc.strerror}"
        cause = next((name for error, name in kind.items() if isinstance(exc, error)), "")
        raise RpcError(OP_FAILED, message, cause) from exc


async def put_folder_elevated(
    path: str, source: str, names: Sequence[str], ctx: TaskContext
) -> None:
    """Create a folder file by file, since the transport's fast way does not elevate."""

    async def run(script: str) -> None:
        result = await ctx.exec(f"p={_quote_path(path)} t={_quote_path(temporary)}\n{script}")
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


def _quote_path(path: str) -> str:
    return quote(path if path.startswith("/") else f"./{path}")
