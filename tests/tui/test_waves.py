"""The waves screen, and the keys that steer a rollout."""

import io

import pytest
from msgspec.structs import replace
from PIL import Image

from preflight.events import (
    HealthChecked,
    PlannedWave,
    RolloutChanged,
    RolloutPlan,
    RolloutPlanned,
    TargetJudged,
    WaveChanged,
    decode,
    encode,
)
from preflight.records.run_folders import RECORD_NAME, create_run_folder, record_order
from preflight.request import Request, save_request
from preflight_tui.demo.scene import Scene
from screenshots import shots
from tests.support.kiosk_records import record_lines
from tests.tui import test_snapshots
from tests.tui.harness import scene_lines

KIOSKS = ["kiosk-1", "kiosk-2", "kiosk-3"]
BLANK = "Screen: the screen stayed blank (#000000) for 3 frames"


def picture(*colours):
    image, png = Image.new("RGB", (64, 36), colours[0]), io.BytesIO()
    image.paste(colours[-1], (8, 6, 56, 16))
    image.save(png, "PNG")
    return png.getvalue()


def looking():
    scene = Scene()
    scene.start(KIOSKS, [("Show the exhibit", "file")])
    waves = [
        PlannedWave(name="1", kind="size", size=1, targets=KIOSKS[:1]),
        PlannedWave(name="rest", kind="rest", targets=KIOSKS[1:]),
    ]
    started = replace(decode(scene.lines[0]), rollout=RolloutPlan(waves=waves, soak_ms=120_000))
    scene.lines[0] = encode(started).rstrip()
    return scene


def first_wave():
    """As 0.4.0 recorded it, without ``rollout_planned``."""
    scene = looking()
    scene.emit(WaveChanged(wave=1, name="1", state="running", targets=KIOSKS[:1]))
    scene.contact("kiosk-1")
    shown = picture("#2244aa", "#ffcc00")
    scene.emit(HealthChecked(target="kiosk-1", phase="before", verdict="healthy", picture=shown))
    scene.run("kiosk-1", 0, "changed")
    return scene


def halted():
    scene = first_wave()
    health = HealthChecked(target="kiosk-1", phase="after", verdict="unhealthy", reason=BLANK)
    scene.emit(replace(health, picture=picture("#000000")), 5)
    scene.close("kiosk-1", "failed", reason="unhealthy")
    reason = f"is unhealthy: {BLANK}"
    scene.emit(TargetJudged(target="kiosk-1", wave=1, judgement="failed", reason=reason))
    scene.emit(RolloutChanged(state="halted", wave=1, reason=f"kiosk-1 {reason}"))
    for target in KIOSKS[1:]:
        scene.close(target, "not_started", "the rollout halted", reason="halted")
    scene.finish("failed", 1, failed=1, not_started=2)
    return scene


@pytest.mark.skipif(bool(test_snapshots.MISMATCHED), reason="needs the pinned Textual and Rich")
def test_halted_rollout_matches_snapshot(snap_compare, monkeypatch):
    monkeypatch.setitem(shots.SCENES, "halted", halted)
    shot = shots.Shot("halted", shots.MEDIUM, ("9",))

    async def open_waves(pilot):
        await shots.capture(pilot, shot)

    assert snap_compare(shots.create_app(shot), terminal_size=shot.size, run_before=open_waves)


async def test_a_halted_rollout_fills_only_the_part_of_its_touched_targets(console):
    async with console(halted().lines, size=(120, 36)) as ui:
        assert ui.text.splitlines()[1] == f" {'━' * 10}{'─' * 20}  1 unhealthy, 2 not started"
        bar = next(segment for segment in ui.pilot.strips()[1] if "━" in segment.text)
        assert bar.style.color.name == ui.app.theme_variables["error"].lower()


async def test_shows_the_look_and_then_the_plan(console):
    scene = looking()
    async with console(scene.lines, size=(100, 36), keys=("9",)) as ui:
        await ui.sees("checking 3 targets", "First check")
        wave = PlannedWave(name="1", kind="size", size=1, targets=["kiosk-3"])
        scene.emit(RolloutPlanned(waves=[wave], in_order=["kiosk-1"], offline=["kiosk-2"]))
        await ui.push(scene.lines[-1:])
        await ui.sees("1 to change in 1 wave, 1 up to date, 1 offline", "Up to date", "Offline")
        assert "Wave 2" not in ui.text


async def test_pauses_continues_and_halts(console):
    scene = first_wave()
    async with console(scene.lines, size=(80, 24), keys=("9",)) as ui:

        async def engine_says(event):
            scene.emit(event)
            await ui.push(scene.lines[-1:])

        await engine_says(WaveChanged(wave=1, name="1", state="soaking", targets=KIOSKS[:1]))
        await ui.sees("wave 1/2 soaking", "kiosk-1 before", "▀", "P pause")
        await ui.press("P")
        await engine_says(RolloutChanged(state="paused", wave=1))
        await ui.sees("PAUSED in wave 1/2", "P continue")
        assert "soaking" not in ui.text.splitlines()[0]
        await ui.press("P", "S", "escape")
        assert ui.feed.commands == ["pause", "continue"]
        await ui.press("S", "y")
        assert ui.feed.commands[2:] == ["halt"]


@pytest.mark.parametrize(("key", "command"), [("escape", "continue"), ("y", "halt")])
async def test_rollout_is_paused_while_it_asks_whether_to_halt(console, key, command):
    async with console(first_wave().lines, keys=("S",)) as ui:
        await ui.sees("Halt the rollout?")
        assert ui.feed.commands == ["pause"]
        await ui.press(key)
        assert ui.feed.commands == ["pause", command]


async def test_asks_about_an_unknown_verdict(console):
    scene = first_wave()
    scene.emit(RolloutChanged(state="asking", wave=1, reason="kiosk-1 has [b]no\x1b[2J capture"))
    async with console(scene.lines) as ui:
        await ui.sees("Health unknown", "kiosk-1 has [b]no")
        await ui.press("escape")
        ui.app.tick()
        assert "Health unknown" not in ui.text
        await ui.sees("YOUR DECISION", "P decide")
        await ui.press("P", "A")
        assert ui.feed.commands == ["accept"]
        await ui.press("P")
        scene.emit(RolloutChanged(state="running", wave=1))
        await ui.push(scene.lines[-1:])
        await ui.until(lambda: "Health unknown" not in ui.text)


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
