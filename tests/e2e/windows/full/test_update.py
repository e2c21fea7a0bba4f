"""Update the films of a player that is a scheduled task."""

import fcntl

import pytest

from preflight.errors import ModuleError
from preflight.interfaces.target import Script
from tests.support.command import preflight
from tests.support.folders import read_tree, write_tree
from tests.support.processes import alive, kill_and_wait
from tests.support.waiting import wait_until
from tests.support.windows.machine import HERE
from tests.support.windows.modules import module_bench
from tests.support.windows.targets import write_project
from tests.support.wine import wine_prefix

ROUTINE = """
vars:
  films: {src: films, dest: C:/Films}
tasks:
  - name: Films
    sync: {src: "{{ films.src }}", dest: "{{ films.dest }}", delete: true}
    ignore_errors: true
    register: update

  - name: Stop the player
    when: update is failed
    scheduled_task: {name: Player, state: stopped}

  - name: Films that were in use
    when: update is failed
    sync: {src: "{{ films.src }}", dest: "{{ films.dest }}", delete: true}

  - name: Restart the player
    always: true
    on_change: [Films, Stop the player]
    scheduled_task: {name: Player, state: restarted}
"""
WINE_SCHEDULER = "\n".join(
    [
        "$env:STANDIN_MACHINE = 'C:'",
        # Wine 8 has no /T.
        r"function global:taskkill.exe { C:\windows\system32\taskkill.exe /F /PID $args[-1] }",
        *(
            path.read_text()
            .replace("\nfunction ", "\nfunction global:")
            .replace("$null = New-PSD", "#")
            for path in (HERE / "standins/common.ps1", HERE / "standins/scheduler.ps1")
        ),
    ]
)
OPEN_FILES = r"""
$global:Film = [IO.File]::Open('C:\Films\film', 'Open', 'Read', 'Read')
$global:Shared = [IO.File]::Open('C:\Films\shared', 'Open', 'Read', 'Read, Delete')
"""


def run(folder, *args, code=0):
    result = preflight(folder, *args)
    assert result.code == code, result.out + result.err
    return result.out + result.err


def test_routine_ends_with_the_player_running(server, tmp_path):
    machine = server.machine
    machine["scheduler"] = {"detach": True}
    films = write_tree(machine.path("C:/Films"), {"a": b"1", "m": b"1"})
    log = machine.path("C:/shown")
    machine.install("player", f"exec 3<{films}/m; flock 3; cat <&3 >>{log}; sleep 600 & wait")
    player = {"name": "Player", "execute": "player", "run_as": "SYSTEM", "state": "running"}
    write_project(tmp_path, server, {"scheduled_task": player})
    (tmp_path / "films.yml").write_text(ROUTINE)
    run(tmp_path, "apply", "site.yml")

    def shows(text):
        wait_until(lambda: log.exists() and log.read_text() == text)
        assert alive(machine["task_pids"][r"\|Player"])

    shows("1")
    new = write_tree(tmp_path / "films", {"a": b"22", "m": b"22"})
    run(tmp_path, "check", "films.yml", "--save", "review.json", code=0)
    run(tmp_path, "apply", "--reviewed", "review.json")
    assert read_tree(films) == read_tree(new)
    shows("122")

    write_tree(new, {"a": b"333", "m": b"333"})
    (films / "a").chmod(0o444)
    with (films / "a").open() as held:
        fcntl.flock(held, fcntl.LOCK_EX)
        assert "a: The process cannot access" in run(tmp_path, "apply", "films.yml", code=1)
    shows("12222")
    run(tmp_path, "retry")
    shows("12222333")
    assert read_tree(films) == read_tree(new)
    assert not (films / "a").stat().st_mode & 0o200
    kill_and_wait(*machine.processes())


async def test_in_wine_a_running_player_blocks_the_update_until_it_is_stopped(tmp_path):
    """Sharing modes, the running program and taskkill are Wine's; the scheduler is a stand-in."""
    with wine_prefix(tmp_path / "prefix") as wine:
        program = (wine.drive_c / "windows/system32/ping.exe").read_bytes()
        old = {"a": b"1", "film": b"1", "shared": b"1", "player.exe": program}
        dest = write_tree(wine.drive_c / "Films", old)
        new = write_tree(
            tmp_path / "films", {"a": b"2", "shared": b"2", "player.exe": program + b"2"}
        )
        write_tree(wine.drive_c / "state", {"scheduler.json": b'{"detach": true}'})
        update = {"src": "films", "dest": "C:/Films", "delete": True}
        async with wine.target() as target, module_bench(target, tmp_path) as bench:
            await bench.ctx.call(Script(name="scheduler", text=WINE_SCHEDULER), {})
            player = {"execute": r"C:\Films\player.exe", "arguments": "-n 600 127.0.0.1"}
            await bench.converge("scheduled_task", name="Player", **player, state="running")
            await bench.ctx.call(Script(name="open", text=OPEN_FILES), {})
            with pytest.raises(ModuleError, match=r"has player\.exe, film open"):
                await bench.apply("sync", **update)
            assert old.items() <= read_tree(dest).items()
            await bench.ctx.call(Script(name="close", text="$Film.Close(); $Shared.Close()"), {})
            await bench.converge("scheduled_task", name="Player", state="stopped")
            await bench.apply("sync", **update)
            await bench.apply("scheduled_task", name="Player", state="restarted")
            assert read_tree(dest) == read_tree(new)
