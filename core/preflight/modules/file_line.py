"""The ``file_line`` module: edit a line, a block or the matches of a pattern in a text file."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import Annotated, Literal

import msgspec
from msgspec import Meta

from preflight.errors import ModuleError
from preflight.events import Change
from preflight.interfaces.module import Args, Requirements, TaskContext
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
    too_large_error,
)
from preflight.modules.support.line_edit import DEFAULT_MARKER, LineEdit, check_regex
from preflight.modules.support.params import (
    Path_,
    Scalar,
    as_text,
    bind,
    invalid,
    refuse_windows_path,
)
from preflight.modules.support.redaction import redact_content
from preflight.modules.support.validator import check_validator, expect_valid

_Pattern = Annotated[
    str, Meta(pattern=r"^[^\r\n\x00]*[^\s\x00][^\r\n\x00]*$", description="one non-empty line")
]
_CONFLICTS = {
    "after": ("before",),
    "like": ("regex",),
    "block": ("line", "like", "regex", "replace"),
    "marker": ("line", "like", "regex", "replace"),
    "replace": ("line", "after", "before"),
}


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
    validate: list[str] | None = None
    show_diff: bool | None = None

    def __post_init__(self) -> None:
        specified = {name for name in self.__struct_fields__ if getattr(self, name) is not None}
        absent = self.ensure == "absent"
        if absent and (others := specified & {"after", "before", "replace"}):
            raise ValueError(f"ensure: absent and {min(others)} contradict each other: remove one")
        for name, conflicts in _CONFLICTS.items():
            if name in specified and (others := specified.intersection(conflicts)):
                raise ValueError(f"{name} and {min(others)} are mutually exclusive: remove one")
        selectors = ("like", "regex", "marker") if absent else ()
        if not specified & {"line", "block", "replace", *selectors}:
            raise ValueError("block is missing" if self.marker else "line is missing")
        if self.marker is not None and "{mark}" not in self.marker:
            raise ValueError(f"marker needs {{mark}} for BEGIN and END, as in {DEFAULT_MARKER!r}")
        if self.regex is not None:
            check_regex(self.regex)
        elif self.replace is not None:
            raise ValueError("regex is missing")
        check_validator(self.validate)


class FileLineModule(StateModule[FileLineParams, PathState]):
    """Reads the file, edits it on the controller, and writes it back atomically."""

    def bind(self, args: Args) -> FileLineParams:
        """Validate the params."""
        params = bind(args, FileLineParams)
        line = params.line
        if isinstance(line, str) and (not line.strip() or set(line) & {"\r", "\n", "\0"}):
            raise invalid(f"line must be one non-empty line, got {line!r}")
        return params

    def title(self, params: FileLineParams) -> str:
        """Return the path."""
        return params.path

    def resources(self, _params: FileLineParams, state: PathState) -> Sequence[Resource]:
        """Return the path, as written and as the target resolves it."""
        return state.resources

    def path(self, params: FileLineParams, _state: PathState, /) -> str:
        """Return the path to report and to write to."""
        return params.path

    async def inspect(self, params: FileLineParams, ctx: TaskContext) -> PathState:
        """Read the file from a POSIX target."""
        refuse_windows_path("path", params.path)
        return await read_path(params.path, ctx)

    def diff(self, params: FileLineParams, state: PathState) -> Diff:
        """Compare the content with its edited version."""
        path, missing = self.path(params, state), state.kind == "missing"
        if missing and params.ensure == "absent":
            expect_visible(path, state)
            return Diff()
        expect_file(path, state)
        if missing and params.replace is not None:
            raise ModuleError(f"{path} does not exist: create it before replacing text in it")
        edited = _edit(params, state)
        if edited == (state.content or b""):
            return Diff()
        expect_writable(path, state)
        before = None if state.content is None else display_content(state.content)
        return Diff(
            changes=[Change(path=path, before=before, after=display_content(edited))],
            message=f"{path} would be {'created' if missing else 'changed'}",
        )

    def redact(
        self, params: FileLineParams, state: PathState, changes: list[Change], ctx: TaskContext
    ) -> list[Change]:
        """Hide sensitive content, and the lines in which another task may keep a secret."""
        show_diff = params.show_diff
        changes = [
            redact_content(change, ctx, private=state.private, show_diff=show_diff)
            for change in changes
        ]
        if ctx.run_has_secrets and not show_diff:
            return [_without_context(change) for change in changes]
        return changes

    async def change(
        self, params: FileLineParams, state: PathState, _diff: Diff, ctx: TaskContext
    ) -> Applied[PathState]:
        """Write the edited file, which keeps its permissions."""
        path = self.path(params, state)
        content = content_of(_edit(params, state))
        await expect_valid(params.validate, state.real_path, content, ctx)
        await put_content(path, content, None, ctx)
        return Applied(message=f"{'created' if state.content is None else 'changed'} {path}")


def _edit(params: FileLineParams, state: PathState) -> bytes:
    edit = LineEdit(
        line="" if params.line is None else as_text(params.line),
        like=params.like or "",
        after=params.after or "",
        before=params.before or "",
        regex=params.regex or "",
        replace=None if params.replace is None else as_text(params.replace),
        block=params.block or "",
        marker=params.marker or ("" if params.block is None else DEFAULT_MARKER),
        absent=params.ensure == "absent",
    )
    if state.content is not None or state.kind == "missing":
        try:
            edited = edit.apply(state.content or b"")
        except ValueError as exc:
            raise ModuleError(f"{params.path} {exc}") from exc
        if len(edited) <= MAX_SHOWN_BYTES:
            return edited
    raise too_large_error(params.path)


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
)
