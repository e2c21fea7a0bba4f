"""End a refresh when its console is killed. Unlike a run, it is of no use without one."""

from __future__ import annotations

import os
import signal
import sys
import threading
import time

from preflight_tui.command.shared.credentials.prompts import launcher_channel

_POLL_S = 0.5


def end_with_console(fd: int) -> None:
    """Cancel this command once its parent is gone. On Windows, an orphan keeps its parent's ID."""
    if fd < 0 or sys.platform == "win32":
        return
    console = os.getppid()
    try:  # it may have died while this process started
        launcher_channel(fd).sendall(b"")
    except OSError:
        raise KeyboardInterrupt from None

    def watch() -> None:
        while os.getppid() == console:
            time.sleep(_POLL_S)
        os.kill(os.getpid(), signal.SIGTERM)

    threading.Thread(target=watch, daemon=True).start()
