"""The expensive tests of ``../test_late_machines.py``."""

import json
import re
import shlex
import shutil

import pytest

from preflight.engine.concurrent_runs import find_active_runs, without_released
from preflight.project.inventory.loader import find_project
from preflight.records.last_seen import read_last_seen
from preflight.records.run_folders import list_runs
from preflight.status.answers import Configuration, configuration_of
from preflight.status.targets import fleet_status
from tests.e2e.ssh.test_late_machines import WAIT, WAVES, end_of_late, start_waiting
from tests.e2e.ssh.test_late_machines import team as team
from tests.support.command import RunningCommand
from tests.support.team import QUICK_RETRIES, Team
from tests.support.waiting import wait_until


@pytest.mark.parametrize("flags", [(), WAVES, ("--processes", "2")], ids=str)
def test_waiting_run_is_in_nobodys_way(team, flags):
    ana = team.clone("ana")
    run = start_waiting(team, ana, *flags)
    for busy in ((), ("--if-busy", "leave"), ("--if-busy", "wait")):
        other = team.start(ana, "apply", "other.yml", "--allow-offline", *busy)
        assert other.finish() == 0
        assert not any(event.get("code") == "target_busy" for event in other.events)
    assert end_of_late(team, run)["status"] == "ok"
    assert (run.finish(), team.page("late")) == (0, "1")


def outdate_run(team):
    """Return Ana's clone, after Bob's newer commit has kept her apply from the late machine."""
    ana, bob = team.clone("ana"), team.clone("bob")
    run = start_waiting(team, ana)
    team.commit(bob)
    assert team.start(bob, "apply", "site.yml", "-t", "early").finish() == 0
    assert end_of_late(team, run)["warning"] == "run_outdated"
    return ana


@pytest.mark.parametrize("way_out", ["advice", "retry", "flag"])
def test_retry_of_an_outdated_run_is_refused_until_the_pull(team, way_out):
    ana = outdate_run(team)
    retry = team.start(ana, "retry")
    end = end_of_late(team, retry)
    assert (retry.finish(), end.get("warning"), team.page("late")) == (1, "run_outdated", "")

    if way_out == "flag":
        command = ["retry", "--ignore-warning", "run_outdated"]
    else:
        team.pull(ana)
        _, *advised = shlex.split(re.findall("`(.*?)`", end["message"])[0])
        command = advised if way_out == "advice" else ["retry"]
    assert team.start(ana, *command).finish() == 0
    assert team.page("late") == ("1" if way_out == "flag" else "2")


def test_later_apply_that_the_run_has_seen_is_recorded_for_status(team):
    seen = read_last_seen(outdate_run(team))["early"]
    assert seen.last_change
    assert seen.newer_commit
    assert (seen.last_change.user, seen.newer_commit.user) == ("bob", "bob")


@pytest.mark.parametrize("flags", [(), ("--processes", "2")], ids=str)
def test_edit_during_the_wait_for_a_lock_is_not_delivered(team, flags):
    ana, bob, hold = team.clone("ana"), team.clone("bob"), team.folder / "hold-early"
    hold.touch()
    holder = team.start(ana, "apply", "site.yml", "-t", "early")
    wait_until(lambda: team.history("early"))
    run = team.start(bob, "apply", "site.yml", "--allow-offline", *flags)
    run.wait_for("target_busy")
    (bob / "page.txt").write_text("draft")
    hold.unlink()
    assert (holder.finish(), run.finish(), team.page("early")) == (0, 1, "1")
    message = run.wait_for("target_finished", target="early")["message"]
    assert "page.txt was edited while this run waited" in message


@pytest.mark.parametrize(
    ("flags", "page"), [((), "1"), (("-e", "notice=fire"), "")], ids=["repeat", "withdrawn notice"]
)
@pytest.mark.parametrize("other", ["ana", "bob"])
def test_only_a_repeat_stops_nothing(team, flags, page, other):
    clones = {name: team.clone(name) for name in ("ana", "bob")}
    run = start_waiting(team, clones["ana"], *flags)
    (team.folder / "page-early").write_text("drift")
    assert team.start(clones[other], "apply", "site.yml", "-t", "early").finish() == 0
    if other == "ana":  # her records must be enough
        team.switch_off("early")
    end_of_late(team, run)
    assert team.page("late") == page


