"""What an approval of an earlier release allows. tests/e2e/stored applies real ones."""

from unittest.mock import Mock

import pytest
from msgspec.structs import replace

from preflight.engine import prepare
from preflight.events import Change
from preflight.interfaces.effects import Effects, on_path
from preflight.interfaces.module import CheckResult, ItemResult
from preflight.plan.review import Review
from preflight.request import Request
from preflight.run.review.hashing import Hasher
from preflight.run.review.old_formats import OldApproval, version_2_definition
from preflight.run.review.refusal import ReviewError
from tests.support.reviews import ReviewedSite


def change_of(path):
    return CheckResult(needs_change=True, changes=[Change(path=path, after="new")])


def test_a_provisional_item_may_change_only_the_paths_that_were_shown():
    approval = OldApproval(Review(run_id="check", approved={}), ".inputs.diff.0", Mock(), str)
    approval.record(ItemResult.of_check(0, change_of("/a")))
    approval.record(replace(ItemResult.of_check(1, change_of("/a")), provisional=True))
    assert not approval.allows_any_change(0, change_of("/a"))
    assert approval.allows_any_change(1, change_of("/a (mode)"))
    with pytest.raises(ReviewError, match="/b needs a change that the review did not show"):
        approval.allows_any_change(1, change_of("/b"))


@pytest.mark.parametrize("approval", ["", ".inputs.diff.1"], ids=["version 1", "version 2"])
def test_an_item_that_could_not_be_checked_may_delete_only_the_path_that_it_names(approval):
    def allows(verb, check):
        inputs = Mock(effects=lambda _args: Effects(on_path(verb, "/a")))
        old = OldApproval(Review(run_id="check", approved={}), approval, inputs, str)
        return old.allows_any_change(0, check)

    deletion = CheckResult(needs_change=True, changes=[Change(path="/a", before="old")])
    assert allows("replaces", change_of("/a"))
    assert allows("deletes", deletion)
    with pytest.raises(ReviewError, match="/a would be deleted"):
        allows("replaces", deletion)


@pytest.mark.parametrize(
    ("version", "text", "outcome"),
    [(1, "a", "changed"), (2, "a", "not-as-reviewed"), (1, "{{ it.exists }}", "not-as-reviewed")],
)
async def test_only_version_1_approves_a_task_without_a_fingerprint(
    tmp_path, version, text, outcome
):
    site = ReviewedSite(tmp_path)
    look = {"register": "it", "stat": {"path": "{{ root }}"}}
    site.playbook({"look": look, "write": {"file": {"dest": "{{ root }}/a", "content": text}}})
    review = Review(run_id="check", approved={"here": {"write": ""}}, version=version)
    assert (await site.run(review=review)).outcomes["write"] == outcome


def test_version_2_binds_how_the_result_of_a_command_is_judged(tmp_path):
    site = ReviewedSite(tmp_path)
    site.playbook({code: {"failed_when": code, "shell": {"cmd": "x"}} for code in ("1>0", "1>2")})
    (plan,) = prepare(Request(playbook=tmp_path / "site.yml")).plans
    first, second = (
        version_2_definition(task, plan.host, None, Hasher(str)) for task in plan.tasks
    )
    assert first != second
