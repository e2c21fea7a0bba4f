"""The expensive tests of ``../test_status_evidence.py``."""

import asyncio
import json
import os
import shutil
import signal
import sys
from unittest.mock import AsyncMock

import pytest
from msgspec.structs import replace

from preflight.history.past_runs import project_runs
from preflight.plugins.discovery import PluginSearch
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import find_project
from preflight.records.last_seen import LastSeenRecorder
from preflight.run.inputs import task_inputs
from preflight.status.assessment import assess
from preflight.status.assessment_process import assess_in_child
from preflight.status.targets import fleet_status, pending_changes
from tests.e2e.status.test_status_evidence import CONFIG, PAGE, RELOAD, VARIABLES, status, verdict
from tests.e2e.status.test_status_evidence import site as site
from tests.support.command import PLUGINS, RunningCommand
from tests.support.site import sh

NOTE = {"file": {"dest": "{{ here }}/d/note", "content": "x"}}
MIRROR = {"sync": {"src": "films", "dest": "{{ here }}/d", "delete": True}}
NO_FOLDER = {"directory": {"path": "{{ here }}/d/", "ensure": "absent"}}
NEW_PAGE = {"file": {"dest": "page.j2", "content": "new"}}


def test_overrides_are_no_evidence_for_the_plain_playbook(site):
    site.write("config", "9")
    site.run("check", "site.yml")
    site.run("check", "site.yml", "-e", "a=9")
    assert verdict(site) == (3, {})
    site.apply()
    site.apply("-e", "a=9")
    assert verdict(site) == (None, {"variables": ["config"]})


async def test_the_console_gets_the_diffs_of_pending_tasks(site):
    site.playbook(CONFIG, vars=VARIABLES)
    site.write("config", "old")
    site.run("check", "site.yml")
    assessments = await assess_in_child(site.folder, PluginSearch(beside=site.folder))
    (here,) = fleet_status(site.folder, [Host(name="here")], project_runs(site.folder))
    here = replace(here, assessment=assessments["here"])
    ((task, (change,)),) = pending_changes(site.folder, here).items()
    assert (task.name, change.before, change.after) == ("Config", "old", "1")


@pytest.mark.parametrize(
    ("file", "old", "new", "expected"),
    [
        ("site.yml", '"a": "1"', '"a": "9"', (None, {"variables": ["config"]})),
        ("site.yml", '"b": "2"', '"b": "9"', (None, {"variables": ["page"]})),
        ("site.yml", '"dest": "page"', '"dest": "other"', (None, {"edited": ["page"]})),
        ("site.yml", '"tasks"', '"tusks"', (None, {"invalid": []})),
        ("page.j2", "}}", "}}!", (None, {"sources": ["page"]})),
        ("preflight.yml", '"local"', '"ssh"', (None, {"address": ["config", "page"]})),
        ("site.yml", '"unused": "3"', '"unused": "9"', (0, {})),
        ("site.yml", '"Page"', '"Renamed"', (0, {})),
    ],
)
def test_an_edit_voids_only_the_evidence_that_it_affects(site, file, old, new, expected):
    site.apply()
    site.edit(file, old, new)
    assert verdict(site) == expected


def test_exit_codes_for_unchecked_pending_and_in_order(site):
    site.playbook(CONFIG, vars=VARIABLES, targets=["here"])
    output = site.run("status", "--exit-code", code=1)
    assert "1 to check" in output
    assert "site.yml has tasks that never ran from here" in output
    site.run("check", "site.yml")
    site.run("status", "--exit-code", code=4)
    site.apply()
    assert " up to date" in site.run("status", "--exit-code")


def test_a_row_names_an_invalid_file_relative_to_the_project(site):
    site.apply()
    site.edit("site.yml", '"tasks"', '"tusks"')
    assert "cannot be loaded: site.yml:1" in site.run("status")
    assert status(site)["reasons"][0]["detail"].startswith(f"{site.folder}/site.yml:1")


def test_a_playbook_in_indented_json_is_found(site):
    site.write("site.yml", json.dumps({"targets": ["here"], "tasks": [PAGE]}, indent=2))
    assert verdict(site) == (None, {"unchecked": ["page"]})


def test_tags_add_up(site):
    site.apply("--tags", "config")
    assert verdict(site) == (None, {"unchecked": ["page"]})
    site.apply("--skip-tags", "config")
    assert verdict(site) == (0, {})


def test_an_imported_task_counts_once(site):
    site.write("all.yml", "import: [site.yml]\ntasks: []")
    for playbook in ("all.yml", "site.yml"):
        site.run("check", playbook)
    assert verdict(site) == (3, {})
    site.apply()
    assert verdict(site) == (0, {})


