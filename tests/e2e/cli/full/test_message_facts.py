"""The expensive tests of ``../test_message_facts.py``."""

from msgspec.structs import replace

from preflight import __version__
from preflight.events import NO_FACTS, ItemFinished, MessageFacts, TaskFinished, decode
from preflight.events.from_text import messages
from tests.support.command import preflight
from tests.support.site import Site

TASKS = {
    "short": {"shell": {"script": "true"}},
    "long": {"shell": {"script": "true" + " word" * 80, "creates": "absent"}},
    "lines": {"shell": {"script": "true\ntrue"}},
    "guarded": {"shell": {"script": "false", "unless": ["true"]}},
    "loop": {"shell": {"script": "true {{ item }}"}, "for_each": ["a", "b"]},
    "login": {"shell": {"script": "true https://me:hunter22@127.0.0.1/"}},
    "looks": {"shell": {"script": "exit 3"}, "read_only": True},
    "last": {"shell": {"script": "exit {{ item }}"}, "read_only": True, "for_each": [4]},
}


def results_of(folder, command, code):
    """Return the tasks' results by name, after comparing all results with the adapter's."""
    site = Site(folder)
    site.playbook(*({"name": name, **task} for name, task in TASKS.items()))
    lines = site.run(command, "site.yml", "--output", "json", code=code).encode().splitlines()
    results = [e for e in map(decode, lines) if isinstance(e, TaskFinished | ItemFinished)]
    for result in results:
        old = replace(result, message_facts=NO_FACTS, error_so_far=None)
        if isinstance(old, TaskFinished) and old.outlook:
            old = replace(old, outlook=replace(old.outlook, intent_facts=NO_FACTS))
        assert messages.fill(old) == result
    return {result.name: result for result in results if isinstance(result, TaskFinished)}


def test_facts_of_a_check(tmp_path):
    results = results_of(tmp_path, "check", 0)
    assert results["short"].message_facts == MessageFacts(outcome="would_run", command="true")
    assert results["long"].message_facts.is_cut
    assert results["long"].outlook.intent_facts.is_cut
    assert results["guarded"].message_facts.outcome == "nothing_to_do"
    assert "hunter22" not in repr(results["login"])
    assert results["looks"].error_so_far == "the script ended with exit code 3"
    assert results["last"].error_so_far == "the script ended with exit code 4"


def test_facts_of_an_apply(tmp_path):
    results = results_of(tmp_path, "apply", 1)
    assert results["short"].message_facts == MessageFacts(outcome="ran", command="true")
    assert results["lines"].message_facts == MessageFacts(outcome="ran")
    assert results["looks"].error_so_far is None
    assert results["last"].message_facts.stopped_by == "failure"


def test_the_status_knows_a_waiting_task_also_from_an_older_history(tmp_path):
    site = Site(tmp_path)
    site.playbook(TASKS["short"], TASKS["looks"] | {"name": "Looks"})
    site.run("check", "site.yml")
    today = preflight(tmp_path, "status").out
    stored = f'code 3",true,false,true,"{__version__}",{{}},{{}},false]'
    site.edit(".preflight/targets/history.json", stored, 'code 3",true,false]')
    for status in (today, preflight(tmp_path, "status").out):
        assert "to apply" in status
        assert "Looks" not in status
