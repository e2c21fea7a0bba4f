r"""Creates, copies or deletes a file.

```yaml
- name: Player settings
  file: {dest: /etc/player.conf, content: "volume=80\n", mode: "0644"}
- name: Logo
  file: {dest: /srv/kiosk/logo.png, src: logo.png}
```

The content comes from one of `content`, `content_template`, `src` and `remote_src`. If you set none
of these params, an existing file keeps its content, and a missing file is created empty.

<!-- help: copy file, copy a file, upload -->

## Upload a file from the controller

An upload works as described in [Copy folders and large files](../../guides/transfers.md).

## If the file changes between the check and the write

Over SSH to a POSIX machine, the write first tests that the file is still missing, or still has the
content that the check found. If it has changed, the task checks it once more, and its result and
diff describe what it found then. Uploads of 4 MiB or more, incremental uploads and copies from
`remote_src` do not make this test.

## Set a file's permissions and owner

An existing file keeps its mode, owner and group unless you set them. A new file gets the mode 0644,
or 0755 if its source is executable. Every account can read such a file, so a task without a `mode`
fails if [its source is private](../warnings.md#private_source), or if it [writes a
secret](../secrets.md#set-the-permissions-of-a-file-that-contains-a-secret). A new copy of a private
key gets 0600 instead, unless its folder already keeps other accounts out.

If you run `chmod +x` on the source of a `#!` script or a Linux program, the next apply
[makes its copy executable](sync.md#permissions-of-synced-files) too, unless the task has a `mode`.

## Write symbolic modes as for chmod

You can write a mode as for `chmod`. Put the mode in quotes, because inside `{ }` YAML would split
it at its commas.

| `mode` | result for a 0644 file | result for a 0700 file | meaning |
| --- | --- | --- | --- |
| `"u=rw,g=r,o=r"` | 0644 | 0644 | sets all permissions |
| `"+x"` or `"a+x"` | 0755 | 0711 | everybody may run it |
| `"go-r"` | 0600 | 0700 | only the owner may read it |
| `"u=rwX,g=rX,o="` | 0640 | 0750 | `X` is `x` for directories and executable files only |

A relative mode such as `+x` changes only the permissions that it mentions, and keeps the file's
other permissions. For a new file, the task applies the relative mode to 0644, or to 0755 if the
source is executable. For a new directory, it applies the mode to the one that `mkdir` gives under
the target's umask, usually 0755.

A few modes [differ from
`chmod`](../limits.md#owners-and-symbolic-modes-of-file).

## Validate new content before replacing a file

`validate` protects a file that must never be broken, such as `sudoers`. The command runs on the
target, without a shell. If the command does not exit with 0, the task fails and shows the command's
output, and the old file stays. A dry run does not run the command.

`%s` stands for a temporary copy of the new file, in a hidden folder next to `dest`. The copy
already has its final name, mode and owner. Because the copy is in another folder, the command
cannot find other files that the new content refers to by relative paths. If your command is
`sh -c`, pass `%s` as a separate argument, as in `[sh, -c, 'test -s "$1"', sh, "%s"]`. Do not put
`%s` inside the script.
"""

from __future__ import annotations

import re
from abc import abstractmethod
from collections.abc import Iterator, Sequence
from functools import partial
from pathlib import PureWindowsPath
from stat import S_IXUSR
from typing import Literal, cast

import msgspec

