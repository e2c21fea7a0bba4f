"""The expensive tests of ``../ci/test_rules.py``."""

import os

import pytest

from tests.unit.preflight.run.review.ci.test_rules import (
    GATE,
    INSTALL,
    REFUSED,
    SYNC,
    add_file_during_wait,
    after,
    approved,
    at,
    remove,
    run,
    set_volume,
    when_applying,
    write,
)
from tests.unit.preflight.run.review.ci.test_rules import site as site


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


async def test_waiting_task_is_compared_before_the_earlier_one_runs(site):
    tasks = {"ping": run("true"), "install": INSTALL, "volume": set_volume(), "pong": run("true")}
    review = await approved(site, {"other": write("a"), **tasks})
    site.write("conf", "volume=9\n")
    applied = await site.run(review=review)
    assert (list(applied.refusals), os.listdir(site.root)) == (["volume"], ["conf"])
    assert (applied.code, site.read("conf")) == (3, "volume=9\n")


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


async def test_edited_health_check_is_not_run(site):
    review = await approved(site, {"write": write("a")}, health=[run("test {{ facts.hostname }}")])
    assert (await site.run(review=review)).code == 0
    (site.root / "a").unlink()
    site.playbook({"write": write("a")}, health=[run("touch ran")])
    assert ((await site.run(review=review)).code, os.listdir(site.root)) == (3, [])


async def test_item_that_could_not_be_checked_does_not_exempt_the_others(site):
    site.write("blocked/inner", "")
    files = {"for_each": ["blocked", "free"], **write("{{ item }}")}
    review = await approved(site, {"clear": remove("blocked"), "files": files})
    mine = site.write("free", "mine")
    assert ((await site.run(review=review)).code, site.read("free")) == (3, "mine")
    mine.unlink()
    assert ((await site.run(review=review)).code, site.read("blocked")) == (0, "new\n")


async def test_edit_that_builds_on_a_differing_one_is_not_made(site):
    (site.folder / "stock").write_text("volume=1\n")
    stock = {"file": {"dest": at("conf"), "src": "stock"}}
    review = await approved(site, {"first": write("a"), "stock": stock, "volume": set_volume()})
    sink = after("first", lambda: (site.folder / "stock").write_text("other"))
    assert (await site.run(sink, review=review)).outcomes["stock"] == REFUSED
    assert site.read("conf") is None


async def test_folder_that_an_earlier_task_creates_is_no_difference(site):
    site.playbook({"a": write("app/a"), "b": write("app/b")})
    assert (await site.run(review=(await site.check()).approve())).code == 0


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
