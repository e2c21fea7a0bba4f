"""Keep a plugin's diffs and writes from exposing secrets, as ``file`` and ``file_line`` do.

A plugin returns its diff as plain text, and does not know which files are private. The host
therefore keeps one :class:`FileRules` for each task on each target. ``module.py`` gives it the
task's params, the handle operations tell it what the plugin reads and writes, and
:meth:`FileRules.judge` then decides how much of each change may be shown.

- A change is about a *file* if its ``path`` is absolute, or starts with a file that the task has
  read. Its content is shown only once the target has said that the file is *public*, which means
  that every account can read it. That takes one more round trip, and only for a check with a diff.
- Any other change is about a *setting*, such as a projector's input. It is hidden only if it looks
  like a credential.
- The task's param ``show_diff`` overrides both rules. So does a default of false in the schema.

The same object finds the plugin's source files on the controller, and gives each warning once.
"""

from __future__ import annotations

import asyncio
import re
from collections import deque
from collections.abc import AsyncGenerator, Collection, Iterable
from contextlib import asynccontextmanager
from pathlib import Path
from typing import cast

from msgspec import UNSET
from msgspec.structs import replace

from preflight.errors import PreflightError
from preflight.events import Change
from preflight.events.changed_lines import without_context
from preflight.events.from_text.changes import has_only_hashes
from preflight.events.masking.credentials import has_credential
from preflight.events.plain_change import PlainChange
from preflight.interfaces.module import Args, CheckResult, ItemResult, OnItemResult, TaskContext
from preflight.interfaces.target import NO_SHELL
from preflight.parsing.modes import known_mode
from preflight.parsing.nested import as_dict
from preflight.plugins.discovery import DiscoveredPlugin
from preflight.plugins.privacy import is_windows, public_files, warnings_of_write
from preflight.project.playbook.plugin_sources import SourceLookup
from preflight.redaction import (
    has_secret,
    hidden,
    is_private_mode,
    is_sensitive,
    may_show,
    readable_secret_warning,
)
from preflight.system import packed
from preflight.warnings import NamedWarning, Warn

SCANNED_BYTES = 256 * 1024
"""How much of a file is searched for secrets."""

_ABSOLUTE = re.compile(r"/|\\\\|[A-Za-z]:[/\\]")
_OCTAL = re.compile(r"[0-7]{3,5}")
_PERMISSIONS = ("mode", "owner", "group")
_PART_OF_FILE = re.compile(r"(?<=..)(:|#| ?\[| \()[^/\\]*$")  # as in /srv/site.db:pin
_AFTER_NAME = re.compile(r"$|[ :#\[]")


