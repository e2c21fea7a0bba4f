"""The expensive tests of ``../test_register.py``."""

import json

import pytest

from tests.e2e.playbooks.test_register import command, outcomes, write
from tests.e2e.playbooks.test_register import site as site
from tests.support.site import sh


@pytest.mark.parametrize("text", ["{{ 6 * 7 }}", "secret:key"])
def test_output_is_never_evaluated(site, text):
    site.write("data", text + "\r\n")
    site.write("t.j2", "{{ r.stdout }}")
    action = {"inputs": {"text": {}}, "tasks": [write("{{ text }}", "input")]}
    site.write("actions/a/action.yml", json.dumps(action))
    site.playbook(
        command("cat data", background=True),
        {"file": {"dest": "template", "content_template": "t.j2"}},
        write("{{ alias }}", "variable"),
        write("{{ item }}", "loop", for_each="{{ r.stdout_lines }}"),
        {"uses": "a", "with": {"text": "{{ r.stdout }}"}, "when": "r.rc == 0"},
        vars={"alias": "{{ r.stdout }}"},
    )
    site.run("validate", "site.yml")
    site.apply()
    assert {site.read(name) for name in ("template", "variable", "loop", "input")} == {text}


def test_unchanged_command_triggers_nothing_and_leaves_no_stale_check(site):
    site.write("first", "a")
    site.write("out", "a")
    site.playbook(
        write("a", "first"),
        command("echo drift >out", changed_when=False),
        write("a"),
        write("x", "handler", on_change=["r"]),
    )
    assert outcomes(site.apply("--output", "json"))["r"] == "ok"
    assert (site.read("out"), site.read("handler")) == ("a", None)


def test_failed_when_hides_neither_a_timeout_nor_truncation(site):
    site.playbook(
        command("sleep 60", "slow", timeout="100ms", failed_when=False, ignore_errors=True),
        command("printf %1100000s x", failed_when="'x' in r.stdout"),
    )
    output = site.apply("--output", "json", code=1)
    assert outcomes(output) == {"slow": "timeout", "r": "template_error"}


def test_review_binds_the_output_of_a_read_only_command(site):
    site.write("data", "seen")
    site.playbook(command("cat data", read_only=True), write("{{ r.stdout }}"))
    site.run("check", "site.yml", "--save", "seen.json")
    for data, code, expected in (("other", 3, None), ("seen", 0, "seen")):
        site.write("data", data)
        site.run("apply", "--reviewed", "seen.json", code=code)
        assert site.read("out") == expected


def test_retry_keeps_statuses_and_repeats_only_read_only_commands(site):
    site.playbook(
        command("printf x >>log"),
        command("echo value", "probe", read_only=True),
        sh("test -e go"),
        write("{{ probe.stdout }} {{ r.changed }}"),
        write("{{ r.stdout }}", "lost"),
    )
    site.apply(code=1)
    site.run("retry", code=1)
    site.write("go", "")
    assert "r.stdout is unknown in a retry" in site.run("retry", code=1)
    assert (site.read("out"), site.read("log"), site.read("lost")) == ("value true", "x", None)


def test_bundle_keeps_results_conditions_and_groups(site):
    config = json.loads(site.read("preflight.yml"))
    config["inventory"]["groups"] = {"hall": {}}
    config["inventory"]["hosts"][0]["groups"] = ["hall"]
    site.write("preflight.yml", json.dumps(config))
    site.playbook(
        command("exit 3", failed_when="r.rc != allowed"),
        command("true", "omitted", tags=["late"]),
        write("{{ r.rc }} {{ omitted.skipped }} {{ target.groups }}", str(site.folder / "out")),
        vars={"allowed": 3},
    )
    site.run("stage", "site.yml", "--skip-tags", "late")
    site.run("apply", "-t", "here", "--bundle", str(next(site.folder.rglob("site-*.zip"))))
    assert site.read("out") == '3 true ["hall"]'


@pytest.mark.parametrize("loop", [{}, {"for_each": [1, 2]}])
def test_check_advises_read_only_for_a_command_that_never_reports_a_change(site, loop):
    advice = "write 'read_only: true' instead"
    probe = {"shell": {"cmd": "uname"}, **loop}
    site.playbook(probe | {"changed_when": False})
    assert advice in " ".join(site.run("check", "site.yml", "--save", "seen.json").split())
    assert advice not in site.run("apply", "--reviewed", "seen.json")
    site.playbook(probe, probe | {"changed_when": "result.rc == 1"}, probe | {"read_only": True})
    assert "read_only" not in site.run("check", "site.yml")
