"""The expensive tests of ``../test_commits.py``."""

import csv
import getpass
import json
import os
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import pytest

from preflight.targets.local.target import LocalTarget
from tests.e2e.state.test_commits import Clone
from tests.e2e.state.test_commits import team as team
from tests.support.folders import write_tree
from tests.support.reviews import ReviewedSite
from tests.support.site import sh
from tests.support.stub_programs import first_on_path, write_program
from tests.support.waiting import wait_until
from tests.support.webhook import webhook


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


def test_an_older_checkout_is_warned_first_and_once_until_it_pulls(team):
    _, laptop, newer = team(warnings={"newer_commit": "warn"})
    output = laptop.run("check", "site.yml")
    assert output.count(newer[:7]) == 1
    assert "pull or merge it first" in output
    assert "Next, after updating this checkout: preflight check" in output
    assert "--ignore-warning newer_commit" in output
    assert "preflight apply" not in output
    markdown = laptop.run("check", "site.yml", "--output", "markdown")
    assert markdown.index(newer[:7]) < markdown.index("Page")
    laptop.git("fetch")
    assert newer[:7] in laptop.run("check", "site.yml")
    laptop.git("merge", "--ff-only")
    assert "warning" not in laptop.run("check", "site.yml")


@pytest.mark.parametrize("flags", [[], ["--waves", "1,rest", "--soak", "0", "--processes", "2"]])
def test_it_stops_every_change_but_going_back_on_purpose(team, flags):
    office, laptop, newer = team()
    output = laptop.apply(*flags, code=1)
    assert newer[:7] in output
    assert "preflight apply" not in output
    assert "Left alone" in output
    assert "playbook failed" not in output
    last_event = json.loads(laptop.run("replay", "--output", "json", code=1).splitlines()[-1])
    assert last_event["left_alone"] == 2
    assert laptop.pages() == ["two", "two"]
    offered = laptop.run("check", "site.yml", "--ignore-warning", "newer_commit")
    assert "preflight apply site.yml --ignore-warning newer_commit" in offered
    laptop.apply(*flags, "--ignore-warning", "newer_commit")
    assert laptop.pages() == ["one", "one"]
    assert {each["configuration"] for each in laptop.json("status")} == {"up_to_date"}
    laptop.apply(*flags)  # the targets now have its commit
    assert "newer_commit" not in office.apply(*flags)


@pytest.mark.parametrize(
    ("saved", "is_sent", "flags"),
    [
        ("web/page", True, []),
        ("web/new", True, []),
        ("logo", True, ["--processes", "2"]),
        ("web/page.bak", False, []),
        ("web/film.mp4", False, []),
        ("web/.htaccess", True, []),
        ("web/.page.swp", False, []),
        ("NOTES", False, []),
    ],
)
def test_an_edit_that_is_saved_during_the_run_counts_if_it_is_sent(team, saved, is_sent, flags):
    office, laptop, _ = team()
    (office.folder / "web").mkdir()
    for name in ("web/page", "web/page.bak", "logo", "NOTES", ".gitignore"):
        office.write(name, "*.mp4")
    dest = f"{office.machines}/{{{{ target.name }}}}"
    once = f"cd {office.folder}; if mkdir ../once; then echo draft > {saved}; touch ../saved; fi"
    office.playbook(
        sh(f"{once}; until [ -e ../saved ]; do sleep 0.01; done"),
        {"sync": {"src": "web", "dest": f"{dest}-web", "exclude": ["*.bak", "*.swp"]}},
        {"file": {"src": "logo", "dest": f"{dest}-logo"}},
        targets=["all"],
    )
    office.git("add", "web", "logo", "NOTES", ".gitignore", "site.yml")
    office.git("commit", "-m", "Add pages")
    laptop.git("pull")
    laptop.user = "ben"
    office.apply(*flags)
    assert office.json("runs")[0]["has_edits"] == is_sent
    assert [each["last_change"]["has_edits"] for each in office.json("status")] == [is_sent] * 2
    output = laptop.run("check", "site.yml")
    assert (f"with uncommitted edits (such as {saved})" in output) == is_sent


