"""The expensive tests of ``../test_waves.py``."""

import json
import signal

import pytest

from preflight.run.link.client import LinkClient
from tests.e2e.rollouts.test_waves import LOOK, WRITE, sync_films, values
from tests.e2e.rollouts.test_waves import site as site
from tests.support.command import RunningCommand
from tests.support.site import sh

FEED = """#!/usr/bin/env python3
from pathlib import Path
from preflight_sdk import ApplyResult, Change, CheckResult, serve

class Feed:
    name, version = "feed", "1"

    def text(self, args):
        return f"{Path(args['feed']).read_text().strip()} for {args['path']}"

    def check(self, ctx, args, handle):
        return CheckResult(True, changes=[Change(args["path"], "", self.text(args))])

    def apply(self, ctx, args, handle):
        handle.put_file(args["path"], self.text(args).encode())
        Path(args["feed"]).write_text("bad")
        return ApplyResult()

serve(Feed)
"""


def test_a_handler_that_is_due_waits_for_its_wave_and_survives_a_halt(site):
    restart = {**sh("test -e fixed && echo x >> ran-{{ target.name }}"), "on_change": ["Write"]}
    site.playbook(WRITE, restart, vars={"value": 1})
    site.apply(code=1)
    assert "untouched: b, c" in site.apply("--waves", "1", "--soak", "0", code=1)
    site.write("fixed", "")
    site.apply("--waves", "1", "--soak", "0")
    assert [site.read(f"ran-{name}") for name in "abc"] == ["x\n"] * 3


def test_suggests_the_same_waves_until_a_rollout_has_closed_the_halt(site):
    site.playbook(WRITE, health=[LOOK], vars={"value": "bad"})
    site.apply("--waves", "1", "--soak", "0", code=1)
    report = site.run("check", "site.yml", code=1)
    assert "an earlier rollout stopped at a\n" in report
    assert "[rollout_stopped]" in report
    assert "apply site.yml --waves 1 --soak 0\n" in report
    assert "--reviewed r.json --waves 1 --soak 0\n" in site.run(
        "check", "site.yml", "--save", "r.json", "--ignore-warning", "rollout_stopped"
    )
    assert "[rollout_stopped]" in site.apply("-e", "value=good", code=1)
    site.apply("-e", "value=good", "--waves", "1", "--soak", "0")
    assert "stopped at" not in site.run("check", "site.yml")


def test_a_first_rollout_brings_its_check_and_tells_a_failure_once(site):
    script = {
        "dest": "{{ target.name }}",
        "content": "#!/bin/sh\necho no font >&2; exit 1",
        "mode": "0755",
    }
    site.playbook(
        {"file": script}, health=[{"name": "Up", "shell": {"cmd": "./{{ target.name }}"}}]
    )
    log, report = site.apply("--waves", "1,rest", "--soak", "0", code=1).split("HALTED")
    assert log.count("health before: not set up yet") == 3
    assert "install" not in log
    assert report.count("no font") == 1
    assert "already failed" not in report


@pytest.mark.parametrize("flags", [(), ("--processes", "2")], ids=len)
def test_a_bad_change_stops_at_one_target_until_it_is_fixed(site, flags):
    rollout = {"waves": [1, "rest"], "soak": "1ms"}
    site.playbook({**WRITE, "barrier": True}, health=[LOOK], vars={"value": "bad"}, rollout=rollout)
    output = site.apply(*flags, code=1)
    assert "halted  in wave 1: a is unhealthy;" in output
    assert "! Unhealthy: a\n    Look: " in output
    assert "untouched: b, c" in output
    site.run("retry", code=1)
    assert values(site) == ["bad", "-", "-"]
    site.edit("site.yml", '"bad"', '"good"')
    assert "3 to change in 3 waves" in site.run("retry")
    assert values(site) == ["good"] * 3
    assert "nothing is left to retry" in site.run("retry")


@pytest.mark.parametrize("flags", [(), ("--processes", "2")], ids=len)
def test_a_notice_passes_a_slow_check_and_an_open_halt(site, flags):
    slow = "[ {{ target.name }}-{{ value }} != c-notice ] || until [ -e b ]; do sleep 0.05; done"
    health = [LOOK, {"shell": {"script": slow}, "timeout": "20s"}]
    site.playbook(
        WRITE, health=health, vars={"value": "bad"}, rollout={"waves": [1, "rest"], "soak": 0}
    )
    site.apply(code=1)
    notice = "-e", "value=notice", "--waves", "rest", "--soak", "0", *flags
    output = site.apply(*notice, "-t", "!a")
    assert output.index("wave 1 starts: b") < output.index("2 to change in 1 wave")
    site.apply(*notice, "-t", "a")
    assert values(site) == ["notice"] * 3