def test_a_renamed_playbook_is_followed_and_a_deleted_one_forgotten(site):
    site.run("check", "site.yml")
    (site.folder / "site.yml").rename(site.folder / "new.yml")
    assert (verdict(site), [*status(site)["playbooks"]]) == ((3, {}), ["new.yml"])
    (site.folder / "new.yml").unlink()
    assert verdict(site) == (None, {})


def test_a_playbook_that_undoes_another_is_noticed(site):
    site.write("other.yml", "tasks: [{name: Page, file: {dest: page, content: x}}]")
    site.apply()
    site.run("apply", "other.yml")
    assert verdict(site) == (None, {"overwritten": ["page"]})
    assert "Page may have been undone by other.yml (task 'Page')" in site.run("status")


def edit(**params):
    return {"file_line": {"path": "player.conf", **params}}


@pytest.mark.parametrize(
    ("first", "later", "is_undone"),
    [
        (NOTE, NO_FOLDER, True),
        (NOTE, MIRROR, True),
        (MIRROR, NOTE, True),
        (NO_FOLDER, NOTE, True),
        (sh("mkdir d; touch d/made", creates="{{ here }}/d/made"), NO_FOLDER, True),
        ({"file": {"dest": "copy", "remote_src": "page.j2"}}, NEW_PAGE, True),
        ({"directory": {"path": "{{ here }}/d"}}, NOTE, False),
        (NOTE, {"file": {"dest": "{{ here }}/d/other", "content": "x"}}, False),
        (MIRROR, NEW_PAGE, False),
        (edit(like="volume=*", line="volume=4"), edit(regex="^volume=", line="volume=0"), True),
        (edit(like="mute*", ensure="absent"), edit(line="mute=1"), True),
        (edit(line="mute=1"), edit(like="mute*", ensure="absent"), True),
    ],
)
def test_a_change_to_a_related_path_is_noticed(site, first, later, is_undone):
    (site.folder / "films").mkdir()
    site.write("films/day", "")
    variables = {"here": str(site.folder)}
    site.playbook({"name": "First", **first}, vars=variables)
    site.write("other.yml", json.dumps({"vars": variables, "tasks": [later]}))
    site.apply()
    site.run("apply", "other.yml")
    assert verdict(site) == ((None, {"overwritten": ["first"]}) if is_undone else (0, {}))
    site.run("check", "site.yml", "--exit-code", code=4 if is_undone else 0)


@pytest.mark.parametrize(
    ("reader", "condition", "is_stale"),
    [
        ({"stat": {"path": "{{ here }}/d/note"}}, "seen.exists", True),
        ({"stat": {"path": "elsewhere"}}, "seen.exists", False),
        ({"read_only": True, **sh("cat d/note || true")}, "seen.stdout", True),
    ],
)
def test_a_result_from_before_a_change_needs_a_check(site, reader, condition, is_stale):
    later = {"name": "Later", "when": condition, "file": {"dest": "x", "content": ""}}
    site.playbook({"register": "seen", **reader}, later, NOTE, vars={"here": str(site.folder)})
    site.apply()
    assert verdict(site) == ((None, {"unverified": ["later"]}) if is_stale else (0, {}))


def test_the_order_of_a_map_counts(site):
    site.write("page.j2", "{% for key in vars.b %}{{ key }}{% endfor %}")
    site.playbook(PAGE, vars={"b": {"x": 1, "y": 1}})
    site.apply()
    site.playbook(PAGE, vars={"b": {"y": 1, "x": 1}})
    assert verdict(site) == (None, {"variables": ["page"]})


@pytest.mark.parametrize("targets", [" [here] # not there", "\r\n\r\n- 'here'"])
def test_a_new_playbook_with_a_syntax_error_concerns_its_targets(site, targets):
    site.targets("here", "there")
    site.write("new.yml", f"targets:{targets}\ntasks: [{{")
    assert (verdict(site), verdict(site, "there")) == ((None, {"invalid": []}), (None, {}))


async def test_a_target_that_refuses_the_login_is_not_in_order(site):
    await asyncio.to_thread(site.apply)
    recorder = LastSeenRecorder(site.folder)
    recorder.record_failure("here", "the host key has changed", login_failed=True)
    recorder.save()
    output = await asyncio.to_thread(site.run, "status", "--exit-code", code=1)
    assert "the host key has changed" in output


def test_a_replaced_plugin_is_noticed_also_after_a_run_in_workers(site):
    plugin = site.folder / "plugins/preflight-plugin-marker_file"
    plugin.parent.mkdir()
    shutil.copy(PLUGINS / plugin.name, plugin)
    site.targets("here", "there")
    site.playbook(
        {
            "name": "Mark",
            "module": "marker_file",
            "params": {"path": f"{site.folder}/{{{{ target.name }}}}", "content": "x"},
        }
    )
    site.apply("--processes", "2")
    assert verdict(site) == (0, {})
    plugin.write_text(plugin.read_text() + "\n")
    assert verdict(site) == (None, {"sources": ["mark"]})


