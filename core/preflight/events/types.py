"""The event types: about tasks, targets, runs, plugins and cancels, in that order.

Annotations are not postponed here, because msgspec would compile each of them at every start.
"""

from datetime import UTC, datetime
from typing import Literal, TypeAlias

import msgspec

from preflight.errors import ErrorParts
from preflight.text import format_bytes

RECORD_FORMAT = 3

Stream: TypeAlias = Literal["out", "err", "plugin"]


class LinePart(msgspec.Struct, frozen=True, omit_defaults=True):
    """Marks the text of a line that was shown before it had ended.

    The parts of one line have the same ``line`` within their task and target. A part continues the
    line, unless it ``redraws`` it: then ``indent`` and the text replace the line.
    """

    line: int
    redraws: bool = False
    indent: str = ""


class Line(msgspec.Struct, frozen=True, omit_defaults=True):
    """One line of output without its newline, or a ``part`` of one.

    Readers must sanitize control characters.
    """

    stream: Stream
    text: str
    part: LinePart | None = None


class Event(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True, tag_field="type"):
    """The fields common to all events. The bus sets ``seq``, ``ts`` and ``run_id``.

    ``seq`` counts from 1 without gaps. ``ts`` is RFC 3339 UTC with microseconds. It never decreases
    within a run, because it is the start time plus a monotonic offset.
    """

    seq: int = 0
    ts: str = ""
    run_id: str = ""
    target: str = ""
    task: str = ""


def timestamp(seconds: float | None = None) -> str:
    """Format a Unix time, by default the current one, like an event's ``ts``."""
    moment = datetime.now(UTC) if seconds is None else datetime.fromtimestamp(seconds, UTC)
    return moment.isoformat(timespec="microseconds").replace("+00:00", "Z")


class Diagnostic(Event, frozen=True, kw_only=True, tag="diagnostic"):
    """A message for the operator that belongs to no other event.

    ``code`` is the name of a warning, also if the project has made it an error.
    ``is_own_commit``: a ``newer_commit`` was applied from the very checkout that now lacks it.
    ``is_advisory``: it stays a warning even if the project has made its name an error.
    """

    level: Literal["info", "warning", "error"]
    summary: str
    detail: str = ""
    code: str = ""
    is_own_commit: bool = False
    is_advisory: bool = False


Status: TypeAlias = Literal["ok", "changed", "skipped", "failed", "ignored", "cancelled"]


Phase: TypeAlias = Literal["check", "apply"]


class Counts(msgspec.Struct, frozen=True, kw_only=True):
    """The number of tasks by final status; every task is counted.

    ``unreachable`` counts the first task of each unreachable target.
    """

    ok: int = 0
    changed: int = 0
    skipped: int = 0
    failed: int = 0
    ignored: int = 0
    cancelled: int = 0
    unreachable: int = 0


SideKind: TypeAlias = Literal["digest", "hidden", "registry_text"] | msgspec.UnsetType


class Change(msgspec.Struct, frozen=True, kw_only=True):
    """One difference found by a check. Text is shown as a diff; ``None`` means absent.

    ``moved_to`` is the folder that keeps the old file, or its new name, if it is not lost.
    ``attribute`` is the property that changes, such as ``mode``; ``path`` repeats it for display.
    ``before_kind`` and ``after_kind`` mark a side that is a ``digest`` (a hash or size in place of
    content), a placeholder for ``hidden`` text, or the ``registry_text`` that is replaced.
    In the diff of a folder, ``sizes`` has the bytes of each side that exists, if all are files,
    and ``omitted`` counts the changes that this entry stands for. An edited or synced file may have
    its changed ``lines``, as unified hunks without context, or the reason in ``why_no_lines``.
    If both sides are excerpts that leave out the start of a file, they begin at ``first_line``.
    """

    path: str
    before: str | None = None
    after: str | None = None
    moved_to: str | msgspec.UnsetType = msgspec.UNSET
    attribute: str | msgspec.UnsetType = msgspec.UNSET
    before_kind: SideKind = msgspec.UNSET
    after_kind: SideKind = msgspec.UNSET
    sizes: tuple[int, ...] | msgspec.UnsetType = msgspec.UNSET
    omitted: int | msgspec.UnsetType = msgspec.UNSET
    lines: str | msgspec.UnsetType = msgspec.UNSET
    why_no_lines: str | msgspec.UnsetType = msgspec.UNSET
    first_line: int | msgspec.UnsetType = msgspec.UNSET

    @staticmethod
    def of(
        subject: str, attribute: str, *, before: str | None = None, after: str | None = None
    ) -> "Change":
        """Return the change of an attribute, such as the mode of a file."""
        path = f"{subject} ({attribute})"
        return Change(path=path, attribute=attribute, before=before, after=after)

    @property
    def subject(self) -> str:
        """The file, service or other object that changes."""
        return self.path.removesuffix(f" ({self.attribute})") if self.attribute else self.path

    def with_old_value_hidden(self) -> "Change":
        return msgspec.structs.replace(
            self, before="(old value hidden)", before_kind="hidden", sizes=msgspec.UNSET
        )


