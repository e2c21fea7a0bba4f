"""Which commits count as newer, with real repositories."""

import os
import subprocess
from datetime import UTC, datetime

import msgspec
import pytest
from msgspec.structs import replace

from preflight.interfaces.target import Account
from preflight.notes.changes import ChangeNote, ChangeSettings, ChangeTracker, last_change
from preflight.project.checkout import Checkout, read_checkout


def git(folder, *args, day=1):
    date = f"2026-01-{day:02}T10:00:00"
    env = {**os.environ, "GIT_COMMITTER_DATE": date, "GIT_AUTHOR_DATE": date}
    command = ["git", "-c", "user.name=a", "-c", "user.email=a@example.org", *map(str, args)]
    subprocess.run(command, cwd=folder, env=env, check=True, capture_output=True)


def commit(folder, day, *flags):
    folder.mkdir(exist_ok=True)
    (folder / "site.yml").write_text(f"{folder.name} {day}")
    git(folder, "add", ".")
    git(folder, "commit", "-m", "Edit", *flags, day=day)


def repository(folder, *days):
    git(folder.parent, "init", folder)
    for day in days:
        commit(folder, day)
    return folder


def settings(folder, project=""):
    checkout = read_checkout(folder, "site.yml")
    names = ("commit", "branch", "committed_at", "authorship", "folder", "roots")
    fields = {name: getattr(checkout, name) for name in names}
    fields["twins"] = checkout.twins.get(checkout.authorship, 0)
    note = ChangeNote(
        project=project, playbook="site.yml", run="r", user="ana", at=datetime.now(UTC), **fields
    )
    return ChangeSettings(
        note=note, checkout=checkout, certain_tasks=frozenset(), uncertain_tasks=frozenset()
    )


def applied(folder, project=""):
    return Account(change_notes=(msgspec.json.encode(settings(folder, project).note).decode(),))


def is_warned(folder, account, project=""):
    return ChangeTracker(settings(folder, project)).compare(account) is not None


@pytest.fixture
def office(tmp_path):
    return repository(tmp_path / "office", 1, 2)


@pytest.fixture
def laptop(office, tmp_path):
    git(office, "clone", ".", tmp_path / "laptop")
    return tmp_path / "laptop"


def warnings_of(folder, account, own_runs=(), project="", **note):
    own = replace(settings(folder, project), own_runs=frozenset(own_runs))
    own = replace(own, note=replace(own.note, **{"user": "ben", **note}))
    warning = ChangeTracker(own).compare(account)
    return [f"{warning.name}: {warning}"] if warning else []


def test_going_back_on_ones_own_is_not_offered_behind_the_upstream(office, laptop):
    commit(office, 3)
    git(laptop, "fetch")
    git(laptop, "checkout", "-b", "trial", "origin/HEAD")
    commit(laptop, 4)
    account = applied(laptop)
    git(laptop, "checkout", "-")
    (warning,) = warnings_of(laptop, account, ["r"])
    assert warning.endswith("and it is behind its upstream: pull first")


def test_an_own_commit_is_called_so_but_does_not_hide_a_colleagues(office, laptop):
    git(laptop, "checkout", "-b", "feat")
    commit(laptop, 4)
    own = replace(settings(laptop).note, run="own")
    notes = (msgspec.json.encode(own).decode(),)
    git(laptop, "checkout", "-")
    assert warnings_of(laptop, Account(change_notes=notes), ["own"]) == [
        f"newer_commit: you have applied site.yml from commit {own.commit[:7]} (branch feat), "
        "which is not in this checkout now: merge it, "
        "or roll back on purpose with --ignore-warning newer_commit"
    ]
    commit(office, 3)
    both = Account(change_notes=notes + applied(office).change_notes)
    (warning,) = warnings_of(laptop, both, ["own"])
    assert "ana has applied" in warning


def test_an_ancestor_from_a_fast_clock_is_not_newer(office):
    commit(office, 30)
    account = applied(office)
    commit(office, 3)
    assert not is_warned(office, account)


@pytest.mark.parametrize(
    "env", [{"PATH": "/nowhere"}, {"GIT_TEST_ASSUME_DIFFERENT_OWNER": "1"}], ids=["none", "refuses"]
)
def test_without_an_answer_from_git_any_commit_may_be_newer(office, tmp_path, monkeypatch, env):
    account, empty = applied(office), repository(tmp_path / "empty")
    git(office, "checkout", "HEAD~")
    for name, value in {"GIT_CONFIG_GLOBAL": os.devnull, "GIT_CONFIG_NOSYSTEM": "1", **env}.items():
        monkeypatch.setenv(name, value)
    cause = "cannot run git" if "PATH" in env else "dubious ownership"
    assert cause in str(ChangeTracker(settings(office)).compare(account))
    assert not is_warned(office, account, project="another")
    assert not is_warned(office, applied(office))  # that apply has recorded no commit
    assert not is_warned(empty, account)


def test_a_project_that_was_never_committed_has_no_commit(office, tmp_path):
    (office / "untracked").mkdir()
    for folder in (office / "untracked", repository(tmp_path / "empty")):
        assert read_checkout(folder, "site.yml") == Checkout()


def test_damaged_notes_are_left_out(office):
    (good,) = applied(office).change_notes
    fields = msgspec.json.decode(good)
    edits = [
        {"version": 2},
        {"at": "soon"},
        {"at": "9999-12-31T23:59:59-10:00"},
        {"commit": "\x1b"},
    ]
    bad = ("", "{", *(msgspec.json.encode(fields | edit).decode() for edit in edits))
    assert last_change(Account(change_notes=bad)) is None
    assert last_change(Account(change_notes=(*bad, good))).user == "ana"


@pytest.mark.parametrize(
    ("fields", "is_repeat"),
    [
        ({}, True),
        ({"commit": "b" * 40}, False),
        ({"has_edits": True}, False),
        ({"may_have_extra_vars": True}, False),
    ],
)
def test_a_repeat_has_the_same_commit_and_neither_edits_nor_extra_variables(fields, is_repeat):
    stored = '{"project":"p","playbook":"site.yml","run":"1","user":"","at":"2027-01-01T00:00:00Z"}'
    old = msgspec.json.decode(stored, type=ChangeNote)
    ours = msgspec.structs.replace(old, commit="a" * 40, may_have_extra_vars=False)
    theirs = msgspec.structs.replace(ours, run="2", **fields)
    assert ours.is_repeat_of(theirs) == theirs.is_repeat_of(ours) == is_repeat
    assert not ours.is_repeat_of(msgspec.structs.replace(old, commit=ours.commit))
    outside_git = msgspec.structs.replace(ours, commit="")
    assert not outside_git.is_repeat_of(outside_git)
