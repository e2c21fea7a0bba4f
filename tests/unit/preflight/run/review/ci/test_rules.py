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


async def test_task_in_order_and_its_handler_follow_an_installation(site):
    site.write("conf", "volume=5\n")
    restart = {"on_change": ["volume"], **run("touch restarted")}
    review = await approved(site, {"install": INSTALL, "volume": set_volume(), "restart": restart})
    applied = await site.run(review=review)
    assert (applied.code, set(applied.outcomes.values())) == (0, {"changed"})
    assert site.read("conf") == "volume=5\n"


async def test_task_may_use_a_result_that_was_unknown(site):
    tasks = {"ask": {"register": "it", **run("echo 7")}, "note": write("a", "{{ it.stdout }}")}
    site.write("a", "old")
    assert (await site.run(review=await approved(site, tasks))).code == 0
    assert site.read("a") == "7"


async def test_template_may_use_a_field_that_a_missing_file_lacks(site):
    look = {"register": "it", "stat": {"path": at("a")}}
    tasks = {"write": write("a"), "look": look, "note": write("size", "is {{ it.size }}")}
    assert (await site.run(review=await approved(site, tasks))).code == 0
    assert site.read("size") == "is 4"


async def test_what_this_run_creates_may_be_deleted(site):
    tasks = {"unpack": run("mkdir work; touch work/a"), "clean": remove("work")}
    applied = await site.run(review=await approved(site, tasks))
    assert applied.outcomes["clean"] == "changed"


async def test_review_with_a_command_applies_again_only_on_request(site):
    review = await approved(site, {"always": run("true"), "write": write("a")})
    await site.run(review=review)
    assert (await site.run(review=review)).outcomes == {}  # the command would run twice
    again = await site.run(review=review, ignored_warnings=["review_already_applied"])
    assert again.outcomes == {"always": "changed", "write": "ok"}


async def test_task_whose_check_needs_an_earlier_change_is_applied(site):
    tool = write("tool", "#!/bin/sh\nexit 1\n", mode="0755")
    review = await approved(site, {"tool": tool, "use": run("touch used", unless=[at("tool")])})
    assert ((await site.run(review=review)).code, site.read("used")) == (0, "")


async def test_task_that_a_later_result_enables_is_applied(site):
    look = {"register": "it", "stat": {"path": at("a")}}
    tasks = {"write": write("a"), "look": look, "note": {"when": "it.exists", **write("b")}}
    assert ((await site.run(review=await approved(site, tasks))).code, site.read("b")) == (
        0,
        "new\n",
    )


async def test_item_restores_what_an_earlier_item_removed(site):
    site.write("kept/sub/x", "")
    folder = {"path": at("{{ item[0] }}"), "ensure": "{{ item[1] }}"}
    task = {"for_each": [["kept", "absent"], ["kept/sub", "present"]], "directory": folder}
    assert (await site.run(review=await approved(site, {"reset": task}))).code == 0
    assert os.listdir(site.root / "kept/sub") == []


async def test_waiting_task_whose_work_is_done_meanwhile_is_not_refused(site):
    review = await approved(site, {"install": INSTALL, "volume": set_volume()})
    site.write("conf", "volume=5\n")
    assert ((await site.run(review=review)).code, site.read("conf")) == (0, "volume=5\n")


async def test_named_file_is_replaced_with_a_result_that_was_unknown_but_others_only_added(site):
    site.write("a", "old")
    tasks = {
        "ask": {"register": "it", **run("echo b")},
        "replace": write("a", "{{ it.stdout }}"),
        "add": write("{{ it.stdout }}"),
    }
    assert (await site.run(review=await approved(site, tasks))).code == 0
    assert (site.read("a"), site.read("b")) == ("b", "new\n")


async def test_command_is_not_run_if_its_path_appears_after_its_check(site):
    review = await approved(site, {"install": INSTALL})
    sink = when_applying("install", lambda: site.write("installed", ""))
    assert ((await site.run(sink, review=review)).code, site.read("conf")) == (0, None)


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


