"""Today's code takes over a kiosk that a real earlier release has set up."""

import json

import pytest

from tests.support.debian13 import TIMEOUT_S, Debian13, write_inventory
from tests.support.kiosk_site import Site
from tests.support.readme import run
from tests.support.releases import Release

pytestmark = [pytest.mark.xdist_group("debian13"), pytest.mark.timeout(3 * TIMEOUT_S)]

INPUTS = {"url": "http://127.0.0.1:8080", "username": "guest", "forget_visitors": True}


def write_playbook(folder, **inputs):
    tasks = [{"uses": "preflight/linux-kiosk", "with": inputs}]
    (folder / "site.yml").write_text(json.dumps({"become": True, "tasks": tasks}))


@pytest.fixture(params=["0.11.0", "0.12.0", "0.13.0", "0.14.0"])
def old_kiosk(request, tmp_path, tmp_path_factory):
    with Debian13(tmp_path / "first") as machine, Site(machine, 8080) as site:
        machine.stand_in_for_systemd()
        machine.run("touch /run/before")
        write_inventory(tmp_path, first=machine)
        write_playbook(tmp_path, **INPUTS)
        old = Release(request.param, tmp_path_factory.mktemp("release"))
        outcome = old.preflight(tmp_path, "apply", "site.yml")
        assert outcome.code == 0, outcome
        site.wait_for_page()
        yield machine, site


def test_one_apply_upgrades_it(tmp_path, old_kiosk):
    machine, site = old_kiosk
    write_playbook(tmp_path, **INPUTS | {"url": "http://127.0.0.1:8080/a"})
    run(tmp_path, "preflight apply site.yml")
    site.wait_for_page("1/a")
    assert machine.run("pgrep -cx -U guest labwc") == "1"
    run(tmp_path, "preflight check site.yml --exit-code")


def test_it_is_removed_without_an_upgrade(tmp_path, old_kiosk):
    machine, _ = old_kiosk
    write_playbook(tmp_path, state="absent")
    run(tmp_path, "preflight apply site.yml")
    machine.run("test ! -e /etc/preflight/kiosk && ! pgrep -x labwc")
    folders = "/etc/systemd/s* /etc/xdg /etc/X11 /etc/sysctl.d /etc/chromium/policies"
    assert machine.run(f"find {folders} -newer /run/before ! -type d") == ""
