"""What the last inspection before a change may find."""

import pytest

from preflight.events import Change
from preflight.interfaces.module import CheckResult, FileContent, FileForecast
from preflight.run.review.change_gate import ChangeGate
from preflight.run.review.refusal import ReviewError
from preflight.run.review.target_review import TargetReview

MODE = ("/a", "mode")


def change(path, before, after):
    if path == MODE:
        return Change.of(*path, before=before, after=after)
    return Change(path=path, before=before, after=after)


def check(*changes, **fields):
    changes = [change(*each) for each in changes]
    return CheckResult(needs_change=True, changes=changes, **fields)


def authorize(first, then, target=None, *, runs_programs=False, after_failure=False):
    gate = ChangeGate(target or TargetReview())
    gate.record(0, first, provisional=False)
    gate.authorize(0, then, {}, after_failure=after_failure, runs_programs=runs_programs)


def test_conflicting_package_is_removed_only_if_this_run_installed_it():
    replace = check(("new", None, "installed"), ("old", "1.0", None), collateral=["old"])
    target = TargetReview()
    with pytest.raises(ReviewError, match="old would be deleted"):
        authorize(replace, replace, target)
    install = check(("player", None, "installed"), implied=[Change(path="old", after="1.0")])
    authorize(install, install, target)
    authorize(replace, replace, target)


def test_further_attempt_finishes_its_own_file_but_keeps_a_foreign_mode():
    create = check(("/a", None, "text"), (MODE, None, "0600"))
    authorize(create, check((MODE, "0644", "0600")), after_failure=True)
    chmod = check((MODE, "0644", "0600"))
    with pytest.raises(ReviewError):
        authorize(chmod, check((MODE, "0640", "0600")), after_failure=True)


def test_only_a_further_attempt_starts_a_service_that_has_failed_since():
    start, again = check(("web", "inactive", "running")), check(("web", "failed", "running"))
    authorize(start, again, runs_programs=True, after_failure=True)
    with pytest.raises(ReviewError):
        authorize(start, again, runs_programs=True)


def test_change_may_shrink_but_not_grow():
    content, mode = ("/a", "old", "new"), (MODE, "0644", "0600")
    authorize(check(content, mode), check(mode))
    with pytest.raises(ReviewError, match=r"^/a \(mode\) would change"):
        authorize(check(content), check(content, mode))


def test_further_attempt_makes_no_other_change():
    start, stop = check(("web", "failed", "running")), check(("web", "failed", "stopped"))
    with pytest.raises(ReviewError):
        authorize(start, stop, runs_programs=True, after_failure=True)


def test_change_without_a_diff_is_bound_by_its_message():
    authorize(check(message="restart"), check(message="restart"))
    with pytest.raises(ReviewError, match=r"^the target would change"):
        authorize(check(message="restart"), check(message="reinstall"))
    with pytest.raises(ReviewError):
        authorize(CheckResult(needs_change=False), check())


@pytest.mark.parametrize("is_edit", [False, True])
def test_item_after_an_overlapping_one_is_trusted_once_unless_it_is_an_edit(is_edit):
    content = FileContent(b"old")
    edit = FileForecast(("a",), leaves=content, found=content) if is_edit else None
    gate = ChangeGate(TargetReview())
    gate.record(0, check(("/a", "old", "new"), forecast=edit), provisional=True)
    if not is_edit:
        gate.authorize(
            0,
            check(("/a", "by the earlier item", "new")),
            {},
            after_failure=False,
            runs_programs=False,
        )
    with pytest.raises(ReviewError):
        gate.authorize(0, check(("/a", "mine", "new")), {}, after_failure=True, runs_programs=False)


@pytest.mark.parametrize("name", ["/films 2", "/films (old)", "/films (mode)"])
def test_further_attempt_keeps_a_foreign_edit_beside_its_own_file(name):
    both = check(("/films", None, "text"), (name, "old", "new"))
    with pytest.raises(ReviewError):
        authorize(both, check((name, "edited by hand", "new")), after_failure=True)
