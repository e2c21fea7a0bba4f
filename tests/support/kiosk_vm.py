"""Boot a disk of the "kiosk" lab, and use its keyboard and touch screen through the kernel."""

from __future__ import annotations

from pathlib import Path

from PIL import Image

from tests.support.labs import require_lab
from tests.support.qemu import VirtualMachine

SCREEN_SIZE = (1024, 768)
Point = tuple[int, int]

# With a slow clock, each instruction takes 2**shift nanoseconds. The bare disk needs the minimum,
# or its clock races ahead on a fast host while apt hashes a package. At over three times the real
# speed, the guest takes the controller's heartbeats for missing, and kills the installation.
_CLOCK_SHIFTS = {"bare": 0, "installed": 2}


class KioskMachine(VirtualMachine):
    """Debian 13 without a desktop. ``disk`` is "bare" or "installed".

    With ``slow_clock``, a busy guest's clock counts instructions, and so falls behind the real one.
    Time limits in the guest, such as that for Chromium's start, then hold on a slow host too.
    """

    def __init__(self, disk: str, folder: Path, *, slow_clock: bool = False) -> None:
        folder.mkdir(parents=True, exist_ok=True)
        super().__init__(require_lab("kiosk") / disk, folder, resume=False)
        self._slow_clock = slow_clock
        self._clock_shift = _CLOCK_SHIFTS[disk]
        self.boot_options = ""
        """What a technician adds to the kernel's command line, from the next boot."""
        self.devices: list[str] = []
        """Further hardware, by its names in QEMU, from the next boot."""

    def press(self, *chords: str) -> None:
        """Press keys, such as "ctrl-alt-f2", by their names in QEMU."""
        for chord in chords:
            keys = [{"type": "qcode", "data": name} for name in chord.split("-")]
            self._qmp("send-key", keys=keys, **{"hold-time": 20})

    def press_power_button(self) -> None:
        self._qmp("system_powerdown")

    def plug_in_touch_screen(self) -> None:
        """Add a touch screen, until the next boot."""
        self.write("/run/touch_screen.py", Path(__file__).with_name("touch_screen.py").read_text())
        size = "{} {}".format(*SCREEN_SIZE)
        self.run(f"modprobe uinput; systemd-run python3 /run/touch_screen.py {size}")
        self.wait_for("test -p /run/touch && udevadm settle")

    def touch(self, *fingers: tuple[Point, Point]) -> None:
        """Move each finger from its first point to its second, in the pixels of the panel."""
        numbers = " ".join(str(n) for start, end in fingers for n in (*start, *end))
        self.run(f"echo {numbers} >/run/touch; read -r _ </run/touched")

    def tap(self, x: int, y: int) -> None:
        self.touch(((x, y), (x, y)))

    def picture(self) -> Image.Image:
        """Return what the panel shows, and leave it in the machine's folder."""
        self.screenshot(self._folder / "screen.png")
        with Image.open(self._folder / "screen.png") as image:
            return image.convert("RGB")

    def _command(self, resume: bool) -> list[str]:
        command = super()._command(resume)
        command[command.index("-m") + 1] = "3072"
        command[command.index("-accel") + 1] = "tcg,tb-size=2047"  # room for all of Chromium
        command[command.index("-append") + 1] += f" {self.boot_options}"
        if self._slow_clock:
            command += ["-icount", f"shift={self._clock_shift}"]
        screen = "VGA,xres={},yres={}".format(*SCREEN_SIZE)
        for device in self.devices:
            command += ["-device", device]
        return [*command, "-device", screen, "-audio", "none,model=hda,id=silent"]
