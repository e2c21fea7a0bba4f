"""The guide "Recipes for the kiosk's browser", on linux-kiosk."""

import json
import socket
import ssl
import struct
import subprocess
from contextlib import contextmanager

import pytest
import yaml
from PIL import Image

from tests.e2e.apps.full.test_page_recipes import CERTIFICATES
from tests.e2e.debian13.full import test_kiosk as kiosk
from tests.e2e.debian13.full.test_kiosk import LOG, SITE
from tests.e2e.debian13.full.test_kiosk_folders import COPIES
from tests.e2e.debian13.full.test_kiosk_hours import HOURS, IS_DARK, IS_LIT, NIGHT, WOKEN
from tests.support.debian13 import SCREEN_SIZE, TIMEOUT_S
from tests.support.kiosk_site import Site
from tests.support.pages import blocks
from tests.support.readme import run
from tests.support.waiting import wait_until

pytestmark, machine, site = kiosk.pytestmark, kiosk.machine, kiosk.site

GUIDE = "docs/guides/browser-recipes.md"
WIDTH, HEIGHT = SCREEN_SIZE
RED, BLUE = b"\xff\0\0", b"\0\0\xff"
CONTROL, SHIFT = 0xFFE3, 0xFFE1  # keysyms
# Listens like a printer on the network, and keeps its first job.
PRINTER = """perl -MIO::Socket::INET -e '
  $job = IO::Socket::INET->new(LocalAddr => "127.0.0.1:9100", Listen => 1)->accept;
  print while <$job>' >/tmp/ticket"""


def recipe(word, url=SITE):
    (text,) = (text for text in blocks(GUIDE, "yaml") if word in text)
    text = text.replace("https://example.org", url).replace("192.0.2.50", "127.0.0.1")
    return yaml.safe_load(text.replace("1920", str(WIDTH)))


def converge(folder, playbook, command="preflight apply site.yml"):
    (folder / "site.yml").write_text(json.dumps(playbook))
    assert "changed" in run(folder, command).splitlines()[-1]
    assert "changed" not in run(folder, command).splitlines()[-1]


def share_of(machine, colour, monitor=0):
    """Return how much of a monitor has this colour."""
    machine.run(f"grim -g '{monitor * WIDTH},0 {WIDTH}x{HEIGHT}' -t ppm /tmp/screen", "kiosk")
    picture = (machine.root / "tmp/screen").read_bytes()[-3 * WIDTH * HEIGHT :]
    return sum(pixel == colour for (pixel,) in struct.iter_unpack("3s", picture)) / (WIDTH * HEIGHT)


def wait_until_filled(machine, colour, monitor=0):
    wait_until(lambda: share_of(machine, colour, monitor) > 0.999)  # all but the pointer


def paint(site, colour):
    site.evaluate(f"document.body.style.background = '{colour}'")


@contextmanager
def visitor(machine):
    """Connect to wayvnc, the lab's only keyboard. RFC 6143 has the messages."""
    machine.run("apt-get install -qy --no-install-recommends wayvnc")
    machine.start("wayvnc --unix-socket /tmp/vnc", "kiosk")
    with socket.socket(socket.AF_UNIX) as vnc:
        vnc.settimeout(TIMEOUT_S)
        wait_until(lambda: vnc.connect_ex(str(machine.root / "tmp/vnc")) == 0)
        for answer in (b"RFB 003.008\n", b"\1", b"\1", b""):  # no password, a shared screen
            vnc.recv(1024)
            vnc.sendall(answer)
        yield vnc


def press(vnc, *keys):
    for is_down, order in ((True, keys), (False, reversed(keys))):
        for key in order:
            vnc.sendall(struct.pack(">B?xxI", 4, is_down, key))


def assert_shortcuts_are_locked(vnc, site):
    """A new window, tab or dialog would take the keys away from the page."""

    def hears(letter):
        press(vnc, ord(letter))
        return site.evaluate("document.hasFocus() && window.lastKey || ''") == letter

    site.evaluate("!!(onkeydown = event => { window.lastKey = event.key })")
    wait_until(lambda: hears("a"))
    for letter in "ntop":
        press(vnc, CONTROL, ord(letter))
    press(vnc, CONTROL, SHIFT, ord("P"))
    for letter in "bcd":
        wait_until(lambda letter=letter: hears(letter))


