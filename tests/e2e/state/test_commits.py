"""A target remembers the commit that last changed it, and an older checkout is told so."""

import getpass
import json
import os
import shutil
import subprocess
from itertools import count
from unittest import mock

import pytest

from preflight.targets.local.target import LocalTarget
from tests.support.command import environment, preflight
from tests.support.reviews import ReviewedSite
from tests.support.site import Site, sh

_DAYS = count(1)


class Clone(Site):
    """A checkout whose targets ``a`` and ``b`` keep their pages and notes in ``machines``."""

    def __init__(self, folder):
        self.folder, self.machines = folder, folder.parent / "machines"
        self.user, self.variables = getpass.getuser(), {}

    def git(self, *args):
        date = f"{1_700_000_000 + 86400 * next(_DAYS)} +0000"
        return subprocess.run(
            ["git", "-c", "user.name=a", "-c", "user.email=a@example.org", *args],
            cwd=self.folder,
            env={**os.environ, "GIT_COMMITTER_DATE": date, "GIT_AUTHOR_DATE": date},
            check=True,
            capture_output=True,
            text=True,
        ).stdout.strip()

    def commit(self, text, **config):
        hosts = [{"name": name, "transport": "local"} for name in "ab"]
        self.write("preflight.yml", json.dumps({"inventory": {"hosts": hosts}, **config}))
        page = {"dest": f"{self.machines}/{{{{ target.name }}}}", "content": text}
        health = [{"name": "Player", **sh(f"test ! -e {self.machines}/dark-{{{{ target.name }}}}")}]
        self.playbook(
            {"name": "Page", "file": page, "tags": ["page"]}, health=health, targets=["all"]
        )
        self.git("add", "preflight.yml", "site.yml")
        self.git("commit", "-m", text)
        return self.git("rev-parse", "HEAD")

    def run(self, *args, code=0):
        state = str(self.machines / "state")
        env = environment(self.machines, XDG_STATE_HOME=state, LOGNAME=self.user, **self.variables)
        outcome = preflight(self.folder, *args, env=env)
        assert code in (None, outcome.code), outcome.out + outcome.err
        return outcome.out + outcome.err

    def json(self, *args, code=0):
        return json.loads(self.run(*args, "--output", "json", code=code))

    def pages(self):
        return [(self.machines / name).read_text() for name in "ab"]


@pytest.fixture
def team(tmp_path):
    """Return a function that makes the office apply "two", while the laptop stays at "one"."""

    def make(**config):
        office, laptop = Clone(tmp_path / "office"), Clone(tmp_path / "laptop")
        office.folder.mkdir()
        office.machines.mkdir()
        office.git("init")
        office.commit("one", **config)
        office.git("clone", ".", str(laptop.folder))
        newer = office.commit("two", **config)
        office.apply()
        return office, laptop, newer

    return make


def test_a_check_shows_the_changes_and_that_an_apply_would_be_refused(team):
    _, laptop, newer = team()
    output = laptop.run("check", "site.yml", "-v")
    assert "an apply would be refused" in output
    assert newer[:7] in output
    assert "+one" in output
    assert "Next, after updating this checkout" in output
    laptop.run("check", "site.yml", "--exit-code", code=4)
    assert "Left alone" in laptop.run("check", "site.yml", "--save", "review.json", code=1)
    laptop.git("pull")
    assert "refused" not in laptop.run("check", "site.yml")


def test_going_back_is_offered_if_all_newer_commits_are_ones_own(team):
    office, laptop, _ = team()
    office.git("checkout", "HEAD~")
    output = office.apply(code=1)
    assert output.count("you have applied site.yml") == 1  # for both targets
    assert "a left alone [newer_commit]" in output
    assert "failed  a: you have applied site.yml" in office.apply("-q", code=1)
    assert (
        "To roll back on purpose: preflight apply site.yml --ignore-warning newer_commit" in output
    )
    laptop.commit("three")
    laptop.apply("-t", "b", "--ignore-warning", "newer_commit")
    assert "Next, after updating this checkout" in office.apply(code=1)


