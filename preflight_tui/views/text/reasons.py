"""Put the code of a failure or a skip into words. JSON and piped lines keep the code."""

from __future__ import annotations

from datetime import tzinfo

from preflight.errors import Reason
from preflight.events import TargetBusy
from preflight_tui.views.text.clock import time_of_day
from preflight_tui.views.text.sanitize import one_line

_SENTENCES: dict[str, str] = {
    Reason.UNKNOWN_MODULE: "no module or plugin has this name",
    Reason.UNSUPPORTED_ON_RUNTIME: "the module does not work on this system",
    Reason.MISSING_PREREQUISITE: "a program that it needs is missing",
    Reason.INVALID_PARAMS: "its params are invalid",
    Reason.TEMPLATE_ERROR: "a template has an error",
    Reason.UNKNOWN_VALUE: "it needs a result that only an apply gives",
    Reason.SECRET_ERROR: "a secret cannot be read",
    Reason.ASSERTION_FAILED: "a required condition is false",
    Reason.UNHEALTHY: "a health check failed",
    Reason.HEALTH_UNKNOWN: "a health check could not run",
    Reason.MODULE_ERROR: "the task reported an error",
    Reason.TIMEOUT: "it ran out of time",
    Reason.CANCELLED: "it was cancelled",
    Reason.HALTED: "the rollout halted",
    Reason.TARGET_UNREACHABLE: "the machine could not be reached",
    Reason.TARGET_ERROR: "an operation on the machine failed",
    Reason.ANTIVIRUS: "antivirus software blocked it",
    Reason.UNKNOWN_OUTCOME: "contact was lost, so it may or may not have run",
    Reason.STATE_NOT_SAVED: "the state could not be saved",
    Reason.REBOOT_REQUIRED: "the machine must restart first",
    Reason.REQUIRES_ROOT: "it needs root privileges",
    Reason.SUDO_MISSING: "sudo is not installed",
    Reason.SUDO_PASSWORD_REQUIRED: "sudo needs a password",
    Reason.SUDO_AUTH_FAILED: "sudo refused the password",
    Reason.PLUGIN_START: "the plugin could not start",
    Reason.PLUGIN_INIT_TIMEOUT: "the plugin took too long to start",
    Reason.PLUGIN_PROTOCOL: "the plugin does not speak preflight's protocol",
    Reason.PLUGIN_NAME_MISMATCH: "the plugin's name differs from its file's",
    Reason.PLUGIN_BECOME: "the plugin does not support 'become'",
    Reason.PLUGIN_CRASHED: "the plugin crashed",
    Reason.PLUGIN_MESSAGE_TOO_LARGE: "a message to or from the plugin was too large",
    Reason.PLUGIN_INVALID_PARAMS: "the plugin does not accept these params",
    Reason.PLUGIN_CONFIGURE: "the plugin rejected its config",
    Reason.NOT_RESUMABLE: "a retry cannot safely continue",
    Reason.STALE_RETRY: "a retry would undo a later apply",
    Reason.OVERLAPPED: "another apply changed the machine at the same time",
    Reason.TARGET_BUSY: "another apply was using the machine",
    Reason.WARNING_AS_ERROR: "a warning counts as an error",
    Reason.TAG_FILTERED: "the tags leave it out",
    Reason.WHEN_FALSE: "its condition is false",
    Reason.DEPENDENCY_FAILED: "another task on this machine did not succeed",
    Reason.ACTION_FAILED: "an earlier step of its action failed",
    Reason.NOTHING_CHANGED: "no change triggered this handler",
    Reason.CANNOT_TELL: "the system cannot tell whether it is needed",
    Reason.NOT_APPLICABLE: "its plugin has nothing for this machine",
    Reason.NOT_CREATED: "its creates path is still missing",
    Reason.NOT_APPROVED: "it was not approved",
    Reason.NOT_AS_REVIEWED: "it differs from the review",
}


def explain(reason: str) -> str:
    """Return a clause for a code. An unknown one, as from a later release, is returned as it is."""
    return _SENTENCES.get(reason, reason)


def describe_lock(event: TargetBusy, zone: tzinfo | None = None) -> str:
    """Return who holds the lock, and since when. A zone of None is local time."""
    user, since = event.user or "somebody", time_of_day(event.since, zone)[:5]
    if event.remaining_ms == 0:
        return one_line(f"{user} has applied {event.playbook} meanwhile (run {event.run})")
    return one_line(f"locked by {user} since {since} ({event.playbook}, run {event.run})")
