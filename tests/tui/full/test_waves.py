"""The expensive tests of ``../test_waves.py``."""

import pytest
from msgspec.structs import replace

from preflight.events import PlannedWave, RolloutPlanned, WaveChanged, decode, encode
from preflight.records.run_folders import RECORD_NAME, create_run_folder, record_order
from preflight.request import Request, save_request
from tests.support.kiosk_records import record_lines
from tests.tui.harness import scene_lines
from tests.tui.test_waves import KIOSKS, first_wave, halted, looking


async def test_shows_the_look_and_then_the_plan(console):
    scene = looking()
    async with console(scene.lines, size=(100, 36), keys=("9",)) as ui:
        await ui.sees("checking 3 targets", "First check")
        wave = PlannedWave(name="1", kind="size", size=1, targets=["kiosk-3"])
        scene.emit(RolloutPlanned(waves=[wave], in_order=["kiosk-1"], offline=["kiosk-2"]))
        await ui.push(scene.lines[-1:])
        await ui.sees("1 to change in 1 wave, 1 up to date, 1 offline", "Up to date", "Offline")
        assert "Wave 2" not in ui.text


async def test_enter_and_a_cancel_aim_at_the_selected_machine(console):
    scene = first_wave()
    scene.emit(WaveChanged(wave=2, name="rest", state="running", targets=KIOSKS[1:]))
    for target in KIOSKS[1:]:
        scene.contact(target)
        scene.begin(target, 0)
    async with console(scene.lines, keys=("9", "end")) as ui:
        await ui.sees("kiosk-3 before")
        assert ui.app.cursor[0] != 2
        await ui.press("c", "y")
        await ui.until(lambda: ui.feed.cancels)
        assert ui.feed.cancels == [("kiosk-3/t01", False)]
    async with console(scene.lines, keys=("9", "end", "enter")) as ui:
        await ui.sees("▸kiosk-3")


async def test_a_run_without_waves_says_so(console):
    async with console(scene_lines("running"), keys=("9", "P")) as ui:
        await ui.sees("This run has no waves")
        assert ui.feed.commands == []


async def test_pictures_leave_room_for_the_waves_on_a_small_terminal(console):
    async with console(halted().lines, size=(80, 24), keys=("9",)) as ui:
        await ui.sees("Wave 1 (1)", "kiosk-3  untouched", "▀▀▀", "─ healthy ─", "─ unhealthy ─")


@pytest.mark.parametrize("key", ["r", "R"])
@pytest.mark.parametrize("later_variables", [None, [], ["page=newer"]])
async def test_a_halt_goes_on_by_the_same_apply_unless_that_undoes_a_newer_one(
    console, tmp_path, monkeypatch, key, later_variables
):
    playbook = tmp_path / "site.yml"
    playbook.write_text("tasks: []")

    def record(run_id, overrides):
        folder = create_run_folder(tmp_path, run_id)
        record_order(folder)
        events = [replace(decode(line), run_id=run_id) for line in halted().lines]
        (folder / RECORD_NAME).write_bytes(b"".join(map(encode, events)))
        save_request(Request(playbook=playbook, overrides=overrides), folder)
        return folder

    folder = record("halted", [])
    if later_variables is not None:
        record("later", later_variables)
    monkeypatch.chdir(folder)
    async with console(halted().lines, live=False) as ui:
        await ui.sees("r apply again")
        await ui.press(key)
        await ui.sees("Run later is newer" if later_variables else "Apply again")
        await ui.press(key)
        await ui.until(lambda: ui.app.next_command)
        review = ["--review"] if later_variables else []
        assert ui.app.next_command == ["apply", *review, "--for-run", str(folder)]


@pytest.mark.parametrize("size", [(80, 24), (160, 45)])
async def test_the_cause_of_a_halt_appears_once_on_a_screen(console, size):
    async with console(record_lines("failure"), live=False, size=size) as ui:
        for tab in ("6", "9"):
            await ui.press(tab)
            await ui.sees("in wave 1: lobby is unhealthy", "for 3 frames")
            assert ui.text.count("The screen is not blank") == 1, ui.text
        await ui.press("6")
        await ui.sees("~ site/index.html", "The browser restarted.")