def test_a_colleagues_uncommitted_edits_are_not_undone(team):
    office, laptop, _ = team()
    laptop.git("pull")
    office.write("site.yml", (office.folder / "site.yml").read_text().replace('"two"', '"draft"'))
    office.apply()
    laptop.user = "ben"
    assert "uncommitted edits" not in office.run("check", "site.yml")
    output = laptop.run("apply", "site.yml", code=1)
    assert "with uncommitted edits (such as site.yml): pull them first" in output
    assert "Left alone: " in output
    assert laptop.pages() == ["draft", "draft"]


def draft_in_imported_playbook(team, applied):
    """Let the office apply an edit of site.yml, which all.yml imports and other.yml does not."""
    office, laptop, _ = team()
    office.write("all.yml", "{targets: [all], import: [site.yml]}")
    other = {"file": {"dest": f"{office.machines}/other-{{{{ target.name }}}}", "content": "x"}}
    office.write("other.yml", json.dumps({"targets": ["all"], "tasks": [other]}))
    office.git("add", "all.yml", "other.yml")
    office.git("commit", "-m", "Add playbooks")
    laptop.git("pull")
    laptop.user = "ben"
    office.write("site.yml", (office.folder / "site.yml").read_text().replace('"two"', '"draft"'))
    office.run("apply", applied)
    return office, laptop


@pytest.mark.parametrize(("theirs", "ours"), [("site.yml", "all.yml"), ("all.yml", "site.yml")])
def test_uncommitted_edits_are_not_undone_through_an_import(team, theirs, ours):
    _, laptop = draft_in_imported_playbook(team, theirs)
    assert f"{theirs} with uncommitted edits" in laptop.run("apply", ours, code=1)
    laptop.run("apply", "other.yml")
    assert laptop.pages() == ["draft", "draft"]
    laptop.run("apply", ours, "--ignore-warning", "newer_commit")
    laptop.commit("three")
    laptop.run("apply", ours)
    assert laptop.pages() == ["three", "three"]


def test_an_apply_without_changes_clears_the_edits_of_an_imported_playbook(team):
    office, laptop = draft_in_imported_playbook(team, "site.yml")
    for name in "ab":
        (office.machines / name).write_text("two")
    laptop.run("apply", "all.yml")
    laptop.commit("three")
    laptop.run("apply", "all.yml")
    assert laptop.pages() == ["three", "three"]


@pytest.mark.parametrize(
    ("address", "variables", "is_colleague"),
    [
        ("ben@example.org", {}, True),
        ("Anna@example.org", {}, False),
        ("ben@example.org", {"CI": "true"}, False),
        ("", {"EMAIL": "root@runner-7.example.org"}, False),  # as if Git had guessed it
    ],
)
def test_git_address_tells_apart_people_with_one_user_name(team, address, variables, is_colleague):
    office, laptop, _ = team()
    laptop.git("pull")
    for clone, email in ((office, "anna@example.org"), (laptop, address)):
        clone.git("config", "user.name", "Somebody")
        if email:
            clone.git("config", "user.email", email)
    office.write("site.yml", (office.folder / "site.yml").read_text().replace('"two"', '"draft"'))
    office.apply()
    laptop.variables = variables
    output = laptop.run("apply", "site.yml", code=1 if is_colleague else 0)
    assert ("with uncommitted edits" in output) == is_colleague
    assert laptop.pages() == ["draft" if is_colleague else "two"] * 2


def test_a_newer_commit_stops_even_the_tasks_that_always_run(team):
    office, laptop, _ = team()
    page = json.loads(laptop.read("site.yml"))["tasks"][0]
    laptop.playbook(page, {**sh(f"touch {office.machines}/ran"), "always": True})
    assert "Left alone" in laptop.apply(code=1)
    assert not (office.machines / "ran").exists()


