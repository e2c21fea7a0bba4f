"""Creates or removes a directory.

```yaml
- name: Folder for the videos
  directory: {path: /srv/media/films, owner: kiosk, mode: "0755"}
```

`mode`, `owner` and `group` apply to the directory itself, not to its contents.

## Who owns new folders and their parents

The task creates missing parent folders, such as `/srv/media` in the example. These parents normally
belong to the account that runs the task. There is one exception: if the nearest existing folder
belongs to the task's `owner`, the new parents get the task's `owner` and `group`.

If a task with root privileges creates a file or folder in an account's home folder, that account
becomes the owner, so that the account's programs can use the new file or folder. For a file that
the account must not edit, set `owner: root`.

The account does not become the owner in these cases:

- The task sets `owner` or `group`.
- The task gives a file a private `mode`, such as `0600`.
- The parent of the new file or folder belongs to root.
"""

from __future__ import annotations

import posixpath
from collections.abc import Iterator, Sequence
from typing import Literal

import msgspec

from preflight.errors import ModuleError
from preflight.events import Change
from preflight.interfaces.effects import Effects
from preflight.interfaces.module import Args, CheckResult, Requirements, TaskContext
from preflight.interfaces.resources import Resource
from preflight.interfaces.target import ExecResult
from preflight.module_support.base import Applied, Diff, PosixModule
from preflight.module_support.builtin import Builtin, NewPath
from preflight.module_support.by_runtime import EVERYWHERE, ByRuntime
from preflight.module_support.effects import claims_on, ensured, is_absent, with_permissions
from preflight.module_support.elevation import in_protected_folder
from preflight.module_support.params import (
    Access,
    Account,
    Mode,
    Path_,
    bind,
    invalid,
    is_windows_path,
    quote_path,
    refuse_access,
    refuse_windows_path,
    validate_access,
)
from preflight.module_support.paths.inspection import (
    GUARDED_PARENTS,
    PROTECTED,
    PathState,
    dangling_link_error,
    expect_creatable,
    expect_writable,
    lint_wildcard,
    parse_path,
    path_script,
)
from preflight.module_support.paths.permissions import Permissions, is_plain_new_path
from preflight.module_support.script_output import assign
from preflight.module_support.trial import Machine, Trial, ensure_trial
from preflight.parsing.modes import known_mode, parse_mode
from preflight.project.playbook.model import OtherModule, TaskSpec
from preflight.scripting.posix import MOUNTS_IN, mount_refusal
from preflight.warnings import NamedWarning, Warn

# The target repeats the test, because only it can resolve links in the parents.
_GUARD = r"""
refuse() { echo "it {message}" >&2; exit 3; }
unset CDPATH
if parent=$(cd -P -- "$parent" 2>/dev/null && pwd -P); then
  case $parent in /) full=/$name ;; *) full=$parent/$name ;; esac
  home=$(cd -P -- "${HOME:-/}" 2>/dev/null && pwd -P)
  if [ ! -L "$full" ]; then
    case $parent in {guarded}) refuse ;; esac
    case $home/ in "$full"/*) refuse ;; esac
    case $(pwd -P)/ in "$full"/*) refuse ;; esac
    mounted=$([ ! -d "$full" ] || mounts_in "$full" '.%s\n' | { read -r a; printf %s "$a"; })
    [ -z "$mounted" ] || {
      printf '{refusal}' "$full${mounted#.}" >&2; exit {exit_mounted}
    }
  fi
fi
"""
_MOUNTED = 6  # the exit code of the guard if the removal would reach a mount point
_REMOVE = r"""
[ -n "$full" ] || exit 0
if [ -L "$full" ]; then rm -f -- "$full"; else rm -rf -- "$full"; fi
"""


class DirectoryParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    path: Path_
    """The directory on the target."""
    ensure: Literal["present", "absent"] = "present"
    """`absent` removes the directory with all its contents. System directories are never
    removed. If a disk is mounted at or below `path`, the task fails before it deletes anything."""
    mode: Mode | int | None = None
    """POSIX only: the permissions,
    [in octal or symbolic](file.md#write-symbolic-modes-as-for-chmod)."""
    owner: Account | None = None
    """POSIX only: the owner's name or ID."""
    group: Account | None = None
    """POSIX only: the group's name or ID."""
    access: Access = {}
    """Windows only: the [accounts that get
    access](../windows-modules.md#grant-access-to-a-file-or-folder-on-windows)."""
    only_access: bool = False
    """Windows only: removes all permissions that `access` does not list."""

    def __post_init__(self) -> None:
        parse_mode(self.mode, is_folder=True)
        validate_access(self.access, only=self.only_access)

    @property
    def permissions(self) -> Permissions:
        """The desired mode, owner and group."""
        return Permissions.of(self.mode, self.owner, self.group, is_folder=True)

    def permissions_for(self, state: PathState) -> Permissions:
        """Return them with the number that a relative mode stands for on this target."""
        return self.permissions.resolved(state, state.new_folder_mode)


