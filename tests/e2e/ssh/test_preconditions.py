"""A new path is looked at once, and each write first tests that its path is as it was seen."""

import os
import random
import shutil
from pathlib import Path
from unittest import mock

import pytest
from msgspec.structs import asdict

from preflight.events import ItemFinished, TaskFinished, TaskStarted
from preflight.modules.file import PosixFile
from preflight.run.target import prefetch
from preflight.run.task import check_batching
from preflight.run.task.sshd_judge import TaskJudge
from preflight.targets.ssh import files
from tests.support.builtin_run import run_tasks
from tests.support.ssh_fixtures import ssh_target


@pytest.fixture(autouse=True)
def patient_batches(monkeypatch):
    monkeypatch.setattr(check_batching, "_TIMEOUT_S", None)
    monkeypatch.setattr(check_batching, "_PREPARE_S", None)


@pytest.fixture
def looks(monkeypatch):
    """Count how often the check of a file starts."""
    counted = mock.create_autospec(PosixFile.check, side_effect=PosixFile.check)
    monkeypatch.setattr(PosixFile, "check", counted)
    return counted


def write(path, text="ours", **params):
    return {"file": {"dest": str(path), "content": text, **params}}


def command(folder, script, name="done"):
    """Return a command past which the first batch looks."""
    script = f"cd {folder}; {script}; touch {name}"
    return {"shell": {"script": script, "creates": f"{folder}/{name}"}}


def diff_of(event):
    return [(change.before, change.after) for change in event.changes]


async def test_new_paths_are_looked_at_once_despite_new_folders_and_commands(
    servers, folder, looks
):
    tasks = []
    for room in "abc":
        tasks += [{"directory": {"path": f"{folder}/{room}"}}]
        tasks += [write(folder / room / "1"), write(folder / room / "2", mode="0640")]
        tasks += [command(folder, "true", f"{room}/done")]
    finished = await run_tasks(ssh_target(servers.get()), folder, *tasks)
    assert [task.status for task in finished] == ["changed"] * 12
    assert looks.call_count == 6


@pytest.mark.parametrize("old", [None, "old"])
@pytest.mark.parametrize("route", ["inline", "fed", "streamed"])
async def test_file_that_changes_between_the_look_and_the_write_is_checked_again(
    servers, folder, monkeypatch, route, old
):
    if route == "streamed":
        monkeypatch.setattr(files, "is_fed", lambda _: False)
    path, data = folder / "file", os.urandom(100 if route == "inline" else 100_000)
    (folder / "source").write_bytes(data)

    def save(text):
        path.write_text(text)
        path.chmod(0o666)  # SSH logs in to another account

    def colleague(event):
        if isinstance(event, TaskStarted) and event.phase == "apply":
            save("theirs")

    if old:
        save(old)
    task = {"file": {"dest": str(path), "src": f"{folder}/source"}}
    (finished,) = await run_tasks(ssh_target(servers.get()), folder, task, sink=colleague)
    assert (finished.status, finished.changes[0].before) == ("changed", "theirs")
    assert path.read_bytes() == data
    assert sorted(os.listdir(folder)) == ["file", "source"]


@pytest.mark.parametrize("loop", [{}, {"for_each": [1]}], ids=["single", "loop"])
async def test_work_that_a_command_has_done_is_no_change(servers, folder, loop):
    for number, (script, task) in enumerate(
        [
            ("printf ours >a", write(folder / "a")),
            ("mkdir b", {"directory": {"path": f"{folder}/b"}}),
        ]
    ):
        handler = {"shell": {"cmd": "false"}, "on_change": ["1"]}
        tasks = command(folder, script, f"done-{number}"), task | loop, handler
        finished = await run_tasks(ssh_target(servers.get()), folder, *tasks)
        assert [task.status for task in finished] == ["changed", "ok", "skipped"]
        assert diff_of(finished[1]) == []


async def test_folder_that_a_command_has_locked_fails_in_the_check(servers, folder):
    tasks = command(folder, "mkdir -m 555 room"), write(folder / "room/a")
    _, failed = await run_tasks(ssh_target(servers.get()), folder, *tasks)
    assert f"{folder}/room: Permission denied" in failed.error
    assert diff_of(failed) == []


async def test_link_that_a_command_has_made_reaches_the_guard_of_sshd(servers, folder, monkeypatch):
    guarded = mock.AsyncMock()
    monkeypatch.setattr(TaskJudge, "_protect", guarded)
    tasks = command(folder, "mkdir sshd_config.d; ln -s sshd_config.d x"), write(folder / "x/a")
    await run_tasks(ssh_target(servers.get()), folder, *tasks)
    guarded.assert_any_call({f"{folder}/sshd_config.d/a"})


