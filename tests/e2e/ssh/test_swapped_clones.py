"""A machine that answers at the address of another host does not get that host's content."""

import json

import pytest

from tests.support.fleet import inventory
from tests.support.site import Site
from tests.support.sshd import sshd, sshd_skip_reason

pytestmark = pytest.mark.skipif(bool(sshd_skip_reason()), reason=sshd_skip_reason() or "-")


@pytest.fixture
def site(tmp_path):
    """A machine that was changed as ``dino``, and that ``site.place`` gives to other hosts."""
    site = Site(tmp_path)
    with sshd(isolated=False) as server:

        def place(**hosts):
            site.write("preflight.yml", json.dumps(inventory(server, [*hosts], **hosts)))

        site.place, site.note = place, server.folder / "state/preflight-tui/notes/identity.json"
        site.server = server
        site.playbook({"file": {"dest": f"{tmp_path}/page", "content": "{{ target.name }}"}})
        place(dino={})
        site.apply()
        yield site


def test_one_machine_keeps_two_names_once_that_is_allowed(site):
    # 127.1 is another way to write 127.0.0.1.
    keys = {"known_hosts_file": str(site.folder / "keys"), "host_key_policy": "accept-new"}
    site.place(dino={}, vpn={"address": "127.1", **keys})
    assert "allow this once to keep both names" in site.apply("-t", "vpn", code=1)
    assert site.read("page") == "dino"
    site.apply("-t", "vpn", "--ignore-warning", "other_machine")
    for name in ("dino", "vpn"):
        site.apply("-t", name)
        assert site.read("page") == name
