"""Report a task: its source location, and its start, output and result on a target."""

from __future__ import annotations

import os
import time
from collections.abc import Iterable, Mapping

from msgspec.structs import replace

from preflight.advice import Advice, for_inputs
from preflight.errors import (
    ErrorParts,
    PreflightError,
    Reason,
    SourceError,
    TargetError,
    is_generated,
)
from preflight.events import (
    NO_FACTS,
    Basis,
    Change,
    MessageFacts,
    Phase,
    Status,
    TaskFinished,
    TaskSource,
    TaskStarted,
)
from preflight.events.masking.credentials import without_credentials
from preflight.interfaces.effects import CHANGES_ANYTHING, Touch
from preflight.interfaces.module import ItemResult
from preflight.project.actions.remote import is_remote
from preflight.project.playbook.model import Action, Playbook, TaskSpec
from preflight.project.playbook.task_name import item_in_name_message, item_paths_in_name
from preflight.redaction import without_hidden_content, without_hint
from preflight.run.context import TargetContext
from preflight.run.inputs.displayed_params import display_params
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.review.task_review import TaskReview
from preflight.run.task.dry_run import WaitingError
from preflight.run.task.output import TaskOutputBuffer
from preflight.run.task.results import TaskResults
from preflight.run.task.waits import TaskWaits
from preflight.templating.scope import template_error
from preflight.templating.template import render
from preflight.text import change_so_far

_READ_ONLY_ADVICE = (
    "check ignores changed_when: if this only reads, write 'read_only: true' instead"
)
_BECOME_ADVICE = f"to run as root, set 'become: true' in the task{Advice.EXEC_AS_ROOT}"
_LOCKED_ADVICE = (
    "on this computer, check that no program has the file open, and that your account has access"
)


