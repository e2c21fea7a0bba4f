"""The expensive tests of ``../test_preconditions.py``."""

import asyncio
import os
import random
import shutil
import signal
from contextlib import suppress
from pathlib import Path
from unittest import mock

import pytest
from msgspec.structs import asdict

from preflight.events import ItemFinished, TaskFinished, TaskStarted
from preflight.modules.file import PosixFile
from preflight.run.target import prefetch
from preflight.targets.ssh import files
from tests.e2e.ssh.test_preconditions import command, diff_of, write
from tests.e2e.ssh.test_preconditions import patient_batches as patient_batches
from tests.support.builtin_run import run_tasks
from tests.support.ssh_fixtures import ssh_target

# The last two tell of a write that was sent, and stopped by its precondition.
MAY_DIFFER = ("seq", "ts", "elapsed_ms", "sent_bytes", "changed_nothing")


@pytest.mark.parametrize("seed", range(12))
async def test_kill_at_a_random_moment_tears_and_loses_no_file(servers, folder, seed):
    rng, server, room = random.Random(seed), servers.get(), folder / "room"
    if not server.isolated:
        pytest.skip("the server's processes cannot be told from others")
    room.mkdir()
    room.chmod(0o777)
    old, new, tasks = {}, {}, []
    for name in "abcdefgh":
        new[name] = rng.randbytes(rng.choice([100, 30_000, 200_000]))
        (folder / name).write_bytes(new[name])
        tasks.append({"file": {"dest": f"{room}/{name}", "src": f"{folder}/{name}"}})
        if rng.random() < 0.3:
            old[name] = b"old"
            (room / name).write_bytes(b"old")
            (room / name).chmod(0o666)
    victim, fuses = str(rng.randrange(len(tasks) - 1)), []

    def kill():
        for process in server.processes():
            with suppress(ProcessLookupError):
                os.kill(process.pid, signal.SIGKILL)

    def light_fuse(event):
        if isinstance(event, TaskStarted) and (event.task, event.phase) == (victim, "apply"):
            fuses.append(asyncio.get_running_loop().call_later(rng.uniform(0, 0.03), kill))

    finished = await run_tasks(ssh_target(server), folder, *tasks, sink=light_fuse)
    (fuse,) = fuses
    fuse.cancel()
    found = {name: (room / name).read_bytes() for name in new if (room / name).exists()}
    assert found.items() <= old.items() | new.items()
    assert old.keys() <= found.keys()
    for name, task in zip(new, finished, strict=True):
        assert task.status != "changed" or found[name] == new[name]
    await run_tasks(ssh_target(server), folder, *tasks)
    assert {name: (room / name).read_bytes() for name in new} == new


@pytest.fixture
def looks(monkeypatch):
    """Count how often the check of a file starts."""
    counted = mock.create_autospec(PosixFile.check, side_effect=PosixFile.check)
    monkeypatch.setattr(PosixFile, "check", counted)
    return counted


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
