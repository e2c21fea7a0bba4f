"""The expensive tests of ``../test_review_inputs.py``."""

import json
import os
import shutil
import sys

import pytest

from tests.e2e.reviews.test_review_inputs import apply, save
from tests.e2e.reviews.test_review_inputs import site as site
from tests.support.secret_project import encrypt, make_project
from tests.support.site import sh

PLUGIN = f"""#!{sys.executable}
from pathlib import Path
from preflight_sdk import ApplyResult, CheckResult, serve

class Copy:
    name = "copy"
    version = "1.0.0"

    def check(self, ctx, args, handle):
        return CheckResult(True, "would copy")

    def apply(self, ctx, args, handle):
        handle.run_command(args.get("first", "true"))
        handle.put_file(args["dest"], Path(args["source"], "film").read_bytes())
        return ApplyResult("copied")

serve(Copy)
"""
# Until this task has run, the check of a task with `unless: [./tool]` fails.
TOOL = {"name": "tool", "file": {"dest": "tool", "content": "#!/bin/sh\nexit 1\n", "mode": "0755"}}


def use_plugin(site, **params):
    site.write("plugins/preflight-plugin-copy", PLUGIN).chmod(0o755)
    site.write("media/films/film", "reviewed")
    params = {"source": "media/films", "dest": str(site.folder / "out"), **params}
    site.playbook({"module": "copy", "params": params})


@pytest.mark.parametrize("loop", [{}, {"for_each": [1, 2]}])
def test_task_whose_check_failed_is_bound_and_triggers_its_handler(site, loop):
    use = {"name": "use", **sh("touch good", unless=["./tool"]), **loop}
    site.playbook(TOOL, use, {"on_change": ["use"], **sh("touch restarted")})
    assert " waits" in save(site)
    site.edit("site.yml", "good", "evil")
    apply(site, code=3)
    assert (site.read("evil"), site.read("restarted")) == (None, None)
    site.edit("site.yml", "evil", "good")
    apply(site)
    assert (site.read("good"), site.read("restarted")) == ("", "")


@pytest.mark.parametrize("params", [{}, {"check_file": "script.ps1"}])
def test_edited_script_file_is_not_run(site, params):
    site.write("script.ps1", "$true")
    site.playbook(TOOL, {"powershell": {"file": "script.ps1", **params}})
    save(site)
    site.write("script.ps1", "New-Item evil; $true")
    assert "script.ps1 changed since the review" in apply(site, code=3)
    assert site.read("evil") is None


def test_unchecked_item_does_not_exempt_the_other_items(site):
    site.write("blocked/inner", "")
    files = {
        "for_each": ["blocked", "free"],
        "file": {"dest": str(site.folder / "{{ item }}"), "content": "new"},
    }
    site.playbook({"directory": {"path": f"{site.folder}/blocked", "ensure": "absent"}}, files)
    save(site)
    drift = site.write("free", "edited on the target")
    apply(site, code=3)
    assert site.read("free") == "edited on the target"
    drift.unlink()
    apply(site)
    assert (site.read("blocked"), site.read("free")) == ("new", "new")


@pytest.mark.parametrize("change", [("template", "v=", "w="), ("site.yml", "quiet", "loud")])
def test_template_and_its_variables_are_bound_without_a_diff(site, change):
    site.write("out/inner", "")
    site.write("template", "v={{ volume }}")
    remove = {"directory": {"path": f"{site.folder}/out", "ensure": "absent"}}
    render = {"file": {"dest": f"{site.folder}/out", "content_template": "template"}}
    site.playbook(remove, render, vars={"volume": "quiet"})
    assert " waits" in save(site)
    site.edit(*change)
    apply(site, code=3)
    assert (site.folder / "out").is_dir()


@pytest.mark.parametrize("ignore_errors", [False, True])
def test_source_edited_after_the_loop_was_authorized_is_not_used(site, ignore_errors):
    site.write("unseen", "unseen")
    site.write("source", "reviewed")
    copies = [["unseen", "source"], ["source", "out"]]
    file = {"src": "{{ item[0] }}", "dest": "{{ item[1] }}"}
    site.playbook({"for_each": copies, "file": file, "ignore_errors": ignore_errors})
    save(site)
    assert "source changed since the review" in apply(site, code=3)
    assert site.read("out") is None


@pytest.mark.parametrize(
    "change",
    [
        ("plugins/preflight-plugin-copy", "copied", "stolen"),
        ("media/films/film", "reviewed", "replaced"),
        ("site.yml", '{"tasks"', '{"plugins": {"copy": {"config": {"speed": 2}}}, "tasks"'),
    ],
)
def test_plugin_with_its_sources_and_config_is_bound(site, change):
    use_plugin(site)
    save(site)
    site.edit(*change)
    apply(site, code=3)
    assert site.read("out") is None