class FileRules:
    """What the host has learned about the files of one task on one target."""

    def __init__(self) -> None:
        self.is_bundled = False
        self._start = Path()  # the last folder to search for a source
        self._params: Args | None = None  # those that the plugin's schema declares, if it has one
        self._show_diff: dict[int, bool] = {}  # the param show_diff, by item
        self._modes: dict[int, str] = {}  # the param mode in octal, by item
        self._read: set[str] = set()  # the paths that the plugin has read
        self._private: set[str] = set()  # the files that were private at any time during the task
        self._from_builtins: dict[PlainChange, Change] = {}  # already redacted
        self._implied: dict[int, dict[Change, None]] = {}  # by item, in order
        self._mirrors: dict[str, tuple[int, Path]] = {}  # an item and its source, by folder
        self._missing_sources: dict[int, Path] = {}  # by item
        self._warned: set[NamedWarning] = set()

    @staticmethod
    def of(ctx: TaskContext) -> FileRules:
        """Return the rules of the context's task, which all items of a loop share."""
        if __name__ not in ctx.loop_notes:
            ctx.loop_notes[__name__] = FileRules()
        return cast("FileRules", ctx.loop_notes[__name__])

    def prepare(
        self, index: int, args: Args, schema: object, plugin: DiscoveredPlugin, ctx: TaskContext
    ) -> dict[str, object]:
        """Record an item's params, and return them with their declared paths in full."""
        self.is_bundled = plugin.start is not None  # only a bundle sets one
        self._start = plugin.last_source_folder
        self._params = as_dict(as_dict(schema).get("properties")) if schema else None
        if isinstance(show_diff := args.get("show_diff"), bool):
            self._show_diff[index] = show_diff
        elif as_dict(as_dict(self._params).get("show_diff")).get("default") is False:
            self._show_diff[index] = False
        if (mode := known_mode(args.get("mode"))) is not None:
            self._modes[index] = f"{mode:04o}"
        lookup = self._lookup(ctx)
        if plugin.expects_full_paths:
            return lookup.with_full_paths(args, schema, guess_from=plugin.folder)
        for warning in lookup.undeclared_paths(args, schema, plugin.folder):
            if ctx.run.warning_gate.policy.is_error(warning.name):
                ctx.warn(warning)  # each time, because an error stops only the item that reports it
            else:
                self.warn(warning, ctx)
        return lookup.with_full_paths(args, schema)

    def find_source(self, name: str, ctx: TaskContext) -> Path:
        source = self._lookup(ctx).find(name)
        if not packed.exists(source):
            self._missing_sources[ctx.item_index] = source
        return source

    def with_cause(self, failure: PreflightError, index: int) -> PreflightError:
        """If an item failed because its source file is missing, record that in the failure.

        In a dry run, the task then waits only for an earlier change to that file, and not for
        just any earlier change.
        """
        source = self._missing_sources.get(index)
        if source is not None and source.name in failure.message:
            failure.depends_on = (str(source),)
        return failure

    def _lookup(self, ctx: TaskContext) -> SourceLookup:
        return SourceLookup(ctx.source_folders or [ctx.folder], self._start)

    def warn(self, warning: NamedWarning, ctx: TaskContext) -> None:
        """Warn once, although the check and the apply both meet the cause."""
        if warning not in self._warned:
            self._warned.add(warning)
            ctx.warn(warning)

    def show_diff(self, index: int) -> bool | None:
        return self._show_diff.get(index)

    def record_read(self, path: str, data: bytes, ctx: TaskContext) -> None:
        """Note a file's content, since the plugin's diff may have only a part of it."""
        self._read.add(path)
        if is_sensitive(_as_text(data), ctx):
            self._private.add(path)

    def record_mirror(self, folder: str, source: Path, ctx: TaskContext) -> None:
        """Note a copy with ``delete``, and warn if another item has the same folder."""
        index, other = self._mirrors.setdefault(folder.rstrip("/"), (ctx.item_index, source))
        if index != ctx.item_index and other != source:
            self.warn(
                Warn.CONFLICTING_TASKS.saying(
                    f"two items delete each other's files in {folder}: give each a folder"
                ),
                ctx,
            )

    def record_builtin(self, changes: Iterable[Change]) -> None:
        """Note the changes of ``compare``, which the plugin may pass on."""
        self._from_builtins.update((PlainChange.of(change), change) for change in changes)

    def record_implied(self, changes: Iterable[Change], ctx: TaskContext) -> None:
        """Note what ``compare`` found beside its changes, such as the owner of a new file."""
        self._implied.setdefault(ctx.item_index, {}).update(dict.fromkeys(changes))

    async def refuse_if_exposed(self, path: str, data: bytes, ctx: TaskContext) -> None:
        """Raise before a write without a mode shows one of the task's secrets to every account.

        Any other secret only warns, since the content may have the same word by chance.
        """
        text = _as_text(data)
        if not ctx.holds_secret(text):
            return
        if has_secret(data, ctx):
            if await warnings_of_write(Warn.READABLE_SECRET, path, data, ctx):
                self._warn_of_secret(path, ctx, is_certain=True)
                ctx.raise_if_refused()
        elif await public_files([path], ctx):
            self._warn_of_secret(path, ctx)

    def _warn_of_secret(self, path: str, ctx: TaskContext, *, is_certain: bool = False) -> None:
        # An earlier task of a dry run may restrict the file, or on Windows its folder.
        if any(is_windows(ctx) or touch.path == path for touch in ctx.unapplied):
            return
        takes_mode = "mode" in (self._params or ())
        warning = readable_secret_warning(path, windows=is_windows(ctx), takes_mode=takes_mode)
        if is_certain and not ctx.dry_run:
            ctx.warn(warning)
        else:
            self.warn(warning.name.saying(warning.text, is_advisory=True), ctx)

    async def applied_to(self, check: CheckResult, ctx: TaskContext) -> CheckResult:
        """Return a check with the diff that may be shown."""
        public = await public_files(self.files_in(check.changes, ctx), ctx)
        return self.judge(check, ctx.item_index, public, ctx)

    def files_in(self, changes: Iterable[Change], ctx: TaskContext) -> list[str]:
        """Return the files whose content the changes would show."""
        changes = map(self._with_known_facts, changes)
        files = {self._file_of(change, ctx) for change in changes if self._has_content(change)}
        return sorted({name for file in files - {""} for name in _readings(file)})

    def judge(
        self, check: CheckResult, index: int, public: Collection[str], ctx: TaskContext
    ) -> CheckResult:
        """Return the check of item ``index``, with the changes that may be shown in ``redacted``.

        ``public`` holds those of the files from :meth:`files_in` that every account can read.
        """
        if not check.changes:
            return check
        # A change from None to an empty string, although no change is needed, means that a file
        # editor did not find its file.
        lacks_file = any((each.before, each.after) == (None, "") for each in check.changes)
        if lacks_file and not check.needs_change:
            return replace(check, changes=[], cannot_tell=True)
        check = replace(check, changes=[*map(self._with_known_facts, check.changes)])
        modes = {each.subject: each.after for each in check.changes if each.attribute == "mode"}
        shown: list[Change] = []
        for change in check.changes:
            if not self._has_content(change):
                shown.append(change)
            elif file := self._file_of(change, ctx):
                # The mode that the file will have, from the plugin's diff or else from the params.
                mode = modes.get(file) or self._modes.get(index, "")
                is_public = all(name in public for name in _readings(file))
                becomes_private = _OCTAL.fullmatch(mode) and is_private_mode(int(mode, 8))
                if not is_public or becomes_private:
                    self._private.add(file)
                elif not mode and self._would_expose(change.after or "", ctx):
                    self._warn_of_secret(file, ctx)
                shown.append(self._shown_content(change, file, index, ctx))
            else:
                shown.append(self._shown_setting(change, index, ctx))
        return replace(check, redacted=shown, implied=[*self._implied.pop(index, ())])

    def _would_expose(self, text: str, ctx: TaskContext) -> bool:
        """Return whether a dry run can tell that writing ``text`` will expose a secret."""
        # A plugin without the param "mode" may choose a mode in its apply.
        is_mode_known = is_windows(ctx) or "mode" in (self._params or ())
        return ctx.dry_run and is_mode_known and ctx.holds_secret(text)

    def _with_known_facts(self, change: Change) -> Change:
        """Prefer what the host has seen to what the text of a change suggests."""
        if original := self._from_builtins.get(PlainChange.of(change)):
            return original
        # If the plugin has read the whole path as a file, its end is not an attribute.
        is_name = change.path in self._read and change.subject not in self._read
        return replace(change, attribute=UNSET) if is_name else change

    def _has_content(self, change: Change) -> bool:
        """Return whether a change may show content that has not been redacted yet."""
        if PlainChange.of(change) in self._from_builtins or change.attribute in _PERMISSIONS:
            return False
        return not has_only_hashes(change)

    def _file_of(self, change: Change, ctx: TaskContext) -> str:
        """Return the file that a change is about, or an empty string for a setting."""
        path = change.path
        if ctx.target.info.runtime_kind == NO_SHELL or "\0" in path:
            return ""
        # A path such as "site.db:pin" names a part of a file. Take the longest file that was read.
        starts = [path[: end.start()] for end in _AFTER_NAME.finditer(path)]
        read = next((start for start in reversed(starts) if start in self._read), "")
        return read or (path if _ABSOLUTE.match(path) else "")

    def _shown_content(self, change: Change, file: str, index: int, ctx: TaskContext) -> Change:
        lines = without_context(change, ctx.mask)
        may_remove_secret = ctx.run.has_secrets and bool(lines.before) and not lines.after
        names_credential = has_credential(f"{change.path}=value")
        private = file in self._private or may_remove_secret or names_credential
        # A secret among a plugin's params is often a token for a service, and in no file.
        by_content = replace(ctx, used_secrets=())
        is_shown = may_show(change, by_content, private=private, show_diff=self.show_diff(index))
        return lines if is_shown else self._hidden(change)

    def _shown_setting(self, change: Change, index: int, ctx: TaskContext) -> Change:
        show_diff = self.show_diff(index)
        if show_diff is None:
            show_diff = not has_credential(f"{change.path}={change.before}\n{change.after}")
        return ctx.hide_replaced_secrets([change])[0] if show_diff else self._hidden(change)

    def _hidden(self, change: Change) -> Change:
        return hidden(change, can_show=self._params is None or "show_diff" in self._params)


