r"""Adds, replaces or removes a line or a block in a file, and keeps the rest.

```yaml
- name: Turn off the sound of a Raspberry Pi
  file_line: {path: /boot/firmware/config.txt, line: dtparam=audio=off, like: dtparam=audio=*}
- name: Hide the boot messages
  file_line: {path: /boot/firmware/cmdline.txt, regex: 'console=tty1\b', replace: console=tty3}
- name: Media servers
  file_line:
    path: /etc/hosts
    marker: "# {mark} media servers"
    block: |
      192.0.2.10 films
      192.0.2.11 sounds
```

`line` is the line that you want in the file. `like` or `regex` finds the old line to replace. If
nothing matches, the new line is added at the end of the file, or at the position that you give with
`after` or `before`. SSH's configuration and a Raspberry Pi's `config.txt` have [their own
rule](#edit-one-section-of-an-ini-file-or-sshd_config). Comparisons ignore the whitespace around a
line, and a replaced line keeps its indentation.

## Which line is replaced if several match

`like` replaces a line that is commented out with `#` or `;` only if it finds no other line.

Sometimes the new line does not match the pattern, as with `like: port=*` and `line: listen=80`. In
that case the task replaces all `port=` lines at once, except those that are commented out.

With `after` or `before`, the task [first looks for the old line near that
position](../special-cases.md#where-file_line-looks-for-the-old-line-near-an-anchor).

## Edit one section of an INI file or sshd_config

To edit only one section of an INI file, give its heading, as in `after: "[all]"`. The `*` in
LightDM's heading `[Seat:*]` is never treated as a wildcard.

In the following files, the lines under a heading apply only to some logins, hosts or models:

| file | heading | where a new line for all goes |
| --- | --- | --- |
| `sshd_config`, `sshd_config.d/*` | `Match User kiosk` | above the first `Match` |
| `ssh_config`, `ssh_config.d/*`, `.ssh/config` | `Host lobby`, `Match …` | under a final `Host *` |
| a Raspberry Pi's `config.txt` under `boot/` | `[pi4]` | under a final `[all]` |

A file with another name and a line such as `Match User kiosk` is divided like `sshd_config`.
The task adds a missing final heading, and puts a new `Host` above a `Host *` that is last or sets
the same keyword, so that hosts keep their own values. One rule decides where it looks for the old
line, and adds new text:

1. With `after` or `before`, in the section at that position, as in `after: Match User kiosk`.
2. If the text is indented, or follows a heading in the same loop, under the playbook's preceding
   heading. Without such a heading, indented text goes to the last section that has a match, or else
   to the end of the file.
3. Otherwise, among the lines for all. A `block` is moved there. With the param `match`, the task
   looks for the old line in the whole file. It also does so if no line for all fits, and the
   pattern names an old value, such as `User bob`: it has no `#` and does not match the new line.

```yaml
- name: Only keys for the kiosk's account
  file_line: {path: /etc/ssh/sshd_config, line: "{{ item }}"}
  for_each: [Match User kiosk, PasswordAuthentication no]
```

Instead of following rule 3, the task fails directly after a task that adds only a heading, or if a
`ForceCommand`, `ChrootDirectory` or `HostName` matches only under a heading.

With `ensure: absent`, only `after` or the playbook's heading limits the removal to one section.
To remove a section, list its heading and then its lines in one loop, or the heading last. Equal
lines in other sections stay. A task that removes or comments out a heading fails if the playbook
leaves its settings, because they would join the section above.

OpenSSH uses the first value of a keyword, in any letter case. Unless you set `match`, a `line`
therefore replaces every line with its keyword in that section, even without a pattern. Lines that
add up are replaced only by a pattern:

- sshd: `Port`, `ListenAddress`, `HostKey`, `HostCertificate`, `Include`, `AcceptEnv`, `Subsystem`,
  `AllowUsers`, `AllowGroups`, `DenyUsers` and `DenyGroups`.
- The client: `IdentityFile`, `CertificateFile`, `Include`, `SendEnv` and the port forwardings.

sshd itself checks the result. If it no longer accepts its configuration after the task, the task
[restores the old file and fails](../warnings.md#sshd_config_rejected), so put lines that need each
other into one loop or `block`. The run also [fails](../warnings.md#setting_without_effect) if sshd
ignores a line for all logins after the last task, for example because an included file comes first.

## Insert a block of several lines

The task writes a `block` between two marker lines. `{mark}` becomes `BEGIN` in the first marker
line, and `END` in the second. Give each block in a file its own `marker`.

## Search and replace with a regular expression

Write patterns in single quotes, so that YAML keeps their backslashes. A search is limited to two
seconds, or to one second per MiB if the file is larger than 2 MiB.

`replace` works like `sed -E 's/regex/replace/g'`. `^` and `$` match at each line, and `\\` inserts
a backslash. `\1` is the first group, even if a digit follows it. Unlike in sed:

- `&` is plain text, and `\g<0>` is the whole match.
- A match can span lines, because `\s` and `[^…]` match a line break. The task fails if that would
  replace text on a later line, unless the pattern begins and ends with plain text. To allow it,
  write `\n` or `(?s)` in the pattern.

## Edit one file in a loop

Neighbouring items of a loop that edit the same file share one read and one write. Each item is
written separately if it has `validate`, or if the task has `retries`.

## File size, line endings and encoding

The file is limited to 8 MiB, before and after the edit.

The file keeps its line endings and its encoding, which is UTF-8, or UTF-16 with a BOM. Bytes in any
other encoding are left alone, and the task refuses to add non-ASCII text to such a file. A file
whose lines end with CR alone can be edited only with `replace`.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cache, cached_property, partial
from itertools import compress, count
from operator import ne
from typing import TYPE_CHECKING, Annotated, Literal, cast

import msgspec
from msgspec import Meta

from preflight.errors import ModuleError, PreflightError
from preflight.events import Change
from preflight.events.masking.credentials import has_credential
from preflight.interfaces.effects import CONTENT, EXISTENCE, Claim, Effects, on_path
from preflight.interfaces.module import (
    Args,
    CheckResult,
    FileContent,
    FileForecast,
    Requirements,
    TaskContext,
)
from preflight.interfaces.resources import Resource, path_resource
from preflight.interfaces.target import ExecResult
from preflight.module_support.base import Applied, Diff, StateModule
from preflight.module_support.builtin import Builtin, NewPath
from preflight.module_support.by_runtime import EVERYWHERE, ByRuntime, is_windows
from preflight.module_support.effects import is_absent
from preflight.module_support.elevation import in_protected_folder
from preflight.module_support.line_edit import (
    DEFAULT_MARKER,
    MAX_BYTES,
    TOO_LARGE,
    Edited,
    LineEdit,
    normal_block,
    text_of,
)
from preflight.module_support.other_edits import (
    OWN_MARKER,
    erased_block,
    has_default_marker,
    other_args,
    preceding,
    preceding_removal,
)
from preflight.module_support.params import (
    Path_,
    Scalar,
    as_text,
    bind,
    invalid,
    refuse_windows_path,
)
from preflight.module_support.paths.inspection import (
    ANY,
    MAX_SHOWN_BYTES,
    PathState,
    expect_file,
    expect_writable,
    parse_path,
    path_script,
    unless_prepared,
)
from preflight.module_support.paths.permissions import Permissions
from preflight.module_support.sections import format_of, has_effect
from preflight.module_support.trial import Machine, Trial
from preflight.redaction import has_secret, redact_content, without_context
from preflight.system.patterns import lazy_pattern
from preflight.transfers.content import (
    ABSENT,
    content_change,
    content_of,
    display_content,
    put_content,
)
from preflight.transfers.validator import check_validator, expect_valid
from preflight.warnings import NamedWarning, Warn

if TYPE_CHECKING:
    from preflight.interfaces.drafts import Draft
    from preflight.module_support.paths.large_files import LargeFile

_Pattern = Annotated[
    str, Meta(pattern=r"^[^\r\n\x00]*[^\s\x00][^\r\n\x00]*$", description="one non-empty line")
]
_CONFLICTS = {
    "after": ("before",),
    "like": ("regex",),
    "block": ("line", "like", "regex", "replace"),
    "marker": ("line", "like", "regex", "replace"),
    "replace": ("line", "match"),
}
_CONTEXT_LINES = 3
# Limits the time from a read to its write, in which another program's edit would be lost.
_MAX_DRAFT_BYTES = 32 * 1024 * 1024
_PI_CMDLINE = lazy_pattern(r"(^|/)boot/(.+/)?cmdline\.txt$")
# Raspberry Pi OS leaves such a note in /boot/config.txt and /boot/cmdline.txt.
_MOVED = re.compile(rb"DO NOT EDIT THIS FILE\s+.* has moved to (/[\w/.-]+)")


class FileLineParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    path: Path_
    """The file."""
    ensure: Literal["present", "absent"] = "present"
    """`absent` removes the block, or every line that equals `line` or matches the pattern. To
    remove lines from one [section](#edit-one-section-of-an-ini-file-or-sshd_config) only, put that
    section's heading in `after`. With `before`, the lines below that position stay. With
    `match: first` or `last`, the task fails if several lines match, because each run would remove
    another one."""
    line: Scalar | None = None
    """The line that the file must contain."""
    like: _Pattern | None = None
    """A pattern for the line to replace. `*` matches any text, and a space matches any spaces and
    tabs."""
    after: _Pattern | None = None
    """Inserts a new line or block after the last line that matches this pattern. Unlike in Ansible,
    the task fails if no line matches. The pattern must match the whole line, as in `Defaults*`.
    Wildcards work as in `like`."""
    before: _Pattern | None = None
    """Use this instead of `after` to insert before the match."""
    regex: Annotated[str, Meta(min_length=1)] | None = None
    """A Python regular expression to search for in each line, instead of `like`."""
    replace: Scalar | None = None
    """The text that replaces every match of `regex`, instead of a `line`."""
    block: str | None = None
    """Several lines, instead of a `line`. An empty block is removed."""
    marker: _Pattern | None = None
    """The marker of the block. The default is `# {mark} PREFLIGHT BLOCK`."""
    match: Literal["first", "last", "all"] | None = None
    """Which lines are replaced if several match. The default is `last`. With `first`, the task also
    uses the first line that matches the pattern in `after` or `before`."""
    validate: list[str] | None = None
    """A command that must
    [accept the new content](file.md#validate-new-content-before-replacing-a-file) before the file
    is replaced."""
    show_diff: bool | None = None
    """Shows or hides the content in the diff, as for [file](file.md)."""
    create: bool | None = None
    """Whether to create a missing file. Unlike in Ansible, the file is created by default. With
    `false`, the task fails if the file is missing. `replace` always needs an existing file."""

    def __post_init__(self) -> None:
        specified = {name for name in self.__struct_fields__ if getattr(self, name) is not None}
        absent = self.ensure == "absent"
        if absent and self.replace is not None:  # ignoring it would remove the matching lines
            raise ValueError("ensure: absent and replace contradict each other: remove one")
        if self.replace is not None and (anchors := specified & {"after", "before"}):
            raise ValueError(
                f"replace and {min(anchors)} are mutually exclusive: replace works on the whole "
                "file, so make regex match only the part that you mean"
            )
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
    edit: LineEdit
    is_skipped: bool = False  # the file has moved, and the playbook edits the new file too

    @cached_property
    def edited(self) -> Edited:
        """The result of the edit. Raises :class:`ModuleError`."""
        if self.is_skipped:
            return Edited(self.file.content or b"", [])
        if self.file.kind == "missing" and self.params.ensure == "absent":
            return Edited(b"", [])
        if self.file.kind == "missing" and self.params.create is False:
            raise ModuleError(f"{self.path} does not exist: check the path, or set create: true")
        if self.file.content is None and self.file.kind != "missing":
            raise ModuleError(f"{self.path} {TOO_LARGE}", obstacle=self.path)
        try:
            return self.edit.apply(self.file.content or b"")
        except ValueError as exc:
            raise ModuleError(f"{self.params.path} {exc}") from exc


class FileLineModule(StateModule[FileLineParams, TextFile]):
    """Reads the file, edits it on the controller, and writes it back atomically."""

    def bind(self, args: Args) -> FileLineParams:
        params = bind(args, FileLineParams)
        line = params.line
        if isinstance(line, str) and (not line.strip() or set(line) & {"\r", "\n", "\0"}):
            hint = ": in YAML, write >- instead of > or |" if line.endswith("\n") else ""
            if "\n" in line.strip():
                hint = ": for several lines, write 'block', or list them in for_each"
            raise invalid(f"line must be one non-empty line, got {line!r}{hint}")
        try:
            params.edit.check()
        except ValueError as exc:
            raise invalid(str(exc)) from exc
        return params

    def title(self, params: FileLineParams) -> str:
        return params.path

    def resources(self, _params: FileLineParams, state: TextFile) -> Sequence[Resource]:
        """Return the path, as written and as the target resolves it."""
        return state.file.resources

    async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
        result = await super().check(args, ctx)
        state = cast("TextFile", result.state)
        for warning in state.edited.warnings:
            ctx.warn(warning.with_text(f"{state.path}: {warning.text}"))
        is_own_block = state.edit.block and not state.edit.absent and ctx.builtin_inputs is None
        if is_own_block and has_default_marker(args):
            in_file = state.edit.block_in(text_of(state.file.content or b""))
            for warning in await erased_block(state.params.path, args, in_file, ctx):
                ctx.warn(warning)
        sshd_lines = state.edit.sshd_lines(state.path, state.edited.content)
        return msgspec.structs.replace(result, sshd_lines=sshd_lines)

    async def inspect(self, params: FileLineParams, ctx: TaskContext) -> TextFile:
        refuse_windows_path("path", params.path)
        path = params.path
        script = _inspection(path, ctx, private_folder=bool(ctx.used_secrets))
        result = await ctx.exec(script, short=True)
        return await text_file(path, parse_path(path, result), params, ctx)

    def diff(self, params: FileLineParams, state: TextFile) -> Diff:
        path, file, missing = state.path, state.file, state.file.kind == "missing"
        if missing and params.ensure == "absent" and not file.unreadable:
            return Diff()
        expect_file(path, file)
        if missing and params.replace is not None:
            raise ModuleError(f"{path} does not exist: create it before replacing text in it")
        if state.edited.content == (file.content or b""):
            return Diff()
        expect_writable(path, file)
        old, new = file.content or b"", state.edited.content
        lines_above = 0
        if max(len(old), len(new)) > MAX_SHOWN_BYTES:
            old, new, lines_above = _excerpts(old, new)
        before = ABSENT if missing else display_content(old)
        change = content_change(path, before, display_content(new))
        if lines_above and not (change.before_kind or change.after_kind):
            change = msgspec.structs.replace(change, first_line=lines_above + 1)
        return Diff(
            changes=[change],
            implied=Permissions().implied_owner(path, file),
            message=f"{path} would be {'created' if missing else 'changed'}",
        )

    def warnings(
        self, params: FileLineParams, state: TextFile, diff: Diff, ctx: TaskContext
    ) -> Sequence[NamedWarning]:
        path, file = params.path, state.file
        if state.is_skipped:
            return []
        if new_path := _moved_to(file):
            message = f"{path} says that it has moved to {new_path}: edit that file"
            return [Warn.FILE_HAS_MOVED.saying(message)]
        warnings = Permissions().write_warnings(path, file, ctx) if diff.changes else []
        warnings += _second_kernel_line(state)
        if _exposes_secret(params, file, ctx):
            problem = f"{path} is to hold a secret, but its mode lets every account read it"
            fix = 'first add a file task with mode: "0600" and create_only: true'
            warning = Warn.READABLE_SECRET.saying(f"{problem}: {fix}", is_advisory=not diff.changes)
            warnings += unless_prepared(warning, path, ctx)
        return warnings

    def forecast(
        self, params: FileLineParams, state: TextFile, diff: Diff, ctx: TaskContext
    ) -> FileForecast:
        file = state.file

        def check_on(content: FileContent) -> CheckResult:
            other_file = msgspec.structs.replace(
                file,
                kind="missing" if content.data is None else "file",
                content=content.data,
                private=file.private or content.is_private,
            )
            other = replace(state, file=other_file)
            return self.check_result(params, other, self.diff(params, other), ctx)

        leaves = state.edited.content if diff.changes else file.content
        is_private = file.private or params.show_diff is False or bool(ctx.used_secrets)
        return FileForecast(
            resource=file.resources[-1],
            leaves=FileContent(leaves, is_private),
            found=FileContent(file.content),
            check_on=check_on,
        )

    def redact(
        self, params: FileLineParams, state: TextFile, changes: list[Change], ctx: TaskContext
    ) -> list[Change]:
        """Hide sensitive content, and the lines in which another task may keep a secret."""
        show_diff = params.show_diff
        may_remove_secret = params.ensure == "absent" and ctx.run.has_secrets
        # The diff of a large file may have a key's body, but not the line that gives it away.
        has_key = bool(changes) and b"PRIVATE KEY-----" in (state.file.content or b"")
        private = state.file.private or may_remove_secret or has_key
        changes = [
            redact_content(change, ctx, private=private, show_diff=show_diff) for change in changes
        ]
        if ctx.run.has_secrets and not show_diff:
            return [without_context(change) for change in changes]
        return changes

    async def change(
        self, params: FileLineParams, state: TextFile, _diff: Diff, ctx: TaskContext
    ) -> Applied[TextFile]:
        """Write the edited file, which keeps its permissions."""
        path, file, content = state.path, state.file, content_of(state.edited.content)
        await expect_valid(params.validate, file.real_path, content, ctx)
        await Permissions().take_over(file, ctx)
        hand_over = Permissions().hand_over_script(file)
        verify = "" if is_windows(ctx) else hand_over + _inspection(path, ctx)
        result, _ = await put_content(path, content, None, ctx, then=verify)
        if hand_over and result is None:
            result = await ctx.exec(verify, short=True)
        message = f"{'created' if file.content is None else 'changed'} {path}"
        if content.size > MAX_SHOWN_BYTES:
            _large_file(file, ctx).keep(state.edited.content)  # to verify it without a download
        if not isinstance(result, ExecResult):
            return Applied(message=message)
        after = parse_path(path, result)
        if after.content is None and after.size is None:
            return Applied(message=message)
        return Applied(state=await text_file(path, after, params, ctx), message=message)


class _Draft(FileLineModule):
    """Edits a copy of the file that ``module`` has read. See ``interfaces/drafts.py``."""

    def __init__(self, module: FileLineModule, original: TextFile) -> None:
        self._module = module
        self._original = original
        self._file = original.file
        self._last_edit = original
        self._searched_bytes = 0

    def takes(self, args: Args) -> bool:
        is_full = self._searched_bytes >= _MAX_DRAFT_BYTES
        return not is_full and _may_join(args, self._original.params.path)

    async def inspect(self, params: FileLineParams, ctx: TaskContext) -> TextFile:
        self._searched_bytes += len(self._file.content or b"")
        return await text_file(self._original.path, self._file, params, ctx)

    async def change(
        self, params: FileLineParams, state: TextFile, _diff: Diff, ctx: TaskContext
    ) -> Applied[TextFile]:
        self._last_edit = state
        self._file = msgspec.structs.replace(self._file, content=state.edited.content)
        return Applied(message=f"changed {state.path}")

    async def save(self, ctx: TaskContext) -> bool:
        last = self._last_edit
        applied = await self._module.change(last.params, last, Diff(), ctx)
        ctx.pipeline.on_changed()
        try:
            saved = applied.state or await self._module.inspect(last.params, ctx)
        except PreflightError as exc:
            message = f"{last.params.path} was changed, but verification failed: {exc.message}"
            raise ModuleError(message, exc.reason) from exc
        return saved.file.content == self._file.content

    async def is_unsaved(self, ctx: TaskContext) -> bool:
        with suppress(PreflightError):
            found = await self._module.inspect(self._original.params, ctx)
            return found.file.content == self._original.file.content
        return False


class _FileLineByRuntime(ByRuntime[FileLineModule]):
    async def open_draft(self, args: Args, following: Args, ctx: TaskContext) -> Draft | None:
        """Read the file, or return ``None`` unless both edits can share a write."""
        module = self.of(ctx)
        params = module.bind(args)
        if not (_may_join(args, params.path) and _may_join(following, params.path)):
            return None
        state = await module.inspect(params, ctx)
        # Only the target can tell the owner and the mode of a file that is created or taken over.
        if state.file.content is None or state.file.is_foreign or state.file.cannot_chmod:
            return None
        return _Draft(module, state)


def _may_join(args: Args, path: str) -> bool:
    """A validator must see each edit."""
    return args.get("path") == path and args.get("validate") is None


def _inspection(path: str, ctx: TaskContext, *, private_folder: bool = False) -> str:
    return path_script(
        path, ctx, sha256=ANY, private_folder=private_folder, max_hashed_bytes=MAX_BYTES
    )


def _large_file(file: PathState, ctx: TaskContext) -> LargeFile:
    from preflight.module_support.paths.large_files import LargeFile  # few runs need it

    return LargeFile.of(file, ctx)


async def text_file(
    path: str, file: PathState, params: FileLineParams, ctx: TaskContext
) -> TextFile:
    """Fetch the content that was too large for the inspection, unless it exceeds the limit."""
    if file.content is None and file.size and file.size <= MAX_BYTES:
        content = await _large_file(file, ctx).read(file, ctx, limit_bytes=MAX_BYTES)
        file = msgspec.structs.replace(file, content=content)
    new_path = _moved_to(file)
    is_skipped = bool(new_path) and any(
        change.resource == path_resource(new_path)
        for effects in ctx.run.planned_effects()
        for change in effects.changes
    )
    context = partial(preceding, params.path, ctx)
    if params.ensure == "absent":
        context = partial(preceding_removal, params.path, msgspec.structs.asdict(params), ctx)
    edit = msgspec.structs.replace(
        params.edit,
        format=format_of(params.path) or format_of(file.real_path),
        preceding=cache(context),
        others=cache(partial(_other_edits, params.path, ctx)),
    )
    return TextFile(path, file, params, edit, is_skipped)


def _other_edits(path: str, ctx: TaskContext) -> list[LineEdit]:
    edits: list[LineEdit] = []
    for args in other_args(path, ctx):
        with suppress(ModuleError):  # that task reports its own mistake
            edits.append(FileLineModule().bind(args).edit)
    return edits


def _second_kernel_line(state: TextFile) -> list[NamedWarning]:
    """Refuse to add a line to a Raspberry Pi's ``cmdline.txt``, of which only one is read."""
    if not _PI_CMDLINE.search(state.path):
        return []
    old, new = (
        sum(map(has_effect, text_of(content).splitlines()))
        for content in (state.file.content or b"", state.edited.content)
    )
    if new <= max(old, 1):
        return []
    line = state.edit.line.strip()
    option = line if re.fullmatch(r"[\w.,:=/@-]+", line) else "quiet"
    pattern = rf"^(?!.*(?<!\S){re.escape(option)}(?!\S))(.+)$"
    message = (
        f"{state.path}: a Raspberry Pi reads only the first line, and the task would add another: "
        f"to append {option} to the first, write only path, regex: '{pattern}' and "
        rf"replace: '\1 {option}'"
    )
    return [Warn.SETTING_WITHOUT_EFFECT.saying(message)]


def _moved_to(file: PathState) -> str:
    """Return the file's new path if it holds only a notice that it has moved."""
    moved = _MOVED.match(file.content or b"")
    return moved[1].decode() if moved else ""


def _exposes_secret(params: FileLineParams, file: PathState, ctx: TaskContext) -> bool:
    """Return whether a secret goes into a public file. A secret that is only matched does not."""
    if params.ensure == "absent" or file.private or file.in_private_folder or is_windows(ctx):
        return False
    text = f"{params.line or ''}\n{params.block or ''}\n{params.replace or ''}"
    return has_secret(text.encode(errors="replace"), ctx)


def _excerpts(old: bytes, new: bytes) -> tuple[bytes, bytes, int]:
    """Return the part of a large file that changes, and how many lines precede it."""
    before, after = old.splitlines(keepends=True), new.splitlines(keepends=True)
    first = _shared_lines(before, after)
    last = _shared_lines(before[first:][::-1], after[first:][::-1])
    first, last = max(0, first - _CONTEXT_LINES), max(0, last - _CONTEXT_LINES)
    old, new = (b"".join(lines[first : len(lines) - last]) for lines in (before, after))
    if max(len(old), len(new)) <= MAX_SHOWN_BYTES:
        return old, new, first
    removed, added = Counter(before) - Counter(after), Counter(after) - Counter(before)
    if removed or added:
        return b"".join(removed.elements()), b"".join(added.elements()), 0
    return old, new, first


def _shared_lines(first: list[bytes], second: list[bytes]) -> int:
    differing = compress(count(), map(ne, first, second))
    return next(differing, min(len(first), len(second)))


def _claims(args: Args) -> Iterator[Claim]:
    path, line, ensure = args.get("path"), args.get("line"), args.get("ensure", "present")
    if ensure == "absent" and line is not None:
        yield Claim(("line", f"a line of {path}", line), EXISTENCE, False)
    block_subject = ("block", path, args.get("marker") or DEFAULT_MARKER)
    if ensure == "absent" and ("block" in args or "marker" in args):
        yield Claim(block_subject, EXISTENCE, False)
    if ensure != "present":
        return
    fix = "put the line into the file's source, or set create_only there"
    yield Claim(("path", path), CONTENT, "edited", fix)
    if line is not None:
        yield Claim(("line", f"a line of {path}", line), EXISTENCE, True)
        selector = [args.get(name) for name in ("like", "regex", "after", "match")]
        if any(selector[:2]):
            fix = "give each line its own like or regex"
            yield Claim(("lines", path, *selector), "same line", line, fix)
    elif block := args.get("block"):
        name = None if args.get("marker") else Warn.SHARED_BLOCK_MARKER
        yield Claim(block_subject, "same block", normal_block(str(block)), OWN_MARKER, warning=name)


def _trial(machine: Machine) -> Trial:
    """A file in the temporary folder."""
    args = {"path": machine.path("lines.txt"), "like": "value=*"}
    create, change = ([("file_line", {**args, "line": f"value={number}"})] for number in (1, 2))
    return Trial(create, change)


def _effects(args: Args) -> Effects:
    touches = on_path("writes", args.get("path"))
    return Effects(touches, claims=tuple(_claims(args)), shares_file=True)


def _new_path(args: Args) -> NewPath | None:
    creates = args.get("create") not in (None, False, "no") and args.get("ensure") != "absent"
    return NewPath(str(args.get("path")), can_set_mode=False) if creates else None


def _intent(args: Args) -> str:
    path, line = args.get("path"), args.get("line")
    pattern, replacement = args.get("like") or args.get("regex"), args.get("replace")
    if args.get("show_diff") is False or has_credential(f"{line}\n{pattern}\n{replacement}"):
        return f"edit {path}"
    if "block" in args or "marker" in args:
        return f"{'remove' if is_absent(args) else 'write'} a block in {path}"
    if is_absent(args):
        return f"remove `{pattern or line}` from {path}"
    if replacement is not None:
        return f"replace `{pattern}` with `{replacement}` in {path}"
    return f"set `{line}` in {path}"


_ANCHOR_RULE = (
    "the pattern must match the whole line, with * instead of a regular expression; as in "
    "Ansible, the last matching line is used, but the task fails if no line matches"
)
_AT_START = (
    "write `{before: '*', match: first}`, which needs a file that is not empty, and replaces the "
    "first match of 'regex' instead of the last"
)
BUILTIN = Builtin(
    FileLineParams,
    _FileLineByRuntime(FileLineModule(), "file_line"),
    Requirements(runtimes=EVERYWHERE, batchable=True),
    validate=FileLineModule().bind,
    category="files",
    effects=_effects,
    intent=_intent,
    commands=("validate",),
    elevation=in_protected_folder("path"),
    ansible={
        "lineinfile": "{path: /etc/app.conf, regex: '^port=', line: port=80}",
        "blockinfile": (
            "{path: /etc/hosts, block: 192.0.2.10 films, marker: '# {mark} ANSIBLE MANAGED BLOCK'}"
        ),
        "ini_file": "{path: /etc/app.ini, after: '[screen]', regex: '^width *=', line: width=800}",
        "replace": "{path: /etc/app.conf, regex: old, replace: new}",
        "win_hosts": (
            r"{path: 'C:\Windows\System32\drivers\etc\hosts', line: 192.0.2.10 films, "
            r"regex: '(?i)^\s*[\d.]+\s+films(?!\S)', match: all}"
        ),
    },
    param_hints={
        "insertafter": f"write `after: 'Defaults*'` for ^Defaults: {_ANCHOR_RULE}",
        "insertbefore": f"write `before: 'exit*'` for ^exit: {_ANCHOR_RULE}",
        "insertafter=EOF insertbefore=EOF": "remove it: new text goes to the end by default",
        "insertbefore=BOF": _AT_START,
        "insertafter=BOF": f"for a block, remove it; for a line, {_AT_START}",
        "backrefs": "write 'replace' instead of 'line' to use the groups of 'regex'; it replaces "
        "only the matched text, and in every line, so make 'regex' match the whole line",
        "mode owner group": "set it in a 'file' task for the same path, after this one",
        "backup": "remove it: no copy of the old file is kept, but a check shows the change",
        "firstmatch": "write 'match: first'",
        "backrefs=false firstmatch=false": "remove it: that is the default",
    },
    trial=_trial,
    new_path=_new_path,
)
