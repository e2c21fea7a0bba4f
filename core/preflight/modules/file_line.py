"""The ``file_line`` module: edit a line, a block or the matches of a pattern in a text file."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Annotated, Literal, cast

import msgspec
from msgspec import Meta

from preflight.errors import ModuleError
from preflight.events import Change
from preflight.interfaces.module import Args, CheckResult, Requirements, TaskContext
from preflight.interfaces.resources import Resource
from preflight.modules.support.base import Applied, Diff, StateModule
from preflight.modules.support.builtin import Builtin
from preflight.modules.support.by_runtime import EVERYWHERE, ByRuntime
from preflight.modules.support.content import content_of, display_content, put_content
from preflight.modules.support.inspection import (
    MAX_SHOWN_BYTES,
    PathState,
    expect_file,
    expect_visible,
    expect_writable,
    read_path,
)
from preflight.modules.support.line_edit import (
    DEFAULT_MARKER,
    MAX_BYTES,
    TOO_LARGE,
    Edited,
    LineEdit,
)
from preflight.modules.support.params import (
    Path_,
    Scalar,
    as_text,
    bind,
    invalid,
    quote_path,
    refuse_windows_path,
)
from preflight.modules.support.redaction import redact_content
from preflight.modules.support.script_output import expect
from preflight.modules.support.validator import check_validator, expect_valid

_Pattern = Annotated[
    str, Meta(pattern=r"^[^\r\n\x00]*[^\s\x00][^\r\n\x00]*$", description="one non-empty line")
]
_CONFLICTS = {
    "after": ("before",),
    "like": ("regex",),
    "block": ("line", "like", "regex", "replace"),
    "marker": ("line", "like", "regex", "replace"),
    "replace": ("line", "after", "before", "match"),
}
_CONTEXT_LINES = 3


class FileLineParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The file to edit, and the fields of its :class:`LineEdit`."""

    path: Path_
    ensure: Literal["present", "absent"] = "present"
    line: Scalar | None = None
    like: _Pattern | None = None
    after: _Pattern | None = None
    before: _Pattern | None = None
    regex: Annotated[str, Meta(min_length=1)] | None = None
    replace: Scalar | None = None
    block: str | None = None
    marker: _Pattern | None = None
    match: Literal["first", "last", "all"] | None = None
    validate: list[str] | None = None
    show_diff: bool | None = None

    def __post_init__(self) -> None:
        specified = {name for name in self.__struct_fields__ if getattr(self, name) is not None}
        absent = self.ensure == "absent"
        if absent and (others := specified & {"after", "before", "replace", "match"}):
            raise ValueError(f"ensure: absent and {min(others)} contradict each other: remove one")
        for name, conflicts in _CONFLICTS.items():
            if name in specified and (others := specified.intersection(conflicts)):
                raise ValueError(f"{name} and {min(others)} are mutually exclusive: remove one")
        selectors = ("like", "regex", "marker") if absent else ()
        if not specified & {"line", "block", "replace", *selectors}:
            raise ValueError("block is missing" if self.marker else "line is missing")
        if self.regex is None and self.replace is not None:
            raise ValueError("regex is missing")
        check_validator(self.validate)

    @property
    def edit(self) -> LineEdit:
        """The edit that the params describe."""
        return LineEdit(
            line="" if self.line is None else as_text(self.line),
            like=self.like or "",
            after=self.after or "",
            before=self.before or "",
            regex=self.regex or "",
            replace=None if self.replace is None else as_text(self.replace),
            block=self.block or "",
            marker=self.marker or ("" if self.block is None else DEFAULT_MARKER),
            match=self.match,
            absent=self.ensure == "absent",
        )


@dataclass
class TextFile:
    """A file with its content, and the ``path`` to report and to write to."""

    path: str
    file: PathState
    params: FileLineParams

    @cached_property
    def edited(self) -> Edited:
        """The result of the edit. Raises :class:`ModuleError`."""
        if self.file.kind == "missing" and self.params.ensure == "absent":
            return Edited(b"", [])
        if self.file.content is None and self.file.kind != "missing":
            raise ModuleError(f"{self.path} {TOO_LARGE}", obstacle=self.path)
        try:
            return self.params.edit.apply(self.file.content or b"")
        except ValueError as exc:
            raise ModuleError(f"{self.params.path} {exc}") from exc


