"""The base of a module that edits a part of a file, on POSIX and Windows targets.

The file is read, edited on the controller by :meth:`FileEditor.edit`, and written back.
"""

from __future__ import annotations

from abc import abstractmethod
from collections import Counter
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING, Generic, NamedTuple, TypeVar

import msgspec
from msgspec.structs import replace

from preflight.errors import ModuleError, PreflightError
from preflight.events import Change
from preflight.events.changed_lines import around_changes, without_context
from preflight.interfaces.effects import Claim, Effects, on_path
from preflight.interfaces.module import (
    Args,
    CheckResult,
    FileContent,
    FileForecast,
    Requirements,
    TaskContext,
)
from preflight.interfaces.resources import Resource
from preflight.module_support.base import Applied, Diff, StateModule
from preflight.module_support.builtin import Builtin, NewPath
from preflight.module_support.by_runtime import EVERYWHERE, WINDOWS, is_windows
from preflight.module_support.effects import claims_on, edit_claim, is_absent
from preflight.module_support.elevation import in_protected_folder
from preflight.module_support.params import (
    Account,
    Mode,
    Path_,
    bind,
    refuse_windows_path,
    reject_permissions,
)
from preflight.module_support.paths.inspection import (
    ANY,
    MAX_SHOWN_BYTES,
    PathState,
    expect_file,
    parse_path,
    path_script,
)
from preflight.module_support.paths.permissions import Permissions
from preflight.modules.file_writes.excerpts import reviewed_change
from preflight.modules.file_writes.write import FileWrite
from preflight.parsing.modes import parse_mode
from preflight.redaction import hidden, may_show
from preflight.transfers.content import Content, content_of
from preflight.transfers.validator import check_validator
from preflight.warnings import NamedWarning

if TYPE_CHECKING:
    from preflight.interfaces.drafts import Draft
    from preflight.module_support.paths.large_files import LargeFile

# Limits the time from a draft's read to its write, in which another program's edit would be lost.
_MAX_SEARCHED_BYTES = 32 * 1024 * 1024


class EditParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The params that every edit has. A subclass's ``__post_init__`` must call this one."""

    path: Path_
    """The file. Missing parent folders are created."""
    create: bool | None = None
    """Whether to create a missing file. Unlike in Ansible, the file is created by default. With
    `false`, the task fails if the file is missing. A task that only removes something never
    creates the file."""
    mode: Mode | int | None = None
    """POSIX only: the [permissions](file.md#set-a-files-permissions-and-owner), in octal or
    [symbolic](file.md#write-symbolic-modes-as-for-chmod)."""
    owner: Account | None = None
    """POSIX only: the owner's name or ID."""
    group: Account | None = None
    """POSIX only: the group's name or ID."""
    validate: list[str] | None = None
    """A command that must
    [accept the new content](file.md#validate-new-content-before-replacing-a-file) before the file
    is replaced."""
    show_diff: bool | None = None
    """Shows or hides the changes in the diff, as for [file](file.md)."""

    def __post_init__(self) -> None:
        parse_mode(self.mode)
        check_validator(self.validate)

    @property
    def permissions(self) -> Permissions:
        return Permissions.of(self.mode, self.owner, self.group)


P = TypeVar("P", bound=EditParams)


class Edited(NamedTuple):
    """The result of an edit. The diff has ``changes`` if there are any, or else the lines."""

    content: bytes
    warnings: Sequence[NamedWarning] = ()
    changes: Sequence[Change] = ()


