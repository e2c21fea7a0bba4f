"""The expensive tests of ``../test_halt_views.py``."""

import json
import shlex
import shutil
import socket

import pytest

from tests.e2e.rollouts.test_halt_views import offer
from tests.e2e.rollouts.test_halt_views import site as site
from tests.support.command import RunningCommand
from tests.support.halted_site import FLAGS, OPEN, halted_site


def status(site):
    return {row["name"]: row for row in json.loads(site.run("status", "--output", "json"))}


def test_a_refused_apply_offers_a_rollout_that_goes_on_after_a_false_alarm(site):
    site.write("false-alarm", "")
    output = site.apply(code=1)
    assert "! Left alone: b, c" in output
    assert OPEN in output
    assert status(site)["b"]["state"] != "failed"
    assert offer(output) == ["apply", "site.yml", *FLAGS]
    site.run(*offer(output))
    assert [row["halts"] for row in status(site).values()] == [[], [], []]


def test_no_rollout_is_offered_that_overlooks_the_broken_machine(site):
    assert offer(site.run("check", "site.yml", "-t", "b,c", code=1)) == ["check", "site.yml"]
    assert offer(site.apply("-t", "b,c", code=1)) == ["check", "site.yml"]
    assert offer(site.apply("-t", "!a", code=1)) == ["apply", "site.yml", "-t", "!a", *FLAGS]


def test_after_a_colleagues_repair_neither_verdict_nor_halt_nor_flags_remain(site):
    site.apply(*FLAGS, code=1)
    site.run("check", "site.yml", code=1)
    assert status(site)["a"]["condition"] == "unhealthy"
    site.edit("site.yml", "volume=bad", "volume=5")
    records = (site.folder / ".preflight").rename(site.folder / ".own")
    site.apply(*FLAGS)
    (site.folder / ".preflight").rename(site.folder / ".colleague")
    records.rename(site.folder / ".preflight")
    site.edit("site.yml", "volume=5", "volume=6")
    assert offer(site.run("check", "site.yml")) == ["apply", "site.yml"]
    row = status(site)["a"]
    assert (row["condition"], row["halts"]) == ("unknown", [])
    assert "preflight health site.yml" in site.run("status")
    site.run("health", "site.yml")
    assert "preflight health" not in site.run("status")


def test_a_rollout_that_halts_again_names_the_earlier_change(site):
    site.edit("site.yml", "home", "news")
    output = site.apply(*FLAGS, code=1)
    assert "a halt is open at a, where a rollout with Page, Player stopped" in site.run("status")
    assert "if the earlier rollout's change is not the cause" in output
    assert offer(output) == ["apply", "site.yml", *FLAGS]
    site.edit("site.yml", "volume=bad", "volume=5")
    assert "A halt is open" not in site.apply(*FLAGS)


def test_a_broken_machine_goes_last_once_others_have_gone_on_and_is_still_named(tmp_path):
    site = halted_site(tmp_path / "site", old_page="old")
    site.edit("site.yml", "volume=bad", "volume=4")
    site.apply("-t", "!a", *FLAGS)
    site.edit("site.yml", "home", "news")
    output = site.apply("--tags", "page", *FLAGS, code=1)
    assert "wave 1 starts: b" in output
    assert "Still unhealthy since an earlier rollout: a" in output


def test_a_check_and_then_the_status_show_the_halt(site):
    output = site.run("check", "site.yml", code=1)
    assert output.count(OPEN) == 1
    assert "Fix or revert the change first" in output
    assert offer(output) == ["apply", "site.yml", *FLAGS]
    table = site.run("status", "--exit-code", code=4)
    assert table.count(OPEN) == 1
    row = status(site)["b"]
    assert (row["state"], row["configuration"], row["pending"]) == ("pending", "pending", 1)
    assert [(each["kind"], each["broke"]) for each in row["halts"]] == [("held", "a")]


@pytest.mark.parametrize("has_record", [True, False])
def test_the_table_explains_a_halt_once_and_the_other_forms_keep_the_whole_text(
    tmp_path, has_record
):
    site = halted_site(tmp_path / "site", has_record=has_record)
    if not has_record:
        site.run("check", "site.yml", code=1)
    table = site.run("status")
    rows = {line.split()[0]: line for line in table.splitlines()}
    assert rows["b"].endswith("  waits for the halt at a")
    assert rows["c"].endswith("  waits for the halt at a")
    assert (table.count(OPEN), table.count("fix")) == (1, 1)
    assert site.run("status", "b", "c").count(f"{OPEN}: fix or revert") == 1
    assert f"{OPEN}: fix or revert" in site.run("status", "b").splitlines()[1]
    assert site.run("status", "--output", "csv").count(OPEN) == 3