class FileLineModule(StateModule[FileLineParams, TextFile]):
    """Reads the file, edits it on the controller, and writes it back atomically."""

    def bind(self, args: Args) -> FileLineParams:
        """Validate the params."""
        params = bind(args, FileLineParams)
        line = params.line
        if isinstance(line, str) and (not line.strip() or set(line) & {"\r", "\n", "\0"}):
            raise invalid(f"line must be one non-empty line, got {line!r}")
        try:
            params.edit.check()
        except ValueError as exc:
            raise invalid(str(exc)) from exc
        return params

    def title(self, params: FileLineParams) -> str:
        """Return the path."""
        return params.path

    def resources(self, _params: FileLineParams, state: TextFile) -> Sequence[Resource]:
        """Return the path, as written and as the target resolves it."""
        return state.file.resources

    async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
        """Check, and report the warnings of the edit."""
        result = await super().check(args, ctx)
        state = cast("TextFile", result.state)
        for warning in state.edited.warnings:
            ctx.warn(f"{state.path}: {warning}")
        return result

    async def inspect(self, params: FileLineParams, ctx: TaskContext) -> TextFile:
        """Read the file from a POSIX target."""
        refuse_windows_path("path", params.path)
        file = await read_path(params.path, ctx)
        if file.kind == "file" and file.content is None and not file.unreadable:
            result = await ctx.exec(f"wc -c <{quote_path(params.path)}", short=True)
            expect(result, f"cannot inspect {params.path}")
            file = msgspec.structs.replace(file, size=int(result.text.split()[-1]))
        return TextFile(params.path, await with_content(file, ctx), params)

    def diff(self, params: FileLineParams, state: TextFile) -> Diff:
        """Compare the content with its edited version."""
        path, file, missing = state.path, state.file, state.file.kind == "missing"
        if missing and params.ensure == "absent":
            expect_visible(path, file)
            return Diff()
        expect_file(path, file)
        if missing and params.replace is not None:
            raise ModuleError(f"{path} does not exist: create it before replacing text in it")
        old, new = file.content or b"", state.edited.content
        if old == new:
            return Diff()
        expect_writable(path, file)
        if max(len(old), len(new)) > MAX_SHOWN_BYTES:
            old, new = _excerpts(old, new)
        before = None if missing else display_content(old)
        return Diff(
            changes=[Change(path=path, before=before, after=display_content(new))],
            message=f"{path} would be {'created' if missing else 'changed'}",
        )

    def redact(
        self, params: FileLineParams, state: TextFile, changes: list[Change], ctx: TaskContext
    ) -> list[Change]:
        """Hide sensitive content, and the lines in which another task may keep a secret."""
        show_diff = params.show_diff
        changes = [
            redact_content(change, ctx, private=state.file.private, show_diff=show_diff)
            for change in changes
        ]
        if ctx.run_has_secrets and not show_diff:
            return [_without_context(change) for change in changes]
        return changes

    async def change(
        self, params: FileLineParams, state: TextFile, _diff: Diff, ctx: TaskContext
    ) -> Applied[TextFile]:
        """Write the edited file, which keeps its permissions."""
        path, file, content = state.path, state.file, content_of(state.edited.content)
        await expect_valid(params.validate, file.real_path, content, ctx)
        await put_content(path, content, None, ctx)
        return Applied(message=f"{'created' if file.content is None else 'changed'} {path}")


async def with_content(file: PathState, ctx: TaskContext) -> PathState:
    """Fetch the content that was too large for the inspection, unless it exceeds the limit."""
    if file.content is not None or not file.size or file.size > MAX_BYTES:
        return file
    content = await ctx.get_file(file.real_path, limit_bytes=MAX_BYTES)
    return msgspec.structs.replace(file, content=content)


def _excerpts(old: bytes, new: bytes) -> tuple[bytes, bytes]:
    """Return the part of a large file that changes, in time linear in its size."""
    before, after = old.splitlines(keepends=True), new.splitlines(keepends=True)
    first = _shared_lines(before, after)
    last = _shared_lines(before[first:][::-1], after[first:][::-1])
    first, last = max(0, first - _CONTEXT_LINES), max(0, last - _CONTEXT_LINES)
    old, new = (b"".join(lines[first : len(lines) - last]) for lines in (before, after))
    removed, added = Counter(before) - Counter(after), Counter(after) - Counter(before)
    if max(len(old), len(new)) > MAX_SHOWN_BYTES and (removed or added):
        return b"".join(removed.elements()), b"".join(added.elements())
    return old, new


def _shared_lines(first: list[bytes], second: list[bytes]) -> int:
    pairs = enumerate(zip(first, second, strict=False))
    return next((index for index, (a, b) in pairs if a != b), min(len(first), len(second)))


def _without_context(change: Change) -> Change:
    if change.before is None or change.after is None:
        return change
    old, new = Counter(change.before.splitlines()), Counter(change.after.splitlines())
    removed, added = ("\n".join([*lines.elements(), ""]) for lines in (old - new, new - old))
    return Change(path=change.path, before=removed, after=added)


BUILTIN = Builtin(
    FileLineParams,
    ByRuntime(FileLineModule(), "file_line"),
    Requirements(runtimes=EVERYWHERE, batchable=True),
    validate=FileLineModule().bind,
)
