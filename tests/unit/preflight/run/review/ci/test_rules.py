"""Each rule of a review, on the local machine. A test fails if its rule is removed."""

import os

import pytest

from preflight.events import ItemFinished, TaskFinished, TaskStarted
from preflight.plan.review import Fingerprint
from preflight.run.review import forecast
from preflight.run.task import retries
from preflight_tui.views.changes.variants import Comparer
from preflight_tui.views.review import review_text
from preflight_tui.views.review.markdown import markdown
from tests.support.reviews import ReviewedSite

REFUSED, UNTICKED = "not-as-reviewed", "not-approved"


@pytest.fixture
def site(tmp_path):
    return ReviewedSite(tmp_path)


def at(name):
    return "{{ root }}/" + name


def write(name, content="new\n", **params):
    return {"file": {"dest": at(name), "content": content, **params}}


def set_volume(name="conf", volume=5):
    return {"file_line": {"path": at(name), "line": f"volume={volume}", "like": "volume=*"}}


def remove(name):
    return {"directory": {"path": at(name), "ensure": "absent"}}


def run(script, **params):
    return {"shell": {"script": script, "working_dir": "{{ root }}", **params}}


INSTALL = run("echo volume=1 >conf; touch installed", creates="installed")


def when_applying(task, action):
    """Return a sink that acts between a task's check and its change."""

    def sink(event):
        if isinstance(event, TaskStarted) and (event.name, event.phase) == (task, "apply"):
            action()

    return sink


def after(task, action):
    def sink(event):
        if isinstance(event, TaskFinished) and event.name == task:
            action()

    return sink


async def approved(site, tasks, **keys):
    site.playbook(tasks, **keys)
    return (await site.check()).approve()


# An unchanged review gives the result of a plain apply.


async def test_what_this_run_creates_may_be_deleted(site):
    tasks = {"unpack": run("mkdir work; touch work/a"), "clean": remove("work")}
    applied = await site.run(review=await approved(site, tasks))
    assert applied.outcomes["clean"] == "changed"


async def test_waiting_task_whose_work_is_done_meanwhile_is_not_refused(site):
    review = await approved(site, {"install": INSTALL, "volume": set_volume()})
    site.write("conf", "volume=5\n")
    assert ((await site.run(review=review)).code, site.read("conf")) == (0, "volume=5\n")


# The review shows what is known, and says what is not.


async def test_edit_shows_its_diff_on_top_of_earlier_ones(site):
    site.playbook({"stock": write("conf", "volume=1\nloop=no\n"), "volume": set_volume()})
    event = (await site.check()).tasks["volume"]
    (change,) = event.changes
    assert (change.before, change.after) == ("volume=1\n", "volume=5\n")
    assert (event.outlook.builds_on, event.outlook.waits_for) == (["stock"], [])


async def test_edit_of_a_private_file_hides_the_earlier_content(site):
    site.playbook({"stock": write("conf", "pin wxyz\n", mode="0600"), "volume": set_volume()})
    assert "wxyz" not in str((await site.check()).tasks["volume"])


async def test_waiting_task_says_what_it_will_do_in_every_view(site):
    site.playbook({"Install": INSTALL, "Volume": set_volume()})
    differences = (await site.check()).differences
    sentence = f"after Install: set `volume=5` in {site.root}/conf"
    entries = review_text.entries(Comparer(differences))
    assert sentence in str(review_text.lines(differences, entries, 200)[1])
    assert sentence in str(review_text.detail(entries[1], Comparer(differences)))
    assert sentence in markdown("", differences).replace("\\", "")


async def test_what_a_task_will_do_shows_no_password(site):
    site.playbook({"install": INSTALL, "log in": run("login password=hunter2", creates="session")})
    assert "hunter2" not in (await site.check()).tasks["log in"].outlook.intent


async def test_unrelated_tasks_do_not_wait(site):
    folder = {"directory": {"path": at("app")}}
    site.playbook({"folder": folder, "a": write("app/a"), "b": write("app/b"), "c": run("true")})
    assert not any(
        event.outlook and event.outlook.waits_for for event in (await site.check()).tasks.values()
    )


async def test_removal_shows_what_is_in_the_folder(site):
    film = site.write("old/day/film", "")
    site.playbook({"clean": remove("old")})
    assert (await site.check()).tasks["clean"].outlook.deletes == [str(film.parent), str(film)]


