"""The expensive tests of ``../test_screenshot.py``."""

import json
from shlex import quote

from PIL import Image

from tests.e2e.ssh.test_screenshot import START_X
from tests.e2e.ssh.test_screenshot import pytestmark as pytestmark
from tests.e2e.ssh.test_screenshot import server as server
from tests.support.command import preflight
from tests.support.ssh_fixtures import ssh_target
from tests.support.x11 import DRAW_GRID, assert_shows_grid


def screenshot(folder, *flags):
    outcome = preflight(folder, "screenshot", "--output", "json", *flags)
    return outcome.code, {shot["target"]: shot for shot in json.loads(outcome.out)["screenshots"]}


async def test_captures_the_kiosk_as_its_user_or_through_sudo(server, tmp_path):
    login = {"address": "127.0.0.1", "port": server.port, "private_key": str(server.key_file)}
    hosts = [{"name": name, "username": name, **login} for name in ("plain", "free", "asks")]
    (tmp_path / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    code, shots = screenshot(tmp_path, "free")
    assert code == 1
    assert "no X11 or Wayland session found" in shots["free"]["error"]

    async with ssh_target(server, "plain") as kiosk:
        started = await kiosk.exec(START_X)
        assert started.exit_code == 0, started.error_text
        code, shots = screenshot(tmp_path, "-t", "plain")
        assert (code, shots["plain"]["flat_colour"]) == (0, "#000000"), shots

        await kiosk.exec(f"DISPLAY=:71 XAUTHORITY=~/cookie {DRAW_GRID}")
        code, shots = screenshot(tmp_path)

    assert (code, [shot["status"] for shot in shots.values()]) == (1, ["ok", "ok", "failed"]), shots
    assert "log in as that user or allow sudo" in shots["asks"]["error"]
    gallery = tmp_path / ".preflight/screenshots"
    for name in ("plain", "free"):
        with Image.open(shots[name]["file"]) as image:
            assert_shows_grid(image)
        assert f'<img src="{name}.png"' in (gallery / "index.html").read_text()
    assert not any(path.stat().st_mode & 0o077 for path in (gallery, *gallery.glob("[!.]*")))


async def test_the_screen_module_judges_the_kiosk(server, tmp_path):
    login = {"address": "127.0.0.1", "port": server.port, "private_key": str(server.key_file)}
    hosts = [{"name": name, "username": name, **login} for name in ("plain", "free", "asks")]
    (tmp_path / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))

    def health(targets="plain", **params):
        check = {"screen": {"interval": "10ms", **params}}
        (tmp_path / "site.yml").write_text(json.dumps({"health": [check]}))
        outcome = preflight(tmp_path, "health", "site.yml", "-t", targets, "--output", "json")
        events = [json.loads(line) for line in outcome.out.splitlines()]
        found = sorted((e for e in events if "verdict" in e), key=lambda e: e["target"])
        assert outcome.code == any(event["verdict"] != "healthy" for event in found)
        return [f"{event['verdict']}: {event.get('reason', '')}" for event in found]

    assert health()[0].startswith("unknown: screen: cannot capture the screen: no X11")
    async with ssh_target(server, "plain") as kiosk:
        await kiosk.exec(START_X)
        on_screen = "export DISPLAY=:71 XAUTHORITY=~/cookie;"
        await kiosk.exec(f"{on_screen} xsetroot -solid white")
        assert health() == ["unhealthy: screen: the screen stayed blank (#ffffff) for 3 frames"]
        await kiosk.exec(f"{on_screen} {DRAW_GRID}")
        asks, free, plain = health("asks,free,plain")
        assert (asks[:7], free, plain) == ("unknown", "healthy: ", "healthy: ")
        assert health(motion=True) == ["unhealthy: screen: the screen did not move for 3 frames"]
        assert health(display=":72")[0].startswith("unknown")
        play = f"while xsetroot -solid black && sleep 0.1 && {DRAW_GRID}; do sleep 0.1; done"
        await kiosk.exec(f"{on_screen} setsid sh -c {quote(play)} </dev/null >/dev/null 2>&1 &\n")
        assert health(motion=True, frames=100) == ["healthy: "]
