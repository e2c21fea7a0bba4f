"""Compare and set the mode, owner and group of a POSIX path."""

from __future__ import annotations

import posixpath
import shlex
import stat

import msgspec

from preflight.errors import TargetError
from preflight.events import Change
from preflight.interfaces.module import TaskContext
from preflight.module_support.params import Account, as_text, quote_path
from preflight.module_support.paths.homes import HAND_OVER, shown_owner
from preflight.module_support.paths.inspection import (
    NO_NAME,
    PathState,
    unless_prepared,
)
from preflight.module_support.script_output import assign, expect
from preflight.parsing.modes import RelativeMode, leaves_reading_open, parse_mode
from preflight.scripting.posix import (
    FLUSH,
    KEEP_ACCESS,
    STAT,
    expect_no_lockout,
    foreign_file_warning,
    locks_out_group,
    locks_out_owner,
    lost_group_warning,
    mode_for_other_group,
    owner_warning,
)
from preflight.warnings import NamedWarning, Warn

_HINT = "set become, or log in as root"
_CHECK_CHOWN = """\
if ! [ -O / ]; then  # owning / implies root, and testing that starts no process
  owner_uid=$(id -u -- "$owner" 2>/dev/null) || owner_uid=$owner
  uid=$(id -u)
  [ "$uid" = 0 ] || [ "$uid" = "$owner_uid" ] || echo cannot_chown=yes
fi"""
# Walks down to $leaf. Once inside a directory of the owner, each new parent becomes the owner's.
_CREATE_PARENTS = r"""
uid=$(id -u -- "$owner" 2>/dev/null) || uid=$owner
home=$(getent passwd "$owner" 2>/dev/null | cut -d: -f6)
dir=${leaf%%/*} rest=${leaf#*/} inside=
while [ "$uid" != 0 ]; do
  if [ -d "$dir/" ]; then
    ls -Lldn "$dir/" | { read -r _ _ id _; [ "$id" = "$uid" ]; } && inside=yes
  elif mkdir -- "$dir"; then
    [ "$dir" != "$home" ] || inside=yes
    [ -z "$inside" ] || chown -h -- "$owner${group:+:$group}" "$dir" || exit 1
  else
    [ -d "$dir" ] || exit 1  # another task may have just created it
  fi
  case $rest in */*) dir=$dir/${rest%%/*} rest=${rest#*/} ;; *) break ;; esac
done
"""
# A new file that is not ours either shows a file system without owners, such as FAT.
_TAKE_OVER = r"""
copy=${path%/*}/.preflight-owner-${path##*/}
trap 'rm -f -- "$copy"' EXIT
rm -f -- "$copy" && (umask 077; set -C; : >"$copy") || exit
[ -O "$copy" ] || exit 0
old=$(stat_of "$path") M=
cat <"$path" >"$copy" && keep_access "$path" "$copy" && try_chmod "$mode" "$copy" || exit
guard_access "$path" "${final_mode:-$mode}" "$final_mode" "$final_group"
{ flush "$copy" || :; } && mv -f -- "$copy" "$path" && echo taken
"""


def reserved_warning(path: str) -> NamedWarning:
    """Return the warning about something private of root's in an account's home."""
    problem = f"{path} is in an account's home, but its mode reserves it for root"
    return Warn.PRIVATE_FILE_IN_HOME.saying(
        f"{problem}: set owner to that account, or to root if that is intended"
    )


def executable_mode(mode: int) -> int:
    """Return the mode that lets those who can read a file run it."""
    return mode | stat.S_IXUSR | (mode & 0o044) >> 2


def _may_hand_over(state: PathState) -> bool:
    """A ``..`` below the last existing folder may lead out of the home."""
    return bool(state.heir) and ".." not in state.real_path.partition("//")[2].split("/")


