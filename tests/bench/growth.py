"""Time some jobs on a small and a large input, each next to a simpler way of doing the same.

Run ``python -m tests.bench.growth [JOB ...]`` as root. The target is one OpenSSH server on
loopback. CPU time is that of the controller and of the target, each with its child processes.

- ``stdin``: ``exec --stdin`` sends so many megabytes to ``cat``, and so does ``ssh``.
- ``module``: ``exec --module`` writes a file to so many targets, and so does a playbook.
- ``links``: ``sync`` creates so many links in folders of 100, and so does rsync.
- ``relinks``: the same, where each link exists and leads elsewhere.
- ``plugin``: a plugin applies so many tasks. It lists its changes, so preflight checks each task
  a second time. The same plugin without that list gets no second check.
"""

from __future__ import annotations

import argparse
import json
import random
import shlex
import subprocess
import sys
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path

from tests.bench.everyday import Work, command_of
from tests.bench.fleet import new_job
from tests.support.bench_peers import Job, write_project
from tests.support.bench_run import Usage, measure
from tests.support.sshd import ACCOUNTS, Sshd, accounts_skip_reason, sshd

PREFLIGHT = [sys.executable, "-m", "preflight_tui", "--no-ui"]
PLUGIN = """\
import json, sys

HELLO = {"protocol_version": 2, "min_protocol_version": 2, "name": "idle", "version": "1"}
HELLO["capabilities"] = ["preflight-tui/diff"]
applied = set()
for line in sys.stdin.buffer:
    request, result = json.loads(line), {}
    args = request.get("params", {}).get("args")
    if request.get("method") == "initialize":
        result = HELLO
    elif request.get("method") == "apply":
        applied.add(args["name"])
    elif request.get("method") == "check":
        result = {"needs_change": args["name"] not in applied}
        if result["needs_change"] and args["lists_changes"]:
            result["changes"] = [{"path": args["name"], "before": None, "after": "on"}]
    if "id" in request:
        print(json.dumps({"jsonrpc": "2.0", "id": request["id"], "result": result}), flush=True)
"""

# Each job writes the files for one size, and returns our command, or the one to compare it with.
Prepare = Callable[[Job, int, bool], list[str] | None]


def stdin(site: Job, megabytes: int, is_ours: bool) -> list[str]:
    (site.folder / "data").write_bytes(random.Random(0).randbytes(megabytes * 1_000_000))
    write_project(site, [], ssh_config=False)
    command = [*PREFLIGHT, "exec", "-t", "all", "--stdin", "--"]
    if not is_ours:
        server = site.server
        command = ["ssh", "-F", "none", "-p", str(site.port), "-i", str(server.key_file)]
        command += ["-o", f"UserKnownHostsFile={server.known_hosts()}", f"{server.me}@127.0.0.1"]
    return ["sh", "-c", f"exec {shlex.join([*command, f'cat >{site.root}/copy'])} <data"]


def module(site: Job, targets: int, is_ours: bool) -> list[str]:
    params = {"dest": f"{site.root}/{{{{ target.name }}}}", "content": "volume=70\n"}
    write_project(replace(site, count=targets), [{"file": params}], ssh_config=False)
    one_off = ["exec", "-t", "all", "--module", "file", "--params", json.dumps(params), "--apply"]
    return [*PREFLIGHT, *(one_off if is_ours else ["apply", "site.yml"])]


def write_links(folder: Path, count: int, to: str) -> None:
    for number in range(count):
        link = folder / str(number // 100) / str(number)
        link.parent.mkdir(parents=True, exist_ok=True)
        link.symlink_to(f"../{to}")
    for name in ("old", "new"):
        (folder / name).touch()


def links(site: Job, count: int, is_ours: bool, *, exist: bool = False) -> list[str] | None:
    write_links(site.folder / "source", count, "new")
    if exist:
        write_links(site.root, count, "old")
    work = Work([{"sync": {"src": "source", "dest": str(site.root)}}], rsync=["--fsync"])
    return command_of("preflight" if is_ours else "rsync", work, site, count)


def plugin(site: Job, tasks: int, is_ours: bool) -> list[str]:
    program = site.folder / "plugins" / "preflight-plugin-idle"
    program.parent.mkdir()
    program.write_text(f"#!{sys.executable}\n{PLUGIN}")
    program.chmod(0o755)
    params = ({"name": f"slide {number}", "lists_changes": is_ours} for number in range(tasks))
    write_project(site, [{"module": "idle", "params": each} for each in params], ssh_config=False)
    return [*PREFLIGHT, "apply", "site.yml"]


JOBS: dict[str, tuple[Prepare, str, tuple[int, int]]] = {
    "stdin": (stdin, "ssh", (1, 100)),
    "module": (module, "a playbook", (1, 50)),
    "links": (links, "rsync", (100, 2000)),
    "relinks": (partial(links, exist=True), "rsync", (100, 2000)),
    "plugin": (plugin, "one check", (100, 2000)),
}
"""Each job, what it is compared with, and its two sizes."""


def cost_of(server: Sshd, prepare: Prepare, size: int, *, is_ours: bool) -> str:
    """Run a job once in new folders, and describe its cost."""
    with new_job(server, server.port, 1, "") as site:
        if (command := prepare(site, size, is_ours)) is None:
            return "is not installed"
        account = ACCOUNTS[server.me]
        subprocess.run(["chown", "-hR", f"{account}:{account}", site.root], check=True)
        before = Usage.of(server)
        if (cost := measure(command[0], command, site.folder, {})) is None:
            sys.exit(1)
        target = Usage.of(server).since(before)
    return (
        f"CPU {cost.cpu + target.cpu:6.2f} s ({target.cpu:5.2f} s on the target)  "
        f"{target.processes:6} processes  {cost.peak:4.0f} MiB  elapsed {cost.wall:5.1f} s"
    )


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("jobs", nargs="*", default=list(JOBS), help=", ".join(JOBS))
    parser.add_argument("--scale", type=float, default=1, help="multiplies each size")
    args = parser.parse_args()
    if unknown := set(args.jobs) - set(JOBS):
        parser.error(f"no such job: {', '.join(sorted(unknown))}")
    if reason := accounts_skip_reason():
        sys.exit(reason)
    with sshd() as server:
        for name in args.jobs:
            prepare, peer, sizes = JOBS[name]
            cost_of(server, prepare, 1, is_ours=True)  # compiles the bytecode
            for size in (max(1, round(size * args.scale)) for size in sizes):
                for tool in ("preflight", peer):
                    cost = cost_of(server, prepare, size, is_ours=tool != peer)
                    print(f"{name:<8} {size:5} {tool:<11} {cost}", flush=True)


if __name__ == "__main__":
    main()
