"""Measure what it costs to tell every waiting machine of a halt, and to refuse an apply.

One OpenSSH server plays all targets. The last one has a proxy of its own, which counts the logins,
round trips and bytes of one waiting machine. A rollout that has nothing to change makes the same
first check as one that halts, so the difference between the two is the cost of the halt.
It needs root, for the server's accounts. The notes go into the home of one of them.
"""

from __future__ import annotations

import argparse
import json
import os
import resource
import subprocess
import sys
import tempfile
import time
from contextlib import closing
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT), str(ROOT / "core")]

from tests.support.bench_run import LIMIT_S, DelayedLink  # noqa: E402  # the path comes first
from tests.support.preloaded import HEADLESS  # noqa: E402
from tests.support.ssh_fixtures import open_folder  # noqa: E402
from tests.support.sshd import Sshd, accounts_skip_reason, sshd  # noqa: E402
from tests.support.tcp_proxy import Proxy  # noqa: E402

_ROLLOUT = "apply site.yml --waves 1,rest --soak 0"
_RUNS = (
    ("plain apply, no change", "apply site.yml", "good"),
    ("rollout, no change", _ROLLOUT, "good"),
    ("rollout that halts", _ROLLOUT, "bad"),
    ("plain apply, refused", "apply site.yml", "bad"),
    ("plain apply of the revert", "apply site.yml", "good"),
)


def write_inventory(folder: Path, server: Sshd, names: list[str], last_port: int) -> None:
    login = {"address": "127.0.0.1", "port": server.port, "username": "plain"}
    login |= {"private_key": str(server.key_file), "ssh_config": False}
    hosts = [{"name": name, **login} for name in names]
    hosts[-1]["port"] = last_port
    config = {"warnings": {"rollout_stopped": "error"}, "inventory": {"hosts": hosts}}
    (folder / "preflight.yml").write_text(json.dumps(config))


def write_playbook(folder: Path, machines: Path, setting: str) -> None:
    dest = f"{machines}/{{{{ target.name }}}}"
    playbook = {
        "tasks": [{"name": "Setting", "file": {"dest": dest, "content": setting}}],
        "health": [{"shell": {"cmd": "grep", "args": ["good", dest]}}],
    }
    (folder / "site.yml").write_text(json.dumps(playbook))


def counters(line: Proxy) -> tuple[float, ...]:
    used = resource.getrusage(resource.RUSAGE_CHILDREN)  # without the server, which still runs
    kilobytes = (line.sent_bytes + line.received_bytes) / 1000
    return line.connections, line.turns, kilobytes, sum(used[:2]), time.perf_counter()


def measure(command: str, folder: Path, line: Proxy, expected_code: int) -> str:
    before = counters(line)
    result = subprocess.run(
        [str(HEADLESS), *command.split()],
        cwd=folder,
        env={**os.environ, "HOME": str(folder)},
        capture_output=True,
        text=True,
        timeout=LIMIT_S,
        check=False,
    )
    if result.returncode != expected_code:
        sys.exit(f"{command}: exit code {result.returncode}\n{result.stdout[-800:]}{result.stderr}")
    logins, trips, kilobytes, cpu, wall = (
        now - then for now, then in zip(counters(line), before, strict=True)
    )
    each = f"{logins} logins, {trips} round trips, {kilobytes:.0f} kB"
    return f"each: {each}; controller: {cpu:.1f} s CPU, {wall:.1f} s"


def main() -> int:
    """Measure and print. The exit code is 1 if a waiting machine gets the bad change."""
    parser = argparse.ArgumentParser()
    parser.add_argument("--waiting", type=int, default=200)
    names = [f"pc-{number}" for number in range(parser.parse_args().waiting + 1)]
    if accounts_skip_reason():
        sys.exit(accounts_skip_reason())
    print(f"{os.cpu_count()} cores, load {os.getloadavg()[0]:.1f}, {len(names) - 1} waiting")
    with (
        sshd("MaxStartups 500:30:1000", "SetEnv XDG_STATE_HOME=") as server,
        closing(DelayedLink(server.port, 20)) as link,
        open_folder() as machines,
    ):
        for name in names:
            (machines / name).write_text("good")
        for title, command, setting in _RUNS:
            with tempfile.TemporaryDirectory() as checkout:  # a fresh one has only the notes
                folder = Path(checkout, "museum")
                folder.mkdir()
                write_inventory(folder, server, names, link.port)
                write_playbook(folder, machines, setting)
                cost = measure(command, folder, link.proxy, int(setting == "bad"))
            broken = sum((machines / name).read_text() == "bad" for name in names)
            print(f"  {title:26} {cost}; {broken} broken", flush=True)
            if broken > 1:
                return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
