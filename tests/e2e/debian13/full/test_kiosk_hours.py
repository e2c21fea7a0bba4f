"""``screen_hours`` with the real labwc and PipeWire. ``vm/test_kiosk_hours.py`` adds the boot."""

import asyncio
import json
import time
from contextlib import chdir
from datetime import UTC, datetime, timedelta

import pytest
import yaml
from PIL import Image

from preflight.plugins.discovery import PluginSearch
from preflight.records.gallery import Gallery
from preflight.run.sudo.messages import Nobody
from preflight.watch.refresh.messages import Done, Order, Orders
from preflight.watch.refresh.visits import Visits
from tests.e2e.debian13.full.test_kiosk import apply, machine
from tests.e2e.debian13.test_slideshow import move_clock
from tests.support.debian13 import TIMEOUT_S
from tests.support.pages import blocks
from tests.support.readme import run
from tests.support.waiting import wait_until

__all__ = ["machine"]

pytestmark = [pytest.mark.xdist_group("debian13"), pytest.mark.timeout(3 * TIMEOUT_S)]

# The lab has no clock of its own, so its time zone makes the night.
HOURS = [f"{(time.gmtime().tm_hour - 2) % 24}:00-{(time.gmtime().tm_hour + 8) % 24}:00"]
DAY, NIGHT = (f"ln -sf /usr/share/zoneinfo/Etc/{zone} /etc/localtime" for zone in ("UTC", "GMT-12"))
IS_DARK, IS_LIT = "wlopm | grep ' off$'", "wlopm | grep ' on$'"
WOKEN = "$XDG_RUNTIME_DIR/preflight-woken"
START_SOUND = """
dbus-daemon --session --fork --address="$DBUS_SESSION_BUS_ADDRESS"
pipewire &
until pw-cli info 0; do sleep 0.1; done
wireplumber
"""


def sinks(machine):
    return {
        each["info"]["props"]["node.name"]: each["id"]
        for each in json.JSONDecoder().raw_decode(machine.run("pw-dump", "kiosk"))[0]
        if each["type"].endswith(":Node")
    }


def plug_in(machine, name, *, mute):
    kind = "factory.name=support.null-audio-sink media.class=Audio/Sink audio.position=[FL FR]"
    settings = f"{kind} object.linger=true node.name={name}"
    machine.wait_for(f"pw-cli create-node adapter '{{ {settings} }}'", "kiosk")
    # Until a virtual sink has played, PipeWire 1.4 reports its first volume.
    machine.wait_for(f"head -c 40000 /dev/zero | pw-play --raw --target {name} -", "kiosk")
    number = sinks(machine)[name]
    machine.wait_for(f"wpctl set-volume {number} 0.4; wpctl set-mute {number} {mute:d}", "kiosk")


def volume(machine, name):
    return machine.run(f"wpctl get-volume {sinks(machine)[name]}", "kiosk").removeprefix("Volume: ")


def refresh(folder, **order):
    """Do what the home screen or the wall would order."""

    async def carry_out():
        replies = asyncio.Queue()
        visits = Visits(PluginSearch(), replies.put_nowait, Nobody)
        await visits.begin(Orders({0: Order(target="first", **order)}, {}, {}, ["first"]))
        while not isinstance(reply := await replies.get(), Done):
            continue
        return reply

    with chdir(folder):
        assert asyncio.run(carry_out()) == Done(0)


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


def test_darkness_is_closed_unless_the_watcher_has_it_open(tmp_path, machine):
    def watch(code):
        return json.loads(run(tmp_path, "preflight watch screen.yml --output json", code))

    machine.run(NIGHT)
    assert "the screen is dark until" in apply(tmp_path, screen_hours=HOURS)
    machine.wait_for(IS_DARK, "kiosk")
    health = [
        {"screen": {}, "register": "seen", "retries": 100},
        {"assert": {"that": "not seen.failed"}},
        {"screen": {}, "for_each": [1]},
    ]
    playbook = {"targets": ["first"], "health": health, "tasks": []}
    (tmp_path / "screen.yml").write_text(json.dumps(playbook))
    refresh(tmp_path, kind="health")
    assert "first closed" in " ".join(run(tmp_path, "preflight status").split())

    (tmp_path / "screen.yml").write_text(json.dumps(playbook | {"tasks": [{"screen": {}}]}))
    assert watch(0)["targets"] == [
        {"name": "first", "status": "closed", "problems": [], "state": "in_order"}
    ]
    (status,) = json.loads(run(tmp_path, "preflight status --exit-code --output json"))
    assert (status["condition"], status["state"]) == ("closed", "in_order")

    config = tmp_path / "preflight.yml"
    hours = {"hours": {"all": {"timezone": "UTC", "open": HOURS}}}
    config.write_text(json.dumps(yaml.safe_load(config.read_text()) | {"watch": hours}))
    refresh(tmp_path, kind="health")
    assert "first unhealthy" in " ".join(run(tmp_path, "preflight status").split())
    (problem,) = watch(1)["targets"][0]["problems"]
    assert problem["kind"] == "unhealthy"
    assert "+12), but watch.hours say that it is open" in problem["detail"]
    assert "its own watch.hours" in problem["detail"]
    machine.run(f"{IS_DARK} && test ! -e {WOKEN}", "kiosk")
