"""A visitor tries each door of linux-kiosk, with keys and touches that come through the kernel."""

import random
import string
import time
from pathlib import Path

import pytest

from tests.support import visitor_site
from tests.support.kiosk_site import KILL_PAGES
from tests.support.kiosk_vm import SCREEN_SIZE, KioskMachine
from tests.support.vm import DESKTOP_VM, VmProject
from tests.support.waiting import wait_until

pytestmark = DESKTOP_VM

WIDTH, HEIGHT = SCREEN_SIZE
GREEN, BLUE, YELLOW = (0, 128, 0), (0, 0, 255), (255, 255, 0)
DOORS = (30, 30, 690, 370)  # the part of the page that has the links
KEY_Q, KEY_GLOBE, KEYBOARD_SETTINGS = (50, 545), (230, 735), (230, 665)
SHORTCUTS = """meta_l alt-f2 print alt-spc alt-tab meta_l-ret alt-f4 ctrl-w ctrl-shift-w ctrl-n
    ctrl-shift-n ctrl-t ctrl-o ctrl-s ctrl-p ctrl-shift-p ctrl-l ctrl-h ctrl-j ctrl-u ctrl-f f1 f7
    f11 f12 ctrl-shift-i shift-esc ctrl-shift-delete alt-f shift-f10 compose ctrl-alt-f2
    ctrl-alt-delete alt-sysrq-r alt-f2 alt-sysrq-k alt-sysrq-b ctrl-shift-c ctrl-shift-j"""
GESTURES = {
    "from the top": [((800, 1), (800, 400))],
    "three up": [((x, 700), (x, 400)) for x in (750, 800, 850)],
    "three sideways": [((900, y), (300, y)) for y in (450, 500, 550)],
    "pinch": [((480, 500), (200, 500)), ((520, 500), (800, 500))],
    "two-finger tap": [(point, point) for point in ((800, 420), (850, 420))],
}


class Visitor:
    def __init__(self, machine, folder):
        self.machine, self._project = machine, VmProject(folder, machine)
        self.has_keyboard = False

    def finds_kiosk(self, **inputs):
        inputs = {"url": "http://localhost/", "keyboard": self.has_keyboard, **inputs}
        self._project.write({"uses": "preflight/linux-kiosk", "with": inputs})
        self._project.run("apply")
        # Under emulation, a first start can outlast the two minutes for which one check waits.
        self.machine.wait_for("preflight-app health browser")

        def is_painted():  # until then, Chromium discards input
            _, commonest = max(self.machine.picture().getcolors(1 << 24))
            return commonest == GREEN

        wait_until(is_painted, timeout_s=180, poll_s=1)
        self.machine.run(": >/run/site.log")

    def hears(self, start):
        """Wait for a report of the page, and return its rest."""
        read = f"until grep -m1 '^{start}' /run/site.log; do sleep .3; done; : >/run/site.log"
        return self.machine.run(f'timeout 180 sh -c "{read}"').removeprefix(start).strip()

    def taps(self, door):
        self.machine.run(": >/run/site.log")
        self.machine.tap(*visitor_site.place_of(door))

    def sees_only(self, colour):
        def is_shown():
            picture = self.machine.picture()
            has_doors = picture.getpixel((650, 330)) == (255, 255, 255)
            picture.paste(colour, DOORS)
            others = sum(count for count, each in picture.getcolors(1 << 24) if each != colour)
            return has_doors and others < 600  # the pointer

        wait_until(is_shown, timeout_s=180, poll_s=1)

    def is_still_on_the_page(self, colour=GREEN):
        """The page gets the next key, at its usual size, and nothing else is on the screen."""
        self.machine.press("z")
        assert self.hears("size") == f"{WIDTH} 1"
        self.sees_only(colour)

    def types_q(self, door):
        self.taps(door)
        self.hears("click")  # an open keyboard could still type into the last field
        if self.has_keyboard:
            self.sees_keyboard()
            self.machine.tap(*KEY_Q)
        else:
            self.machine.press("q")
        assert self.hears("typed") == "q"

    def sees_keyboard(self):
        wait_until(lambda: min(self.machine.picture().getpixel((500, 735))) > 200, timeout_s=90)

    def closes_refusal(self):
        """In place of a file dialog, a bar says that there is no access to files."""
        wait_until(lambda: self.machine.picture().getpixel((10, 53)) == (255, 255, 255))
        self.machine.tap(994, 28)

    def goes_back(self):
        self.machine.press("alt-left")
        self.sees_only(GREEN)


