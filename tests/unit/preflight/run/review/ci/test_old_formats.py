"""What an approval of an earlier release allows. tests/e2e/stored applies real ones."""

import pytest
from msgspec.structs import replace

from preflight.engine.preparation import prepare
from preflight.plan.review import Review
from preflight.plan.review_formats import version_2_definition
from preflight.request import Request
from tests.support.reviews import ReviewedSite


@pytest.mark.parametrize("version", [1, 3])
@pytest.mark.parametrize(("name", "code", "left"), [("a", 0, "new\n"), ("other", 3, "old")])
async def test_sync_that_could_not_be_checked_deletes_nothing(tmp_path, version, name, code, left):
    site = ReviewedSite(tmp_path)
    site.write(f"films/{name}", "old")
    unpack = {"script": "mkdir new; echo new >new/a", "working_dir": "{{ root }}"}
    sync = {"remote_src": "{{ root }}/new", "dest": "{{ root }}/films", "delete": True}
    site.playbook({"unpack": {"shell": unpack}, "sync": {"sync": sync}})
    review = (await site.check()).approve()
    old = {
        key: "" if version == 1 else text.partition(".v11")[0] + ".v3"
        for key, text in review.approved["here"].items()
    }
    applied = await site.run(review=replace(review, approved={"here": old}, version=version))
    assert (applied.code, site.read(f"films/{name}")) == (code, left)


@pytest.mark.parametrize(
    ("version", "text", "code"),
    [(1, "a", 0), (2, "a", 3), (1, "{{ it.exists }}", 3)],
)
async def test_only_version_1_approves_a_task_without_a_fingerprint(tmp_path, version, text, code):
    site = ReviewedSite(tmp_path)
    look = {"register": "it", "stat": {"path": "{{ root }}"}}
    site.playbook({"look": look, "write": {"file": {"dest": "{{ root }}/a", "content": text}}})
    review = Review(run_id="check", approved={"here": {"write": ""}}, version=version)
    assert ((await site.run(review=review)).code, site.read("a")) == (code, None if code else "a")


def test_version_2_binds_how_the_result_of_a_command_is_judged(tmp_path):
    site = ReviewedSite(tmp_path)
    site.playbook({code: {"failed_when": code, "shell": {"cmd": "x"}} for code in ("1>0", "1>2")})
    (plan,) = prepare(Request(playbook=tmp_path / "site.yml")).plans
    first, second = (version_2_definition(task, plan.host, None) for task in plan.tasks)
    assert first != second


async def test_inputs_of_a_task_that_cannot_be_checked_are_compared_first(tmp_path):
    site = ReviewedSite(tmp_path)
    tweak = {"path": "{{ root }}/conf", "regex": "1", "replace": "2"}
    tasks = {"install": {"shell": {"cmd": "true"}}, "tweak": {"file_line": tweak}}
    site.playbook(tasks)
    review = (await site.check()).approve()
    old = {key: text.replace(".v11", ".v3") for key, text in review.approved["here"].items()}
    tweak["replace"] = "3"
    site.playbook(tasks)
    applied = await site.run(review=replace(review, approved={"here": old}))
    assert list(applied.refusals) == ["tweak"]


async def test_version_6_binds_excluded_files(tmp_path):
    site, junk = ReviewedSite(tmp_path), tmp_path / "films/.DS_Store"
    junk.parent.mkdir()
    site.playbook({"a": {"sync": {"src": "films", "dest": "{{ root }}/a", "exclude": [junk.name]}}})
    review = (await site.check()).approve()
    old = {key: text.replace(".v11", ".v6") for key, text in review.approved["here"].items()}
    review = replace(review, approved={"here": old}, version=6)
    junk.touch()
    assert (await site.run(review=review)).code == 3
    junk.unlink()
    assert (await site.run(review=review)).code == 0
