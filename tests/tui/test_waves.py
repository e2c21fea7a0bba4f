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
    TargetJudged,
    WaveChanged,
    decode,
    encode,
)
from preflight_tui.demo.scene import Scene
from screenshots import shots
from tests.tui import test_snapshots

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
