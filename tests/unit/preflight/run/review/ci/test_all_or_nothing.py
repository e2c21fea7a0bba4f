"""A target that differs stays untouched, is told why, and no report hides anything."""

import io
import os
import shutil
from unittest import mock

import pytest
from msgspec.structs import replace

from preflight.events import TargetUnreachableEvent, TaskFinished, encode
from preflight.modules.sync import SyncModule
from preflight.records.run_folders import list_runs
from preflight.request import retry_request
from preflight_tui.command.shared.formats.event_output import text_sink
from preflight_tui.command.shared.formats.junit import junit_sink
from preflight_tui.command.shared.formats.review import markdown_sink
from preflight_tui.views.review import review_text
from tests.support.reviews import ReviewedSite, Run


@pytest.fixture
def site(tmp_path):
    (tmp_path / "films").mkdir()
    (tmp_path / "films/new").write_text("new")
    return ReviewedSite(tmp_path)


def run(script, **params):
    return {"shell": {"script": script, "working_dir": "{{ root }}", **params}}


def write(name, content="new"):
    return {"file": {"dest": "{{ root }}/" + name, "content": content}}


def sync(folder, **params):
    return {"sync": {"src": "films", "dest": "{{ root }}/" + folder, "delete": True, **params}}


async def approved(site, tasks, **keys):
    site.playbook(tasks, **keys)
    return (await site.check()).approve()


def report(result, sink, **options):
    out = io.StringIO()
    show = sink(out, **options)
    for event in result.events:
        show(event)
    return out.getvalue().replace("\\", "")


def text(result, *, verbose=False, quiet=False):
    return report(result, text_sink, colour=False, verbose=verbose, quiet=quiet)


def whole_reports(result):
    finished = [encode(event).decode() for event in result.tasks.values()]
    return report(result, markdown_sink), text(result, verbose=True), "".join(finished)


@pytest.mark.parametrize("content", ["mine", "new"])
async def test_refusal_names_only_the_item_that_differs(site, content):
    review = await approved(site, {"notes": {"for_each": [*"abcde"], **write("{{ item }}")}})
    path = site.write("e", content)
    message = f"{path} changed since the review: check and review it again"
    assert (await site.run(review=review)).refusals == {"notes": message}


async def test_secret_with_a_computed_name_is_bound_and_named(site):
    note = write("a", "{{ it.stdout }}{{ secret('vars.' ~ 'pin') }}")
    site.playbook({"ask": {"register": "it", **run("echo")}, "note": note})
    pin = site.write("pin", "reviewed-pin")
    options = {"secret_vars": {"pin": f"@{pin}"}}
    review = (await site.check(**options)).approve()
    pin.write_text("swapped-pin")
    refusals = (await site.run(review=review, **options)).refusals
    assert refusals["note"].startswith("the secret vars.pin changed")


async def test_failing_check_before_an_approved_task_refuses_the_target(site):
    look = {"read_only": True, **run("test ! -e busy")}
    review = await approved(site, {"idle": look, "note": write("a")})
    site.write("busy", "")
    assert "its check now fails" in (await site.run(review=review)).refusals["idle"]


async def test_file_that_appears_during_a_sync_is_kept_and_named(site):
    site.write("films/old", "")
    restart = {"on_change": ["films"], **run("touch restarted")}
    review = await approved(site, {"films": sync("films"), "restart": restart})
    change, mine = SyncModule.change, site.root / "films/mine"

    async def add_file_and_change(*args):
        mine.touch()
        return await change(*args)

    with mock.patch.object(SyncModule, "change", add_file_and_change):
        applied = await site.run(review=review, run_id="first")
    assert applied.code == 3
    assert applied.tasks["films"].error.startswith(f"{mine} appeared")
    (first,) = (each for each in list_runs(site.folder) if each.run_id == "first")
    options = {"review": review, "retry": retry_request(first, []).retry}
    (refusal,) = (await site.run(**options)).refusals.values()
    assert refusal.startswith(str(mine))
    assert "plain apply" not in refusal
    mine.unlink()
    assert ((await site.run(**options)).code, site.read("restarted")) == (0, "")


CLEANERS = [
    sync("current/films"),
    {"directory": {"path": "{{ root }}/current/films", "ensure": "absent"}},
]


