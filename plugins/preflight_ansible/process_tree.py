"""Kill a process with all of its descendants.

A process group is not enough, because Ansible's workers start sessions of their own.
"""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from contextlib import suppress


def kill_tree(root: int) -> None:
    """Kill ``root``, which must be a child that has not been waited for, and its descendants."""
    # Stop them first. A running process could fork, and the child of a dead one cannot be found.
    stopped: set[int] = set()
    found = {root}
    while found:
        _signal(found, signal.SIGSTOP)
        stopped |= found
        found = {pid for pid, parent in _parents().items() if parent in stopped} - stopped
    _signal(stopped, signal.SIGKILL)


def _signal(pids: set[int], number: int) -> None:
    for pid in pids:
        with suppress(ProcessLookupError, PermissionError):  # a local task may have used sudo
            os.kill(pid, number)


def _parents() -> dict[int, int]:
    if sys.platform != "linux":
        listing = subprocess.check_output(["ps", "-A", "-o", "pid=", "-o", "ppid="], text=True)
        return {int(pid): int(parent) for pid, parent in map(str.split, listing.splitlines())}
    parents: dict[int, int] = {}
    for name in filter(str.isdigit, os.listdir("/proc")):
        with suppress(OSError, IndexError), open(f"/proc/{name}/stat", "rb", buffering=0) as file:
            parents[int(name)] = int(file.read(1024).rpartition(b")")[2].split()[1])
    return parents