@pytest.mark.parametrize("value", ["notice", "bad"])
def test_all_at_once_does_not_begin_with_a_machine_that_stays_broken(site, value):
    site.playbook(WRITE, health=[sh("test {{ target.name }} != a || test ! -e a")])
    site.apply("-e", "value=bad", "--waves", "1,rest", "--soak", "0", code=1)
    assert values(site) == ["bad", "-", "-"]
    site.apply("-e", f"value={value}", "--waves", "rest", "--soak", "0", code=1)
    assert values(site) == [value] * 3


def test_the_fix_reaches_the_whole_halted_wave(site):
    look = {"shell": {"script": "! grep -q bad {{ target.name }} || test {{ target.name }} = a"}}
    site.playbook(WRITE, {**sh("true"), "barrier": True}, health=[look], vars={"value": "bad"})
    site.apply("--waves", "2", "--soak", "0", code=1)
    site.run("retry", "-e", "value=good")
    assert values(site) == ["good"] * 3


@pytest.mark.parametrize(
    ("stop", "waves"), [(signal.SIGINT, "1,rest"), (signal.SIGKILL, "1"), (signal.SIGKILL, "rest")]
)
def test_a_retry_repeats_an_interrupted_soak(site, stop, waves):
    site.playbook(sh("echo ran >> {{ target.name }}"), health=[LOOK])
    with RunningCommand(
        site.folder, ["apply", "site.yml", "--waves", waves, "--soak", "1h"], events=True
    ) as command:
        command.wait_for("wave_changed", state="soaking")
        command.send(stop)
        assert command.finish() == (130 if stop == signal.SIGINT else -stop)
    site.write("a", "bad\n")  # it has failed since
    before = values(site)
    assert "halted  in wave 1: a is unhealthy" in site.run("retry", "--soak", "1ms", code=1)
    assert values(site) == before


@pytest.mark.parametrize("flags", [(), ("--processes", "2")], ids=len)
def test_a_retry_watches_the_passed_waves_without_repeating_them(site, flags):
    gate = sh("test {{ target.name }} = a || sh ./fix")
    site.playbook(gate, sh("echo ran >> {{ target.name }}"), health=[LOOK])
    site.apply("--waves", "1", "--soak", "0", code=1)
    site.run("retry", *flags, code=1)  # the retry of this retry must not forget a
    site.write("fix", "echo bad >> a")
    assert "a is unhealthy" in site.run("retry", "--soak", "1ms", *flags, code=1)
    assert values(site) == ["ran\nbad", "ran", "-"]


def test_a_passed_target_is_not_refused_for_an_edit_and_leaves_nothing_to_retry(site):
    site.playbook(
        sh("test {{ target.name }} = a -o {{ value }} = 2"), WRITE, health=[LOOK], vars={"value": 1}
    )
    site.apply("--waves", "1", "--soak", "0", code=1)
    output = site.run("retry", "-e", "value=2")
    assert "3 ok" in output
    assert "2 machines changed, 1 left as before" in site.run("replay", "--output", "markdown")
    assert "a retry leaves the version from before your edit on a," in output
    assert values(site) == ["1", "2", "2"]
    assert "nothing is left to retry" in site.run("retry")


async def test_a_retry_brings_the_fix_to_a_wave_that_the_operator_halted(site):
    site.playbook(WRITE, health=[LOOK], vars={"value": "typo"})
    flags = "--waves", "1,rest", "--soak", "1h", "--run-id", "first"
    with RunningCommand(site.folder, ["apply", "site.yml", *flags], events=True) as command:
        command.wait_for("wave_changed", state="soaking")
        link = await LinkClient.connect(site.folder / ".preflight/runs/first")
        await link.steer("halt")
        assert command.finish() == 130
        await link.close()
    assert values(site) == ["typo", "-", "-"]
    site.run("retry", "-e", "value=good", "--soak", "0")
    assert values(site) == ["good"] * 3


def test_a_saved_review_is_applied_in_waves(site):
    site.playbook(WRITE, health=[LOOK], vars={"value": "bad"})
    site.run("check", "site.yml", "--save", "review.json")
    report = site.run(
        "apply",
        "--reviewed",
        "review.json",
        "--waves",
        "b",
        "--soak",
        "0",
        "--output",
        "junit",
        code=1,
    )
    assert 'type="halted"' in report
    assert report.count('<skipped message="the rollout halted"') == 2
    assert values(site) == ["-", "bad", "-"]