def test_a_task_that_used_the_result_of_a_change_needs_a_check(site):
    later = {"name": "Later", "when": "not made.changed", "file": {"dest": "x", "content": ""}}
    site.playbook({"register": "made", **sh("touch made", creates="made")}, later)
    site.apply()
    assert verdict(site) == (None, {"unverified": ["later"]})


def test_a_changed_secret_is_noticed_without_its_key(site):
    site.run("secret", "identity", "generate", "--out", "key.txt")
    site.write("pin", "1234")
    site.run("secret", "encrypt", "pin", "--from-file", "pin", "--identity", "key.txt")
    site.playbook({"name": "Pin", "file": {"dest": "out", "content": "secret:pin"}})
    site.apply()
    assert verdict(site) == (0, {})
    site.write("pin", "5678")
    site.run("secret", "encrypt", "pin", "--from-file", "pin")
    (site.folder / "key.txt").unlink()
    assert verdict(site) == (None, {"variables": ["pin"]})


def test_a_secret_that_changes_during_an_apply_was_not_delivered(site):
    site.run("secret", "identity", "generate", "--out", "key.txt")
    site.write("pin", "1234")
    site.run("secret", "encrypt", "pin", "--from-file", "pin", "--identity", "key.txt")
    site.write("pin", "5678")
    rotate = f"{sys.executable} -m preflight_tui secret encrypt pin --from-file pin && touch done"
    pin = {"name": "Pin", "file": {"dest": "out", "content": "secret:pin"}}
    site.playbook(sh(rotate, creates="done"), pin)
    site.apply()
    assert site.read("out") == "1234"
    assert "pin" in verdict(site)[1]["variables"]


@pytest.mark.parametrize(
    ("number", "cause"), [(signal.SIGKILL, "died"), (signal.SIGINT, "cancelled")]
)
def test_an_interrupted_apply_voids_the_earlier_one(site, number, cause):
    script = "touch made; echo started; while [ -e hold ]; do sleep 0.05; done"
    site.playbook({"name": "Install", **sh(script, creates="made")})
    site.apply()
    (site.folder / "made").unlink()
    hold = site.write("hold", "")
    with RunningCommand(site.folder, ["apply", "site.yml"], events=True) as command:
        command.wait_for("task_output")
        assert verdict(site) == (1, {"running": ["install"]})
        os.kill(command.pid, number)
        command.finish()
        hold.unlink()
    assert verdict(site) == (1, {cause: ["install"]})


def test_a_missed_apply_outlasts_other_playbooks(site):
    offline = {"name": "here", "address": "127.0.0.1", "port": 1, "password": "unused"}
    site.write("preflight.yml", json.dumps({"inventory": {"hosts": [offline]}}))
    site.apply(code=1)
    assert status(site)["contact"] == "down"
    site.targets("here")
    site.write("other.yml", "tasks: [{file: {dest: other, content: x}}]")
    site.run("apply", "other.yml")
    assert verdict(site) == (None, {"missed": ["config", "page"]})
    (site.folder / "site.yml").rename(site.folder / "new.yml")
    assert verdict(site) == (None, {"unchecked": ["config", "page"]})


def test_targets_decide_whom_a_broken_playbook_concerns(site):
    site.targets("here", "there")
    site.run("check", "site.yml")
    site.playbook(CONFIG, vars=VARIABLES, targets=["here", "typo"])
    assert (verdict(site), verdict(site, "there")) == ((None, {"invalid": []}), (None, {}))


def test_state_diff_sees_the_whole_task(site):
    site.apply()
    site.playbook(CONFIG | {"when": "vars.b == '2'"}, PAGE, RELOAD, vars=VARIABLES)
    assert site.state_diff() == {"Config": ("changed", ["(task)"])}
    site.edit("preflight.yml", '"local"', '"local", "address": "127.0.0.1"')
    assert site.state_diff()["Page"] == ("changed", ["(address)"])


def test_a_source_is_examined_once_for_all_targets_and_again_in_each_call(site, monkeypatch):
    site.targets("a", "b")
    site.playbook({"file": {"dest": "{{ target.name }}", "src": "page.j2"}})
    site.apply()
    project, hashed = find_project(site.folder), AsyncMock(wraps=task_inputs.hash_source)
    monkeypatch.setattr(task_inputs, "hash_source", hashed)
    hosts = [Host(name=name) for name in "ab"]
    targets = fleet_status(site.folder, hosts, project_runs(site.folder))
    for calls in (1, 2):
        asyncio.run(assess(project, targets, PluginSearch(beside=site.folder)))
        assert hashed.call_count == calls
