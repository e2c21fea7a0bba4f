"""The evidence about one target: what runs last found for each task.

A result holds only for the task's *basis*: digests of its definition, its source files, its
variables and the target's address. The :class:`Ledger` keeps the latest result for each basis, and
``status/assessment.py`` looks up today's. The events of each run update it in order:

| event | effect |
| --- | --- |
| the run starts | an unfinished :class:`Attempt` of its playbook |
| a change begins | older results of the task go; it counts as died until it reports; its writes |
| a task finishes | its :class:`Evidence`, as :meth:`Ledger.finish_task` decides |
| the target finishes | the attempt's status, or the one before; results of removed tasks go |

Each update takes the next ``step``, so the order does not depend on the clock. The structs are
stored as arrays: add fields at the end, and never reorder them.

Results therefore survive the renaming of a task, runs with different ``--tags`` add up, and a task
counts once however many playbooks import it. A run with ``-e`` or ``--secret-var`` counts only for
the tasks that do not use those variables. A result does not count if a source changed while its
task ran, even if the edit was undone (``run/inputs/source_watch.py``).
"""

from __future__ import annotations

import zlib
from collections.abc import Iterable, Mapping
from functools import cached_property
from typing import NamedTuple

import msgspec
from msgspec.structs import replace

from preflight.errors import ErrorParts, Reason
from preflight.events import TargetFinished, TaskFinished, TaskStarted
from preflight.events.masking import truncate
from preflight.events.types import Basis
from preflight.history.findings import Cause
from preflight.interfaces.transfers import CONNECTION_LOST

_TaskName = str | tuple[str, str]

_MAX_ERROR_CHARS = 1000
_MAX_BASES = 4  # per task, so that checks with -e do not displace the plain one at once
_DISABLED = (Reason.WHEN_FALSE, Reason.NOT_APPLICABLE)
_NOT_NEEDED = (*_DISABLED, Reason.NOTHING_CHANGED)
NOT_REACHED = ("unreachable", "not_started")
WITHHELD = (Reason.NOT_AS_REVIEWED, Reason.NOT_APPROVED, Reason.TARGET_BUSY, Reason.HALTED)
"""The reasons for which an apply leaves a change out."""


