"""The expensive tests of ``../test_joined_edits.py``."""

import json
import os

import pytest

from tests.e2e.modules.test_joined_edits import conf as conf
from tests.e2e.modules.test_joined_edits import loop, run_items, wrap_writes
from tests.support.modules import CountedTarget
from tests.support.site import Site
from tests.support.ssh_fixtures import folder as folder
from tests.support.ssh_fixtures import servers as servers
from tests.support.ssh_fixtures import ssh_target


async def test_validator_sees_each_item(conf):
    task = loop(conf, ["a", "bad", "c"], validate=["sh", "-c", '! grep -q bad "$0"', "%s"])
    items = await run_items(CountedTarget(), conf.parent, task)
    assert [item.status for item in items] == ["changed", "failed", "changed"]
    assert conf.read_text() == "first\na\nc\n"


@pytest.mark.skipif(os.geteuid() != 0, reason="the SSH server needs another account")
async def test_file_of_another_account_is_taken_over_by_its_first_item(
    servers, folder, monkeypatch
):
    async def count(data, write):
        writes.append(data)
        return await write()

    path, writes = folder / "conf", []
    path.write_text("first\n")
    path.chmod(0o666)
    wrap_writes(monkeypatch, count)
    items = await run_items(ssh_target(servers.get()), folder, loop(path, ["a", "b", "c"]))
    assert [item.status for item in items] == ["changed"] * 3
    assert writes == [b"first\na\n", path.read_bytes()] == [writes[0], b"first\na\nb\nc\n"]


@pytest.mark.parametrize("options", [{}, {"concurrency": 4}, {"retries": 1}])
def test_reviewed_loop_registers_each_item(tmp_path, options):
    site = Site(tmp_path)
    for name in ("one", "two"):
        site.write(name, "first\n")
    edits = [["one", "a"], ["one", "b"], ["two", "c"], ["two", "c"], ["one", "d"], ["one", "a"]]
    edit = {"path": "{{ item[0] }}", "line": "{{ item[1] }}"}
    changed = "{{ edits.results | map(attribute='changed') | list | to_json }}"
    site.playbook(
        {"name": "edit", "for_each": edits, "file_line": edit, "register": "edits", **options},
        {"name": "tell", "file": {"dest": "changed", "content": changed}},
    )
    site.run("check", "site.yml", "--save", "seen.json")
    site.run("apply", "--reviewed", "seen.json")
    assert (site.read("one"), site.read("two")) == ("first\na\nb\nd\n", "first\nc\n")
    assert json.loads(site.read("changed")) == [True, True, True, False, True, False]
