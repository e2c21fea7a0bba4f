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
position](../limits.md#where-file_line-looks-for-the-old-line-near-an-anchor).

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

Two tasks with the same `name`, or with the same explicit `marker`, mean the same block, unless both
run in one apply. A copy of a playbook can therefore edit the block of its original. Any other task
fails with `shared_block_marker` instead of erasing the block.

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
from collections.abc import Iterator
from contextlib import suppress
from functools import cache, partial
from typing import Annotated, Literal, cast

import msgspec
from msgspec import Meta

from preflight.errors import ModuleError
from preflight.events.masking.credentials import has_credential
from preflight.interfaces.effects import EXISTENCE, Claim
from preflight.interfaces.module import Args, CheckResult, TaskContext
from preflight.interfaces.resources import path_resource
from preflight.module_support.effects import is_absent
from preflight.module_support.line_edit import (
    DEFAULT_MARKER,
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
    Scalar,
    as_text,
    invalid,
)
from preflight.module_support.paths.inspection import (
    PathState,
)
from preflight.module_support.sections import format_of, has_effect
from preflight.module_support.trial import Machine, Trial
from preflight.modules.file_writes.editor import Edited, EditedFile, EditParams, FileEditor
from preflight.system.patterns import lazy_pattern
from preflight.warnings import NamedWarning, Warn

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
_PI_CMDLINE = lazy_pattern(r"(^|/)boot/(.+/)?cmdline\.txt$")
# Raspberry Pi OS leaves such a note in /boot/config.txt and /boot/cmdline.txt.
_MOVED = re.compile(rb"DO NOT EDIT THIS FILE\s+.* has moved to (/[\w/.-]+)")


class FileLineParams(EditParams, frozen=True, kw_only=True):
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
    """The text that replaces every match of `regex`, instead of a `line`. The file must exist."""
    block: str | None = None
    """Several lines, instead of a `line`. An empty block is removed."""
    marker: _Pattern | None = None
    """The marker of the block. The default is `# {mark} PREFLIGHT BLOCK`."""
    match: Literal["first", "last", "all"] | None = None
    """Which lines are replaced if several match. The default is `last`. With `first`, the task also
    uses the first line that matches the pattern in `after` or `before`."""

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
        super().__post_init__()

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


class FileLineModule(FileEditor[FileLineParams]):
    params_type = FileLineParams

    def bind(self, args: Args) -> FileLineParams:
        params = super().bind(args)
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

    def edit(self, params: FileLineParams, file: PathState, ctx: TaskContext) -> Edited:
        path, old = params.path, file.content or b""
        if file.kind == "missing" and params.ensure == "absent":
            return Edited(b"")
        if file.kind == "missing" and params.replace is not None:
            raise ValueError("does not exist: create it before replacing text in it")
        new_path = _moved_to(old)
        if new_path and _is_changed_by_playbook(new_path, ctx):
            return Edited(old)
        new, warnings = _edit_in_playbook(params, file, ctx).apply(old)
        warnings = [each.with_text(f"{path}: {each.text}") for each in warnings]
        if new_path:
            message = f"{path} says that it has moved to {new_path}: edit that file"
            return Edited(new, [Warn.FILE_HAS_MOVED.saying(message), *warnings])
        return Edited(new, [*_second_kernel_line(params, old, new), *warnings])

    async def finish_check(self, args: Args, result: CheckResult, ctx: TaskContext) -> CheckResult:
        state = cast("EditedFile[FileLineParams]", result.state)
        edit = _edit_in_playbook(state.params, state.file, ctx)
        is_own_block = edit.block and ctx.builtin_inputs is None
        if is_own_block and has_default_marker(args):
            in_file = edit.block_in(text_of(state.file.content or b""))
            for warning in await erased_block(state.params.path, args, in_file, ctx):
                ctx.warn(warning)
        sshd_lines = edit.sshd_lines(state.path, state.edited.content)
        return msgspec.structs.replace(result, sshd_lines=sshd_lines)

    def claims(self, args: Args) -> Iterator[Claim]:
        return _claims(args)


def _edit_in_playbook(params: FileLineParams, file: PathState, ctx: TaskContext) -> LineEdit:
    """Return the edit, which knows the file's format and the playbook's other edits of it."""
    context = partial(preceding, params.path, ctx)
    if params.ensure == "absent":
        context = partial(preceding_removal, params.path, msgspec.structs.asdict(params), ctx)
    return msgspec.structs.replace(
        params.edit,
        format=format_of(params.path) or format_of(file.real_path),
        preceding=cache(context),
        others=cache(partial(_other_edits, params.path, ctx)),
    )


def _other_edits(path: str, ctx: TaskContext) -> list[LineEdit]:
    edits: list[LineEdit] = []
    for args in other_args(path, ctx):
        with suppress(ModuleError):  # that task reports its own mistake
            edits.append(_MODULE.bind(args).edit)
    return edits


def _second_kernel_line(params: FileLineParams, old: bytes, new: bytes) -> list[NamedWarning]:
    """Refuse to add a line to a Raspberry Pi's ``cmdline.txt``, of which only one is read."""
    if not _PI_CMDLINE.search(params.path):
        return []
    before, after = (sum(map(has_effect, text_of(each).splitlines())) for each in (old, new))
    if after <= max(before, 1):
        return []
    line = params.edit.line.strip()
    option = line if re.fullmatch(r"[\w.,:=/@-]+", line) else "quiet"
    pattern = rf"^(?!.*(?<!\S){re.escape(option)}(?!\S))(.+)$"
    message = (
        f"{params.path}: a Raspberry Pi reads only the first line, and the task would add another: "
        f"to append {option} to the first, write only path, regex: '{pattern}' and "
        rf"replace: '\1 {option}'"
    )
    return [Warn.SETTING_WITHOUT_EFFECT.saying(message)]


def _moved_to(content: bytes) -> str:
    """Return the file's new path if it holds only a notice that it has moved."""
    moved = _MOVED.match(content)
    return moved[1].decode() if moved else ""


def _is_changed_by_playbook(path: str, ctx: TaskContext) -> bool:
    changes = (change for effects in ctx.run.planned_effects() for change in effects.changes)
    return any(change.resource == path_resource(path) for change in changes)


def _claims(args: Args) -> Iterator[Claim]:
    path, line, ensure = args.get("path"), args.get("line"), args.get("ensure", "present")
    if ensure == "absent" and line is not None:
        yield Claim(("line", f"a line of {path}", line), EXISTENCE, False)
    block_subject = ("block", path, args.get("marker") or DEFAULT_MARKER)
    if ensure == "absent" and ("block" in args or "marker" in args):
        yield Claim(block_subject, EXISTENCE, False)
    if ensure != "present":
        return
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
_MODULE = FileLineModule()
BUILTIN = _MODULE.declaration._replace(
    intent=_intent,
    ansible={
        "lineinfile": "{path: /etc/app.conf, regex: '^port=', line: port=80}",
        "blockinfile": (
            "{path: /etc/hosts, block: 192.0.2.10 films, marker: '# {mark} ANSIBLE MANAGED BLOCK'}"
        ),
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
        "backup": "remove it: no copy of the old file is kept, but a check shows the change",
        "firstmatch": "write 'match: first'",
        "backrefs=false firstmatch=false": "remove it: that is the default",
    },
    trial=_trial,
)