from preflight.errors import ModuleError, PreflightError, SourceError
from preflight.events import Change
from preflight.interfaces.declarations import SourceParams
from preflight.interfaces.effects import CHANGES_ANYTHING, Effects, on_path
from preflight.interfaces.module import (
    ApplyResult,
    Args,
    CheckResult,
    FileContent,
    FileForecast,
    Requirements,
    TaskContext,
)
from preflight.interfaces.resources import Resource
from preflight.interfaces.target import ExecResult
from preflight.interfaces.transfers import LARGE_BYTES, Savings
from preflight.module_support.base import Applied, Diff, PosixModule, StateModule, changed
from preflight.module_support.builtin import Builtin, NewPath
from preflight.module_support.by_runtime import EVERYWHERE, ByRuntime, is_windows
from preflight.module_support.effects import (
    claims_on,
    content_claims,
    ensured,
    is_absent,
    with_permissions,
)
from preflight.module_support.elevation import in_protected_folder
from preflight.module_support.params import (
    Access,
    Account,
    ControllerPath,
    Mode,
    Path_,
    Scalar,
    as_text,
    bind,
    invalid,
    quote_path,
    refuse_access,
    refuse_windows_path,
    source_file,
    validate_access,
)
from preflight.module_support.paths.inspection import (
    PathState,
    expect_file,
    expect_writable,
    lint_wildcard,
    parse_path,
    path_script,
    unless_prepared,
)
from preflight.module_support.paths.permissions import (
    Permissions,
    executable_mode,
    is_plain_new_path,
)
from preflight.module_support.trial import Machine, Trial, ensure_trial
from preflight.modules.file_writes.write import FileWrite
from preflight.parsing.modes import known_mode, leaves_reading_open, parse_mode
from preflight.parsing.text_file import decode, encode_as, encoding_message, read_limited
from preflight.project.playbook.model import OtherModule, TaskSpec
from preflight.redaction import is_private_mode, redact_content
from preflight.sources.lfs import pull_advice, read_pointer
from preflight.system import packed
from preflight.system.threads import run_in_thread
from preflight.transfers.content import (
    ABSENT,
    Content,
    Digest,
    Side,
    content_change,
    content_of,
    display_content,
    display_digest,
    shared_content_at,
)
from preflight.transfers.digests import known_digest, remember_digest
from preflight.transfers.listed_files import ListedFile
from preflight.transfers.reconnecting import reconnecting
from preflight.transfers.staging import (
    disk_bytes,
    estimate_file,
    expect_space,
)
from preflight.transfers.target_files import (
    diff_leftover,
    has_leftover,
    remote_content,
    remove_leftover,
)
from preflight.transfers.validator import check_validator
from preflight.warnings import NamedWarning, Warn

# DesiredFile is what the task wants, and PathState is what the target has. FileModule compares the
# two by their SHA-256, for all platforms. PosixFile and windows/file.py inspect and remove the
# file, and file_writes/write.py guards and performs the write.
#
# A *leftover* is the staging folder of an interrupted upload. A file is *held back* if Git ignores
# its source and a colleague has applied a newer version; see folders/single_files.py.

EMPTY = content_of(b"")
_REFUSED_CHMOD = re.compile(r"\bchmod\b.*: .*(permitted|denied|supported|implemented)")
_SOURCES = ("src", "remote_src", "content", "content_template")


class FileParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    dest: Path_
    """The file on the target. Missing
    [parents](directory.md#who-owns-new-folders-and-their-parents) are created."""
    ensure: Literal["present", "absent"] = "present"
    """`absent` removes the file. Params such as `content` and `mode` are then ignored."""
    src: ControllerPath | None = None
    """A file on the controller. preflight looks for it first in the folder of the file that
    contains the task, then in the playbook's folder, and then in the project folder."""
    remote_src: Path_ | None = None
    """A file on the target, or on a share that the target can read. The diff shows its checksum."""
    content: Scalar | None = None
    """The text of the file."""
    content_template: ControllerPath | None = None
    """A [template](../templates.md) file on the controller. You can also give the template's text
    instead of a path, as in Preflight 1.0."""
    mode: Mode | int | None = None
    """POSIX only: the [permissions](#set-a-files-permissions-and-owner), in octal or
    [symbolic](#write-symbolic-modes-as-for-chmod)."""
    owner: Account | None = None
    """POSIX only: the owner's name or ID."""
    group: Account | None = None
    """POSIX only: the group's name or ID."""
    access: Access = {}
    """Windows only: the [accounts that get
    access](../windows-modules.md#grant-access-to-a-file-or-folder-on-windows)."""
    only_access: bool = False
    """Windows only: removes all permissions that `access` does not list."""
    show_diff: bool | None = None
    """Shows or hides the content in the diff, overriding the rules for
    [secrets](../secrets.md#when-a-diff-is-hidden-to-protect-secrets) and
    [Windows](../windows-modules.md#when-a-files-diff-is-hidden-on-windows)."""
    create_only: bool = False
    """Writes the content only if the file is missing. Permissions are still corrected."""
    validate: list[str] | None = None
    """A command that must [accept the new content](#validate-new-content-before-replacing-a-file)
    before the file is replaced, such as `[visudo, -cf, "%s"]`."""

    def __post_init__(self) -> None:
        # The mode comes first, because validation stops at a rule that reads an unrendered param.
        parse_mode(self.mode)
        validate_access(self.access, only=self.only_access)
        sources = [name for name in _SOURCES if getattr(self, name) is not None]
        if len(sources) > 1 and self.content == "":  # a template's way to leave it out
            sources.remove("content")
        if len(sources) > 1:
            raise ValueError(f"{' and '.join(sources)} are mutually exclusive: remove one")
        check_validator(self.validate)


