"""The fleet benchmark's job, written idiomatically for each tool."""

from __future__ import annotations

import json
import os
import random
import shutil
import sys
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from tests.support.sshd import Sshd

ROOT = Path(__file__).parents[2]
WORKLOADS = ("mixed", "varied", "pictures", "folders", "exhibit")

# The baseline: a minimal asyncssh script.
_FLOOR = """
import asyncio, asyncssh, sys
async def main(port, account, key, count, paths):
    slots, key = asyncio.Semaphore(10), asyncssh.read_private_key(key)
    options = asyncssh.SSHClientConnectionOptions(
        username=account, client_keys=[key], known_hosts=None, config=None, agent_path=None)
    async def one():
        async with slots:
            there = await asyncssh.connect("127.0.0.1", port, options=options)
        async with there:
            for path in paths:
                await there.run(f"[ -d {path} ] || mkdir -p {path}", check=True)
    async with asyncio.TaskGroup() as group:
        for _ in range(count):
            group.create_task(one())
asyncio.run(main(int(sys.argv[1]), sys.argv[2], sys.argv[3], int(sys.argv[4]), sys.argv[5:]))
"""


_PYINFRA_START = """
from io import StringIO
from pyinfra import host
from pyinfra.operations import files, server
root = f"{base}/{host.name}"
"""
_PYINFRA = {
    "folders": "for path in paths: files.directory(path=path)",
    "mixed": """
for n in range(5): files.directory(path=f"{root}/{n}")
for n in range(12): files.put(src=StringIO(text), dest=f"{root}/{n % 5}/{n}.conf")
for n in range(3): server.shell(commands=f"test -e {root}/0/done-{n} || touch {root}/0/done-{n}")
""",
    "pictures": """
files.directory(path=root)
for n in range(8):
    files.put(src=f"{n}.jpg", dest=f"{root}/{n}.jpg")
    files.put(src=StringIO(text), dest=f"{root}/{n}.conf")
    if n % 2: server.shell(commands=f"touch {root}/seen-{n}")
""",
    "exhibit": """
for n in range(4):
    files.directory(path=f"{root}/{n}")
    files.put(src=f"{n}.jpg", dest=f"{root}/{n}/picture.jpg")
    for side in "abc": files.put(src=StringIO(text), dest=f"{root}/{n}/{side}.conf")
    server.shell(commands=f"test -e {root}/{n}/done || touch {root}/{n}/done")
""",
    "varied": """
for n in range(3): files.directory(path=f"{root}/{n}", mode="755")
for n in range(8): files.template(src="conf.j2", dest=f"{root}/{n // 4}/{n % 4}.conf", mode="640")
for n in range(3): files.line(path=f"{root}/lines", line=f"key{n}=on")
for n in range(3): files.link(path=f"{root}/link-{n}", target=f"{root}/{n}")
for n in range(3): files.template(src="conf.j2", dest=f"{root}/2/{n}.conf", mode="640", _sudo=True)
""",
}

_TEXT = "setting = a value that fills the line up to its 64th character.\n" * 32  # 2 kB
_PICTURE_KB = {"pictures": (120, 20, 600, 60, 1500, 250, 40, 900), "exhibit": (750,) * 4}


@dataclass(frozen=True)
class Job:
    """The targets, the workload, the folder that it changes, and the controller's folder.

    - ``mixed``: 5 folders, 12 files of 2 kB and 3 commands with ``creates``, for each target.
    - ``varied``: templates, line edits, links, loops, modes and ``become``, for each target.
    - ``pictures``: 8 pictures of 20 kB to 1.5 MB, each followed by a file of 2 kB, and after every
      second one a command that always runs, for each target.
    - ``exhibit``: four times a folder, a picture of 750 kB, three files of 2 kB and a command with
      ``creates``, for each target.
    - ``folders``: 20 folders, which all targets share.
    """

    server: Sshd
    port: int
    count: int
    workload: str
    root: Path
    folder: Path

    @property
    def paths(self) -> list[str]:
        """The directories of the workload ``folders``."""
        return [f"{self.root}/{number}" for number in range(20)]


@dataclass(frozen=True)
class Peer:
    """A tool whose ``command`` writes its input files and returns its arguments."""

    name: str
    command: Callable[[Job], list[str]]
    env: dict[str, str]
    workloads: tuple[str, ...] = ("folders",)


def find_program(name: str) -> str | None:
    """Look for a program in the folder ``PREFLIGHT_BENCH_BIN``, and then on ``PATH``."""
    folders = [os.environ.get("PREFLIGHT_BENCH_BIN", ""), os.environ.get("PATH", "")]
    return shutil.which(name, path=os.pathsep.join(filter(None, folders)))


