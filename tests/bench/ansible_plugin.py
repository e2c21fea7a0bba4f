"""Compare the plugin ``ansible`` with plain ``ansible-playbook``, which uses pipelining.

Run ``python -m tests.bench.ansible_plugin`` as root. One OpenSSH server plays all machines, and
both tools run the same role with the same Ansible, after one run each that warms their caches.

The goals: one machine 100 ms away takes no longer, 20 machines take at most three times the
controller's CPU time, and 200 machines take less than 2 GB of its memory. Plain Ansible's CPU time
leaves out its shared ``ssh`` processes, which it does not wait for.
"""

from __future__ import annotations

import argparse
import json
import sys
import tempfile
from contextlib import closing
from pathlib import Path

from tests.bench.fleet import new_job
from tests.support.ansible_site import PROGRAMS
from tests.support.bench_peers import Job
from tests.support.bench_run import GOAL_MISSED, Cost, DelayedLink, measure
from tests.support.sshd import Sshd, accounts_skip_reason, sshd

PLAIN, PLUGIN = "ansible-playbook", "preflight"
MAX_CPU_RATIO = 3.0
MAX_MIB = 2e9 / (1 << 20)


def steps(root: Path, repeats: int) -> list[dict[str, object]]:
    """Return four steps with different modules, ``repeats`` times."""
    tasks: list[dict[str, object]] = []
    for number in range(repeats):
        folder = f"{root}/{{{{ inventory_hostname }}}}-{number}"
        tasks += [
            {"file": {"path": folder, "state": "directory"}},
            {"template": {"src": "page.j2", "dest": f"{folder}/page"}},
            {"lineinfile": {"path": f"{folder}/options", "line": "sound=on", "create": True}},
            {"command": {"cmd": f"touch {folder}/done", "creates": f"{folder}/done"}},
        ]
    return tasks


def write_project(job: Job, repeats: int) -> None:
    login = (
        f"ansible_host=127.0.0.1 ansible_port={job.port} ansible_user={job.server.me} "
        f"ansible_ssh_private_key_file={job.server.key_file} "
        "ansible_python_interpreter=/usr/bin/python3"
    )
    # Without a control path of their own, all machines would share one connection.
    hosts = (f"pc{n} {login} ansible_control_path={job.folder}/{n}\n" for n in range(job.count))
    task = {"module": "ansible", "params": {"roles": ["player"]}}
    files = {
        "hosts.ini": "".join(hosts),
        "roles/player/tasks/main.yml": json.dumps(steps(job.root, repeats)),
        "roles/player/templates/page.j2": "<title>{{ inventory_hostname }}</title>\n",
        "play.yml": json.dumps([{"hosts": "all", "roles": ["player"]}]),
        "site.yml": json.dumps({"tasks": [task]}),
        "preflight.yml": json.dumps({"inventory": {"hosts_file": "hosts.ini"}}),
    }
    for name, text in files.items():
        (job.folder / name).parent.mkdir(parents=True, exist_ok=True)
        (job.folder / name).write_text(text)


def apply(tool: str, server: Sshd, port: int, count: int, repeats: int, cache: str) -> Cost:
    """Run the role on new machines."""
    commands = {
        PLAIN: [str(PROGRAMS / PLAIN), "-i", "hosts.ini", "--forks", "32", "play.yml"],
        PLUGIN: [sys.executable, "-m", "preflight_tui", "--no-ui", "apply", "site.yml"],
    }
    env = {
        "PATH": f"{PROGRAMS}:/usr/bin:/bin",
        "LANG": "C.UTF-8",
        "PYTHONPYCACHEPREFIX": cache,
        "ANSIBLE_GATHERING": "explicit",
        "ANSIBLE_PIPELINING": "1",
        "ANSIBLE_HOST_KEY_CHECKING": "0",
        "ANSIBLE_SSH_ARGS": "-o ControlMaster=auto -o ControlPersist=10s "
        "-o UserKnownHostsFile=/dev/null",
    }
    with new_job(server, port, count, "") as job:
        write_project(job, repeats)
        cost = measure(tool, commands[tool], job.folder, env, pss=True, limit_s=3600)
        if cost is None or len(list(job.root.glob("*/done"))) != count * repeats:
            sys.exit(f"{tool} has not applied the role")
    return cost


def compare(
    title: str, server: Sshd, port: int, count: int, repeats: int, cache: str
) -> list[Cost]:
    costs = [apply(tool, server, port, count, repeats, cache) for tool in (PLAIN, PLUGIN)]
    for tool, cost in zip((PLAIN, PLUGIN), costs, strict=True):
        print(f"{title}, {tool}: {cost.wall:.1f} s, CPU {cost.cpu:.1f} s, {cost.peak:.0f} MiB")
    return costs


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--steps", type=int, default=20, help="for one machine; 0 skips that")
    parser.add_argument("--machines", type=int, default=20, help="for the CPU time; 0 skips that")
    parser.add_argument("--fleet", type=int, default=200, help="for the memory; 0 skips that")
    args = parser.parse_args()
    if reason := accounts_skip_reason():
        sys.exit(reason)
    goals: list[bool] = []
    with sshd() as server, tempfile.TemporaryDirectory() as cache:
        for tool in (PLAIN, PLUGIN):
            apply(tool, server, server.port, 1, 1, cache)
        if args.steps:
            with closing(DelayedLink(server.port, 100)) as link:
                repeats = max(1, args.steps // 4)
                plain, ours = compare("1 machine at 100 ms", server, link.port, 1, repeats, cache)
            print(f"  {ours.wall / plain.wall:.2f} times the time; the goal is at most 1")
            goals.append(ours.wall <= plain.wall)
        if count := args.machines:
            plain, ours = compare(f"{count} machines", server, server.port, count, 1, cache)
            ratio = ours.cpu / plain.cpu
            print(f"  {ratio:.2f} times the CPU time; the goal is at most {MAX_CPU_RATIO:g}")
            goals.append(ratio <= MAX_CPU_RATIO)
        if args.fleet:
            peak = apply(PLUGIN, server, server.port, args.fleet, 1, cache).peak
            print(f"{args.fleet} machines, {PLUGIN}: {peak:.0f} MiB; the goal is {MAX_MIB:.0f}")
            goals.append(peak < MAX_MIB)
    return 0 if all(goals) else GOAL_MISSED


if __name__ == "__main__":
    sys.exit(main())