class DesiredFile(msgspec.Struct, frozen=True, kw_only=True):
    """The desired state of a file; ``content`` is ``None`` if the task does not manage it.

    If ``src`` is a Git LFS ``pointer``, the content is what that stands for, and cannot be read.
    """

    path: str
    params: FileParams
    permissions: Permissions
    content: Content | None = None
    pointer: Content | None = None
    is_confidential: bool = False  # it has a private source, and that is not just due to a umask
    hides_new_key: bool = False  # it is a private key without a mode

    def resolved(self, state: PathState) -> DesiredFile:
        """Return the file for this target, with a number in place of a relative mode.

        A target that lacks the content of a pointer can only get the pointer itself.
        """
        if self.pointer and self.content and self.content.sha256 != state.sha256:
            return msgspec.structs.replace(self, content=self.pointer, pointer=None).resolved(state)
        if self.permissions.relative_mode is None:
            return self
        new_mode = 0o755 if (self.content or EMPTY).executable else 0o644
        differs = self.content is not None and self.content.sha256 != state.sha256
        replaced = differs and not self.params.create_only
        permissions = self.permissions.resolved(state, new_mode, replaced=replaced)
        return msgspec.structs.replace(self, permissions=permissions)

    def write(self, state: PathState) -> FileWrite:
        """Return what has to be written on this target."""
        file = self.resolved(state)
        differs = file.content is not None and file.content.sha256 != state.sha256
        is_written = state.kind == "missing" or (differs and not self.params.create_only)
        permissions = file.permissions
        if self.hides_new_key and state.kind == "missing" and not state.in_private_folder:
            permissions = msgspec.structs.replace(permissions, mode=0o600)
        return FileWrite(
            path=self.path,
            found=state,
            content=file.content_to_write(state) if is_written else None,
            permissions=permissions,
            validate=self.params.validate,
        )

    def known_digest(self, ctx: TaskContext) -> tuple[str, str] | None:
        """Return the last known signature and digest on the target, or ``None`` if it is small."""
        is_large = self.content is not None and self.content.size >= LARGE_BYTES
        return known_digest(self.path, ctx) if is_large else None

    def checks_space(self, ctx: TaskContext) -> bool:
        """Return whether the check looks for a full disk. In an apply, the transfer does that."""
        return ctx.dry_run and self.content is not None and self.content.can_resume

    def resumes(self, diff: Diff) -> bool:
        """Return whether the change can use the data of an interrupted transfer."""
        return bool(diff.steps) and self.content is not None and self.content.can_resume

    def content_to_write(self, state: PathState) -> Content:
        """Return the content, which knows whether the target has anything to build it from."""
        content = self.content or EMPTY
        content = content.replacing(self.path) if state.kind == "file" else content
        return msgspec.structs.replace(content, is_begun=content.can_resume and has_leftover(state))

    def is_written_at_once(self, state: PathState) -> bool:
        """Return whether the write needs neither a validation nor a staging folder."""
        is_staged = self.content_to_write(state).is_staged
        return not (self.params.validate or is_staged or has_leftover(state))

    @property
    def is_program(self) -> bool:
        """Whether its source decides that it should be executable, even if it exists."""
        follows_source = self.params.mode is None and not self.params.create_only
        return follows_source and self.content is not None and self.content.is_program

    def cannot_run(self, state: PathState, ctx: TaskContext) -> bool:
        """Return whether it lacks the executable bit, and no other task may set its mode."""
        if not self.is_program or state.kind != "file" or state.mode & S_IXUSR:
            return False
        from preflight.transfers.other_tasks import is_named_by_others

        return not is_named_by_others(self.path, ctx)

    async def ignored_source(self, ctx: TaskContext) -> ListedFile | None:
        """Return a ``src`` that Git ignores, and whose versions are therefore noted."""
        listed = self.content.listed if self.content else None
        if listed is None or self.params.create_only or ctx.is_for_plugin:
            return None
        return listed if await ctx.transfers.memory.ignores_file(listed.path) else None

    def lacking_message(self, state: PathState) -> str:
        """Say so if the target needs content of which the controller has only a pointer."""
        is_kept = self.params.create_only and state.kind != "missing"
        listed = self.pointer and self.pointer.listed
        if not listed or is_kept or (self.content or EMPTY).sha256 == state.sha256:
            return ""
        problem = f"{self.path} needs {self.params.src}, which is only a Git LFS pointer"
        return f"{problem}: {pull_advice([listed.path])}"

    @property
    def is_private_key(self) -> bool:
        data = (self.content or EMPTY).data or b""
        if b"KEY" not in data and b"Key" not in data:  # most runs can do without the import
            return False
        from preflight.sources.private_keys import is_private_key

        return is_private_key(data)

    @property
    def has_private_source(self) -> bool:
        """Whether the source is private or a key, and no ``mode`` says who may read the copy."""
        is_private = self.content is not None and (self.content.private or self.is_private_key)
        return is_private and leaves_reading_open(self.params.mode)


