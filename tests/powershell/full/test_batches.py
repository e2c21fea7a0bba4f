"""The expensive tests of ``../test_batches.py``."""

import asyncio
import os
import random
import shutil
from unittest import mock

import pytest
from msgspec import structs

from preflight.events import ItemFinished, TaskFinished
from preflight.run.target import prefetch
from preflight.run.task import task_setup
from preflight.targets.ssh.shell import RemoteShell
from tests.powershell.test_batches import Borrowed, setting
from tests.powershell.test_batches import folder_check as folder_check
from tests.powershell.test_batches import patient_batches as patient_batches
from tests.powershell.test_batches import pytestmark as pytestmark
from tests.support.builtin_run import run_tasks
from tests.support.folders import read_tree
from tests.support.modules import CountedTarget
from tests.support.ssh_fixtures import folder as folder
from tests.support.ssh_fixtures import servers as servers
from tests.support.ssh_fixtures import ssh_target
from tests.support.waiting import wait_until

NAMES = ["file", "folder", "new", "NEW2", "folder/new", "gone", "gone/new", "file/new"]
KEYS = [r"HKLM:\SOFTWARE\Show", r"HKLM:\software\show", r"HKLM:\SOFTWARE\Show\Sound"]


async def test_next_check_travels_with_a_change(shared_target, machine, tmp_path):
    """Each task undoes the one before it, so a check that ran early would find nothing to do."""
    show, script = {"path": r"C:\Show"}, {"script": r"New-Item -Type Directory C:/Show"}
    remove = {"directory": show | {"ensure": "absent"}}
    tasks = {"directory": show}, remove, {"powershell": script}, remove, {"directory": show}
    target = Borrowed(shared_target)
    finished = await run_tasks(target, tmp_path, *tasks)
    assert [task.status for task in finished] == ["changed"] * 5
    assert target.calls.count("batch") == 1


def random_task(rng, root, *, windows):
    """Return a task or a loop. Tasks overlap, because there are so few names."""
    is_loop = rng.random() < 0.3
    path = f"{root}/{'{{ item }}' if is_loop else rng.choice(NAMES)}"
    name = "{{ item }}" if is_loop else rng.choice(NAMES)
    touch = {"cmd": "touch", "args": [path], "creates": path}
    choices = [
        *[{"file": {"dest": path, "content": rng.choice("xy")}}] * 3,
        {"file": {"dest": path, "ensure": "absent"}},
        {"file_line": {"path": path, "line": rng.choice("xy")}},
        *[{"directory": {"path": path}}] * 2,
        {"directory": {"path": path, "ensure": "absent"}},
    ]
    key = {"path": rng.choice(KEYS)}
    registry = [
        *[{"registry": key | {"values": {name: rng.randrange(2)}}}] * 4,
        {"registry": key | {"values": [{"name": name, "ensure": "absent"}]}},
        {"registry": key | {"ensure": "absent"}},
        {"registry": {"path": r"HKCU:\Show", "user": "nobody", "values": {"A": 1}}},
        *[{"registry": {"path": r"HKCU:\Show", "user": "kiosk", "values": {name: 1}}}] * 3,
    ]
    task = rng.choice(choices + (registry if windows else [{"shell": touch}]))
    loop = {"for_each": rng.choices(NAMES, k=rng.randint(1, 3))} if is_loop else {}
    return task | loop | {"ignore_errors": True}