def peers() -> list[Peer]:
    """Return the tools that are installed."""
    tools = [Peer("preflight-tui", _ours, {}, WORKLOADS), Peer("plain asyncssh", _floor, {})]
    if go := find_program("preflight-go"):  # it has no modes, line edits or links
        workloads = tuple(name for name in WORKLOADS if name != "varied")
        tools.append(Peer("Preflight 1.0", lambda job: _go(go, job), {}, workloads))
    if pyinfra := find_program("pyinfra"):
        tools.append(Peer("pyinfra", lambda job: _pyinfra(pyinfra, job), {}, WORKLOADS))
    ansible = find_program("ansible-playbook")
    if ansible:
        tools.append(Peer("ansible", lambda job: _ansible(ansible, job), _tuned()))
        strategies = sorted(Path(ansible).parent.parent.glob("lib/*/site-packages/ansible_mitogen"))
        if strategies:
            env = _tuned() | {
                "ANSIBLE_STRATEGY": "mitogen_free",
                "ANSIBLE_STRATEGY_PLUGINS": str(strategies[0] / "plugins" / "strategy"),
            }
            tools.append(Peer("ansible+mitogen", lambda job: _ansible(ansible, job), env))
    return tools


def with_processes(count: int) -> Peer:
    """Return this project with a fixed number of processes."""
    flag = ["--processes", str(count)]
    return Peer(" ".join(flag), lambda job: [*_ours(job), *flag], {}, WORKLOADS)


def other_version(source: Path) -> Peer:
    """Return the version of this project in the folder ``source``."""
    roots = [str(source.resolve(strict=True) / name) for name in ("", "core", "plugins")]
    return Peer(source.name, _ours, {"PYTHONPATH": os.pathsep.join(roots)}, WORKLOADS)


def mixed_tasks(root: str) -> list[dict[str, object]]:
    """Return the tasks of the workload ``mixed`` for the folder ``root``."""
    markers = [f"{root}/0/done-{number}" for number in range(3)]
    return [
        *({"directory": {"path": f"{root}/{number}"}} for number in range(5)),
        *({"file": {"dest": f"{root}/{n % 5}/{n}.conf", "content": _TEXT}} for n in range(12)),
        *({"shell": {"cmd": "touch", "args": [path], "creates": path}} for path in markers),
    ]


def _names(job: Job) -> list[str]:
    return [f"target-{number:03}" for number in range(job.count)]


def _write_pictures(job: Job) -> None:
    """Write incompressible sources once, so that a second apply finds them unchanged."""
    for number, size_kb in enumerate(_PICTURE_KB.get(job.workload, ())):
        path = job.folder / f"{number}.jpg"
        if not path.exists():
            path.write_bytes(random.Random(number).randbytes(size_kb * 1000))


def _picture_tasks(root: str) -> list[dict[str, object]]:
    tasks: list[dict[str, object]] = [{"directory": {"path": root}}]
    for number in range(len(_PICTURE_KB["pictures"])):
        tasks.append({"file": {"dest": f"{root}/{number}.jpg", "src": f"{number}.jpg"}})
        tasks.append({"file": {"dest": f"{root}/{number}.conf", "content": _TEXT}})
        if number % 2:
            tasks.append({"shell": {"cmd": "touch", "args": [f"{root}/seen-{number}"]}})
    return tasks


def _exhibit_tasks(root: str) -> list[dict[str, object]]:
    tasks: list[dict[str, object]] = []
    for number in range(len(_PICTURE_KB["exhibit"])):
        folder, marker = f"{root}/{number}", f"{root}/{number}/done"
        tasks.append({"directory": {"path": folder}})
        tasks.append({"file": {"dest": f"{folder}/picture.jpg", "src": f"{number}.jpg"}})
        tasks += [{"file": {"dest": f"{folder}/{side}.conf", "content": _TEXT}} for side in "abc"]
        tasks.append({"shell": {"cmd": "touch", "args": [marker], "creates": marker}})
    return tasks