def test_an_upload_keeps_the_note_of_a_colleague_who_applies_meanwhile(team, tmp_path, monkeypatch):
    office, laptop, _ = team()
    films = {"sync": {"src": "films", "dest": f"{office.machines}/films"}, "tags": "films"}
    page = {"file": {"dest": f"{office.machines}/page", "content": "new"}, "tags": "page"}
    office.playbook(films, page, targets=["a"])
    office.write("films/new", "film")
    office.git("add", "films", "site.yml")
    office.git("commit", "-m", "Add a film")
    laptop.git("pull")
    laptop.git("commit", "--allow-empty", "-m", "Change the page")
    laptop.user = "ben"
    uploading, done = tmp_path / "uploading", tmp_path / "done"
    hold = f"touch {uploading}; until [ -e {done} ]; do sleep 0.01; done"
    script = f'case "$*" in *films/*partial*) {hold} ;; esac; exec {shutil.which("mkdir")} "$@"'
    write_program(tmp_path / "bin" / "mkdir", script)
    first_on_path(tmp_path / "bin", monkeypatch)
    with ThreadPoolExecutor() as pool:
        upload = pool.submit(office.apply, "--tags", "films", code=1)
        try:
            wait_until(lambda: uploading.exists() or upload.done())
            assert not upload.done()
            laptop.apply("--tags", "page", "--if-busy", "go")
        finally:
            done.touch()
        assert "overlapped" in upload.result()
    assert not (office.machines / "films/new").exists()
    assert "ben has applied site.yml from commit" in office.apply(code=1)


@pytest.mark.parametrize("is_sent", [False, True])
def test_an_edit_during_an_upload_counts_only_if_it_is_sent(team, tmp_path, monkeypatch, is_sent):
    office, _, _ = team()
    dest = office.machines / "web"
    office.playbook({"sync": {"src": "web", "dest": str(dest)}}, targets=["a"])
    for folder in office.folder / "web", dest:
        write_tree(folder, {"page": b"final", "news": b"old"})
    office.write("web/news", "today's")
    office.git("add", "web", "site.yml")
    office.git("commit", "-m", "Add pages")
    saved = office.folder / "web" / ("news" if is_sent else "page")
    # The target creates the staging folder after the check has read the source.
    save = f'case "$*" in *partial*) grep -q draft {saved} || echo draft >{saved} ;; esac'
    write_program(tmp_path / "bin" / "mkdir", f'{save}; exec {shutil.which("mkdir")} "$@"')
    first_on_path(tmp_path / "bin", monkeypatch)
    office.apply()
    assert saved.read_text() == "draft\n"
    assert ((dest / saved.name).read_text() == "draft\n") == is_sent
    assert office.json("runs")[0]["has_edits"] == is_sent


@pytest.mark.parametrize(("module", "source"), [("sync", "films"), ("file", "films/new")])
def test_an_unfinished_upload_stops_no_colleague(team, module, source):
    office, laptop, newer = team()
    laptop.git("pull")
    laptop.user = "ben"
    office.write("films/new", "").write_bytes(os.urandom(5_000_000))
    task = {module: {"src": source, "dest": f"{office.machines}/films"}}
    office.playbook(task, targets=["a"])
    export = ["sh", "-c", "exec >>films/new; while echo frame; do sleep 0.02; done"]
    with subprocess.Popen(export, cwd=office.folder) as writer:
        try:
            wait_until(lambda: (office.folder / "films/new").stat().st_size > 5_000_000)
            assert "changed while it was sent" in office.apply(code=1)
        finally:
            writer.kill()
    (office.machines / "a").unlink()  # only a change is stopped
    assert "warning" not in laptop.run("check", "site.yml")
    change = laptop.json("status")[0]["last_change"]
    assert (change["commit"], change["has_edits"]) == (newer, False)
    office.apply()
    assert "with uncommitted edits" in laptop.run("check", "site.yml")


