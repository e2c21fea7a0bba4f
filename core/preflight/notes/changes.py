"""A target's change notes (last-change files): who last applied each playbook, from which commit.

They stop a run (``Warn.NEWER_COMMIT``) before it undoes work that its checkout does not have.
Each note is one short line in a file of its own, because a run compares its commit with those of
all playbooks. The login fetches them into ``Account.change_notes``.
"""

from __future__ import annotations

import asyncio
import json
from collections.abc import Awaitable, Callable, Iterator, Mapping
from contextlib import suppress
from datetime import datetime
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Literal

import msgspec
from msgspec.structs import replace

from preflight.advice import Advice
from preflight.events import LastChange, NewerCommit
from preflight.events.types import timestamp
from preflight.interfaces.logins import without_logins
from preflight.interfaces.target import Account, Target
from preflight.notes.storage import (
    JournalEntry,
    JournalLine,
    JournalTask,
    exchange,
    is_plausible,
    name_digest,
)
from preflight.project.checkout import Checkout, find_edit
from preflight.project.inventory.hosts import Place
from preflight.system.accounts import user_name
from preflight.system.threads import run_in_thread
from preflight.warnings import NamedWarning, Warn
from preflight.warnings.names import OwnCommitWarning

if TYPE_CHECKING:
    from preflight.notes.identity import Identity, LogIn

IfLocked = Literal["default", "wait", "leave", "pass", "join"]
"""What an apply does if another holds a machine's lock. Only ``pass`` makes that other one fail."""

Confirm = Callable[[], Awaitable[None]]
"""Raises if an apply that has written a note since the login, as during an upload, has passed."""
SendLine = Callable[[JournalLine], Awaitable[None]]
"""Adds a line to the journal, in a round trip that it makes anyway."""

_SHORT_HASH = 7
_NO_NOTE = b"-"  # differs from every note, whereas an empty text would not be compared
_GO_BACK = f"or {Advice.GO_BACK.format(warning=Warn.NEWER_COMMIT)}"


class ChangeNote(msgspec.Struct, frozen=True, kw_only=True):
    """The apply that last began a change on a target with ``playbook``. A file format."""

    version: Literal[1] = 1
    project: str
    playbook: str
    run: str
    user: str
    at: Annotated[datetime, msgspec.Meta(tz=True)]
    commit: Annotated[str, msgspec.Meta(pattern=r"\A[0-9a-f]*\Z")] = ""
    branch: str = ""
    has_edits: bool = False
    first_edit: str = ""
    editor: str = ""
    committed_at: int = 0
    authorship: str = ""
    folder: str = ""
    roots: frozenset[str] = frozenset()
    files_at: int = 0  # since 0.18.0, like the next fields; see Checkout
    variant: str = ""
    twins: int = 0
    owner: str = ""
    may_have_extra_vars: bool = True  # from `-e`, which earlier releases did not note
    has_ended: bool = False  # only 0.18.0 sets it, for its way of finding overlaps

    def is_repeat_of(self, other: ChangeNote) -> bool:
        """Return whether both runs apply the same: one commit, without edits and without ``-e``."""
        if any(note.has_edits or note.may_have_extra_vars for note in (self, other)):
            return False
        return bool(self.commit) and self.commit == other.commit

    def is_by_same_person(self, other: ChangeNote) -> bool:
        return self.is_by(other.user, other.owner)

    def is_by(self, user: str, owner: str) -> bool:
        """Compare the user names, and also the Git addresses if both are known."""
        are_owners_known = bool(self.owner and owner)
        return self.user == user and (self.owner == owner or not are_owners_known)

    def summary(self) -> LastChange:
        return LastChange(
            commit=self.commit,
            has_edits=self.has_edits,
            user=self.user,
            at=timestamp(self.at.timestamp()),
            playbook=self.playbook,
            run_id=self.run,
        )


class ChangeSettings(msgspec.Struct, frozen=True, kw_only=True):
    """What the change trackers of one run share. Tasks are given by their keys."""

    note: ChangeNote  # that this run writes
    checkout: Checkout
    certain_tasks: frozenset[str]  # to apply one is to change the target
    uncertain_tasks: frozenset[str]  # only their ``changed_when`` tells
    playbook_files: frozenset[str] = frozenset()  # the playbook and its imports, named as in notes
    own_runs: frozenset[str] = frozenset()  # the ids of the runs that this checkout has recorded
    runs_all_tasks: bool = True
    is_bundle: bool = False
    only_checks: bool = False  # and saves no review, so that nothing can be undone
    project_folder: str = ""  # empty if Git cannot be asked about it again
    if_locked: IfLocked = "default"
    retried_run: str = ""
    places: dict[str, Place] = {}  # of the inventory's remote hosts, by name