def _tasks(job: Job) -> list[dict[str, object]]:
    root = f"{job.root}/{{{{ target.name }}}}"
    if job.workload == "folders":
        return [{"directory": {"path": path}} for path in job.paths]
    if job.workload == "mixed":
        return mixed_tasks(root)
    _write_pictures(job)
    if job.workload == "pictures":
        return _picture_tasks(root)
    if job.workload == "exhibit":
        return _exhibit_tasks(root)
    (job.folder / "conf.j2").write_text("name = {{ target.name }}\n" + _TEXT)
    template = {"content_template": "conf.j2", "mode": "0640"}
    return [
        {"directory": {"path": f"{root}/{{{{ item }}}}", "mode": "0755"}, "for_each": [*"012"]},
        *({"file": {"dest": f"{root}/0/{n}.conf", **template}} for n in range(4)),
        {"file": {"dest": f"{root}/1/{{{{ item }}}}.conf", **template}, "for_each": [*"0123"]},
        *({"file_line": {"path": f"{root}/lines", "line": f"key{n}=on"}} for n in range(3)),
        *({"symlink": {"path": f"{root}/link-{n}", "to": f"{root}/{n}"}} for n in range(3)),
        *(
            {"file": {"dest": f"{root}/2/{n}.conf", **template}, "become": {"user": "root"}}
            for n in range(3)
        ),
    ]


def write_project(job: Job, unnamed: list[dict[str, object]], **options: object) -> None:
    """Write the inventory, and a playbook of these tasks. ``options`` go to each host."""
    defaults: dict[str, object] = {
        "address": "127.0.0.1",
        "port": job.port,
        "username": job.server.me,
        "private_key": str(job.server.key_file),
        "known_hosts_file": str(job.folder / "known_hosts"),
    }
    hosts = [{**defaults, **options, "name": name} for name in _names(job)]
    tasks = [{"name": f"Task {number}", **task} for number, task in enumerate(unnamed)]
    (job.folder / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    (job.folder / "site.yml").write_text(json.dumps({"name": "Bench", "tasks": tasks}))


def _ours(job: Job) -> list[str]:
    write_project(job, _tasks(job), ssh_config=False)
    parallel = ["--concurrency", "50"]  # like the peers
    return [sys.executable, "-m", "preflight_tui", "--no-ui", "apply", "site.yml", *parallel]


def _go(program: str, job: Job) -> list[str]:
    write_project(job, _tasks(job))
    return [program, "apply", "site.yml", "--output", "text"]


def _floor(job: Job) -> list[str]:
    arguments = [str(job.port), job.server.me, str(job.server.key_file), str(job.count)]
    return [sys.executable, "-c", _FLOOR, *arguments, *job.paths]


def write_pyinfra_inventory(job: Job) -> None:
    data = {
        "ssh_hostname": "127.0.0.1",
        "ssh_port": job.port,
        "ssh_user": job.server.me,
        "ssh_key": str(job.server.key_file),
        "ssh_strict_host_key_checking": "off",
        "ssh_known_hosts_file": str(job.folder / "known_hosts_pyinfra"),
    }
    hosts = [(name, data) for name in _names(job)]
    (job.folder / "inventory.py").write_text(f"targets = {hosts!r}\n")


def _pyinfra(program: str, job: Job) -> list[str]:
    write_pyinfra_inventory(job)
    (job.folder / "conf.j2").write_text("name = {{ host.name }}\n" + _TEXT)
    _write_pictures(job)
    values = f"text, paths, base = {(_TEXT, job.paths, str(job.root))!r}"
    (job.folder / "deploy.py").write_text(values + _PYINFRA_START + _PYINFRA[job.workload])
    return [program, "-y", "--parallel", "50", "inventory.py", "deploy.py"]


def _ansible(program: str, job: Job) -> list[str]:
    shared = (
        f"ansible_host=127.0.0.1 ansible_port={job.port} ansible_user={job.server.me} "
        f"ansible_ssh_private_key_file={job.server.key_file} "
        "ansible_python_interpreter=/usr/bin/python3"
    )
    (job.folder / "hosts.ini").write_text("".join(f"{name} {shared}\n" for name in _names(job)))
    tasks = [{"file": {"path": path, "state": "directory"}} for path in job.paths]
    play = [{"hosts": "all", "gather_facts": False, "tasks": tasks}]
    (job.folder / "play.yml").write_text(json.dumps(play))
    return [program, "-i", "hosts.ini", "play.yml"]


def _tuned() -> dict[str, str]:
    return {
        "ANSIBLE_FORKS": "50",
        "ANSIBLE_PIPELINING": "1",
        "ANSIBLE_HOST_KEY_CHECKING": "0",
        "ANSIBLE_SSH_ARGS": "-o ControlMaster=auto -o ControlPersist=10s "
        "-o UserKnownHostsFile=/dev/null",
        "ANSIBLE_STRATEGY": "free",
        "ANSIBLE_DISPLAY_OK_HOSTS": "0",
        "ANSIBLE_LOCALHOST_WARNING": "0",
    }
