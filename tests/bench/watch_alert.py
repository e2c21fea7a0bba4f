"""Measure how soon ``watch --every`` reports a dead player, while other machines hang or are off.

One OpenSSH server plays the machines. Those that hang or are off come first in the inventory, and
those that are off never answer. The player of the last machine dies at the worst moment, right
after its first check. The exit code is 3 if its alert takes over three intervals. It needs root,
for the server's accounts.
"""

from __future__ import annotations

import argparse
import json
import os
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT), str(ROOT / "core")]

from tests.support.bench_run import GOAL_MISSED  # noqa: E402
from tests.support.preloaded import HEADLESS  # noqa: E402  # the path comes first
from tests.support.sshd import Sshd, accounts_skip_reason, sshd  # noqa: E402
from tests.support.waiting import wait_until  # noqa: E402
from tests.support.webhook import webhook  # noqa: E402

_ACCOUNT = "plain"
_GOAL_INTERVALS = 3
_PLAYER = "case {{ target.name }} in hung-*) sleep 280;; last) test ! -e died && touch died;; esac"


def write_project(
    folder: Path, server: Sshd, silent_port: int, url: str, args: argparse.Namespace
) -> None:
    login = {"address": "127.0.0.1", "port": server.port, "username": _ACCOUNT}
    login |= {"private_key": str(server.key_file), "ssh_config": False}
    hosts = [{**login, "name": f"hung-{n}"} for n in range(args.hung)]
    hosts += [{**login, "name": f"off-{n}", "port": silent_port} for n in range(args.off)]
    hosts += [{**login, "name": f"pc-{n}"} for n in range(args.targets - len(hosts) - 1)]
    hosts += [{**login, "name": "last"}]
    alerts = {"team": {"webhook": url, "targets": ["last"], "problems": ["unhealthy"]}}
    playbook = {
        "targets": "all",
        "tasks": [{"directory": {"path": str(server.home(_ACCOUNT))}}],
        "health": [{"name": "Player", "shell": {"script": _PLAYER}}],
    }
    config = {"inventory": {"hosts": hosts}, "watch": {"alerts": alerts}}
    (folder / "preflight.yml").write_text(json.dumps(config))
    (folder / "site.yml").write_text(json.dumps(playbook))


def seconds_to_alert(server: Sshd, concurrency: int, args: argparse.Namespace) -> float:
    died = server.home(_ACCOUNT) / "died"
    died.unlink(missing_ok=True)
    with (
        tempfile.TemporaryDirectory() as name,
        webhook() as hook,
        socket.create_server(("127.0.0.1", 0)) as silent,
    ):
        write_project(Path(name), server, silent.getsockname()[1], hook.url, args)
        command = [
            HEADLESS,
            "watch",
            "-q",
            f"--every={args.every}s",
            f"--concurrency={concurrency}",
        ]
        deadline = time.monotonic() + 4 * args.every
        with subprocess.Popen(command, cwd=name, env=os.environ | {"HOME": name}) as watcher:
            try:
                wait_until(
                    lambda: hook.alerts() or time.monotonic() > deadline,
                    timeout_s=5 * args.every,
                    poll_s=0.1,
                )
                is_reported = hook.alerts() == [[("alert", "last", "unhealthy")]]
                return time.time() - died.stat().st_mtime if is_reported else float("inf")
            finally:
                watcher.terminate()


def main() -> int:
    """Measure and print."""
    parser = argparse.ArgumentParser()
    parser.add_argument("--targets", type=int, default=200)
    parser.add_argument("--hung", type=int, default=5)
    parser.add_argument("--off", type=int, default=20)
    parser.add_argument("--every", type=int, default=30, help="seconds")
    parser.add_argument("--concurrency", type=int, nargs="+", default=[64, 32])
    args = parser.parse_args()
    if accounts_skip_reason():
        sys.exit(accounts_skip_reason())
    print(f"{os.cpu_count()} cores, load {os.getloadavg()[0]:.1f}")
    print(f"{args.targets} targets, {args.hung} hang, {args.off} are off; every {args.every} s")
    goal_s, delays = _GOAL_INTERVALS * args.every, list[float]()
    with sshd("MaxStartups 500:30:1000") as server:
        for concurrency in args.concurrency:
            delays.append(seconds_to_alert(server, concurrency, args))
            print(f"  concurrency {concurrency}: alert after {delays[-1]:.1f} s (goal: {goal_s})")
    return 0 if max(delays) <= goal_s else GOAL_MISSED


if __name__ == "__main__":
    sys.exit(main())