@pytest.mark.parametrize(("clean", "count"), zip(CLEANERS, [300, 301], strict=True))
async def test_deletions_are_all_listed_and_counted(site, clean, count):
    paths = [str(site.write(f"current/films/{number:03}", "")) for number in range(300)]
    site.playbook({"clean": clean})
    check = await site.check()
    assert all(path in shown for shown in whole_reports(check) for path in paths)
    assert f"-v shows them\n    {count} deletions" in text(check)
    assert f"{count} deletions" in report(check, markdown_sink)


async def test_waiting_is_not_an_error_and_an_error_is_not_waiting(site):
    site.write("a/in the way", "")
    tweak = {"file_line": {"path": "{{ root }}/conf", "regex": "1", "replace": "2"}}
    broken = {"ignore_errors": True, **write("a")}
    site.playbook({"b": write("b"), "broken": broken, "install": run("true"), "tweak": tweak})
    check = await site.check()
    for words in ("tweak waits", "broken ignored module_error", "1 ignored, 1 waiting"):
        assert words in text(check)
    assert report(check, markdown_sink).count("**error**") == 1
    assert report(check, junit_sink).count(">waits: ") == 1


@pytest.mark.parametrize(("content", "health"), [("other", "true"), ("new", "false")])
async def test_every_format_shows_a_refusal(site, content, health):
    review = await approved(site, {"a": write("a")}, health=[run("true")])
    site.playbook({"a": write("a", content)}, health=[run(health)])
    applied = await site.run(review=review)
    assert report(applied, junit_sink).count('<error type="not-as-reviewed"') == 1
    piped, markdown = text(applied, quiet=True), report(applied, markdown_sink)
    assert piped.startswith("refused  here: ")
    assert "1 machine not as reviewed." in markdown
    for shown in (piped, markdown):
        assert "changed since the review" in shown


def release_tasks(site, **keys):
    for number in "12":
        site.write(f"releases/{number}/app", "")
    look = {"register": "old", "read_only": True, **run("ls releases | sort -r | tail -n +3")}
    remove = {"directory": {"path": "{{ root }}/releases/{{ item }}", "ensure": "absent"}}
    return {
        "unpack": write("releases/3/app"),
        "look": look,
        "prune": {"for_each": "{{ old.stdout_lines }}", **remove, **keys},
        "restart": {"on_change": ["unpack"], **run("touch restarted")},
    }


@pytest.mark.parametrize("read_only", [False, True])
async def test_pruning_shows_and_compares_all_that_it_may_delete(site, read_only):
    tasks = release_tasks(site)
    tasks["look"]["read_only"] = read_only
    site.playbook(tasks)
    check = await site.check()
    assert all(f"{site.root}/releases/1/app" in shown for shown in whole_reports(check))
    assert "warning" not in text(check)
    added = site.write("releases/1/added", "")
    assert str(added) in (await site.run(review=check.approve())).refusals["prune"]
    added.unlink()
    site.write("releases/2/app", "in use")
    assert (await site.run(review=check.approve())).code == 0
    assert (sorted(os.listdir(site.root / "releases")), site.read("restarted")) == (["2", "3"], "")


async def test_pruning_keeps_a_file_that_appears_during_the_run(site):
    def add(event):
        if isinstance(event, TaskFinished) and event.name == "unpack":
            site.write("releases/1/added", "mine")

    applied = await site.run(add, review=await approved(site, release_tasks(site)))
    assert (applied.code, site.read("releases/1/added")) == (3, "mine")


async def test_retry_is_not_refused_for_the_release_that_its_run_has_added(site):
    tasks = release_tasks(site)
    shutil.rmtree(site.root / "releases/1")
    review = await approved(site, {"unpack": tasks["unpack"], "try": run("test -e go"), **tasks})
    assert (await site.run(review=review)).code == 1
    site.write("go", "")
    retry = retry_request(list_runs(site.folder)[0], []).retry
    applied = await site.run(review=review, retry=retry)
    assert (applied.code, site.read("restarted")) == (0, "")
    assert "already applied" not in text(applied)


async def test_second_apply_is_refused_unless_the_first_changed_nothing(site):
    review = await approved(site, {"a": write("a"), "restart": run("true")})
    mine = site.write("a", "mine")
    assert (await site.run(review=review)).code == 3
    mine.unlink()
    applies = [await site.run(review=review) for _ in range(2)]
    assert [applied.code for applied in applies] == [0, 1]
    reports = [text(applied, quiet=True) for applied in applies]
    assert ["has already applied this review" in shown for shown in reports] == [False, True]


