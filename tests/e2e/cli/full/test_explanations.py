"""The expensive tests of ``../test_explanations.py``."""

from tests.support.command import RunningCommand
from tests.support.site import Site, sh

NOT_STARTED = "nothing is run on this machine, because a later task has an error"
CANCEL_SECOND_DURING_FIRST = """
import asyncio, pathlib
from preflight.engine.lifecycle import Engine
from preflight.events import TaskStarted

def cancel(engine):
    engine.control.cancel("here/second", "operator")
    pathlib.Path("cancelled").touch()

async def enter(engine, enter_now=Engine.__aenter__):
    later = asyncio.get_running_loop().call_soon
    engine.add_sink(lambda event: isinstance(event, TaskStarted) and later(cancel, engine))
    return await enter_now(engine)

Engine.__aenter__ = enter
"""


def test_skips_before_a_template_error_are_explained_once(tmp_path):
    site = Site(tmp_path)
    site.playbook(sh("true"), sh("true 2"), sh("echo {{ env.NO_SUCH_VARIABLE }}"))
    output = site.apply(code=1)
    assert output.count("skipped dependency-failed") == 2
    assert output.count(NOT_STARTED) == 1


def test_skip_after_a_failure_does_not_blame_a_later_task(tmp_path):
    site = Site(tmp_path)
    site.playbook({"name": "first", **sh("false")}, {"depends_on": ["first"], **sh("true")})
    assert NOT_STARTED not in site.apply(code=1)


def test_skip_after_a_cancel_does_not_blame_a_later_task(tmp_path):
    site = Site(tmp_path)
    first, second = sh("until [ -e cancelled ]; do sleep 0.01; done"), sh("true")
    site.playbook(first, {"name": "second", **second}, {"depends_on": ["second"], **second})
    args = ["apply", "site.yml"]
    with RunningCommand(tmp_path, args, prelude=CANCEL_SECOND_DURING_FIRST) as command:
        outcome = command.end()
    assert "skipped dependency-failed" in outcome.out
    assert NOT_STARTED not in outcome.out


def test_summary_does_not_contradict_an_ignored_failure(tmp_path):
    site = Site(tmp_path)
    site.playbook({"assert": {"that": ["1 == 2"]}, "ignore_errors": True})
    site.apply("--run-id", "ignored")
    assert "Nothing else to do" in site.run("replay", "ignored")
