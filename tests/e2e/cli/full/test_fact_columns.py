"""The expensive tests of ``../test_fact_columns.py``."""

import json

from preflight.records.last_seen import read_last_seen
from tests.e2e.cli.test_fact_columns import project as project
from tests.support.command import preflight


def test_every_format_has_the_chosen_facts(project):
    flags = ["--fact", "own.player,env.HOME", "--fact", "own.broken"]
    table = preflight(project, "facts", *flags)
    assert [line.split() for line in table.out.splitlines()] == [
        ["TARGET", "OWN.PLAYER", "ENV.HOME", "OWN.BROKEN"],
        ["a", "1.4", "beta", "******"],
        ["b", "1.4", "beta", "******"],
    ]
    assert "b: facts.own.broken is null" in table.err
    csv = preflight(project, "facts", *flags, "--output", "csv").out
    assert csv.splitlines()[0].endswith("target,error,own.player,env.HOME,own.broken")
    facts = json.loads(preflight(project, "facts", *flags, "--output", "json").out)["facts"]
    assert facts["b"] == {"own.player": "1.4\nbeta", "env.HOME": "******", "own.broken": None}


def test_a_group_stands_for_its_facts_and_runs_no_custom_fact(project):
    outcome = preflight(project, "facts", "--fact", "memory")
    assert outcome.out.startswith("TARGET  MEMORY.TOTAL GB  MEMORY.AVAILABLE GB\n")
    assert (outcome.err, read_last_seen(project)["a"].own_facts_at) == ("", "")
