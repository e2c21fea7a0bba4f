"""The kiosk's player with the real mpv, but without an apply, which is much quicker."""

import json
import shlex
import shutil

from preflight.builtin_actions import BUILTIN_FOLDERS
from tests.support.waiting import wait_until

_REPORT = """
local loads = 0
mp.register_event("file-loaded", function() loads = loads + 1 end)
mp.register_event("playback-restart", function()
  local start = mp.get_property_native("video-out-params")
  if not (start and mp.get_property("video-dec-params/w")) then return end
  start.name, start.loads = mp.get_property("path"):sub(#"/srv/films/" + 1), loads
  start.dscale, start.seconds = mp.get_property("dscale"), mp.get_property("image-display-duration")
  local file = io.open("/tmp/run/starts", "a")
  file:write(require("mp.utils").format_json(start), "\\n")
  file:close()
end)
"""


class Player:
    """Plays ``folder`` on a machine of the debian13 lab."""

    def __init__(self, machine):
        self.machine = machine
        self.folder = machine.root / "srv/films"
        self.runtime = machine.root / "tmp/run"
        self.folder.mkdir()
        shutil.copytree(BUILTIN_FOLDERS[0] / "linux-kiosk", machine.root / "etc/preflight/kiosk")
        (machine.root / "srv/report.lua").write_text(_REPORT)

    def add_film(self, name, seconds, fps=5):
        source = f"av://lavfi:testsrc=s=32x18:r={fps}:d={seconds}"
        self.machine.run(f"mpv {source} -o /srv/films/{shlex.quote(name)}")

    def start(self, *args, settings="", on_screen=False):
        """Start it afresh. ``on_screen`` needs the machine's ``sign_in``."""
        outputs = "" if on_screen else "--vo=null --ao=null --hwdec=no"
        (self.machine.root / "etc/preflight/kiosk/settings").write_text(settings)
        self.machine.wait_for("! pkill -KILL -x mpv")
        self.machine.run(
            "rm -rf /tmp/run; mkdir /tmp/run; touch /tmp/run/starts /tmp/run/details\n"
            'export DISPLAY=:0 WAYLAND_DISPLAY="$XDG_RUNTIME_DIR/wayland-0"\n'
            "export XDG_RUNTIME_DIR=/tmp/run PREFLIGHT_DETAILS=/tmp/run/details; cd /srv/films\n"
            f"setsid -f bash /etc/preflight/kiosk/player.sh {outputs} "
            f"--script=/srv/report.lua {shlex.join(args)} >/tmp/run/log 2>&1",
            "visitor" if on_screen else None,
        )

    def read(self, name):
        return (self.runtime / name).read_text()

    def starts(self, count=0):
        """Return a report for each start and rewind of a file: the first ``count``, or all."""
        self.wait(lambda: self.read("starts").count("\n") >= count)
        return [json.loads(line) for line in self.read("starts").split("\n")[: count or -1]]

    def wait(self, condition):
        wait_until(condition, lambda: self.read("log") + self.read("details"), 60)