class ChangeTracker:
    """Compares one target's change notes with this checkout, and writes this run's note.

    The *opening* write comes before the first change if possible. The note is then there even if
    the run is cancelled, or cuts its own connection. An upload to a staging folder is no change
    yet. The note is corrected if a task sends an edit that was saved during the run. The opening
    write also adds a line to the target's journal, and the *closing* write after the last task adds
    another. The caller holds the machine's lock.
    """

    def __init__(
        self,
        settings: ChangeSettings | None = None,
        tell: Callable[[str], None] = lambda _: None,
        entry: Callable[[], JournalEntry | None] = lambda: None,
    ) -> None:
        self._settings = settings
        self._tell = tell
        self._entry = entry
        self._known = ""  # the text of the note that this run has written
        self._is_open = False  # the journal may have a line that says so
        self._account: Account | None = None  # as the last login found it
        self._identity: Identity | None = None  # likewise
        self._has_tried = False
        self._writing = asyncio.Lock()  # background tasks wait for the note too
        self.written: LastChange | None = None
        self.overrules_note = False
        """Whether a finished apply replaces the note even if it changes nothing."""

    def newer_commit(self, account: Account) -> NewerCommit | None:
        """Return the target's newest commit of this project that an apply could undo."""
        if (settings := self._settings) is None:
            return None
        return newer_commit(account, settings.note.project, settings.checkout)

    def compare(self, account: Account) -> NamedWarning | None:
        """Return a warning if an apply could undo work on the target. A check is only advised."""
        if (settings := self._settings) is None:
            return None
        self._account = account
        self.overrules_note = _is_overruled(account, settings)
        if warning := _warning(account, settings):
            warning.is_advisory = settings.only_checks
        return warning

    async def identify(
        self, target: Target, log_in: LogIn, *, is_apply: bool, is_allowed: bool
    ) -> None:
        """After each login, find out whether this is ``other_machine``: see ``Identity.verify``."""
        if self._settings and target.name in self._settings.places:
            from preflight.notes.identity import Identity  # a local run does not need it

            self._identity = Identity(target, self._settings.places)
            await self._identity.verify(log_in, is_apply=is_apply, is_allowed=is_allowed)

    @property
    def other_machine(self) -> NamedWarning | None:
        """A warning if the machine was last changed as another host of the inventory."""
        return self._identity.warning if self._identity else None

    def has_work_of(self, account: Account, run: str) -> bool:
        """Return whether Git shows that this checkout has all that a run has applied."""
        if (settings := self._settings) is None:
            return False
        is_comparable = any(note.run == run for note in _notes_to_compare(account, settings))
        return is_comparable and _warning(account, settings) is None

    def applies_since_login(self, account: Account) -> str:
        """Describe the applies of other playbooks that a later login has found, or return ""."""
        if not (self._account and self._settings):
            return ""
        own, earlier = self._settings.note, {(n.run, n.at) for n in _notes(self._account)}
        notes = (n for n in _notes(account) if (n.run, n.at) not in earlier)
        others = (n for n in notes if (n.project, n.playbook) != (own.project, own.playbook))
        return " and ".join(map(_describe_run, others))

    async def overrule_note(self, target: Target) -> None:
        """Write this run's note even though nothing changed. See ``overrules_note``."""
        async with self._writing:
            if self._settings and not self._has_tried:
                await self._write(target, self._journal_line(target, ()))

    async def before_change(
        self, target: Target, task: str, confirm: Confirm | None = None
    ) -> None:
        """Make the opening write, unless only ``changed_when`` tells of a change."""
        if self._settings is None or task in self._settings.certain_tasks:
            await self._open(target, confirm)

    async def after_tasks(self, target: Target, statuses: Mapping[str, str]) -> None:
        """Write the note if a task with ``changed_when`` has turned out to change the target."""
        settings = self._settings
        if settings and any(statuses.get(task) == "changed" for task in settings.uncertain_tasks):
            await self._open(target)

    async def close(
        self, target: Target, tasks: tuple[JournalTask, ...], send: SendLine | None = None
    ) -> None:
        """Make the closing write, unless the connection is lost, as after a reboot."""
        async with self._writing:
            if not (self._is_open or tasks):
                return
            line = self._journal_line(target, tasks)
            with without_logins():
                if self._settings and self._is_open and self.written is None:
                    await self._write(target, line)
                elif line:
                    await (send(line) if send else exchange(target, "", b"", journal=line))
            self._is_open = False

    @property
    def clean_at(self) -> float | None:
        """The Unix time at which the files that the run reads had no edits, if the note says so."""
        settings = self._settings
        if settings is None or not settings.project_folder or settings.note.first_edit:
            return None
        return settings.note.at.timestamp()

    async def note_edit(self, target: Target, is_sent: Callable[[Path], bool]) -> None:
        """Correct the note if Git now finds an edit among the files that a task has sent."""
        if (settings := self._settings) is None:
            return
        note, project = settings.note, Path(settings.project_folder)
        find = partial(find_edit, project, note.folder, note.playbook, is_sent)
        if edit := await run_in_thread(find):
            note = replace(note, has_edits=True, first_edit=edit.path, editor=edit.editor)
            self._settings = replace(settings, note=note)
            async with self._writing:
                self._is_open = True
                await self._write(target, self._journal_line(target))

    async def _open(self, target: Target, confirm: Confirm | None = None) -> None:
        async with self._writing:
            if self._is_open or self._has_tried:
                return
            line = self._journal_line(target)
            if self._settings:
                await self._write(target, line, confirm)
            elif line:  # a one-off command has no note
                await exchange(target, "", b"", journal=line)
            self._is_open = True

    def _journal_line(
        self, target: Target, tasks: tuple[JournalTask, ...] | None = None
    ) -> JournalLine | None:
        if (entry := self._entry()) is None:
            return None
        from preflight.notes.journal import journal_line  # a check does not need it

        has_edits = bool(self._settings and self._settings.note.has_edits)
        former = self._identity.former_names if self._identity and self.written is None else ()
        return journal_line(target.name, replace(entry, has_edits=has_edits, tasks=tasks), former)

    async def _write(
        self, target: Target, journal: JournalLine | None, confirm: Confirm | None = None
    ) -> None:
        """Try to write the note. A correction spares that of an apply that has not waited."""
        assert self._settings is not None
        note = self._settings.note
        name = file_name(target.name, note)
        text = json.dumps(msgspec.to_builtins(note), separators=(",", ":"))  # in ASCII
        content, known = f"{text}\n".encode(), self._known.encode()
        is_first = self.written is None
        identity = self._identity.files_to_write() if self._identity and is_first else {}
        if confirm and self._account:
            known = _text_of_playbook(self._account, note).encode() or _NO_NOTE
        found = await exchange(target, name, content, known, identity, journal)
        if found and confirm:
            await confirm()
            found = await exchange(target, name, content, others=identity)
        if found == "":
            self._known, self.written = text, note.summary()
            self._name_unknown_commit()
        self._has_tried = True

    def _name_unknown_commit(self) -> None:
        """Tell the operator if our note replaces one whose commit a shallow clone does not have.

        A shallow clone compares dates instead, so it may undo a commit that was never pushed.
        """
        account, settings = self._account, self._settings
        if not (account and settings and settings.checkout.shallow_history) or self._has_tried:
            return
        for note in _of_playbook(_notes_to_compare(account, settings), settings):
            if note.commit not in settings.checkout.shallow_history:
                self._tell(
                    f"this replaces {_playbook_and_commit(note)}, which {note.user or 'somebody'} "
                    "has applied: a shallow clone cannot tell whether it has that commit"
                )


