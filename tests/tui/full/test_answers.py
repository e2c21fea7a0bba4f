"""The expensive tests of ``../test_answers.py``."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight.events import PlannedTask, TargetReady, TargetStarted
from preflight.request import Request
from screenshots.fleet_answers import BROKEN, OFFLINE, OUTDATED, command_scene, fleet_answers
from tests.tui.harness import Opener
from tests.tui.terminal import PYTHON, record, tmux
from tests.tui.test_script import POSIX, WINDOWS, create_run


@pytest.mark.parametrize(
    ("keys", "machines"),
    [
        (["down"], OUTDATED),
        (["U"], OUTDATED),
        (["end"], [OFFLINE]),
        (["down", "space", "down", "space"], sorted(OUTDATED + BROKEN)),
        (["U", "escape", "down", "down"], BROKEN),
    ],
)
async def test_the_next_command_runs_on_the_chosen_answers(
    console: Opener, tmp_path: Path, keys: list[str], machines: list[str]
) -> None:
    (tmp_path / "site.yml").write_text("tasks: []\n")
    options = create_run(tmp_path, Request(playbook=tmp_path / "site.yml"))
    async with console(fleet_answers().lines, options=options) as ui:
        await ui.sees("Answers (3)")
        await ui.press(*keys, "exclamation_mark", "w", "enter", "r")
        await ui.until(lambda: ui.app.next_command)
    assert ui.app.next_command[2:] == [f"--target=host:{name}" for name in machines]


async def test_the_end_of_the_command_leaves_a_busy_operator_where_they_are(
    console: Opener,
) -> None:
    *lines, end = fleet_answers().lines
    async with console(lines) as ui:
        await ui.press("space")
        await ui.push([end])
        await ui.sees("FINISHED")
        ui.app.tick()
        assert ui.app.view.TAB == "run"
        await ui.press("6")
        await ui.sees("Answers (3)", "1 marked")


async def test_long_names_stay_whole_beside_a_long_answer(console: Opener) -> None:
    odd = [f"natural-history-north-wing-display-{number}" for number in range(3)]
    scene = command_scene("ask", [*"abcd", *odd])
    for target in (*"abcd", *odd):
        scene.contact(target)
        scene.begin(target, 0, "apply")
        scene.output(target, 0, "outdated " * 20 if target in odd else "fine")
        scene.end(target, 0, "changed")
        scene.close(target)
    scene.finish()
    async with console(scene.lines) as ui:
        await ui.sees("a, b, c, d  fine", *odd, "outdated")


async def test_enter_opens_the_output_of_a_windows_machine_in_a_mixed_fleet(
    console: Opener,
) -> None:
    scene = command_scene("ask", ["pi", "till"])
    scene.tasks.append(PlannedTask(key="t02", name="ask", module="powershell"))
    for target, info, used in (("pi", POSIX, 0), ("till", WINDOWS, 1)):
        scene.emit(TargetStarted(target=target, transport="ssh", address="", tasks=scene.tasks))
        scene.emit(TargetReady(target=target, info=info))
        for task in range(2):
            if task == used:
                scene.begin(target, task, "apply")
                scene.output(target, task, info.family)
            scene.end(target, task, "changed" if task == used else "skipped")
        scene.close(target)
    scene.finish()
    async with console(scene.lines) as ui:
        await ui.sees("pi  linux", "till  windows")
        await ui.press("down", "enter")
        await ui.sees("out    windows")


VERSION = """\
for turn in 1 2; do mkdir old$turn 2>/dev/null && exec echo player 1.3.9; done
mkdir older 2>/dev/null && exec echo player 1.2.0
for turn in 1 2; do mkdir broken$turn 2>/dev/null && echo no player >&2 && exit 3; done
echo player 1.4.2
"""


def make_fleet(folder: Path, size: int) -> None:
    hosts = [f"{{name: kiosk-{number:03}, transport: local}}" for number in range(1, size)]
    hosts.append("{name: tower, address: 127.0.0.1, port: 1}")
    (folder / "preflight.yml").write_text(f"inventory: {{hosts: [{', '.join(hosts)}]}}")
    (folder / "version").write_text(VERSION)


def machines_that_printed(folder: Path, text: str) -> list[str]:
    outputs = (event for event in record(folder) if event["type"] == "task_output")
    return sorted(event["target"] for event in outputs if event["lines"][0]["text"] == text)


@pytest.mark.parametrize("size", [12, 200])
def test_four_keys_lead_from_the_first_screen_to_the_odd_machines(
    tmp_path: Path, size: int
) -> None:
    make_fleet(tmp_path, size)
    with tmux(tmp_path, (80, 24)) as terminal:
        terminal.start(["env", f"XDG_STATE_HOME={tmp_path}", *PYTHON])
        terminal.sees(f"Machines ({size})")
        terminal.keys("a", "!")
        terminal.sees(f"run on {size} machines")
        terminal.run("sh version")
        terminal.sees("Run it on")
        terminal.keys("y")
        terminal.sees("Answers (4)", "FINISHED")
        old, older, broken = (
            machines_that_printed(tmp_path, text)
            for text in ("player 1.3.9", "player 1.2.0", "no player")
        )
        terminal.sees(
            f"{size - 6} machines  player 1.4.2",
            f"{old[0]}, {old[1]}  player 1.3.9",
            f"{older[0]}  player 1.2.0",
            f"{broken[0]}, {broken[1]}  exit code 3  stderr: no player",
            "tower  Offline  connection refused",
        )
        terminal.keys("U", "!")
        terminal.sees("run on 3 machines")
        terminal.run("echo updated")  # the third key is its Enter
        terminal.sees("Run it on all 3")
        terminal.keys("r")
        odd = sorted(old + older)
        terminal.sees(f"{', '.join(odd)}  updated")
        assert record(tmp_path)[0]["targets"] == odd
        terminal.keys("Escape")
        terminal.sees("Answers (4)", "3 marked")
        terminal.keys("q")
        terminal.sees("exit code 0", f"  {older[0]}: player 1.2.0")


@pytest.mark.parametrize("size", [12, 200])
def test_exec_ends_with_the_odd_machines_on_one_screen(tmp_path: Path, size: int) -> None:
    make_fleet(tmp_path, size)
    with tmux(tmp_path, (80, 24)) as terminal:
        terminal.start([*PYTHON, "exec", "-t", "all", "--", "sh", "version"])
        terminal.sees("exit code 1")
        old, older, broken = (
            ", ".join(machines_that_printed(tmp_path, text))
            for text in ("player 1.3.9", "player 1.2.0", "no player")
        )
        terminal.sees(
            f"{size - 6} machines: player 1.4.2\n{old}: player 1.3.9\n"
            f"{broken} (exit code 3): stderr: no player\n{older}: player 1.2.0\n",
            "Offline: tower\n    connection refused",
        )
