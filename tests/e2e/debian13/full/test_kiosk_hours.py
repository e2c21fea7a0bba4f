"""The expensive tests of ``../test_kiosk_hours.py``."""

import json
import time
from datetime import UTC, datetime, timedelta

import yaml
from PIL import Image

from preflight.records.gallery import Gallery
from tests.e2e.debian13.full.test_kiosk import apply
from tests.e2e.debian13.full.test_kiosk import machine as machine
from tests.e2e.debian13.test_kiosk_hours import (
    DAY,
    HOURS,
    IS_DARK,
    IS_LIT,
    NIGHT,
    START_SOUND,
    WOKEN,
    plug_in,
    refresh,
    volume,
)
from tests.e2e.debian13.test_kiosk_hours import pytestmark as pytestmark
from tests.e2e.debian13.test_slideshow import move_clock
from tests.support.pages import blocks
from tests.support.readme import run
from tests.support.waiting import wait_until


def test_morning_restores_only_what_the_night_switched_off(tmp_path, machine):
    apply(tmp_path, screen_hours=HOURS)
    run(tmp_path, "preflight check site.yml --exit-code")
    machine.start(START_SOUND, "kiosk")
    for name in ("spare", "tv", "speaker"):
        plug_in(machine, name, mute=name == "spare")
    machine.run(IS_LIT, "kiosk")

    machine.run(NIGHT)
    wait_until(lambda: volume(machine, "tv") == volume(machine, "speaker") == "0.40 [MUTED]")
    machine.run(f"{IS_DARK}; pw-cli destroy tv", "kiosk")
    (ask_monitors,) = blocks("docs/guides/opening-hours.md", "sh")
    assert "HEADLESS-1 off" in run(tmp_path, ask_monitors.replace("lobby", "first"))

    machine.run(DAY)
    wait_until(lambda: volume(machine, "speaker") == "0.40")
    machine.run(IS_LIT, "kiosk")
    plug_in(machine, "tv", mute=True)
    wait_until(lambda: volume(machine, "tv") == "0.40")
    assert volume(machine, "spare") == "0.40 [MUTED]"

    machine.run("wlopm --off '*'", "kiosk")
    machine.run(NIGHT)
    wait_until(lambda: volume(machine, "speaker") == "0.40 [MUTED]")
    assert "switched off" in run(tmp_path, "preflight screenshot", 1)


def test_only_a_check_or_a_request_wakes_the_screen(tmp_path, machine):
    def end_the_wake():
        machine.run(f"{IS_LIT}; cut -d. -f1 /proc/uptime >{WOKEN}", "kiosk")
        machine.wait_for(IS_DARK, "kiosk")

    machine.run(f"{NIGHT}; echo '<hr size=300 color=red>' >/srv/a.html")
    inputs = {"url": "/srv/a.html", "screen_hours": HOURS, "rotate": 90}
    health = [{"screen": {"min_content": "5%", "frames": 30}}]
    assert "health: healthy" in apply(tmp_path, **inputs, health=health)
    machine.wait_for("wlr-randr | grep 'Transform: 270'", "kiosk")
    end_the_wake()

    refresh(tmp_path, kind="picture", is_asked=True)
    refresh(tmp_path, kind="health", with_picture=True)
    machine.run(IS_DARK, "kiosk")
    assert "outside its screen_hours" in Gallery.of_project(tmp_path).read()["first"].error

    for kind in ("picture", "health"):
        refresh(tmp_path, kind=kind, may_wake=True)
        end_the_wake()
    run(tmp_path, "preflight screenshot")
    end_the_wake()


def test_holiday_is_dark_without_alert_or_downtime(tmp_path, machine):
    """Only the machine's clock moves, so the holiday is today, and the apply ten days ago."""

    def watch_twice(hours, code):
        watch = {
            "hours": {"all": {"timezone": "UTC", "open": hours}},
            "alerts": {"staff": {"command": ["touch", str(alert)]}},
        }
        config.write_text(json.dumps(yaml.safe_load(config.read_text()) | {"watch": watch}))
        for _ in range(2):
            run(tmp_path, "preflight watch site.yml", code)
        ended = int(time.time())
        wait_until(lambda: int(time.time()) > ended)  # downtime counts whole seconds
        return json.loads(run(tmp_path, "preflight status --downtime 1d --output json"))[0]

    config, alert, today = tmp_path / "preflight.yml", tmp_path / "alert", datetime.now(UTC).date()
    hours = ["24/7", f"{today} to {today + timedelta(1)} closed"]
    (tmp_path / "slides").mkdir()
    Image.linear_gradient("L").resize((160, 90)).save(tmp_path / "slides/a.png")
    move_clock(machine, f"{today - timedelta(10)} 12:00")
    health = [{"screen": {"min_content": "50%", "frames": 30}}]
    assert "is dark" not in apply(
        tmp_path, media_folder="slides", screen_hours=hours, health=health
    )
    player = machine.run("pgrep -x mpv")

    move_clock(machine, f"{today} 12:00")
    machine.wait_for(IS_DARK, "kiosk")
    assert (watch_twice(hours, 0)["down_s"], alert.exists()) == (0, False)
    assert watch_twice(["24/7"], 1)["down_s"] > 0  # a watcher that does not know of the holiday
    assert alert.exists()

    move_clock(machine, f"{today + timedelta(2)} 12:00")
    machine.wait_for(IS_LIT, "kiosk")
    run(tmp_path, "preflight health site.yml")
    assert machine.run("pgrep -x mpv") == player
    edit = apply(tmp_path, media_folder="slides", screen_hours=[*hours, "2020-12-25 closed"])
    assert "screen_hours on 2020-12-25: as usual → closed" in edit


def test_without_hours_nothing_is_switched(tmp_path, machine):
    machine.run(NIGHT)
    apply(tmp_path, screen_hours=HOURS)
    machine.wait_for(IS_DARK, "kiosk")
    assert "is dark until" in apply(tmp_path, screen_hours=HOURS)
    # A rollout's first check still finds the old hours.
    assert "is dark until" not in apply(tmp_path, screen_hours=[], flags="--waves 1 --soak 0")
    machine.wait_for("! pgrep -x hours.sh")
    machine.run(f"{IS_LIT}; wlopm --off '*'", "kiosk")
    assert "switched off" in run(tmp_path, "preflight screenshot", 1)


def test_bad_hours_fail_before_any_change(tmp_path, machine):
    machine.run("touch /run/before")
    assert "'mon 9-17' is not a period" in apply(tmp_path, screen_hours=["mon 9-17"], code=1)
    assert machine.run("find /etc -newer /run/before -type f") == ""


def test_player_that_starts_in_the_dark_is_healthy_and_moves_when_woken(tmp_path, machine):
    machine.run(f"{NIGHT}; mpv av://lavfi:testsrc=d=20:r=5 --ovc=mpeg4 --o=/tmp/a.mp4")
    (tmp_path / "films").mkdir()
    (tmp_path / "films/a.mp4").write_bytes((machine.root / "tmp/a.mp4").read_bytes())
    health = [
        {"shell": {"cmd": "preflight-app", "args": ["health", "player"]}},
        {"screen": {"motion": True, "min_content": "50%"}},
    ]
    output = apply(tmp_path, media_folder="films", screen_hours=HOURS, health=health)
    assert "health: healthy" in output