@pytest.mark.full_for("2-False")
@pytest.mark.parametrize(("depth", "is_named"), [(1, True), (2, False)])
def test_a_shallow_clone_names_the_commit_that_it_replaces(team, tmp_path, depth, is_named):
    office, _, replaced = team()
    office.commit("three")
    job = Clone(tmp_path / "job")
    office.git("clone", f"--depth={depth}", office.folder.as_uri(), str(job.folder))
    output = job.apply().replace(str(tmp_path), "")
    assert output.count(f"this replaces site.yml from commit {replaced[:7]}") == is_named
    assert "warning" not in output
    assert "this replaces" not in job.apply()


def test_a_refresh_of_home_notices_the_newer_commit(team):
    _, laptop, _ = team()
    laptop.run("facts", "--for-menu")
    assert {each["configuration"] for each in laptop.json("status")} == {"newer"}


def _apply_an_older_commit_from_the_office(team, user):
    """The laptop has applied its own commit, which is pushed and dated after the office's."""
    office, laptop, _ = team()
    laptop.git("pull")
    missed = office.commit("three")
    laptop.git("commit", "--allow-empty", "-m", "later")
    laptop.git("push", "origin", "HEAD:refs/heads/later")
    laptop.apply()
    office.user = user
    office.apply("--ignore-warning", "newer_commit")
    return laptop, missed


@pytest.mark.full_for("apply")
@pytest.mark.parametrize("contact", ["refresh", "apply"])
def test_status_reports_a_colleagues_unfetched_commit_whatever_its_date(team, contact):
    laptop, missed = _apply_an_older_commit_from_the_office(team, "anna")
    if contact == "refresh":
        laptop.run("facts", "--for-menu")
    else:
        assert "newer_commit" in laptop.run("apply", "site.yml", code=1)
    output = " ".join(laptop.run("status").split())
    assert "playbooks: 2 newer" in output
    assert f"anna has applied commit {missed[:7]}, which is not in this checkout: pull it" in output
    laptop.git("fetch")
    laptop.git("cherry-pick", missed)  # a copy with another hash is enough
    laptop.git("branch", "--unset-upstream")
    assert "newer" not in {each["configuration"] for each in laptop.json("status")}


def test_a_review_does_not_undo_what_was_applied_since(team):
    office, laptop, _ = team()
    laptop.git("pull")
    laptop.commit("three")
    laptop.run("check", "site.yml", "--save", "review.json")
    newest = office.commit("four")
    office.apply()
    assert newest[:7] in laptop.run("apply", "--reviewed", "review.json", code=1)
    assert laptop.pages() == ["four", "four"]


def test_as_a_warning_it_precedes_the_first_change_of_an_apply(team):
    _, laptop, newer = team(warnings={"newer_commit": "warn"})
    output = laptop.apply()
    assert output.index(newer[:7]) < output.index("Page")
    assert laptop.pages() == ["one", "one"]


def test_another_playbook_is_warned_and_an_apply_without_changes_leaves_the_commit(team):
    _, laptop, newer = team(warnings={"newer_commit": "warn"})
    laptop.write("films.yml", json.dumps({"tasks": [{**sh("true"), "changed_when": False}]}))
    assert f"site.yml from commit {newer[:7]}" in laptop.run("apply", "films.yml")
    laptop.run("exec", "-t", "all", "--", "true")
    assert {each["last_change"]["commit"] for each in laptop.json("status")} == {newer}


def test_a_bundle_does_not_undo_a_newer_commit(team):
    office, laptop, newer = team()
    laptop.run("stage", "site.yml", "-t", "a")
    apply = "apply", "--bundle", str(next(laptop.folder.rglob("*.zip"))), "-t", "a"
    output = laptop.run(*apply, code=1)
    assert f"{newer[:7]} (branch" in output
    assert "--ignore-warning newer_commit" in output
    assert "this checkout" not in output
    assert laptop.pages() == ["two", "two"]
    laptop.run(*apply, "--ignore-warning", "newer_commit")
    assert laptop.pages() == ["one", "two"]
    office.run("stage", "site.yml", "-t", "a")  # from the commit that the machine has noted
    office.run("apply", "--bundle", str(next(office.folder.rglob("*.zip"))), "-t", "a")
    assert laptop.pages() == ["two", "two"]


