"""The expensive tests of ``../test_twins.py``."""

import json
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

from tests.e2e.ansible.test_twins import apply_to_both, use_roles
from tests.e2e.ansible.test_twins import twins as twins
from tests.support.ansible_twins import SIGNING_KEY, TOKEN


class _Cms(BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.requests.append((self.path, self.headers["Authorization"]))
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps({"motto": "Dive in {{ 6*7 }}"}).encode())

    def log_message(self, *_):
        pass


@pytest.fixture
def cms_requests(twins):
    """Serve the CMS of the role ``pages`` on the controller, and yield the requests to it."""
    with HTTPServer(("127.0.0.1", 0), _Cms) as server:
        server.requests = []
        for twin in twins:
            twin.env["CMS_URL"] = f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server.requests
        server.shutdown()


def test_a_list_of_roles(twins, cms_requests):
    use_roles(twins, "player", "pages", "packages")
    for twin in twins:
        twin.prepare_apt()

    apply_to_both(twins)
    assert apply_to_both(twins).changed == []

    machine = twins[1].machine
    assert cms_requests == [("/pc", TOKEN)] * 4
    assert "Dive in {{ 6*7 }}" in machine.run("curl -fsS http://127.0.0.1:8080/whales.html")
    assert machine.run("cat /opt/videos/quality") == "hd, after 1"
    assert machine.run("cat /opt/pages/signing.key") == SIGNING_KEY
    assert "vendor-player\t1" in twins[1].effects()


def test_a_playbook_with_several_plays_repairs_the_same_drift(twins, cms_requests):
    twins[1].set_up_preflight({"playbook": "museum.yml"})
    for twin in twins:
        twin.prepare_apt()

    apply_to_both(twins)
    assert apply_to_both(twins).changed == ["Count the runs"]

    for twin in twins:
        twin.machine.run("echo defaced >/opt/pages/staff.html")
    repairs = ["pages : Page staff", "pages : Build the index", "pages : Fetch the index"]
    assert apply_to_both(twins).changed == [*repairs, "Count the runs"]
    assert twins[1].machine.run("cat ~admin/login") == "admin admin"


def test_a_failure_stops_both_at_the_same_task(twins):
    use_roles(twins, "broken")

    run = apply_to_both(twins, fails=True)

    assert "broken : Give up (roles/broken/tasks/main.yml:8): the upgrade was" in run.output
    assert twins[1].machine.run("ls /opt").split() == ["rolled-back", "unlocked"]