def test_apply_from_before_the_run_stops_nothing(team):
    ana, bob = team.clone("ana"), team.clone("bob")
    assert team.start(bob, "apply", "site.yml", "-t", "early", "-e", "a=b").finish() == 0
    assert end_of_late(team, start_waiting(team, ana))["status"] == "ok"


def test_run_says_if_no_finished_machine_answers(team):
    run = start_waiting(team, team.clone("ana"))
    team.switch_off("early")
    assert end_of_late(team, run)["status"] == "ok"
    summaries = [event["summary"] for event in run.events if event["type"] == "diagnostic"]
    assert any(text.endswith("none of its other targets answers") for text in summaries)


@pytest.mark.parametrize("edit", ["draft", "commit"])
def test_edit_of_a_source_during_the_wait_is_not_delivered(team, edit):
    ana = team.clone("ana")
    run = start_waiting(team, ana)
    if edit == "commit":
        team.commit(ana)
    else:
        (ana / "page.txt").write_text("draft")
    assert "page.txt was edited while this run waited" in end_of_late(team, run)["message"]
    assert team.page("late") == ""
    assert team.start(ana, "apply", "site.yml", "-t", "late").finish() == 0
    assert team.page("late") == (ana / "page.txt").read_text()


def use_tasks(clone, *tasks):
    (clone / "site.yml").write_text(json.dumps({"tasks": tasks}))


def sync_build(team, clone, *, before=(), **params):
    """Let the playbook send the Git-ignored folder ``dist``."""
    (clone / ".git/info/exclude").write_text("dist\n")
    (clone / "dist").mkdir()
    (clone / "dist/index.html").write_text("release")
    dest = f"{team.folder}/site-{{{{ target.name }}}}"
    use_tasks(clone, *before, {"sync": {"src": "dist", "dest": dest, **params}})


@pytest.mark.parametrize("edit", ["ignored by Git", "new file", "without Git", "named by a fact"])
def test_late_machine_does_not_get_a_draft_that_git_does_not_track(team, edit):
    ana = team.clone("ana")
    sync_build(team, ana, src="dist/{{ facts.os.family }}" if "fact" in edit else "dist")
    build = ana / ("dist/linux" if "fact" in edit else "dist")
    build.mkdir(exist_ok=True)
    if edit == "without Git":
        shutil.rmtree(ana / ".git")
    run = start_waiting(team, ana)
    (build / ("new.html" if edit == "new file" else "index.html")).write_text("draft")
    message = end_of_late(team, run)["message"]
    assert f"{build.relative_to(ana)} was edited while this run waited" in message
    assert not (team.folder / "site-late").exists()


def test_edits_of_what_the_late_machine_does_not_get_stop_nothing(team):
    ana = team.clone("ana")
    dest = f"{team.folder}/{{{{ target.name }}}}"
    before = [
        {"file": {"src": "{{ target.name }}.txt", "dest": f"{dest}.txt"}},
        {"file": {"src": "page.txt", "dest": f"{dest}.a"}, "when": "facts.os.family == 'windows'"},
        {"file": {"src": "page.txt", "dest": f"{dest}.b"}, "tags": ["skipped"]},
    ]
    sync_build(team, ana, before=before, exclude=["{{ logs }}"])
    for name in team.names:
        (ana / f"{name}.txt").write_text(name)
    run = start_waiting(team, ana, "--skip-tags", "skipped", "-e", "logs=*.log")
    shutil.rmtree(ana / "dist")  # a build that gives the same files
    (ana / "dist").mkdir()
    (ana / "dist/index.html").write_text("release")
    for name in ("dist/build.log", "early.txt", "page.txt"):
        (ana / name).write_text("draft")
    assert end_of_late(team, run)["status"] == "ok"
    assert (team.folder / "site-late/index.html").read_text() == "release"


