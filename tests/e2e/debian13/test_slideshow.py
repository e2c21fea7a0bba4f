"""``slideshow: true``, with the real mpv and poppler."""

import re
import struct
import time
from datetime import UTC, datetime

import pytest
from PIL import Image

from preflight.kiosk import media
from tests.support.debian13 import TIMEOUT_S, Debian13
from tests.support.folders import write_tree
from tests.support.player import Player

pytestmark = [pytest.mark.xdist_group("debian13"), pytest.mark.timeout(3 * TIMEOUT_S)]

PARTS = [
    "from 2027-03-27",
    "FROM  2027-03-29",
    "until 2027-03-28",
    "Until 2028-02-29",
    "otherwise",
    "30s",
    "5 s",
    "sun",
    "Mon-Fri",
    "sat – Tues",
    "Saturdays",
    "9.00-12.00",
    "22:00 - 02:30",
    "00.00-24.00",
    "18.00-00.00",
    *("2027-3-28", "27.03.2027", "28. 3. 2027", "to 29.3.2027", "2027-03-27 to 2027-3-29"),
    *("from 27.3.2027 - 28.03.2027", "26.3.2027 until 2027-03-28", "03/04/2027", "28.03.27"),
    *("mo-fr", "Su", "from sa to mo", "2min", "1 Minute", "20 secs", "from", "to", "until"),
    *("11am-2pm", "from 9.30 a.m. to 12\u202fPM", "10pm-12:30am", "12am-13.00", "7.00-9pm"),
]


@pytest.fixture
def machine(tmp_path):
    with Debian13(tmp_path / "machine") as machine:
        yield machine


def move_clock(machine, moment):
    """The lab has no clock of its own, so it gets a time zone that is days or years away."""
    offset = int(datetime.fromisoformat(moment).replace(tzinfo=UTC).timestamp() - time.time())
    zone = b"TZif" + bytes(16) + struct.pack(">7l2B", 0, 0, 0, 0, 1, 4, offset, 0, 0) + b"LAB\0"
    (machine.root / f"etc/zone{offset}").write_bytes(zone)
    machine.run(f"ln -sf zone{offset} /etc/localtime")


def save_pdf(path, *colours):
    first, *rest = (Image.new("RGB", (160, 90), colour) for colour in colours)
    first.save(path, save_all=True, append_images=rest)


def generate_name(rng):
    separator = rng.choice([" ", ",", ", ", "\u00a0", "] ["])
    name = f"Café [{separator.join(rng.sample(PARTS, rng.randint(1, 3)))}]"
    if rng.random() < 0.3:
        place = rng.randrange(len(name))
        name = name[:place] + rng.choice(["", *"01239samp -.:[]"]) + name[place + 1 :]
    return name


def test_controller_and_player_leave_out_the_same_folders(machine):
    player, kept = Player(machine), ["Licence", "notes.txt", "Readme"]
    left_out = ["$RECYCLE.BIN", "System Volume Information", ".a", "@eaDir", "#recycle", "a.thm"]
    paths = [f"{name}/a.png" for name in kept + left_out]
    write_tree(player.folder, dict.fromkeys(paths, b"x"))
    player.start(settings="slideshow=true")
    player.wait(lambda: player.read("details"))
    listed = re.findall(r"\./([^\0]+)", player.read("preflight-slides/files"))
    assert listed == list(filter(media._is_for_showing, paths)) == paths[: len(kept)]