class FileModule(StateModule[DesiredFile, PathState]):
    """The platform-independent base of ``file``, which compares content by hash."""

    def bind(self, args: Args) -> DesiredFile:
        params = bind_file(args)
        permissions = Permissions.of(params.mode, params.owner, params.group)
        return DesiredFile(path=params.dest, params=params, permissions=permissions)

    async def load(self, args: Args, ctx: TaskContext) -> DesiredFile:
        """Validate the params, and read or render the content."""
        file = self.bind(args)
        if file.params.ensure == "absent":
            return file
        content = await _desired_content(file.params, ctx)
        if content and file.params.src and (real := read_pointer(content.data)):
            stand_in = Content(sha256=real.sha256, size=real.size, private=content.private)
            return msgspec.structs.replace(file, content=stand_in, pointer=content)
        file = msgspec.structs.replace(file, content=content)
        if not await _is_confidential(file, ctx):
            return file
        # A secret is refused instead, because the validation has asked for its mode.
        has_no_mode = file.params.mode is None and not (is_windows(ctx) or ctx.used_secrets)
        hides_new_key = has_no_mode and file.is_private_key
        return msgspec.structs.replace(file, is_confidential=True, hides_new_key=hides_new_key)

    async def apply(self, args: Args, ctx: TaskContext) -> ApplyResult:
        """Make the change, and start again if a small source is saved meanwhile."""
        source, apply = args.get("src"), partial(super().apply, args)
        if not isinstance(source, str) or is_absent(args):
            return await apply(ctx)
        from preflight.transfers.saved_source import rereading

        return await rereading(source, apply, partial(self._apply_again, args), ctx)

    async def _apply_again(self, args: Args, ctx: TaskContext) -> ApplyResult:
        """Read the source once for a check and the change, so the report shows what was sent."""
        file = await self.load(args, ctx)
        check = await self.check_loaded(file, ctx)
        checked = msgspec.structs.replace(ctx, checked_state=check.state)
        result = await self.apply_loaded(file, checked)
        return msgspec.structs.replace(result, check=result.check or check)

    async def apply_loaded(self, params: DesiredFile, ctx: TaskContext) -> ApplyResult:
        """Make the change, and note the upload of a source that Git ignores."""
        if not (params.content and params.content.is_staged):
            await ctx.pipeline.before_change()
        if not (source := await params.ignored_source(ctx)):
            return await super().apply_loaded(params, ctx)
        from preflight.modules.folders.single_files import Copy, SingleFiles

        state = cast("PathState | None", ctx.checked_state) or await self.inspect(params, ctx)
        checked = msgspec.structs.replace(ctx, checked_state=state)
        result = await super().apply_loaded(params, checked)
        if not state.is_held_back:
            SingleFiles.of(ctx).add(Copy.of(source, (params.content or EMPTY).sha256, state, ctx))
        return result

    async def inspect(self, file: DesiredFile, ctx: TaskContext) -> PathState:
        if file.content and file.content.can_resume:
            state = await reconnecting(partial(self.inspect_once, file), ctx)
        else:
            state = await self.inspect_once(file, ctx)
        return await _compare_versions(file, state, ctx)

    @abstractmethod
    async def inspect_once(self, file: DesiredFile, ctx: TaskContext) -> PathState:
        """Read the file's state, without reconnecting."""

    def title(self, file: DesiredFile) -> str:
        return file.path

    def resources(self, _file: DesiredFile, state: PathState) -> Sequence[Resource]:
        """Return the path, as written and as the target resolves it."""
        return state.resources

    def diff(self, file: DesiredFile, state: PathState) -> Diff:
        path, missing = file.path, state.kind == "missing"
        if file.params.ensure == "absent":
            return _diff_absent(path, state)
        if state.is_held_back:
            return Diff(message=f"{path} is left alone, because your version is older")
        lacking = file.lacking_message(state)
        file = file.resolved(state)
        if file.params.create_only and not missing:
            file = msgspec.structs.replace(file, content=None)
            state = msgspec.structs.replace(state, unreadable=False)
        expect_file(path, state, if_folder=_folder_advice(file.params))
        write = file.write(state)
        if write.content is None:
            diff = write.diff()
            return msgspec.structs.replace(diff, changes=diff.changes + diff_leftover(path, state))
        # A Git LFS pointer never replaces real content.
        if lacking and not missing and state.content != b"" and not read_pointer(state.content):
            raise SourceError(lacking, str(file.params.src))
        change = content_change(path, _display_existing(state), display_content(write.content))
        # A file that has appeared since the check may have to keep its content.
        reusable = file.content is not None and not file.params.create_only
        only_creates = reusable and file.is_written_at_once(state)
        size = 0 if write.content.remote_path else write.content.size
        diff = write.diff(change)
        if file.hides_new_key:  # an earlier task may make its folder private, so no review binds it
            mode = [each for each in diff.changes if each.attribute == "mode"]
            others = [each for each in diff.changes if each not in mode]
            diff = msgspec.structs.replace(diff, changes=others, implied=mode + diff.implied)
        return msgspec.structs.replace(
            diff,
            reusable=reusable,
            footprint=state.footprint_of_creation if only_creates else CHANGES_ANYTHING,
            to_send_bytes=size,
            to_update_bytes=0 if missing else size,
        )

    async def savings(
        self, file: DesiredFile, state: PathState, ctx: TaskContext
    ) -> Savings | None:
        content = file.content_to_write(state)
        if not content.is_staged or file.params.validate:  # which gets a whole copy
            return None
        return await estimate_file(str(content.path), content.size, content.sha256, state, ctx)

    def warnings(
        self, file: DesiredFile, state: PathState, diff: Diff, ctx: TaskContext
    ) -> Sequence[NamedWarning]:
        if lacking := file.lacking_message(state):
            return [Warn.LFS_POINTER.saying(lacking)]
        if not diff.steps:
            return []
        write = file.write(state)
        warnings = write.warnings(ctx) + self._check_space(file, state, ctx)
        if file.params.only_access:
            return warnings
        exposed = write.secret_warnings((file.content or EMPTY).data or b"", ctx)
        if not exposed and file.is_confidential and write.is_left_readable and not is_windows(ctx):
            exposed = unless_prepared(_private_source_warning(file), file.path, ctx)
        return warnings + exposed

    def _check_space(
        self, file: DesiredFile, state: PathState, ctx: TaskContext
    ) -> list[NamedWarning]:
        """Raise if the disk is too full, or return a warning if an earlier task may make room."""
        if file.content is None or has_leftover(state):  # an unknown part has arrived
            return []
        try:
            expect_space(file.path, disk_bytes([file.content.size]), state.free_bytes)
        except ModuleError as exc:
            if not ctx.unapplied:
                raise
            return [Warn.LOW_DISK_SPACE.saying(f"{exc.message}, unless an earlier task does")]
        return []

    def forecast(
        self, file: DesiredFile, state: PathState, diff: Diff, ctx: TaskContext
    ) -> FileForecast | None:
        if file.params.ensure == "absent" and diff.removes and not state.link:
            return FileForecast(state.resources[-1], FileContent(None))
        data = (file.content or EMPTY).data
        if not diff.steps or data is None:
            return None
        is_hidden = self.redact(file, state, diff.changes, ctx) != diff.changes
        return FileForecast(state.resources[-1], FileContent(data, is_private=is_hidden))

    def redact(
        self, file: DesiredFile, state: PathState, changes: list[Change], ctx: TaskContext
    ) -> list[Change]:
        """Hide the content if the file holds a secret, or it is, was or will be private."""
        private = file.write(state).is_private or file.has_private_source
        return [
            redact_content(change, ctx, private=private, show_diff=file.params.show_diff)
            if change.path == file.path and file.content is not None
            else change
            for change in changes
        ]