def test_company_ca_camera_4k_and_webgl(tmp_path, machine):
    subprocess.run(["sh", "-ec", CERTIFICATES], cwd=tmp_path, check=True, capture_output=True)
    machine.run("echo 127.0.0.1 cms.test >>/etc/hosts")
    site, url = Site(machine, 8443), "https://cms.test:8443"
    site.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    site.tls.load_cert_chain(tmp_path / "site.pem", tmp_path / "site.key")

    tasks, inputs, args = [], {}, ["--use-fake-device-for-media-stream"]
    for word in ("company_ca", "VideoCapture", "scale-factor", "swiftshader"):
        *others, own = recipe(word, url)["tasks"]
        tasks += others
        args += own["with"].get("args", [])
        inputs |= own["with"]
    inputs["allowed_urls"].append(SITE)
    tasks.append({"uses": "preflight/linux-kiosk", "with": inputs | {"args": args}})
    variables = {"company_ca": (tmp_path / "ca.pem").read_text()}
    film = (
        "await navigator.mediaDevices.getUserMedia({video: true}).then(s => s.active, e => e.name)"
    )

    with site, Site(machine, 8080) as other:
        converge(tmp_path, {"become": True, "vars": variables, "tasks": tasks})
        site.wait_for_page()
        assert site.evaluate("[devicePixelRatio, innerWidth]") == [2, WIDTH / 2]
        assert site.evaluate("!!document.createElement('canvas').getContext('webgl2')")
        assert site.evaluate(film) is True
        site.run_in_page(f"location = '{SITE}'")
        assert other.evaluate(film) == "NotAllowedError"
        machine.wait_for(f"grep 'being watched' {LOG}")
        other.run_in_page("location = 'http://localhost:8080'")
        machine.wait_for(f"grep 'link is blocked' {LOG}")


@pytest.mark.parametrize("content", ["media", "site"])
def test_emergency_notice_overrides_hours_and_folder_until_taken_back(tmp_path, machine, content):
    playbook = recipe("srv/notice")
    inputs = playbook["tasks"][-1]["with"]
    inputs |= {f"{content}_folder": inputs.pop("media_folder"), "screen_hours": HOURS}
    (tmp_path / "films").mkdir()
    Image.new("RGB", (90, 90), "blue").save(tmp_path / "films/a.png")
    if content == "site":
        (tmp_path / "films/index.html").write_text("<img src=a.png height=700>")
    show, take_back = blocks(GUIDE, "sh")
    describe_copy = f"stat -c '%i %z' {COPIES}/{content}/a.png"

    def fall_asleep():  # the screen check has woken it
        machine.run(f"rm {WOKEN}", "kiosk")
        machine.wait_for(IS_DARK, "kiosk")

    machine.run(NIGHT)
    (tmp_path / "site.yml").write_text(json.dumps(playbook))
    run(tmp_path, "preflight apply site.yml")
    copy = machine.run(describe_copy)
    fall_asleep()

    converge(tmp_path, playbook, show)
    machine.run(f"{IS_LIT} && ! pgrep -x 'hours.sh|mpv'", "kiosk")
    assert share_of(machine, RED) > 0.2
    run(tmp_path, "preflight health site.yml")  # as a watcher, without the variable
    machine.run("preflight-app stop browser")
    assert "stopped" in run(tmp_path, "preflight health site.yml", 1)
    machine.run("preflight-app start browser")

    run(tmp_path, take_back)
    wait_until(lambda: share_of(machine, BLUE) > 0.4, poll_s=1)
    assert machine.run(describe_copy) == copy
    fall_asleep()


def test_ticket_is_printed_without_a_dialog(tmp_path, machine, site):
    playbook = recipe("lpadmin")
    playbook["health"][-1]["retries"] = 0
    converge(tmp_path, playbook)
    paint(site, "blue")
    with visitor(machine) as vnc:
        assert_shortcuts_are_locked(vnc, site)

    site.run_in_page("document.body.innerText = '42'; print()")
    machine.wait_for("lpstat -o | grep tickets-1")
    assert "tickets-1" in run(tmp_path, "preflight health site.yml", 1)  # the printer is off
    machine.run(PRINTER)
    assert "^PW812" in machine.run("cat /tmp/ticket")  # Zebra's language: 4 inches of 203 dots
    wait_until_filled(machine, BLUE)
    machine.wait_for("! lpstat -o | grep .")
    assert machine.run("lpstat -W all -o | wc -l") == "1"

    machine.wait_for("! pkill -x cupsd")
    assert "lpstat" in run(tmp_path, "preflight health site.yml", 1)


def test_two_pages_on_two_monitors(tmp_path, machine, site):
    machine.run("echo 2 >/run/lab-monitors")
    text = json.dumps(recipe("window-position")).replace("8080/right", "8081/right")
    with Site(machine, 8081) as right:

        def find_both_pages():
            for monitor, (page, colour) in enumerate([(site, RED), (right, BLUE)]):
                paint(page, f"#{colour.hex()}")
                wait_until_filled(machine, colour, monitor)

        converge(tmp_path, json.loads(text))
        find_both_pages()
        machine.run("systemctl restart preflight-kiosk")  # now they start together, as at a boot
        find_both_pages()

        with visitor(machine) as vnc:
            machine.run("preflight-app restart right")  # the newest window gets the keys
            assert_shortcuts_are_locked(vnc, right)
            find_both_pages()