async def test_edit_applies_without_an_unticked_one_before_it(site):
    edits = {name: {"file_line": {"path": at("conf"), "line": name}} for name in "abc"}
    site.playbook(edits)
    applied = await site.run(review=(await site.check()).approve(untick=["b"]))
    assert (applied.code, site.read("conf")) == (0, "a\nc\n")


@pytest.mark.parametrize(
    ("for_each", "ending"),
    [
        (["a"], "/a"),
        (["a", "b", "c"], "/a, and likewise for 2 more"),
        ("{{ it.stdout_lines }}", ", for each of {{ it.stdout_lines }}"),
    ],
)
async def test_waiting_loop_says_how_many_items_it_has(site, for_each, ending):
    loop = {"for_each": for_each, **set_volume("{{ item }}")}
    site.playbook({"ask": {"register": "it", **run("echo a")}, "volume": loop})
    assert (await site.check()).tasks["volume"].outlook.intent.endswith(ending)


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


async def test_waiting_task_is_compared_before_the_earlier_one_runs(site):
    tasks = {"ping": run("true"), "install": INSTALL, "volume": set_volume(), "pong": run("true")}
    review = await approved(site, {"other": write("a"), **tasks})
    site.write("conf", "volume=9\n")
    applied = await site.run(review=review)
    assert (list(applied.refusals), os.listdir(site.root)) == (["volume"], ["conf"])
    assert (applied.code, site.read("conf")) == (3, "volume=9\n")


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


@pytest.mark.parametrize("first", [write("page"), write("old/own"), run("true")])
@pytest.mark.parametrize(
    "clean", [remove("old"), {"for_each": ["old/", "b"], **remove("{{ item }}")}]
)
async def test_removal_of_a_folder_covers_what_is_written_into_it_later(site, first, clean):
    site.write("old/a", "seen")
    review = await approved(site, {"first": first, "clean": {"on_change": ["first"], **clean}})
    site.write("old/a", "edited")
    site.write("old/sub/added", "")
    sink = when_applying("clean", lambda: site.write("old/late", ""))
    assert ((await site.run(sink, review=review)).code, (site.root / "old").exists()) == (0, False)


async def test_removal_of_a_folder_covers_what_appears_during_a_wait(site):
    tasks = {"stop": run("true"), "gate": GATE, "clean": remove("old")}
    applied = await add_file_during_wait(site, tasks, "old/added")
    assert (applied.code, site.read("old/added")) == (0, None)


@pytest.mark.parametrize("task", [SYNC, write("old/added")])
async def test_file_that_is_added_during_a_wait_is_kept(site, task):
    applied = await add_file_during_wait(site, {"gate": GATE, "change": task}, "old/added")
    assert (applied.code, site.read("old/added")) == (3, "mine")


@pytest.mark.parametrize(("name", "code"), [("old/added", 3), ("elsewhere", 0)])
async def test_file_from_a_wait_is_not_taken_for_an_earlier_tasks_work(site, name, code):
    tasks = {"unpack": run("touch old/own"), "gate": GATE, "clean": SYNC}
    applied = await add_file_during_wait(site, tasks, name)
    assert (applied.code, site.read(name)) == (code, "mine")
    assert (name in applied.tasks["clean"].error) == (code == 3)


@pytest.mark.parametrize(("name", "code"), [("old/added", 3), ("elsewhere", 0)])
async def test_file_that_no_earlier_task_can_have_written_is_kept(site, name, code):
    site.write("old/a", "seen")
    sync = {"sync": {"remote_src": at("new"), "dest": at("old"), "delete": True}}
    review = await approved(site, {"fetch": write("new/b"), "sync": sync})
    applied = await site.run(after("fetch", lambda: site.write(name, "mine")), review=review)
    assert (applied.code, site.read(name)) == (code, "mine")
    assert ("keep" in applied.tasks["sync"].error) == (code == 3)


