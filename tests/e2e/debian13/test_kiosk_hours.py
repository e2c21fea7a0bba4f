"""``screen_hours`` with the real labwc and PipeWire. ``vm/test_kiosk_hours.py`` adds the boot."""

import asyncio
import json
import time
from contextlib import chdir

import pytest
import yaml

from preflight.plugins.discovery import PluginSearch
from preflight.run.sudo.messages import Nobody
from preflight.watch.refresh.messages import Done, Order, Orders
from preflight.watch.refresh.visits import Visits
from tests.e2e.debian13.full.test_kiosk import apply, machine
from tests.support.debian13 import TIMEOUT_S
from tests.support.readme import run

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