@pytest.mark.parametrize("has_draft", [False, True])
def test_what_the_run_builds_itself_is_no_edit(team, has_draft):
    ana = team.clone("ana")
    config = json.loads((ana / "preflight.yml").read_text())
    config["inventory"]["hosts"].append({"name": "here", "transport": "local"})
    (ana / "preflight.yml").write_text(json.dumps(config))
    build = {"shell": {"script": f"printf built >{ana}/dist/new"}, "when": "target.name == 'here'"}
    sync_build(team, ana, before=[build])
    run = start_waiting(team, ana)
    if has_draft:
        (ana / "dist/new").write_text("draft")
    assert end_of_late(team, run).get("warning") == ("run_outdated" if has_draft else None)
    assert (team.folder / "site-late/new").exists() != has_draft


@pytest.mark.parametrize(
    ("other", "applied"),
    [("bob", "notice.yml"), ("ana", "notice.yml"), ("bob", "all.yml"), ("bob", "other.yml")],
)
def test_apply_that_shares_a_playbook_file_withdraws_a_notice(team, other, applied):
    clones = {"ana": team.clone("ana")}
    (clones["ana"] / "site.yml").rename(clones["ana"] / "notice.yml")
    (clones["ana"] / "site.yml").write_text("import: [notice.yml]")
    (clones["ana"] / "all.yml").write_text("import: [site.yml]")
    team.commit(clones["ana"])
    clones["bob"] = team.clone("bob")
    run = start_waiting(team, clones["ana"], "-e", "notice=fire")
    (team.folder / "page-early").write_text("fire")
    assert team.start(clones[other], "apply", applied, "-t", "early").finish() == 0
    if other == "ana":  # her records must be enough
        team.switch_off("early")
    end_of_late(team, run)
    assert team.page("late") == ("2" if applied == "other.yml" else "")


@pytest.mark.parametrize("count", [5, 30])
def test_machines_that_come_on_one_by_one_cost_two_logins_each(servers, folder, count):
    with Team(folder, servers.isolated(), [f"pc{number}" for number in range(count)]) as team:
        ana = team.clone("ana")
        use_tasks(
            ana, {"file": {"src": "page.txt", "dest": f"{folder}/page-{{{{ target.name }}}}"}}
        )
        run = team.start(ana, *WAIT)
        for name in team.names:
            team.switch_on(name)
            run.wait_for("target_finished", target=name, status="ok")
        assert run.finish() == 0
        assert count <= sum(map(team.logins, team.names)) <= 2 * count


@pytest.mark.parametrize("is_rebooted", [False, True])
def test_open_login_notices_a_later_apply(servers, folder, is_rebooted):
    with Team(folder, servers.isolated(), ["early", "second", "late"]) as team:
        ana, bob = team.clone("ana"), team.clone("bob")
        team.switch_on("early")
        run = start_waiting(team, ana)
        team.switch_on("second")
        run.wait_for("target_finished", target="second", status="ok")
        if is_rebooted:
            team.switch_off("early")
            team.switch_on("early")
        team.commit(bob)
        assert team.start(bob, "apply", "site.yml", "-t", "early", "--if-busy=leave").finish() == 0
        assert (end_of_late(team, run)["warning"], team.page("late")) == ("run_outdated", "")


@pytest.mark.parametrize("name", ["site.yml", "preflight.yml"])
def test_edit_of_the_playbook_or_the_inventory_stops_the_run(team, name):
    ana = team.clone("ana")
    run = start_waiting(team, ana)
    (ana / name).write_text((ana / name).read_text() + "\n")
    assert f"{name} was edited while this run waited" in end_of_late(team, run)["message"]
    assert team.page("late") == ""