@pytest.mark.parametrize(("params", "code"), [({}, 0), ({"mode": "0755"}, 3)])
async def test_folder_that_appears_before_its_creation_is_left_as_it_is(site, params, code):
    review = await approved(site, {"make": {"directory": {"path": at("a"), **params}}})
    sink = when_applying("make", lambda: site.write("a/b", "mine").parent.chmod(0o700))
    assert ((await site.run(sink, review=review)).code, site.read("a/b")) == (code, "mine")
    assert (site.root / "a").stat().st_mode & 0o777 == 0o700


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


async def test_edited_health_check_is_not_run(site):
    review = await approved(site, {"write": write("a")}, health=[run("test {{ facts.hostname }}")])
    assert (await site.run(review=review)).code == 0
    (site.root / "a").unlink()
    site.playbook({"write": write("a")}, health=[run("touch ran")])
    assert ((await site.run(review=review)).code, os.listdir(site.root)) == (3, [])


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


async def test_item_that_could_not_be_checked_does_not_exempt_the_others(site):
    site.write("blocked/inner", "")
    files = {"for_each": ["blocked", "free"], **write("{{ item }}")}
    review = await approved(site, {"clear": remove("blocked"), "files": files})
    mine = site.write("free", "mine")
    assert ((await site.run(review=review)).code, site.read("free")) == (3, "mine")
    mine.unlink()
    assert ((await site.run(review=review)).code, site.read("blocked")) == (0, "new\n")


async def test_waiting_task_whose_check_now_fails_is_refused_before_the_earlier_one(site):
    review = await approved(site, {"install": INSTALL, "write": write("a")})
    site.write("a/mine", "")
    applied = await site.run(review=review)
    assert "its check now fails" in applied.refusals["write"]


async def test_edit_that_builds_on_a_differing_one_is_not_made(site):
    (site.folder / "stock").write_text("volume=1\n")
    stock = {"file": {"dest": at("conf"), "src": "stock"}}
    review = await approved(site, {"first": write("a"), "stock": stock, "volume": set_volume()})
    sink = after("first", lambda: (site.folder / "stock").write_text("other"))
    assert (await site.run(sink, review=review)).outcomes["stock"] == REFUSED
    assert site.read("conf") is None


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


async def test_folder_that_an_earlier_task_creates_is_no_difference(site):
    site.playbook({"a": write("app/a"), "b": write("app/b")})
    assert (await site.run(review=(await site.check()).approve())).code == 0


async def test_edit_waits_once_too_much_content_is_kept(site, monkeypatch):
    monkeypatch.setattr(forecast, "_MAX_KEPT_BYTES", len("volume=1\n"))
    first = {"a": write("a", "volume=1\n"), "b": write("b", "volume=1\n")}
    edits = {"five": set_volume("a"), "six": set_volume("a", 6), "late": set_volume("b")}
    site.playbook(first | edits)
    tasks = (await site.check()).tasks
    assert (tasks["six"].outlook.builds_on, tasks["six"].outlook.waits_for) == (["a", "five"], [])
    assert tasks["late"].outlook.waits_for == ["b"]


@pytest.mark.parametrize("ignore_errors", [False, True])
async def test_task_that_cannot_be_rendered_has_a_fingerprint_only_if_it_may_fail(
    site, ignore_errors
):
    site.playbook({"write": {"ignore_errors": ignore_errors, **write("{{ facts.hostname.a.b }}")}})
    assert bool((await site.check()).tasks["write"].difference) == ignore_errors


async def test_file_of_an_item_that_a_later_result_enables_is_compared(site):
    look = {"register": "it", "stat": {"path": at("a")}}
    notes = {"for_each": ["b", "c"], "when": "item == 'b' or it.exists", **write("{{ item }}")}
    review = await approved(site, {"write": write("a"), "look": look, "notes": notes})
    site.write("c", "mine")
    assert ((await site.run(review=review)).code, site.read("c")) == (3, "mine")


async def test_item_that_a_later_result_enables_is_applied(site):
    look = {"register": "it", "stat": {"path": at("a")}}
    notes = {"for_each": ["b", "c"], "when": "item == 'b' or it.exists", **write("{{ item }}")}
    review = await approved(site, {"write": write("a"), "look": look, "notes": notes})
    assert (await site.run(review=review)).code == 0
    assert site.read("c") is not None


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