def player_tasks(rng, root, first, *, windows):
    """Return a change, a wait for a player that writes a file, and a task that needs that file.

    ``first`` is the number of the change. The wait starts the player, so no timing is involved.
    """
    database = f"{root}/database-{first}"
    if windows:  # either way with a fixed time, which the fingerprint of a deletion binds
        write = (
            f"Set-Content {database} visitors; (Get-Item {database}).LastWriteTime = '2020-01-01'"
        )
        wait = {"powershell": {"script": write}}
    else:
        write = f"echo visitors >{database}; touch -t 202001010000 {database}"
        wait = {"shell": {"script": f"({write}) & wait"}}
    wait |= rng.choice([{"read_only": True}] * 3 + [{"changed_when": "false"}])
    wait |= rng.choice([{"on_change": [str(first)]}] * 3 + [{}])
    wait |= rng.choice([{"for_each": [1]}, {}])
    users = [
        {"file": {"dest": database, "ensure": "absent"}},
        {"file": {"dest": database, "content": "visitors\n"}},
        {"shell": {"cmd": "false", "creates": database}, "ignore_errors": True},
    ]
    return [{"directory": {"path": f"{root}/player-{first}"}}, wait, rng.choice(users)]


def random_playbook(rng, root, *, windows, players):
    tasks = [random_task(rng, root, windows=windows) for _ in range(14)]
    rng.choice(tasks[10:])["cancelled"] = True
    for number in rng.sample(range(1, 10), 2):
        tasks[number]["on_change"] = [str(rng.randrange(number))]
    for first in [rng.randrange(5), rng.randrange(7, 12)][:players]:
        tasks[first:first] = player_tasks(rng, root, first, windows=windows)
    return tasks


@pytest.mark.parametrize("seed", range(12))
@pytest.mark.parametrize("system", ["posix", "ssh", "windows"])
async def test_batching_changes_no_result(
    shared_target, machine, servers, folder, tmp_path, monkeypatch, system, seed
):
    """Over SSH and on Windows, checks also travel with the change before them."""
    rng, windows = random.Random(seed), system == "windows"
    root = machine.path(r"C:\Show") if windows else folder / "root"
    players = seed % 2 if windows else 2  # PowerShell is slow to start
    tasks = random_playbook(rng, "C:/Show" if windows else root, windows=windows, players=players)
    scripts = mock.create_autospec(RemoteShell.run, side_effect=RemoteShell.run)
    monkeypatch.setattr(RemoteShell, "run", scripts)
    targets = {
        "posix": (CountedTarget, lambda target: target.exec_count),
        "ssh": (lambda: ssh_target(servers.get()), lambda _: scripts.call_count),
        "windows": (lambda: Borrowed(shared_target), lambda target: len(target.calls)),
    }
    new_target, count_trips = targets[system]

    async def run(*, dry_run):
        machine.reset()
        machine.add_default_profile()  # the account kiosk is signed out
        shutil.rmtree(root, ignore_errors=True)
        (root / "folder").mkdir(parents=True)
        (root / "file").write_text("x")
        os.utime(root / "file", (0, 0))
        for path in (root, *root.iterdir()):
            path.chmod(0o777)  # SSH logs in to another account
        scripts.reset_mock()
        target, events = new_target(), []
        await run_tasks(target, tmp_path, *tasks, dry_run=dry_run, sink=events.append)
        results = [
            structs.replace(event, seq=0, ts="", **dict.fromkeys(varying_fields(event)))
            for event in events
            if isinstance(event, TaskFinished | ItemFinished)
        ]
        assert not machine["mounts"]
        hives = machine["hive_loads"], [*map(machine.hive, profiles(machine))]
        return (results, read_tree(root), machine["registry"], hives), count_trips(target)

    batched = [await run(dry_run=dry_run) for dry_run in (True, False)]
    for module in (prefetch, task_setup):
        monkeypatch.setattr(module, "can_batch", lambda *_: False)
    plain = [await run(dry_run=dry_run) for dry_run in (True, False)]

    assert [outcome for outcome, _ in batched] == [outcome for outcome, _ in plain]
    assert sum(trips for _, trips in batched) < sum(trips for _, trips in plain)
    assert {"changed", "cancelled"} <= {event.status for event in batched[1][0][0]}


def profiles(machine):
    return sorted(file.parent.name for file in machine.drive.glob("Users/*/NTUSER.DAT"))