@pytest.fixture(scope="module")
def machine(tmp_path_factory):
    with KioskMachine("installed", tmp_path_factory.mktemp("visitors"), slow_clock=True) as machine:
        machine.write("/srv/museum.py", Path(visitor_site.__file__).read_text())
        machine.run("systemd-run python3 /srv/museum.py")
        machine.plug_in_touch_screen()
        yield machine


@pytest.fixture(params=["plain", "keyboard"])
def visitor(request, machine, tmp_path):
    visitor = Visitor(machine, tmp_path)
    visitor.has_keyboard = request.param == "keyboard"
    yield visitor
    machine.picture().save(tmp_path / "last.png")
    # The next browser would begin by forgetting this visitor, and lose the first tap.
    machine.run("rm -rf '/home/kiosk/.config/chromium/Default/Local Extension Settings'")


def test_doors_are_locked_by_default(visitor, machine):
    visitor.finds_kiosk()
    browser = machine.run("pgrep -ox chromium")
    for name, fingers in GESTURES.items():
        print(name)
        machine.touch(*fingers)
        visitor.is_still_on_the_page()
    for chord in SHORTCUTS.split():
        print(chord)
        machine.press(chord)
        visitor.is_still_on_the_page()
    visitor.taps("upload")
    visitor.closes_refusal()
    visitor.is_still_on_the_page()
    for door in ("download", "print", "location"):
        print(door)
        visitor.taps(door)
        visitor.hears("click")
        visitor.is_still_on_the_page()
    visitor.taps("mailto")
    visitor.hears("shown / ")
    # That report comes before the page is painted, and until then Chromium discards input.
    wait_until(lambda: machine.picture().getpixel((460, 165)) == YELLOW, timeout_s=180, poll_s=1)
    visitor.is_still_on_the_page()

    visitor.taps("pdf")
    wait_until(lambda: machine.picture().getpixel((650, 420)) == (255, 255, 255), timeout_s=180)
    machine.tap(958, 28)  # print
    time.sleep(15)  # that no dialog opens is no event to wait for. It would block the next tap
    machine.tap(924, 28)  # save
    visitor.closes_refusal()
    visitor.goes_back()
    for door in ("other", "tab", "popup"):
        visitor.taps(door)
        visitor.hears(f"shown /{door}")
        visitor.sees_only(BLUE)
        if door != "popup":
            visitor.goes_back()
    assert machine.run("find /home/kiosk -name '*.zip' -o -name '*.pdf'") == ""
    assert machine.run("pgrep -ox chromium") == browser


