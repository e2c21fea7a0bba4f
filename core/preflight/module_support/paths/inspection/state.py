"""The state of a path, and how the output of its inspection is parsed."""

from __future__ import annotations

from stat import S_ISGID

import msgspec

from preflight.errors import ModuleError, TargetError
from preflight.events.masking.excerpts import excerpt_of_end
from preflight.interfaces.effects import CHANGES_ANYTHING, ENVIRONMENT_FILE, Touch
from preflight.interfaces.module import TaskContext
from preflight.interfaces.resources import Resource, name_resource, path_resource
from preflight.interfaces.target import ExecResult
from preflight.module_support.paths.inspection.script import (
    ANY,
    GUARDED,
    HIDDEN,
    NO_NAME,
    path_script,
)
from preflight.module_support.script_output import error_summary, fields, padded
from preflight.redaction import is_private_mode

# The direct children of these are never removed: an empty variable easily produces such a path.
GUARDED_PARENTS = ("/", "/usr", "/home", "/Users", "/System", "/Library", "/private", "/var")

PROTECTED = "resolves to a protected directory, which is never removed"


class PathState(msgspec.Struct, frozen=True, kw_only=True):
    """The state of a path, with symbolic links followed."""

    # What is at the path.
    kind: str = "missing"  # or file, directory, other
    link: bool = False
    real_path: str = ""
    resources: tuple[Resource, ...] = ()
    unreadable: bool = False  # also for a link whose destination may or may not exist

    # Its permissions.
    mode: int = -1
    owner: str = ""
    group: str = ""
    uid: str = ""
    gid: str = ""
    rights: dict[str, tuple[int, int]] = {}  # on Windows: allowed and denied, by account
    private: bool = False  # ordinary users cannot read it
    in_private_folder: bool = False  # they cannot enter a folder above it; only if asked for

    # Who could use it if this account replaced it. Only if its owner or group is at risk.
    in_shared_folder: bool = False  # not only its folder's owner may write
    loses_group: bool = False
    has_acl: bool = False  # only if it ``loses_group``
    owner_outside_group: bool = False

    # A file's content, and where it came from.
    sha256: str = ""  # empty if the target has no hashing tool
    signature: str = ""  # changes with the content; only for large files
    size: int | None = None
    content: bytes | None = None  # only for a small file without the expected hash
    url_digest: str = ""  # of the URL that it was downloaded from; only if asked for, and known
    is_empty: bool = False  # only if the URL is asked for
    cannot_note: bool = False  # the account has no place to note the URL; likewise

    # What a write would meet.
    staging_folders: tuple[str, ...] = ()  # the names of unfinished transfers in its real folder
    free_bytes: int | None = None  # on its disk; only if asked for, and the content differs
    missing_parents: bool = False
    new_folder_mode: int = 0o755  # what mkdir would give a missing path; only if asked for
    heir: str = ""  # of a missing path; see the module homes
    heir_name: str = ""

    # What would prevent a change.
    dangling_link: str = ""  # the path or an ancestor
    non_directory: str = ""  # an ancestor
    unwritable_parent: str = ""
    read_only: bool = False  # not even root can write to that parent
    cannot_chmod: bool = False
    is_foreign: bool = False  # ``cannot_chmod``, whatever earlier tasks of a dry run would change
    cannot_chown: bool = False

    # What the modules ``file`` and ``download`` conclude after the inspection.
    becomes_executable: bool = False  # as its source is
    is_held_back: bool = False  # its source is an older version
    saved_to: str = ""  # where it was kept when it was replaced

    @property
    def exists(self) -> bool:
        """Whether anything exists at the path, even a dangling link."""
        return self.kind != "missing" or self.link

    @property
    def footprint_of_creation(self) -> Touch:
        """What creating the path changes: just one name, if it is new and its folder exists."""
        if self.exists or self.missing_parents:
            return CHANGES_ANYTHING
        if ENVIRONMENT_FILE in self.resources:  # later checks need a shell with its variables
            return CHANGES_ANYTHING
        return Touch("writes", name_resource(self.real_path.rpartition("/")[2]))


def parse_path(path: str, result: ExecResult) -> PathState:
    """Parse the output of :func:`path_script`. Raises unless it is known if the path exists."""
    _expect_success(path, result)
    output, _, trailer = result.stdout.rpartition(b"\0")
    real_path = trailer.decode(errors="replace")
    head, has_content, content = output.partition(b"content:\n")
    values = fields(head.decode(errors="replace"))
    mode, uid, gid, owner, group = padded(values.get("stat", "").split(":"), 5)
    check_access = "assume_access" not in values
    size, free_kib = values.get("size", ""), values.get("free_kib", "")
    inherited_bits = S_ISGID if "in_setgid_folder" in values else 0

    def ancestor(key: str) -> str:
        if key not in values:
            return ""
        return path.rsplit("/", int(values[key]))[0] or "/"

    return PathState(
        kind=values.get("kind", "missing"),
        link="link" in values,
        real_path=real_path,
        resources=(path_resource(path), path_resource(real_path)),
        mode=int(mode, 8) if mode else -1,
        owner=owner,
        group=group,
        uid=uid,
        gid=gid,
        private="stat" in values and is_private_mode(int(mode or "0", 8)),
        in_private_folder="in_private_folder" in values,
        in_shared_folder="in_shared_folder" in values,
        loses_group="loses_group" in values,
        has_acl="has_acl" in values,
        owner_outside_group="owner_outside_group" in values,
        unreadable="unreadable" in values,
        sha256=values.get("sha256", ""),
        signature=values.get("signature", ""),
        url_digest=values.get("url_digest", ""),
        is_empty="is_empty" in values,
        cannot_note="cannot_note" in values,
        size=int(size) if size.isdigit() else None,
        content=content if has_content else None,
        staging_folders=tuple(values.get("staging_folders", "").split("/")),
        free_bytes=int(free_kib) * 1024 if free_kib.isdigit() else None,
        missing_parents="missing_parents" in values,
        new_folder_mode=0o777 & ~int(values.get("umask", "022"), 8) | inherited_bits,
        heir=values.get("heir", ""),
        heir_name=values.get("heir_name", ""),
        dangling_link=ancestor("dangling_link"),
        non_directory=ancestor("non_directory"),
        unwritable_parent=ancestor("unwritable_parent") if check_access else "",
        read_only="read_only" in values,
        cannot_chmod=check_access and "cannot_chmod" in values,
        is_foreign="cannot_chmod" in values,
        cannot_chown="cannot_chown" in values,
    )


async def read_path(path: str, ctx: TaskContext) -> PathState:
    """Inspect a path, including the content of a small file."""
    script = path_script(path, ctx, sha256=ANY)
    return parse_path(path, await ctx.exec(script, short=True))


def _expect_success(path: str, result: ExecResult) -> None:
    if result.exit_code == HIDDEN:
        raise TargetError(f"cannot inspect {path}: {error_summary(result)}")
    if result.exit_code == GUARDED:
        raise ModuleError(f"{path} {PROTECTED}", obstacle=path)
    if result.exit_code == NO_NAME:
        raise ModuleError(f"{path}: {result.error_text}: create it first")
    if result.exit_code != 0:
        raise ModuleError(
            f"cannot inspect {path}: {excerpt_of_end(result.error_text.strip(), 200)}"
        )