def varying_fields(event):
    """Return the fields in which two correct runs may differ.

    A fingerprint binds the time of a file that an earlier task has written. After an outdated
    check, a task sends its content before the target reports that the file is already correct.
    """
    needless_upload = ["sent_bytes"] if event.status == "ok" else []
    return {"elapsed_ms", "fingerprint", *needless_upload} & set(event.__struct_fields__)


async def test_each_change_is_one_call_and_all_checks_are_one(shared_target, machine, tmp_path):
    tasks = [
        {"directory": {"path": r"C:\Show"}},
        {"file": {"dest": r"C:\Show\title.txt", "content": "Moon"}},
        setting(1),
        setting("{{ item }}") | {"for_each": [2, 3]},
    ]
    first, second = Borrowed(shared_target), Borrowed(shared_target)
    finished = await run_tasks(first, tmp_path, *tasks)
    assert [task.status for task in finished] == ["changed"] * 4
    changes = ["directory-apply-and-verify", *["registry-apply-and-verify"] * 3]
    assert first.calls == ["batch", *changes]  # the file's upload brings its verification
    finished = await run_tasks(second, tmp_path, *tasks)
    assert ([task.status for task in finished], second.calls) == (["ok"] * 4, ["batch"])


async def test_own_guard_runs_only_in_its_turn(shared_target, machine, tmp_path):
    log = tmp_path / "log"
    guard = f"Add-Content '{log}' (Test-Path C:/Show); $false"
    guarded = {"powershell": {"script": "exit 1", "check_script": guard}}
    await run_tasks(Borrowed(shared_target), tmp_path, {"directory": {"path": "C:/Show"}}, guarded)
    assert log.read_text().split() == ["True"]


async def test_cancel_stops_a_batch(shared_target, machine, tmp_path, folder_check):
    started = tmp_path / "started"
    folder_check(f"Set-Content '{started}' ''; Start-Sleep 600")
    tasks = setting(1), {"directory": {"path": r"C:\Show"}}
    run = asyncio.create_task(run_tasks(Borrowed(shared_target), tmp_path, *tasks))
    await asyncio.to_thread(wait_until, started.exists)
    run.cancel()
    await asyncio.wait([run])
    (finished,) = await run_tasks(Borrowed(shared_target), tmp_path, setting(1))
    assert finished.status == "changed"  # so the agent is free, and nothing was changed before


async def test_hanging_check_holds_back_neither_the_change_before_it_nor_a_cancel(
    shared_target, machine, tmp_path, folder_check
):
    folder_check("Start-Sleep 600")
    tasks = {"powershell": {"script": "'done'"}}, {"directory": {"path": r"C:\Show"}}
    events = []
    run = asyncio.create_task(
        run_tasks(Borrowed(shared_target), tmp_path, *tasks, sink=events.append)
    )

    def statuses():
        return [event.status for event in events if isinstance(event, TaskFinished)]

    await asyncio.to_thread(wait_until, statuses)
    assert statuses() == ["changed"]
    run.cancel()
    await asyncio.wait([run])
    (finished,) = await run_tasks(Borrowed(shared_target), tmp_path, setting(1))
    assert finished.status == "changed"  # so the agent is free


async def test_items_of_a_line_loop_share_one_write(shared_target, machine, tmp_path):
    path = machine.path(r"C:\Show") / "settings.ini"
    path.parent.mkdir(parents=True, exist_ok=True)

    async def add(lines):
        path.write_text("first\r\n", encoding="utf-16", newline="")
        target = Borrowed(shared_target)
        task = {"file_line": {"path": r"C:\Show\settings.ini", "line": "{{ item }}"}}
        (result,) = await run_tasks(target, tmp_path, task | {"for_each": lines})
        return result.message, len(target.calls)

    _, calls_for_two = await add(["a", "b"])
    assert await add(["a", "b", "a", "c", "d"]) == ("4 changed, 1 ok", calls_for_two)
    assert path.read_bytes().decode("utf-16") == "first\r\na\r\nb\r\nc\r\nd\r\n"