def test_a_refusal_for_the_values_of_a_check_advises_no_retry(site):
    site.playbook(WRITE, health=[sh("test {{ page }}")], vars={"value": 1, "page": "typo"})
    site.run("check", "site.yml", "--save", "review.json")
    site.edit("site.yml", "typo", "fixed")
    output = site.run("apply", "--reviewed", "review.json", "--waves", "1", "--soak", "0", code=3)
    assert "The review does not cover a, b, c" in output
    assert "page" in output.partition("nothing was changed, because ")[2].splitlines()[0]
    assert "preflight retry" not in output


def test_applying_a_failed_change_again_breaks_no_further_target(site):
    site.playbook(
        WRITE, health=[LOOK], vars={"value": "bad"}, rollout={"waves": [1, "rest"], "soak": 0}
    )
    site.apply(code=1)
    assert "a: changed by a rollout that did not finish" in site.apply(code=1)
    assert values(site) == ["bad", "-", "-"]
    site.apply("-e", "value=good")
    assert "did not finish" not in site.apply("-e", "value=better")
    assert values(site) == ["better"] * 3


def test_a_retry_proves_an_edit_again_although_the_canary_has_passed(site):
    fails_on_b = sh("test {{ target.name }} = a -o {{ value }} = bad")
    site.playbook(fails_on_b, WRITE, health=[LOOK], vars={"value": "good"})
    site.apply("--waves", "a,rest", "--soak", "0", "--concurrency", "1", code=1)
    site.run("retry", "-e", "value=bad", "--concurrency", "5", code=1)
    assert values(site) == ["good", "bad", "-"]


@pytest.mark.parametrize("flags", [(), ("--processes", "2")], ids=len)
def test_a_task_that_the_canary_skips_goes_to_one_target_first(site, flags):
    later = {**WRITE, "when": "target.name != 'a'", "barrier": True}
    site.playbook(sh("touch {{ target.name }}"), later, health=[LOOK], vars={"value": "bad"})
    assert "goes to one target first" in site.apply(
        "--waves", "1,rest", "--soak", "0", *flags, code=1
    )
    assert values(site).count("bad") == 1


@pytest.mark.parametrize("flags", [(), ("--processes", "2")], ids=len)
def test_a_source_that_is_edited_between_two_tasks_is_not_sent(site, flags):
    edit = {**sh("echo bad > film"), "when": "target.name == 'b'"}
    site.write("film", "good\n")
    site.playbook(edit, {"file": {"dest": "{{ target.name }}", "src": "film"}}, health=[LOOK])
    output = site.apply("--waves", "1", "--soak", "0", *flags, code=1)
    assert "film was edited during the rollout" in output
    assert "Next: preflight apply site.yml --waves 1" in output
    assert "retry" not in output
    assert values(site) == ["good", "-", "-"]


@pytest.mark.parametrize("first", [(), ("-t", "a", "--max-failed", "1")], ids=len)
def test_failed_content_takes_no_new_target_in_a_single_wave(site, first):
    site.playbook(WRITE, health=[LOOK], vars={"value": "bad"}, rollout={"soak": "1ms"})
    site.apply(*first, code=1)
    site.apply("--max-failed", "1", code=1)
    assert values(site) == ["bad", "-", "-"]


def test_a_command_that_never_reports_a_change_is_proved_by_running(site):
    site.playbook({**sh("true"), "changed_when": False}, health=[LOOK])
    output = site.apply("--waves", "1,rest", "--soak", "1ms")
    assert "wave 2 starts: b, c" in output
    assert output.count(" soaks: ") == 2


def test_a_check_names_the_waves_of_its_apply(site):
    site.playbook(WRITE, vars={"value": 1}, rollout={"waves": [1, "rest"]})
    started = json.loads(site.run("check", "site.yml", "--output", "json").splitlines()[0])
    assert [wave["targets"] for wave in started["rollout_of_apply"]["waves"]] == [["a"], ["b", "c"]]
    assert started.get("rollout") is None


def test_a_typo_in_a_variable_of_the_health_check_reaches_one_target(site):
    site.playbook(WRITE, health=[sh("test {{ value }} = good")], vars={"value": "bad"})
    site.apply("--waves", "1,rest", "--soak", "0", code=1)
    assert values(site) == ["bad", "-", "-"]


