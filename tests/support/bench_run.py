"""Measure a command's cost, optionally over a delayed connection."""

from __future__ import annotations

import asyncio
import os
import subprocess
import threading
import time
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

import psutil

from tests.support.bench_peers import Job, Peer
from tests.support.sshd import Sshd
from tests.support.tcp_proxy import Proxy, proxy
from tests.support.waiting import TIMEOUT_S, wait_until

ROOT = Path(__file__).parents[2]
LIMIT_S = 900.0
"""The timeout of a measured command."""

_SAMPLE_S = 0.05
_PSS_SAMPLE_S = 0.25

GOAL_MISSED = 3
"""The exit code of a benchmark that ran to its end, but missed a goal. A crash gives 1."""


@dataclass(frozen=True)
class Cost:
    """Wall time and CPU time in seconds, and peak memory in MiB, of all processes.

    ``busiest`` is the CPU time of the process that used most.
    """

    wall: float
    cpu: float
    peak: float
    busiest: float = 0.0


@dataclass(frozen=True)
class Usage:
    """The processes that a server has started, and the CPU seconds of those that have ended."""

    processes: int
    cpu: float

    @classmethod
    def of(cls, server: Sshd) -> Usage:
        """Wait for all logins to end, and read the counters of an isolated server."""
        (listener,) = psutil.Process(server.process.pid).children()
        wait_until(lambda: not listener.children())
        enter = ["nsenter", "--target", str(listener.pid), "--pid"]
        last_pid = subprocess.check_output([*enter, "sh", "-c", "echo $$"], timeout=TIMEOUT_S)
        return cls(int(last_pid), sum(listener.cpu_times()[:4]))

    def since(self, before: Usage) -> Usage:
        return Usage(self.processes - before.processes - 1, self.cpu - before.cpu)  # less our sh


class Sampler:
    """Adds up the memory of a process and its descendants, and notes the most CPU time of one.

    With ``pss``, a page that they share counts once. That is slower to read, so samples are rarer.
    """

    def __init__(self, pid: int, *, pss: bool = False) -> None:
        self.peak_mib = 0.0
        self.busiest_s = 0.0
        self._pss = pss
        self._process = psutil.Process(pid)
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._watch)
        self._thread.start()

    def stop(self) -> None:
        self._stop.set()
        self._thread.join()

    def _watch(self) -> None:
        memory_due = 0.0
        while not self._stop.wait(_SAMPLE_S):
            total = 0
            try:
                family = list(_family(self._process))
                self.busiest_s = max(self.busiest_s, *(sum(one.cpu_times()[:2]) for one in family))
                if time.monotonic() >= memory_due:
                    total = sum(map(self._bytes_of, family))
                    memory_due = time.monotonic() + (_PSS_SAMPLE_S if self._pss else 0)
            except (psutil.NoSuchProcess, FileNotFoundError, ProcessLookupError):
                continue
            self.peak_mib = max(self.peak_mib, total / 1024 / 1024)

    def _bytes_of(self, process: psutil.Process) -> int:
        return process.memory_full_info().pss if self._pss else process.memory_info().rss


def _family(process: psutil.Process) -> Iterator[psutil.Process]:
    """Yield a process and its descendants.

    psutil would read every process of the machine, and so slow down the tool with most of them.
    """
    yield process
    for thread in Path(f"/proc/{process.pid}/task").iterdir():
        for pid in (thread / "children").read_text().split():
            yield from _family(psutil.Process(int(pid)))


def run(peer: Peer, job: Job) -> Cost | None:
    """Run a tool once; ``None`` where it failed or took too long."""
    return measure(peer.name, peer.command(job), job.folder, peer.env)


def measure(
    name: str,
    command: list[str],
    folder: Path,
    more: Mapping[str, str],
    *,
    pss: bool = False,
    limit_s: float = LIMIT_S,
) -> Cost | None:
    """Run a command once in a folder; ``None`` where it failed or took too long."""
    env = {**os.environ, "PYTHONPATH": f"{ROOT}:{ROOT / 'core'}", **more, "HOME": str(folder)}
    env.pop("PYTHONDONTWRITEBYTECODE", None)
    begin = time.perf_counter()
    with (folder / "out").open("wb") as out:
        process = subprocess.Popen(
            command, cwd=folder, env=env, stdin=subprocess.DEVNULL, stdout=out, stderr=out
        )
        sampler = Sampler(process.pid, pss=pss)
        timer = threading.Timer(limit_s, process.kill)
        timer.start()
        try:
            _, status, used = os.wait4(process.pid, 0)
            wall = time.perf_counter() - begin
            process.returncode = os.waitstatus_to_exitcode(status)
        finally:  # an interrupted measurement must not leak the process
            timer.cancel()
            sampler.stop()
            if process.returncode is None:
                process.kill()
    if process.returncode:
        tail = (folder / "out").read_text(errors="replace")[-400:]
        print(f"  {name}: exit code {process.returncode}: {tail}")
        return None
    return Cost(wall, used.ru_utime + used.ru_stime, sampler.peak_mib, sampler.busiest_s)


class DelayedLink:
    """A proxy in its own thread that adds ``delay_ms`` to each round trip."""

    def __init__(self, port: int, delay_ms: int) -> None:
        self.port = port
        self._proxy: Proxy | None = None
        self._stop: asyncio.Event | None = None
        self._loop: asyncio.AbstractEventLoop | None = None
        self._up = threading.Event()
        self._thread = threading.Thread(target=lambda: asyncio.run(self._serve(port, delay_ms)))
        self._thread.start()
        self._up.wait()

    async def _serve(self, port: int, delay_ms: int) -> None:
        self._loop, self._stop = asyncio.get_running_loop(), asyncio.Event()
        async with proxy(port, delay_s=delay_ms / 2000) as self._proxy:
            self.port = self._proxy.port
            self._up.set()
            await self._stop.wait()

    @property
    def proxy(self) -> Proxy:
        assert self._proxy is not None
        return self._proxy

    def close(self) -> None:
        if self._loop is not None and self._stop is not None:
            self._loop.call_soon_threadsafe(self._stop.set)
        self._thread.join()
