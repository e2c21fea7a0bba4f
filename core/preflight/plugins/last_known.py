"""Record how each plugin's last start went, from an inspection or from the events of a run."""

from __future__ import annotations

from pathlib import Path

from preflight.errors import ErrorParts
from preflight.events import Event, PluginFailed, PluginReady, PluginSpawned, PluginStopped
from preflight.plugins.descriptors import DescriptorCache
from preflight.plugins.inspection import Inspection


def remember(inspection: Inspection) -> None:
    """Store the result of an inspection."""
    if not inspection.plugin.problem:  # otherwise it was not started, and discovery reports why
        DescriptorCache().put_start(
            inspection.plugin.path,
            reason=inspection.reason,
            error=inspection.error,
            error_parts=inspection.error_parts,
            stderr_tail=inspection.stderr_tail,
        )


def last_failure(path: Path) -> str:
    """Return why a plugin failed at its last start, or "" if it did not or has changed since."""
    start = DescriptorCache().last_known(path).last_start
    if start is None or not start.error or not start.describes(path):
        return ""
    from preflight.plugins.crash_cause import crash_cause, first_line  # most plugins start

    cause = crash_cause(start.reason, start.error_parts, start.stderr_tail)
    return cause or first_line(start.error, start.error_parts)


class LastKnownRecorder:
    """An event sink that stores each plugin's first start and first failure in a run.

    A failure on a target outlasts good starts, unless the file has changed since. One without a
    target lasts only until the next start.

    Events are masked, so no secret that a plugin prints reaches the cache.
    """

    def __init__(self) -> None:
        self._paths: dict[str, Path] = {}
        self._ready: set[str] = set()
        self._failed: set[str] = set()
        self._failed_on_target: set[str] = set()

    def __call__(self, event: Event) -> None:
        match event:
            case PluginSpawned():
                self._paths[event.plugin] = Path(event.path)
            case PluginReady(plugin=name) if name in self._paths:
                self._started(name)
            case PluginFailed() if event.path:
                self._paths[event.plugin] = Path(event.path)
                self._fail(event, event.reason, event.error, event.error_parts)
            case PluginStopped(how="crashed", plugin=name) if name in self._ready:
                error = f"crashed during a run ({event.signal or f'exit {event.exit_code}'})"
                parts = ErrorParts(exit_code=event.exit_code, signal=event.signal)
                self._fail(event, "plugin_crashed", error, parts)
            case _:
                pass

    def _started(self, name: str) -> None:
        is_first = name not in self._ready
        self._ready.add(name)
        if name in self._failed_on_target and last_failure(self._paths[name]):
            return
        if is_first or name in self._failed:
            DescriptorCache().put_start(self._paths[name])
            self._failed.discard(name)
            self._failed_on_target.discard(name)

    def _fail(
        self, event: PluginFailed | PluginStopped, reason: str, error: str, parts: ErrorParts | None
    ) -> None:
        if event.plugin in self._failed_on_target:
            return
        self._failed.add(event.plugin)
        if event.target:
            self._failed_on_target.add(event.plugin)
        DescriptorCache().put_start(
            self._paths[event.plugin],
            reason=reason,
            error=error,
            error_parts=parts,
            stderr_tail=event.stderr_tail,
        )