def file_prefix(target: str) -> str:
    """Return how the files of a target's change notes begin. Targets may share an account."""
    return f"change-{name_digest([target])}-"


def file_name(target: str, note: ChangeNote) -> str:
    """Return the name of a target's last-change file for the playbook of ``note``."""
    return f"{file_prefix(target)}{name_digest([note.project, note.playbook])}.json"


def decode_change_note(line: str) -> ChangeNote | None:
    """Return ``None`` for a note that is damaged, or has a later format."""
    with suppress(msgspec.DecodeError, UnicodeError):
        note = msgspec.json.decode(line, type=ChangeNote)
        if is_plausible(note.at):
            return note
    return None


def last_change(account: Account) -> LastChange | None:
    """Return the latest apply that a login has found, whatever its playbook and project."""
    latest = max(_notes(account), key=lambda note: note.at, default=None)
    return latest.summary() if latest else None


def newer_commit(account: Account, project: str, checkout: Checkout) -> NewerCommit | None:
    """Return a target's newest commit of ``project`` that is missing from ``checkout``.

    As in :func:`_warning`, a colleague's commit counts whatever its date.
    """
    notes, user = _comparable_notes(account, project, checkout), user_name()
    colleagues = [note for note in notes if not note.is_by(user, checkout.owner)]
    colleagues.sort(key=lambda note: note.at, reverse=True)
    if (note := _newest_lacking(notes, checkout) or _missed(colleagues, checkout)) is None:
        return None
    return NewerCommit(
        commit=note.commit,
        committed_at=note.committed_at,
        user=note.user,
        playbook=note.playbook,
        run_id=note.run,
        branch=note.branch,
        authorship=note.authorship if note in colleagues else "",
        twins=note.twins,
    )


