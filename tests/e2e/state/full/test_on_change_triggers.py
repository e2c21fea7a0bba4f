"""The expensive tests of ``../test_on_change_triggers.py``."""

import json
import signal

import pytest

from tests.e2e.state.test_on_change_triggers import RESTART, loop_over_changed
from tests.e2e.state.test_on_change_triggers import site as site
from tests.support.command import RunningCommand, preflight
from tests.support.site import Site, sh
from tests.support.waiting import wait_until

CONF = {"name": "conf", "file": {"dest": "conf", "content": "new"}}

# Blocks the first run that reaches it until the file `go` exists.
PAUSE = {
    "name": "pause",
    **sh("touch paused; until [ -e go ]; do sleep .02; done", unless=["test", "-e", "paused"]),
}


@pytest.mark.parametrize("processes", ["1", "2"])
def test_due_handler_sees_the_items_that_earlier_runs_changed(site, processes):
    site.targets("one", "two")
    site.write("b", "new")
    only_one = {"when": "target.name == 'one'"}
    for names, gate, code in (("ab", "false", 1), ("cba", "false", 1), ("abcd", "true", 0)):
        loop_over_changed(site, names, sh(gate))
        tasks = json.loads(site.read("site.yml"))["tasks"]
        site.playbook(*(task | only_one for task in tasks))
        site.apply("--processes", processes, code=code)
    assert site.read("log") == "acd"
    site.apply()
    assert site.read("log") == "acd"


@pytest.mark.parametrize("processes", ["1", "2"])
def test_skipped_item_is_pending_only_while_it_can_run_and_is_reviewed_alone(site, processes):
    site.targets("one", "two")
    conf = {"name": "conf", "file": {"dest": "{{ target.name }}", "content": "new"}}
    restart = {**RESTART, **sh("printf {{ item }} >>{{ target.name }}.log")}
    loop = {**restart, "for_each": [*"abc"], "when": "item not in [skip, 'c']"}
    site.playbook(conf, loop, vars={"skip": "none"})
    site.apply("-e", "skip=b", "--processes", processes)
    assert "to apply" in site.run("status")
    site.run("check", "site.yml", "--exit-code", "--save", "seen", code=4)
    site.run("apply", "--reviewed", "seen", "--processes", processes)
    assert "to apply" not in site.run("status")
    site.run("check", "site.yml", "--exit-code")
    site.apply()
    assert (site.read("one.log"), site.read("two.log")) == ("ab", "ab")


def leave_restart_due(site, restart=RESTART):
    site.playbook(CONF, restart)
    site.apply("--skip-tags", "late")
    assert site.read("log") is None


@pytest.mark.parametrize("processes", ["1", "2"])
def test_trigger_is_on_disk_before_the_change(site, processes):
    site.targets("a", "b")
    probe = sh("grep -q triggers .preflight/state/{{ target.name }}/site.yml.json")
    site.playbook({"name": "conf", **probe}, RESTART)
    site.apply("--processes", processes)
    assert site.read("log") == "rr"


def test_failed_task_triggers_nothing_now_or_later(site):
    site.playbook({"name": "conf", "ignore_errors": True, **sh("false")}, RESTART)
    site.apply()
    site.apply()
    assert site.read("log") is None


def test_failure_keeps_the_trigger_of_an_earlier_change(site):
    leave_restart_due(site)
    site.playbook({"name": "conf", **sh("false")}, RESTART)
    site.apply(code=1)
    site.playbook(CONF, RESTART)
    site.apply()
    assert site.read("log") == "r"


def test_changed_item_of_a_failed_loop_triggers(site):
    loop = {"name": "conf", **sh("touch {{ item }}", creates="{{ item }}")}
    site.playbook({**loop, "for_each": ["a", "missing/b"]}, RESTART)
    site.apply(code=1)
    site.playbook({**loop, "for_each": ["a"]}, RESTART)
    site.apply()
    assert site.read("log") == "r"


def test_retry_of_the_cause_alone_leaves_the_handler_due(site):
    site.playbook({"name": "conf", **sh("false")}, RESTART)
    site.apply(code=1)
    site.playbook(CONF, RESTART)
    site.run("retry", "--only", "conf")
    assert site.state_diff() == {"restart": ("unfinished", [])}
    site.apply()
    assert site.read("log") == "r"