class TaskReport:
    """The reported state of one task.

    :attr:`changes` is the diff to show.
    :attr:`has_changed` is true if the target was, may have been, or would be changed. In a dry run,
    :attr:`unapplied` holds what it would change. :attr:`refusal_reason` is set if the
    review stopped the change.
    """

    def __init__(
        self,
        context: TargetContext,
        inputs: TaskInputs,
        index: int,
        review: TaskReview,
        results: TaskResults,
    ) -> None:
        self._review = review
        self._results = results
        self._context = context
        self._spec = spec = inputs.spec
        self._inputs = inputs
        self._scope = inputs.scope
        self._index = index
        self._secrets = inputs.secrets
        self._name = ""  # rendered lazily
        self._started_at = time.monotonic()
        self.param_digests: dict[str, str] = {}
        self.basis: Basis | None = None
        self.sources_changed = False
        self.coverage = None
        if inputs.is_plugin:
            from preflight.run.inputs.plugin_coverage import PluginCoverage  # most runs have none

            self.coverage = PluginCoverage(inputs)
        self.files_read: dict[str, str] = {}
        self._display_params: dict[str, str] = {}
        self.shows_params = True
        """False if nobody knows which params are secret, because their plugin does not start."""
        self.output = TaskOutputBuffer(context.target.name, spec.key, context.emit_lines)
        self.waits = TaskWaits(context.target.name, spec.key, context.emit)
        self.changes: list[Change] = []
        self.has_changed = False
        self.needs_restart: bool | None = None
        self.unapplied: set[Touch] = set()
        self.refusal_reason: Reason | None = None
        self.never_started: set[int] = set()
        """The indexes of the items whose command could not be started."""
        self.lost_commands: set[str] = set()
        """The operation ids of the task's commands that may still be running."""
        self.to_send_bytes: dict[int, int] = {}
        """What the latest check of each item expects to upload."""
        self.to_update_bytes: dict[int, int] = {}
        self.to_save_bytes: dict[int, int] = {}
        self._sent_bytes = 0
        self._made_change = False
        self.is_partly_applied = False
        """Whether the finished task has changed the target, although its status does not say so."""
        self.changed_nothing = False
        """Whether the apply phase has ended without any item that may have made a change."""
        self._is_still_pending = False

    @property
    def name(self) -> str:
        """The task's name, rendered where that is possible."""
        if not self._name:
            try:
                self.render_name()
            except PreflightError:
                self._name = self._spec.name
        return self._name

    @property
    def found(self) -> dict[str, str]:
        """The digests of what a task that only reads has found in an apply."""
        digests = self._context.digests
        if digests is None or self._context.dry_run:
            return {}
        return self._results.reading_digests(digests)

    def render_name(self) -> None:
        """Render the task's name. Raises :class:`PreflightError`."""
        try:
            self._name = str(render(self._spec.name, self._scope))
        except PreflightError as exc:
            if item_paths_in_name(self._spec) and self._spec.loop_var not in self._scope.vars:
                raise template_error(item_in_name_message(self._spec)) from exc
            raise

    def restart_clock(self) -> None:
        """Restart the clock, to exclude time spent waiting."""
        self._started_at = time.monotonic()

    def set_params(self, args: Mapping[str, object]) -> None:
        """Record the task's params, as digests and as display text."""
        if self._context.digests is not None and not self._context.dry_run:
            self.param_digests |= self._context.digests.of(args)
        shown = without_hidden_content(args, self._inputs.module.public_content)
        if self.shows_params:
            self._display_params = display_params(shown, self._context.mask)

    def is_caused_by_controller(self, exc: PreflightError) -> bool:
        """Return whether a failure is due to files that no task of this target can change."""
        if not isinstance(exc, SourceError) or self._scope.target.get("transport") == "local":
            return False
        lists = self._inputs.source_names().values()
        return any(exc.source in (*names, ", ".join(names)) for names in lists)  # as sync joins

    def record_change(self) -> None:
        """Record that the target has changed, whatever the task's status will be."""
        self._made_change = True

    @property
    def note_on_change(self) -> str:
        """What the operator must know if the task is cut short now."""
        may_have_changed = self.has_changed and not self.changed_nothing
        return change_so_far(is_certain=self._made_change, is_possible=may_have_changed)

    def record_still_pending(self) -> None:
        self._is_still_pending = True

    def forget_upload(self, index: int) -> None:
        """Note that a second check has found nothing to send for an item."""
        for sizes in (self.to_send_bytes, self.to_update_bytes, self.to_save_bytes):
            sizes.pop(index, None)

    def record_sent(self, size: int) -> None:
        self._sent_bytes += size

    def started(self, phase: Phase, claims: dict[str, str] | None = None) -> None:
        """Flush the previous phase's output and emit ``task_started``."""
        self.output.end()
        self.has_changed = phase == "apply"
        self._context.emit(
            TaskStarted(
                target=self._context.target.name,
                task=self._spec.key,
                name=self.name,
                module=self._spec.module,
                index=self._index,
                phase=phase,
                params=self._display_params if phase == "check" else {},
                basis=self.basis if phase == "apply" else None,
                claims=claims or {},
            )
        )

    def describe(self, exc: PreflightError) -> str:
        """Return an error's message, with its place in the playbook or a hint if that helps."""
        spec = self._spec
        if exc.reason is Reason.TEMPLATE_ERROR and spec.line:
            file = spec.file if spec.file.name else self._context.playbook
            place = "" if is_generated(str(file)) else f"{file.name}:{spec.line}: "
            return place + exc.message
        is_denied = exc.message.endswith("Permission denied")
        if not is_denied or self._context.modules.is_plugin(spec.module):
            return for_inputs(exc.message, spec.builtin_inputs)
        if self._is_denied_to_controller(exc):
            return f"{exc.message}; {_LOCKED_ADVICE}"
        return f"{exc.message}; {_BECOME_ADVICE}" if spec.become is None else exc.message

    def _is_denied_to_controller(self, exc: BaseException) -> bool:
        """Return whether this process was refused a file, other than in acting as a local target.

        ``become`` cannot help then. Windows also refuses a file that is still being written.
        """
        while exc.__cause__ is not None:
            if isinstance(exc.__cause__, PermissionError):
                is_local = self._scope.target.get("transport") == "local"
                return not (is_local and isinstance(exc, TargetError))
            exc = exc.__cause__
        return False

    def error_so_far(self, exc: PreflightError) -> str | None:
        """Describe the error of a task that only waits, without its place in the playbook."""
        if not isinstance(exc, WaitingError):
            return None
        is_template = exc.reason is Reason.TEMPLATE_ERROR
        return exc.cause.message if is_template else self.describe(exc.cause)

    def displayed(self, message: str) -> str:
        """Mask credentials in a message that quotes a command. A review has hashed it whole."""
        is_command = self._inputs.module.is_command
        return without_credentials(message) if is_command and self._context.dry_run else message

    def displayed_changes(self, changes: Iterable[Change]) -> list[Change]:
        """Fit a diff's advice to the task. A review has hashed the diff as the module gave it."""
        return list(map(without_hint, changes) if self._spec.builtin_action else changes)

    def displayed_facts(self, message: str, facts: MessageFacts) -> MessageFacts:
        """Mask the facts like their message. Plugins and scripts report nothing but text."""
        is_plugin = self._context.modules.is_plugin(self._spec.module)
        if message and facts == NO_FACTS and (is_plugin or self._inputs.module.is_command):
            from preflight.events.from_text.messages import facts_of  # would slow every start

            facts = facts_of(self._context.mask(message))
        return replace(facts, command=self.displayed(facts.command)) if facts.command else facts

    def predicted_change(self, result: ItemResult, message: str) -> str:
        """Note a change that a dry run leaves out, and add to its message what is uncertain.

        A review has hashed the check's own message by now, so this changes no fingerprint.
        """
        is_open = result.cannot_predict and not result.changes
        self._results.is_open_by_item[result.index] = is_open
        if is_open:
            return ": ".join(filter(None, ["cannot be predicted", result.message]))
        if result.cannot_predict:
            self.unapplied.add(CHANGES_ANYTHING)
            return ": ".join(filter(None, ["not all changes can be predicted", result.message]))
        if self._context.dry_run and self._spec.changed_when is False:
            return f"{message}; {_READ_ONLY_ADVICE}"
        return message

    def refused(self, refusal: PreflightError) -> Status:
        """Skip a task that was not approved, and fail one that differs from the review."""
        if refusal.reason == Reason.NOT_AS_REVIEWED:
            return self.finished("failed", reason=refusal.reason, error=refusal.message)
        self.refusal_reason = refusal.reason
        return self.finished("skipped", reason=refusal.reason, message=refusal.message)

    def finished(
        self,
        status: Status,
        *,
        reason: str = "",
        message: str = "",
        facts: MessageFacts = NO_FACTS,
        error: str = "",
        error_parts: ErrorParts | None = None,
        error_so_far: str | None = None,
    ) -> Status:
        """Emit ``task_finished``. Every outcome of a task ends here."""
        self.waits.close()
        # Output must precede the result. A killed task may have stopped in the middle of a secret.
        if status == "cancelled":
            self.output.flush()
        else:
            self.output.end()
        self.has_changed |= status == "changed"
        self.is_partly_applied = self._made_change and status != "changed"
        has_succeeded = status in ("ok", "changed")
        if reason == Reason.NOT_AS_REVIEWED:
            self.refusal_reason = Reason.NOT_AS_REVIEWED
        self._review.finish(status, self.refusal_reason or reason, self.name)
        if self._is_still_pending and has_succeeded:
            reason = reason or Reason.NOT_CREATED
        outlook = self._review.outlook if self._context.dry_run else None
        if status in ("failed", "cancelled"):
            outlook = None
        has_no_work = status in ("ok", "skipped") and outlook is None
        has_fingerprint = self._context.dry_run and (
            self._spec.for_each is not None or not has_no_work
        )
        has_stopped_early = self.coverage is not None and self.coverage.stopped_early
        gate = self._context.run.warning_gate
        held_back = gate.held_back(self._context.target.name, self._spec.key)
        if held_back and status == "ok":
            # The module has found all else up to date.
            message = "a change was held back: this task's error says why"
            facts = NO_FACTS
        self._context.emit(
            TaskFinished(
                target=self._context.target.name,
                task=self._spec.key,
                status=status,
                name=self.name,
                module=self._spec.module,
                index=self._index,
                reason=reason,
                message=self.displayed(message),
                message_facts=self.displayed_facts(message, facts),
                error=for_inputs(error, self._spec.builtin_inputs),
                error_parts=error_parts,
                error_so_far=error_so_far,
                output_tail=self.output.tail
                if status in ("failed", "ignored", "cancelled")
                else [],
                elapsed_ms=round((time.monotonic() - self._started_at) * 1000, 1),
                changes=self.displayed_changes(self.changes),
                # The events call the fingerprint "difference", and the params' digests "given".
                difference=self._review.fingerprint() if has_fingerprint else "",
                secrets=list(self._secrets),
                given=self.param_digests,
                found=self.found,
                basis=self.basis,
                sources_changed=self.sources_changed,
                partly_applied=self.is_partly_applied,
                changed_nothing=self.changed_nothing and not (has_succeeded or self._made_change),
                cannot_predict=self._results.is_open,
                stopped_early=self._context.dry_run and has_stopped_early,
                files_read=self.files_read,
                never_started=self._spec.for_each is None and bool(self.never_started),
                lost_commands=sorted(self.lost_commands),
                needs_restart=self.needs_restart,
                outlook=outlook,
                to_send_bytes=sum(self.to_send_bytes.values()),
                to_update_bytes=sum(self.to_update_bytes.values()),
                to_save_bytes=sum(self.to_save_bytes.values()),
                sent_bytes=self._sent_bytes,
                held_back=held_back,
                rejected=gate.rejected_files(self._context.target.name, self._spec.key),
            )
        )
        return status


def task_sources(playbook: Playbook) -> list[TaskSource]:
    """Return each task's absolute file name, line, conditions and tags."""
    return [_source(task, playbook) for task in playbook.main_tasks]


def _source(task: TaskSpec, playbook: Playbook) -> TaskSource:
    def file_of(step: TaskSpec | Action) -> str:
        return os.path.abspath(step.file if step.file.name else playbook.path)

    foreign = [
        action
        for action in task.actions
        if action.ref.startswith("preflight/") or is_remote(action.ref)
    ]
    return TaskSource(
        key=task.key,
        file=file_of(task),
        line=task.line,
        used_in=file_of(foreign[-1]) if foreign else "",
        used_at=foreign[-1].line if foreign else 0,
        when=_conditions(task),
        tags=task.tags,
    )


def _conditions(task: TaskSpec) -> list[str]:
    outer = [action.when for action in task.actions][::-1]
    return [str(when) for when in (*outer, task.when) if when is not None]
