"""Creates, redirects or removes a symbolic link.

```yaml
- name: Activate the release
  symlink: {path: /opt/player/current, to: releases/2.4}
```

On POSIX, the task redirects an existing link atomically, so the link is never missing. Unlike in
Ansible, a new link is created even if its destination does not exist. The diff then says that the
destination cannot be found. But the task [refuses](../warnings.md#broken_link) to put such a link
in the place of a working link or a file.

## Symbolic links and junctions on Windows

The destination must exist, and the link is absent for a moment while it is redirected. An existing
junction counts as a link.
"""

from __future__ import annotations

import ntpath
import posixpath
import re
from collections.abc import Iterator, Sequence
from shlex import quote
from typing import Literal

import msgspec

from preflight.errors import ModuleError
from preflight.events import Change
from preflight.interfaces.effects import Effects, Touch, on_path, overlaps
from preflight.interfaces.module import Args, CheckResult, Requirements, TaskContext
from preflight.interfaces.resources import Resource, path_resource
from preflight.interfaces.target import ExecResult
from preflight.module_support.base import Applied, Diff, PosixModule, changed
from preflight.module_support.builtin import Builtin
from preflight.module_support.by_runtime import EVERYWHERE, ByRuntime
from preflight.module_support.effects import claims_on, ensured, is_absent, path_in
from preflight.module_support.elevation import ALWAYS
from preflight.module_support.params import (
    Account,
    Path_,
    bind,
    is_windows_path,
    quote_path,
    refuse_windows_path,
)
from preflight.module_support.paths.inspection import (
    PathState,
    expect_creatable,
    expect_writable,
    lint_wildcard,
    parse_path,
    path_script,
)
from preflight.module_support.paths.permissions import Permissions
from preflight.module_support.script_output import assign, padded
from preflight.module_support.trial import Machine, Trial
from preflight.project.playbook.model import OtherModule, TaskSpec
from preflight.transfers.links import PUT_LINKS
from preflight.warnings import NamedWarning, Warn

_NOT_FOUND = ", which cannot be found"

# Reading a link's owner and group takes four processes, so that is done only ``with_owner``.
_INSPECT = r"""
seen=$to
until [ -e "$seen" ] || [ "$seen" = "${seen%/*}" ]; do seen=${seen%/*}; done
if [ -e "$to" ]; then echo found
elif [ ! -e "$link" ] || { [ -d "$seen" ] && [ ! -x "$seen" ]; }; then echo
else echo breaks
fi
if [ -L "$link" ]; then
  echo link
  if [ -n "$with_owner" ]; then
    for flags in -ldn -ld; do
      ls $flags "$link" | { read -r _ _ user group _; printf '%s\n' "$user" "$group"; }
    done
  else printf '\n\n\n\n'
  fi
  readlink "$link" || exit 1
elif [ -d "$link" ]; then echo directory
elif [ ! -e "$link" ]; then echo missing
elif [ ! -f "$link" ]; then echo special file
elif [ "$link" -ef "$to" ]; then echo destination
else echo file
fi
printf '\000'
"""


class SymlinkParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    path: Path_
    """The link. Missing [parents](directory.md#who-owns-new-folders-and-their-parents) are
    created."""
    to: Path_ | None = None
    """The link's destination. A relative path is relative to the link's folder."""
    ensure: Literal["present", "absent"] = "present"
    """`absent` removes the link, and keeps its destination."""
    force: bool = False
    """Replaces a regular file at `path`. A directory is never replaced."""
    owner: Account | None = None
    """POSIX only: the owner of the link itself."""
    group: Account | None = None
    """POSIX only: the group of the link itself."""

    def __post_init__(self) -> None:
        if re.split(r"[\\/]", self.path)[-1] in ("", ".", ".."):
            raise ValueError(f"path {self.path!r} must end with the name of the link")
        if self.ensure == "present" and self.to is None:
            raise ValueError("'to' is missing")
        if self.to and posixpath.normpath(self.destination) == posixpath.normpath(self.path):
            raise ValueError("the link would point to itself: a relative 'to' starts in its folder")

    @property
    def destination(self) -> str:
        """``to``, resolved against the link's folder on POSIX."""
        return posixpath.join(posixpath.dirname(self.path), self.to or "")

    @property
    def permissions(self) -> Permissions:
        """The desired owner and group of the link itself."""
        if self.ensure == "absent":
            return Permissions()
        return Permissions.of(None, self.owner, self.group)


class LinkState(msgspec.Struct, frozen=True):
    """The link itself, not followed, and where it points ``to``."""

    link: PathState
    to: str
    has_destination: bool  # the task's destination, which may differ from ``to``
    would_break: bool  # the path leads somewhere now, and the destination is certainly missing


