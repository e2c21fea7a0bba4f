"""The expensive tests of ``../test_linux_app_cancel.py``."""

import pytest

from tests.e2e.modules.test_linux_app import APP
from tests.e2e.modules.test_linux_app import exhibit as exhibit
from tests.e2e.modules.test_linux_app_cancel import REACHED, cancel_when_reached, start
from tests.e2e.modules.test_linux_app_cancel import pytestmark as pytestmark
from tests.support.pages import ROOT
from tests.support.stub_programs import write_program

CONTROL = ROOT / "core/preflight/builtin_actions/linux-kiosk/control.sh"
RESTART_KIOSK = {"shell": {"cmd": "sh", "args": [str(CONTROL), "start"]}}
ENABLED = "etc/systemd/system/multi-user.target.wants/preflight-kiosk.service"


def seconds_held(exhibit):
    deadline = (exhibit.etc / "preflight/apps/show/held").read_text().split()[1]
    return int(deadline) - float(exhibit.run("cat", "/proc/uptime").stdout.split()[0])


@pytest.fixture
def kiosk(exhibit):
    """Its systemd hangs in the reload, and misses SIGTERM like a command that has just started."""
    start(exhibit)
    exhibit.create({"etc/preflight/kiosk/settings": "account=kiosk\n", ENABLED: ""})
    (exhibit.etc / "sysctl.d").mkdir(exist_ok=True)
    write_program(exhibit.etc / "preflight/kiosk/system.sh", "true")
    for name in ("sysctl", "loginctl", "chvt", "perl"):
        exhibit.program(name, "true")
    hang = f"trap '' TERM; touch {REACHED}; exec sleep 600"
    exhibit.program("systemctl", f'echo "$*" >>/srv/calls; [ $1 = daemon-reload ] || exit; {hang}')
    return exhibit


def test_kiosk_gets_its_app_back_and_stays_locked(kiosk):
    cancel_when_reached(kiosk, RESTART_KIOSK)
    assert seconds_held(kiosk) <= 3
    kiosk.has_run("1 1")
    assert kiosk.status()["crashes"] == 0
    assert "disable" not in (kiosk.folder / "srv/calls").read_text()


def test_paused_app_stays_paused(kiosk, request):
    request.addfinalizer(lambda: kiosk.control("resume"))
    kiosk.control("pause")
    cancel_when_reached(kiosk, RESTART_KIOSK)
    assert kiosk.status()["state"] == "paused"
    kiosk.has_run("1")


@pytest.mark.parametrize("verb", ["start-afresh", "restart", "remove"])
def test_app_that_is_saving_is_held_only_for_its_stop_timeout(exhibit, verb):
    save = f"touch {REACHED}; until [ -e /srv/saved ]; do sleep 0.1; done"
    start(exhibit, APP.replace(b"echo saving", save.encode()))
    try:
        cancel_when_reached(exhibit, {"shell": {"cmd": "preflight-app", "args": [verb, "show"]}})
        assert 30 < seconds_held(exhibit) <= 63
        exhibit.has_run("1")
    finally:
        exhibit.create({"srv/saved": ""})
