"""``apply --waves`` and ``retry`` through the command line."""

import signal

import pytest

from tests.support.command import RunningCommand
from tests.support.site import Site, sh

WRITE = {"name": "Write", "file": {"dest": "{{ target.name }}", "content": "{{ value }}\n"}}
LOOK = {"name": "Look", "shell": {"script": "! grep -q bad {{ target.name }}"}}


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path)
    site.targets("a", "b", "c")
    return site


def values(site):
    return [(site.read(name) or "-").strip() for name in "abc"]


def cancel_in_first_soak(site):
    arguments = ["apply", "site.yml", "--waves", "1,rest", "--soak", "1h"]
    with RunningCommand(site.folder, arguments, events=True) as command:
        command.wait_for("wave_changed", state="soaking")
        command.send(signal.SIGINT)
        assert command.finish() == 130


@pytest.mark.full_for("2")
@pytest.mark.parametrize("flags", [(), ("--processes", "2")], ids=len)
def test_a_retry_does_not_pass_the_canary_with_outdated_content(site, flags):
    site.write("page", "old\n")
    site.playbook({"file": {"dest": "{{ target.name }}", "src": "page"}}, health=[LOOK])
    cancel_in_first_soak(site)
    site.write("page", "new\n")
    output = site.run("retry", "--soak", "0", *flags, code=3)
    assert "source files have changed" in output
    assert "preflight retry" not in output
    assert values(site) == ["old", "-", "-"]
    site.write("page", "old\n")
    site.run("retry", *flags)
    assert values(site) == ["old"] * 3


def test_a_retry_without_a_fix_halts_again_and_names_the_cause_once(site):
    site.playbook(
        WRITE,
        health=[sh("! grep -q page-b {{ target.name }}")],
        vars={"value": "page-{{ target.name }}"},
    )
    assert "halted  in wave 2: b is unhealthy" in site.apply("--waves", "1", "--soak", "0", code=1)
    assert "1 unhealthy" in site.run("status")
    output = site.run("retry", code=1)
    assert "before your edit" not in output
    assert "1 finished in an earlier run" in output
    assert "-t '!b'" in output
    log, report = output.split("\n\n", 1)
    assert log.count("b is unhealthy") == report.count("b is unhealthy") == 1
    assert report.count("exit code") == 1  # the cause
    assert "preflight apply site.yml --waves 1" in output
    assert values(site) == ["page-a", "page-b", "-"]


def test_bad_options_are_reported_before_any_change(site):
    site.playbook(WRITE, rollout={"waves": "0,rest", "soak": 5, "max_failed": "few"}, soak="2m")
    output = site.apply(code=2)
    for part in ("not a size", "not a duration", "not a number of targets", "under a playbook's"):
        assert part in output
    site.playbook(WRITE, vars={"value": 1})
    assert "wave 'd': " in site.apply("--waves", "1,d", "--soak", "0", code=2)
    assert values(site) == ["-"] * 3


def sync_films(**params):
    return {"sync": {"src": "films", "dest": "copies/{{ target.name }}", **params}}


def test_an_edit_halts_before_the_next_target_although_dest_needs_a_result(site):
    site.write("films/intro", "good\n")
    site.playbook(
        {**sh("echo copies"), "register": "where", "read_only": True},
        sh("touch begun-{{ target.name }}", creates="begun-{{ target.name }}"),
        sync_films(dest="{{ where.stdout }}/{{ target.name }}", exclude=["*.log"]),
        {**sh("echo new > films/intro"), "when": "target.name == 'a'"},
        health=[LOOK],
    )
    output = site.apply("--waves", "1", "--soak", "0", code=1)
    assert "films was edited during the rollout" in " ".join(output.split())
    assert site.read("copies/a/intro") == "good\n"
    assert site.read("begun-b") is None