@dataclass
class EditedFile(Generic[P]):
    """A file with its content, and what one task makes of it. ``path`` is the name to report."""

    editor: FileEditor[P]
    params: P
    path: str
    file: PathState
    ctx: TaskContext

    @cached_property
    def edited(self) -> Edited:
        """The result of the edit. Raises :class:`ModuleError`."""
        file, limit = self.file, self.editor.max_bytes
        size = f"{limit // 2**20} MiB"
        too_large = f"is or would be larger than {size}: use the 'file' module instead"
        if file.content is None and file.kind != "missing":
            raise ModuleError(f"{self.path} {too_large}", obstacle=self.path)
        must_exist = file.kind == "missing" and self.params.create is False
        not_found = ModuleError(f"{self.path} does not exist: check the path, or set create: true")
        try:
            edited = self.editor.edit(self.params, file, self.ctx)
        except ValueError as exc:
            error = not_found if must_exist else ModuleError(f"{self.params.path} {exc}")
            if file.kind == "file":  # in a dry run, no change of another path excuses the error
                error.depends_on = (self.params.path, file.real_path or self.path)
            raise error from exc
        if must_exist and edited.content:
            raise not_found
        if len(edited.content) > limit:
            raise ModuleError(f"{self.params.path} {too_large}")
        return edited

    @cached_property
    def write(self) -> FileWrite:
        file, content = self.file, self.edited.content
        is_changed = content != (file.content or b"")
        # Of a loop's many edits only the last is written, so the digest waits until then.
        unhashed = Content(sha256="", size=len(content), data=content)
        return FileWrite(
            path=self.path,
            found=file,
            content=unhashed if is_changed else None,
            permissions=self.params.permissions.resolved(file, 0o644, replaced=is_changed),
            validate=self.params.validate,
        )

    @cached_property
    def content_changes(self) -> Sequence[Change]:
        if self.write.content is None:
            return ()
        edited = self.edited
        return edited.changes or [reviewed_change(self.path, self.file.content, edited.content)]

    def with_file(self, file: PathState) -> EditedFile[P]:
        return EditedFile(self.editor, self.params, self.path, file, self.ctx)