class PosixFile(FileModule, PosixModule[DesiredFile, PathState]):
    def bind(self, args: Args) -> DesiredFile:
        file = super().bind(args)
        refuse_windows_path("dest", file.path)
        refuse_access(file.params.access)
        return file

    def inspect_script(self, file: DesiredFile, ctx: TaskContext) -> str:
        guard = "" if file.params.ensure == "absent" else file.permissions.guard_script(ctx)
        sha256 = file.content.sha256 if file.content else None
        known = file.known_digest(ctx)
        stat = bool(file.permissions) or sha256 is None or file.is_program
        return path_script(
            file.path,
            ctx,
            sha256=sha256,
            stat=stat,
            guard=guard,
            known=known,
            staging_folders=True,
            private_folder=file.is_confidential or bool(ctx.used_secrets),
            free_space=file.checks_space(ctx),
        )

    def parse(self, file: DesiredFile, result: ExecResult) -> PathState:
        return parse_path(file.path, result)

    async def inspect_once(self, file: DesiredFile, ctx: TaskContext) -> PathState:
        """Inspect the file, hashing it on the controller if the target has no tool for that."""
        if ctx.batch is not None and file.content and file.content.size < LARGE_BYTES:
            ctx.batch.hashes.append(file.path)
        state = self.parse(file, await ctx.exec(self.inspect_script(file, ctx), short=True))
        remember_digest(file.path, state.signature, state.sha256, ctx)
        if file.cannot_run(state, ctx):
            from preflight.transfers.programs import file_may_become_executable

            is_allowed = await file_may_become_executable(state, ctx)
            state = msgspec.structs.replace(state, becomes_executable=is_allowed)
        if not _lacks_hash(file, state):
            return state
        digest = Digest()
        await ctx.get_file(file.path, into=digest)
        return msgspec.structs.replace(state, sha256=digest.hex())

    def diff(self, file: DesiredFile, state: PathState) -> Diff:
        diff = super().diff(file, state)
        if state.is_held_back or not state.becomes_executable:
            return diff
        before, after = f"{state.mode:04o}", f"{executable_mode(state.mode):04o}"
        changes = diff.changes + changed(file.path, before, after, attribute="mode")
        return msgspec.structs.replace(diff, changes=changes, reusable=False)

    def check_result(
        self, params: DesiredFile, state: PathState, diff: Diff, ctx: TaskContext
    ) -> CheckResult:
        """Add the settings of a file of sshd, so that the runner can ask whether they are used."""
        result = super().check_result(params, state, diff, ctx)
        if _is_plain_new_file(params, state, diff, ctx):
            result = msgspec.structs.replace(result, survives_changes=True)
        data = params.content and params.content.data
        if not data or "sshd_config" not in params.path or params.params.create_only:
            return result
        from preflight.module_support.line_edit import global_sshd_lines

        lines = data.decode(errors="replace").splitlines()
        found = global_sshd_lines(params.path, lines, range(len(lines)))
        sshd_lines = [line._replace(is_advisory=True) for line in found]
        return msgspec.structs.replace(result, sshd_lines=sshd_lines)

    def unmet(self, file: DesiredFile, state: PathState) -> list[Change]:
        """The task has not asked for an executable file, so the disk may refuse that."""
        return super().diff(file, state).changes

    def warnings(
        self, file: DesiredFile, state: PathState, diff: Diff, ctx: TaskContext
    ) -> Sequence[NamedWarning]:
        warnings = list(super().warnings(file, state, diff, ctx))
        if file.cannot_run(state, ctx) and not state.becomes_executable:
            warnings.append(_not_executable_warning(file.path))
        return warnings

    async def change(
        self, file: DesiredFile, state: PathState, diff: Diff, ctx: TaskContext
    ) -> Applied[PathState]:
        """Remove the file, or write it atomically and set its permissions."""
        from preflight.module_support.paths.preconditions import precondition  # only an apply

        if not file.resumes(diff):
            await remove_leftover(state, ctx)
        if file.params.ensure == "absent":
            script = f"rm -f -- {quote_path(file.path)}"
            after = await self.run_change(script, file, ctx, error=f"cannot remove {file.path}")
            return Applied(state=after, message=f"removed {file.path}")
        write, inspection = file.write(state), self.inspect_script(file, ctx)
        is_plain_new = _is_plain_new_file(file, state, diff, ctx)
        test = precondition(file.path, state, ctx, is_plain_new=is_plain_new)
        write = msgspec.structs.replace(write, precondition=test)
        is_new_program = state.kind == "missing" and (write.content or EMPTY).executable
        if is_new_program and write.permissions.mode is None:
            executable = msgspec.structs.replace(write.permissions, mode=0o755)
            try:
                program = msgspec.structs.replace(write, permissions=executable)
                return await program.commit(ctx, inspection)
            except PreflightError as exc:
                if not _REFUSED_CHMOD.search(exc.message):  # the task did not ask for that mode
                    raise
        applied = await write.commit(ctx, inspection)
        if applied.state and _lacks_hash(file, applied.state):
            applied = Applied[PathState](message=applied.message)
        if state.becomes_executable:
            path, mode = quote_path(file.path), executable_mode(state.mode)
            if (await ctx.exec(f"chmod {mode:04o} {path}", short=True)).exit_code:
                ctx.warn(_not_executable_warning(file.path))
        return applied


