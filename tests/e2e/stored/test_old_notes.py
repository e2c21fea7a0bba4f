"""The records and notes of two unfinished applies of 0.7.0 to 0.19.0 still guide the next one.

Each commit wrote its ``records`` (its ``.preflight``) and ``notes`` in a copy of PROJECT. Only
the paths and the name of the controller were replaced. Never regenerate them.

- The run ``failed`` of ``restart.yml`` changed a, and failed before its handler. In 0.14.0, it
  had ``--if-busy wait``. Since 0.15.0, it was a plain apply, which writes a claim too.
- The rollout ``halted`` of ``site.yml`` had ``-t b,c``. It broke b, and left c untouched.
"""

import json
import os
import shutil
import socket
from pathlib import Path

import pytest

from preflight.engine.asked_checks import digest_checks, read_asked
from preflight.engine.concurrent_runs import find_active_runs
from preflight.engine.preparation import prepare
from preflight.request import Request
from preflight.run.link.protocol import SOCKET_NAME
from tests.support.folders import write_tree
from tests.support.releases import COMMITS, NEWEST_COMMIT, OLDEST_COMMIT
from tests.support.site import Site

PROJECT = Path(__file__).with_name("rollout_0c8820c") / "project"
NOTES = "home/.local/state/preflight-tui/notes"


@pytest.fixture(params=COMMITS.values())
def stored(request):
    return Path(__file__).with_name(f"rollout_{request.param}")


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path)
    shutil.copytree(PROJECT, tmp_path, dirs_exist_ok=True)
    site.edit("site.yml", "{waves: 1}", "{waves: 1, soak: 0}")
    write_tree(tmp_path, {"b": b"bad", "volume": b"5"})
    return site


def restore(site, stored, part):
    """Give the site the ``records`` of the checkout, or the ``notes`` of its targets."""
    if part == "notes":
        shutil.copytree(stored / part, site.folder / NOTES)
        return
    records = shutil.copytree(stored / part, site.folder / ".preflight")
    for file in records.glob("runs/*/*"):
        file.write_text(file.read_text().replace("FOLDER", str(site.folder)))


def test_records_are_listed_and_replayed(site, stored):
    restore(site, stored, "records")
    listed = json.loads(site.run("runs", "--output", "json"))
    assert [(run["run"], run["exit"]) for run in listed] == [("halted", 1), ("failed", 1)]
    assert "halted  in wave 1: b is unhealthy" in site.run("replay", "halted", code=1)


@pytest.mark.full_except(OLDEST_COMMIT, NEWEST_COMMIT)
def test_records_say_where_the_rollout_stopped(site, stored, monkeypatch):
    monkeypatch.chdir(site.folder)
    restore(site, stored, "records")
    assert prepare(Request(playbook=Path("site.yml"))).halted_at() == ["b"]


def test_failed_run_is_retried_from_the_task_that_failed(site, stored):
    restore(site, stored, "records")
    write_tree(site.folder, {"mended": b"", "volume": b"edited since"})
    site.run("retry", "failed")
    assert (site.read("volume"), site.read("restarted")) == ("edited since", "")


@pytest.mark.parametrize("part", ["records", "notes"])
def test_due_handler_runs(site, stored, part):
    restore(site, stored, part)
    site.write("mended", "")
    site.run("apply", "restart.yml")
    assert site.read("restarted") == ""


@pytest.mark.full_except(stored=OLDEST_COMMIT)
@pytest.mark.full_except(stored=NEWEST_COMMIT)
@pytest.mark.parametrize("part", ["records", "notes"])
def test_fix_goes_to_the_broken_target_first(site, stored, part):
    restore(site, stored, part)
    site.edit("site.yml", "content: bad", "content: good")
    assert "wave 1 starts: b\n" in site.apply()
    assert [site.read(name) for name in "abc"] == ["good"] * 3


@pytest.mark.parametrize("part", ["records", "notes"])
def test_plain_apply_is_refused_until_a_rollout_has_closed_the_halt(site, stored, part):
    restore(site, stored, part)
    site.edit("site.yml", "rollout:", "# rollout:")
    site.edit("site.yml", "content: bad", "content: good")
    site.apply("-t", "b,c", code=1)
    assert (site.read("b"), site.read("c")) == ("good", None)
    site.apply("-t", "b", "--waves", "1", "--soak", "0")
    site.apply("-t", "b,c")
    assert site.read("c") == "good"


@pytest.mark.full_except(OLDEST_COMMIT, NEWEST_COMMIT)
def test_untouched_target_holds_the_change_back_while_the_broken_one_is_off(site, stored):
    restore(site, stored, "notes")
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        off = f"b, transport: ssh, address: 127.0.0.1, port: {closed.getsockname()[1]}"
        site.edit("preflight.yml", "b, transport: local", off)
        assert "a halt is open at b, so the others wait" in site.apply(code=1)
    assert (site.read("a"), site.read("c")) == (None, None)


@pytest.mark.skipif(os.getuid() != 0, reason="the digests cover the login, which was root")
async def test_checks_that_0_12_asked_for_stay_asked_until_an_edit(site):
    async def is_asked():
        prepared = prepare(Request(playbook=site.folder / "site.yml"))
        key = (site.folder / ".preflight/state/key").read_bytes()
        digests = await digest_checks(prepared, prepared.plans, key)
        return read_asked(site.folder, "b") == {"site.yml": digests["b"]}

    restore(site, Path(__file__).with_name("rollout_9313b7d"), "records")
    assert await is_asked()
    site.edit("site.yml", "grep -qs", "grep -q")
    assert not await is_asked()


@pytest.mark.parametrize("version", ["0.14.0", "0.15.0", "0.16.0", "0.17.0", "0.18.0", "0.19.0"])
def test_claim_stands_for_a_run_that_has_no_events_yet(site, monkeypatch, version):
    restore(site, Path(__file__).with_name(f"rollout_{COMMITS[version]}"), "records")
    monkeypatch.chdir(site.folder / ".preflight/runs/failed")  # a socket's path must be short
    Path("events.ndjson").write_text("")
    with socket.socket(socket.AF_UNIX) as engine:
        engine.bind(SOCKET_NAME)
        engine.listen()
        (active,) = find_active_runs(site.folder, ["a", "b"], dry_run=True)
    assert (active.run.run_id, active.targets) == ("failed", ["a"])
