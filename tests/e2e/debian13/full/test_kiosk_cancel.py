"""Wherever an edit is cancelled, the kiosk shows its old or new content, and stays locked."""

import signal

import pytest

from tests.e2e.debian13.full.test_kiosk_folders import LOGS, add_picture, apply, write_playbook
from tests.e2e.debian13.full.test_kiosk_folders import machine as machine
from tests.support.command import RunningCommand
from tests.support.debian13 import TIMEOUT_S
from tests.support.folders import write_tree
from tests.support.readme import run
from tests.support.stub_programs import write_program
from tests.support.waiting import wait_until

pytestmark = [pytest.mark.xdist_group("debian13"), pytest.mark.timeout(6 * TIMEOUT_S)]

PLAYER, BROWSER = {"media_folder": "films"}, {"site_folder": "dist"}
IS_LOCKED = """\
test -e /etc/systemd/system/multi-user.target.wants/preflight-kiosk.service
test -e /etc/sysctl.d/zz-preflight-kiosk.conf
! pgrep -x chromium || test -e /etc/chromium/policies/managed/preflight-kiosk.json
"""
# Takes the place of a program. It hangs once, after the call that matches the pattern in /run/gate.
GATE = """\
"/usr/bin/${0##*/}" "$@" || exit
read -r pattern 2>/dev/null </run/gate || exit 0
case "${0##*/} $*" in $pattern) rm /run/gate && exec sleep 600 ;; esac
"""
HOLD, RELEASE = "mv */held", "mv */request"
RESTART = [
    "mv */screen.sh*",
    HOLD,
    "systemctl daemon-reload",
    "systemctl restart *",
    RELEASE,
    "systemctl * enable *",
]


def draw(folder, shade):
    add_picture(folder, "1.png", (0, 255, shade))
    write_tree(folder, {"dist/index.html": f"<body bgcolor=#00ff{shade:02x}>".encode()})


def wait_for_picture(machine, where, within_s=30):
    def is_shown():
        if '"updating"' in machine.run("preflight-app status --json"):
            return False
        pixel = machine.try_run("grim -g '600,300 1x1' -t ppm - | tail -c 3 | od -An -tu1", "kiosk")
        return [int(part) > 127 for part in pixel.stdout.split()] == [False, True, False]

    wait_until(
        is_shown, lambda: f"{where}\n{machine.run(f'tail {LOGS}/*.log')}", within_s, poll_s=0.5
    )


def set_up(folder, machine, inputs):
    for name in ("mv", "systemctl"):
        write_program(machine.root / "usr/local/bin" / name, GATE)
    draw(folder, 0)
    apply(folder, **inputs)
    wait_for_picture(machine, "the first apply", TIMEOUT_S)


def cancel_after(folder, machine, call):
    gate = machine.root / "run/gate"
    gate.write_text(f"{call}\n")
    with RunningCommand(folder, ["apply", "site.yml"]) as command:
        wait_until(
            lambda: not gate.exists() or command.process.poll() is not None, lambda: call, TIMEOUT_S
        )
        assert not gate.exists(), f"{call} was never run: {command.end()}"
        command.send(signal.SIGTERM)
        assert command.finish(within_s=10) == 130
    wait_for_picture(machine, call)
    machine.run(IS_LOCKED)


@pytest.mark.parametrize("inputs", [PLAYER, BROWSER], ids=["player", "browser"])
def test_cancel_at_each_changing_step(tmp_path, machine, inputs):
    set_up(tmp_path, machine, inputs)
    for shade, call in enumerate([HOLD, "mv *preflight-partial/*", RELEASE], 1):
        draw(tmp_path, shade)
        cancel_after(tmp_path, machine, call)

    # Each apply gets a little further with this edit.
    if inputs is PLAYER:
        edit, calls = (
            {"args": ["--mute"]},
            ["mv */next/settings*", HOLD, "mv */player/settings", RELEASE],
        )
    else:
        edit = {"idle_minutes": 9, "allowed_urls": ["museum.test"], "forget_visitors": True}
        calls = ["mv */kiosk/settings*", "mv */preflight-kiosk.json*", "mv */browser.sh*"]
    write_playbook(tmp_path, **inputs, **edit, rotate=180)
    for call in calls:
        cancel_after(tmp_path, machine, call)
    for call in RESTART:
        # Otherwise the step that starts this app would clear the expired hold, and meet the gate.
        machine.run(f"preflight-app start {'player' if inputs is PLAYER else 'kiosk-site'}")
        cancel_after(tmp_path, machine, call)

    run(tmp_path, "preflight apply site.yml")
    run(tmp_path, "preflight check site.yml --exit-code")
    machine.run("preflight-app health")


def test_cancel_between_player_and_browser(tmp_path, machine):
    set_up(tmp_path, machine, PLAYER)
    for inputs, rotate in ((BROWSER, 180), (PLAYER, 0)):
        write_playbook(tmp_path, **inputs, rotate=rotate)
        cancel_after(tmp_path, machine, "mv */screen.sh*")  # the former app has been removed


def test_half_installed_browser_is_locked_after_a_reboot(tmp_path, machine):
    set_up(tmp_path, machine, PLAYER)
    write_playbook(tmp_path, **BROWSER)
    cancel_after(tmp_path, machine, "mv */browser.sh*")
    machine.run("systemctl restart preflight-kiosk")
    machine.wait_for("pgrep -x chromium")
    machine.run(IS_LOCKED)
