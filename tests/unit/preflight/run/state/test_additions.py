"""A large state grows by additions, and every reader sees the same as after a whole write."""

import os
import random

import pytest
from msgspec.structs import replace

from preflight.project.playbook.model import TaskSpec
from preflight.run.state import additions, files
from preflight.run.state.model import PartialApply, PlaybookState, TaskState, Trigger
from tests.unit.preflight.run.state.test_recorder import DIGESTS, Run

MARK = PartialApply(creates="db", incomplete_paths=["db"])
RESULT = TaskState(name="n" * 500, module="shell", status="changed", at="")
LARGE = PlaybookState(
    version=files.VERSION,
    target="pc",
    tasks={str(number): RESULT for number in range(40)},
    in_progress={"first": MARK},
)
NEXT = replace(LARGE, tasks=LARGE.tasks | {"first": RESULT}, in_progress={"second": MARK})


@pytest.fixture
def file(tmp_path):
    """A state file that holds ``LARGE``, and whose additions make that ``NEXT``."""
    file = files.StateFile(tmp_path / "site.json", "pc", DIGESTS)
    file.update(LARGE)
    file.update(NEXT)
    assert additions.path_of(file.path).exists()
    return file


def stored(path):
    return files.read_state(path, "pc", DIGESTS)


def test_reader_sees_the_last_update_of_any_writer(file):
    chance, state = random.Random(1), NEXT
    other = files.StateFile(file.path, "pc", DIGESTS)
    for step in range(150):
        key = str(chance.randrange(60))
        usual = [
            replace(state, tasks=state.tasks | {key: replace(RESULT, at=str(step))}),
            replace(state, in_progress={key: MARK}),
            replace(state, in_progress={}),
        ]
        rare = [
            replace(state, tasks={k: task for k, task in state.tasks.items() if k != key}),
            replace(state, skipped={key: RESULT}),
            replace(state, triggers=[Trigger(handler=key, name=key)]),
        ]
        state = chance.choice(usual * 6 + rare)
        (file if chance.random() < 0.9 else other).update(state)
        assert stored(file.path) == file.read() == other.read() == state


def test_added_mark_is_flushed(file, monkeypatch):
    flushed = []
    monkeypatch.setattr(os, "fsync", lambda descriptor: flushed.append(os.fstat(descriptor)))
    file.update(replace(NEXT, in_progress={"third": MARK}))
    added = additions.path_of(file.path).stat()
    assert [(it.st_ino, it.st_size) for it in flushed] == [(added.st_ino, added.st_size)]


def test_state_that_was_not_flushed_gets_no_additions(file):
    file.write(replace(LARGE, in_progress={}))
    file.update(NEXT)
    assert os.listdir(file.path.parent) == [file.path.name]


def test_half_written_line_is_ignored_and_hides_no_later_mark(file):
    additions.append(additions.path_of(file.path), b'{"tasks":{},"in_pro', durable=False)
    assert stored(file.path) == NEXT
    later = replace(NEXT, in_progress={"third": MARK})
    file.update(later)
    assert stored(file.path) == later


def test_additions_do_not_count_for_a_newer_file(file):
    left = additions.path_of(file.path).read_bytes()
    newer = replace(NEXT, in_progress={"third": MARK})
    file.write(newer)
    additions.path_of(file.path).write_bytes(left)
    assert stored(file.path) == newer


async def test_long_playbook_writes_in_line_with_its_tasks_and_keeps_its_last_mark(
    tmp_path, monkeypatch
):
    sizes = []

    def write(path, data, *, durable):
        sizes.append(len(data))
        path.write_bytes(data)

    monkeypatch.setattr(files, "atomic_write", write)
    monkeypatch.setattr(os, "fsync", lambda _descriptor: None)
    keys = [f"{number:0200}" for number in range(300)]
    tasks = [TaskSpec(key=key, name=key, module="shell", params={"creates": key}) for key in keys]
    killed = Run(tmp_path, tasks)
    for key in keys:
        assert await killed.begin(key, paths={0: key}) == ""
        if key != keys[-1]:
            killed.finish(key, "changed")
    assert sum(sizes) < 2_000_000  # whole writes would take 30 MB
    assert list(stored(killed.path).tasks) == keys[:-1]
    assert list(await Run(tmp_path, tasks, name="next").unfinished()) == keys[-1:]

    killed.end()
    assert os.listdir(killed.path.parent) == [killed.path.name]


def test_additions_that_cannot_be_removed_do_not_fail_the_write(file, monkeypatch):
    unlink, left = os.unlink, additions.path_of(file.path)

    def refuse(path):
        if path == left:
            raise PermissionError
        unlink(path)

    monkeypatch.setattr(os, "unlink", refuse)
    newer = replace(NEXT, in_progress={"third": MARK})
    file.write(newer)
    assert left.exists()
    assert stored(file.path) == newer
