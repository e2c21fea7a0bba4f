"""How the kiosk's player shows pictures and films."""

import pytest
from PIL import Image

from tests.support.debian13 import TIMEOUT_S, Debian13
from tests.support.player import Player

pytestmark = [pytest.mark.xdist_group("debian13"), pytest.mark.timeout(TIMEOUT_S)]


@pytest.fixture
def player(tmp_path):
    with Debian13(tmp_path) as machine:
        yield Player(machine)


def test_only_a_large_picture_shrinks_and_after_the_users_filter(player):
    def sizes(*args):
        player.start("--image-display-duration=1", *args)
        return {(start["w"], start["h"]) for start in player.starts(2)}

    Image.new("RGB", (8192, 200)).save(player.folder / "a.jpg")
    Image.new("P", (161, 91)).save(player.folder / "b.png")
    assert sizes() == {(4096, 100), (161, 91)}
    assert (3000, 50) in sizes("--vf=lavfi=[crop='min(iw,3000)':50]")
