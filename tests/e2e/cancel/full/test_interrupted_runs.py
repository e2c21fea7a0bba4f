"""Property: interrupting a run at any event and applying again equals one uninterrupted run.

Either run may be one of ``all.yml``, which imports the playbook.
PREFLIGHT_TEST_SEEDS sets the number of generated playbooks.
"""

import json
import os
import random
from collections import Counter

import pytest

from tests.support.command import environment
from tests.support.preloaded import PreloadedProcess
from tests.support.waiting import TIMEOUT_S

SEEDS = int(os.environ.get("PREFLIGHT_TEST_SEEDS", "25"))
PLAYBOOKS = [("site.yml", "site.yml"), ("site.yml", "all.yml"), ("all.yml", "site.yml")]

# Runs inside the command. The delay lets the signal land in the middle of an operation.
INTERRUPT = """
import os, signal, threading
from preflight.engine.lifecycle import Engine

def interrupt(event):
    if event.seq == {seq} and {delay_s}:
        threading.Timer({delay_s}, os.kill, (os.getpid(), signal.{name})).start()
    elif event.seq == {seq}:
        os.kill(os.getpid(), signal.{name})

def run(engine, run=Engine.run):
    engine.add_sink(interrupt)
    return run(engine)

Engine.run = run
"""
OUT = "out/{{ target.name }}"


def shell(script, **params):
    return {"shell": {"cmd": "sh", "args": ["-c", script], "working_dir": OUT, **params}}


def generate_change(rng, name):
    """Return a task, and the files that satisfy it."""
    items = list("abc"[: rng.randint(2, 3)])
    loop = {"for_each": items, "concurrency": rng.randint(1, 3)}
    match rng.choice(["file", "files", "lines", "command"]):
        case "file":
            return {"file": {"dest": f"{OUT}/{name}", "content": name}}, {name: name}
        case "files":
            params = {"dest": f"{OUT}/{name}" + "{{ item }}", "content": "{{ item }}"}
            return {"file": params, **loop}, {name + item: item for item in items}
        case "lines":
            params = {"path": f"{OUT}/{name}", "line": "{{ item }}"}
            return {"file_line": params, **loop}, {name: "".join(f"{item}\n" for item in items)}
        case _:
            script = f"touch {name} && sleep 0.005 && printf done 1<>{name}"
            return shell(script, creates=name), {name: "done"}


def generate_playbook(rng):
    """Return tasks, the target's initial files, and the handlers that have to run."""
    tasks, initial, changing = [], {}, set()
    count = rng.randint(3, 6)
    for index in range(count):
        name = f"t{index}"
        if index == count - 1 or (index and rng.random() < 0.3):
            causes = rng.sample([task["name"] for task in tasks], rng.randint(1, min(2, index)))
            # Like a restart, a handler picks up its causes' files as they are at that moment.
            sources = " ".join(f"{cause}*" for cause in causes)
            task = {"on_change": causes, **shell(f"cat {sources} >{name}")}
            initial[name] = "never restarted"
            changes = not changing.isdisjoint(causes)
        else:
            task, files = generate_change(rng, name)
            satisfied = {path: text for path, text in files.items() if rng.random() < 0.25}
            initial |= {name: ""} if "file_line" in task else {}
            initial |= satisfied
            changes = satisfied != files
        if changes:
            changing.add(name)
        tasks.append({"name": name, "background": rng.random() < 0.3, **task})
    return tasks, initial, changing & {task["name"] for task in tasks if "on_change" in task}


def create_project(folder, tasks, targets, files):
    for target in targets:
        (folder / "out" / target).mkdir(parents=True)
        for name, text in files.items():
            (folder / "out" / target / name).write_text(text)
    hosts = [{"name": target, "transport": "local"} for target in targets]
    (folder / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    (folder / "site.yml").write_text(json.dumps({"tasks": tasks}))
    (folder / "all.yml").write_text("import: [site.yml]")
    return folder


def apply(folder, run_id, *flags, playbook="site.yml", interrupt=""):
    """Apply the playbook and return the recorded events."""
    args = ["apply", playbook, "--run-id", run_id, *flags]
    with PreloadedProcess(
        args, folder, environment(folder), session=True, first=interrupt
    ) as process:
        output = process.communicate(timeout=TIMEOUT_S)
        assert process.wait() in ((0, 130, 143, -2, -9, -15) if interrupt else (0,)), output
    record = (folder / ".preflight/runs" / run_id / "events.ndjson").read_text()
    return [json.loads(line) for line in record.split("\n")[:-1]]


def snapshot(folder):
    return {str(path.relative_to(folder)): path.read_text() for path in folder.glob("out/*/*")}


@pytest.mark.parametrize("seed", range(SEEDS))
def test_next_apply_completes_an_interrupted_run(tmp_path, seed):
    rng = random.Random(seed)
    tasks, files, due = generate_playbook(rng)
    targets = ["a", "b"] if seed % 5 == 4 else ["a"]
    flags = ["--processes", "2"] if seed % 50 == 9 else []
    reference = create_project(tmp_path / "reference", tasks, targets, files)
    project = create_project(tmp_path / "interrupted", tasks, targets, files)
    interrupt = INTERRUPT.format(
        seq=rng.randrange(1, len(apply(reference, "whole"))),
        name=rng.choice(["SIGKILL", "SIGKILL", "SIGINT", "SIGTERM"]),
        delay_s=rng.choice([0, rng.uniform(0, 0.005)]),
    )

    first, second = PLAYBOOKS[seed % len(PLAYBOOKS)]
    events = apply(project, "first", *flags, playbook=first, interrupt=interrupt)
    events += apply(project, "second", playbook=second)

    assert snapshot(project) == snapshot(reference)
    handlers = {task["name"] for task in tasks if "on_change" in task}
    completions = Counter(
        (event["target"], event["task"])
        for event in events
        if event["type"] == "task_finished" and event["status"] == "changed"
    )
    for target in targets:
        for handler in handlers:
            restarted = (project / "out" / target / handler).read_text() != "never restarted"
            assert restarted == (handler in due)
            assert completions[target, handler] <= 1
        folder = project / ".preflight/state" / target
        assert (folder / f"{second}.json").exists()
        for path in folder.glob("*.yml.json"):
            state = json.loads(path.read_text())
            assert state.keys().isdisjoint({"due", "in_progress"})
            assert not any("partial" in task for task in state.get("tasks", {}).values())