@pytest.mark.parametrize("is_retry", [True, False])
def test_run_without_finished_machines_asks_the_others(team, is_retry):
    ana, bob = team.clone("ana"), team.clone("bob")
    assert team.start(ana, "apply", "site.yml", "--allow-offline").finish() == 0
    run = team.start(ana, *(("retry", *WAIT[2:]) if is_retry else (*WAIT, "-t", "late")))
    run.wait_for("target_waiting")
    team.commit(bob)
    assert team.start(bob, "apply", "site.yml", "-t", "early").finish() == 0
    assert (end_of_late(team, run)["warning"], team.page("late")) == ("run_outdated", "")


@pytest.mark.parametrize(("targets", "page"), [("early", "1"), ("all", "")])
def test_variables_of_a_later_apply_count_for_the_machines_that_it_selects(team, targets, page):
    ana = team.clone("ana")
    run = start_waiting(team, ana, "-t", "late")
    flags = "-t", targets, "-e", "a=b", "--allow-offline"
    assert team.start(ana, "apply", "site.yml", *flags).finish() == 0
    end_of_late(team, run)
    assert team.page("late") == page


def test_earlier_edits_and_those_of_other_files_stop_nothing(team):
    ana = team.clone("ana")
    (ana / "page.txt").write_text("on purpose")
    run = start_waiting(team, ana)
    (ana / "page.txt").touch()
    (ana / "other.yml").write_text("tasks: []")
    assert (end_of_late(team, run)["status"], team.page("late")) == ("ok", "on purpose")


def test_queued_run_does_not_keep_a_late_machine_from_the_run_that_it_waits_for(team):
    ana, hold = team.clone("ana"), team.folder / "hold-early"
    hold.touch()
    first = team.start(ana, *WAIT)
    first.wait_for("target_waiting")
    second = team.start(ana, "apply", "other.yml")
    second.wait_for("diagnostic", code="target_busy")
    team.switch_on("late")
    first.wait_for("target_finished", target="late", status="ok")
    hold.unlink()
    assert (first.finish(), second.finish()) == (0, 0)


def test_apply_with_a_barrier_keeps_its_offline_machines(team):
    ana = team.clone("ana")
    tasks = [{"shell": {"script": "true"}, "barrier": True}]
    (ana / "site.yml").write_text(json.dumps({"tasks": tasks}))
    team.start(ana, *WAIT).wait_for("target_waiting")
    assert team.start(ana, "apply", "other.yml", "-t", "late", "--if-busy", "leave").finish() == 2


def test_rollout_does_not_watch_released_machines(team):
    ana = team.clone("ana")
    often = "from preflight.run.rollout import watching; watching.WATCH_INTERVAL_S = 0.05"
    run = team.start(ana, *WAIT, *WAVES, prelude=often)
    run.wait_for("target_waiting")
    wait_until(lambda: not without_released(find_active_runs(ana, team.names, dry_run=False)))
    (team.folder / "broken-early").touch()
    assert team.start(ana, "apply", "other.yml", "-t", "early").finish() == 0
    assert (end_of_late(team, run)["status"], run.finish()) == ("ok", 0)


def test_report_offers_no_repeat_of_the_withdrawn_notice(team):
    ana = team.clone("ana")
    with RunningCommand(ana, [*WAIT, "-e", "notice=fire"], prelude=QUICK_RETRIES) as run:
        wait_until(lambda: team.history("early"))
        (team.folder / "page-early").write_text("fire")
        assert team.start(ana, "apply", "site.yml", "-t", "early").finish() == 0
        team.switch_on("late")
        outcome = run.end()
    assert "out of date" in outcome.out
    assert "notice=fire" not in outcome.out


def test_machine_that_an_apply_waits_for_is_not_running(team):
    ana = team.clone("ana")
    run = start_waiting(team, ana)
    wait_until(lambda: "late" in read_last_seen(ana))
    hosts = [host for host in find_project(ana).hosts if host.name == "late"]
    [status] = fleet_status(ana, hosts, list_runs(ana))
    assert (bool(status.active_run), configuration_of(status)) == (True, Configuration.BEHIND)
    assert end_of_late(team, run)["status"] == "ok"
