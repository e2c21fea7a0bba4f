"""The plugin's process: its standard streams, signals and forks, on POSIX and Windows."""

from __future__ import annotations

import os
import signal
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable

_CHUNK_BYTES = 64 * 1024


if sys.platform == "win32":
    from threading import Thread

    def watch_termination(interrupt: Callable[[], None]) -> int:
        """Call ``interrupt`` on Ctrl-Break, the Windows counterpart of SIGTERM.

        Works even while the main thread is blocked. Pass the result to :func:`next_chunk`.
        """
        read_end, write_end = os.pipe()
        signal.set_wakeup_fd(write_end, warn_on_full_buffer=False)
        signal.signal(signal.SIGBREAK, lambda number, frame: None)

        def listen() -> None:
            while signal.SIGBREAK in os.read(read_end, 512):
                interrupt()

        Thread(target=listen, daemon=True).start()
        return -1

    def next_chunk(wire_in: int, wake: int, interrupt: Callable[[], None]) -> bytes:
        """Read from the host. Return empty bytes at end of file."""
        return os.read(wire_in, _CHUNK_BYTES)

    INTERRUPT_SIGNAL = 0

    def interrupt_thread(thread: int) -> None:
        """Do nothing: Windows signals cannot interrupt a blocked thread."""

    def terminate_group() -> None:
        """Do nothing: the host's job object terminates leftover processes."""

    def is_writable(fd: int) -> bool:
        """Return True: Windows cannot poll a pipe for writability."""
        return True

    def guard_forks(leave_wire: Callable[[], None]) -> None:
        """Do nothing: Windows has no fork."""

else:
    import select
    from threading import get_ident

    def watch_termination(interrupt: Callable[[], None]) -> int:
        """Return a descriptor that receives a byte per signal, even if the main thread blocks."""
        read_end, write_end = os.pipe()
        os.set_blocking(write_end, False)
        signal.set_wakeup_fd(write_end, warn_on_full_buffer=False)
        signal.signal(signal.SIGTERM, lambda number, frame: None)
        return read_end

    def next_chunk(wire_in: int, wake: int, interrupt: Callable[[], None]) -> bytes:
        """Read from the host, calling ``interrupt`` on SIGTERM. Return empty bytes at EOF."""
        poller = select.poll()
        poller.register(wire_in, select.POLLIN)
        poller.register(wake, select.POLLIN)
        while True:
            ready = [fd for fd, _ in poller.poll()]
            if wake in ready and signal.SIGTERM in os.read(wake, 512):
                interrupt()
            if wire_in in ready:
                return os.read(wire_in, _CHUNK_BYTES)

    INTERRUPT_SIGNAL: int = signal.SIGURG
    """The signal that interrupts a blocked thread. A late one is ignored by default."""

    def interrupt_thread(thread: int) -> None:
        """Interrupt a thread's blocking call."""
        signal.pthread_kill(thread, INTERRUPT_SIGNAL)

    def terminate_group() -> None:
        """Send SIGTERM to the process group if this process leads it."""
        if os.getpgrp() == os.getpid():
            os.killpg(os.getpid(), signal.SIGTERM)

    def is_writable(fd: int) -> bool:
        """Return whether a short line can be written without blocking."""
        poller = select.poll()
        poller.register(fd, select.POLLOUT)
        return bool(poller.poll(0))

    def guard_forks(leave_wire: Callable[[], None]) -> None:
        """Make forked children call ``leave_wire`` and restore the default SIGTERM handler.

        SIGTERM is blocked during the fork. Otherwise an early signal would reach the wakeup pipe
        shared with the parent and cancel the parent's call.
        """
        masks: dict[int, set[int]] = {}

        def block_sigterm() -> None:
            masks[get_ident()] = set(signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM]))

        def restore_mask() -> None:
            signal.pthread_sigmask(signal.SIG_SETMASK, masks.pop(get_ident()))

        def reset_child() -> None:
            signal.set_wakeup_fd(-1)
            signal.signal(signal.SIGTERM, signal.SIG_DFL)
            leave_wire()
            restore_mask()

        os.register_at_fork(
            before=block_sigterm, after_in_parent=restore_mask, after_in_child=reset_child
        )


def claim_stdio() -> tuple[int, int]:
    """Move stdin and stdout to private descriptors and return them.

    Afterwards, descriptor 0 is the null device and 1 is stderr, for child processes too.
    """
    for fd in (0, 1, 2):
        try:
            os.fstat(fd)
        except OSError:  # closed by the parent: occupy it, or the next open would reuse it
            os.open(os.devnull, os.O_RDWR)
    wire_in, wire_out = os.dup(0), os.dup(1)
    null = os.open(os.devnull, os.O_RDONLY)
    os.dup2(null, 0)
    os.close(null)
    os.dup2(2, 1)
    if reconfigure := getattr(sys.stdout, "reconfigure", None):
        reconfigure(line_buffering=True)
    return wire_in, wire_out


def log(text: str) -> None:
    """Write a line to stderr, unless that would block."""
    data = f"preflight_sdk: {text}\n".encode(errors="backslashreplace")[:2000]
    try:
        if is_writable(2):
            os.write(2, data)
    except OSError:
        return