class Basis(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """Digests of what a task's result depends on, keyed with the project's key.

    They cover the ``task`` as written, the target's address and ``login``, the ``variables`` and
    secrets that the task reads, and the content of its ``sources``. ``files`` names those by param.
    """

    task: str
    login: str
    variables: str = ""
    sources: str = ""
    files: dict[str, list[str]] = {}


class TaskStarted(Event, frozen=True, kw_only=True, tag="task_started"):
    """A task phase started: ``check`` first, then ``apply`` if needed.

    ``params`` holds the rendered params as text, truncated if long, in the first phase only. For a
    loop, they are those of the first item. The apply phase has the ``basis``, and ``claims``:
    digests of the properties that the task sets, and of their values.
    """

    name: str
    module: str
    index: int
    phase: Phase
    params: dict[str, str] = {}
    basis: Basis | None = None
    claims: dict[str, str] = {}


class TaskOutput(Event, frozen=True, kw_only=True, tag="task_output"):
    """A batch of up to a few hundred output lines of a task, in order.

    In a loop, ``item`` is the index of the item that printed them.
    """

    lines: list[Line]
    item: str = ""


class MessageFacts(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """What a result's message says, for the code that has to know.

    With an ``outcome``, the message is about a ``command``, which is empty for a script that it
    does not quote. ``nothing_to_do`` is the outcome of a guard such as ``unless``.
    ``is_cut`` means that the message quotes only the beginning of something.
    ``left_out`` names the recommended packages that are not installed.
    ``stopped_by`` says how the earlier task ended whose end has skipped this one.
    """

    outcome: Literal["", "would_run", "ran", "nothing_to_do"] = ""
    command: str = ""
    is_cut: bool = False
    left_out: str = ""
    stopped_by: Literal["", "failure", "cancel"] = ""

    @property
    def runs_command(self) -> bool:
        return self.outcome in ("would_run", "ran")


NO_FACTS = MessageFacts()


class ItemFinished(Event, frozen=True, kw_only=True, tag="item_finished"):
    """The result of one loop item, emitted exactly once; ``index`` counts from 0.

    ``label`` is the item itself if it is a short string or a number, and otherwise empty.
    ``never_started`` is as in ``task_finished``.
    """

    index: int
    status: Status
    label: str = ""
    reason: str = ""
    message: str = ""
    message_facts: MessageFacts = NO_FACTS
    error: str = ""
    error_parts: ErrorParts | None = None
    error_so_far: str | None = None
    changes: list[Change] = []
    needs_restart: bool | None = None
    never_started: bool = False
    has_facts: bool = False


class TaskProgress(Event, frozen=True, kw_only=True, tag="task_progress"):
    """The progress of a task with many items or, with ``plugin``, of a plugin's own work.

    A plugin counts in ``unit``, and its ``total`` is 0 if unknown.
    """

    done: int
    total: int
    plugin: str = ""
    unit: str = ""

    def describe(self) -> str:
        """Return the amount, as text."""
        counts = (self.done, self.total) if self.total else (self.done,)
        if self.unit == "bytes":
            return " of ".join(map(format_bytes, counts))
        return f"{' of '.join(map(str, counts))} {self.unit}".rstrip()


WaitsFor: TypeAlias = Literal["rollout", "lock", "password"]


class TaskWaiting(Event, frozen=True, kw_only=True, tag="task_waiting"):
    """A running task has waited for a second, for something other than its target.

    ``waits_for`` is the permission of the ``rollout``, a ``lock`` that another task holds, or a
    ``password`` from the operator. It is null when the task goes on.
    """

    waits_for: WaitsFor | None


class TransferProgress(Event, frozen=True, kw_only=True, tag="transfer_progress"):
    """The progress of a transfer to ``path``, emitted every second while it lasts.

    ``done_bytes`` and ``total_bytes`` leave out what the target already had. ``remaining_s`` is
    absent while no data flows. ``preparing`` means that files are being read, copied or built,
    or, once all is sent, verified.
    """

    path: str
    done_bytes: int
    total_bytes: int
    bytes_per_s: int
    remaining_s: int | None = None
    preparing: bool = False

    def describe(self) -> str:
        """Return the amount, the rate and the time left, as text."""
        amount = f"{format_bytes(self.done_bytes)} of {format_bytes(self.total_bytes)}"
        if self.done_bytes == self.total_bytes:
            return f"{amount} sent" + (", verifying" if self.preparing else "")
        if self.remaining_s is None:
            return f"{amount}, {'preparing files' if self.preparing else 'stalled'}"
        minutes, seconds = divmod(self.remaining_s, 60)
        left = f"{minutes // 60}:{minutes % 60:02}:{seconds:02}".removeprefix("0:")
        return f"{amount}, {format_bytes(self.bytes_per_s)}/s, {left} left"


class Outlook(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """How a task of a dry run depends on earlier tasks that would change. Tasks are given by key.

    The result is not known until those in ``waits_for`` have run, and ``intent`` says what the task
    will do then. The diff assumes the changes of those in ``builds_on``. Without those in
    ``needs``, the task is skipped. ``deletes`` names the existing files that the task deletes
    beyond its diff or, if it waits, may delete. ``details`` has the whole commands, URLs and
    waiting items, unless ``intent`` or the task's message already has them. ``behind_links``
    has the paths at which it arrives after a link is switched, of which its diff says nothing.
    ``may_delete`` marks a waiting task that would also delete what earlier ones put in its paths.
    ``unpredicted`` has what a plugin's checks said when they could not predict their apply, unless
    the task's message is all that there is to show.
    """

    waits_for: list[str] = []
    intent: str = ""
    intent_facts: MessageFacts = NO_FACTS
    builds_on: list[str] = []
    needs: list[str] = []
    deletes: list[str] = []
    details: list[str] = []
    behind_links: list[str] = []
    may_delete: bool = False
    unpredicted: list[str] = []


class RejectedFile(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """A file that a task has kept out of its folder. ``path`` is relative to that folder.

    ``has_earlier_version`` says whether the folder keeps an older file at that path. Releases up
    to 0.15 did not record it.
    """

    path: str
    reason: str
    has_earlier_version: bool | None = None


class TaskFinished(Event, frozen=True, kw_only=True, tag="task_finished"):
    """The result of a task on a target, emitted exactly once.

    ``difference`` is a digest of the changes that a dry run found, which an apply compares with its
    own. ``secrets`` names the secrets that the task received. In an apply, ``given`` holds a digest
    of each param, keyed with the project's key. ``needs_restart`` says whether the machine must
    restart, and is absent if the task cannot tell. ``partly_applied`` marks a task that is known to
    have changed the target although its status is not ``changed``. ``basis`` is absent if the task
    was not examined. ``never_started`` marks a task that failed because its command could not be
    started, and that no earlier attempt has left half done. ``found`` holds a digest of each field
    that a registered ``stat`` or ``read_only`` command has read. ``lost_commands`` holds the
    operation ids of the task's commands, of this run or an earlier one, that may still be running.
    ``sources_changed`` means that a source changed while the task ran, so that the task may have
    used other content than ``basis`` and ``given`` describe. ``to_send_bytes`` is the most file
    content that its check expected to upload, and ``sent_bytes`` is what it uploaded.
    Of ``to_send_bytes``, reuse and compression are expected to save ``to_save_bytes``, and old
    versions may reduce another ``to_update_bytes`` by an unknown amount. ``held_back`` is the error
    for which the task has left out a change without failing, so the target is not up to date.
    ``error_so_far`` is set if the task only waits: its check has failed with this error, which the
    earlier changes of a dry run may resolve. ``rejected`` lists the slides that cannot play.
    ``changed_nothing`` marks a task that began its apply phase and did not succeed, but is known to
    have left the target as it was. ``cannot_predict`` marks a plugin's task that a dry run reports
    as ``changed`` only because an apply would run it: no change is predicted.
    ``stopped_early`` marks one whose dry run did not reach its end. ``files_read`` has a digest of
    each file that a plugin has read and that ``basis`` does not cover, by name.
    """

    status: Status
    name: str = ""
    module: str = ""
    index: int = -1
    reason: str = ""
    message: str = ""
    message_facts: MessageFacts = NO_FACTS
    error: str = ""
    error_parts: ErrorParts | None = None
    error_so_far: str | None = None
    output_tail: list[str] = []
    elapsed_ms: float = 0
    changes: list[Change] = []
    difference: str = ""
    secrets: list[str] = []
    given: dict[str, str] = {}
    found: dict[str, str] = {}
    basis: Basis | None = None
    partly_applied: bool = False
    changed_nothing: bool = False
    cannot_predict: bool = False
    stopped_early: bool = False
    files_read: dict[str, str] = {}
    never_started: bool = False
    lost_commands: list[str] = []
    needs_restart: bool | None = None
    outlook: Outlook | None = None
    sources_changed: bool = False
    to_send_bytes: int = 0
    to_update_bytes: int = 0
    to_save_bytes: int = 0
    sent_bytes: int = 0
    held_back: str = ""
    rejected: list[RejectedFile] = []
    has_facts: bool = False


def status_word(status: str, *, dry_run: bool) -> str:
    """Return a status for display; in a dry run, ``changed`` becomes "would change"."""
    return "would change" if dry_run and status == "changed" else status


class TargetInfo(msgspec.Struct, frozen=True, kw_only=True):
    """The system information that a target reports; unknown values are empty.

    Plugins receive it in ``initialize`` (docs/plugins/protocol.md, section 2). ``runtime_kind`` is
    ``posix-shell`` or ``windows-powershell``.
    """

    family: str = ""
    name: str = ""
    version: str = ""
    arch: str = ""
    hostname: str = ""
    package_manager: str = ""
    init: str = ""
    runtime_kind: str = ""


class LastChange(msgspec.Struct, frozen=True, kw_only=True):
    """The apply that last changed a target, as the target remembers it.

    ``commit`` is the full hash of the project's commit, or empty if there was none. ``has_edits``
    says that the project had uncommitted edits. ``at`` is the start of the apply, in RFC 3339.
    """

    commit: str = ""
    has_edits: bool = False
    user: str = ""
    at: str = ""
    playbook: str = ""
    run_id: str = ""


class NewerCommit(msgspec.Struct, frozen=True, kw_only=True):
    """A commit that ``user`` has applied to a target, and that the run's checkout lacks.

    ``committed_at`` is in Unix time. ``branch``, ``authorship`` and ``twins`` identify the commit
    even after a rebase. ``authorship`` is empty unless a colleague has applied the commit.
    """

    commit: str = ""
    committed_at: int = 0
    user: str = ""
    playbook: str = ""
    run_id: str = ""
    branch: str = ""
    authorship: str = ""
    twins: int = 0


class Violation(msgspec.Struct, frozen=True, kw_only=True):
    """One reason why a plan can't run on a target."""

    task: str
    module: str
    reason: str
    message: str


class PlannedTask(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """A task as announced before it starts; ``key`` is the stable task key.

    A ``barrier`` task waits for all targets, and a ``background`` task runs alongside others. A
    task with ``on_change`` is skipped unless one of the tasks with those keys changed something.
    """

    key: str
    name: str
    module: str
    barrier: bool = False
    background: bool = False
    on_change: list[str] = []


class PlannedAction(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """One use of an action. The keys of its tasks start with its ``key`` and a slash.

    ``uses`` is the action reference, and ``name`` is the name of the calling task.
    """

    key: str
    name: str
    uses: str


class TargetStarted(Event, frozen=True, kw_only=True, tag="target_started"):
    """The engine is connecting to the target. ``health`` lists its health checks in this run."""

    transport: str
    address: str = ""
    groups: list[str] = []
    tasks: list[PlannedTask] = []
    actions: list[PlannedAction] = []
    health: list[PlannedTask] = []


class TargetWaiting(Event, frozen=True, kw_only=True, tag="target_waiting"):
    """The target is offline, and the engine keeps trying for up to ``remaining_ms``."""

    reason: str
    remaining_ms: int


class TargetBusy(Event, frozen=True, kw_only=True, tag="target_busy"):
    """The target waits for its lock, which ``user``'s apply has held ``since`` that time.

    ``remaining_ms`` is null without a time limit, and 0 if that apply has ended already. The target
    then starts again from its first task, and the new results replace those that it has reported.
    """

    user: str
    playbook: str
    run: str
    since: str
    remaining_ms: int | None = None


class TargetReady(Event, frozen=True, kw_only=True, tag="target_ready"):
    """The target answered its probe. ``mac`` belongs to its main network adapter.

    ``soak_left_ms`` is the planned rest of a soak that its note shows for this playbook.
    """

    info: TargetInfo
    mac: str = ""
    last_change: LastChange | None = None
    newer_commit: NewerCommit | None = None
    soak_left_ms: int = 0


class TargetUnreachableEvent(Event, frozen=True, kw_only=True, tag="target_unreachable"):
    """The target could not be reached; none of its tasks ran.

    ``login_failed`` means that it is not simply offline: it refused the login, its identity could
    not be verified, or the login's settings are unusable.
    ``no_network`` means that the controller itself has no network that leads to it.
    ``was_connected`` means that this run had logged in to it before, and has lost it since.
    ``proxy_not_run`` means that its ``ProxyCommand`` ended with status 126 or 127.
    """

    reason: str
    login_failed: bool = False
    no_network: bool = False
    was_connected: bool = False
    proxy_not_run: bool = False


class PlanRefused(Event, frozen=True, kw_only=True, tag="plan_refused"):
    """The plan can't run on this target; nothing was changed there."""

    violations: list[Violation]


Verdict: TypeAlias = Literal["healthy", "unhealthy", "unknown"]


HealthPhase: TypeAlias = Literal["before", "after", "soak"]

UNREACHABLE = "unreachable: "
"""Begins the reason of a verdict that is unknown because the target could not be reached."""


class CheckOutcome(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """The result of one health check. An ``ignored`` failure does not affect the verdict.

    A loop has ``items``, whose ``key`` is a digest of the item and whose ``name`` is its label.
    ``is_premature``: before a rollout's change, its command could not be started at all.
    ``lacks_command``: the same in any other phase.
    ``exit_code`` is that of its command, if that has failed.
    ``is_display_down``: it is unknown because the display is absent, switched off or frozen.
    ``is_closed``: it is unknown because of the ``screen_hours``, and does not affect the verdict.
    ``digest`` identifies the check with its values. Only records of 0.5 have ``is_new``.
    The watched services are one check with an item for each. ``journal`` has the last lines of the
    first service that is unhealthy.
    """

    key: str
    name: str
    verdict: Verdict
    message: str = ""
    ignored: bool = False
    items: list["CheckOutcome"] = []
    digest: str = ""
    is_new: bool = False
    is_premature: bool = False
    lacks_command: bool = False
    exit_code: int | None = None
    is_display_down: bool = False
    is_closed: bool = False
    journal: list[str] = []


class HealthStarted(Event, frozen=True, kw_only=True, tag="health_started"):
    """The target's health checks began: before its tasks, after them, or during a soak."""

    phase: HealthPhase


class HealthChecked(Event, frozen=True, kw_only=True, tag="health_checked"):
    """The target's health, with a one-line ``reason`` unless it is healthy.

    ``verdict`` is null if no check applies to the target. ``checks`` lists those that ran, and
    ``partial`` means that tags excluded some. In a rollout, ``picture`` is a thumbnail PNG of the
    last screen that a check captured, except while a soak finds the target healthy.
    ``changed_by`` is the id of another run that has changed the target since this one did.
    ``cause`` is what the unhealthy check has found or, if the target ``is_unreachable``, why.
    """

    phase: HealthPhase
    verdict: Verdict | None
    reason: str = ""
    cause: str = ""
    is_unreachable: bool = False
    checks: list[CheckOutcome] = []
    partial: bool = False
    changed_by: str = ""
    picture: bytes = b""
    elapsed_ms: float = 0
    has_facts: bool = False

    @property
    def closed_check(self) -> CheckOutcome | None:
        """The first check that a kiosk's ``screen_hours`` have left unjudged."""
        return next((check for check in self.checks if check.is_closed), None)

    @property
    def journal(self) -> list[str]:
        """The last lines in the journal of a service that has crashed."""
        return [line for check in self.checks for line in check.journal]


class NotedHalts(msgspec.Struct, frozen=True, kw_only=True):
    """What a target's note says about earlier rollouts. Times are starts of runs.

    ``broken_at`` says when one broke each target: this one, or another with an open
    halt. ``passed_at`` says when one last left this target healthy.
    ``has_later_apply`` means that an apply has followed the halt in ``halted_at``.
    ``gone_on`` has the id of each run whose halt kept this target waiting, and if it has gone on.
    """

    broken_at: dict[str, str] = {}
    passed_at: str = ""
    has_later_apply: bool = False
    gone_on: dict[str, bool] = {}


class HaltNotice(msgspec.Struct, frozen=True, kw_only=True):
    """How a rollout that stopped at the machine ``broke`` concerns a target.

    ``held``: it is another machine, which waits until the halt is closed.
    ``broken``: it is that machine, and the ``tasks`` changed it.
    ``unproven``: it is that machine, and has yet to pass a soak.
    ``edited``: only releases before 0.17 report this, for a change that they no longer held back.

    Unless it ``is_open``, no machine waits, as after a failure in the last wave.
    ``tasks`` maps keys to names, which are empty for tasks that the playbook no longer has.
    ``applied`` is the rollout; a note of 0.8 lacks user and commit.
    ``flags`` repeat its waves, soak and limit where the playbook differs, or are null if unknown.
    """

    kind: Literal["held", "edited", "broken", "unproven"]
    broke: str
    tasks: dict[str, str] = {}
    applied: LastChange = LastChange()
    flags: list[str] | None = None
    is_open: bool = True


class TargetFinished(Event, frozen=True, kw_only=True, tag="target_finished"):
    """The last event of a target, except for the health checks of a soak.

    ``status``: ok, failed, unreachable, refused, cancelled or not_started. A dry run names the
    health checks that an apply would run, and has a digest of them for a review.
    ``last_change`` is set if the target has stored this run as its last change.
    ``noted_halts`` is set if the target remembers a rollout. ``halts`` has the
    earlier halts that still concern it after this run, the oldest first.
    ``warning`` is the name of the warning, set to ``error``, that failed it outside any task.
    ``no_contact`` says why it is unreachable: ``offline`` or ``no_login``.
    """

    status: str
    counts: Counts
    reason: str = ""
    message: str = ""
    elapsed_ms: float = 0
    health_of_apply: list[str] = []
    health_digest: str = ""
    last_change: LastChange | None = None
    noted_halts: NotedHalts | None = None
    halts: list[HaltNotice] = []
    warning: str = ""
    no_contact: str = ""


class TargetCounts(msgspec.Struct, frozen=True, kw_only=True):
    """The number of targets by final status."""

    ok: int = 0
    failed: int = 0
    unreachable: int = 0
    refused: int = 0
    cancelled: int = 0
    not_started: int = 0


class PluginFile(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """A discovered plugin file; ``problem`` explains why it is unusable, if it is.

    ``last_failure`` is the cause if the same file failed when it was last started.
    """

    name: str
    path: str
    problem: str = ""
    last_failure: str = ""


class PluginPlace(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """A directory on the plugin search path, a description of its origin, and its plugins."""

    folder: str
    source: str
    files: list[PluginFile] = []


class TaskSource(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """A task's source location, conditions and tags, which are the same for all targets.

    ``when`` lists the conditions of the enclosing actions, then the task's own. All must hold.
    In a built-in or remote action, ``used_in`` and ``used_at`` are the user's file and line.
    """

    key: str
    file: str
    line: int
    used_in: str = ""
    used_at: int = 0
    when: list[str] = []
    tags: list[str] = []


class PlannedWave(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """A wave as planned.

    ``name`` is the entry of ``--waves``, and ``size`` the number of targets that it stands for.
    A ``resumed`` wave holds the targets that the retried run changed, but that passed no wave.
    It also holds those that have ``passed`` one, which are only watched.
    """

    name: str
    kind: Literal["size", "group", "rest", "resumed"]
    targets: list[str]
    size: int = 0
    passed: list[str] = []


class RolloutPlan(msgspec.Struct, frozen=True, kw_only=True):
    """The waves of a run, the time that each must stay healthy, and how many targets may fail.

    The waves are those that would run if every target needed a change. Only records of 0.5 have
    ``earlier_versions`` and ``earlier_faults``. Unless the plan ``soaks_last``, targets soak only
    while others wait for them.
    """

    waves: list[PlannedWave]
    soak_ms: int = 0
    soaks_last: bool = True
    max_failed: int = 0
    earlier_versions: dict[str, str] = {}
    earlier_faults: dict[str, list[str]] = {}


WaveState: TypeAlias = Literal["running", "soaking", "passed"]
Judgement: TypeAlias = Literal["proving", "inconclusive", "failed", "unknown"]
RolloutState: TypeAlias = Literal["running", "paused", "asking", "halted"]


class RolloutPlanned(Event, frozen=True, kw_only=True, tag="rollout_planned"):
    """The rollout has checked all targets. ``waves`` hold those that may need a change.

    The targets ``in_order`` are up to date. Only records of 0.5 have ``versions``.
    """

    waves: list[PlannedWave]
    in_order: list[str] = []
    offline: list[str] = []
    versions: dict[str, str] = {}


class WaveChanged(Event, frozen=True, kw_only=True, tag="wave_changed"):
    """A wave starts ``targets``, starts to soak them, or has passed with them.

    ``wave`` counts from 1. A wave is ``running`` again for the targets that waited for proof.
    ``split`` says why a wave starts only some of its targets.
    """

    wave: int
    name: str
    state: WaveState
    targets: list[str]
    split: str = ""


class TargetJudged(Event, frozen=True, kw_only=True, tag="target_judged"):
    """What a target says about the change, so far. ``reason`` reads on from the target's name.

    A ``proving`` target counts as evidence that the change is good. ``awaited_change`` means that
    the checks which it failed before the change may only have expected that change.
    """

    wave: int
    judgement: Judgement
    reason: str = ""
    awaited_change: bool = False


class RolloutChanged(Event, frozen=True, kw_only=True, tag="rollout_changed"):
    """The rollout has paused, asks about unknown verdicts, runs again, or has halted for good.

    ``needs_apply`` means that a retry would leave finished targets with outdated content.
    ``waits_for`` names the absent machines that should have gone first.
    ``advice`` repeats the end of ``reason`` if that offers a flag. It is not masked.
    """

    state: RolloutState
    wave: int
    reason: str = ""
    by_operator: bool = False
    needs_apply: bool = False
    waits_for: list[str] = []
    advice: str = ""


class RunStarted(Event, frozen=True, kw_only=True, tag="run_started"):
    """The first event of a run.

    ``by`` names the user and machine that started it. ``sources`` lists each task once.
    ``plugin_digests`` identifies the files of each plugin that a task uses.
    ``format`` is the version of the record: ``needs_restart`` exists from version 2, and ``basis``
    from version 3. ``has_health`` says that the playbook has health checks, and ``health_only``
    that the run evaluates nothing else. In a check, ``rollout_of_apply`` has the waves that an
    apply of its review would use. ``commit`` is that of the project, if it is in Git, and
    ``has_edits`` says that there were uncommitted edits.
    In a check, ``halted_at`` has the targets at which a recorded rollout has stopped.
    ``read_only`` marks a one-off command that only reads, as with ``exec --read-only``.
    """

    mode: Phase
    playbook: str
    path: str
    targets: list[str]
    version: str
    concurrency: int = 0
    cancel_grace_ms: int = 0
    retry_of: str = ""
    by: str = ""
    plugin_places: list[PluginPlace] = []
    sources: list[TaskSource] = []
    plugin_digests: dict[str, str] = {}
    format: int = 1
    has_health: bool = False
    health_only: bool = False
    rollout: RolloutPlan | None = None
    rollout_of_apply: RolloutPlan | None = None
    commit: str = ""
    has_edits: bool = False
    halted_at: list[str] = []
    read_only: bool = False

    @property
    def may_change(self) -> bool:
        """Whether the run may change its targets."""
        return self.mode == "apply" and not self.read_only


class RunFinished(Event, frozen=True, kw_only=True, tag="run_finished"):
    """The last event of a run, with the command's exit code.

    ``status``: ok, failed, refused, cancelled or crashed. ``is_halted`` is about a rollout.
    Under ``--allow-offline``, a failed run may have the exit code 0.
    After a rollout, ``open_halts`` has the playbook's open halts, and ``closed_halts`` those that
    it has closed or found closed. In other runs, and before 0.17, ``open_halts`` is null.
    ``left_alone`` is how many of the failed targets ran no task: for a newer commit, or a halt.
    ``unhealthy`` is how many of them failed only their health checks, and ``no_login`` how many of
    the unreachable ones answered, but could not be logged in to.
    ``has_edits`` says that a target has stored this run as one with uncommitted edits. Unlike in
    ``run_started``, they may have been saved during the run.
    ``partly_applied`` is the number of tasks that have this mark. It is recorded since 0.17.
    ``error`` says what failed after all targets had finished, such as the writing of a review.
    """

    status: str
    tasks: Counts
    targets: TargetCounts
    exit_code: int
    elapsed_ms: float = 0
    is_halted: bool = False
    open_halts: list[HaltNotice] | None = None
    closed_halts: list[HaltNotice] = []
    left_alone: int = 0
    unhealthy: int = 0
    no_login: int = 0
    has_edits: bool = False
    partly_applied: int = 0
    error: str = ""

    @property
    def has_changes(self) -> bool:
        """Whether a task has changed a target, at least in part, or would in a dry run."""
        return bool(self.tasks.changed or self.partly_applied)


class Capabilities(msgspec.Struct, frozen=True, kw_only=True):
    """The sorted capabilities of the host, of the plugin, and of both."""

    host: list[str] = []
    plugin: list[str] = []
    negotiated: list[str] = []


class PluginSpawned(Event, frozen=True, kw_only=True, tag="plugin_spawned"):
    """A plugin process was started for a target."""

    plugin: str
    pid: int
    path: str


class PluginReady(Event, frozen=True, kw_only=True, tag="plugin_ready"):
    """A plugin completed its handshake."""

    plugin: str
    version: str
    protocol_version: int
    capabilities: Capabilities
    max_message_bytes: int
    pid: int = 0
    elapsed_ms: float = 0
    description: str = ""


class PluginCommand(Event, frozen=True, kw_only=True, tag="plugin_command"):
    """A plugin's command is still running, emitted every second, or has ``ended`` after that.

    ``command`` is the beginning of the script, on one line.
    """

    plugin: str
    command: str
    age_s: int
    ended: bool = False

    def describe(self) -> str:
        """Return the age and the command, as text."""
        minutes, seconds = divmod(self.age_s, 60)
        return f"{minutes}:{seconds:02} $ {self.command}"


class PluginUsage(Event, frozen=True, kw_only=True, tag="plugin_usage"):
    """How often a process has used each capability since its previous such event.

    The entry ``operations`` counts the commands and files that it has asked of the target.
    """

    plugin: str
    used: dict[str, int]


class PluginStderr(Event, frozen=True, kw_only=True, tag="plugin_stderr"):
    """A plugin wrote lines to stderr."""

    plugin: str
    lines: list[str]


class PluginWarning(Event, frozen=True, kw_only=True, tag="plugin_warning"):
    """A non-fatal problem with a plugin.

    ``kind``: protocol_violation, large_message, stdout_noise, world_writable, left_behind,
    bad_schema or unpinned. ``code`` is the name of the warning.
    """

    plugin: str
    kind: str
    detail: str
    code: str = ""


class PluginFailed(Event, frozen=True, kw_only=True, tag="plugin_failed"):
    """A plugin failed before it became ready."""

    plugin: str
    path: str
    reason: str
    error: str
    error_parts: ErrorParts | None = None
    stderr_tail: list[str] = []
    has_facts: bool = False


class PluginStopped(Event, frozen=True, kw_only=True, tag="plugin_stopped"):
    """A plugin's process was reaped; ``signal`` is a name such as ``SIGKILL``."""

    plugin: str
    pid: int
    how: Literal["closed", "killed", "crashed"]
    exit_code: int | None = None
    signal: str = ""
    stderr_tail: list[str] = []


class WireFrame(Event, frozen=True, kw_only=True, tag="wire_frame"):
    """One protocol message to or from a plugin; ``dir`` is relative to the host.

    A frame that was kept and emitted later has ``age_ms``, the time from the message to this event.
    ``skipped`` counts the messages right before it that were not kept.
    """

    plugin: str
    dir: Literal["out", "in"]
    kind: str
    bytes: int
    id: int | str | None = None
    took_ms: float | None = None
    preview: str = ""
    age_ms: float | None = None
    skipped: int = 0


By: TypeAlias = Literal["operator", "timeout", "fail_fast", "signal", "halt"]


class CancelRequested(Event, frozen=True, kw_only=True, tag="cancel_requested"):
    """The engine received a cancel; ``path`` is ``""`` (the run), a target or target/task."""

    path: str
    by: By
    kill: bool = False


class CancelSent(Event, frozen=True, kw_only=True, tag="cancel_sent"):
    """A cancel was sent to a plugin; ``out_of_band`` means by SIGTERM, as its pipe was full."""

    plugin: str
    request_id: int
    method: str
    grace_ms: int
    out_of_band: bool = False


class PluginCancelReceived(Event, frozen=True, kw_only=True, tag="plugin_cancel_received"):
    """A plugin cancelled one of its target operations; ``op_id`` is the plugin's request id."""

    plugin: str
    op_id: int | str
    op: str


class PluginCleanup(Event, frozen=True, kw_only=True, tag="plugin_cleanup"):
    """An operation that a plugin began after a cancel has ended.

    ``subject`` is its path or the start of its script. ``error`` is empty if it succeeded.
    """

    plugin: str
    op: str
    subject: str
    error: str = ""


class TargetOpCancelled(Event, frozen=True, kw_only=True, tag="target_op_cancelled"):
    """A process on the target was stopped.

    ``how`` is the last signal needed, or an explanation if termination could not be confirmed.
    ``survivors`` lists the PIDs that are still running.
    """

    op: str
    pid: int
    how: str
    elapsed_ms: float
    survivors: list[int] = []


class CancelFinished(Event, frozen=True, kw_only=True, tag="cancel_finished"):
    """The cancel of ``path`` has completed."""

    path: str
    outcome: Literal["answered", "killed", "nothing_running", "finished_first", "lost"]
    elapsed_ms: float
    detail: str = ""


EventWithFacts: TypeAlias = ItemFinished | TaskFinished | HealthChecked | PluginFailed
"""The events with fields for facts that releases up to 0.8 had only in their sentences.

The bus sets ``has_facts``. For an event without it, ``from_text`` fills those fields.
"""

AnyEvent: TypeAlias = (
    RunStarted
    | TargetStarted
    | TargetWaiting
    | TargetBusy
    | TargetReady
    | TargetUnreachableEvent
    | PlanRefused
    | TaskStarted
    | TaskOutput
    | ItemFinished
    | TaskProgress
    | TaskWaiting
    | TransferProgress
    | TaskFinished
    | HealthStarted
    | HealthChecked
    | TargetFinished
    | RunFinished
    | RolloutPlanned
    | WaveChanged
    | TargetJudged
    | RolloutChanged
    | PluginSpawned
    | PluginReady
    | PluginCommand
    | PluginUsage
    | PluginStderr
    | PluginWarning
    | PluginFailed
    | PluginStopped
    | WireFrame
    | CancelRequested
    | CancelSent
    | PluginCancelReceived
    | PluginCleanup
    | TargetOpCancelled
    | CancelFinished
    | Diagnostic
)