def bind_file(args: Args) -> FileParams:
    """Validate the params with the rules that all platforms share."""
    data = args.get("content")
    if isinstance(data, bytes):  # a binary secret
        args = {**args, "content": data.decode("utf-8", "surrogateescape")}
    params = bind(args, FileParams)
    if params.dest.endswith("/"):
        raise invalid(f"dest {params.dest!r} names a folder: {folder_path_advice(params)}")
    return params


def folder_path_advice(params: FileParams) -> str:
    """Say what to write if ``dest`` ends in a separator."""
    is_removal = params.ensure == "absent"
    return "remove it with the 'directory' module" if is_removal else "add the file name"


async def _desired_content(params: FileParams, ctx: TaskContext) -> Content | None:
    """Return the desired content, or ``None`` if the task does not specify any."""
    if params.src is not None:
        with source_file("src", params.src, ctx, templates=BUILTIN.sources.templates) as source:
            return await shared_content_at(source, ctx.transfers.sources)
    if params.remote_src is not None:
        return await remote_content(params.remote_src, ctx)
    if params.content_template is not None:
        with source_file("content_template", params.content_template, ctx) as source:
            template = await ctx.transfers.sources.read(source, read_limited)
            mode = packed.stat(source).st_mode
        rendered = _render_template(params.content_template, template, ctx)
        return content_of(rendered).with_source_mode(mode)
    if params.content is not None:
        return content_of(as_text(params.content).encode("utf-8", "surrogateescape"))
    return None


