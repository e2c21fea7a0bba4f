"""The expensive tests of ``../ci/test_changes.py``."""

import subprocess
from datetime import UTC, datetime

import msgspec
import pytest
from msgspec.structs import replace

from preflight.interfaces.target import Account
from preflight.notes.changes import ChangeTracker
from preflight.project.checkout import read_checkout
from tests.unit.preflight.notes.ci.test_changes import (
    applied,
    commit,
    git,
    is_warned,
    repository,
    settings,
    warnings_of,
)
from tests.unit.preflight.notes.ci.test_changes import laptop as laptop
from tests.unit.preflight.notes.ci.test_changes import office as office


def test_clones_shallow_clones_and_worktrees_are_the_same_project(office, tmp_path):
    old = [tmp_path / name for name in ("full", "shallow", "worktree")]
    git(office, "clone", ".", old[0])
    git(old[0], "remote", "remove", "origin")
    git(office, "clone", "--depth=1", office.as_uri(), old[1])
    git(office, "worktree", "add", "--detach", old[2])
    before = applied(office)
    commit(office, 3)
    git(office, "clone", "--depth=1", office.as_uri(), tmp_path / "ci")
    for newer in (office, tmp_path / "ci"):
        account = applied(newer)
        assert [is_warned(folder, account) for folder in old] == [True] * 3
        assert not is_warned(newer, before)


def test_a_colleagues_commit_from_the_same_second_as_its_parent_is_missed(office, tmp_path):
    git(office, "clone", ".", tmp_path / "ben")
    git(office, "commit", "--allow-empty", "-m", "Again", day=2)

    def warning():
        own = settings(tmp_path / "ben")
        own = replace(own, note=replace(own.note, user="ben"))
        return ChangeTracker(own).compare(applied(office))

    assert warning() is not None
    git(tmp_path / "ben", "pull")
    assert warning() is None


def test_an_old_tag_goes_back_but_a_revert_or_an_amend_does_not(office):
    account = applied(office)
    git(office, "checkout", "HEAD~")
    assert is_warned(office, account)
    git(office, "checkout", "-")
    commit(office, 3, "--amend")
    assert not is_warned(office, account)
    account = applied(office)
    git(office, "revert", "--no-edit", "HEAD", day=4)
    assert not is_warned(office, account)


@pytest.mark.parametrize(
    "steps", [["rebase @{-1}"], ["checkout -", "merge --squash work", "commit -mS"]]
)
def test_own_work_that_was_rebased_or_squashed_is_not_newer(office, steps):
    git(office, "checkout", "-b", "work")
    commit(office, 4)
    account = applied(office)
    git(office, "checkout", "-")
    commit(office / "other", 3)
    git(office, "checkout", "work")
    for step in steps:
        git(office, *step.split(), day=5)
    assert not is_warned(office, account)


@pytest.mark.parametrize("pull", ["--rebase", "--no-rebase"])
def test_a_commit_that_is_not_pushed_does_not_hide_a_colleagues(office, laptop, pull):
    before = applied(office)
    commit(office, 3)
    account = applied(office)
    commit(laptop / "other", 4)
    assert is_warned(laptop, account)
    assert not is_warned(laptop, before)
    git(laptop, "pull", pull, "--no-edit", day=5)
    assert not is_warned(laptop, account)


def test_a_pull_that_was_given_up_does_not_count(office, laptop):
    commit(office, 3)
    commit(laptop, 4)
    with pytest.raises(subprocess.CalledProcessError):
        git(laptop, "pull", "--rebase", day=5)
    git(laptop, "rebase", "--abort")
    assert is_warned(laptop, applied(office))


def test_own_work_is_not_newer_in_a_clone_whether_pushed_or_not(laptop):
    git(laptop, "checkout", "-b", "work")
    commit(laptop, 3)
    accounts = [applied(laptop)]
    git(laptop, "push", "-u", "origin", "work")
    for day, flags in ((4, ["--amend"]), (5, []), (6, ["--amend"])):
        commit(laptop, day, *flags)
        assert not any(is_warned(laptop, account) for account in accounts)
        accounts.append(applied(laptop))
    git(laptop, "checkout", "HEAD~")
    assert is_warned(laptop, accounts[-1])


