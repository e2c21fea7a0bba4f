"""A kiosk on a desktop shows the tutorial's page, and its health checks stop a blank one."""

import pytest
import yaml
from PIL import Image

from preflight.modules.capture.measures import blank_colour
from tests.support.command import RunningCommand
from tests.support.debian13 import TIMEOUT_S, Debian13, write_inventory
from tests.support.desktop_guide import FILES
from tests.support.tutorial import finished_playbook
from tests.support.waiting import wait_until

pytestmark = [pytest.mark.xdist_group("debian13"), pytest.mark.timeout(3 * TIMEOUT_S)]

GREEN = (0, 128, 0)


def write_playbook(folder, browser):
    playbook = finished_playbook()
    playbook["vars"] = {"greeting": "<style>html {background: green}</style>Welcome"}
    page, kiosk, reload = playbook["tasks"]
    on_desktop = FILES["browsers.yml"].replace("kiosk", "visitor")
    account, _tools, sign_in, show, screen, _updates, _reboot = yaml.safe_load(on_desktop)["tasks"]
    show["with"] |= kiosk["with"] | {"browser": browser, "package": browser}
    playbook["tasks"] = [account, page, sign_in, show, screen, reload]
    (folder / "kiosk.yml").write_text(yaml.safe_dump(playbook))


def run(folder, *args):
    with RunningCommand(folder, args) as command:
        return command.end()


def page_fills_the_screen(folder, target):
    outcome = run(folder, "screenshot", "-t", target)
    assert outcome.code == 0, outcome
    with Image.open(folder / f".preflight/screenshots/{target}.png") as image:
        frame = image.convert("RGB")
    corners = {frame.getpixel((2, 2)), frame.getpixel((frame.width - 3, frame.height - 3))}
    return corners == {GREEN} and not blank_colour(frame)


def wait_for_page(folder, target):
    wait_until(lambda: page_fills_the_screen(folder, target), timeout_s=TIMEOUT_S)


@pytest.mark.parametrize("browser", ["chromium", "firefox"])
@pytest.mark.parametrize("desktop", ["gnome", "labwc"])
def test_blank_page_stops_at_the_first_of_two_machines(tmp_path, desktop, browser):
    with Debian13(tmp_path / "a", desktop) as first, Debian13(tmp_path / "b", desktop) as second:
        write_inventory(tmp_path, first=first, second=second)
        write_playbook(tmp_path, browser)
        for machine in (first, second):
            machine.mark_display_manager_as_installed()
        before_sign_in = run(tmp_path, "apply", "kiosk.yml", "--waves", "rest", "--soak", "0")
        assert "it starts when visitor next signs in" in before_sign_in.out
        for machine in (first, second):
            machine.sign_in()
        for name in ("first", "second"):
            wait_for_page(tmp_path, name)

        waves = ["--waves", "1,rest", "--soak", "3m"]  # the halt ends the soak
        rollout = run(tmp_path, "apply", "kiosk.yml", "-e", "greeting=<!--", *waves)

        assert rollout.code == 1, rollout.out
        assert "the screen stayed blank" in rollout.out
        assert "untouched: second" in rollout.out
        assert "<!--" in first.run("cat /srv/kiosk/index.html")
        assert "<!--" not in second.run("cat /srv/kiosk/index.html")
        assert page_fills_the_screen(tmp_path, "second")
