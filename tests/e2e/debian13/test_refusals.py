"""A refused change to the system leaves the machine as it was, and its near miss is applied."""

import pytest

from tests.support.debian13 import TIMEOUT_S, Debian13, write_inventory
from tests.support.site import Site

pytestmark = [pytest.mark.xdist_group("debian13"), pytest.mark.timeout(3 * TIMEOUT_S)]


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path / "project")


@pytest.fixture
def machine(tmp_path, site):
    with Debian13(tmp_path / "lab") as machine:
        write_inventory(site.folder, lab=machine)
        yield machine


def apply(site, *tasks, code=0):
    named = [{"name": f"Task {number}", **task} for number, task in enumerate(tasks)]
    site.playbook(*named, become=True)
    return " ".join(site.apply(code=code).split())


def test_setting_is_not_written_through_a_link_into_memory(site, machine):
    machine.run("""
        mkdir /run/app; echo old >/run/app/conf; echo old >/run/log
        ln -s ../run/app/conf /etc/app.conf; ln -s /run/app /etc/app; ln -s /run/log /var/log/app
        echo old >/srv/conf; ln -s /srv/conf /etc/kept.conf
    """)
    site.write("settings/conf", "new")
    write = {"file": {"dest": "/etc/app.conf", "content": "new"}}
    for task in (
        write,
        {"file_line": {"path": "/etc/app.conf", "line": "new"}},
        {"sync": {"src": "settings", "dest": "/etc/app"}},
    ):
        assert "--ignore-warning link_into_memory" in apply(site, task, code=1)
        assert machine.run("cat /run/app/*; readlink /etc/app.conf") == "old\n../run/app/conf"

    output = apply(
        site,
        {"file": {"dest": "/var/log/app", "content": "new"}},
        {"file": {"dest": "/etc/kept.conf", "content": "new"}},
        {"file": {"dest": "/etc/app.conf", "ensure": "absent"}},
        write,
    )
    assert "/var/log/app leads through a link" in output
    assert machine.run("cat /run/log /srv/conf /etc/app.conf /run/app/conf") == "newnewnewold"