@pytest.mark.skipif(os.getuid() != 0, reason="only root hands files over")
async def test_home_that_a_command_has_made_gets_its_files(servers, folder):
    home = command(folder, "mkdir -p home/ana; chown 4321 home/ana")
    await run_tasks(ssh_target(servers.get(), "root"), folder, home, write(folder / "home/ana/a"))
    assert (folder / "home/ana/a").stat().st_uid == 4321


async def test_source_that_a_command_has_rebuilt_is_shown_as_it_is_sent(servers, folder):
    (folder / "source").write_text("old")
    (folder / "source").chmod(0o666)
    copy = {"file": {"src": f"{folder}/source", "dest": f"{folder}/copy"}}
    tasks = command(folder, "printf newer >source"), copy
    _, copied = await run_tasks(ssh_target(servers.get()), folder, *tasks)
    assert diff_of(copied) == [(None, "newer")]


async def test_only_one_write_is_sent_in_vain(servers, folder, monkeypatch):
    puts = mock.create_autospec(files.Files.put, side_effect=files.Files.put)
    monkeypatch.setattr(files.Files, "put", puts)
    tasks = []
    for name in "abc":
        tasks += [command(folder, f"echo default >{name}", f"{name}.done"), write(folder / name)]
    await run_tasks(ssh_target(servers.get()), folder, *tasks)
    assert puts.call_count == 3 + 1


# The last two tell of a write that was sent, and stopped by its precondition.
MAY_DIFFER = ("seq", "ts", "elapsed_ms", "sent_bytes", "changed_nothing")


def random_task(rng: random.Random, root: Path, number: int) -> dict[str, object]:
    name = "/".join(rng.choices("abc", k=rng.choice([1, 2, 2, 3, 3])))
    path, other = f"{root}/{name}", rng.choice("abc")
    script = rng.choice(
        [
            "true",
            f"mkdir -p {name}",
            f"mkdir -p {name}; printf x >{name}/{other}.txt",
            f"rm -rf {other}",
            f"mkdir -p {name}; chmod 555 {name}",
            f"mkdir -p real; ln -s real {other}",
            f"ln -s nowhere {other}",
        ]
    )
    file = f"{path}/{other}.txt"
    task = rng.choice(
        [
            *[write(file, rng.choice("xy"))] * 4,
            *[command(root, f"({script}) 2>/dev/null", f"done-{number}")] * 3,
            write(file, "x", mode="0600"),
            write(f"{path}/{{{{ item }}}}.txt", "x") | {"for_each": [*"ab"]},
            write(path),  # later writes fail on it
            {"file": {"dest": file, "src": f"{root.parent}/image"}},
            {"file": {"dest": file, "ensure": "absent"}},
            {"directory": {"path": path}},
            {"directory": {"path": path, "mode": "0750"}},
            {"symlink": {"path": f"{root}/{other}", "to": "."}},
            {"shell": {"cmd": "true"}, "on_change": [str(number - 1)] if number else []},
        ]
    )
    return task | {"ignore_errors": True}


def tree(root: Path) -> dict[Path, object]:
    return {
        path: (path.lstat().st_mode, path.lstat().st_uid, path.is_file() and path.read_bytes())
        for folder, folders, names in os.walk(root)
        for path in (Path(folder, name) for name in folders + names)
    }


@pytest.mark.skipif(os.getuid() != 0, reason="it removes what another account has written")
@pytest.mark.full_for(*map(str, range(3, 60)))
@pytest.mark.parametrize("seed", range(60))
async def test_looking_once_alters_neither_the_machine_nor_the_report(
    servers, folder, monkeypatch, seed
):
    rng, root = random.Random(seed), folder / "root"
    (folder / "image").write_bytes(rng.randbytes(80_000))
    tasks = [random_task(rng, root, number) for number in range(14)]

    async def outcome():
        shutil.rmtree(root, ignore_errors=True)
        root.mkdir()
        root.chmod(0o777)
        events = []
        await run_tasks(ssh_target(servers.get()), folder, *tasks, sink=events.append)
        ends = [event for event in events if isinstance(event, TaskFinished | ItemFinished)]
        ends.sort(key=lambda end: (int(end.task), end.index, type(end).__name__))  # items overlap
        return [tree(root), *(asdict(end) | dict.fromkeys(MAY_DIFFER) for end in ends)]

    looking_once = await outcome()
    monkeypatch.setattr(prefetch, "_MIN_BATCH", 0)
    monkeypatch.setattr(prefetch, "MAX_BATCH", 0)
    for found, expected in zip(looking_once, await outcome(), strict=True):
        assert found == expected
