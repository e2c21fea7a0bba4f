"""The expensive tests of ``../ci/test_all_or_nothing.py``."""

import os
import shutil
from unittest import mock

import pytest
from msgspec.structs import replace

from preflight.events import TaskFinished
from preflight.records.run_folders import list_runs
from preflight.request import Request, read_reviewed, retry_request, write_reviewed
from preflight.targets.local.target import LocalTarget
from preflight.transfers.staging import Staging
from tests.support.reviews import ReviewedSite
from tests.unit.preflight.run.review.ci.test_all_or_nothing import (
    CLEANERS,
    approved,
    release_tasks,
    run,
    sync,
    text,
    whole_reports,
    write,
)
from tests.unit.preflight.run.review.ci.test_all_or_nothing import site as site


@pytest.mark.parametrize("keep", [[], ["*.jpg"]])
async def test_file_of_the_player_is_named_and_can_be_kept(site, keep):
    site.write("films/old", "")
    tasks = {"stop": run("touch stopped"), "films": sync("films", keep=keep)}
    review = await approved(site, tasks)
    thumbnail = site.write("films/thumb.jpg", "")
    applied = await site.run(review=review)
    assert (applied.code, site.read("stopped")) == ((0, "") if keep else (3, None))
    if not keep:
        assert applied.refusals["films"].startswith(f"{thumbnail} changed since the review")
        assert "keep" in applied.refusals["films"]


@pytest.mark.parametrize("edit", [{"when": "false"}, write("a", "other")])
async def test_edited_task_is_named(site, edit):
    review = await approved(site, {"first": write("b"), "note": write("a")})
    site.playbook({"first": write("b"), "note": write("a") | edit})
    assert (await site.run(review=review)).refusals["note"].startswith("the task changed")