def test_next_visitor_finds_nothing_of_the_last(visitor, machine):
    visitor.finds_kiosk(idle_minutes=1, allowed_urls=["shop.test"], forget_visitors=True)
    for count, door in enumerate(("other", "other-tab"), 1):
        visitor.taps(door)
        log = "tac /home/kiosk/.local/state/preflight/browser.log | sed '/being watched/q'"
        machine.wait_for(f"[ $({log} | grep -c 'link is blocked') = {count} ]")
        machine.wait_for("grep '^shown / ' /run/site.log")  # the screen may lag, and still be green
        visitor.sees_only(GREEN)
    assert "/other" not in machine.run("cat /run/site.log")
    visitor.taps("shop")
    visitor.sees_only(BLUE)
    visitor.goes_back()

    for door, answer in (("field", "/sent [] [q]"), ("login", "/login [user=ann] [q]")):
        visitor.types_q(door)
        machine.press("ret")
        assert visitor.hears("shown") == answer
        visitor.sees_only(BLUE)  # and no offer to save it
    visitor.types_q("field")
    machine.press("ctrl-a", "ctrl-c")
    visitor.taps("cling")
    visitor.hears("click")
    machine.press("ctrl-equal")
    assert visitor.hears("shown / ") == "[] []"
    visitor.sees_only(GREEN)
    machine.press("alt-left")
    visitor.is_still_on_the_page()
    visitor.taps("field")
    visitor.hears("click")
    machine.press("down", "down", "tab")  # this would take a suggestion
    machine.press("ctrl-v")
    assert visitor.hears("typed") == ""  # the clipboard holds an empty text, not the copied "q"
    machine.press("z")
    assert visitor.hears("typed") == "z"
    visitor.types_q("field")

    machine.run(KILL_PAGES.format(user="kiosk"))
    visitor.hears("shown / ")
    visitor.sees_only(GREEN)
    visitor.types_q("login")


def test_start_page_returns_after_a_thousand_random_inputs(visitor, machine):
    visitor.finds_kiosk(idle_minutes=1)
    labwc = machine.run("pgrep -x labwc")
    rng = random.Random(1)
    keys = [*string.ascii_lowercase, *string.digits, *(f"f{n}" for n in range(1, 13))]
    keys += ["esc", "tab", "ret", "spc", "left", "right", "home", "delete", "sysrq", "minus"]

    def point():
        return rng.randrange(WIDTH), rng.randrange(HEIGHT)

    for kind in rng.choices(["key", "tap", "swipe"], [7, 2, 1], k=1000):
        if kind == "key":
            held = rng.sample(["ctrl", "alt", "shift", "meta_l"], rng.randrange(3))
            machine.press("-".join([*held, rng.choice(keys)]))
        elif kind == "tap":
            machine.tap(*point())
        else:
            machine.touch(*((point(), point()) for _ in range(rng.randint(1, 3))))
    returns = "grep -c 'nobody is using' /home/kiosk/.local/state/preflight/browser.log || true"
    machine.wait_for(f"[ $({returns}) -gt {machine.run(returns)} ]")
    visitor.sees_only(GREEN)
    visitor.is_still_on_the_page()
    assert machine.run("pgrep -x labwc") == labwc


@pytest.mark.parametrize("visitor", ["keyboard"], indirect=True)
def test_keyboard_does_not_open_the_settings_of_a_desktop(visitor, machine):
    service = "[D-BUS Service]\nName=org.gnome.Settings\nExec=/usr/bin/touch /tmp/settings\n"
    machine.write("/usr/share/dbus-1/services/org.gnome.Settings.service", service)
    visitor.finds_kiosk()
    visitor.types_q("field")
    for place, is_menu_open in ((KEY_GLOBE, True), (KEYBOARD_SETTINGS, False)):
        machine.tap(*place)
        wait_until(
            lambda shown=is_menu_open: (machine.picture().getpixel((250, 604))[0] > 240) == shown
        )
    visitor.types_q("login")
    machine.run("test ! -e /tmp/settings")


@pytest.mark.parametrize("visitor", ["plain"], indirect=True)
@pytest.mark.parametrize("rotate", [90, 180, 270, 0])
def test_tap_lands_on_what_the_panel_shows(visitor, machine, rotate):
    visitor.finds_kiosk(rotate=rotate)
    x, y = 300, 165  # on "print", which does nothing
    places = {0: (x, y), 90: (WIDTH - y, x), 180: (WIDTH - x, HEIGHT - y), 270: (y, HEIGHT - x)}
    wait_until(lambda: machine.picture().getpixel(places[rotate]) == (255, 255, 255))
    machine.tap(*places[rotate])
    assert list(map(int, visitor.hears("touch").split())) == pytest.approx([x, y], abs=2)
