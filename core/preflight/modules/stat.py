"""Tests whether a file or folder exists, and reads its properties for later tasks.

```yaml
- name: Look for the licence
  stat: {path: /etc/player/licence}
  register: licence
- name: Use the trial mode
  when: not licence.exists
  file_key: {path: /etc/player.ini, values: {trial: true}}
```

The task changes nothing, so it also runs in a dry run and needs no approval in a review.

## Fields of a stat result

You can read a field as `licence.exists` or, as in Ansible, `licence.stat.exists`. Unlike in
Ansible, links are followed: the fields describe the link's destination, and only `islnk` describes
the link itself.

| field | contents |
| --- | --- |
| `exists` | false for a missing path or a broken link |
| `isreg`, `isdir` | whether the path is a regular file, or a directory |
| `islnk` | whether the path itself is a symbolic link or a junction |
| `size` | the number of bytes in a regular file |
| `checksum` | the SHA-256 of a regular file, if you asked for it |
| `mtime` | the modification time, in seconds since 1970. On Windows, a link reports its own time |
| `mode` | POSIX only: the mode as a string, such as `0644` |
| `owner`, `group` | POSIX only: the names of the owner and of the group |
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Literal

import msgspec

from preflight.interfaces.effects import Effects, on_path
from preflight.interfaces.module import ApplyResult, Args, CheckResult, Requirements, TaskContext
from preflight.module_support.builtin import Builtin, PathResult, Reader
from preflight.module_support.by_runtime import EVERYWHERE, ByRuntime
from preflight.module_support.params import Path_, bind, quote_path, refuse_windows_path
from preflight.module_support.script_output import NEED, assign, expect, fields
from preflight.project.playbook.model import TaskSpec
from preflight.scripting.posix import IS_MISSING, STAT
from preflight.warnings import NamedWarning, Warn

_INSPECT = r"""
[ ! -L "$path" ] || echo link=true
if [ ! -e "$path" ]; then
  is_missing "$path" || { echo "$cause" >&2; exit 1; }
  exit 0
fi
permissions=$(stat_of "$path") || exit 1
echo "permissions=$permissions"
mtime=$({ stat -L -c %Y "$path" || stat -L -f%m "$path" || date -r "$path" +%s; } 2>/dev/null)
[ -z "$mtime" ] || echo "mtime=$mtime"
[ ! -d "$path" ] || { echo kind=directory; exit 0; }
[ -f "$path" ] || { echo kind=other; exit 0; }
echo kind=file
ls -Lldn "$path" | { read -r _ _ _ _ size _ && echo "size=$size"; } || exit 1
[ -n "$checksum" ] || exit 0
if command -v shasum >/dev/null 2>&1 && ! command -v sha256sum >/dev/null 2>&1; then
  sum=$(shasum -a 256 <"$path")
else
  need sha256sum
  sum=$(sha256sum <"$path")
fi || exit 1
echo "checksum=${sum%% *}"
"""


class StatParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    path: Path_
    """The file or folder on the target."""
    checksum: bool = False
    """`true` also computes the SHA-256 of a file."""


class PathInfo(msgspec.Struct, frozen=True, kw_only=True):
    """What the target reports. A field is ``None`` if it does not apply."""

    kind: Literal["missing", "file", "directory", "other"] = "missing"
    link: bool = False
    size: int | None = None
    checksum: str | None = None
    mtime: int | None = None
    mode: str | None = None
    owner: str | None = None
    group: str | None = None


async def _inspect_posix(params: StatParams, ctx: TaskContext) -> PathInfo:
    refuse_windows_path("path", params.path)
    variables = f"path={quote_path(params.path)} {assign(checksum=params.checksum)}"
    script = NEED + STAT + IS_MISSING + variables + _INSPECT
    result = await ctx.exec(script, short=not params.checksum)
    expect(result, f"cannot inspect {params.path}")
    values = fields(result.text)
    if permissions := values.get("permissions"):
        mode, uid, gid, owner, group = permissions.split(":")
        values["mode"] = f"{int(mode, 8):04o}"
        values["owner"] = uid if owner in ("", "UNKNOWN") else owner
        values["group"] = gid if group in ("", "UNKNOWN") else group
    return msgspec.convert(values, PathInfo, strict=False)


_INSPECTORS = ByRuntime(_inspect_posix, "stat", "inspect")


class StatModule:
    async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
        params = bind(args, StatParams)
        info = await _INSPECTORS.of(ctx)(params, ctx)
        details = msgspec.structs.asdict(info)
        kind = details.pop("kind")
        result = {
            "exists": kind != "missing",
            "isreg": kind == "file",
            "isdir": kind == "directory",
            "islnk": details.pop("link"),
            **{name: value for name, value in details.items() if value is not None},
        }
        message = f"{params.path} {'exists' if result['exists'] else 'does not exist'}"
        return CheckResult(needs_change=False, message=message, state={**result, "stat": result})

    async def apply(self, args: Args, ctx: TaskContext) -> ApplyResult:
        return ApplyResult(message=(await self.check(args, ctx)).message, changed=False)


def _lint(task: TaskSpec) -> Iterator[NamedWarning]:
    if "*" in re.sub(r"\{\{.*?\}\}", "", str(task.params.get("path")), flags=re.DOTALL):
        yield Warn.LITERAL_WILDCARD.saying(
            "* in path is not a wildcard: to match names, use a command with read_only"
        )


def _effects(args: Args) -> Effects:
    return Effects(on_path("reads", args.get("path")))


BUILTIN = Builtin(
    StatParams,
    StatModule(),
    Requirements(runtimes=EVERYWHERE),
    category="checks",
    effects=_effects,
    lint=_lint,
    ansible={"stat": "{path: /etc/motd, checksum: true}"},
    param_hints={
        "get_checksum checksum_algorithm": "write `checksum: true` for the SHA-256",
        "follow": "remove it: links are always followed, and the result has 'islnk'",
    },
    reader=Reader(
        PathResult(
            alias="stat",
            flags=("exists", "isreg", "isdir", "islnk"),
            details=("size", "checksum", "mtime", "mode", "owner", "group"),
        )
    ),
)