@pytest.mark.parametrize("has_git", [True, False])
def test_a_retry_after_a_colleagues_run_needs_the_same_commit(team, has_git):
    office, laptop, _ = team()
    log = office.machines / "log"
    handler = {"on_change": "Log", **sh("true")}
    office.playbook(
        sh("test -e mended"), {"name": "Log", **sh(f"pwd >>{log}")}, handler, targets=["a"]
    )
    office.git("commit", "-am", "Log")
    laptop.git("pull")
    if not has_git:
        shutil.rmtree(laptop.folder / ".git")
    laptop.apply(code=1)
    for checkout in office, laptop:
        checkout.write("mended", "")
    office.apply()
    output = laptop.run("retry", code=0 if has_git else 1)
    assert ("--ignore-warning checkout_outdated" in output) != has_git
    assert (str(laptop.folder) in log.read_text()) == has_git
    laptop.apply()  # as the refusal advises
    assert str(laptop.folder) in log.read_text()


def test_runs_shows_a_halt_as_a_halt(team):
    office, _, _ = team()
    office.commit("bad")
    office.edit("site.yml", "test ! -e", f"! grep -q bad {office.machines}/a && test ! -e")
    office.apply("--waves", "1,rest", "--soak", "0", code=1)
    assert [(run["halted"], run["has_edits"]) for run in office.json("runs")] == [
        (True, True),
        (False, False),
    ]
    assert office.run("runs").splitlines()[1].endswith(" halted")


@pytest.mark.parametrize("has_handler", [False, True])
async def test_reading_costs_no_script_and_writing_three(tmp_path, monkeypatch, has_handler):
    scripts = mock.create_autospec(LocalTarget.exec, side_effect=LocalTarget.exec)
    monkeypatch.setattr(LocalTarget, "exec", scripts)
    site = ReviewedSite(tmp_path)
    tasks = {name: {"file": {"dest": "{{ root }}/" + name, "content": "x"}} for name in "pq"}
    site.playbook(tasks | ({"r": {**sh("true"), "on_change": ["q"]}} if has_handler else {}))
    for writes in (7 if has_handler else 3, 0):  # one of them takes the lock
        scripts.reset_mock()
        assert (await site.run(settings={"processes": 1})).code == 0
        probe, *others = (call.args[1] for call in scripts.call_args_list)
        assert "preflight-tui/notes" in probe
        assert sum("preflight-tui/notes" in script for script in others) == writes


def test_a_target_that_cannot_store_a_note_is_changed_without_a_lock(team):
    office, laptop, _ = team()
    shutil.rmtree(office.machines / "state")
    (office.machines / "state").write_text("not a folder")
    output = laptop.apply()
    assert "going on without a lock" in output
    assert "; 1 warning; exit 0" in output
    assert laptop.pages() == ["one", "one"]
    assert laptop.json("status")[0]["last_change"] is None


LOGO_PLUGIN = """#!/usr/bin/env python3
from preflight_sdk import ApplyResult, CheckResult, serve

class Logo:
    name, version = "logo", "1"
    config_schema = {"properties": {"logo": {"format": "controller-path"}}}

    def check(self, ctx, args, handle):
        return CheckResult(True)

    def apply(self, ctx, args, handle):
        return ApplyResult()

serve(Logo)
"""


def test_an_edit_of_a_file_in_a_plugins_config_stops_a_colleague(team):
    office, laptop, _ = team()
    laptop.user = "ben"
    office.write("plugins/preflight-plugin-logo", LOGO_PLUGIN).chmod(0o755)
    office.write("logo.txt", "committed")
    plugins = {"logo": {"config": {"logo": "logo.txt"}}}
    office.playbook({"module": "logo", "params": {}}, plugins=plugins, targets=["a"])
    office.git("add", "site.yml", "plugins", "logo.txt")
    office.git("commit", "-m", "Logo")
    laptop.git("pull")

    office.write("logo.txt", "edited")
    office.apply()
    assert "uncommitted edits (such as logo.txt)" in " ".join(laptop.apply(code=1).split())