def diff_link(params: SymlinkParams, kind: str, to: str) -> list[Change]:
    """Compare the params with the ``kind`` of entry at the path, and its destination."""
    path, absent = params.path, params.ensure == "absent"
    if kind == "destination":
        raise ModuleError(f"{path} and {params.to} are the same file: check 'to'", obstacle=path)
    replaceable = kind == "file" and not absent
    if kind not in ("link", "missing") and not (replaceable and params.force):
        hint = "move it aside once, for example by running mv with 'preflight exec'"
        if replaceable:
            hint = "set force: true to replace it"
        elif absent and kind in ("file", "directory"):
            hint = f"to remove it, use the {kind!r} module instead"
        raise ModuleError(f"{path} is a {kind}, not a link: {hint}", obstacle=path)
    before = {"link": f"a link to {to}", "file": "a file"}.get(kind)
    after = None if absent else f"a link to {params.to}"
    return changed(path, before, after)


class PosixSymlink(PosixModule[SymlinkParams, LinkState]):
    def bind(self, args: Args) -> SymlinkParams:
        params = bind(args, SymlinkParams)
        refuse_windows_path("path", params.path)
        refuse_windows_path("to", params.to or "")
        return params

    def title(self, params: SymlinkParams) -> str:
        return params.path

    def resources(self, params: SymlinkParams, state: LinkState) -> Sequence[Resource]:
        """Return the path, as written and in its real folder."""
        folder, name = posixpath.dirname(state.link.real_path), posixpath.basename(params.path)
        return [path_resource(params.path), path_resource(f"{folder}/{name}")]

    def inspect_script(self, params: SymlinkParams, ctx: TaskContext) -> str:
        variables = f"link={quote_path(params.path)} to={quote_path(params.destination)}"
        variables += f" with_owner={'yes' if params.permissions else ''}"
        guard = f"{variables}{_INSPECT}\n{params.permissions.guard_script(ctx)}"
        return path_script(_sibling(params), ctx, stat=False, guard=guard)

    def parse(self, params: SymlinkParams, result: ExecResult) -> LinkState:
        head, _, rest = result.stdout.partition(b"\0")
        path = params.path if result.exit_code else _sibling(params)
        folder = parse_path(path, msgspec.structs.replace(result, stdout=rest))
        values = head.decode(errors="replace").removesuffix("\n").split("\n", 6)
        found, kind, uid, gid, owner, group, to = padded(values, 7)
        link = msgspec.structs.replace(
            folder, kind=kind, uid=uid, gid=gid, owner=owner, group=group
        )
        return LinkState(link, to, has_destination=found == "found", would_break=found == "breaks")

    def diff(self, params: SymlinkParams, state: LinkState) -> Diff:
        changes = diff_link(params, state.link.kind, state.to)
        changes += params.permissions.diff(params.path, state.link)
        if changes:
            expect_creatable(params.path, state.link)
            expect_writable(params.path, state.link)
        return Diff(changes=changes, removes=[params.path] if state.link.kind == "file" else [])

    def warnings(
        self, params: SymlinkParams, state: LinkState, diff: Diff, ctx: TaskContext
    ) -> Sequence[NamedWarning]:
        if params.ensure == "absent" or not (diff.changes and state.would_break):
            return ()
        real = posixpath.join(posixpath.dirname(state.link.real_path), params.to or "")
        needed = on_path("tests", params.destination) + on_path("tests", real)
        if any(overlaps(change, each) for change in ctx.unapplied for each in needed):
            return ()  # an earlier task of this dry run may create it
        problem = f"{params.path} works now, but would lead to the missing {params.destination}"
        text = f"{problem}: correct 'to', or create the destination in an earlier task"
        return [Warn.BROKEN_LINK.saying(text, is_advisory=_may_come_later(needed, ctx))]

    def check_result(
        self, params: SymlinkParams, state: LinkState, diff: Diff, ctx: TaskContext
    ) -> CheckResult:
        """Mention a missing destination, but only in the displayed diff, which no review hashes."""
        check = super().check_result(params, state, diff, ctx)
        if params.ensure == "absent" or state.has_destination or not diff.changes:
            return check
        if ctx.dry_run and state.link.missing_parents and (params.to or "").startswith("../"):
            return check  # no path leads out of a folder that does not exist yet
        note = f"{_NOT_FOUND} yet" if ctx.dry_run else _NOT_FOUND  # an earlier task may create it
        shown = [
            msgspec.structs.replace(change, after=f"{change.after}{note}")
            if change.path == params.path
            else change
            for change in check.redacted or ()
        ]
        return msgspec.structs.replace(check, with_lines=shown)

    async def change(
        self, params: SymlinkParams, state: LinkState, _diff: Diff, ctx: TaskContext
    ) -> Applied[LinkState]:
        """Remove the link, or replace it atomically."""
        path, permissions = quote_path(params.path), params.permissions
        script, message = f"[ ! -L {path} ] || rm -f {path}", f"removed {params.path}"
        if params.ensure == "present":
            message = f"linked {params.path} to {params.to}"
            script = f"""{PUT_LINKS}umask 022
{permissions.parents_script(params.path) if state.link.missing_parents else ""}
link={path} {assign(owner=permissions.owner, group=permissions.group)}
{{ [ -d "${{link%/*}}/" ] || mkdir -p "${{link%/*}}/"; }} &&
put_links "${{link%/*}}" {quote(params.to or "")} "${{link##*/}}\""""
            if not state.link.exists:
                name = posixpath.basename(params.path)
                script += f" || exit\n{permissions.hand_over_script(state.link, name)}"
        error = f"cannot change {params.path}"
        after = await self.run_change(script, params, ctx, error=error, short=True)
        if after is None or params.ensure == "absent":
            return Applied(state=after, message=message)
        message += "" if after.has_destination else _NOT_FOUND
        # The check could not see past a missing parent, nor what an earlier item has created.
        found = msgspec.structs.replace(state, has_destination=after.has_destination)
        return Applied(state=after, found=found, message=message)