def test_the_apply_that_is_offered_after_a_halt_keeps_the_waves_and_the_soak(tmp_path):
    site = halted_site(tmp_path / "site", has_record=True)
    same_apply = ["apply", "site.yml", *FLAGS]
    assert offer(site.run("retry", code=1)) == same_apply
    assert offer(site.apply(*FLAGS, code=1)) == same_apply
    assert offer(site.apply(code=1)) == same_apply
    output = site.apply("-t", "b,c", *FLAGS, code=1)
    assert f"without a: preflight apply site.yml -t b,c -t '!a' {' '.join(FLAGS)}\n" in output


def test_the_status_shows_a_halt_at_once_and_after_an_edit(tmp_path):
    site = halted_site(tmp_path / "site", has_record=True)
    site.edit("site.yml", "volume=bad", "volume=5")
    assert site.run("status").count(OPEN) == 1
    output = site.run("check", "site.yml", "--save", "r.json", code=1)
    assert offer(output) == ["apply", "--reviewed", "r.json", *FLAGS]
    site.run(*offer(output))
    assert "halt" not in site.run("status")


def test_a_repaired_machine_shows_its_halt_in_the_status_and_in_watch(site):
    site.edit("site.yml", "volume=bad", "volume=4")
    assert OPEN in site.apply()
    assert site.run("status").count(OPEN) == 1
    a, b, _ = json.loads(site.run("watch", "--output", "json", code=4))["targets"]
    assert OPEN in a["problems"][0]["detail"]
    assert b["problems"] == []
    site.apply(*FLAGS)
    assert "halt" not in site.run("watch")


def test_a_check_of_other_tags_leaves_the_halt_in_the_status(site):
    site.run("check", "site.yml", code=1)
    site.run("check", "site.yml", "--tags", "page")
    assert site.run("status").count(OPEN) == 1


def test_a_later_page_is_not_said_to_have_broken_the_machine(site):
    site.edit("site.yml", "home", "news")
    site.apply(code=1)
    assert OPEN in site.run("status")


def test_with_the_broken_machine_off_the_offered_command_goes_on_without_it(site):
    site.edit("site.yml", "home", "news")
    site.apply(*FLAGS, code=1)
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        off = f'"a", "transport": "ssh", "address": "127.0.0.1", "port": {closed.getsockname()[1]}'
        site.edit("preflight.yml", '"a", "transport": "local"', off)
        site.edit("site.yml", "volume=bad", "volume=5")
        output = site.apply(*FLAGS, code=1)
        assert site.read("b") == "volume=4"
        site.run(
            *shlex.split(output.partition("To go on without a: preflight ")[2].splitlines()[0])
        )
    assert site.read("b") == site.read("c") == "volume=5"


def test_after_tags_have_bypassed_the_halt_the_offered_rollout_closes_it(site):
    site.edit("site.yml", "home", "news")
    command = ["apply", "site.yml", "-e", "x=1", *FLAGS]
    advice = f"another cause.\nTo close the halt: preflight {shlex.join(command)}\n"
    assert advice in site.apply("--tags", "page", "-e", "x=1", code=1)
    assert advice in site.run("retry", "-e", "x=1", code=1)
    assert advice in site.apply("--tags", "page", "-e", "x=1", *FLAGS, code=1)
    site.edit("site.yml", "volume=bad", "volume=5")
    assert "The halt is now closed at a\n" in site.run(*command)


def test_nobody_is_told_to_fix_a_machine_that_is_healthy_again(site):
    site.edit("site.yml", "volume=bad", "volume=4")
    output = site.apply()
    assert "To close the halt: " in output
    assert "Fix or revert" not in output
    assert "To close the halt, apply with" in site.run("check", "site.yml", "--output", "markdown")
    table = site.run("status")
    assert f"{OPEN}: apply in waves to close the halt" in table
    assert "fix or revert" not in table
    site.apply(*FLAGS)
    assert "**The halt is now closed at** a" in site.run("replay", "--output", "markdown")


@pytest.mark.parametrize("order", [("a", "b"), ("b", "a")])
def test_a_halt_that_a_colleague_closed_without_its_machine_is_not_shown_as_open(site, order):
    site.edit("site.yml", "volume=bad", "volume=5")
    site.apply("-t", "!a", *FLAGS)
    shutil.rmtree(site.folder / ".preflight")
    for name in order:
        site.run("check", "site.yml", "-t", name)
    assert "halt is open" not in site.run("status")
    output = site.run("watch", code=1)
    assert "a: pending: site.yml would change: Player\n" in output
    assert "halt is open" not in output + site.run("status")


def test_watch_does_not_count_machines_as_up_to_date_during_a_colleagues_soak(site):
    site.edit("site.yml", "volume=bad", "volume=5")
    site.apply(*FLAGS)
    site.edit("site.yml", "home", "news")
    rollout = ["apply", "site.yml", "--waves", "1,rest", "--soak", "1h"]
    with RunningCommand(site.folder, rollout, events=True) as apply:
        apply.wait_for("wave_changed", state="soaking")
        (site.folder / ".preflight").rename(site.folder / ".colleague")
        assert site.run("watch").endswith(" 1 up to date, 2 running\n")