async def test_unticking_shows_and_has_its_consequences(site):
    tweak = {"file_line": {"path": at("conf"), "regex": "=1", "replace": "=2"}}
    restart = {"on_change": ["Install"], **run("touch restarted")}
    site.playbook({"Install": INSTALL, "Tweak": tweak, "Other": write("a"), "Restart": restart})
    check = await site.check()
    review = check.approve(untick=["Install"])
    assert review_text.consequences(check.differences) == [
        "Tweak, without Install: skipped if it cannot run",
        "Other, without Install: applied to what is there now",
        "Restart, without Install: skipped",
    ]
    applied = await site.run(review=review)
    assert list(applied.outcomes.values()) == [UNTICKED, UNTICKED, "changed", UNTICKED]
    assert (applied.code, os.listdir(site.root)) == (0, ["a"])


async def test_sync_whose_source_may_still_change_lists_what_it_may_delete(site):
    site.write("new/a", "")
    film = site.write("old/a", "")
    sync = {"sync": {"remote_src": at("new"), "dest": at("old"), "delete": True}}
    site.playbook({"first": run("true"), "sync": sync, "keep": write("old/a", "")})
    tasks = (await site.check()).tasks
    assert (tasks["sync"].outlook.deletes, tasks["keep"].outlook.deletes) == ([str(film)], [])


async def test_only_a_folder_may_take_unlisted_files_with_it(site):
    site.playbook(
        {
            "first": run("true"),
            "file": {"file": {"dest": at("a"), "ensure": "absent"}},
            "folder": {"directory": {"path": at("b"), "ensure": "absent"}},
        }
    )
    tasks = (await site.check()).tasks
    assert (tasks["file"].outlook.may_delete, tasks["folder"].outlook.may_delete) == (False, True)


async def test_edit_in_order_is_shown_if_it_relies_on_an_earlier_task(site):
    site.playbook({"stock": write("conf", "volume=5\n"), "volume": set_volume()})
    outlook = (await site.check()).tasks["volume"].outlook
    assert (outlook.builds_on, outlook.intent) == (["stock"], f"set `volume=5` in {site.root}/conf")


async def test_edit_waits_if_a_command_may_have_changed_the_known_content(site):
    tasks = {"stock": write("conf", "volume=1\n"), "tweak": run("true"), "volume": set_volume()}
    site.playbook(tasks)
    assert (await site.check()).tasks["volume"].outlook.waits_for == ["tweak"]


async def test_task_in_order_passes_on_what_it_waits_for(site):
    site.write("conf", "volume=5\n")
    restart = {"on_change": ["volume"], **run("true")}
    off = {"when": "false", **write("a")}
    site.playbook({"install": INSTALL, "volume": set_volume(), "restart": restart, "off": off})
    tasks = (await site.check()).tasks
    assert (tasks["restart"].outlook.waits_for, tasks["off"].outlook) == (["install"], None)


async def test_nothing_waits_for_a_task_that_changes_nothing(site):
    site.write("installed", "")
    look = {"read_only": True, **run("true")}
    site.playbook({"install": INSTALL, "look": look, "gate": GATE, "volume": set_volume()})
    assert (await site.check()).tasks["volume"].outlook is None


async def test_task_whose_check_fails_for_good_cannot_be_approved(site):
    site.write("a/in the way", "")
    site.playbook({"write": write("a")})
    assert not (await site.check()).approve().approval("here", "write")


# Anyone else's change is refused.


async def test_path_of_a_task_that_could_not_be_checked_is_compared(site):
    site.write("copy", "old")
    copy = {"file": {"dest": at("copy"), "remote_src": at("a")}}
    review = await approved(site, {"write": write("a"), "copy": copy})
    site.write("copy", "mine")
    assert ((await site.run(review=review)).code, site.read("copy")) == (3, "mine")


async def test_edit_between_check_and_change_is_kept(site):
    review = await approved(site, {"write": write("a")})
    applied = await site.run(when_applying("write", lambda: site.write("a", "mine")), review=review)
    assert (applied.code, site.read("a")) == (3, "mine")