def test_retry_of_one_target_finds_its_named_state_file(site):
    site.targets("a", "b")
    site.write("a", "")
    site.playbook({"name": "conf", **sh("true")}, sh("test -e {{ target.name }}"), RESTART)
    site.apply("--state-file", "state.json", code=1)
    site.write("b", "")
    site.run("retry")
    assert site.read("log") == "rr"


@pytest.mark.parametrize(
    "tasks",
    [
        [CONF, {**RESTART, "name": "renamed"}],
        [CONF, {**RESTART, "name": "renamed", **sh("printf %s r >>log")}],
        [{**CONF, "name": "other"}, {**RESTART, "name": "renamed", "on_change": ["other"]}],
        [CONF, {**RESTART, **sh("printf wrong >>log")}, {**RESTART, "name": "renamed"}],
    ],
    ids=["handler", "handler-and-params", "handler-and-cause", "name-reused"],
)
def test_trigger_survives_a_rename(site, tasks):
    leave_restart_due(site)
    site.playbook(*tasks)
    site.apply()
    site.apply()
    assert site.read("log") == "r"


@pytest.mark.parametrize(("theirs", "own_log"), [("printf r >>log", None), ("touch log", "r")])
def test_another_folder_takes_over_a_restart_only_with_the_same_handler(tmp_path, theirs, own_log):
    own, other = Site(tmp_path / "own"), Site(tmp_path / "other")
    leave_restart_due(own)
    (other.folder / "home").symlink_to(own.folder / "home")  # which has the machine's notes
    other.write("conf", "new")
    other.playbook(CONF, RESTART | sh(theirs))
    other.apply()
    assert other.read("log") is not None
    own.apply()
    own.apply()
    assert own.read("log") == own_log


def test_removed_handler_is_reported_once(site):
    leave_restart_due(site)
    site.playbook(CONF)
    assert "'restart' was pending on here" in site.run("check", "site.yml")
    assert "'restart' was pending on here" in site.apply()
    assert "was pending" not in site.apply()


def test_renamed_playbook_or_target_is_reported(site):
    leave_restart_due(site)
    (site.folder / "site.yml").rename(site.folder / "new.yml")
    assert "(restart), but playbook site.yml was not found" in site.run("apply", "new.yml")
    site.targets("there")
    assert "still pending on here (restart), but that target" in site.run("apply", "new.yml")


@pytest.mark.parametrize("processes", ["1", "2"])
def test_importing_playbook_shows_and_runs_a_due_handler(site, processes):
    site.targets("a", "b")
    site.write("all.yml", "import: [site.yml]")
    site.playbook(
        {"name": "conf", **sh("touch {{ target.name }}", creates="{{ target.name }}")}, RESTART
    )
    site.apply("--skip-tags", "late")
    site.run("check", "all.yml", "--exit-code", "--save", "seen", code=4)
    assert "to apply" in site.run("status")
    site.run("apply", "--reviewed", "seen", "--processes", processes)
    assert "to apply" not in site.run("status")
    site.apply()
    assert site.read("log") == "rr"


@pytest.mark.parametrize("watched", ["site.yml", "all.yml"])
def test_watch_reports_a_handler_that_was_left_due(site, watched):
    site.write("all.yml", "import: [site.yml]")
    leave_restart_due(site)
    outcome = preflight(site.folder, "watch", watched)
    assert outcome.code != 0
    assert f"{watched} would change: restart" in outcome.out + outcome.err
    site.run("apply", watched)
    site.run("watch", watched)


def test_watch_does_not_count_the_handler_of_a_command_that_runs_every_time(site):
    site.playbook({"name": "conf", **sh("true")}, RESTART)
    site.apply()
    site.run("watch", "site.yml")


def test_handler_that_another_playbook_made_due_after_the_review_is_not_run(site):
    site.write("all.yml", "import: [site.yml]")
    site.write("conf", "new")
    site.playbook(CONF, RESTART)
    site.run("check", "all.yml", "--save", "seen")
    site.write("conf", "old")
    leave_restart_due(site)
    preflight(site.folder, "apply", "--reviewed", "seen")
    assert site.read("log") is None
    site.apply()
    assert site.read("log") == "r"


