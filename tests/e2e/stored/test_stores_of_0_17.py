"""The stores that are new in 0.17.0 still do their work after an upgrade.

The real release writes each store in the test, because most of them name a port or a path.
"""

import json
import shutil
from pathlib import Path

import pytest

from preflight.history.changes.database import query_changes
from tests.support.releases import Release
from tests.support.served_folder import served_folder
from tests.support.site import Site, sh
from tests.support.ssh_fixtures import servers as servers
from tests.support.sshd import sshd

pytestmark = pytest.mark.xdist_group("stores-0.17")  # compile the release once


@pytest.fixture(scope="module")
def release(tmp_path_factory):
    return Release("0.17.0", tmp_path_factory.mktemp("release"))


def run_old(release, site, *args, code=0):
    outcome = release.preflight(site.folder, *args)
    assert outcome.code == code, outcome.out + outcome.err


def use_machines(site, server, ports, **fields):
    login = {"address": server.address, "username": "root", "private_key": str(server.key_file)}
    hosts = [{"name": name, "port": port, **login, **fields} for name, port in ports.items()]
    site.write("preflight.yml", json.dumps({"inventory": {"hosts": hosts}}))


def test_change_list_outlasts_the_records(tmp_path):
    stored = Path(__file__).with_name("rollout_77cfaa9") / "records"
    shutil.copytree(stored / "changes", tmp_path / ".preflight/changes")
    rows = query_changes(tmp_path)
    assert sorted((row.machine, row.task.name) for row in rows) == [("a", "Volume"), ("b", "Write")]


def test_found_apply_of_a_colleague_is_listed(release, tmp_path):
    colleague, own = Site(tmp_path / "colleague"), Site(tmp_path / "own")
    (tmp_path / "home").mkdir()
    for site in (colleague, own):
        (site.folder / "home").symlink_to(tmp_path / "home")
        site.edit("preflight.yml", '{"inventory"', '{"project": "museum", "inventory"')
        site.playbook({"file": {"dest": str(tmp_path / "volume"), "content": "5"}})
    run_old(release, colleague, "apply", "site.yml", "--run-id", "by-a-colleague")
    run_old(release, own, "check", "site.yml")
    assert "by-a-colleague" in own.read(".preflight/targets/found-applies.ndjson")
    assert "by-a-colleague" in own.run("changes", "--output", "json")


def test_unfinished_path_makes_the_command_run_again(release, tmp_path):
    site = Site(tmp_path)
    (tmp_path / "home").mkdir()
    site.playbook(sh("mkdir -p out && cp input out/", creates=str(tmp_path / "out")))
    run_old(release, site, "apply", "site.yml", code=1)
    shutil.rmtree(tmp_path / ".preflight")
    site.write("input", "complete")
    site.apply()
    assert site.read("out/input") == "complete"


def test_url_note_tells_an_old_url_from_a_new_one(release, tmp_path):
    site = Site(tmp_path)
    (tmp_path / "home").mkdir()
    site.write("served/one", "first")
    site.write("served/two", "second")
    with served_folder(tmp_path / "served") as url:
        site.playbook({"download": {"url": f"{url}/one", "dest": str(tmp_path / "video")}})
        run_old(release, site, "apply", "site.yml")
        shutil.rmtree(tmp_path / ".preflight")
        site.write("served/one", "not downloaded again")
        site.apply()
        assert site.read("video") == "first"
        site.edit("site.yml", "/one", "/two")
        site.apply()
    assert site.read("video") == "second"


def test_identity_note_refuses_swapped_addresses(release, tmp_path):
    site = Site(tmp_path)
    with sshd() as server:
        site.playbook({"file": {"dest": str(tmp_path / "video"), "content": "{{ target.name }}"}})
        use_machines(site, server, {"lobby": server.port, "shop": 1})
        run_old(release, site, "apply", "site.yml", "-t", "lobby")
        use_machines(site, server, {"lobby": 1, "shop": server.port})
        assert "[other_machine]" in site.apply("-t", "shop", code=1)
    assert site.read("video") == "lobby"


def test_host_key_in_the_project_is_still_trusted(release, tmp_path, servers):
    site, server = Site(tmp_path), servers.get()
    read_only = {"known_hosts_file": "/proc/known_hosts"}
    use_machines(site, server, {"lobby": server.port}, **read_only)
    run_old(release, site, "exec", "-t", "lobby", "--", "true")
    assert site.read(".preflight/state/known_hosts")
    use_machines(site, server, {"lobby": server.port}, host_key_policy="strict", **read_only)
    assert "trusted" in site.run("exec", "-t", "lobby", "--", "echo", "trusted")
