"""The plugin ``ansible`` has the same effects as plain ``ansible-playbook`` on a twin machine."""

import json
import textwrap
import threading
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

from tests.support.ansible_twins import PIN, SIGNING_KEY, SUDO_PASSWORD, TOKEN, Twin
from tests.support.debian13 import Debian13

pytestmark = pytest.mark.tier("full")


@pytest.fixture(params=["oldest", "newest"])
def twins(tmp_path, request):
    """Yield the twin for plain Ansible, and the twin for preflight."""
    with Debian13(tmp_path / "plain") as first, Debian13(tmp_path / "ours") as second:
        plain = Twin(first, tmp_path / "plain", request.param)
        ours = Twin(second, tmp_path / "ours", request.param)
        variables = f"vault_token: {TOKEN}\nvault_sudo_password: {SUDO_PASSWORD}\n"
        variables, pin, key = plain.encrypt(variables, PIN, SIGNING_KEY)
        for twin in (plain, ours):
            twin.write("group_vars/exhibits/vault.yml", variables)
            twin.write("host_vars/pc/vault.yml", f"pin: !vault |\n{textwrap.indent(pin, '  ')}")
            twin.write("roles/pages/files/signing.key", key)
        yield plain, ours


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


def use_roles(twins, *roles):
    plain, ours = twins
    plain.write("museum.yml", [{"hosts": "all", "become": True, "roles": list(roles)}])
    ours.set_up_preflight({"roles": list(roles)})


def apply_to_both(twins, *, fails=False):
    """Run both tools, assert that they agree, and return what preflight has reported."""
    plain, ours = twins
    with ThreadPoolExecutor() as pool:
        running = pool.submit(plain.run_plain_ansible, "museum.yml")
        our_run, plain_run = ours.run_preflight(), running.result()
    assert plain_run.has_failed == fails, plain_run.output
    assert our_run.has_failed == fails, our_run.output
    assert our_run.changed == plain_run.changed, our_run.output
    assert ours.effects() == plain.effects()
    for private in (SUDO_PASSWORD, TOKEN, PIN, SIGNING_KEY):
        assert private not in our_run.output
    return our_run


@pytest.mark.tier("ci", "newest")
def test_a_role_with_vault_become_user_and_a_collection(twins):
    use_roles(twins, "player")

    assert len(apply_to_both(twins).changed) == 4
    assert apply_to_both(twins).changed == []

    machine = twins[1].machine
    settings = f"machine=pc in exhibits\nvolume=70\ntoken={TOKEN}\npin={PIN}"
    assert machine.run("cat ~player/player.conf") == settings
    assert machine.run("stat -c %U ~player/label; cat ~player/label") == "player\n[ Oceans ]"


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