async def test_edit_between_two_known_edits_is_kept(site):
    review = await approved(site, {"stock": write("conf", "volume=1\n"), "volume": set_volume()})
    applied = await site.run(after("stock", lambda: site.write("conf", "volume=9")), review=review)
    assert (applied.code, site.read("conf")) == (3, "volume=9")


async def test_edit_between_two_attempts_is_kept(site, monkeypatch):
    monkeypatch.setattr(retries, "FIRST_DELAY_S", 0)
    site.write("a", "old")
    fail_once = f"cd {site.root}; test -e tried || {{ touch tried; echo mine >a; exit 1; }}"
    task = {"retries": 1, **write("a", validate=["sh", "-c", fail_once, "%s"])}
    applied = await site.run(review=await approved(site, {"write": task}))
    assert (applied.code, site.read("a")) == (3, "mine\n")


@pytest.mark.parametrize("is_late", [False, True])
@pytest.mark.parametrize(
    ("task", "name"),
    [
        ({"file": {"dest": at("old/a"), "ensure": "absent"}}, "old/a"),
        ({"sync": {"src": "films", "dest": at("old"), "delete": True}}, "old/a"),
    ],
)
async def test_nothing_unseen_is_deleted(site, task, name, is_late):
    (site.folder / "films").mkdir()
    (site.folder / "films/b").touch()
    os.utime(site.write("old/a", "seen"), (0, 0))
    review = await approved(site, {"clean": task})
    if not is_late:
        site.write(name, "mine")
    sink = when_applying("clean", lambda: site.write(name, "mine"))
    assert ((await site.run(sink, review=review)).code, site.read(name)) == (3, "mine")


GATE = {"wait": {"condition": "file_exists", "target": at("go"), "timeout": "30s"}}
SYNC = {"sync": {"src": "films", "dest": at("old"), "delete": True}}


async def add_file_during_wait(site, tasks, name):
    (site.folder / "films").mkdir()
    (site.folder / "films/b").touch()
    site.write("old/a", "seen")
    review = await approved(site, tasks)

    def add_and_go_on():
        site.write(name, "mine")
        site.write("go", "")

    return await site.run(when_applying("gate", add_and_go_on), review=review)


async def test_file_that_is_added_during_a_failed_wait_is_kept(site):
    never = {"condition": "file_exists", "target": at("never"), "timeout": "10ms"}
    gate = {"ignore_errors": True, "wait": never}
    tasks = {"unpack": run("true"), "gate": gate, "clean": SYNC}
    applied = await add_file_during_wait(site, tasks, "old/added")
    assert (applied.outcomes["clean"], site.read("old/added")) == (REFUSED, "mine")


@pytest.mark.parametrize("params", [{"ensure": "absent"}, {"content": "new"}])
async def test_path_that_the_review_could_not_name_is_not_lost(site, params):
    site.write("a", "mine")
    task = {"file": {"dest": "{{ it.stdout }}", **params}}
    ask = {"register": "it", **run("echo {{ root }}/a")}
    review = await approved(site, {"ask": ask, "change": task})
    assert ((await site.run(review=review)).code, site.read("a")) == (3, "mine")


async def test_task_that_was_not_shown_is_refused(site):
    site.write("a", "new\n")
    review = await approved(site, {"write": write("a")})
    site.write("a", "mine")
    assert ((await site.run(review=review)).code, site.read("a")) == (3, "mine")


async def test_edited_command_is_not_run(site):
    review = await approved(site, {"touch": run("touch a")})
    site.playbook({"touch": run("touch b")})
    assert ((await site.run(review=review)).code, site.read("b")) == (3, None)


async def test_variable_beside_an_unknown_result_is_bound(site):
    tasks = {"ask": {"register": "it", **run("echo")}, "use": run("touch {{ it.stdout + name }}")}
    review = await approved(site, tasks, vars={"name": "a"})
    site.playbook(tasks, vars={"name": "b"})
    assert ((await site.run(review=review)).code, site.read("b")) == (3, None)


@pytest.mark.parametrize(("hook", "task"), [(after, "first"), (when_applying, "copy")])
async def test_source_that_changes_during_the_run_is_not_copied(site, hook, task):
    source = site.folder / "source"
    source.write_text("reviewed")
    copy = {"file": {"dest": at("a"), "src": "source"}}
    review = await approved(site, {"first": run("true"), "copy": copy})
    applied = await site.run(hook(task, lambda: source.write_text("other")), review=review)
    assert (applied.code, site.read("a")) == (3, None)


