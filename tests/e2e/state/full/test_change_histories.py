"""The change list agrees with the disk after generated histories of applies on local targets.

Each task writes only files of its own, named after its machine and itself, so the disk says which
tasks have changed something. ``PREFLIGHT_TEST_INPUTS`` sets the number of histories.
"""

from __future__ import annotations

import json
import os
import random
import signal
import sqlite3
from collections import Counter
from contextlib import ExitStack, closing
from pathlib import Path

import pytest

from preflight.history.changes.database import query_changes
from preflight.history.changes.filling import refresh_change_list
from preflight.history.changes.rows import database_path
from preflight.records.run_folders import list_runs, runs_folder
from tests.support.command import Fields, RunningCommand

SEEDS = range(int(os.environ.get("PREFLIGHT_TEST_INPUTS", "3")))
MACHINES = ("a", "b")
ENDINGS = ("finish", "finish", "finish", "cancel", "kill")

# Sends the signal just before the record gets the event with a given number. A task can also send
# it, to the process in the file "pid".
PRELUDE = """
import os, pathlib
from preflight.history.changes import filling
from preflight.records.run_folders import RecordWriter

def write(writer, event, write_now=RecordWriter.__call__):
    if event.seq == {seq}:
        os.kill(os.getpid(), {number})
    write_now(writer, event)

RecordWriter.__call__ = write
filling._WAIT_S = 0
pathlib.Path("pid").write_text(str(os.getpid()))
"""


def task_kinds(folder: Path, name: str) -> dict[str, Fields]:
    path = f"{folder}/disk/{{{{ target.name }}}}-{name}"
    blocked = f"{folder}/site.yml/file"
    return {
        "file": {"file": {"dest": path, "content": "x"}},
        "command": {"shell": {"script": f"touch {path}"}},
        "failure": {"shell": {"script": f"touch {path}; exit 1"}},
        "file loop": {"for_each": [path, blocked], "file": {"dest": "{{ item }}", "content": "x"}},
        "command loop": {
            "for_each": [1, 0],
            "shell": {"script": f"[ {{{{ item }}}} = 0 ] && touch {path}"},
        },
        "idle": {"directory": {"path": str(folder)}},
        "bad check": {"file": {"dest": blocked, "content": "x"}},
        "no program": {"shell": {"cmd": "no-such-program"}},
    }


def apply_once(folder: Path, step: int, ending: str, rng: random.Random) -> dict[str, str]:
    """Apply a new playbook, and return the kinds of its tasks by name."""
    tasks: list[Fields] = []
    kinds: dict[str, str] = {}
    for index in range(rng.randint(2, 4)):
        name = f"t{step}x{index}"
        kinds[name], task = rng.choice(list(task_kinds(folder, name).items()))
        tasks.append({"name": name, "ignore_errors": rng.random() < 0.6, **task})

    number = int(signal.SIGKILL if ending == "kill" else signal.SIGINT)
    seq = 0 if ending == "finish" else rng.randint(6, 8 * len(tasks))
    if seq and rng.random() < 0.5:  # a task sends the signal, right after its change
        name, seq = f"t{step}stop", 0
        send = f"mkdir {folder}/{name} && kill -{number} $(cat {folder}/pid)"
        script = f"touch {folder}/disk/{{{{ target.name }}}}-{name}; {send} && sleep 60"
        tasks.insert(rng.randrange(len(tasks)), {"name": name, "shell": {"script": script}})
    (folder / "site.yml").write_text(json.dumps({"tasks": tasks}))

    args = ["apply", "site.yml", "--keep-runs", "1", "--processes", rng.choice("12")]
    if not (runs_folder(folder) / "reused").exists():
        args += ["--run-id", "reused"]
    with RunningCommand(folder, args, prelude=PRELUDE.format(seq=seq, number=number)) as command:
        assert command.end().code in (0, 1, 130, -signal.SIGKILL)
    return kinds


@pytest.mark.parametrize("seed", SEEDS)
def test_every_change_on_disk_is_listed_once(tmp_path: Path, seed: int) -> None:
    rng = random.Random(seed)
    hosts = [{"name": name, "transport": "local"} for name in MACHINES]
    (tmp_path / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    (tmp_path / "disk").mkdir()
    database = database_path(tmp_path)

    kinds: dict[str, str] = {}
    for step, ending in enumerate([*rng.sample(ENDINGS, len(ENDINGS)), "finish"]):
        with ExitStack() as stack:
            if step < len(ENDINGS) and rng.random() < 0.3 and database.exists():
                stack.enter_context(closing(sqlite3.connect(database))).execute("BEGIN EXCLUSIVE")
            kinds |= apply_once(tmp_path, step, ending, rng)
        if rng.random() < 0.2:  # so that all records are read again
            database.with_name("listed.json").unlink(missing_ok=True)
        if rng.random() < 0.2:
            assert refresh_change_list(tmp_path) == ""
    assert len(list_runs(tmp_path)) <= len(ENDINGS)  # some record was pruned

    on_disk = {path.name for path in (tmp_path / "disk").glob("[!.]*")}
    assert refresh_change_list(tmp_path) == ""
    rows = query_changes(tmp_path)
    entries = [f"{row.machine}-{row.task.name}" for row in rows]
    assert on_disk - set(entries) == set()
    assert [entry for entry, count in Counter(entries).items() if count > 1] == []
    for entry, row in zip(entries, rows, strict=True):
        kind, outcome = kinds.get(row.task.name), row.task.outcome
        assert entry in on_disk or outcome in ("cancelled", "interrupted"), (kind, row)
        assert kind not in ("idle", "bad check"), row
        assert kind != "failure" or outcome != "changed", row