async def _is_confidential(file: DesiredFile, ctx: TaskContext) -> bool:
    """A built-in action copies its own files, and leaves the user's files to ``sync``."""
    if not file.has_private_source or ctx.builtin_inputs is not None:
        return False
    param = "src" if file.params.src else "content_template"
    if not (name := file.params.src or file.params.content_template):
        return True  # the source is on the target, or in the task
    if file.is_private_key:  # even if Git tracks it
        return True
    from preflight.sources.private import private_among

    with source_file(param, name, ctx) as source:
        return bool(await run_in_thread(partial(private_among, [str(source)], ctx.transfers)))


def _private_source_warning(file: DesiredFile) -> NamedWarning:
    private, public = ("0700", "0755") if (file.content or EMPTY).executable else ("0600", "0644")
    if file.is_private_key:
        kind, fix = "a private key", 'set mode: "0600", and its reader as owner'
    else:
        kind = "private"
        fix = f'set mode: "{private}", or mode: "{public}" if the file is not private'
    problem = f"the source of {file.path} is {kind}, but every account could read the copy"
    return Warn.PRIVATE_SOURCE.saying(f"{problem}: {fix}")


async def _compare_versions(file: DesiredFile, state: PathState, ctx: TaskContext) -> PathState:
    """Hold back an older version of a Git-ignored source, or count one in place as applied."""
    if file.content is None or state.kind not in ("file", "missing") or state.unreadable:
        return state
    is_in_place = file.content.sha256 == state.sha256
    is_apply = ctx.run.is_first_check or not ctx.dry_run
    if is_in_place and not is_apply:  # only an apply records a version
        return state
    if not is_in_place and ctx.transfers.has_old_review:
        return state
    source = await file.ignored_source(ctx)
    if not source:
        return state
    from preflight.modules.folders.single_files import Copy, SingleFiles

    copy, files = Copy.of(source, file.content.sha256, state, ctx), SingleFiles.of(ctx)
    if is_in_place:
        files.add(copy)
        return state
    is_held_back = await files.holds_back(copy, ctx)
    return msgspec.structs.replace(state, is_held_back=is_held_back)


def _render_template(name: str, data: bytes, ctx: TaskContext) -> bytes:
    if ctx.render is None:
        raise invalid("content_template cannot be rendered here: use content")
    try:
        return encode_as(data, ctx.render(decode(data)))
    except UnicodeDecodeError as exc:
        raise invalid(f"content_template {name} {encoding_message(exc)}, or use src") from exc
    except PreflightError as exc:
        raise PreflightError(exc.reason, f"content_template {name}: {exc.message}") from exc


def _not_executable_warning(path: str) -> NamedWarning:
    problem = f"the source of {path} is executable, but this task cannot make the copy so"
    return Warn.NOT_EXECUTABLE.saying(f"{problem}: run chmod +x there, or chmod -x in the source")


def _is_plain_new_file(file: DesiredFile, state: PathState, diff: Diff, ctx: TaskContext) -> bool:
    only_creates = diff.reusable and bool(diff.steps) and file.is_written_at_once(state)
    is_public = not (file.is_confidential or file.pointer)
    return only_creates and is_public and is_plain_new_path(file.path, state, file.permissions, ctx)


def _lacks_hash(file: DesiredFile, state: PathState) -> bool:
    readable = state.kind == "file" and not state.unreadable
    return readable and file.content is not None and not state.sha256


def _display_existing(state: PathState) -> Side:
    if state.kind == "missing":
        return ABSENT
    if state.content is not None:
        return display_content(state.content)
    return display_digest(state.sha256, state.size)


def _folder_advice(params: FileParams) -> str:
    """Say what to write if ``dest`` is a folder, which Ansible would copy the file into."""
    advice = "add the file's name to dest"
    template = (params.content_template or "").removesuffix(".j2")
    if source := params.src or params.remote_src or template:
        separator = "\\" if "\\" in params.dest else "/"
        return f"{advice}, as in {params.dest}{separator}{PureWindowsPath(source).name}"
    if all(getattr(params, name) is None for name in _SOURCES):
        return f"{advice}, or use the 'directory' module for the folder's permissions"
    return advice