class FileEditor(StateModule[P, EditedFile[P]]):
    """A subclass sets ``params_type``, and implements :meth:`edit`."""

    params_type: type[P]
    max_bytes = 8 * 2**20  # of the file, before and after the edit

    @abstractmethod
    def edit(self, params: P, file: PathState, ctx: TaskContext, /) -> Edited:
        """Compute the new content from ``file.content``, which is ``None`` for a missing file.

        An edit of its own result must change nothing. If the result is empty, a missing file is
        not created. Raise ``ValueError`` with a text that follows the path, as in "has no …".
        """

    def claims(self, _args: Args, /) -> Iterable[Claim]:
        """Return the values that a task sets inside its file, to detect conflicts between tasks."""
        return ()

    async def finish_check(
        self, _args: Args, result: CheckResult, _ctx: TaskContext, /
    ) -> CheckResult:
        """Override this to add what :meth:`edit` cannot see, such as other playbooks' tasks."""
        return result

    @property
    def declaration(self) -> Builtin:
        """The module's ``BUILTIN``. Add further fields with ``_replace``."""
        return Builtin(
            self.params_type,
            self,
            Requirements(runtimes=EVERYWHERE, batchable=True),
            validate=self.bind,
            category="files",
            effects=self._effects,
            commands=("validate",),
            elevation=in_protected_folder("path"),
            new_path=_new_path,
        )

    def _effects(self, args: Args) -> Effects:
        path, claims = args.get("path"), list(self.claims(args))
        if args.get("ensure", "present") == "present":
            claims.insert(0, edit_claim(path))
        claims += claims_on({**args, "ensure": None}, "path", "path", "mode owner group")
        return Effects(on_path("writes", path), claims=tuple(claims), shares_file=True)

    def bind(self, args: Args) -> P:
        return bind(args, self.params_type)

    def validate(self, args: Args, runtime: str) -> P:
        """Bind the params for a target's platform. The offline validation calls this too."""
        params = self.bind(args)
        if runtime == WINDOWS:
            reject_permissions(params)
        else:
            refuse_windows_path("path", params.path)
        return params

    async def load(self, args: Args, ctx: TaskContext) -> P:
        return self.validate(args, ctx.target.info.runtime_kind)

    async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
        return await self.finish_check(args, await super().check(args, ctx), ctx)

    def title(self, params: P) -> str:
        return params.path

    def resources(self, _params: P, state: EditedFile[P]) -> Sequence[Resource]:
        """Return the path, as written and as the target resolves it."""
        return state.file.resources

    async def inspect(self, params: P, ctx: TaskContext) -> EditedFile[P]:
        path = params.path
        if is_windows(ctx):
            from preflight.transfers.windows.target_files import inspect_file

            file = await inspect_file(path, ANY, ctx)
            path = file.real_path
        else:
            script = path_script(
                path,
                ctx,
                sha256=ANY,
                guard=params.permissions.guard_script(ctx),
                private_folder=bool(ctx.used_secrets),
                max_hashed_bytes=self.max_bytes,
            )
            file = parse_path(path, await ctx.exec(script, short=True))
        if file.content is None and file.size and file.size <= self.max_bytes:
            content = await _large_file(file, ctx).read(file, ctx, limit_bytes=self.max_bytes)
            file = replace(file, content=content)
        return EditedFile(self, params, path, file, ctx)

    def diff(self, _params: P, state: EditedFile[P]) -> Diff:
        if state.file.kind == "missing" and not state.file.unreadable and not state.edited.content:
            return Diff()
        expect_file(state.path, state.file)
        return state.write.diff(*state.content_changes)

    def warnings(
        self, _params: P, state: EditedFile[P], _diff: Diff, ctx: TaskContext, /
    ) -> Sequence[NamedWarning]:
        write, content = state.write, state.edited.content
        warnings = [*write.warnings(ctx), *state.edited.warnings]
        if exposed := write.secret_warnings(content, ctx):
            # If only the lines that stay have the secret, this task does not make matters worse.
            old_lines = Counter((state.file.content or b"").splitlines())
            added = b"\n".join(Counter(content.splitlines()) - old_lines)
            advice = [warning.with_advisory(True) for warning in exposed]
            warnings += write.secret_warnings(added, ctx) or advice
        return warnings

    def forecast(
        self, params: P, state: EditedFile[P], diff: Diff, ctx: TaskContext
    ) -> FileForecast:
        file = state.file

        def check_on(content: FileContent) -> CheckResult:
            kind = "missing" if content.data is None else "file"
            private = file.private or content.is_private
            other = state.with_file(replace(file, kind=kind, content=content.data, private=private))
            return self.check_result(params, other, self.diff(params, other), ctx)

        leaves = state.edited.content if diff.steps else file.content
        is_private = state.write.is_private or params.show_diff is False or bool(ctx.used_secrets)
        return FileForecast(
            resource=file.resources[-1],
            leaves=FileContent(leaves, is_private),
            found=FileContent(file.content),
            check_on=check_on,
        )

    def redact(
        self, params: P, state: EditedFile[P], changes: list[Change], ctx: TaskContext
    ) -> list[Change]:
        """Show only what the edit changes, and hide even that if it is sensitive."""
        if not (changes and state.content_changes):
            return changes
        # A part of the file may have a key's body, but not the line that gives the key away.
        private = state.write.is_private or b"PRIVATE KEY-----" in (state.file.content or b"")
        shown: list[Change] = []
        for change in state.content_changes:
            sides = change.before or "", change.after or ""
            has_known_secret = any(ctx.mask(side) != side for side in sides)
            lines = nearby = change
            if not state.edited.changes:
                nearby = change if has_known_secret else around_changes(change)
                lines = without_context(nearby, ctx.mask)
            may_remove_secret = ctx.run.has_secrets and bool(lines.before) and not lines.after
            is_private = private or may_remove_secret or has_known_secret
            is_shown = may_show(nearby, ctx, private=is_private, show_diff=params.show_diff)
            shown.append(lines if is_shown else hidden(change))
        return shown + changes[len(shown) :]

    async def change(
        self, _params: P, state: EditedFile[P], _diff: Diff, ctx: TaskContext, /
    ) -> Applied[EditedFile[P]]:
        content = content_of(state.edited.content)
        write = replace(state.write, content=state.write.content and content)
        inspection = "" if is_windows(ctx) else path_script(state.path, ctx, sha256=content.sha256)
        applied = await write.commit(ctx, inspection)
        if content.size > MAX_SHOWN_BYTES:
            _large_file(state.file, ctx).keep(state.edited.content)  # which saves a download
        if applied.state is None or applied.state.sha256 != content.sha256:
            return Applied(message=applied.message)
        after = state.with_file(replace(applied.state, content=content.data))
        return Applied(state=after, message=applied.message)

    async def open_draft(self, args: Args, following: Args, ctx: TaskContext) -> Draft | None:
        """Read the file, or return ``None`` unless both edits can share a write."""
        params = await self.load(args, ctx)
        if args.get("validate") is not None or not _may_join(args, following):
            return None  # a validator must see each edit
        state = await self.inspect(params, ctx)
        file = state.file
        # Only the target can tell the owner and the mode of a file that is created or taken over.
        if file.content is None or file.is_foreign or file.cannot_chmod:
            return None
        if params.permissions.resolved(file, file.mode).diff(state.path, file):
            return None
        return _Draft(state, args)


