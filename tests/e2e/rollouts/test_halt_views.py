"""What a colleague sees of a halt, and is offered: in the report, the status and ``watch``."""

import json
import shlex

import pytest

from tests.support.halted_site import FLAGS, OPEN, halted_site


@pytest.fixture
def site(tmp_path):
    return halted_site(tmp_path / "site")


def offer(output):
    (line,) = (line for line in output.splitlines() if line.startswith("Next"))
    return shlex.split(line.partition(": preflight ")[2])


def test_markdown_has_the_halt_and_its_flags(site):
    text = site.run("check", "site.yml", "--output", "markdown", code=1).replace("\\", "")
    assert OPEN in text
    assert "rollout_stopped" in text
    assert f"unless the halt had another cause. Then apply with {' '.join(FLAGS)}" in text


def test_watch_names_the_halt_instead_of_other_drift(site):
    site.write("b.page", "defaced")
    _, b, _ = json.loads(site.run("watch", "--output", "json", code=1))["targets"]
    assert (b["status"], b["state"]) == ("drift", "pending")
    assert f"{OPEN}: fix or revert the change" in b["problems"][0]["detail"]
    assert site.run("status").count(f"{OPEN}: fix or revert the change") == 1


def test_tags_that_select_the_halted_task_stay_in_the_offered_command(site):
    output = site.apply("--skip-tags", "page", *FLAGS, code=1)
    assert offer(output) == ["apply", "site.yml", "--skip-tags", "page", *FLAGS]
    assert "now closed" not in output
