"""What the plugin ``ansible`` tells the operator, in a run and in the status."""

import json
import tarfile

import pytest

from tests.e2e.ansible.test_dry_run import WRITE, check


def configuration(site):
    (target,) = json.loads(site.run("status", "--output", "json"))
    return target["configuration"]


def test_a_dry_run_that_stops_leaves_the_machine_to_check_until_an_apply(site):
    read = {"command": "echo player 2", "register": "version", "changed_when": False}
    keep = {"name": "Keep", "set_fact": {"number": "{{ version.stdout.split()[1] }}"}}
    site.role(read, keep, WRITE)
    told = site.run("check", "site.yml", "--save", "review.json")
    assert "the dry run stops at web : Keep" in told
    assert "approving or applying it runs the remaining tasks unseen" in " ".join(told.split())
    site.run("apply", "--reviewed", "review.json")
    assert configuration(site) == "up_to_date"

    site.run("watch", "site.yml")  # which exits with 0 only without an alert
    assert "to check" in (status := site.run("status"))
    assert "stopped before the end" in " ".join(status.split())
    site.results()
    assert configuration(site) == "up_to_date"


@pytest.mark.parametrize(
    ("task", "file"),
    [
        ({"copy": {"src": "{{ playbook_dir }}/site/", "dest": "THERE/"}}, "site/new"),
        (
            {"copy": {"content": "{{ lookup('file', 'site/page') }}", "dest": "THERE/a"}},
            "site/page",
        ),
        ({"template": {"src": "{{ playbook_dir }}/site/all", "dest": "THERE/a"}}, "site/page"),
        ({"script": "{{ playbook_dir }}/site/page"}, "site/page"),
    ],
    ids=["folder", "lookup", "included template", "script"],
)
def test_the_status_notices_an_edit_of_a_file_that_ansible_has_read(site, task, file):
    site.write("site/page", "#!/bin/sh\n")
    site.write("site/all", "{% include 'page' %}")
    site.role(task)
    site.results()
    site.write("notes.txt", "which Ansible does not read")
    assert configuration(site) == "up_to_date"
    site.write(file, "#!/bin/sh\n: edited\n")
    assert configuration(site) != "up_to_date"
    check(site)
    assert configuration(site) != "up_to_date"
    site.results()
    assert configuration(site) == "up_to_date"


def test_a_run_with_tags_is_no_run_of_the_whole_task(site):
    tasks = [{"raw": f"echo > THERE/{tag}", "tags": tag} for tag in ("a", "b", "c")]
    site.role(*tasks, tags="{{ only | default('') }}")
    site.results("apply", "-e", "only=a, b")
    assert site.made().keys() == {"a", "b"}
    assert configuration(site) != "up_to_date"
    (task,) = site.results("apply", "-e", "only=typo")
    assert (task["status"], task["message"]) == (
        "skipped",
        "no Ansible task for lobby has the tag typo",
    )
    site.results()
    assert site.made().keys() == {"a", "b", "c"}
    assert configuration(site) == "up_to_date"
    site.env["ANSIBLE_RUN_TAGS"] = "a"
    assert "use the task's param tags" in site.run("apply", "site.yml", code=2)


def test_each_item_is_a_line_and_the_error_has_each_failed_item(site):
    hidden = {"raw": "true", "loop": ["{{ 'pri' ~ 'vate' }}"], "no_log": True}
    items = [{"name": name, "code": code} for code, name in enumerate("abcd")]
    loop = {"loop": items, "loop_control": {"label": "{{ item.name }}"}, "when": "item.code < 3"}
    site.role(hidden, {"raw": "exit {{ item.code }}", **loop})
    (task,) = site.results(code=1)
    assert [line for line in site.lines() if line.startswith("  item ")] == [
        "  item (hidden by no_log): changed",
        "  item a: changed",
        "  item b: failed: exit code 1",
        "  item c: failed: exit code 2",
        "  item d: skipped",
    ]
    assert task["error"].endswith("item b: exit code 1\nitem c: exit code 2")
    assert "private" not in str(site.events)


def test_a_vault_value_is_masked_in_a_name_only_where_a_template_has_put_it(site):
    site.write("roles/web/vars/main.yml", site.vault("stage: prod\n"))
    site.write("roles/web/tasks/hidden.yml", site.vault("- {name: Open the door, raw: 'true'}"))
    site.role(
        {"name": "Set up production", "raw": "true"},
        {"name": "Copy products to {{ stage }}", "raw": "true"},
        {"import_tasks": "hidden.yml"},
    )
    (task,) = site.results()
    names = ["web : Set up production", "web : Copy products to ******", "web : ******"]
    assert site.lines()[::2] == [f"TASK {name}" for name in names]
    assert task["message"].endswith(", ".join(names))


def test_a_satisfied_creates_is_no_change_in_a_dry_run(site):
    with tarfile.open(site.folder / "site.tar", "w") as archive:
        archive.add(site.write("setup.sh", "#!/bin/sh\n"), "setup.sh")
    site.role(
        {"unarchive": {"src": "site.tar", "dest": "THERE", "creates": "THERE"}},
        {"script": {"cmd": "setup.sh", "creates": "THERE"}},
        {"script": {"cmd": "setup.sh", "removes": "THERE/missing"}},
    )
    task = check(site)
    assert (task["status"], task["message"]) == ("ok", "3 skipped")
    site.role({"script": "setup.sh"})
    assert "only an apply can run" in check(site)["message"]


def test_only_handlers_that_have_not_run_are_reported_after_a_failure(site):
    handlers = [{"name": name, "raw": f"echo > THERE/{name}"} for name in ("Early", "Late", "Idle")]
    site.write("roles/web/handlers/main.yml", handlers)
    site.role(
        {"raw": "true", "notify": "Early"},
        {"meta": "flush_handlers"},
        {"raw": "true", "notify": "Late"},
        {"fail": {}},
    )
    reported = site.results(code=1)[0]["error"].splitlines()[-1]
    assert [name for name in ("Early", "Late", "Idle") if name in reported] == ["Late"]
    assert site.made().keys() == {"Early"}
