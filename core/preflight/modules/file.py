"""The ``file`` module: write or remove a file and set its permissions."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from typing import Literal

import msgspec

from preflight.errors import ModuleError, PreflightError
from preflight.events import Change
from preflight.interfaces.module import Args, Requirements, TaskContext
from preflight.interfaces.resources import Resource
from preflight.interfaces.target import ExecResult
from preflight.modules.support.base import Applied, Diff, PosixModule, StateModule
from preflight.modules.support.builtin import Builtin
from preflight.modules.support.by_runtime import EVERYWHERE, ByRuntime
from preflight.modules.support.content import (
    LARGE_BYTES,
    Content,
    Digest,
    content_at,
    content_of,
    display_content,
    put_content,
)
from preflight.modules.support.inspection import (
    PathState,
    expect_file,
    expect_visible,
    expect_writable,
    parse_path,
    path_script,
)
from preflight.modules.support.params import (
    Access,
    Account,
    ControllerPath,
    Mode,
    Path_,
    Scalar,
    as_text,
    bind,
    invalid,
    parse_mode,
    quote_path,
    refuse_access,
    refuse_windows_path,
    source_file,
)
from preflight.modules.support.permissions import Permissions
from preflight.modules.support.redaction import is_private_mode, redact_content
from preflight.modules.support.transfer.digests import known_digest, remember_digest
from preflight.modules.support.validator import check_validator, expect_valid
from preflight.project.parsing.text_file import decode, encode_as, encoding_message, read_limited

EMPTY = content_of(b"")


class FileParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """``src`` and ``content_template`` name files on the controller.

    Without them, ``remote_src`` (on the target) or ``content``, an existing file keeps its content.
    """

    dest: Path_
    ensure: Literal["present", "absent"] = "present"
    src: ControllerPath | None = None
    remote_src: Path_ | None = None
    content: Scalar | None = None
    content_template: ControllerPath | None = None
    mode: Mode | int | None = None
    owner: Account | None = None
    group: Account | None = None
    access: Access = {}
    show_diff: bool | None = None
    create_only: bool = False
    validate: list[str] | None = None

    def __post_init__(self) -> None:
        names = ("src", "remote_src", "content", "content_template")
        sources = [name for name in names if getattr(self, name) is not None]
        if len(sources) > 1:
            raise ValueError(f"{' and '.join(sources)} are mutually exclusive: remove one")
        if self.ensure == "absent" and sources:
            raise ValueError(f"ensure: absent and {sources[0]} contradict each other: remove one")
        if self.ensure == "absent" and self.create_only:
            raise ValueError("ensure: absent and create_only contradict each other: remove one")
        check_validator(self.validate)
        parse_mode(self.mode)


class DesiredFile(msgspec.Struct, frozen=True, kw_only=True):
    """The desired state of a file; ``content`` is ``None`` if the task does not manage it."""

    path: str
    params: FileParams
    permissions: Permissions
    content: Content | None = None

    def known_digest(self, ctx: TaskContext) -> tuple[str, str] | None:
        """Return the last known signature and digest on the target, or ``None`` if it is small."""
        is_large = self.content is not None and self.content.size >= LARGE_BYTES
        return known_digest(self.path, ctx) if is_large else None


class FileModule(StateModule[DesiredFile, PathState]):
    """The platform-independent base of ``file``, which compares content by hash."""

    def bind(self, args: Args) -> DesiredFile:
        """Validate the params."""
        params = bind_file(args)
        permissions = Permissions.of(params.mode, params.owner, params.group)
        return DesiredFile(path=params.dest, params=params, permissions=permissions)

    async def load(self, args: Args, ctx: TaskContext) -> DesiredFile:
        """Validate the params, and read or render the content."""
        file = self.bind(args)
        return msgspec.structs.replace(file, content=await _desired_content(file.params, ctx))

    def title(self, file: DesiredFile) -> str:
        """Return the path."""
        return file.path

    def resources(self, _file: DesiredFile, state: PathState) -> Sequence[Resource]:
        """Return the path, as written and as the target resolves it."""
        return state.resources

    def diff(self, file: DesiredFile, state: PathState) -> Diff:
        """Compare existence, content and permissions."""
        path, missing = file.path, state.kind == "missing"
        if file.params.ensure == "absent":
            return _diff_absent(path, state)
        if file.params.create_only and not missing:
            file = msgspec.structs.replace(file, content=None)
            state = msgspec.structs.replace(state, unreadable=False)
        expect_file(path, state)
        differs = not missing and file.content is not None and file.content.sha256 != state.sha256
        changes = file.permissions.diff(path, state, replaced=differs)
        if not (missing or differs):
            return Diff(changes=changes)
        if not state.link:
            expect_writable(path, state)
        after = display_content(file.content or EMPTY)
        return Diff(
            changes=[Change(path=path, before=_display_existing(state), after=after), *changes],
            steps={"write": True},
            message=f"{path} would be {'created' if missing else 'changed'}",
            # A file that has appeared since the check may have to keep its content.
            reusable=file.content is not None and not file.params.create_only,
        )

    def redact(
        self, file: DesiredFile, state: PathState, changes: list[Change], ctx: TaskContext
    ) -> list[Change]:
        """Hide the content if the file holds a secret, is private, or is about to be."""
        private = state.private or is_private_mode(file.permissions.mode)
        return [
            redact_content(change, ctx, private=private, show_diff=file.params.show_diff)
            if change.path == file.path and file.content is not None
            else change
            for change in changes
        ]


class PosixFile(FileModule, PosixModule[DesiredFile, PathState]):
    """``file`` on POSIX targets."""

    def bind(self, args: Args) -> DesiredFile:
        """Validate the params for a POSIX target."""
        file = super().bind(args)
        refuse_windows_path("dest", file.path)
        refuse_access(file.params.access)
        return file

    def inspect_script(self, file: DesiredFile, ctx: TaskContext) -> str:
        """Return the script that inspects the file."""
        guard = "" if file.params.ensure == "absent" else file.permissions.guard_script(ctx)
        sha256 = file.content.sha256 if file.content else None
        return path_script(file.path, ctx, sha256=sha256, guard=guard, known=file.known_digest(ctx))

    def parse(self, file: DesiredFile, result: ExecResult) -> PathState:
        """Parse the inspection."""
        return parse_path(file.path, result)

    async def inspect(self, file: DesiredFile, ctx: TaskContext) -> PathState:
        """Inspect the file, hashing it on the controller if the target has no tool for that."""
        state = await super().inspect(file, ctx)
        remember_digest(file.path, state.signature, state.sha256, ctx)
        if not _lacks_hash(file, state):
            return state
        digest = Digest()
        await ctx.get_file(file.path, into=digest)
        return msgspec.structs.replace(state, sha256=digest.hex())

    async def change(
        self, file: DesiredFile, state: PathState, diff: Diff, ctx: TaskContext
    ) -> Applied[PathState]:
        """Remove the file, or write it atomically and set its permissions."""
        path, permissions = file.path, file.permissions
        if file.params.ensure == "absent":
            script = f"rm -f -- {quote_path(path)}"
            after = await self.run_change(script, file, ctx, error=f"cannot remove {path}")
            return Applied(state=after, message=f"removed {path}")
        message = f"{'created' if state.kind == 'missing' else 'changed'} {path}"
        if diff.steps.get("write"):
            if state.missing_parents:
                await permissions.create_parents(path, ctx)
            await expect_valid(file.params.validate, state.real_path, file.content or EMPTY, ctx)
            await put_content(path, file.content or EMPTY, permissions.mode, ctx)
            if permissions.owner is None and permissions.group is None:
                return Applied(message=message)
        script, error = permissions.apply_script(path), f"cannot set the permissions of {path}"
        after = await self.run_change(script, file, ctx, error=error, short=True)
        return Applied(state=None if after and _lacks_hash(file, after) else after, message=message)


def bind_file(args: Args) -> FileParams:
    """Validate the params with the rules that all platforms share."""
    data = args.get("content")
    if isinstance(data, bytes):  # a binary secret
        args = {**args, "content": data.decode("utf-8", "surrogateescape")}
    params = bind(args, FileParams)
    if params.dest.endswith("/"):
        raise invalid(f"dest {params.dest!r} names a folder: add the file name")
    return params


async def _desired_content(params: FileParams, ctx: TaskContext) -> Content | None:
    """Return the desired content, or ``None`` if the task does not specify any."""
    if params.content is not None:
        return content_of(as_text(params.content).encode("utf-8", "surrogateescape"))
    if params.src is not None:
        with source_file("src", params.src, ctx) as source:
            return await content_at(source)
    if params.remote_src is not None:
        from preflight.modules.support.target_files import remote_content  # rarely needed

        return await remote_content(params.remote_src, ctx)
    if params.content_template is not None:
        with source_file("content_template", params.content_template, ctx) as source:
            template = await asyncio.to_thread(read_limited, source)
        return content_of(_render_template(params.content_template, template, ctx))
    return None


def _render_template(name: str, data: bytes, ctx: TaskContext) -> bytes:
    if ctx.render is None:
        raise invalid("content_template cannot be rendered here: use content")
    try:
        return encode_as(data, ctx.render(decode(data)))
    except UnicodeDecodeError as exc:
        raise invalid(f"content_template {name} {encoding_message(exc)}, or use src") from exc
    except PreflightError as exc:
        raise PreflightError(exc.reason, f"content_template {name}: {exc.message}") from exc


def _lacks_hash(file: DesiredFile, state: PathState) -> bool:
    readable = state.kind == "file" and not state.unreadable
    return readable and file.content is not None and not state.sha256


def _display_existing(state: PathState) -> str | None:
    if state.kind == "missing":
        return None
    if state.content is not None:
        return display_content(state.content)
    return f"sha256 {state.sha256}" + ("" if state.size is None else f", {state.size} bytes")


def _diff_absent(path: str, state: PathState) -> Diff:
    if state.kind == "directory" and not state.link:
        message = f"{path} is a directory: remove it with the 'directory' module"
        raise ModuleError(message, obstacle=path)
    if not state.exists:
        expect_visible(path, state)
        return Diff(message=f"{path} does not exist")
    expect_writable(path, state)
    changes = [Change(path=path, before="a file")]
    return Diff(changes=changes, message=f"{path} would be removed", reusable=True)


BUILTIN = Builtin(
    FileParams,
    ByRuntime(PosixFile(), "file"),
    Requirements(runtimes=EVERYWHERE, batchable=True),
    validate=bind_file,
    sources=("src", "content_template"),
    templates=("content_template",),
)