class DirectoryModule(PosixModule[DirectoryParams, PathState]):
    """Creates a directory with its parents, or removes one recursively."""

    def bind(self, args: Args) -> DirectoryParams:
        params = bind_directory(args)
        refuse_windows_path("path", params.path)
        refuse_access(params.access)
        return params

    def title(self, params: DirectoryParams) -> str:
        return params.path

    def resources(self, _params: DirectoryParams, state: PathState) -> Sequence[Resource]:
        """Return the path, as written and with links resolved."""
        return state.resources

    def inspect_script(self, params: DirectoryParams, ctx: TaskContext) -> str:
        permissions = params.permissions
        absent = params.ensure == "absent"
        guard = _removal_guard(params.path) if absent else permissions.guard_script(ctx)
        return path_script(
            _without_slash(params.path) if absent else params.path,
            ctx,
            stat=bool(permissions),
            guard=guard,
            new_folder_mode=permissions.relative_mode is not None,
            isolated=absent,
        )

    def parse(self, params: DirectoryParams, result: ExecResult) -> PathState:
        if result.exit_code == _MOUNTED:
            raise ModuleError(result.error_text, obstacle=params.path)
        return parse_path(params.path, result)

    def diff(self, params: DirectoryParams, state: PathState) -> Diff:
        path, permissions = params.path, params.permissions_for(state)
        if params.ensure == "absent":
            return _diff_absent(path, state)
        if state.kind == "directory":
            return Diff(changes=permissions.diff(path, state), reusable=True)
        if state.kind != "missing":
            message = f"{path} exists but is not a directory: remove it first"
            raise ModuleError(message, obstacle=path)
        if state.unreadable:
            message = f"{path} is a link whose destination cannot be inspected: set become"
            raise ModuleError(message, obstacle=path)
        if state.link:
            raise dangling_link_error(path)
        expect_creatable(path, state)
        expect_writable(path, state)
        changes = [Change(path=path, after="a directory"), *permissions.diff(path, state)]
        return Diff(
            changes=changes,
            implied=permissions.implied_owner(path, state, is_folder=True),
            message=f"{path} would be created",
            reusable=True,
            footprint=state.footprint_of_creation,
        )

    def warnings(
        self, params: DirectoryParams, state: PathState, diff: Diff, ctx: TaskContext
    ) -> Sequence[NamedWarning]:
        """Refuse a change that locks out the owner. Root can enter a directory of any mode."""
        mode = params.permissions.mode
        if params.ensure == "absent" or not diff.changes or mode is None or mode & 0o100:
            return ()
        is_root = _final_owner(params, state, ctx) in ("root", "0", "-1")  # -1 is unknown
        return () if is_root else _unsearchable(mode, may_be_meant=False)

    def check_result(
        self, params: DirectoryParams, state: PathState, diff: Diff, ctx: TaskContext
    ) -> CheckResult:
        result = super().check_result(params, state, diff, ctx)
        survives = _is_plain_new_folder(params, state, ctx)
        return msgspec.structs.replace(result, survives_changes=survives)

    async def change(
        self, params: DirectoryParams, state: PathState, _diff: Diff, ctx: TaskContext
    ) -> Applied[PathState]:
        """Create, update or remove the directory in one round trip."""
        from preflight.module_support.paths.preconditions import precondition  # only an apply

        path, permissions = params.path, params.permissions_for(state)
        if params.ensure == "absent":
            verb, script, sets_variables = "remove", _removal_guard(path) + _REMOVE, True
        else:
            verb = "change" if state.exists else "create"
            script = permissions.parents_script(path) if state.missing_parents else ""
            hand_over = permissions.hand_over_script(state, is_folder=True)
            sets_variables = bool(hand_over or permissions.owner or permissions.group)
            script += f"mkdir -p -- {quote_path(path)} || exit 1\n"
            script += hand_over + permissions.apply_script(path)
        error = f"cannot {verb} {path}"
        is_plain_new = _is_plain_new_folder(params, state, ctx)
        test = precondition(path, state, ctx, is_plain_new=is_plain_new)
        after = await self.run_change(
            script,
            params,
            ctx,
            error=error,
            short=verb != "remove",
            isolated=sets_variables,
            precondition=test,
        )
        return Applied(state=after, message=f"{verb}d {path}")


def bind_directory(args: Args) -> DirectoryParams:
    """Validate the params with the rules that all platforms share."""
    params = bind(args, DirectoryParams)
    if params.ensure == "absent" and not is_windows_path(params.path):
        _refuse_dangerous(params.path)
    return params


def _is_plain_new_folder(params: DirectoryParams, state: PathState, ctx: TaskContext) -> bool:
    is_wanted = params.ensure == "present"
    return is_wanted and is_plain_new_path(params.path, state, params.permissions, ctx)