class _Draft(FileEditor[P]):
    """An editor that reads and writes a copy of the ``original`` file, instead of the target.

    It lets the items of a loop share one write: see ``interfaces/drafts.py``.
    """

    def __init__(self, original: EditedFile[P], args: Args) -> None:
        self._editor = original.editor
        self._original = original
        self._args = args
        self._file = original.file
        self._last_edit = original
        self._searched_bytes = 0

    def takes(self, args: Args) -> bool:
        return self._searched_bytes < _MAX_SEARCHED_BYTES and _may_join(self._args, args)

    def bind(self, args: Args) -> P:
        return self._editor.bind(args)

    def edit(self, params: P, file: PathState, ctx: TaskContext) -> Edited:
        return self._editor.edit(params, file, ctx)

    async def finish_check(self, args: Args, result: CheckResult, ctx: TaskContext) -> CheckResult:
        return await self._editor.finish_check(args, result, ctx)

    async def inspect(self, params: P, ctx: TaskContext) -> EditedFile[P]:
        self._searched_bytes += len(self._file.content or b"")
        return EditedFile(self._editor, params, self._original.path, self._file, ctx)

    async def change(
        self, _params: P, state: EditedFile[P], _diff: Diff, _ctx: TaskContext, /
    ) -> Applied[EditedFile[P]]:
        self._last_edit = state
        self._file = replace(self._file, content=state.edited.content)
        return Applied(message=f"changed {state.path}")

    async def save(self, ctx: TaskContext) -> bool:
        last = self._last_edit
        applied = await self._editor.change(last.params, last, Diff(), ctx)
        ctx.pipeline.on_changed()
        try:
            saved = applied.state or await self._editor.inspect(last.params, ctx)
        except PreflightError as exc:
            message = f"{last.params.path} was changed, but verification failed: {exc.message}"
            raise ModuleError(message, exc.reason) from exc
        return saved.file.content == self._file.content

    async def is_unsaved(self, ctx: TaskContext) -> bool:
        with suppress(PreflightError):
            found = await self._editor.inspect(self._original.params, ctx)
            return found.file.content == self._original.file.content
        return False


def _may_join(first: Args, other: Args) -> bool:
    names = ("path", "mode", "owner", "group", "validate")
    return all(first.get(name) == other.get(name) for name in names)


def _large_file(file: PathState, ctx: TaskContext) -> LargeFile:
    from preflight.module_support.paths.large_files import LargeFile  # few runs need it

    return LargeFile.of(file, ctx)


def _new_path(args: Args) -> NewPath | None:
    creates = args.get("create") not in (None, False, "no") and not is_absent(args)
    return NewPath(str(args.get("path")), args.get("mode")) if creates else None
