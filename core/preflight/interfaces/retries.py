"""Which failures a task's ``retries`` repeat, and how a retry is announced."""

from __future__ import annotations

from preflight.errors import PreflightError, Reason

# Other failures are permanent or unsafe to repeat: a wrong password may lock an account, and an
# operation with an unknown outcome may already have happened.
_TRANSIENT = frozenset(
    {
        Reason.MODULE_ERROR,
        Reason.UNHEALTHY,
        Reason.TARGET_ERROR,
        Reason.TARGET_UNREACHABLE,
        Reason.TIMEOUT,
        Reason.PLUGIN_CRASHED,
    }
)


def is_transient(failure: PreflightError | None) -> bool:
    return failure is not None and failure.may_retry and failure.reason in _TRANSIENT


def retry_notice(failure: PreflightError, delay_s: float, attempts_left: int) -> str:
    return f"{failure.message} (retrying in {delay_s:g} s; attempts left: {attempts_left})"
