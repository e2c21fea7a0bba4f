"""The expensive tests of ``../test_screenshot.py``."""

import json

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
