"""The expensive tests of ``../test_review_gate.py``."""

import json
import os

import pytest

from tests.e2e.reviews.test_review_gate import apply, save
from tests.e2e.reviews.test_review_gate import site as site
from tests.support.command import RunningCommand
from tests.support.site import sh
from tests.support.waiting import wait_until

VALIDATOR = "#!/bin/sh\n[ -e {site}/failed ] && exit 0\ntouch {site}/failed\n{action}\nexit 1\n"
LOOPS = [{}, {"for_each": [1]}]


def validated(site, action):
    """Return a task whose first attempt runs ``action`` and fails."""
    script = site.write("validate", VALIDATOR.format(site=site.folder, action=action))
    file = {"dest": "out", "content": "new", "validate": ["sh", str(script), "%s"]}
    return {"retries": 1, "file": file}


@pytest.mark.parametrize("loop", LOOPS)
def test_retry_repeats_the_approved_change(site, loop):
    site.playbook(validated(site, "true") | loop)
    save(site)
    apply(site)
    assert site.read("out") == "new"


@pytest.mark.parametrize("loop", LOOPS)
def test_retry_makes_no_other_change(site, loop):
    out = site.write("out", "old")
    out.chmod(0o644)
    task = validated(site, f"chmod 640 {out}") | loop
    task["file"]["mode"] = "0644"
    site.playbook(task)
    save(site)
    assert "did not show" in apply(site, code=3)
    assert site.read("out") == "old"


@pytest.mark.parametrize("loop", LOOPS)
def test_task_that_waited_for_another_run_replaces_nothing_unseen(site, loop):
    out = str(site.folder / "out")
    site.playbook({"file": {"dest": out, "content": "reviewed"}, **loop})
    save(site)
    hold = f"cd {site.folder}; touch locked; until [ -e go ]; do sleep .02; done"
    other = {"dest": out, "content": "unseen", "validate": ["sh", "-c", hold, "%s"]}
    site.write("other.yml", json.dumps({"tasks": [{"file": other}]}))
    with RunningCommand(site.folder, ["apply", "other.yml"], events=True) as first:
        wait_until((site.folder / "locked").exists)
        with RunningCommand(
            site.folder, ["apply", "--reviewed", "seen.json", "--if-busy", "go"], events=True
        ) as second:
            second.wait_for("task_started", phase="apply")
            site.write("go", "")
            assert (first.finish(), second.finish()) == (1, 3)
            first.wait_for("target_finished", reason="overlapped")
    assert site.read("out") == "unseen"


def test_item_that_is_checked_again_may_change_the_paths_that_were_shown(site):
    for name in ("first/a", "second/a", "second/b", "second/extra"):
        site.write(name, "")
    site.write("out/old", "")
    sync = {"src": "{{ item }}", "dest": f"{site.folder}/out", "delete": "{{ item == 'first' }}"}
    site.playbook({"for_each": ["second", "first"], "sync": sync})
    save(site)
    apply(site)
    assert os.listdir(site.folder / "out") == ["a"]


def test_item_restores_what_an_earlier_item_removed(site):
    site.write("kept/sub/x", "")
    path = str(site.folder / "{{ item[0] }}")
    items = [["kept", "absent"], ["kept/sub", "present"]]
    site.playbook({"for_each": items, "directory": {"path": path, "ensure": "{{ item[1] }}"}})
    save(site)
    apply(site)
    assert os.listdir(site.folder / "kept/sub") == []


@pytest.mark.parametrize(
    ("change", "code"),
    [
        (("site.yml", "disk.rc == limit", "true"), 3),
        (("site.yml", '"limit": 1', '"limit": 0'), 3),
        (("site.yml", '"barrier": false', '"barrier": true'), 3),
        (("preflight.yml", '"transport"', '"username": "other", "transport"'), 3),
        (("site.yml", '"unused": 1', '"unused": 2'), 0),
        (("site.yml", '"tags": []', '"tags": ["new"]'), 0),
        (("preflight.yml", '"transport"', '"mac": "02:00:00:00:00:01", "transport"'), 0),
    ],
)
def test_whole_task_and_its_login_are_bound_except_the_exemptions(site, change, code):
    probe = {"register": "disk", **sh("true")}
    wipe = {"name": "wipe", "when": "disk.rc != limit or disk.rc == limit", "barrier": False}
    site.playbook(probe, {**wipe, "tags": [], **sh("touch wiped")}, vars={"limit": 1, "unused": 1})
    save(site)
    site.edit(*change)
    apply(site, code)
    assert (site.read("wiped") is None) == bool(code)


def test_executable_bit_of_a_source_is_bound(site):
    tool = site.write("source/tool", "")
    site.playbook({"sync": {"src": "source", "dest": f"{site.folder}/out"}})
    save(site)
    tool.chmod(0o755)
    apply(site, code=3)
    assert site.read("out/tool") is None


def test_health_sees_the_facts_after_a_loop_that_was_refused_halfway(site):
    site.write("first", "old")
    config = json.loads(site.read("preflight.yml"))
    facts = {"first": f"cat {site.folder}/first"}
    site.write("preflight.yml", json.dumps(config | {"facts": facts}))
    edit_second = ["sh", "-c", f"echo unseen > {site.folder}/second", "%s"]
    file = {"dest": "{{ item }}", "content": "new", "validate": edit_second}
    loop = {"for_each": ["first", "second"], "concurrency": 1, "file": file}
    site.playbook(loop, health=[{"assert": {"that": "facts.own.first == 'new'"}}])
    save(site)
    output = apply(site, code=3)
    assert "1 changed, 1 failed; first: item second" in output
    assert "healthy" in output
    assert "unhealthy" not in output