def _warning(account: Account, settings: ChangeSettings) -> NamedWarning | None:
    """Return a warning about applied work that this checkout is missing, if there is any.

    The order is others' commits, colleagues' uncommitted edits, and then one's own commits. A
    colleague's work comes first, because rolling back one's own work would undo it too.
    """
    checkout = settings.checkout
    if checkout.refusal:
        return _warning_without_git(account, settings)
    if checkout.files_at:
        return _warning_for_bundle_without_commit(account, settings)
    notes = _notes_to_compare(account, settings)
    if settings.is_bundle:  # it has no history, so only the dates of the commits are compared
        newer = _newest_lacking(notes, checkout)
        fix = f"stage a new bundle, {_GO_BACK}"
        return newer and _has_applied(newer, f"which is newer than this bundle: {fix}")
    others = [note for note in notes if note.run not in settings.own_runs]
    # The person counts too, so that one's own work stops nothing once its record has been removed.
    colleagues = [note for note in others if not note.is_by_same_person(settings.note)]
    missed = _missed(_of_playbook(colleagues, settings), checkout)
    if newer := _newest_lacking(others, checkout) or missed:
        fix = f"pull or merge it first ({newer.user or 'somebody'} may have to push it), {_GO_BACK}"
        return _has_applied(newer, f"which is not in this checkout: {fix}")
    undone = [note for note in _with_shared_tasks(notes, settings) if note in colleagues]
    if edited := _latest_with_edits(undone, checkout):
        user = edited.user or "somebody"
        return Warn.NEWER_COMMIT.saying(
            f"{user} has applied {edited.playbook} with uncommitted edits (such as "
            f"{edited.first_edit}): "
            f"pull them first ({user} may have to commit and push them), {_GO_BACK}"
        )
    if (own := _newest_lacking(notes, checkout)) is None:
        return None
    applied = f"you have applied {_playbook_and_commit(own)}, which is not in this checkout now"
    if checkout.incoming:  # going back from here would also undo what has not been pulled
        return Warn.NEWER_COMMIT.saying(f"{applied}, and it is behind its upstream: pull first")
    return OwnCommitWarning(Warn.NEWER_COMMIT, f"{applied}: merge it, {_GO_BACK}")


def _warning_without_git(account: Account, settings: ChangeSettings) -> NamedWarning | None:
    """Any commit of this project may be newer than a checkout that Git cannot read."""
    place = settings.note.project, settings.checkout.folder
    notes = [n for n in _notes(account) if n.committed_at and (n.project, n.folder) == place]
    if (newest := max(notes, key=lambda note: note.committed_at, default=None)) is None:
        return None
    problem = f"and Git cannot tell whether this checkout has it ({settings.checkout.refusal})"
    example = "for example by installing Git or by setting its safe.directory"
    return _has_applied(
        newest, f"{problem}: make `git log` work in the project's folder, {example}"
    )


def _has_applied(note: ChangeNote, problem_and_fix: str) -> NamedWarning:
    applied = f"{note.user or 'somebody'} has applied {_playbook_and_commit(note)}"
    return Warn.NEWER_COMMIT.saying(f"{applied}, {problem_and_fix}")