def test_a_colleagues_squashed_branch_is_not_newer_after_a_pull(office, laptop, tmp_path):
    git(office, "checkout", "-b", "work")
    commit(office, 3)
    account = applied(office)
    for step in ("checkout -", "merge --squash work", "commit -mS"):
        git(office, *step.split(), day=4)
    git(laptop, "pull")
    git(office, "clone", "--depth=1", office.as_uri(), tmp_path / "ci")
    for folder in (laptop, tmp_path / "ci"):
        commit(folder, 5)
        assert not is_warned(folder, account)


def test_a_fetched_commit_of_the_upstream_counts_however_old(office, laptop):
    git(office, "checkout", "-b", "work")
    commit(office / "other", 3)
    account = applied(office)
    git(office, "checkout", "-")
    commit(office, 4)
    git(laptop, "pull")
    assert not is_warned(laptop, account)
    git(office, "merge", "--no-edit", "work", day=5)
    git(laptop, "fetch")
    assert is_warned(laptop, account)


@pytest.mark.parametrize(("flag", "branch"), [("-bfeat/a", " (branch feat/a)"), ("--detach", "")])
def test_the_warning_names_the_branch_and_who_may_have_to_push(office, laptop, flag, branch):
    git(office, "checkout", flag)
    commit(office, 3)
    assert str(ChangeTracker(settings(laptop)).compare(applied(office))).startswith(
        f"ana has applied site.yml from commit {settings(office).note.commit[:7]}{branch}, which "
        "is not in this checkout: pull or merge it first (ana may have to push it), or roll back"
    )


def edited(folder, day):
    at = datetime(2026, 1, day, tzinfo=UTC)
    note = replace(settings(folder).note, first_edit="site.yml", at=at)
    return Account(change_notes=(msgspec.json.encode(note).decode(),))


def test_a_colleagues_edits_count_until_a_later_commit_is_pulled(office, laptop):
    account = edited(office, 4)
    commit(office, 6)
    commit(laptop / "other", 7)
    assert warnings_of(laptop, account) == [
        "newer_commit: ana has applied site.yml with uncommitted edits (such as site.yml): pull "
        "them first (ana may have to commit and push them), or roll back on purpose with "
        "--ignore-warning newer_commit"
    ]
    assert not warnings_of(laptop, account, project="zoo")
    assert not warnings_of(laptop, account, user="ana")
    git(laptop, "fetch")
    assert warnings_of(laptop, account)
    assert not warnings_of(laptop, account, own_runs=["r"])
    git(laptop, "pull", "--rebase", day=8)
    assert not warnings_of(laptop, account)


def test_only_the_colleagues_own_next_commit_stands_for_their_edits(office, laptop):
    git(office, "config", "user.name", "Ana")
    git(office, "config", "user.email", "Ana@example.org")
    (office / "site.yml").write_text("draft")
    editor, at = read_checkout(office, "site.yml").editor, datetime(2026, 1, 4, tzinfo=UTC)
    note = replace(settings(office).note, first_edit="site.yml", editor=editor, at=at)
    account = Account(change_notes=(msgspec.json.encode(note).decode(),))
    git(office, "commit", "--allow-empty", "--only", "-m", "Somebody else's", day=5)
    git(laptop, "pull")
    assert "with uncommitted edits" in warnings_of(laptop, account)[0]
    commit(office, 6, "--author=Ana <ana@example.org>")
    assert warnings_of(laptop, account)
    git(laptop, "pull")
    assert not warnings_of(laptop, account)


