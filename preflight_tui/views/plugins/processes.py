"""Track the state of each plugin process, from discovery to exit."""

from __future__ import annotations

import re
from collections import Counter, defaultdict, deque
from typing import Literal, TypeAlias

import msgspec

from preflight.errors import ErrorParts, Reason
from preflight.events import (
    Capabilities,
    PlanRefused,
    PluginFailed,
    PluginPlace,
    PluginReady,
    PluginSpawned,
    PluginStderr,
    PluginStopped,
    PluginUsage,
    PluginWarning,
    RunStarted,
    TargetStarted,
)
from preflight.grouping.causes import group_by_cause
from preflight.grouping.own_names import OwnNames
from preflight.plugins.crash_cause import crash_cause, find_cause
from preflight.plugins.extensions import EXTENSIONS
from preflight.plugins.protocol import HOST_VERSIONS
from preflight_tui.views.text.sanitize import one_line, plain, plain_output

MAX_STDERR_LINES = 200
"""The number of stderr lines kept per process. The record has all of them."""

PluginState: TypeAlias = Literal["discovered", "initializing", "ready", "failed", "stopped"]

SYMBOLS: dict[PluginState, tuple[str, str]] = {
    "discovered": ("◌", "muted"),
    "initializing": ("◔", "checking"),
    "ready": ("✓", "ok"),
    "failed": ("✗", "error"),
    "stopped": ("◦", "muted"),
}
"""The symbol and style name of each state."""

STATE_LABELS: dict[PluginState, str] = {
    "discovered": "not started",
    "initializing": "initializing",
    "ready": "ready",
    "failed": "failed",
    "stopped": "stopped",
}
"""The display label of each state."""

_WORST_FIRST: list[PluginState] = ["failed", "initializing", "ready", "stopped", "discovered"]
_NOT_USABLE = "not usable"  # said of a file, which may only share its name with the plugin


def retry_note(event: PluginReady) -> str:
    """Say why a plugin was started twice, or return "" if it accepted the first offer."""
    if event.protocol_version <= HOST_VERSIONS[1]:
        return ""
    return f"it needs protocol version {event.protocol_version}, so it was started twice"


def cause(error: str, path: str) -> str:
    """Return an error without the plugin's path, which would push the reason out of sight."""
    return error.removeprefix(f"{path} ").replace(path, "the plugin") if path else error


class HistoryEntry(msgspec.Struct, frozen=True):
    """A timestamped entry in the history of a plugin instance."""

    ts: str
    text: str


class Instance(msgspec.Struct):
    """A plugin's current or most recent process on one target."""

    plugin: str
    target: str
    state: PluginState = "discovered"
    pid: int = 0
    path: str = ""
    version: str = ""
    description: str = ""
    protocol_version: int = 0
    capabilities: Capabilities = Capabilities()
    ready_ms: float = 0.0
    reason: str = ""
    error: str = ""
    error_parts: ErrorParts = ErrorParts()
    last_failure: str = ""  # before this run
    earlier_crash: str = ""  # of a process that has been replaced
    crash_stderr: list[str] = []
    ended: str = ""
    processes: int = 0
    warnings: list[str] = []
    history: list[HistoryEntry] = []
    stderr: deque[str] = msgspec.field(default_factory=lambda: deque(maxlen=MAX_STDERR_LINES))
    stderr_count: int = 0

    @property
    def is_idle(self) -> bool:
        """Whether the plugin was discovered but neither planned nor started."""
        return not self.target and self.state == "discovered"

    @property
    def has_failed_alone(self) -> bool:
        """Whether a start without a target, as the operator can ask for, has failed."""
        return not self.target and self.state == "failed" and self.reason != _NOT_USABLE

    @property
    def usable(self) -> list[str]:
        """The agreed capabilities. Without a target, also those that only a target can decide."""
        offered = [] if self.target else self.capabilities.plugin
        for_some_targets = [
            name for name in offered if name in EXTENSIONS and EXTENSIONS[name].only_for
        ]
        return [*self.capabilities.negotiated, *for_some_targets]

    @property
    def worst_state(self) -> PluginState:
        """Its state, except that a restart does not undo a crash."""
        return "failed" if self.earlier_crash else self.state

    @property
    def headline(self) -> str:
        """The line that explains its failure, or "" if it has not failed."""
        if self.state == "discovered":
            return self.last_failure
        stderr = self.crash_stderr if self.reason == "plugin_crashed" else self.stderr
        line = crash_cause(self.reason, self.error_parts, stderr)
        return line or self.error or self.earlier_crash

    @property
    def headline_without_pid(self) -> str:
        """The headline for grouping. A plugin may print its process ID without a label."""
        return re.sub(rf"\b{self.pid}\b", "", self.headline) if self.pid else self.headline

    @property
    def appearance(self) -> tuple[str, str, str]:
        """The symbol, label and style of its state."""
        if self.state == "discovered" and self.last_failure:
            return SYMBOLS["failed"][0], "failed before", "warning"
        symbol, style = SYMBOLS[self.worst_state]
        is_restarted = self.state != self.worst_state
        return symbol, "crashed" if is_restarted else STATE_LABELS[self.state], style


