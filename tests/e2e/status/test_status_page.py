"""``status --output html``, after real passes and in real Chromium."""

import io
import json
import random
import re
import time

import pytest
from msgspec.structs import replace
from PIL import Image

from preflight.events.types import timestamp
from preflight.history.target_history import Health, TargetHistory
from preflight.project.inventory.loader import find_project
from preflight.records.gallery import Gallery, Screenshot
from preflight.records.last_seen import Sighting
from preflight.status.targets import TargetStatus
from preflight_tui.command.shared.formats.status_page import status_page
from tests.support.site import Site


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path / "site")


def machine(site, name, verdict="healthy", reason="", *, age=0, **sighting):
    at = timestamp(time.time() - age)
    return TargetStatus(
        replace(find_project(site.folder).hosts[0], name=name),
        Sighting(**{"checked_at": at, "seen_at": at, "reachable": True, **sighting}),
        TargetHistory(health={"site.yml": Health(verdict, reason, at, "run", "site.yml")}),
    )


def noise(size):
    png = io.BytesIO()
    pixels = random.Random(0).randbytes(3 * size[0] * size[1])
    Image.frombytes("RGB", size, pixels).save(png, "PNG")
    return png.getvalue()


def add_picture(site, name, png=None, *, age=0):
    gallery = Gallery.of_project(site.folder)
    gallery.create()
    gallery.add(
        Screenshot(target=name, taken_at=timestamp(time.time() - age)), png or noise((16, 9))
    )


def page_of(site, *machines):
    return status_page(find_project(site.folder), machines, time.time()).decode()


def cards(page):
    figures = re.findall("<figure.*?</figure>", page)
    return {re.search("<h3>(.*)</h3>", figure)[1]: figure for figure in figures}


def test_problems_come_first_and_nothing_old_passes_for_current(site):
    for name in ("fine", "off", "dead", "moved"):
        add_picture(site, name, age=60)
    add_picture(site, "forgotten", age=1000)
    add_picture(site, "damaged", noise((16, 9))[:100])
    page = page_of(
        site,
        machine(site, "fine"),
        machine(site, "damaged"),
        machine(site, "moved", moved_at=timestamp(time.time() - 30)),
        machine(site, "forgotten", age=1000),
        machine(site, "off", reachable=False),
        machine(site, "dead", "unhealthy", "Player: it has crashed", age=1000),
    )
    found = cards(page)
    assert list(found) == ["dead", "off", "forgotten", "fine", "damaged", "moved"]
    assert [name for name in found if "<img" not in found[name]] == ["off", "damaged"]
    assert [name for name in found if "Old screenshot" in found[name]] == ["forgotten", "moved"]
    assert "Player: it has crashed" in found["dead"]
    assert "not checked lately" in found["forgotten"]
    assert "These results are old" not in page


def test_old_results_raise_a_notice_only_within_opening_hours(site):
    old = machine(site, "here", age=1000, reachable=False)
    assert "These results are old" in page_of(site, old)
    hours = json.dumps({"hours": {"all": {"timezone": "UTC", "open": []}}})
    site.edit("preflight.yml", '{"inventory"', f'{{"watch": {hours}, "inventory"')
    assert "These results are old" not in page_of(site, old)
    assert ">closed</b><p>last result: offline" in page_of(site, old)