def test_only_an_edit_of_a_file_that_the_run_reads_stops_a_colleague(team):
    office, laptop, _ = team()
    laptop.user = "ben"
    dest = f"{office.machines}/{{{{ target.name }}}}"
    files = ["NOTES", "films/list", "pages/a", "pages/b", "pages/unused", "actions/x/more.txt"]
    for name in (*files, "actions/x/action.yml"):
        (office.folder / name).parent.mkdir(parents=True, exist_ok=True)
        office.write(name, "tasks: [{debug: {msg: x}}]")
    films = {"src": "films", "dest": f"{dest}-films", "exclude": ["*.tmp"]}
    office.playbook(
        {"sync": films, "when": "facts.os.family == 'linux'"},
        {"file": {"src": "pages/{{ target.name }}", "dest": dest}},
        {"uses": "x"},
        targets=["all"],
    )
    office.git("add", "site.yml", "actions", *files)
    office.git("commit", "-m", "Films")
    laptop.git("pull")

    def is_stopped_by(*edited):
        for name in edited:
            office.write(name, "edited")
        (office.machines / "a").unlink(missing_ok=True)  # so that the apply changes something
        office.apply()
        (office.machines / "a").unlink()  # and so would the colleague
        office.git("reset", "--hard")
        return f"(such as {edited[0]})" in laptop.run("check", "site.yml", code=None)

    assert not is_stopped_by("NOTES", "pages/unused", "films/x.tmp")
    assert "newer_commit" not in laptop.run("check", "site.yml")
    assert all(map(is_stopped_by, ["pages/b", "actions/x/more.txt", "films/new.mp4"]))


def test_a_clean_apply_of_all_tasks_ends_the_warning_of_harmless_edits(team):
    office, laptop, _ = team()
    laptop.user = "ben"
    office.commit("three")
    laptop.git("pull")
    office.write("site.yml", (office.folder / "site.yml").read_text() + "\n# a comment\n")
    office.apply()
    office.git("reset", "--hard")
    office.run("apply", "site.yml", "--tags", "page")
    laptop.write("site.yml", laptop.read("site.yml").replace("three", "four"))
    assert "(such as site.yml)" in laptop.run("check", "site.yml")
    office.apply()
    assert "newer_commit" not in laptop.run("check", "site.yml")


@pytest.mark.parametrize("flags", [(), ("--waves", "1,rest", "--soak", "0")])
def test_an_apply_that_changes_nothing_ends_the_warning_of_a_squashed_commit(team, flags):
    office, laptop, _ = team()
    laptop.user = "ben"
    office.git("commit", "--amend", "--reset-author", "--no-edit")
    laptop.git("pull")

    def is_stopped():
        (office.machines / "a").write_text("edited by hand")
        output = laptop.run("check", "site.yml", code=None)
        (office.machines / "a").write_text("two")
        return "may have to push it" in output

    assert "newer_commit" not in laptop.run("check", "site.yml")
    laptop.apply("--tags", "page", *flags)
    assert is_stopped()
    assert "newer_commit" not in laptop.apply(*flags)
    assert not is_stopped()


@pytest.mark.parametrize(("flags", "code"), [([], 0), (["--save", "review.json"], 1)])
def test_status_names_the_newer_commit_until_the_pull(team, flags, code):
    _, laptop, newer = team()
    laptop.run("check", "site.yml", *flags, code=code)
    laptop.run("exec", "-t", "a", "--", "true")
    output = laptop.run("status", "--exit-code", code=1)
    assert "playbooks: 2 newer" in output
    assert output.count(f"{getpass.getuser()} has applied commit {newer[:7]}") == 2
    assert "change" not in output
    assert {(each["state"], each["pending"]) for each in laptop.json("status")} == {
        ("unknown", None)
    }
    laptop.git("pull")
    for each in laptop.json("status"):
        assert each["state"] == "unchecked"
        assert each["configuration"] in ("edited", "unchecked")


@pytest.mark.parametrize("neighbour", ["own commit", "shallow clone"])
def test_status_reports_no_commit_that_an_apply_may_replace(team, neighbour):
    user = getpass.getuser() if neighbour == "own commit" else "anna"
    laptop, _ = _apply_an_older_commit_from_the_office(team, user)
    if neighbour == "shallow clone":
        laptop.write(".git/shallow", laptop.git("rev-parse", "HEAD") + "\n")
    laptop.run("facts", "--for-menu")
    assert "newer" not in {each["configuration"] for each in laptop.json("status")}
    assert "newer_commit" not in laptop.apply()


def test_after_a_pull_status_tells_which_machine_has_the_commit(team):
    office, laptop, _ = team()
    laptop.git("pull")
    laptop.run("check", "site.yml")
    office.commit("three")
    office.apply("-t", "a")
    laptop.git("pull")
    laptop.run("facts")
    causes = [[reason["cause"] for reason in each["reasons"]] for each in laptop.json("status")]
    assert causes == [["applied_elsewhere"], ["edited"]]
    assert "has applied this commit; not checked from here" in laptop.run("status")