async def test_restart_that_only_this_controller_knows_is_explained(site, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", "/dev/null")  # the target can keep no note
    restart = {"on_change": ["conf"], **run("touch restarted")}
    load = run("cp nas loaded", creates="loaded")
    site.playbook({"conf": write("conf"), "import": load, "restart": restart})
    assert (await site.run()).code == 1
    site.write("nas", "")
    site.write("loaded", "half")
    clone = ReviewedSite(site.folder / "films", site.root)
    shutil.copy(site.folder / "site.yml", clone.folder)
    refusals = (await site.run(review=(await clone.check()).approve())).refusals
    assert list(refusals) == ["import", "restart"]
    assert all("only this controller" in message for message in refusals.values())
    applied = await site.run(review=(await site.check()).approve())
    assert (applied.code, site.read("restarted")) == (0, "")


async def test_review_applies_again_after_its_command_has_failed(site):
    review = await approved(site, {"import": run("cp nas loaded", creates="loaded")})
    assert (await site.run(review=review)).code == 1
    site.write("nas", "")
    assert (await site.run(review=review)).code == 0


@pytest.mark.parametrize("keys", [{}, {"ignore_errors": True}, {"for_each": [1]}])
async def test_later_difference_fails_the_task_and_approved_always_tasks_run(site, keys):
    always = {name: {"always": True, **run(f"touch {name}")} for name in ("start", "unticked")}
    site.playbook({"a": write("a"), "b": write("b") | keys, "c": write("c"), **always})
    review = (await site.check()).approve(untick=["unticked"])

    def edit(event):
        if isinstance(event, TaskFinished) and event.name == "a":
            site.write("b", "mine")

    applied = await site.run(edit, review=review)
    assert (applied.code, applied.tasks["b"].status, site.read("b")) == (3, "failed", "mine")
    assert sorted(os.listdir(site.root)) == ["a", "b", "start"]


async def test_partly_finished_sync_is_explained(site):
    old = site.write("films/old", "")
    review = await approved(site, {"films": sync("films")})
    old.unlink()
    assert "only some of the approved changes" in (await site.run(review=review)).refusals["films"]


@pytest.mark.parametrize("name", ["Thumbs.db", "new"])
async def test_changed_file_of_a_source_folder_is_named(site, name):
    (site.folder / "films/new").chmod(0o644)
    (site.folder / "films/same").touch()
    review = await approved(site, {"films": sync("films", exclude=["*.psd", "{{ 'Thumbs.db' }}"])})
    (site.folder / "films" / name).write_text("other")
    refusal = (await site.run(review=review)).refusals["films"]
    assert refusal.startswith(f"the source films, its file films/{name} changed")


@pytest.mark.parametrize("reader", [None, "link", "task"])
async def test_excluded_file_voids_a_review_only_if_something_reads_it(site, reader):
    tasks = {"films": sync("films", exclude=["Thumbs.db", "*.psd"])}
    (site.folder / "films/a.psd").write_text("old")
    if reader == "link":
        (site.folder / "films/link").symlink_to("a.psd")
    if reader == "task":
        tasks["all"] = sync("all")
    review = await approved(site, tasks)
    for name in ("Thumbs.db", "a.psd"):
        (site.folder / "films" / name).write_text("other")
    assert (await site.run(review=review)).code == (3 if reader else 0)
    assert (site.root / "films/new").exists() == (reader is None)


LINK = {"symlink": {"path": "{{ root }}/current", "to": "winter"}}


@pytest.fixture
def winter_film(site):
    site.write("summer/films/new", "new")
    (site.root / "current").symlink_to("summer")
    return site.write("winter/films/old", "")


@pytest.mark.parametrize("clean", CLEANERS)
async def test_files_behind_a_switched_link_are_shown_and_compared(site, winter_film, clean):
    site.playbook({"link": LINK, "clean": clean})
    check = await site.check()
    assert all(str(winter_film) in shown for shown in whole_reports(check))
    added = site.write("winter/films/added", "")
    if "sync" in clean:  # the removal of the whole folder covers it
        assert str(added) in (await site.run(review=check.approve())).refusals["clean"]
        added.unlink()
    assert ((await site.run(review=check.approve())).code, winter_film.exists()) == (0, False)


@pytest.mark.parametrize("clean", CLEANERS)
async def test_files_behind_a_link_that_a_command_switches_are_kept(site, winter_film, clean):
    review = await approved(site, {"link": run("ln -sfn winter current"), "clean": clean})
    applied = await site.run(review=review)
    assert (applied.outcomes["clean"], winter_film.exists()) == ("not-as-reviewed", True)


@pytest.mark.parametrize("clean", CLEANERS)
@pytest.mark.parametrize("is_linked", [False, True])
async def test_own_files_behind_a_link_may_be_deleted(site, clean, is_linked):
    if is_linked:
        (site.root / "winter").mkdir()
        (site.root / "current").symlink_to("winter")
    unpack = run("mkdir -p winter/films; touch winter/films/own")
    review = await approved(site, {"unpack": unpack, "link": LINK, "clean": clean})
    assert ((await site.run(review=review)).code, site.read("winter/films/own")) == (0, None)


@pytest.mark.parametrize("module", ["shell", "powershell"])
@pytest.mark.parametrize("keys", [{}, {"for_each": [1, 2]}, {"when": "it.rc == 0"}])
async def test_commands_and_urls_are_whole_but_for_credentials(site, module, keys):
    script = "echo padding\n" * 1100 + "login password=hunter2; rm -rf recordings"
    url = "http://me:hunter2@127.0.0.1:9/get?token=hunter2&version=2.4"
    get = {"download": {"url": url, "dest": "{{ root }}/player"}}
    ask = {"register": "it", **run("true")}
    site.playbook({"get": get, "ask": ask, "tidy": {module: {"script": script}, **keys}})
    check = await site.check()
    for shown in whole_reports(check):
        assert "login password=******; rm -rf recordings" in shown
        assert "@127.0.0.1:9/get?token=******&version=2.4" in shown
        assert "hunter2" not in shown
    assert "-v shows all" in text(check)


async def test_failure_beside_a_later_difference_exits_with_1(site):
    start = {"always": True, **run("false")}
    review = await approved(site, {"a": write("a"), "b": write("b"), "start": start})

    def edit(event):
        if isinstance(event, TaskFinished):
            site.write("b", "mine")

    applied = await site.run(edit, review=review)
    assert (applied.code, applied.outcomes["b"]) == (1, "not-as-reviewed")


@pytest.mark.parametrize("task", [write("current/films/new"), sync("current/films", delete=False)])
async def test_edit_behind_a_switched_link_is_kept(site, winter_film, task):
    review = await approved(site, {"link": LINK, "task": task})
    mine = site.write("winter/films/new", "mine")
    assert str(mine) in (await site.run(review=review)).refusals["task"]
    mine.unlink()
    assert [(await site.run(review=review)).code for _ in range(2)] == [0, 0]


async def test_diff_before_a_switched_link_is_only_for_comparison(site, winter_film):
    site.write("summer/films/stays", "")
    site.playbook({"link": LINK, "clean": CLEANERS[0]})
    for shown in whole_reports(await site.check())[:2]:
        assert f"{winter_film.parent}, whose diff is not yet known" in shown
        assert "only for comparison" in shown
        assert "1 possible deletion" in shown


@pytest.mark.parametrize(("new", "code"), [("other/app", 0), ("releases/2/app", 3)])
async def test_check_warns_of_deletions_whose_folder_is_unknown(site, new, code):
    site.write("releases/1/app", "")
    look = {"register": "it", "read_only": True, **run("ls -d {{ root }}/releases/*")}
    remove = {"directory": {"path": "{{ item }}", "ensure": "absent"}}
    prune = {"for_each": "{{ it.stdout_lines }}", **remove}
    site.playbook({"a": write(new), "look": look, "prune": prune})
    check = await site.check()
    assert "its path is not known yet" in text(check)
    assert ((await site.run(review=check.approve())).code, site.read(new)) == (code, "new")


async def test_pruning_does_not_leave_its_folder(site):
    site.write("other/film", "mine")
    tasks = release_tasks(site) | {"look": {"register": "old", **run("echo ../other")}}
    applied = await site.run(review=await approved(site, tasks))
    assert (applied.code, site.read("other/film")) == (3, "mine")


@pytest.mark.parametrize(("keys", "untick"), [({"when": "1 == 2"}, []), ({}, ["prune"])])
async def test_pruning_that_will_not_run_is_no_obstacle(site, keys, untick):
    site.playbook(release_tasks(site, **keys))
    applied = await site.run(review=(await site.check()).approve(untick=untick))
    assert (applied.code, site.read("releases/1/app"), site.read("restarted")) == (0, "", "")


async def test_new_folder_that_a_result_names_may_be_synced(site):
    tasks = {"ask": {"register": "it", **run("echo 4")}, "films": sync("{{ it.stdout }}")}
    applied = await site.run(review=await approved(site, tasks))
    assert (applied.code, site.read("4/new")) == (0, "new")


@pytest.mark.parametrize(("tasks", "code"), [({"a": ""}, 3), ({}, 0)])
async def test_approved_target_that_is_gone_is_no_success(site, tasks, code):
    review = await approved(site, {"a": write("a")})
    applied = await site.run(review=replace(review, approved={**review.approved, "gone": tasks}))
    assert (applied.code, site.read("a")) == (code, "new")


@pytest.mark.parametrize("params", [{}, {"mode": "0600"}, {"show_diff": False}])
async def test_unchecked_task_shows_its_condition_and_public_content(site, params):
    note = {"when": "it.rc == 0", "file": write("a", "playlist")["file"] | params}
    site.playbook({"ask": {"register": "it", **run("true")}, "note": note})
    for shown in whole_reports(await site.check()):
        assert "when: it.rc == 0" in shown
        assert ("playlist" in shown) == (not params)


async def test_long_sync_names_every_file(site):
    for number in range(201):
        (site.folder / f"films/{number}").touch()
    last = site.write("films/new", "mine")
    site.playbook({"films": sync("films")})
    check = await site.check()
    for shown in whole_reports(check):
        assert f"also changes {last}" in shown
        assert f"also creates {last.parent}/99" in shown
    assert f"2 more changes in {last.parent}\n" in text(check, verbose=True)


@pytest.mark.parametrize("typed", ["site.yml", "/moved/checkout/site.yml"])
async def test_playbook_is_found_from_another_folder_or_checkout(site, monkeypatch, typed):
    review, saved = await approved(site, {"a": write("a")}), site.folder / "seen.json"
    write_reviewed(Request(playbook=typed, review=review), saved)
    monkeypatch.chdir(site.root)
    assert read_reviewed(saved).playbook == site.folder / "site.yml"


async def test_update_takes_no_more_calls_than_a_check_and_a_plain_apply(site, monkeypatch):
    calls = mock.create_autospec(LocalTarget.exec, side_effect=LocalTarget.exec)
    monkeypatch.setattr(LocalTarget, "exec", calls)
    before = {"a": write("a"), "b": write("b"), "films": sync("films")}
    later = {"c": write("c"), "install": run("touch x", creates="x"), "clean": CLEANERS[1]}
    site.playbook({**before, "stop": run("true"), **later})

    def reset():
        shutil.rmtree(site.root)
        for name in ("a", "b", "c", "films/old", "current/films/old"):
            site.write(name, "old")

    reset()
    await site.run()
    reset()
    review = (await site.check()).approve()
    budget = calls.call_count
    assert (await site.run(review=review)).code == 0
    assert 0 < calls.call_count - budget <= budget


def set_line(name, line):
    return {"file_line": {"path": "{{ root }}/" + name, "line": line, "like": line[0] + "=*"}}


def copy_of_gate():
    """Return a task that runs no program, and fails in the apply while ``gate`` says no."""
    validate = ["grep", "-q", "yes", "{{ root }}/gate", "%s"]
    return {"file": {"dest": "{{ root }}/gated", "content": "new", "validate": validate}}


async def retry_after_failure(site, first, last, *, meanwhile=lambda: None):
    """Apply a review of ``first``, a task that fails, and ``last``. Return the retry's run."""
    site.write("gate", "no")
    review = await approved(site, {"first": first, "gate": copy_of_gate(), "last": last})
    applied = await site.run(review=review)
    assert (applied.outcomes["first"], applied.outcomes["gate"]) == ("changed", "failed")
    site.write("gate", "yes")
    meanwhile()
    return await site.run(review=review, retry=retry_request(list_runs(site.folder)[0], []).retry)


@pytest.mark.parametrize(
    ("first", "last", "name", "content"),
    [
        (set_line("conf", "a=2"), set_line("conf", "b=2"), "conf", "a=2\nb=2\n"),
        (run("sed -i s/a=1/a=2/ conf"), set_line("conf", "b=2"), "conf", "a=2\nb=2\n"),
        (LINK, set_line("current/conf", "b=2"), "winter/conf", "b=2\n"),
        (LINK, sync("current/trailers"), "winter/trailers/new", "new"),
        (write("setup"), {"file": {"dest": "{{ root }}/setup", "ensure": "absent"}}, "setup", None),
    ],
)
async def test_retry_is_not_refused_for_the_work_of_its_run(site, first, last, name, content):
    site.write("conf", "a=1\nb=1\n")
    site.write("summer/conf", "b=2\n")
    site.write("summer/trailers/old", "")
    site.write("winter/conf", "b=1\n")
    (site.root / "current").symlink_to("summer")
    retried = await retry_after_failure(site, first, last)
    assert (retried.refusals, retried.code, site.read(name)) == ({}, 0, content)


@pytest.mark.parametrize(
    ("first", "last", "name"),
    [
        (run("true"), sync("films"), "films/mine"),
        (LINK, sync("current/films"), "winter/films/mine"),
        (write("other"), write("conf"), "conf"),
    ],
)
async def test_retry_keeps_a_file_that_someone_wrote_after_the_failure(site, first, last, name):
    for folder in ("films", "summer/films", "winter/films"):
        site.write(f"{folder}/new", "old")
    (site.root / "current").symlink_to("summer")
    retried = await retry_after_failure(site, first, last, meanwhile=lambda: site.write(name, "me"))
    assert (list(retried.refusals), site.read(name)) == (["last"], "me")


@pytest.mark.parametrize("module", ["sync", "archive"])
@pytest.mark.parametrize("name", ["new", "old"])
async def test_edit_during_an_upload_is_kept(site, module, name):
    site.write("films/new", "outdated")
    site.write("films/old", "")
    shutil.make_archive(str(site.folder / "films"), "zip", site.folder / "films")
    source = "films.zip" if module == "archive" else "films"
    review = await approved(site, {"films": {module: sync("films", src=source)["sync"]}})
    fill = Staging.fill

    async def edit_and_fill(*args):
        site.write(f"films/{name}", "edited by hand")
        return await fill(*args)

    with mock.patch.object(Staging, "fill", edit_and_fill):
        applied = await site.run(review=review)
    assert (applied.code, site.read(f"films/{name}")) == (3, "edited by hand")
    assert applied.tasks["films"].error.startswith(f"{site.root}/films/{name} changed")


@pytest.mark.parametrize("task", [write("conf"), set_line("conf", "a=2")])
async def test_reports_show_a_validator(site, task):
    site.write("conf", "")
    ((module, params),) = task.items()
    site.playbook({"conf": {module: {**params, "validate": ["check-player-conf", "%s"]}}})
    assert all("check-player-conf" in shown for shown in whole_reports(await site.check()))