async def test_refusal_names_the_first_apply_of_the_review(site):
    review = await approved(site, {"restart": run("true")})
    await site.run(review=review)
    first = list_runs(site.folder)[0].run_id
    await site.run(review=review, ignored_warnings=["review_already_applied"])
    assert f"run {first} has already applied" in text(await site.run(review=review), quiet=True)


async def test_variable_of_a_health_check_is_named_and_its_secret_is_not_hashed(site):
    health = [run("true"), run("test {{ port }}{{ pin }}")]
    site.playbook({"a": write("a")}, health=health, vars={"port": 1})
    reviews = []
    for pin in ("first-pin", "second-pin"):
        options = {"secret_vars": {"pin": f"@{site.write('pin', pin)}"}}
        reviews.append((await site.check(**options)).approve())
    assert reviews[0].health == reviews[1].health
    site.playbook({"a": write("a")}, health=health, vars={"port": 2})
    applied = await site.run(review=reviews[0], **options)
    assert (applied.code, site.read("a")) == (3, None)
    assert "because the variable port changed since the review" in text(applied)


@pytest.mark.parametrize("content", ["new", "old"])
async def test_every_format_says_that_a_file_written_at_stop_may_be_deleted(site, content):
    site.write("films/new", content)
    site.playbook({"stop": run("touch films/resume"), "films": sync("films")})
    check = await site.check()
    for shown in (text(check), report(check, markdown_sink), report(check, junit_sink)):
        assert "delete what earlier tasks put there" in shown or "may delete files after" in shown


async def test_reports_say_what_may_follow_a_command(site):
    site.write("films/new", "new")
    copy = {"file": {"dest": "{{ root }}/a", "remote_src": "{{ root }}/typo"}}
    site.playbook({"stop": run("true"), "films": sync("films"), "copy": copy})
    check = await site.check()
    assert "may delete files after stop" in text(check)
    assert "may change after earlier tasks" in report(check, junit_sink)
    assert "was not found" in report(check, markdown_sink)
    check.approve(untick=["films"])
    warning = "Not selected, but may be needed afterwards: films"
    assert review_text.consequences(check.differences) == [warning]


async def test_no_event_has_the_password_of_a_url_or_of_curl(site):
    get = {"download": {"url": "http://me:hunter2@127.0.0.1:9/a", "dest": "{{ root }}/a"}}
    curl = run("curl -s -u me:hunter2 http://127.0.0.1:9")
    site.playbook({"get": get, "curl": curl, "loop": {"for_each": [1], **curl}})
    assert [event for event in (await site.check()).events if "hunter2" in str(event)] == []


async def test_targets_that_were_off_or_are_gone_are_named(site):
    site.playbook({"a": write("a"), "b": write("b")})
    check = Run(1, [TargetUnreachableEvent(target="here", reason="off")])
    applied = await site.run(review=replace(check.approve(), approved={"gone": {"a": ""}}))
    (message,) = applied.refusals.values()
    assert "unreachable during the review" in message
    assert "approved for gone are not applied" in text(applied)


async def test_refusal_names_a_source_on_the_target(site):
    site.write("share/film", "1")
    copy = {"sync": {"remote_src": "{{ root }}/share", "dest": "{{ root }}/films"}}
    review = await approved(site, {"films": copy})
    site.write("share/film", "22")
    refusal = (await site.run(review=review)).refusals["films"]
    assert f"or the source {site.root}/share changed since the review" in refusal


@pytest.mark.skipif(os.getuid() != 0, reason="become needs root")
async def test_reports_name_the_account_of_a_command(site):
    site.playbook({"clean": {"become": {"user": "root"}, **run("rm -rf cache")}})
    assert all("runs as root" in shown for shown in whole_reports(await site.check()))


@pytest.mark.parametrize(("mode", "is_shown"), [("0644", True), ("0600", False)])
async def test_reports_show_a_template_that_waits_for_a_result(site, mode, is_shown):
    (site.folder / "conf.j2").write_text("version={{ version.stdout }}\nvolume=11\n")
    conf = {"dest": "{{ root }}/conf", "content_template": "conf.j2", "mode": mode}
    site.playbook({"ask": {"register": "version", **run("echo 1")}, "conf": {"file": conf}})
    assert {"volume=11" in shown for shown in whole_reports(await site.check())} == {is_shown}
