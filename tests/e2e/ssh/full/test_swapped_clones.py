"""The expensive tests of ``../test_swapped_clones.py``."""

import json
import shutil

import pytest

from tests.e2e.ssh.test_swapped_clones import pytestmark as pytestmark
from tests.e2e.ssh.test_swapped_clones import site as site
from tests.support.fleet import inventory
from tests.support.sshd import sshd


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


def login(server):
    """Return the fields with which a host leads to ``server``."""
    (host,) = inventory(server, ["any"])["inventory"]["hosts"]
    return {field: value for field, value in host.items() if field != "name"}


@pytest.fixture
def clone(site):
    """A second machine, which has the tracking files of ``dino``."""
    with sshd(isolated=False) as server:
        shutil.copytree(site.server.folder / "state", server.folder / "state", dirs_exist_ok=True)
        yield server


@pytest.mark.parametrize("flags", [["-t", "whale"], ["--processes", "2"], ["--waves", "1"]])
def test_a_clone_gets_its_own_name_and_is_refused_after_a_swap(site, clone, flags):
    site.playbook({"file": {"dest": f"{site.folder}/{{{{ target.name }}}}", "content": "film"}})
    site.place(dino={}, whale=login(clone))
    original = site.note.read_text()
    site.run("check", "site.yml")
    assert (clone.folder / site.note.relative_to(site.server.folder)).read_text() == original
    site.apply(*flags)
    assert (site.read("whale"), site.note.read_text()) == ("film", original)

    site.write("whale", "edited")
    site.place(dino=login(clone), whale={})
    assert "swapped addresses" in site.apply(*flags, code=1)
    assert site.read("whale") == "edited"


def test_a_clone_waits_for_its_original_only_until_its_first_apply(site, clone):
    offline = {"dino": {"port": 1}, "whale": login(clone)}
    site.place(**offline)
    assert "apply while dino is online" in site.apply("-t", "whale", code=1)
    site.write("page", "whale")  # so that the first apply changes nothing
    site.place(dino={}, whale=login(clone))
    site.apply("-t", "whale")
    site.write("page", "edited")
    site.place(**offline)
    site.apply("-t", "whale")
    assert site.read("page") == "whale"


def test_the_second_login_accepts_no_new_host_key(site, clone):
    unknown = {"known_hosts_file": str(site.folder / "keys"), "host_key_policy": "accept-new"}
    site.place(dino=unknown, whale=login(clone))
    assert "other_machine" in site.apply("-t", "whale", code=1)
    assert not site.read("keys")