def _diff_absent(path: str, state: PathState) -> Diff:
    if state.kind == "directory" and not state.link:
        message = f"{path} is a directory: remove it with the 'directory' module"
        raise ModuleError(message, obstacle=path)
    if not state.exists:
        return Diff(changes=diff_leftover(path, state), message=f"{path} does not exist")
    expect_writable(path, state)
    changes = [Change(path=path, before="a file")]
    return Diff(changes=changes, message=f"{path} would be removed", reusable=True, removes=[path])


def _lint(task: TaskSpec) -> Iterator[NamedWarning]:
    return lint_wildcard(task.params, "dest")


def _trial(machine: Machine) -> Trial:
    """A file in the temporary folder."""
    file = {"dest": machine.path("file.txt")}
    return ensure_trial("file", file, {"content": "1"}, {"content": "2"})


def _effects(args: Args) -> Effects:
    touches = ensured(args, "dest") + on_path("reads", args.get("remote_src"))
    if str(args.get("dest")).endswith("/"):  # it is refused, and so conflicts with nothing
        return Effects(touches, claims=())
    if args.get("create_only", False) is not False:
        claims = claims_on(args, "path", "dest")
    else:
        claims = content_claims(args, "src remote_src content content_template")
    return Effects(touches, claims=claims, owns_file=True, is_single_file=True)


def _new_path(args: Args) -> NewPath:
    return NewPath(str(args.get("dest")), args.get("mode"))


def _intent(args: Args) -> str:
    dest = args.get("dest")
    if is_absent(args):
        return f"remove {dest}"
    if args.get("create_only") is True or not any(name in args for name in _SOURCES):
        return with_permissions(f"make sure that {dest} exists", args)
    source = args.get("src") or args.get("remote_src")
    return with_permissions(f"copy {source} to {dest}" if source else f"write {dest}", args)


def _public_content(args: Args) -> Args:
    others_may_read = not is_private_mode(known_mode(args.get("mode", "0644")) or 0)
    if args.get("show_diff", others_may_read) is not True:
        return {}
    return {name: args[name] for name in ("content", "content_template") if name in args}


BUILTIN = Builtin(
    FileParams,
    ByRuntime(PosixFile(), "file"),
    Requirements(runtimes=EVERYWHERE, batchable=True),
    stages=True,
    validate=bind_file,
    sources=SourceParams(("src", "content_template"), templates=("content_template",)),
    category="files",
    effects=_effects,
    intent=_intent,
    public_content=_public_content,
    commands=("validate",),
    elevation=in_protected_folder("dest"),
    lint=_lint,
    ansible={
        "copy": "{src: motd, dest: /etc/motd}",
        "template": "{content_template: motd.j2, dest: /etc/motd}",
        "file": "{dest: /etc/motd, ensure: absent}",
        "win_acl": r"{dest: 'C:\Exhibit\player.ini', access: {Users: modify}}",
    },
    param_hints={
        "state": "use 'ensure' for a file, or else the module 'directory' or 'symlink'",
        "state=present": "remove it: the file is created by default",
        "state=touch": "remove it: a missing file is created, but an existing one keeps its time",
        "state=file": "Ansible never creates the file, but here a missing one is created empty: "
        "first add a 'stat' task that registers found, then replace this key with "
        "\"when: found.exists\" next to 'file'",
        "state=hard": OtherModule("for a hard link, run ln with 'shell', and give that 'creates'"),
        "state=directory": OtherModule("use the module 'directory', as in {path: /srv/films}"),
        "state=link": OtherModule(
            "use the module 'symlink', where 'path' is the link and 'to' is Ansible's 'src'"
        ),
        "state=absent": "write `ensure: absent`; for a folder, use the module 'directory'",
        "path": "write 'dest' for a file, which is created empty if it is missing; for a folder, "
        "use the module 'directory'",
        "recurse": OtherModule(
            "use the module 'directory', as in {path: /srv/films}; for the folder's contents, run "
            "chown -R or chmod -R with 'shell', and give that an 'unless', or every apply shows a "
            "change"
        ),
        "recurse=false": OtherModule("remove it, and for a folder use the module 'directory'"),
        "mode=preserve": "write the source's mode, such as `mode: '0600'`; without a mode, a new "
        "file gets 0644, or 0755 if its source is executable",
        "backup": "remove it: no copy of the old file is kept, but a check shows the change",
        "force": "remove it if it is true: a file that differs is replaced by default",
        "force=false": "write `create_only: true`",
    },
    trial=_trial,
    creates_files=True,
    new_path=_new_path,
)
