"""Handle termination signals on the event loop.

A run treats SIGTERM, SIGHUP and SIGQUIT like Ctrl-C, and still completes its record. A second
signal kills whatever is still cleaning up, and a third exits immediately. Before the run has begun,
a signal just ends the command.
"""

from __future__ import annotations

import signal
import sys
from collections.abc import Callable
from typing import TYPE_CHECKING

if TYPE_CHECKING:  # the launcher needs no event loop and must start quickly
    import asyncio

if sys.platform == "win32":
    HANG_UP = signal.SIGBREAK
    """Sent when the console window closes, and on Ctrl-Break."""
    OTHER_TERMINATION_SIGNALS = (HANG_UP,)
    """Termination signals other than SIGINT and SIGTERM."""

    def add_handler(
        loop: asyncio.AbstractEventLoop, number: signal.Signals, callback: Callable[[], object]
    ) -> None:
        """Run ``callback`` on the event loop whenever the signal arrives."""
        signal.signal(number, lambda _number, _frame: loop.call_soon_threadsafe(callback))

    def remove_handler(loop: asyncio.AbstractEventLoop, number: signal.Signals) -> None:
        """Restore the signal's default handler."""
        is_interrupt = number == signal.SIGINT
        signal.signal(number, signal.default_int_handler if is_interrupt else signal.SIG_DFL)

    def block_sigint(blocked: bool) -> None:
        """Do nothing: Windows cannot block signals."""

else:
    HANG_UP = signal.SIGHUP
    """Sent when the terminal closes."""
    OTHER_TERMINATION_SIGNALS = (HANG_UP, signal.SIGQUIT)
    """Termination signals other than SIGINT and SIGTERM."""

    def add_handler(
        loop: asyncio.AbstractEventLoop, number: signal.Signals, callback: Callable[[], object]
    ) -> None:
        """Run ``callback`` on the event loop whenever the signal arrives."""
        loop.add_signal_handler(number, callback)

    def remove_handler(loop: asyncio.AbstractEventLoop, number: signal.Signals) -> None:
        """Restore the signal's default handler."""
        loop.remove_signal_handler(number)

    def block_sigint(blocked: bool) -> None:
        """Block or unblock SIGINT. Child processes inherit the setting."""
        how = signal.SIG_BLOCK if blocked else signal.SIG_UNBLOCK
        signal.pthread_sigmask(how, [signal.SIGINT])