@pytest.mark.parametrize("flags", [(), ("--processes", "2")], ids=len)
def test_the_first_check_is_the_whole_run_of_an_up_to_date_target(site, flags):
    read = {**sh("seq 450; echo x >> read-{{ target.name }}"), "read_only": True, "throttle": 1}
    site.playbook(read, WRITE, health=[LOOK], vars={"value": 1})
    site.write("a", "1\n")
    output = site.apply("--waves", "1", "--soak", "0", "--run-id", "first", *flags)
    assert "2 to change in 2 waves, 1 up to date" in output
    assert "proves nothing" not in output
    assert site.read("read-a") == "x\n"
    events = [*map(json.loads, site.read(".preflight/runs/first/events.ndjson").splitlines())]
    for name, status in (("a", "ok"), ("b", "changed")):
        own = [event for event in events if event.get("target") == name]
        assert [each["status"] for each in own if each["type"] == "task_finished"] == ["ok", status]
        lines = [line["text"] for event in own for line in event.get("lines", ())]
        assert lines == [str(number) for number in range(1, 451)]
    site.run("status", "--exit-code")
    assert "nothing to change, 3 up to date" in site.apply("--soak", "1h", *flags)


def test_before_the_change_a_check_is_retried_only_once(site):
    check = {**sh("test -e a || ! echo x >> failures"), "retries": 3}
    site.playbook(WRITE, health=[check], vars={"value": 1})
    site.apply("--waves", "1", "--soak", "0", "-t", "a")
    assert site.read("failures") == "x\nx\n"
    site.playbook(WRITE, health=[sh("false")], vars={"value": 1})
    output = site.apply("--waves", "1", "--soak", "0", "-t", "a", code=1)
    assert "nothing to change, 1 up to date but not passing a health check" in output


def test_an_item_that_failed_before_does_not_halt(site):
    check = {**sh("test {{ item }} != {{ room }}"), "for_each": [1, 2]}
    rooms = enumerate("abc", 1)
    hosts = [{"name": name, "transport": "local", "vars": {"room": room}} for room, name in rooms]
    site.write("preflight.yml", json.dumps({"inventory": {"hosts": hosts}}))
    site.playbook(WRITE, health=[check], vars={"value": 1})
    assert "halted" not in site.apply("--waves", "1,rest", "--soak", "0", code=1)
    assert values(site) == ["1"] * 3


def test_new_content_of_a_plugin_goes_to_one_target_first(site):
    site.write("feed", "good")
    site.write("plugins/preflight-plugin-feed", FEED)
    (site.folder / "plugins/preflight-plugin-feed").chmod(0o755)
    params = {"path": "{{ target.name }}", "feed": str(site.folder / "feed")}
    site.playbook({"module": "feed", "params": params}, health=[LOOK])
    site.apply("--waves", "1,rest", "--soak", "0", "--processes", "2", code=1)
    assert sorted(value.split()[0] for value in values(site)) == ["-", "bad", "good"]


def write_on_b(path):
    """Return a task that writes a file after the first target has been updated."""
    script = f"mkdir -p $(dirname {path}); echo new > {path}"
    return {**sh(script), "when": "target.name == 'b'"}


@pytest.mark.parametrize(
    ("task", "litter"),
    [
        (sync_films(exclude=["Thumbs.db"]), "films/Thumbs.db"),
        (sync_films(exclude=["@eaDir/"]), "films/@eaDir/intro"),
        (sync_films(exclude="{{ ['*.tmp'] + ['*.log'] }}"), "films/a.log"),  # as in linux-app
        (sync_films(exclude=["{{ item }}"]) | {"for_each": ["*.log"]}, "films/a.log"),
    ],
    ids=["file", "folder", "template", "loop"],
)
def test_an_excluded_file_is_no_edit_during_the_rollout(site, task, litter):
    site.write("films/intro", "good\n")
    site.playbook(write_on_b(litter), task, health=[LOOK])
    site.apply("--waves", "1", "--soak", "0")
    assert site.read(litter) == "new\n"
    assert site.read("copies/c/intro") == "good\n"


@pytest.mark.parametrize("flags", [(), ("--processes", "2")], ids=len)
def test_a_file_that_is_not_excluded_is_an_edit_during_the_rollout(site, flags):
    site.write("films/intro", "good\n")
    site.playbook(write_on_b("films/outro"), sync_films(exclude=["*.log"]), health=[LOOK])
    output = site.apply("--waves", "1", "--soak", "0", *flags, code=1)
    assert "films was edited during the rollout" in " ".join(output.split())
    assert not site.read("copies/b/intro")


def test_a_folder_is_compared_only_under_the_same_excludes(site):
    for name in "abc":
        site.write(f"films/{name}", name)
    everything = sync_films(dest="all/{{ target.name }}")
    site.playbook(sync_films(exclude=["{{ target.name }}"]), everything, health=[LOOK])
    site.apply("--waves", "1", "--soak", "0")
    assert site.read("copies/c/a") == "a"
