"""What a dry run of the plugin ``ansible`` says, and that it changes nothing."""

import pytest

full = pytest.mark.tier("full")

WRITE = {"name": "Page", "copy": {"dest": "THERE/page", "content": "private words\n"}}


def check(site, *flags, code=0):
    (task,) = site.results("check", *flags, code=code)
    return task


def test_a_dry_run_hides_content_and_stops_before_a_task_that_would_write(site):
    reads = {"raw": "echo > THERE/read", "check_mode": False, "changed_when": False}
    writes = {"name": "Forced", "raw": "echo > THERE/written", "check_mode": False}
    site.hidden_role(WRITE, reads, {**writes, "when": False}, {**writes, "ignore_errors": True})
    task = check(site)
    assert site.made() == {"read": "\n"}
    assert "1 would change" in task["message"]
    assert "the dry run stops at web : Forced" in task["message"]
    assert "private words" not in str(site.events)


@full
def test_a_local_task_does_not_write_in_a_dry_run_either(site):
    site.role({"shell": "echo > THERE/written", "check_mode": False, "delegate_to": "localhost"})
    assert "the dry run stops at" in check(site)["message"]
    assert site.made() == {}


@full
def test_a_change_without_a_diff_or_to_an_empty_file_is_no_deletion(site):
    (site.there / "page").write_text("old")
    site.role({"ping": {}, "changed_when": True}, {"copy": {"dest": "THERE/page", "content": ""}})
    output = site.run("check", "site.yml")
    assert "web : ping  changed" in output
    assert "deletion" not in output


@full
def test_show_diff_shows_the_content(site):
    site.role(WRITE, show_diff=True)
    assert "private words" in site.run("check", "site.yml")


@full
def test_only_a_task_that_check_mode_skips_cannot_be_predicted(site):
    site.role(
        {"name": "When", "command": "true", "when": False},
        {"name": "Hidden when", "command": "true", "when": False, "no_log": True},
        {"name": "No item", "command": "true", "loop": [1, 2], "when": "item == 3"},
        {"name": "Verbose", "debug": {"msg": "x", "verbosity": 3}},
        {"name": "Hidden", "command": "true", "no_log": True},
        {"name": "One item", "command": "true", "loop": [1, 2], "when": "item == 2"},
        {"name": "Local", "command": "true", "delegate_to": "localhost"},
        {"name": "Real only", "ping": {}, "when": "not ansible_check_mode"},
    )
    assert "only an apply can run web : Hidden, web : One item" in check(site)["message"]
    assert site.lines()[1::2] == ["  skipped"] * 4 + ["  cannot predict"] * 4


@full
def test_a_failure_waits_only_after_a_predicted_change(site):
    read = {"name": "Read", "slurp": {"src": "THERE/page"}}
    site.role(WRITE, read)
    assert "the rest waits for the earlier tasks: web : Read" in check(site)["message"]
    site.role(read)
    assert check(site, code=1)["error"].startswith("web : Read (roles/web/tasks/main.yml:1): ")


@full
def test_a_plain_apply_runs_ansible_once_and_never_in_check_mode(site):
    site.role(
        {
            "raw": "echo {{ ansible_check_mode }} >> THERE/runs",
            "check_mode": False,
            "changed_when": False,
        }
    )
    assert site.results()[0]["status"] == "ok"
    assert site.made() == {"runs": "False\n"}


@full
def test_a_review_binds_the_content_that_it_hides(site):
    (site.there / "page").write_text("old\n")
    site.role(WRITE)
    site.run("check", "site.yml", "--save", "review.json")
    (site.there / "page").write_text("edited by hand\n")
    site.run("apply", "--reviewed", "review.json", code=3)
    assert site.made() == {"page": "edited by hand\n"}
    (site.there / "page").write_text("old\n")
    site.run("apply", "--reviewed", "review.json")
    assert site.made() == {"page": "private words\n"}
    assert check(site)["status"] == "ok"
