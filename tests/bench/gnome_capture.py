"""Capture GNOME a hundred times over SSH, and watch its memory and open files. Needs root.

Usage: python -m tests.bench.gnome_capture [CAPTURES]
"""

import asyncio
import statistics
import sys
import tempfile
import time
from pathlib import Path

from preflight.modules.capture import capture
from preflight.project.inventory.hosts import Host
from preflight.targets.ssh.target import SshTarget
from tests.support.debian13 import Debian13

USAGE = """\
for name in gnome-shell pipewire wireplumber; do
  cd /proc/$(pgrep -x $name)
  megabytes=$(awk '/VmRSS/ { print int($2 / 1024) }' status)
  printf '%s %s MB, %s files; ' $name $megabytes $(ls fd | wc -l)
done
"""


async def measure(machine: Debian13, captures: int = 100) -> None:
    seconds = []
    async with SshTarget(Host(**machine.host("lab"), ssh_config=False)) as target:
        for number in range(captures + 1):
            start = time.monotonic()
            await capture(target)
            seconds.append(time.monotonic() - start)
            if number % 20 == 0:
                await asyncio.sleep(1)  # Mutter frees a cast after its client has gone
                print(f"{number:3}: {machine.run(USAGE)}", flush=True)
    print(f"first {seconds[0]:.2f} s, median {statistics.median(seconds):.2f} s")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder, Debian13(Path(folder), "gnome") as machine:
        machine.sign_in()
        asyncio.run(measure(machine, *map(int, sys.argv[1:])))
