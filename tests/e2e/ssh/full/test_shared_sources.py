"""The expensive tests of ``../test_shared_sources.py``."""

import json
import random
import re
import shutil

import pytest

from tests.e2e.ssh.test_shared_sources import pytestmark as pytestmark
from tests.support.command import RunningCommand
from tests.support.folders import read_tree

TARGETS = ("a", "b", "c")
SIZES = {"note.j2": 40, "icon.png": 3000, "photo.jpg": 90_000, "script.js": 80_000}

# The test's sources are new, and would otherwise be too young to be kept.
CACHED = """
from preflight.sources import small_sources
small_sources.TIMESTAMP_RESOLUTION_S = -1
def keep(self, key, reading, keep_now=small_sources.SmallSources._keep):
    open("was-kept", "w").close()
    keep_now(self, key, reading)
small_sources.SmallSources._keep = keep
"""
UNCACHED = f"{CACHED}small_sources._settled_version = lambda path: None\n"

# $1 is the source, and $2 its next version, which has the same size.
REWRITES = (
    'touch -r "$1" "$2"; cat "$2" >"$1"; touch -r "$2" "$1"',
    'touch -r "$1" "$2"; mv "$2" "$1"',
    'touch -r "$1" "$2"; ln -sf "$PWD/$2" "$1"',
    'cat "$2" >"$1"',
)


def version(name, rng):
    data = rng.randbytes(SIZES[name])
    if name.endswith(".j2"):
        return b"{{ target.name }} " + data.hex().encode()
    return data.hex().encode() if name.endswith(".js") else data


def generate(project, dest, seed):
    """Write the sources, and return the tasks with the files that they must leave."""
    rng, tasks, expected = random.Random(seed), [], {}
    current = {name: version(name, rng) for name in SIZES}
    for name, data in current.items():
        (project / name).write_bytes(data)

    def copy(name):
        file, param = f"{len(tasks)}", "content_template" if name.endswith(".j2") else "src"
        tasks.append({"file": {"dest": f"{dest}/{{{{ target.name }}}}-{file}", param: name}})
        for target in TARGETS:
            data = current[name].replace(b"{{ target.name }}", target.encode())
            expected[f"{target}-{file}"] = data

    for number, name in enumerate(rng.sample(list(SIZES), len(SIZES))):
        copy(name)
        current[name], next_version = version(name, rng), f"next-{number}"
        (project / next_version).write_bytes(current[name])
        script = f"cd {project}; {REWRITES[(seed + number) % len(REWRITES)]}"
        rewrite = {"shell": {"cmd": "sh", "args": ["-ec", script, "sh", name, next_version]}}
        if rng.random() < 0.25:
            rewrite = {"file": {"dest": f"{project}/{name}", "src": next_version, "mode": "0666"}}
        tasks.append({**rewrite, "when": "target.name == 'a'", "barrier": True})
        tasks.append({"shell": {"cmd": "true"}, "barrier": True})
        copy(name)
        copy(rng.choice(list(SIZES)))
    return [{"name": f"Task {n}", **task} for n, task in enumerate(tasks)], expected


def apply(server, folder, seed, prelude):
    """Return the events of each target's tasks, without what differs between any two runs."""
    project, dest = folder / "project", folder / "dest"
    for path in (project, dest):
        shutil.rmtree(path, ignore_errors=True)
        path.mkdir()
    tasks, expected = generate(project, dest, seed)
    login = {
        "address": "127.0.0.1",
        "port": server.port,
        "username": "root" if server.isolated else server.me,
        "private_key": str(server.key_file),
        "known_hosts_file": str(project / "known_hosts"),
        "ssh_config": False,
    }
    hosts = [{"name": name, **login} for name in TARGETS]
    (project / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    (project / "site.yml").write_text(json.dumps({"tasks": tasks}))
    (state := project / ".preflight" / "state").mkdir(parents=True)
    (state / "key").write_bytes(bytes(32))  # of the digests in the events
    with RunningCommand(project, ["apply", "site.yml"], events=True, prelude=prelude) as run:
        assert run.finish() == 0, run.printed[-5:]
    assert read_tree(dest) == expected
    assert (project / "was-kept").exists() == (prelude == CACHED)
    varying = re.compile(r"ts|seq|run|run_id|.*_ms")
    return {
        target: [
            {name: value for name, value in event.items() if not varying.fullmatch(name)}
            for event in run.events
            if event.get("target") == target and event["type"] in ("task_finished", "warning")
        ]
        for target in TARGETS
    }


@pytest.mark.parametrize("seed", range(4))
def test_rewritten_sources_give_the_same_files_and_events(servers, folder, seed):
    cached = apply(servers.get(), folder, seed, CACHED)
    assert all(len(events) >= 5 * len(SIZES) for events in cached.values())
    assert cached == apply(servers.get(), folder, seed, UNCACHED)
