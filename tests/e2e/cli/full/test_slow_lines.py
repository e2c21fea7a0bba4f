"""The expensive tests of ``../test_slow_lines.py``."""

import json

import pytest

from tests.e2e.cli.test_slow_lines import project as project
from tests.e2e.cli.test_slow_lines import script
from tests.support.command import preflight
from tests.support.probe_plugin import events, probe, run, write


def has_whole_lines(report):
    lines = [line.strip(" |") for line in report.splitlines()]
    return {"lamp... WORN", "reel 2"} <= set(lines) and "reel 1" not in lines


@pytest.mark.parametrize("loop", [{}, {"for_each": ["one"]}])
@pytest.mark.parametrize("flags", [[], ["--max-fail-lines", "5"]])
def test_reports_of_a_failure_live_and_replayed(project, loop, flags):
    write(project, {"name": "Test", "shell": {"script": script()}, **loop})
    assert has_whole_lines(preflight(project, "apply", "site.yml", *flags).out)
    junit = preflight(project, "replay", "--output", "junit").out
    assert has_whole_lines(junit.replace("<", "\n"))


def test_workers_pass_the_parts_on(project):
    hosts = [{"name": name, "transport": "local"} for name in "ab"]
    config = {"inventory": {"hosts": hosts}, "settings": {"processes": 2}}
    (project / "preflight.yml").write_text(json.dumps(config))
    write(project, {"name": "Test", "shell": {"script": script(times=2)}})
    outcome = run(project)
    tails = [sorted(end["output_tail"]) for end in events(outcome, "task_finished")]
    assert tails == [["jammed", "lamp... WORN", "reel 2"]] * 2
    lines = [line for event in events(outcome, "task_output") for line in event["lines"]]
    assert [line["part"]["redraws"] for line in lines if line["text"] == "reel 2"] == [True, True]


def test_command_that_a_plugin_streams(project):
    call = f"handle.run_command({script()!r}, stream=True, check=True)"
    write(project, probe(call))
    (end,) = events(run(project), "task_finished")
    assert sorted(end["output_tail"]) == ["jammed", "lamp... WORN", "reel 2"]