async def test_become_user_is_bound(site):
    task = {"become": {"user": "{{ account }}"}, **run("true")}
    review = await approved(site, {"as": task}, vars={"account": "kiosk"})
    site.playbook({"as": task}, vars={"account": "root"})
    assert "the variable account changed" in (await site.run(review=review)).refusals["as"]


@pytest.mark.parametrize("text", ["{{ pin }}", "{{ pin | length }}"])
async def test_used_secret_forces_a_keyed_digest(site, text):
    site.playbook({"use": run(f"test {text}"), "plain": run("true")})
    (site.folder / "pin").write_text("example-pin")
    tasks = (await site.check(secret_vars={"pin": f"@{site.folder}/pin"})).tasks
    assert not tasks["use"].difference.startswith(".")
    assert tasks["plain"].difference.startswith(".")


async def test_hidden_diff_forces_a_keyed_digest(site):
    site.playbook({"write": write("a", mode="0600")})
    assert not (await site.check()).tasks["write"].difference.startswith(".")


async def test_removing_an_approved_task_refuses_the_target(site):
    review = await approved(site, {"install": INSTALL, "volume": set_volume()})
    site.playbook({"volume": set_volume()})
    applied = await site.run(review=review)
    assert "no longer there" in applied.refusals["install"]


async def test_waiting_task_whose_check_now_fails_is_refused_before_the_earlier_one(site):
    review = await approved(site, {"install": INSTALL, "write": write("a")})
    site.write("a/mine", "")
    applied = await site.run(review=review)
    assert "its check now fails" in applied.refusals["write"]


async def test_check_that_fails_for_its_own_reason_is_a_failure(site):
    site.playbook({"other": write("other"), "write": write("a")})
    review = (await site.check()).approve(untick=["other"])
    sink = after("other", lambda: site.write("a/mine", ""))
    assert (await site.run(sink, review=review)).outcomes == {"other": UNTICKED, "write": "failed"}


async def test_task_whose_path_is_unknown_may_change_anything_later(site):
    look = {"register": "it", "stat": {"path": at("a")}}
    tasks = {"write": write("a"), "look": look, "any": write("{{ it.size }}"), "b": write("b")}
    site.playbook(tasks)
    assert (await site.check()).tasks["b"].outlook.waits_for == ["any"]


async def test_edit_waits_once_too_much_content_is_kept(site, monkeypatch):
    monkeypatch.setattr(forecast, "_MAX_KEPT_BYTES", len("volume=1\n"))
    first = {"a": write("a", "volume=1\n"), "b": write("b", "volume=1\n")}
    edits = {"five": set_volume("a"), "six": set_volume("a", 6), "late": set_volume("b")}
    site.playbook(first | edits)
    tasks = (await site.check()).tasks
    assert (tasks["six"].outlook.builds_on, tasks["six"].outlook.waits_for) == (["a", "five"], [])
    assert tasks["late"].outlook.waits_for == ["b"]


async def test_item_that_the_review_skipped_is_not_approved_because_its_task_waits(site):
    notes = {"for_each": ["b", "c"], "when": "item == 'b'", **write("{{ item }}")}
    site.playbook({"unpack": run("touch b"), "notes": notes})
    fingerprint = Fingerprint.parse((await site.check()).tasks["notes"].difference)
    assert (fingerprint.waits, fingerprint.unchecked) == (True, set())


async def test_edits_of_one_file_in_a_loop_are_shown_without_a_caveat(site):
    site.write("conf", "a\n")
    line = {"file_line": {"path": at("conf"), "line": "{{ item }}"}}
    site.playbook({"edit": {"for_each": ["a", "b", "b"], **line}})
    items = [event for event in (await site.check()).events if isinstance(event, ItemFinished)]
    assert [item.status for item in items] == ["ok", "changed", "ok"]
    assert "unless an earlier item" not in str(items)


async def test_task_in_order_that_waits_for_nothing_has_no_outlook(site):
    site.write("a", "new\n")
    site.playbook({"write": write("a")})
    assert (await site.check()).tasks["write"].outlook is None
