"""The expensive tests of ``../test_waves.py``."""

import base64
import io
import json

from PIL import Image

from tests.e2e.ssh.test_screenshot import server as server
from tests.e2e.ssh.test_waves import pytestmark as pytestmark
from tests.support.site import Site
from tests.support.ssh_fixtures import ssh_target
from tests.support.x11 import DRAW_GRID, XVFB
from tests.tui.harness import open_console

KIOSKS = {"kiosk-1": ":81", "kiosk-2": ":82", "kiosk-3": ":83"}
START_X = f"""
set -e; cd; mkfifo ready
for display in {" ".join(KIOSKS.values())}; do
  setsid {XVFB} $display -displayfd 3 3>ready </dev/null >/dev/null 2>&1 &
  read -r _ <ready
  DISPLAY=$display {DRAW_GRID}
done
"""
PLAYBOOK = """
rollout: {waves: [1, 25%, rest], soak: 1ms}
tasks:
  - name: Show the exhibit
    shell:
      script: DISPLAY={{ screenshot_display }} xsetroot -solid black
health:
  - name: Screen
    screen: {frames: 2, interval: 1ms}
"""


async def test_a_change_that_blanks_the_screen_reaches_one_of_three_kiosks(server, tmp_path):
    login = {"address": "127.0.0.1", "port": server.port, "username": "plain"}
    login["private_key"] = str(server.key_file)
    hosts = [{"name": k, "vars": {"screenshot_display": v}, **login} for k, v in KIOSKS.items()]
    site = Site(tmp_path)
    site.write("preflight.yml", json.dumps({"inventory": {"hosts": hosts}}))
    site.write("site.yml", PLAYBOOK)

    def screens():
        """Return each screen's colours, as a capture outside the rollout finds them."""
        shots = json.loads(site.run("screenshot", "--output", "json"))["screenshots"]
        colours = [Image.open(shot["file"]).getcolors() for shot in shots]
        return [{bytes(colour).hex() for _, colour in found} for found in colours]

    async with ssh_target(server, "plain") as machine:
        started = await machine.exec(START_X)
        assert started.exit_code == 0, started.error_text
        output = site.apply("--run-id", "bad", code=1)
        assert "in wave 1: kiosk-1 is unhealthy" in output
        assert "! Unhealthy: kiosk-1\n    Screen: the screen stayed blank" in output
        assert screens() == [{"000000"}, *[{"c81020", "1020c8"}] * 2]

        site.edit("site.yml", "-solid black", "-mod 8 8 -fg white -bg blue")
        site.run("retry")
        assert screens() == [{"ffffff", "0000ff"}] * 3

    record = (tmp_path / ".preflight/runs/bad/events.ndjson").read_bytes().splitlines()
    events = [event for event in map(json.loads, record) if event.get("target") == "kiosk-1"]
    pictures = [event["picture"] for event in events if "picture" in event]
    before, after = (Image.open(io.BytesIO(base64.b64decode(text))) for text in pictures)
    assert len(before.getcolors()) > len(after.getcolors()) == 1
    async with open_console(record, live=False, keys=("9",)) as console:
        await console.sees("HALTED in wave 1", "kiosk-1 before", "kiosk-1 after", "▀", "untouched")