def _refuse_dangerous(path: str) -> None:
    if not path.startswith("/"):
        raise invalid(f"path {path!r} is not absolute: ensure: absent needs an absolute path")
    normal = posixpath.normpath("/" + path.lstrip("/"))
    if normal == "/" or posixpath.dirname(normal) in GUARDED_PARENTS:
        raise invalid(f"path {path!r} is protected and never removed: specify a path inside it")


def _diff_absent(path: str, state: PathState) -> Diff:
    if not state.exists:
        return Diff(message=f"{path} does not exist")
    if state.kind != "directory" and not state.link:
        message = f"{path} is not a directory: remove it with the 'file' module"
        raise ModuleError(message, obstacle=path)
    if state.link:
        path = _without_slash(path)
    changes, message = [Change(path=path, before="a directory")], f"{path} would be removed"
    return Diff(
        changes=[Change(path=path, before="a link")] if state.link else changes,
        message=message,
        as_reviewed=(changes, message) if state.link else None,
        reusable=True,
        removes=[path],
    )


def _without_slash(path: str) -> str:
    """A trailing slash would lead through a link, but a removal takes only the link itself."""
    return path.rstrip("/")


def _removal_guard(path: str) -> str:
    parent, name = posixpath.split(posixpath.normpath(path))
    guard = _GUARD.replace("{guarded}", "|".join(GUARDED_PARENTS)).replace("{message}", PROTECTED)
    guard = guard.replace("{refusal}", mount_refusal("%s")).replace("{exit_mounted}", str(_MOUNTED))
    return assign(parent=parent, name=name, full="") + MOUNTS_IN + guard


def _lint(task: TaskSpec) -> Iterator[NamedWarning]:
    yield from lint_wildcard(task.params, "path")
    mode = known_mode(task.params.get("mode"), is_folder=True) or 0
    if task.params.get("ensure") != "absent":
        # A private mode suits root, and only the target knows the owner.
        yield from _unsearchable(mode, may_be_meant=not mode & 0o044)


def _unsearchable(mode: int, *, may_be_meant: bool) -> list[NamedWarning]:
    """Warn about a mode for files. A mode that works for the folder's owner is never refused."""
    if not (missing := ((mode & 0o444) >> 2) & ~mode):
        return []
    problem = f"mode {mode:04o} lets accounts list the directory, but not open its files"
    return [
        Warn.FOLDER_NOT_SEARCHABLE.saying(
            f'{problem}: write "{mode | missing:04o}"',
            is_advisory=may_be_meant or bool(mode & 0o100),
        )
    ]


def _final_owner(params: DirectoryParams, state: PathState, ctx: TaskContext) -> str:
    """Return the name or ID of the account that the directory will belong to."""
    creator = ctx.become.user if ctx.become else str(ctx.target.account.uid)
    heir = "" if params.group else state.heir.partition(":")[0]
    return params.permissions.owner or state.uid or heir or creator


def _trial(machine: Machine) -> Trial:
    """A directory in the temporary folder."""
    folder = {"path": machine.path("folder")}
    if machine.windows:
        return ensure_trial("directory", folder, {}, {})
    return ensure_trial("directory", folder, {"mode": "0700"}, {"mode": "0750"})


def _new_path(args: Args) -> NewPath:
    return NewPath(str(args.get("path")), args.get("mode"), is_folder=True)


def _intent(args: Args) -> str:
    if is_absent(args):
        return f"remove {args.get('path')} with everything in it"
    return with_permissions(f"make sure that the directory {args.get('path')} exists", args)


def _effects(args: Args) -> Effects:
    claims = claims_on(args, "path", "path", "mode owner group")
    only_adds = args.keys() <= {"path", "ensure"} and args.get("ensure", "present") == "present"
    return Effects(ensured(args, "path"), claims=claims, only_adds=only_adds)


BUILTIN = Builtin(
    DirectoryParams,
    ByRuntime(DirectoryModule(), "directory"),
    Requirements(runtimes=EVERYWHERE, batchable=True),
    validate=bind_directory,
    category="files",
    effects=_effects,
    intent=_intent,
    elevation=in_protected_folder("path"),
    lint=_lint,
    ansible={
        "file": "{path: /srv/films}",
        "win_acl": r"{path: 'C:\Exhibit', access: {Users: modify}}",
    },
    trial=_trial,
    param_hints={
        "state": "use 'ensure', which is present by default",
        "state=present state=directory": "remove it: the directory is created by default",
        "state=absent": "write `ensure: absent`",
        "state=file state=touch": OtherModule("use the module 'file'"),
        "state=link": OtherModule("use the module 'symlink'"),
        "state=hard": OtherModule("for a hard link, run ln with 'shell', and give that 'creates'"),
        "recurse": "remove it; for the folder's contents, run chown -R or chmod -R with 'shell', "
        "and give that an 'unless', or every apply shows a change",
        "recurse=false": "remove it: the folder's contents are left alone",
    },
    new_path=_new_path,
)
