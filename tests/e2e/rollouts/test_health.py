"""A playbook's ``health``: validation, the three verdicts, and where they show."""

import json

import pytest

from tests.support.site import Site, sh

WRITE = {"name": "Write", "file": {"dest": "conf", "content": "{{ value }}\n"}}


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path)


def test_validation_refuses_changes(site):
    site.write("actions/fix/action.yml", json.dumps({"tasks": [{"name": "Cure", **sh("true")}]}))
    checks = {
        "file would change the target": WRITE,
        "reboot would change the target": {"module": "reboot", "params": {}},
        "'creates' is for commands that make a change": sh("touch x", creates="x"),
        "move the command to 'tasks'": {**sh("true"), "read_only": False},
        "never changes anything": {**sh("true"), "changed_when": True},
        "its task 'Cure'": {"uses": "fix"},
        "cannot have 'barrier'": {**sh("true"), "barrier": True},
        "only sees the results of earlier health checks": {"assert": {"that": "made.changed"}},
    }
    lines = [f"  - {json.dumps(check)}\n" for check in checks.values()]
    tasks = json.dumps([{**sh("touch ran"), "register": "made"}])
    site.write("site.yml", f"vars: {{value: 1}}\ntasks: {tasks}\nhealth:\n{''.join(lines)}")
    errors = site.apply("--no-ui", code=2)
    for line, message in enumerate(checks, 4):
        assert any(f"site.yml:{line}:" in e and message in e for e in errors.splitlines()), errors
    assert site.read("ran") is None


def test_a_secret_in_a_reason_is_masked(site):
    site.write("token", "hunter2  hunter2")
    site.playbook(health=[sh('echo "$T" >&2; exit 1', env={"T": "{{ token }}"})])
    report = site.apply("--secret-var", "token=@token", "--output", "junit", code=1)
    assert '<failure type="unhealthy"' in report
    assert "hunter2" not in report + site.run("status") + site.run("replay", "--no-ui", code=1)