class Plugins:
    """The plugin instances of a run."""

    def __init__(self) -> None:
        self.instances: dict[tuple[str, str], Instance] = {}
        self.search_path: list[PluginPlace] = []
        self.usage = defaultdict[str, Counter[str]](Counter)
        """How often each plugin has used each capability, on all targets."""
        self.changed = False
        self._by_name: dict[str, list[Instance]] = {}

    @property
    def names(self) -> list[str]:
        """The sorted plugin names, with unused plugins last."""
        return sorted(self._by_name, key=lambda name: (self._is_idle(name), name))

    @property
    def used(self) -> list[str]:
        """The names of the plugins that were planned, were started or failed."""
        return [name for name in self.names if not self._is_idle(name)]

    def _is_idle(self, plugin: str) -> bool:
        return all(instance.is_idle for instance in self._by_name[plugin])

    def of(self, plugin: str) -> list[Instance]:
        """Return a plugin's instances, worst state first. The idle one appears only if alone."""
        instances = self._by_name.get(plugin, [])
        active = [instance for instance in instances if not instance.is_idle] or instances[:1]

        def rank(instance: Instance) -> tuple[bool, int, bool]:
            is_aside = not (instance.target or instance.has_failed_alone)
            return is_aside, _WORST_FIRST.index(instance.worst_state), not instance.has_failed_alone

        return sorted(active, key=rank)

    def handshakes(self, plugin: str) -> list[Instance]:
        """Return the instances that completed a handshake, preferring those with a target."""
        ready = [instance for instance in self.of(plugin) if instance.protocol_version]
        return [instance for instance in ready if instance.target] or ready

    def path_of(self, plugin: str) -> str:
        """Return a plugin's file, or "" if none was found."""
        instances = [*self.of(plugin), *self._by_name.get(plugin, [])]
        return next((instance.path for instance in instances if instance.path), "")

    def is_from_git(self, path: str) -> bool:
        """Return whether a file was fetched, so that its source is ``REPOSITORY@REVISION``."""
        fetched = (place for place in self.search_path if "@" in place.source)
        return any(plain(file.path) == path for place in fetched for file in place.files)

    def grouped(self, plugin: str) -> list[list[Instance]]:
        """Return a plugin's instances, with those together that have the same state and cause."""
        by_state: dict[tuple[object, ...], list[Instance]] = {}
        for each in self.of(plugin):
            key = each.state, each.reason, each.ended, each.processes, each.has_failed_alone
            by_state.setdefault(key, []).append(each)
        groups: list[list[Instance]] = []
        for alike in by_state.values():
            errors = [(each.target, each.headline_without_pid) for each in alike]
            by_cause = group_by_cause(errors, OwnNames())
            groups += [[alike[index] for index in group] for group in by_cause]
        return groups

    def get(self, plugin: str, target: str) -> Instance:
        """Return a plugin's instance on a target, creating it if necessary."""
        key = (plain(plugin), target)
        self.changed = True
        if key not in self.instances:
            self.instances[key] = Instance(key[0], target)
            self._by_name.setdefault(key[0], []).append(self.instances[key])
        return self.instances[key]

    @property
    def were_found(self) -> bool:
        """Whether there are plugins, and none is missing or has an unusable file."""
        is_missing = any(each.reason == Reason.UNKNOWN_MODULE for each in self.instances.values())
        is_unusable = any(file.problem for place in self.search_path for file in place.files)
        return bool(self.names) and not (is_missing or is_unusable)

    def discovered(self, event: RunStarted) -> None:
        """Record the search path and every plugin file on it."""
        self.search_path = event.plugin_places
        for directory in event.plugin_places:
            for file in directory.files:
                instance = self.get(file.name, "")
                instance.path = instance.path or plain(file.path)
                instance.last_failure = plain(cause(file.last_failure, file.path))
                if file.problem:
                    instance.state, instance.reason = "failed", _NOT_USABLE
                    instance.error = plain(cause(file.problem, file.path))

    def planned(self, event: TargetStarted, builtins: frozenset[str]) -> None:
        """Add an instance for each plugin in a target's plan."""
        for task in event.tasks:
            if task.module not in builtins:
                instance = self.get(task.module, event.target)
                if file := self.instances.get((instance.plugin, "")):
                    instance.last_failure = file.last_failure

    def refused(self, event: PlanRefused) -> None:
        """Mark the plugins that caused a plan to be refused as failed."""
        for violation in event.violations:
            instance = self.instances.get((plain(violation.module), event.target))
            if instance is not None and violation.reason != Reason.NOT_AS_REVIEWED:
                instance.state, instance.reason = "failed", plain(violation.reason)
                instance.error = plain(violation.message)
                self.changed = True

    def spawned(self, event: PluginSpawned) -> None:
        """Record a new process and clear the previous one's outcome."""
        instance = self.get(event.plugin, event.target)
        if not event.target:
            self._forget_stderr(instance)
        elif instance.reason == "plugin_crashed":
            instance.earlier_crash = instance.headline
        instance.state, instance.pid, instance.path = "initializing", event.pid, plain(event.path)
        instance.processes += 1
        instance.error = instance.ended = instance.reason = ""
        instance.history.append(HistoryEntry(event.ts, f"spawned, pid {event.pid}"))

    def ready(self, event: PluginReady) -> None:
        """Record a completed handshake."""
        instance = self.get(event.plugin, event.target)
        instance.state, instance.version = "ready", plain(event.version)
        instance.description = plain(event.description)
        instance.protocol_version = event.protocol_version
        instance.capabilities = _sanitized(event.capabilities)
        instance.ready_ms = event.elapsed_ms
        instance.pid = event.pid or instance.pid
        text = f"ready in {event.elapsed_ms:.0f} ms"
        if note := retry_note(event):
            instance.processes -= 1  # the process that refused the first offer was no restart
            text += f": {note}"
        instance.history.append(HistoryEntry(event.ts, text))
        self.clear_earlier_failure(instance.plugin)

    def clear_earlier_failure(self, plugin: str) -> None:
        """After a good start, forget each failure that no target of this run has had."""
        alone = self.instances.get((plugin, ""))
        if alone is None or not (alone.last_failure or alone.has_failed_alone):
            return  # the usual case, which must not cost a pass over all targets
        if alone.has_failed_alone:
            alone.state, alone.reason, alone.error, alone.ended = "discovered", "", "", ""
            self._forget_stderr(alone)
        for instance in self._by_name[plugin]:
            instance.last_failure = ""
        self.changed = True

    def count_usage(self, event: PluginUsage) -> None:
        """Add the further uses of capabilities that a process reports."""
        self.usage[plain(event.plugin)].update(event.used)
        self.changed = True

    def stderr(self, event: PluginStderr) -> None:
        """Record a process's stderr lines."""
        instance = self.get(event.plugin, event.target)
        instance.stderr.extend(plain_output(line) for line in event.lines)
        instance.stderr_count += len(event.lines)

    def warning(self, event: PluginWarning) -> None:
        """Record a non-fatal warning."""
        instance = self.get(event.plugin, event.target)
        text = f"{plain(event.kind)}: {plain(event.detail)}"
        instance.warnings.append(text)
        instance.history.append(HistoryEntry(event.ts, text))

    def failed(self, event: PluginFailed) -> None:
        """Record that a plugin failed to initialize."""
        instance = self.get(event.plugin, event.target)
        instance.state = "failed"
        instance.protocol_version, instance.capabilities = 0, Capabilities()
        if not event.target:
            self._forget_stderr(instance)
        parts = event.error_parts or ErrorParts()
        instance.error_parts = ErrorParts(
            signal=parts.signal,
            cause=plain_output(parts.cause),
            ending=one_line(cause(parts.ending, event.path)),
        )
        error = parts.summary or event.error
        instance.reason, instance.error = plain(event.reason), one_line(cause(error, event.path))
        instance.path = plain(event.path) or instance.path
        self._add_stderr_tail(instance, event.stderr_tail)
        instance.history.append(HistoryEntry(event.ts, "failed to start"))

    def stopped(self, event: PluginStopped) -> None:
        """Record a process's exit. An instance that had failed stays failed."""
        instance = self.get(event.plugin, event.target)
        code = event.signal or ("" if event.exit_code is None else f"exit {event.exit_code}")
        instance.ended = f"{event.how} {code}".strip()
        if event.how == "crashed":
            instance.state, instance.reason = "failed", "plugin_crashed"
            instance.error = f"the process exited unexpectedly, {code}"
            instance.error_parts = ErrorParts(signal=event.signal)
            instance.crash_stderr = [plain_output(line) for line in event.stderr_tail]
        elif instance.state != "failed":
            instance.state = "stopped"
        self._add_stderr_tail(instance, event.stderr_tail)
        instance.history.append(HistoryEntry(event.ts, f"process {event.pid} {instance.ended}"))

    def end(self) -> None:
        """Mark running plugins as stopped, because they exit with their engine."""
        for instance in self.instances.values():
            if instance.state in ("initializing", "ready"):
                instance.state = "stopped"
                self.changed = True

    def _forget_stderr(self, instance: Instance) -> None:
        """Drop what an earlier attempt printed, which would pass for the cause of the next one."""
        instance.stderr.clear()
        instance.stderr_count = 0

    def _add_stderr_tail(self, instance: Instance, lines: list[str]) -> None:
        if not instance.stderr:
            instance.stderr.extend(plain_output(line) for line in lines)
            instance.stderr_count += len(lines)
        elif (line := plain_output(find_cause(lines))) and line not in instance.stderr:
            instance.stderr[0] = line  # a long stack has pushed it out


def _sanitized(capabilities: Capabilities) -> Capabilities:
    host, plugin, negotiated = (
        [plain(name) for name in names]
        for names in (capabilities.host, capabilities.plugin, capabilities.negotiated)
    )
    return Capabilities(host=host, plugin=plugin, negotiated=negotiated)
