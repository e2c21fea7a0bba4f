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