class Permissions(msgspec.Struct, frozen=True, kw_only=True):
    """Desired permissions; ``None`` leaves one unchanged. Owner and group are names or IDs.

    With a ``relative_mode``, ``mode`` is ``None`` until :meth:`resolved` has computed it.
    """

    mode: int | None = None
    relative_mode: RelativeMode | None = None
    owner: str | None = None
    group: str | None = None

    @classmethod
    def of(
        cls,
        mode: str | int | None,
        owner: Account | None,
        group: Account | None,
        *,
        is_folder: bool = False,
    ) -> Permissions:
        """Convert a task's params."""
        parsed = parse_mode(mode, is_folder=is_folder)
        return cls(
            mode=parsed if isinstance(parsed, int) else None,
            relative_mode=parsed if isinstance(parsed, RelativeMode) else None,
            owner=None if owner is None else as_text(owner),
            group=None if group is None else as_text(group),
        )

    def __bool__(self) -> bool:
        return (self.mode, self.relative_mode, self.owner, self.group) != (None, None, None, None)

    def resolved(self, state: PathState, new_mode: int, *, replaced: bool = False) -> Permissions:
        """Apply a relative mode to the mode that the path would have without it.

        That is ``new_mode`` for a missing path. A file that changes hands loses setuid and setgid.
        """
        if self.relative_mode is None:
            return self
        start = new_mode if state.kind == "missing" else state.mode
        keeps_owner = self._has_owner(state) and not (replaced and state.is_foreign)
        if state.kind == "file" and not (keeps_owner and self._has_group(state)):
            start &= ~(stat.S_ISUID | stat.S_ISGID)
        return msgspec.structs.replace(self, mode=self.relative_mode.applied_to(start))

    @property
    def has_mode(self) -> bool:
        """Whether there is a mode, be it fixed or relative."""
        return self.mode is not None or self.relative_mode is not None

    @property
    def decides_reading(self) -> bool:
        """Whether the mode says if other accounts may read, unlike none at all or ``+x``."""
        if self.relative_mode is None:
            return self.mode is not None
        return not leaves_reading_open(self.relative_mode.text)

    def mode_for(self, mode: int) -> int:
        """Return the desired mode of a path that would otherwise have ``mode``."""
        if self.mode is not None:
            return self.mode
        return self.relative_mode.applied_to(mode) if self.relative_mode else mode

    def _has_owner(self, state: PathState) -> bool:
        return self.owner in (None, state.owner, state.uid)

    def _has_group(self, state: PathState) -> bool:
        return self.group in (None, state.group, state.gid)

    def diff(self, path: str, state: PathState, *, replaced: bool = False) -> list[Change]:
        """Return the differences; raise :class:`TargetError` if this account cannot fix them.

        A ``replaced`` file will belong to this account, unless that is root.
        """
        changes: list[Change] = []

        def add(field: str, before: str, after: str) -> None:
            old = None if state.kind == "missing" else before
            changes.append(Change.of(path, field, before=old, after=after))

        if self.mode is not None and self.mode != state.mode:
            if state.cannot_chmod and not replaced:
                problem = f"cannot change the mode of {path}, which belongs to {state.owner}"
                raise TargetError(f"{problem}: {_HINT}")
            add("mode", f"{state.mode:04o}", f"{self.mode:04o}")
        has_owner = self._has_owner(state)
        if state.cannot_chown and (replaced or not has_owner):
            raise TargetError(f"only root can change the owner of {path} to {self.owner}: {_HINT}")
        if self.owner is not None and not has_owner:
            add("owner", state.owner, self.owner)
        if self.group is not None and not self._has_group(state):
            add("group", state.group, self.group)
        return changes

    def guard_script(self, ctx: TaskContext) -> str:
        """Return a script that checks that the owner and group exist, and that chown is allowed."""
        if ctx.unapplied:  # an earlier task of this dry run may create them
            return ""
        lookups = (("user", self.owner, "id", "-u --"), ("group", self.group, "getent", "group"))
        lines: list[str] = []
        for kind, name, tool, args in lookups:
            if name is None or name.isdigit() or (kind, name) == ("user", "root"):
                continue
            lines += [
                f"name={shlex.quote(name)}",
                f'if command -v {tool} >/dev/null && ! {tool} {args} "$name" >/dev/null 2>&1; then',
                f'  printf "{kind} %s not found" "$name" >&2; exit {NO_NAME}',
                "fi",
            ]
        if self.owner is not None:
            lines.append(f"owner={shlex.quote(self.owner)}\n{_CHECK_CHOWN}")
        return "\n".join(lines)

    def parents_script(self, path: str) -> str:
        """Return a script that creates missing parents for the owner, or "" without an owner."""
        if self.owner is None:
            return ""
        variables = assign(owner=self.owner, group=self.group)
        return f"leaf={quote_path(path)} {variables}{_CREATE_PARENTS}"

    async def create_parents(self, path: str, ctx: TaskContext) -> None:
        """Run :meth:`parents_script`."""
        if script := self.parents_script(path):
            expect(await ctx.exec(script, short=True), f"cannot create the parents of {path}")

    @property
    def allows_heir(self) -> bool:
        """Whether a new file may go to its heir. A private one may be root's secret."""
        mode = self.mode_for(0o644)
        is_plain = mode & (stat.S_IROTH | stat.S_ISUID) == stat.S_IROTH
        return is_plain and self.owner is None and self.group is None

    def implied_owner(
        self, path: str, state: PathState, *, is_folder: bool = False
    ) -> list[Change]:
        """Return the owner that :meth:`hand_over_script` gives a new path, for the diff."""
        if not (_may_hand_over(state) and self._goes_to_heir(is_folder=is_folder)):
            return []
        return shown_owner(path, "owner", state.heir, state.heir_name)

    def implied_mode(self, path: str, state: PathState) -> list[Change]:
        """Return the mode that a new owner or group leaves a file with, for the diff."""
        keeps_both = self._has_owner(state) and self._has_group(state)
        if keeps_both or self.mode is not None or state.kind != "file":
            return []
        # Linux keeps the setgid bit of a file that its group cannot run.
        cleared = stat.S_ISUID | (stat.S_ISGID if state.mode & stat.S_IXGRP else 0)
        before, after = f"{state.mode:04o}", f"{state.mode & ~cleared:04o}"
        return [Change.of(path, "mode", before=before, after=after)] if before != after else []

    def _goes_to_heir(self, *, is_folder: bool) -> bool:
        return self.allows_heir or (is_folder and not (self.owner or self.group))

    def hand_over_script(self, state: PathState, name: str = "", *, is_folder: bool = False) -> str:
        """Return the script that gives a new path and its new parents to their heir, if any.

        ``name`` replaces the last part of the inspected path. A folder goes whatever its mode.
        """
        if not _may_hand_over(state):
            return ""
        folder = state.real_path.partition("//")[0]
        path, leaf = posixpath.split(posixpath.normpath(state.real_path))
        if self._goes_to_heir(is_folder=is_folder):
            path += f"/{name or leaf}"
        # With an owner, parents_script may have given the parents another group.
        heir = state.heir.partition(":")[0] if self.owner else state.heir
        return f"{HAND_OVER}\nhand_over {shlex.join([heir, folder, path])}\n"

    def heir_warnings(self, path: str, heir: str) -> list[NamedWarning]:
        """Warn if only its mode keeps something new from the owner of the home."""
        if not heir or self.allows_heir or self.owner or self.group:
            return []
        return [reserved_warning(path)]

    def owner_warnings(self, path: str, state: PathState, ctx: TaskContext) -> list[NamedWarning]:
        """Refuse in the check what the write would refuse. A dry run also warns of a new owner."""
        owner = state.uid if state.owner == "UNKNOWN" else state.owner
        group = state.gid if state.group == "UNKNOWN" else state.group
        if self._locks_out_owner(state):
            warning = foreign_file_warning(path, owner, loses_access=True)
        elif self._locks_out_group(state):
            warning = lost_group_warning(path, group)
        elif state.is_foreign and self.owner is None and ctx.dry_run:
            warning = foreign_file_warning(path, owner, loses_access=False)
        else:
            return []  # an apply warns if the owner has really changed
        return unless_prepared(warning, path, ctx)

    def locks_out(self, state: PathState) -> bool:
        """Return whether replacing the file would take from an account the access that it has."""
        return self._locks_out_owner(state) or self._locks_out_group(state)

    def _locks_out_owner(self, state: PathState) -> bool:
        is_outside = self._has_group(state) and (state.loses_group or state.owner_outside_group)
        return (state.is_foreign and self.owner is None) and locks_out_owner(
            state.uid,
            state.mode,
            self.mode_for(state.mode),
            in_group=not is_outside,
            in_shared_folder=state.in_shared_folder,
        )

    def _locks_out_group(self, state: PathState) -> bool:
        """A task that states another group has decided who has access.

        One that states the file's own group would replace the file, and only then fail to set it.
        """
        if not (state.loses_group and self._has_group(state)):
            return False
        mode, is_shared = self.mode_for(state.mode), state.in_shared_folder
        if self.group is None and self.mode is not None and self.relative_mode is None:
            # Only those rights are at risk that the group has, and that the mode leaves it.
            rights_of_group = (mode & state.mode & 0o070) | (mode & 0o007) << 3
            mode = (mode & ~0o070) | rights_of_group
        return locks_out_group(state.gid, mode, has_acl=state.has_acl, in_shared_folder=is_shared)

    def restoring_mode(self, state: PathState) -> Permissions:
        """Give the task's group the rights of the old group, which a write takes from the file."""
        if self.mode is None and state.loses_group and not self._has_group(state):
            return msgspec.structs.replace(self, mode=state.mode & 0o777)
        return self

    async def take_over(self, state: PathState, ctx: TaskContext) -> None:
        """Become the owner of another account's file, which a write would otherwise refuse."""
        if not state.cannot_chmod:
            return
        path = state.real_path
        final_mode = "" if self.mode is None else f"{self.mode:o}"
        with ctx.guarding_owner() as is_guarded:
            guard = "1" if is_guarded and self.owner is None else ""
            final = assign(final_mode=final_mode, final_group=self.group)
            variables = f"path={quote_path(path)} GUARD={guard} {final}"
            result = await ctx.exec(f"{FLUSH}{STAT}{KEEP_ACCESS}{variables}{_TAKE_OVER}")
            expect_no_lockout(path, result.stderr)
        expect(result, f"cannot replace {path}, which belongs to {state.owner}")
        if result.text.strip() and self.owner is None:
            ctx.warn(owner_warning(path, state.owner))

    async def prepare_write(self, state: PathState, ctx: TaskContext) -> int | None:
        """Return the mode to write a file with, so that it is safe until :meth:`apply_script`."""
        await self.take_over(state, ctx)
        is_mode_kept = self.mode is None or (self.relative_mode and self.mode == state.mode)
        if is_mode_kept and state.loses_group and not self._has_group(state):
            return mode_for_other_group(state.mode)  # without a mode, the write would refuse
        if self.mode is None:
            return None
        if not self._has_group(state):
            return mode_for_other_group(self.mode)
        if not self._has_owner(state):
            return self.mode & 0o777  # setuid is meant for the new owner
        # A relative mode that changes nothing also works on a disk that refuses chmod.
        return None if is_mode_kept else self.mode

    def apply_script(self, path: str) -> str:
        """Return a script that sets the permissions.

        chown and chgrp clear a file's setuid and setgid bits and its capabilities even if they
        change nothing, so they run only if they are needed, and before chmod.
        """
        target, script = quote_path(path), ""
        # stat_of prints mode:uid:gid:owner:group, and a task may give the ID or the name.
        for tool, name, places in (
            ("chown", self.owner, "*:{0}:*:*:* | *:*:*:{0}:*"),
            ("chgrp", self.group, "*:*:{0}:*:* | *:*:*:*:{0}"),
        ):
            if name is not None:
                quoted = shlex.quote(name)
                change = f"{tool} -- {quoted} {target} || exit 1"
                script += f"case $now in {places.format(quoted)}) ;; *) {change} ;; esac\n"
        if script:
            script = f"{STAT}\nnow=$(stat_of {target} 2>/dev/null)\n{script}"
        if self.mode is not None:
            # With fewer than five digits, GNU chmod keeps the setgid bit of a directory.
            script += f"chmod {self.mode:05o} {target} || exit 1\n"
        return script


def is_plain_new_path(
    path: str, state: PathState, permissions: Permissions, ctx: TaskContext
) -> bool:
    """Return whether creating the path depends on no account, umask or private folder.

    A precondition can then test all that the check has relied on: see ``preconditions.py``.
    """
    if not (ctx.apply_follows and ctx.is_remote) or ctx.used_secrets:
        return False
    if state.exists or state.heir or permissions.owner or permissions.group:
        return False
    is_normal = path == posixpath.normpath("/" + path.lstrip("/"))
    return is_normal and permissions.relative_mode is None