class Attempt(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The latest run of a playbook that selected the target, even if it never got there.

    ``status`` is the target's, with its ``reason``, or ``unfinished``. ``keys_checksum`` is that of
    the playbook's task keys, and is ``None`` for a run of a release that recorded no bases.
    ``is_in_wave`` means that a rollout has found that the target needs a change. While the run goes
    on, ``previous`` is the attempt before it, which counts again if this one settles nothing.
    """

    at: str
    run_id: str = ""
    mode: str = "check"
    status: str = "ok"
    keys_checksum: int | None = None
    step: int = 0
    reason: str = ""
    is_in_wave: bool = False
    previous: Attempt | None = None
    has_tags: bool = False

    @property
    def is_missed_apply(self) -> bool:
        return self.mode == "apply" and self.status in NOT_REACHED

    def finished(self, event: TargetFinished) -> Attempt | None:
        """Return the attempt that counts once this one has ended."""
        if self.mode == "check" and event.status == "unreachable":
            return self.previous
        leaves_tasks_out = self.has_tags or (self.mode == "check" and event.status == "not_started")
        if leaves_tasks_out and self.previous and self.previous.is_missed_apply:
            return self.previous
        return replace(self, status=event.status, reason=event.reason, previous=None)

    @property
    def is_unfinished_apply(self) -> bool:
        return self.mode == "apply" and self.status == "unfinished"


class Evidence(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """What a run found for one task. It was up to date unless it ``differs`` or is ``incomplete``.

    ``incomplete`` says why it has no result, with the ``error``; that ``is_tolerated`` if it did
    not fail the run. ``is_disabled`` means that its condition was false. ``basis`` is ``None`` in
    the findings of earlier releases, of which only pending tasks are kept. ``has_run`` means that
    the latest apply to try the task on this basis got past it, whatever checks have found since.
    ``waits`` says that earlier changes may resolve the error; releases up to 0.8 did not store it.
    ``rejected`` has the reason for each slide that was kept out, by its path in the media folder.
    ``has_earlier_version`` says for each whether an older file stayed; it is stored since 0.16.
    ``cannot_predict`` means that it ``differs`` only because its check could not tell otherwise.
    ``stopped_early`` and ``files_read`` are as in the event.
    """

    playbook: str
    key: str
    name: str
    at: str
    run_id: str = ""
    basis: Basis | None = None
    step: int = 0
    differs: bool = False
    incomplete: Cause | None = None
    was_applied: bool = False
    is_disabled: bool = False
    error: str = ""
    is_tolerated: bool = False
    has_run: bool = False
    waits: bool | None = None
    version: str = ""  # of preflight; stored since 0.13
    rejected: dict[str, str] = {}
    has_earlier_version: dict[str, bool] = {}
    cannot_predict: bool = False
    stopped_early: bool = False
    files_read: dict[str, str] = {}


class Write(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The last value that an apply set out to give to one aspect of an object.

    A loop that changes any item counts for all of them. The value is empty if the task did not
    complete, and for a mark on a path.
    """

    value: str
    step: int
    name: str
    at: str
    run_id: str
    playbook: str = ""  # empty for ``exec --module``, and in the ledgers of earlier releases


class Run(NamedTuple):
    """The run that an event belongs to."""

    run_id: str
    mode: str
    playbook: str
    keys: frozenset[str]
    plugin_digests: Mapping[str, str]
    is_pass: bool = False
    version: str = ""
    has_tags: bool = True  # without --tags and --skip-tags, only the tag never leaves a task out


def with_plugin(basis: Basis, digest: str) -> Basis:
    """Count the executable of a task's plugin among its sources."""
    return replace(basis, sources=basis.sources + digest) if digest else basis


def summarize_error(task: TaskFinished) -> str:
    """Return the line that names a failure's cause, from stderr if a plugin did not start."""
    parts = task.error_parts or ErrorParts()
    lines = parts.stderr.strip().splitlines()
    if lines and task.reason not in (Reason.PLUGIN_CRASHED, Reason.PLUGIN_CONFIGURE):
        return _first_line(f"plugin {task.module}: {parts.cause or lines[-1].strip()}")
    return _first_line(task.error or task.message)


def _first_line(error: str) -> str:
    return truncate(error.partition("\n")[0], _MAX_ERROR_CHARS)


def keys_checksum(keys: Iterable[str]) -> int:
    return zlib.crc32(ascii(sorted(keys)).encode())


class Ledger(msgspec.Struct, omit_defaults=True, dict=True):
    """A target's attempts by playbook, its evidence by basis, and its writes by what they set.

    Evidence is not tied to a task's name or playbook, so it survives renames, and holds for every
    playbook that imports the task. ``displaced_applies`` has, by run ID, the steps of the
    unfinished applies whose attempt a later run has replaced.
    """

    step: int = 0
    attempts: dict[str, Attempt] = {}
    evidence: dict[str, Evidence] = {}
    writes: dict[str, Write] = {}
    displaced_applies: dict[str, int] = {}

    def unfinished_applies(self) -> dict[str, int]:
        """Return the first step of each apply that has died or is still running, by run ID."""
        latest = (each for each in self.attempts.values() if each.is_unfinished_apply)
        return self.displaced_applies | {attempt.run_id: attempt.step for attempt in latest}

    def begin_run(self, run: Run, at: str, checksum: int | None) -> None:
        if (last := self.attempts.get(run.playbook)) is not None and last.is_unfinished_apply:
            self.displaced_applies[last.run_id] = last.step
        self.step += 1
        attempt = Attempt(at, run.run_id, run.mode, "unfinished", checksum, self.step)
        # A run that has died or goes on is no attempt to come back to.
        previous = last.previous if last and last.status == "unfinished" else last
        self.attempts[run.playbook] = replace(attempt, previous=previous)

    def mark_attempt(self, run: Run, **fields: bool) -> None:
        attempt = self.attempts.get(run.playbook)
        if attempt is not None and attempt.run_id == run.run_id:
            self.attempts[run.playbook] = replace(attempt, **fields)

    def begin_change(self, run: Run, event: TaskStarted) -> None:
        """Count a task as died until it finishes, and drop what was found for it on other bases."""
        for name in _task_names(_entry_for(run, event)):
            for identity in self._by_task.pop(name, ()):
                entry = self.evidence.get(identity)
                if entry is not None and entry.basis is not None and name in _task_names(entry):
                    del self.evidence[identity]
        if event.basis is not None:
            self._add(replace(_entry_for(run, event), differs=True, incomplete=Cause.DIED))
            self._add_writes(event, event.name, run.run_id, run.playbook)

    def begin_module(self, run: Run, event: TaskStarted, command: str) -> None:
        """Record only the writes of a module that ``command`` applies without a playbook."""
        self.step += 1
        self._add_writes(event, command, run.run_id, "")

    def finish_module(self, run: Run, event: TaskFinished) -> None:
        """Forget the values that such a module has set out to write, unless it has completed."""
        if event.status in ("failed", "cancelled") or event.sources_changed:
            for step in {each.step for each in self.writes.values() if each.run_id == run.run_id}:
                self._forget_written_values(step)

    def _add_writes(self, event: TaskStarted, name: str, run_id: str, playbook: str) -> None:
        for claim, value in event.claims.items():
            self.writes[claim] = Write(value, self.step, name, event.ts, run_id, playbook)

    def finish_task(self, run: Run, event: TaskFinished) -> None:
        """Record a task's result. The first branch that applies decides."""
        if event.reason == Reason.TAG_FILTERED and run.has_tags:
            self.mark_attempt(run, has_tags=True)
        if run.is_pass and event.reason in CONNECTION_LOST:
            return  # as when the machine is switched off, which says nothing about the task
        if event.basis is None:
            self._finish_without_basis(run, event)
            return
        self.evidence.pop(identity_without_basis(run.playbook, event.task), None)
        entry, previous = _entry_for(run, event), self.evidence.get(_identity(event.basis))
        entry = replace(entry, has_run=_has_run(run, event, previous))
        entry = _with_files_read(_with_rejected(entry, event, previous), run, event, previous)
        differed = previous is not None and previous.differs and event.status != "changed"
        has_begun_change = (
            previous is not None
            and previous.incomplete is Cause.DIED
            and previous.run_id == run.run_id
        )
        # A plugin may use its apply to find out that there is nothing to do.
        was_needless = event.status != "changed" and event.module in run.plugin_digests
        was_applied = has_begun_change and not was_needless
        is_not_created = event.reason == Reason.NOT_CREATED
        # A loop that is ok or changed has a reason if an item was ignored or could not tell.
        is_complete = event.status in ("ok", "changed") and (is_not_created or not event.reason)
        is_for_unknown_content = is_complete and event.sources_changed
        has_set_its_values = is_complete and not is_for_unknown_content
        if previous is not None and has_begun_change and not has_set_its_values:
            self._forget_written_values(previous.step)
        if is_for_unknown_content:
            self._add(replace(entry, incomplete=Cause.SOURCES))
        elif event.held_back and event.status in ("ok", "changed"):
            failed = replace(entry, incomplete=Cause.FAILED, error=_first_line(event.held_back))
            self._add(replace(failed, differs=_would_change(run, event)))
        elif _would_change(run, event) or event.reason in WITHHELD:
            self._add(replace(entry, differs=True, cannot_predict=event.cannot_predict))
        elif is_complete:
            self._add(replace(entry, was_applied=was_applied, differs=is_not_created))
        elif event.reason in _DISABLED:
            self._add(replace(entry, was_applied=was_applied, is_disabled=True))
        elif event.status != "cancelled":
            error = summarize_error(event)
            failed = replace(entry, differs=differed, incomplete=Cause.FAILED, error=error)
            waits = event.error_so_far is not None
            self._add(replace(failed, is_tolerated=event.status != "failed", waits=waits))
        elif has_begun_change:  # a check that is cancelled leaves the older evidence in place
            self._add(replace(entry, differs=differed, incomplete=Cause.CANCELLED))

    def _forget_written_values(self, step: int) -> None:
        for claim, write in self.writes.items():
            if write.step == step:
                self.writes[claim] = replace(write, value="")

    def _finish_without_basis(self, run: Run, event: TaskFinished) -> None:
        """Handle a task that was not examined, or the record of an earlier release."""
        if _would_change(run, event) or event.reason == Reason.NOT_AS_REVIEWED:
            self._add(replace(_entry_for(run, event), differs=True))
        elif event.status in ("ok", "changed") or event.reason in _NOT_NEEDED:
            self.evidence.pop(identity_without_basis(run.playbook, event.task), None)

    def finish_target(self, run: Run, event: TargetFinished) -> None:
        """Complete the attempt, and forget removed tasks and the oldest bases of the others."""
        self.displaced_applies.pop(run.run_id, None)
        attempt = self.attempts.get(run.playbook)
        if attempt is not None and attempt.run_id == run.run_id:
            del self.attempts[run.playbook]
            if counting := attempt.finished(event):
                self.attempts[run.playbook] = counting
        counts: dict[str, int] = {}
        for identity, entry in reversed(list(self.evidence.items())):
            if entry.playbook == run.playbook:
                counts[entry.key] = counts.get(entry.key, 0) + 1
                is_removed = event.status == "ok" and bool(run.keys) and entry.key not in run.keys
                if is_removed or counts[entry.key] > _MAX_BASES:
                    del self.evidence[identity]

    def _add(self, entry: Evidence) -> None:
        self.step += 1
        basis = entry.basis
        identity = _identity(basis) if basis else identity_without_basis(entry.playbook, entry.key)
        self.evidence.pop(identity, None)  # the newest comes last
        self.evidence[identity] = replace(entry, step=self.step)
        if "_by_task" in vars(self):  # a run without changes never builds it
            _index(self._by_task, identity, entry)

    @cached_property
    def _by_task(self) -> dict[_TaskName, list[str]]:
        """Where to look for a task's evidence, so that a change need not read all of it.

        It is not stored. An entry that it names may have gone since, or passed to another task.
        """
        by_task: dict[_TaskName, list[str]] = {}
        for identity, entry in self.evidence.items():
            _index(by_task, identity, entry)
        return by_task


def _task_names(entry: Evidence) -> list[_TaskName]:
    """Return a task's place and the digest of its definition. Either makes it the same task."""
    place = entry.playbook, entry.key
    return [place] if entry.basis is None else [place, entry.basis.task]


def _index(by_task: dict[_TaskName, list[str]], identity: str, entry: Evidence) -> None:
    for name in _task_names(entry):
        by_task.setdefault(name, []).append(identity)


def _entry_for(run: Run, event: TaskStarted | TaskFinished) -> Evidence:
    """Return the entry for a task, without any difference or failure yet."""
    return Evidence(
        playbook=run.playbook,
        key=event.task,
        name=event.name,
        at=event.ts,
        run_id=run.run_id,
        basis=event.basis,
        version=run.version,
        stopped_early=isinstance(event, TaskFinished) and event.stopped_early,
    )


def _has_run(run: Run, event: TaskFinished, previous: Evidence | None) -> bool:
    if run.mode == "check" or event.reason == Reason.NOT_APPROVED:
        # Earlier releases stored only was_applied.
        return previous is not None and (previous.has_run or previous.was_applied)
    is_past = event.status in ("ok", "changed", "ignored") or event.reason in _DISABLED
    return is_past and not event.sources_changed


def _with_rejected(entry: Evidence, event: TaskFinished, previous: Evidence | None) -> Evidence:
    """A task that completes lists all such files. Another may not have got as far as to look."""
    reasons = {file.path: file.reason for file in event.rejected}
    has_earlier_version = {
        file.path: file.has_earlier_version
        for file in event.rejected
        if file.has_earlier_version is not None
    }
    is_whole = event.status in ("ok", "changed") or event.reason in _DISABLED
    if previous is not None and not is_whole:
        reasons = previous.rejected | reasons
        has_earlier_version = previous.has_earlier_version | has_earlier_version
    return replace(entry, rejected=reasons, has_earlier_version=has_earlier_version)


def _with_files_read(
    entry: Evidence, run: Run, event: TaskFinished, previous: Evidence | None
) -> Evidence:
    """A check that leaves work to an apply may not read all the files that the last apply read."""
    if previous is None or run.mode != "check":
        return replace(entry, files_read=event.files_read)
    files = previous.files_read | event.files_read
    is_edited = any(files[name] != digest for name, digest in previous.files_read.items())
    if event.status == "ok":
        files = event.files_read
    return replace(entry, files_read=files, has_run=entry.has_run and not is_edited)


def _would_change(run: Run, event: TaskFinished) -> bool:
    return event.status == "changed" and run.mode == "check"


def identity_without_basis(playbook: str, key: str) -> str:
    """Return the place in :attr:`Ledger.evidence` of a finding without a basis."""
    return f"{playbook}:{key}"


def _identity(basis: Basis) -> str:
    return basis.task + basis.login + basis.variables + basis.sources
