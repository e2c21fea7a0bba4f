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
        site.playbook({"file": {"dest": f"{tmp_path}/page", "content": "{{ target.name }}"}})
        place(dino={})
        site.apply()
        yield site


def test_a_machine_takes_another_role_only_on_purpose(site):
    site.place(dino={"port": 1}, whale={})
    assert "was last changed as dino" in site.apply("-t", "whale", code=1)
    assert site.read("page") == "dino"
    site.apply("-t", "whale", "--ignore-warning", "other_machine")
    site.write("page", "edited")
    site.apply("-t", "whale")
    assert site.read("page") == "whale"


@pytest.mark.parametrize(
    ("others", "stored"),
    [
        ({}, {}),
        ({"dino": {}}, {}),
        ({"dino": {"port": 1}}, {"machine_id": "original"}),
        ({"dino": {"port": 1}}, {"hostname": "original"}),
    ],
    ids=["renamed", "two entries", "clone with a new ID", "clone with a new host name"],
)
def test_a_name_that_is_no_other_machine_refuses_nothing(site, others, stored):
    site.note.write_text(json.dumps(json.loads(site.note.read_text()) | stored) + "\n")
    site.place(whale={}, **others)
    site.apply("-t", "whale")
    assert site.read("page") == "whale"