def _may_come_later(needed: Sequence[Touch], ctx: TaskContext) -> bool:
    """Return whether another item of this task, or a later task, may create a destination."""
    planned = ctx.run.planned_effects()  # lacks a task that reads a result, and then all count
    keys = [each.task and each.task.spec.key for each in planned]
    is_runtime_file = needed[0].path.startswith(("/run/", "/var/run/"))  # as a service makes them
    return any(
        effects.reach == "installation"
        or (effects.reach == "action" and (effects.claims is None or is_runtime_file))
        or any(overlaps(each, path) for each in effects.changes if each.path for path in needed)
        for effects in planned[keys.index(ctx.task) if ctx.task in keys else 0 :]
    )


def _sibling(params: SymlinkParams) -> str:
    """Return an unused path beside the link, whose inspection describes only the folder."""
    return posixpath.join(posixpath.dirname(params.path), ".preflight-link")


def _lint(task: TaskSpec) -> Iterator[NamedWarning]:
    return lint_wildcard(task.params, "path")


def _trial(machine: Machine) -> Trial:
    """A link in the temporary folder."""
    link = {"path": machine.path("link")}
    folder, file = machine.path("linked"), machine.path("linked.txt")
    return Trial(
        create=[("directory", {"path": folder}), ("symlink", {**link, "to": folder})],
        change=[("file", {"dest": file, "content": "1"}), ("symlink", {**link, "to": file})],
        remove=[("symlink", {**link, "ensure": "absent"})],
        privileged=machine.windows,
    )


def _effects(args: Args) -> Effects:
    """A new link changes every path below it, and gives those below ``to`` a second name."""
    path = args.get("path")
    folder = (ntpath if is_windows_path(str(path)) else posixpath).dirname(str(path))
    to = path_in(folder, args.get("to"))
    redirected = on_path("edits", path) + on_path("edits", to)
    touches = (*ensured(args, "path"), *(touch._replace(path="") for touch in redirected))
    links = ((path_resource(str(path)), to),) if path and to and not is_absent(args) else ()
    claims = claims_on(args, "link", "path", "to owner group")
    return Effects(touches, links=links, claims=claims, is_single_file=True)


def _intent(args: Args) -> str:
    path = args.get("path")
    return f"remove the link {path}" if is_absent(args) else f"link {path} to {args.get('to')}"


BUILTIN = Builtin(
    SymlinkParams,
    ByRuntime(PosixSymlink(), "symlink"),
    Requirements(runtimes=EVERYWHERE, batchable=True),
    category="files",
    effects=_effects,
    intent=_intent,
    elevation=ALWAYS,
    lint=_lint,
    ansible={"file": "{path: /opt/player/current, to: releases/2.4}"},
    trial=_trial,
    creates_files=True,
    param_hints={
        "src": "write `to: releases/2.4`",
        "state": "use 'ensure', which is present by default",
        "state=present state=link": "remove it: the link is created by default",
        "state=absent": "write `ensure: absent`",
        "state=file state=touch": OtherModule("use the module 'file'"),
        "state=directory": OtherModule("use the module 'directory'"),
        "state=hard": OtherModule("for a hard link, run ln with 'shell', and give that 'creates'"),
    },
)