@pytest.mark.parametrize("other", ["site.yml", "all.yml"])
@pytest.mark.parametrize("killed", [False, True])
def test_concurrent_run_neither_repeats_nor_clears_a_trigger(site, killed, other):
    site.playbook(CONF, PAUSE, RESTART)
    site.write("all.yml", "import: [site.yml]")
    with RunningCommand(site.folder, ["apply", "site.yml"], events=True) as first:
        wait_until((site.folder / "paused").exists)
        site.run("apply", other, "--if-busy", "go")
        assert site.read("log") is None
        if killed:
            first.process.kill()
        else:
            site.write("go", "")
        assert first.finish() == (-signal.SIGKILL if killed else 0)
    site.run("apply", other)
    assert site.read("log") == "r"


def test_waiting_run_takes_over_from_a_killed_one(site):
    site.playbook(CONF, PAUSE, RESTART)
    with RunningCommand(site.folder, ["apply", "site.yml"], events=True) as first:
        wait_until((site.folder / "paused").exists)
        with RunningCommand(
            site.folder, ["apply", "site.yml", "--if-busy", "wait"], events=True
        ) as second:
            second.wait_for("diagnostic")
            first.process.kill()
            assert second.finish() == 0
    assert site.read("log") == "r"


@pytest.mark.parametrize("flags", [(), ("--processes", "2")])
def test_unwritable_state_fails_the_cause_before_its_change(site, flags):
    site.targets("one", "two")
    site.playbook(CONF, RESTART)
    output = site.apply("--state-file", "site.yml/state.json", *flags, code=1)
    assert "the state could not record it" in output
    assert site.read("conf") is site.read("log") is None


@pytest.mark.parametrize(
    "keys", [{}, {"for_each": [1]}, {"ignore_errors": True}], ids=["plain", "loop", "ignored"]
)
@pytest.mark.parametrize(
    "cause",
    [
        sh("touch conf; exit 1", unless=["test", "-e", "conf"]),
        {"changed_when": "result.rc == 1", **sh("[ -e conf ] || { touch conf; exit 1; }")},
    ],
    ids=["guard", "changed_when"],
)
def test_task_that_changed_and_then_failed_leaves_the_handler_due(site, cause, keys):
    site.playbook({"name": "conf", **cause, **keys}, RESTART)
    output = site.apply("--output", "json", code=int("ignore_errors" not in keys))
    assert '"partly_applied":true' in output
    assert site.read("log") is None
    site.apply()
    assert site.read("log") == "r"


@pytest.mark.parametrize(
    "cause",
    [
        {"file": {"dest": "conf", "content": "bad", "validate": ["false", "%s"]}},
        {"changed_when": "result.rc == 0", **sh("false")},
    ],
)
def test_task_that_failed_without_a_change_leaves_nothing_due(site, cause):
    site.write("conf", "new")
    site.playbook({"name": "conf", **cause}, RESTART)
    site.apply(code=1)
    site.playbook(CONF, RESTART)
    site.apply()
    assert site.read("log") is None


def test_due_handler_sees_its_cause_as_changed(site):
    restart = {**RESTART, "for_each": "{{ [1] if conf.changed else [] }}"}
    site.playbook({**CONF, "register": "conf"}, restart)
    site.apply("--skip-tags", "late")
    site.apply()
    site.apply()
    assert site.read("log") == "r"


def test_changed_items_survive_a_kill_and_a_review(site):
    site.write("b", "new")
    loop_over_changed(site, "ab", PAUSE)
    with RunningCommand(site.folder, ["apply", "site.yml"], events=True) as command:
        wait_until((site.folder / "paused").exists)
        command.process.kill()
        assert command.finish() == -signal.SIGKILL
    site.run("check", "site.yml", "--save", "seen")
    site.run("apply", "--reviewed", "seen")
    assert site.read("log") == "a"


def test_due_item_with_its_own_source_leaves_the_target_in_order(site):
    copy = {"on_change": ["conf"], "for_each": [*"ab"], "when": "item != skip"}
    copy["file"] = {"src": "{{ item }}", "dest": "{{ item }}.copy"}
    site.playbook(CONF, copy, vars={"skip": "none"})
    for name in "ab":
        site.write(name, name)
    site.apply("-e", "skip=b")
    site.apply()
    assert site.read("b.copy") == "b"
    assert "up to date" in site.run("status")
