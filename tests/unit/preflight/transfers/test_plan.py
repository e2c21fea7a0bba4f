"""Which entries a plan removes, and when it no longer may."""

import pytest

from preflight.errors import ModuleError
from preflight.module_support.paths.permissions import Permissions
from preflight.transfers.excludes import Excludes
from preflight.transfers.plan import SyncPlan, files_at_risk
from tests.support.listings import listing


def mirror(dest, *source, exclude=(), owned=None):
    plan = SyncPlan(dest.root, dest, Permissions(), "")
    if owned:
        plan.treat_as_build(owned, owned, is_recorded=True)
    for name, entry in listing(*source, version="new").entries.items():
        plan.add(name, entry, f"/source/{name}")
    plan.finish(Excludes(exclude), delete=True, postponed=())
    return plan


@pytest.mark.parametrize("owned", [None, ["old", "scores"]], ids=["mirror", "build"])
def test_excluded_file_is_not_removed(owned):
    plan = mirror(listing("old", "scores"), "new", exclude=["scores"], owned=owned)
    assert plan.steps.removals == ["old"]


def test_build_clears_only_the_folder_that_is_in_its_way():
    dest = listing("data/a", "scores")
    plan = mirror(dest, "data", owned=["data"])
    assert (plan.steps.obstacles, plan.steps.removals) == (["data/a", "data"], [])
    assert files_at_risk(dest, plan.steps) == ["data/a"]


def test_reviewed_plan_removes_only_what_the_current_one_does_too():
    reviewed = mirror(listing("a", "b"))
    reviewed.limit_removals(mirror(listing("b", "c")))
    assert reviewed.steps.removals == ["b"]


@pytest.mark.parametrize("name", ["replaced", "removed"])
def test_reviewed_plan_refuses_to_lose_an_edit(name):
    plan = mirror(listing("replaced", "removed"), "replaced")
    plan.expect_unedited(listing(name))
    with pytest.raises(ModuleError, match=f"{name} changed during the upload"):
        plan.expect_unedited(listing(name, version="edited"))


def test_plan_continues_another_only_if_it_undoes_nothing_newer():
    earlier = mirror(listing("a"), "a", "b")
    assert mirror(listing("a"), "a", "b").is_rest_of(earlier)
    for dest in listing("a", version="theirs"), listing("a", "b"), listing("a", "c"):
        assert not mirror(dest, "a", "b").is_rest_of(earlier)
