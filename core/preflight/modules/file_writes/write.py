"""One write of a file: its diff, its guards, and the atomic replacement."""

from __future__ import annotations

from functools import partial

import msgspec

from preflight.events import Change
from preflight.interfaces.module import TaskContext
from preflight.interfaces.target import Answer, ExecResult, Query
from preflight.module_support.base import Applied, Diff, run_and_inspect
from preflight.module_support.by_runtime import is_windows
from preflight.module_support.paths.inspection import (
    PathState,
    digest_script,
    expect_writable,
    link_warnings,
    parse_path,
    unless_prepared,
)
from preflight.module_support.paths.permissions import Permissions
from preflight.redaction import has_secret, is_private_mode, readable_secret_warning
from preflight.transfers.content import Content, Written, put_content
from preflight.transfers.staging import with_sent
from preflight.transfers.target_files import has_leftover
from preflight.transfers.validator import expect_valid
from preflight.warnings import NamedWarning


class FileWrite(msgspec.Struct, frozen=True, kw_only=True):
    """What a task is about to do to the file at ``path``, which an inspection has ``found``.

    ``content`` is ``None`` if the file keeps its content. A relative mode in ``permissions`` must
    have been resolved. ``validate`` is the task's param. On POSIX, the ``precondition`` runs
    before new content is written.
    """

    path: str
    found: PathState
    content: Content | None
    permissions: Permissions = Permissions()
    validate: list[str] | None = None
    precondition: str = ""

    @property
    def is_private(self) -> bool:
        """Whether the file is or will be private, so that a diff must not show its content."""
        return self.found.private or is_private_mode(self.permissions.mode)

    def diff(self, *content_changes: Change) -> Diff:
        """Add the changes of the permissions. Raises if this account cannot make the write."""
        path, found, permissions = self.path, self.found, self.permissions
        is_new = found.kind == "missing"
        changes = permissions.diff(path, found, replaced=self.content is not None and not is_new)
        implied = permissions.implied_mode(path, found)
        if self.content is None:
            return Diff(changes=changes, implied=implied)
        if not found.link:
            expect_writable(path, found)
        return Diff(
            changes=[*content_changes, *changes],
            implied=implied + permissions.implied_owner(path, found),
            steps={"write": True},
            message=f"{path} would be {'created' if is_new else 'changed'}",
        )

    def warnings(self, ctx: TaskContext) -> list[NamedWarning]:
        """Return the warnings about the file's owner, and about a link that leads into memory."""
        if self.content is None:
            return []
        path, found, permissions = self.path, self.found, self.permissions
        return [
            *permissions.owner_warnings(path, found, ctx),
            *permissions.heir_warnings(path, found.heir),
            *link_warnings(path, found.real_path, ctx),
        ]

    @property
    def is_left_readable(self) -> bool:
        """Whether every account can read the file, although the task has not asked for that."""
        found = self.found
        return not (found.private or found.in_private_folder or self.permissions.decides_reading)

    def secret_warnings(self, data: bytes, ctx: TaskContext) -> list[NamedWarning]:
        """Refuse to put one of the task's secrets, if ``data`` has any, into a readable file."""
        if not (self.is_left_readable and has_secret(data, ctx)):
            return []
        warning = readable_secret_warning(self.path, windows=is_windows(ctx))
        if is_windows(ctx):  # any earlier task of a dry run may restrict the folder
            return [] if ctx.unapplied else [warning]
        if ctx.builtin_inputs is not None:  # the validation has judged the action's files
            return []
        return unless_prepared(warning, self.path, ctx)

    async def commit(self, ctx: TaskContext, inspection: Query) -> Applied[PathState]:
        """Validate the content, replace the file atomically, and set its permissions.

        The ``inspection`` shares the last round trip if it can. If it cannot, or if it is empty,
        the result has no state, and the caller has to inspect the file again.
        """
        if is_windows(ctx):
            answer, sent_bytes = await self._commit_on_windows(ctx, inspection)
        else:
            answer, sent_bytes = await self._commit_on_posix(ctx, str(inspection))
        verb = "created" if self.found.kind == "missing" else "changed"
        message = with_sent(f"{verb} {self.path}", sent_bytes)
        return Applied(state=self._parse(answer, ctx) if inspection else None, message=message)

    async def _commit_on_windows(self, ctx: TaskContext, inspection: Query) -> Written:
        if self.content is None:
            return Written()
        path = self.found.real_path
        await expect_valid(self.validate, path, self.content, ctx)
        return await put_content(path, self.content, None, ctx, then=inspection, old=self.found)

    async def _commit_on_posix(self, ctx: TaskContext, inspection: str) -> Written:
        path, found, content, permissions = self.path, self.found, self.content, self.permissions
        # This script gives a new file in an account's home folder to that account.
        finish, sent_bytes = permissions.hand_over_script(found), None
        if content is not None:
            if found.missing_parents:
                await permissions.create_parents(path, ctx)
            await expect_valid(self.validate, found.real_path, content, ctx, permissions)
            mode = await permissions.prepare_write(found, ctx)
            put = partial(
                put_content, path, content, mode, ctx, old=found, precondition=self.precondition
            )
            # Unless the task sets an owner or a group, the upload can do all that is left.
            if permissions.owner is None and permissions.group is None:
                is_simple = inspection and self._only_content_matters
                then = digest_script(path) if is_simple else finish + inspection
                written = await put(then=then)
                if finish and written.inspection is None:  # this upload could not run the script
                    return written._replace(inspection=await ctx.exec(then, short=True))
                return written
            _, sent_bytes = await put()
        finish += permissions.restoring_mode(found).apply_script(path)
        error = f"cannot set the permissions of {path}"
        answer = await run_and_inspect(finish, inspection, ctx, error=error, short=True)
        return Written(answer, sent_bytes)

    @property
    def _only_content_matters(self) -> bool:
        """Whether the file's digest is enough to verify the write."""
        permissions, found = self.permissions, self.found
        return not (permissions or permissions.hand_over_script(found) or has_leftover(found))

    def _parse(self, answer: Answer | None, ctx: TaskContext) -> PathState | None:
        """Return the state after the write, unless the answer leaves the content in doubt."""
        content = self.content
        if answer is None:
            return None
        if not isinstance(answer, ExecResult):
            from preflight.transfers.windows.target_files import parse_inspection

            is_intact = content is not None and answer.get("sha256") == content.sha256
            return parse_inspection(self.path, answer, ctx) if is_intact else None
        if content is not None and self._only_content_matters:
            after = msgspec.structs.replace(self.found, kind="file", sha256=content.sha256)
            return after if answer.text.startswith(content.sha256) else None
        after = parse_path(self.path, answer)
        return None if after.kind == "file" and content and not after.sha256 else after