def test_source_edited_while_a_plugin_runs_fails_the_task(site):
    use_plugin(site, first="echo replaced >media/films/film")
    save(site)
    assert "changed while the plugin was using it" in apply(site, code=1)


def test_review_of_a_bundle_applies_only_to_the_same_content(site):
    use_plugin(site)
    stage = "stage", "site.yml", "--bundle-output-dir", "stick"
    site.run(*stage)
    site.run("check", "--bundle", "stick", "-t", "here", "--save", "seen.json")
    apply(site)
    site.write("media/films/film", "replaced")
    shutil.rmtree(site.folder / "stick")
    site.run(*stage)
    apply(site, code=3)
    assert site.read("out") == "reviewed"


def test_secret_is_bound_and_review_works_in_a_fresh_checkout(site):
    recipient = make_project(site.folder, {"db": "first-value"})
    site.playbook({"file": {"dest": "out", "content": "secret:db", "mode": "0600"}})
    save(site)
    shutil.rmtree(site.folder / ".preflight")
    encrypt("other-value", site.folder / "secrets/db.age", recipient)
    apply(site, code=3)
    assert site.read("out") is None
    encrypt("first-value", site.folder / "secrets/db.age", recipient)
    apply(site)
    assert site.read("out") == "first-value"


def test_secret_passed_to_an_action_is_bound_and_its_old_value_stays_hidden(site):
    recipient = make_project(site.folder, {"db": "first-value"})
    task = {"file": {"dest": "out", "content_template": "template"}}
    site.write("actions/login/action.yml", json.dumps({"inputs": {"pw": {}}, "tasks": [task]}))
    site.write("template", "pw={{ pw }}")
    site.write("out", "pw=retired-value")
    site.playbook({"uses": "login", "with": {"pw": "secret:db"}})
    assert "retired-value" not in save(site, "--output", "json")
    encrypt("other-value", site.folder / "secrets/db.age", recipient)
    apply(site, code=3)
    assert site.read("out") == "pw=retired-value"


def test_only_fingerprints_with_secrets_depend_on_the_key(site):
    site.write("pin", "the-pin")
    secret = {"name": "secret", "file": {"dest": "out", "content": "{{ pin }}", "mode": "0600"}}
    site.playbook({"name": "plain", **sh("touch plain")}, secret)
    fingerprints = []
    for _ in range(2):
        save(site, "--secret-var", "pin=@pin")
        fingerprints.append(json.loads(site.read("seen.json"))["review"]["approved"]["here"])
        shutil.rmtree(site.folder / ".preflight")
    first, second = (set(tasks["secret"].split(".")[:3]) for tasks in fingerprints)
    assert first.isdisjoint(second)
    assert "reviewed with another key" in apply(site, code=3)
    assert (site.read("plain"), site.read("out")) == (None, None)


def test_workers_apply_approved_changes_and_refuse_unseen_ones(site):
    site.targets("a", "b")
    site.write("b", "wanted")
    site.playbook({"file": {"dest": "{{ target.name }}", "content": "wanted"}})
    save(site)
    site.write("b", "drifted")
    assert "the review did not show" in apply(site, "--processes", "2", code=3)
    assert (site.read("a"), site.read("b")) == ("wanted", "drifted")


@pytest.mark.parametrize("loop", [{}, {"for_each": [1]}])
def test_fingerprint_of_a_private_file_depends_on_the_key(site, loop):
    site.write("out", "4711").chmod(0o600)
    site.playbook({"name": "pin", "file": {"dest": "out", "content": "none"}, **loop})
    fingerprints = []
    for _ in range(2):
        shutil.rmtree(site.folder / ".preflight", ignore_errors=True)
        save(site)
        fingerprints.append(json.loads(site.read("seen.json"))["review"]["approved"]["here"]["pin"])
    first, second = (set(fingerprint.split(".")[:3]) for fingerprint in fingerprints)
    assert first.isdisjoint(second)
    apply(site)
    assert site.read("out") == "none"


@pytest.mark.skipif(os.geteuid() != 0, reason="needs sudo without a password")
def test_become_user_is_bound(site):
    task = {"become": {"user": "{{ account }}"}, **sh("id -un | tr a-z A-Z", working_dir="/")}
    site.playbook(task, vars={"account": "nobody"})
    save(site)
    site.edit("site.yml", "nobody", "daemon")
    output = apply(site, "-v", code=3)
    assert "account changed since the review" in output
    assert "DAEMON" not in output
    site.edit("site.yml", "daemon", "nobody")
    assert "NOBODY" in apply(site, "-v")


def test_linked_folder_in_the_source_of_a_plugin_is_bound(site):
    use_plugin(site)
    site.write("library/more", "reviewed")
    (site.folder / "media/films/linked").symlink_to(site.folder / "library")
    (site.folder / "library/loop").symlink_to(site.folder / "media/films")
    save(site)
    site.write("library/more", "replaced")
    apply(site, code=3)
    site.write("library/more", "reviewed")
    apply(site)
