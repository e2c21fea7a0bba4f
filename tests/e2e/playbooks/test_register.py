"""``register``, ``changed_when``, ``failed_when`` and ``read_only``, with other features."""

import json

import pytest

from tests.support.secret_project import make_project
from tests.support.site import Site, sh


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path)


def command(script, name="r", **keys):
    return {"name": name, "register": name, **sh(script), **keys}


def write(content, dest="out", **keys):
    return {"name": dest, "file": {"dest": dest, "content": content}, **keys}


def outcomes(output):
    events = [json.loads(line) for line in output.splitlines() if line.startswith("{")]
    finished = (event for event in events if event["type"] == "task_finished")
    return {event["task"]: event.get("reason") or event["status"] for event in finished}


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


def test_output_is_not_evaluated_as_a_become_condition(site):
    site.write("data", "1 == 2")
    become = {"enabled": "{{ r.stdout }}", "method": "runas"}
    site.playbook(command("cat data"), write("a", become=become))
    assert "only sudo is supported" in site.apply(code=1)  # non-empty text is true


def test_result_stays_inside_its_action(site):
    action = {"tasks": [command("echo inner"), write("{{ r.stdout }}", "inner")]}
    site.write("actions/a/action.yml", json.dumps(action))
    use = {"uses": "a", "when": "r.stdout == 'outer'"}
    site.playbook(command("echo outer"), use, write("{{ r.stdout }}"), vars={"r": "shadowed"})
    site.apply()
    assert (site.read("inner"), site.read("out")) == ("inner", "outer")


def test_conditions_apply_to_each_item_and_attempt(site):
    rules = {"changed_when": "item == 1", "failed_when": "r.rc > 1", "ignore_errors": True}
    site.playbook(
        command("exit {{ item }}", for_each=[0, 1, 2], concurrency=3, **rules),
        write(
            "{{ item.rc }} {{ item.changed }} {{ item is failed }}",
            "{{ item.item }}.txt",
            name="report",
            for_each="{{ r.results }}",
        ),
        {**sh("printf x >>log; cat log"), "failed_when": "result.stdout != 'xx'", "retries": 2},
    )
    site.apply()
    rows = [site.read(f"{number}.txt") for number in range(3)]
    assert rows == ["0 false false", "1 true false", "2 false true"]
    assert site.read("log") == "xx"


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


def test_dry_run_shows_unknown_values_and_a_review_approves_their_tasks(site):
    site.playbook(
        command("touch ran; echo x"),
        write("a", "predicted", when="r is changed"),
        write("a", "guarded", when="r.rc == 0"),
        write("a", "loop", when="r.rc == 0", for_each=[1]),
        write("a", "handler", on_change=["guarded"]),
        write("{{ r.stdout | default('guess') }}"),
    )
    assert outcomes(site.run("check", "site.yml", "--save", "seen.json", "--output", "json")) == {
        **dict.fromkeys(("r", "predicted", "handler"), "changed"),
        **dict.fromkeys(("guarded", "loop", "out"), "unknown_value"),
    }
    assert site.read("ran") is None
    site.run("apply", "--reviewed", "seen.json")
    assert {site.read(name) for name in ("predicted", "guarded", "loop", "handler")} == {"a"}
    assert site.read("out") == "x"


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


def test_decoded_secret_stays_masked_through_a_result(tmp_path):
    site = Site(tmp_path)
    make_project(tmp_path, {"login": '{"password": "sesame-4711"}'})
    site.playbook(
        command("echo {{ (secret('login') | from_json).password }}"), write("{{ r.stdout }}")
    )
    assert "sesame-4711" not in site.apply("--output", "json")
    assert site.read("out") == "sesame-4711"
    for path in (tmp_path / ".preflight").rglob("*"):
        assert not path.is_file() or b"sesame-4711" not in path.read_bytes()


def test_mistakes_are_explained(site):
    mistakes = {
        "only visible to later tasks": write("{{ r.stdout }}"),
        "only for shell and powershell": write("a", changed_when=False),
        "an unreserved name": command("true", "facts"),
        "write == to compare": command("true", "a", failed_when="a.rc = 1"),
        "vars.typo.rc is not defined": command("true", failed_when="typo.rc"),
    }
    site.playbook(*mistakes.values())
    output = site.run("validate", "site.yml", code=2)
    assert [message for message in mistakes if message not in output] == []


@pytest.mark.parametrize("loop", [{}, {"for_each": [1, 2]}])
def test_check_advises_read_only_for_a_command_that_never_reports_a_change(site, loop):
    advice = "write 'read_only: true' instead"
    probe = {"shell": {"cmd": "uname"}, **loop}
    site.playbook(probe | {"changed_when": False})
    assert advice in " ".join(site.run("check", "site.yml", "--save", "seen.json").split())
    assert advice not in site.run("apply", "--reviewed", "seen.json")
    site.playbook(probe, probe | {"changed_when": "result.rc == 1"}, probe | {"read_only": True})
    assert "read_only" not in site.run("check", "site.yml")