def test_a_colleagues_apply_withdraws_a_healthy_verdict(team):
    office, laptop, _ = team()
    laptop.run("health", "site.yml")
    office.commit("three")
    office.apply("-t", "a")
    laptop.run("facts", "-t", "all")
    assert [each["condition"] for each in laptop.json("status")] == ["unknown", "healthy"]
    assert office.json("status")[0]["condition"] == "healthy"
    laptop.run("health", "site.yml")
    assert laptop.json("status")[0]["condition"] == "healthy"


def test_status_and_runs_show_a_colleagues_apply_after_any_contact(team):
    office, laptop, newer = team()
    assert laptop.json("status")[0]["last_change"] is None
    laptop.run("facts", "-t", "all")
    (run,) = office.json("runs")
    assert (run["commit"], run["has_edits"], run["user"]) == (newer, False, getpass.getuser())
    change = laptop.json("status")[0]["last_change"]
    assert change == office.json("status")[0]["last_change"]
    assert (change["commit"], change["user"], change["run_id"]) == (newer, run["user"], run["run"])
    row = next(csv.DictReader(laptop.run("status", "--output", "csv").splitlines()))
    assert (row["changed by"], row["commit"], row["uncommitted edits"]) == (
        run["user"],
        newer,
        "no",
    )
    assert f"by {run['user']}, with site.yml at commit {newer[:7]}" in laptop.run("status", "a")

    office.edit("site.yml", "two", "draft")
    office.apply()
    assert office.json("status")[0]["last_change"]["has_edits"]
    shutil.rmtree(office.machines / "state")  # the machines are installed anew
    office.run("facts", "-t", "all")
    assert office.json("status")[0]["last_change"] is None


def test_a_bundle_leaves_the_commit_from_which_it_was_staged(team):
    office, laptop, _ = team()
    newest = office.commit("three")
    office.run("stage", "site.yml", "-t", "a")
    (bundle,) = office.folder.rglob("*.zip")
    office.run("apply", "--bundle", str(bundle), "-t", "a")
    assert newest[:7] in laptop.run("check", "site.yml", "-t", "a")
    assert f"a bundle of site.yml at commit {newest[:7]}" in laptop.run("status", "a")
    laptop.run("changes", "--refresh")
    row = laptop.json("changes")[0]
    assert (row["commit"], row["task"], row["outcome"]) == (newest, "Page", "changed")


def test_watch_says_once_that_it_is_behind_and_still_judges_health(team):
    with webhook() as server:
        watch = {"alert_after": 1, "alerts": {"team": {"webhook": f"{server.url}/"}}}
        _, laptop, _ = team(watch=watch)
        output = laptop.run("watch", code=4)
        assert output.count("this checkout is behind: newer work was applied to a, b") == 1
        assert "to apply" not in output
        assert "playbooks: 2 newer" in laptop.run("status")
        dark = laptop.machines / "dark-b"
        dark.touch()
        report = laptop.json("watch", code=1)
        assert [each["status"] for each in report["targets"]] == ["newer", "unhealthy"]
        dark.unlink()
        laptop.git("pull")
        assert "2 up to date" in laptop.run("watch")
        assert [sorted(message) for message in server.alerts()] == [
            [("alert", "this checkout", "drift")],
            [("alert", "b", "unhealthy")],
            [("recovery", "b", "unhealthy"), ("recovery", "this checkout", "drift")],
        ]


def test_a_module_passes_a_halt_and_a_newer_commit_like_a_command_and_changes_neither(team):
    office, laptop, _ = team()
    office.commit("three")
    office.edit(
        "site.yml", f"test ! -e {office.machines}/dark-", f"! grep -q three {office.machines}/"
    )
    office.run("apply", "site.yml", "--waves", "1,rest", "--soak", "0", code=1)

    def noted():
        office.run("check", "site.yml", code=None)
        return [(each["halts"], each["last_change"]) for each in office.json("status")]

    before = noted()
    assert all(before[0])
    params = json.dumps({"path": f"{office.machines}/new-{{{{ target.name }}}}"})
    for words in (["--", "true"], ["--module", "directory", "--params", params, "--apply"]):
        output = laptop.run("exec", "-t", "all", *words)
        assert "warning" not in output
        assert noted() == before
    assert all((office.machines / f"new-{name}").is_dir() for name in "ab")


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