def _warning_for_bundle_without_commit(
    account: Account, settings: ChangeSettings
) -> NamedWarning | None:
    """Compare the times of staging, unless other flags have chosen other content.

    A bundle from before 0.18.0 has no variant, and is compared with all.
    """
    own = settings.note
    for note in _of_playbook(list(_notes(account)), settings):
        is_comparable = note.project == own.project and own.variant in ("", note.variant)
        if is_comparable and note.files_at > own.files_at:
            return Warn.NEWER_COMMIT.saying(
                f"{note.user or 'somebody'} has applied {note.playbook}, which was "
                f"staged after this one: stage a new bundle, {_GO_BACK}"
            )
    return None


def _notes_to_compare(account: Account, settings: ChangeSettings) -> list[ChangeNote]:
    return _comparable_notes(account, settings.note.project, settings.checkout)


def _is_overruled(account: Account, settings: ChangeSettings) -> bool:
    """Return whether this run should replace the playbook's note even if it changes nothing.

    It should if it runs all tasks, and the note has work that this checkout is missing. That work
    may never reach the checkout, so the note would otherwise cause a warning for ever.
    """
    checkout = settings.checkout
    compared = _notes_to_compare(account, settings)
    notes, shared = _of_playbook(compared, settings), _with_shared_tasks(compared, settings)
    has_stale_edits = _latest_with_edits(shared, checkout) and not checkout.first_edit
    is_lacking = has_stale_edits or _missed(notes, checkout) or _newest_lacking(notes, checkout)
    return settings.runs_all_tasks and bool(is_lacking)


def _of_playbook(notes: list[ChangeNote], settings: ChangeSettings) -> list[ChangeNote]:
    """Return the notes of this run's playbook, the only ones that this apply can replace.

    A commit that was never shared counts only in these notes.
    """
    return [note for note in notes if note.playbook == settings.note.playbook]


def _with_shared_tasks(notes: list[ChangeNote], settings: ChangeSettings) -> list[ChangeNote]:
    """Return the notes whose uncommitted edits this run could undo.

    This apply cannot replace another playbook's note, so that note counts only until this playbook
    has been applied again.
    """
    own = _of_playbook(notes, settings)
    later = (note for note in notes if all(note.at > each.at for each in own))
    return own + [
        note for note in later if {note.playbook, note.first_edit} & settings.playbook_files
    ]


def _missed(notes: list[ChangeNote], checkout: Checkout) -> ChangeNote | None:
    return next((n for n in notes if checkout.has_missed(n.branch, n.authorship, n.twins)), None)


def _text_of_playbook(account: Account, own: ChangeNote) -> str:
    for line in account.change_notes:
        note = decode_change_note(line)
        if note and (note.project, note.playbook) == (own.project, own.playbook):
            return line.strip()
    return ""


def _describe_run(note: ChangeNote) -> str:
    applied = _playbook_and_commit(note) if note.commit else note.playbook
    return f"{note.user or 'somebody'}'s apply of {applied} (run {note.run})"


def _playbook_and_commit(note: ChangeNote) -> str:
    branch = f" (branch {note.branch})" if note.branch else ""
    return f"{note.playbook} from commit {note.commit[:_SHORT_HASH]}{branch}"


def _newest_lacking(notes: list[ChangeNote], checkout: Checkout) -> ChangeNote | None:
    lacking = (note for note in notes if checkout.is_behind(note.commit, note.committed_at))
    return max(lacking, key=lambda note: note.committed_at, default=None)


def _latest_with_edits(notes: list[ChangeNote], checkout: Checkout) -> ChangeNote | None:
    edited = (
        note
        for note in notes
        if note.first_edit and checkout.lacks_edits(note.editor, int(note.at.timestamp()))
    )
    return max(edited, key=lambda note: note.at, default=None)


def _comparable_notes(account: Account, project: str, checkout: Checkout) -> list[ChangeNote]:
    return [note for note in _notes(account) if _is_comparable(note, project, checkout)]


def _notes(account: Account) -> Iterator[ChangeNote]:
    return filter(None, map(decode_change_note, account.change_notes))


def _is_comparable(note: ChangeNote, project: str, checkout: Checkout) -> bool:
    """Return whether a note and the checkout both have a commit of this project."""
    if not note.committed_at or not checkout.committed_at:  # outside Git
        return False
    if (note.project, note.folder) != (project, checkout.folder):
        return False
    return not (note.roots and checkout.roots and note.roots.isdisjoint(checkout.roots))
