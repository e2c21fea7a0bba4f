"""Time a download and small requests through ``handle.forward``, beside ``ssh -L``.

Run ``python -m tests.bench.forward``. One plugin times both ways in turn, against one sshd, so
neither a start nor a login counts. The goal is at most 1.2 times as long.
"""

from __future__ import annotations

import argparse
import json
import subprocess
import sys
import tempfile
from contextlib import ExitStack, closing
from pathlib import Path
from statistics import median

from tests.support.bench_run import GOAL_MISSED, DelayedLink
from tests.support.fleet import inventory
from tests.support.services import free_port, is_listening, line_service
from tests.support.sshd import sshd
from tests.support.waiting import wait_until

GOAL = 1.2
PLUGIN = """\
import json, socket, time
from preflight_sdk import CheckResult, serve

def timed(address, line, size, count):
    buffer, start = bytearray(1 << 20), time.perf_counter()
    with socket.create_connection(address) as client:
        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for _ in range(count):
            client.sendall(line)
            left = size
            while left:
                received = client.recv_into(buffer)
                assert received
                left -= received
    return time.perf_counter() - start

class Timer:
    name, version = "timer", "1.0.0"
    def check(self, ctx, args, handle):
        jobs = {
            "download": (b"send %d\\n" % args["bytes"], args["bytes"], 1),
            "requests": (b"send 100\\n", 100, args["requests"]),
        }
        with handle.forward(args["service"]) as ours:
            ways = ours, ("127.0.0.1", args["tunnel"])
            times = {
                name: [[timed(way, *job) for way in ways] for _ in range(args["rounds"])]
                for name, job in jobs.items()
            }
        with open("times.json", "w") as file:
            json.dump(times, file)
        return CheckResult(False)
    def apply(self, ctx, args, handle): ...

serve(Timer)
"""


def measure(args: argparse.Namespace) -> dict[str, list[list[float]]]:
    """Return for each job and round our seconds, and those of ``ssh -L``."""
    with ExitStack() as stack:
        project = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        server, service = stack.enter_context(sshd()), stack.enter_context(line_service())
        port, tunnel = server.port, free_port()
        if args.delay:
            port = stack.enter_context(closing(DelayedLink(port, args.delay))).port
        command = ["ssh", "-F", "none", "-N", "-i", str(server.key_file), "-p", str(port)]
        for option in (
            "StrictHostKeyChecking=no",
            "UserKnownHostsFile=/dev/null",
            "LogLevel=ERROR",
        ):
            command += ["-o", option]
        command += ["-L", f"127.0.0.1:{tunnel}:127.0.0.1:{service.port}", f"{server.me}@127.0.0.1"]
        peer = stack.enter_context(subprocess.Popen(command, stdin=subprocess.DEVNULL))
        stack.callback(peer.terminate)
        wait_until(lambda: is_listening(tunnel))

        plugin = project / "plugins" / "preflight-plugin-timer"
        plugin.parent.mkdir()
        plugin.write_text(f"#!{sys.executable}\n{PLUGIN}")
        plugin.chmod(0o755)
        hosts = inventory(server, ["a"], a={"port": port, "host_key_policy": "insecure"})
        params = {"service": service.port, "tunnel": tunnel, "bytes": args.megabytes * 10**6}
        params |= {"requests": args.requests, "rounds": args.rounds}
        (project / "preflight.yml").write_text(json.dumps(hosts))
        (project / "site.yml").write_text(
            json.dumps({"tasks": [{"module": "timer", "params": params}]})
        )
        check = [sys.executable, "-m", "preflight_tui", "--no-ui", "check", "site.yml"]
        env = {"PATH": "/usr/bin:/bin", "HOME": str(project)}
        done = subprocess.run(check, cwd=project, env=env, capture_output=True, text=True)
        assert done.returncode == 0, done.stdout + done.stderr
        return json.loads((project / "times.json").read_text())


def main() -> int:
    """Print the medians and their ratios."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--megabytes", type=int, default=100)
    parser.add_argument("--requests", type=int, default=1000)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--delay", type=int, default=0, help="milliseconds per round trip")
    ratios = []
    for name, rounds in measure(parser.parse_args()).items():
        ours, peer = map(median, zip(*rounds, strict=True))
        ratios.append(ours / peer)
        print(f"{name}: forward {ours:.3f} s, ssh -L {peer:.3f} s, ratio {ratios[-1]:.2f}")
    return GOAL_MISSED if max(ratios) > GOAL else 0


if __name__ == "__main__":
    sys.exit(main())
