"""The expensive tests of ``../test_dry_run.py``."""

from tests.e2e.ansible.test_dry_run import WRITE, check


def test_a_local_task_does_not_write_in_a_dry_run_either(site):
    site.role({"shell": "echo > THERE/written", "check_mode": False, "delegate_to": "localhost"})
    assert "the dry run stops at" in check(site)["message"]
    assert site.made() == {}


def test_a_change_without_a_diff_or_to_an_empty_file_is_no_deletion(site):
    (site.there / "page").write_text("old")
    site.role({"ping": {}, "changed_when": True}, {"copy": {"dest": "THERE/page", "content": ""}})
    output = site.run("check", "site.yml")
    assert "web : ping  changed" in output
    assert "deletion" not in output


def test_show_diff_shows_the_content(site):
    site.role(WRITE, show_diff=True)
    assert "private words" in site.run("check", "site.yml")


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
    results = [line for line in site.lines() if not line.startswith(("TASK ", "  item "))]
    assert results == ["  skipped"] * 4 + ["  cannot predict"] * 4


def test_a_failure_waits_only_after_a_predicted_change(site):
    read = {"name": "Read", "slurp": {"src": "THERE/page"}}
    site.role(WRITE, read)
    assert "the dry run stops at web : Read" in check(site)["message"]
    site.role(read)
    assert check(site, code=1)["error"].startswith("web : Read (roles/web/tasks/main.yml:1): ")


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
