"""``preflight slides`` before any run. ``debian13/test_slides_command.py`` has real machines."""

import json
import socket

import msgspec
import pytest

from preflight.history.evidence import Attempt, Ledger
from preflight.history.target_history import TargetHistory
from preflight.records.last_seen import Sighting
from tests.support.site import Site


def kiosk(**inputs):
    inputs = {"media_folder": "slides", "slideshow": True} | inputs
    return {"uses": "preflight/linux-kiosk", "with": inputs}


def zone(name, **keys):
    return {"timezone": {"name": name}, **keys}


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path)
    with socket.create_server(("127.0.0.1", 0)) as server:
        login = {"address": "127.0.0.1", "port": server.getsockname()[1]}
        zones = {"north": "Europe/Berlin", "south": "America/New_York"}
        hosts = [{"name": name, "vars": {"zone": zones[name]}, **login} for name in zones]
        site.write("preflight.yml", json.dumps({"inventory": {"hosts": hosts}}))
        site.write("slides/Welcome [otherwise].png", "x")
        site.playbook(kiosk())
        yield site
        server.setblocking(False)
        with pytest.raises(BlockingIOError):  # no test has contacted a machine
            server.accept()


@pytest.mark.parametrize(
    ("folder", "cause"),
    [("{{ target.name }}", "south/ cannot be read"), ("{{ facts.hostname }}", "only during an")],
)
def test_folder_that_cannot_be_listed_is_said_in_the_list(site, folder, cause):
    site.write("north/a.png", "x")
    site.playbook(kiosk(media_folder=folder))
    output = site.run("slides", "--exit-code", code=1)
    assert cause in output.partition("THE SLIDES CANNOT BE LISTED: ")[2]
    assert ("Should show:\n  a.png" in output) == ("target" in folder)


def test_bad_input_gets_one_error(site):
    assert "write it like '2027-03-02 14:30'" in site.run("slides", "--at", "3/2", code=2)
    assert "playbook not found" in site.run("slides", "gone.yml", code=2)
    site.playbook(kiosk(state="absent"), kiosk(media_folder="", url="about:blank"))
    assert "has a media_folder" in site.run("slides", code=2)
    site.write("site.yml", "tasks: [{uses: preflight/linux-kiosk, whit: {}}]")
    assert "whit" in site.run("slides", "site.yml", code=2)


AT = "2021-03-02T11:15:00.000000Z"
ANSWERED = Sighting(checked_at=AT, seen_at=AT, reachable=True)


def remember(site, sighting=ANSWERED, **history):
    """Store what earlier runs have found out about north."""
    files = {
        "last-seen": {"north": sighting},
        "history": {"targets": {"north": TargetHistory(**history)}, "has_facts": True},
    }
    for name, content in files.items():
        site.write(f".preflight/targets/{name}.json", msgspec.json.encode(content).decode())
    site.playbook(zone("Europe/Berlin"), kiosk(), targets="north")


def test_waiting_is_not_advised_after_a_rollout_has_stopped(site):
    attempt = Attempt(AT, "1", "apply", "not_started", is_in_wave=True)
    ledger = msgspec.json.encode(Ledger(attempts={"site.yml": attempt}))
    remember(site, raw_ledger=msgspec.Raw(ledger))
    text = site.run("slides")
    assert "are held up, so ask your technician" in text
    assert "wait" not in text
