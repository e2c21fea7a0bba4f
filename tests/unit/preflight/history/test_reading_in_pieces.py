"""The history is the same whether the records are read at once, or in pieces while they grow."""

import itertools
import random
import shutil

import pytest
from msgspec.structs import replace

from preflight.events import (
    Basis,
    Counts,
    HaltNotice,
    HealthChecked,
    ItemFinished,
    PlannedAction,
    PlannedTask,
    PlannedWave,
    RejectedFile,
    RolloutPlanned,
    RunStarted,
    TargetFinished,
    TargetStarted,
    TaskFinished,
    TaskSource,
    TaskStarted,
    encode,
)
from preflight.history import target_history
from preflight.history.target_history import summarize_runs, summary_path
from preflight.records.run_folders import RECORD_NAME, create_run_folder, list_runs

TASKS = ["copy", "app/install", "app/start"]


def started(targets, **fields):
    sources = [TaskSource(key=key, file="site.yml", line=1) for key in TASKS]
    defaults = {"mode": "check", "path": "site.yml", "format": 3, "has_health": True}
    return RunStarted(
        playbook="", targets=targets, version="", sources=sources, **defaults | fields
    )


def checks(*names):
    return [PlannedTask(key=name, name=name, module="shell") for name in names]


def task_events(chance, run, key):
    basis = Basis(task=key, login="l", variables=chance.choice("12"))
    task = {"task": key, "name": key, "module": "shell", "index": 0, "basis": basis}
    if run.mode == "apply" and chance.random() < 0.5:
        yield TaskStarted(phase="apply", claims={"zone": chance.choice("xy")}, **task)
    if chance.random() < 0.3:
        yield ItemFinished(task=key, index=0, status="changed", needs_restart=True)
    status = chance.choice(["ok", "ok", "changed", "changed", "failed", "cancelled", "skipped"])
    reason = "tag-filtered" if status == "skipped" else ""
    restart = chance.choice([None, None, False, True])
    names = chance.sample(["a.mp4", "hall/b.pdf"], chance.choice([0, 0, 1, 2]))
    rejected = [RejectedFile(path=name, reason="damaged") for name in names]
    yield TaskFinished(
        status=status, reason=reason, needs_restart=restart, rejected=rejected, **task
    )


def target_events(chance, run):
    yield TargetStarted(
        transport="local",
        health=checks(*chance.choice([["up"], ["up"], ["up", "picture"]])),
        actions=[PlannedAction(key="app", name="App", uses="preflight/linux-app")],
    )
    for key in [] if run.health_only else TASKS:
        yield from task_events(chance, run, key)
    if chance.random() < 0.9:
        verdict = chance.choice([*["healthy"] * 6, "unhealthy", "unknown", None])
        reason = f"took {chance.random()} s"
        partial = chance.random() < 0.1
        yield HealthChecked(phase="after", verdict=verdict, reason=reason, partial=partial)
    halts = [HaltNotice(kind="held", broke="a")] if chance.random() < 0.2 else []
    status = chance.choice(["ok", "ok", "failed", "unreachable", "cancelled", "not_started"])
    yield TargetFinished(status=status, counts=Counts(), halts=halts)


def interleave(chance, lists):
    """Mix the lists, and keep the order within each."""
    turns = [iterator for each in lists for iterator in [iter(each)] * len(each)]
    chance.shuffle(turns)
    return [next(iterator) for iterator in turns]


def run_events(chance):
    health_only = chance.random() < 0.6
    run = started(
        chance.choice([["a"], ["a", "b"]]),
        mode="check" if health_only else chance.choice(["check", "apply"]),
        path=chance.choice(["site.yml", "site.yml", "other.yml"]),
        health_only=health_only,
    )
    events = [run]
    if run.mode == "apply" and chance.random() < 0.3:
        wave = PlannedWave(name="1", kind="size", targets=run.targets)
        events.append(RolloutPlanned(waves=[wave]))
    by_target = [[replace(e, target=t) for e in target_events(chance, run)] for t in run.targets]
    events += interleave(chance, by_target)
    is_killed = chance.random() < 0.15
    return events[: chance.randint(1, len(events))] if is_killed else events


class Project:
    def __init__(self, folder):
        self.folder, self._clock = folder, itertools.count()
        self._names = itertools.count()

    def new_record(self):
        path = create_run_folder(self.folder, f"run{next(self._names)}") / RECORD_NAME
        path.touch()
        return path

    def write(self, record, *events):
        with record.open("ab") as file:
            for event in events:
                file.write(
                    encode(replace(event, ts=f"2020-01-01T00:00:00.{next(self._clock):06}Z"))
                )

    def read(self):
        return summarize_runs(self.folder, list_runs(self.folder))

    def read_at_once(self):
        shutil.rmtree(summary_path(self.folder).parent, ignore_errors=True)
        return self.read()


@pytest.mark.parametrize("seed", range(40))
def test_any_pauses_give_the_history_of_one_reading(tmp_path, monkeypatch, seed):
    chance, project = random.Random(seed), Project(tmp_path)
    lock = target_history.file_lock

    def writes():
        for _ in range(6):
            records = [project.new_record() for _ in range(chance.choice([1, 1, 2]))]
            runs = [[(record, event) for event in run_events(chance)] for record in records]
            yield from interleave(chance, runs)

    def lock_after_another_reader(folder):
        """Let the runs go on, and another process store them, before this reader can."""
        if chance.random() < 0.2:
            for record, event in itertools.islice(pending, 2):
                project.write(record, event)
            project.read()
        return lock(folder)

    monkeypatch.setattr(target_history, "file_lock", lock_after_another_reader)
    pending = writes()
    for record, event in pending:
        project.write(record, event)
        if chance.random() < 0.4:
            project.read()
    assert project.read() == project.read_at_once()


def health_run(*names):
    return [
        started(["a"], health_only=True),
        TargetStarted(target="a", transport="local", health=checks(*names)),
        HealthChecked(target="a", phase="after", verdict="healthy"),
        TargetFinished(target="a", status="ok", counts=Counts()),
    ]


def test_a_check_that_confirms_its_verdict_leaves_the_cache_alone_at_every_pause(tmp_path):
    project = Project(tmp_path)
    project.write(project.new_record(), *health_run("up"))
    project.read()
    stored, record = summary_path(tmp_path).read_bytes(), project.new_record()
    for event in health_run("up"):
        project.write(record, event)
        project.read()
        assert summary_path(tmp_path).read_bytes() == stored
    assert project.read()["a"].health["site.yml"].run_id == record.parent.name


def test_a_new_check_that_0_14_has_overlooked_counts_after_its_next_run(tmp_path):
    project = Project(tmp_path)
    record = project.new_record()
    project.write(record, *health_run("up", "picture"))
    project.read()
    cache = summary_path(tmp_path)
    cache.write_bytes(cache.read_bytes().replace(b',"picture"', b""))
    assert project.read()["a"].health["site.yml"].check_keys == ["up"]
    record = project.new_record()
    for event in health_run("up", "picture"):
        project.write(record, event)
        project.read()
    assert project.read()["a"].health["site.yml"].check_keys == ["up", "picture"]