@asynccontextmanager
async def with_file_rules(report: OnItemResult, ctx: TaskContext) -> AsyncGenerator[OnItemResult]:
    """Pass a batch's results on in order, each with the diff that may be shown.

    The results that arrive while the target is being asked share the next round trip. If the block
    is cancelled or fails, those that still wait are reported with their content hidden.
    """
    rules, waiting = FileRules.of(ctx), deque[ItemResult]()
    askers: list[asyncio.Task[None]] = []  # they ask the target which files are public

    def pass_on(count: int, public: Collection[str]) -> None:
        """Report the ``count`` oldest results that are waiting."""
        for _ in range(count):
            result = waiting.popleft()
            if result.failure is not None:
                result = replace(result, failure=rules.with_cause(result.failure, result.index))
            if _changes_of(result):
                check = result.check or CheckResult(
                    needs_change=result.needs_change,
                    message=result.message,
                    changes=result.changes,
                    cannot_predict=result.cannot_predict,
                )
                result = replace(result, check=rules.judge(check, result.index, public, ctx))
            report(result)

    async def ask() -> None:
        while count := len(waiting):
            changes = [change for result in waiting for change in _changes_of(result)]
            pass_on(count, await public_files(rules.files_in(changes, ctx), ctx))

    def on_result(result: ItemResult) -> None:
        waiting.append(result)
        if len(waiting) > 1:  # an asker is at work, and takes this result in its next round
            return
        if rules.files_in(_changes_of(result), ctx):
            askers.append(asyncio.create_task(ask()))
        else:
            pass_on(1, ())

    try:
        yield on_result
        await asyncio.gather(*askers)
    finally:
        stopping = [asker for asker in askers if asker.cancel()]
        pass_on(len(waiting), ())
        if stopping:
            await asyncio.wait(stopping)


def _readings(path: str) -> set[str]:
    """Return the files that a change's path may mean: itself, or one that it names a part of."""
    return {path, _PART_OF_FILE.sub("", path)}


def _changes_of(result: ItemResult) -> list[Change]:
    return (result.check or result).changes


def _as_text(data: bytes) -> str:
    """Return the start of a text file, or "" for a binary one."""
    is_utf16 = data.startswith((b"\xff\xfe", b"\xfe\xff"))
    text = data[:SCANNED_BYTES].decode("utf-16" if is_utf16 else "utf-8", "replace")
    return "" if "\0" in text else text