@pytest.mark.parametrize("pull", ["--rebase", "--no-rebase"])
def test_a_later_push_does_not_hide_a_colleagues_unpushed_commit(office, laptop, tmp_path, pull):
    commit(laptop / "other", 3)
    account = applied(laptop)
    commit(office, 4)
    git(tmp_path, "clone", office, "desk")
    git(tmp_path, "clone", "--depth=1", office.as_uri(), "ci")
    (warning,) = warnings_of(tmp_path / "desk", account)
    assert "(ana may have to push it)" in warning
    assert not warnings_of(tmp_path / "desk", account, playbook="films.yml")
    assert not warnings_of(tmp_path / "ci", account)
    git(laptop, "pull", pull, "--no-edit", day=5)
    git(office, "pull", laptop)
    git(tmp_path / "desk", "pull")
    assert not warnings_of(tmp_path / "desk", account)


@pytest.mark.parametrize("is_clone", [True, False])
def test_a_pushed_feature_branch_does_not_hide_the_default_branch(office, laptop, is_clone):
    if not is_clone:
        git(laptop, "remote", "set-head", "origin", "--delete")
    commit(office, 3)
    git(laptop, "checkout", "-b", "feat")
    commit(laptop / "other", 4)
    git(laptop, "push", "-u", "origin", "feat")
    assert warnings_of(laptop, applied(office))
    git(laptop, "pull", "--rebase", "origin", "HEAD", day=5)
    assert not warnings_of(laptop, applied(office))


@pytest.mark.parametrize("had_it", [False, True])
def test_a_branch_lacks_what_the_default_branch_has(office, laptop, had_it):
    git(laptop, "branch", "feat")
    commit(office, 3)
    account = applied(office)
    git(laptop, "pull" if had_it else "fetch")
    git(laptop, "checkout", "feat")
    commit(laptop / "other", 4)
    assert is_warned(laptop, account)
    git(laptop, "push", "-u", "origin", "feat")
    assert is_warned(laptop, account)
    git(laptop, "merge", "--no-edit", "origin/HEAD", day=5)
    assert not is_warned(laptop, account)


def test_an_amend_of_the_default_branch_is_quiet_before_its_push(laptop):
    account = applied(laptop)
    commit(laptop, 3, "--amend")
    assert not is_warned(laptop, account)


def test_a_shallow_branch_does_not_lack_the_history_that_was_cut_off(office, laptop, tmp_path):
    account = applied(office)
    git(laptop, "checkout", "-b", "feat")
    commit(laptop, 3)
    git(laptop, "push", "origin", "feat")
    git(tmp_path, "clone", "--depth=1", "--no-single-branch", "-bfeat", office.as_uri(), "ci")
    assert not is_warned(tmp_path / "ci", account)


def test_another_project_is_not_compared(office, tmp_path):
    assert not is_warned(office, applied(repository(tmp_path / "other", 5)))
    commit(office / "shop", 3)
    commit(office / "museum", 4)
    shop, museum = applied(office / "shop"), applied(office / "museum", "museum")
    git(office, "checkout", "HEAD~")
    assert is_warned(office / "shop", shop)
    assert not is_warned(office, shop)
    commit(office / "museum", 3)
    assert is_warned(office / "museum", museum, "museum")
    assert not is_warned(office / "museum", museum, "zoo")


def test_an_untracked_file_is_an_edit_only_where_a_playbook_would_read_it(office):
    (office / "review.json").touch()
    (office / "new").mkdir()
    (office / "new/films.yml").touch()
    assert not read_checkout(office, "site.yml").has_edits
    assert read_checkout(office, "new/films.yml").has_edits
    (office / "host_vars").mkdir()
    (office / "host_vars/a.yml").touch()
    assert read_checkout(office, "site.yml").has_edits
    (office / "host_vars/a.yml").unlink()
    git(office, "add", "new")
    git(office, "commit", "-m", "Films")
    (office / "new/intro.txt").touch()
    assert read_checkout(office, "site.yml").first_edit == "new/intro.txt"
    (office / "new/intro.txt").unlink()
    (office / "site.yml").write_text("draft")
    assert read_checkout(office, "site.yml").has_edits
