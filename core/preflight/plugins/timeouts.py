"""The fixed timeouts of a plugin process, in seconds. See docs/plugins/protocol.md."""

SLOW_START_S = 5.0
"""The time after which the operator is told that preflight is waiting for a plugin to start."""

CANCEL_WRITE_S = 0.25
"""The time to write a cancel, after which the plugin gets a signal instead."""

WITHDRAW_S = 0.05
"""The delay of an operation after a cancel, unless it is marked as clean-up.

It may be the next step of the job, which the plugin cancels as soon as it has sent it.
"""

EXIT_S = 1.0
"""The time for a process to exit after its connection closes."""

EXIT_AFTER_CANCEL_S = 0.25
"""Like :data:`EXIT_S`, but during a cancellation."""

CLOSE_S = 2.0
"""The time between closing a plugin's stdin and sending SIGTERM."""

SHUTDOWN_S = 10.0
"""The limit for a whole shutdown: :data:`CLOSE_S`, 1 s for SIGTERM and 2 s for SIGKILL."""

FORWARD_OPEN_S = 30.0
"""The time that closing a forward waits for a connection that is still being opened."""

FORWARD_ABANDON_S = 2.0
"""Like :data:`FORWARD_OPEN_S`, if the plugin has given up or has sent nothing."""

FORWARD_STALL_S = 30.0
"""The time that closing a forward waits while none of the plugin's data moves."""
