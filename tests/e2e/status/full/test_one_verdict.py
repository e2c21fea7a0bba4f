"""The expensive tests of ``../test_one_verdict.py``."""

import json
import random
import re
import socket

import pytest
from msgspec.structs import replace

from preflight.events import decode
from preflight.plugins.discovery import PluginSearch
from preflight.status.assessment import assess
from preflight_tui.console.home.model import load_overview
from preflight_tui.console.home.target_table import TargetTable
from preflight_tui.views.results.model import Results
from preflight_tui.views.run_screens.summary import find_problems
from preflight_tui.views.status.fleet import totals
from preflight_tui.views.status.recent_runs import recent_runs, run_result
from preflight_tui.views.status.verdict import verdict_of
from preflight_tui.views.text.parts import text_of
from tests.support.command import preflight
from tests.support.site import Site, sh
from tests.unit.preflight_tui.views.ci.test_store import store_from

MACHINES = ["a", "b", "c", "away"]


def make_site(folder):
    """A task fails while ``broken-NAME`` exists, and the health check while ``dark-NAME`` does."""
    with socket.create_server(("127.0.0.1", 0)) as unused:
        port = unused.getsockname()[1]
    hosts = [{"name": name, "transport": "local"} for name in MACHINES[:-1]]
    hosts.append({"name": "away", "address": "127.0.0.1", "port": port, "ssh_config": False})
    site = Site(folder)
    site.write("preflight.yml", json.dumps({"inventory": {"hosts": hosts}}))
    site.playbook(
        {"file": {"dest": "page-{{ target.name }}", "src": "page"}},
        sh("false", unless=["test", "!", "-e", "broken-{{ target.name }}"]),
        health=[sh("test ! -e dark-{{ target.name }}")],
        targets="all",
    )
    site.write("page", "0")
    return site


BAD_WORDS = {"failed", "unhealthy", "offline"}


def report_words(site, run_id):
    """Return each machine's word in the report. Home's runs and the summary must agree."""
    results = Results()
    lines = (site.folder / f".preflight/runs/{run_id}/events.ndjson").read_bytes().splitlines()
    for line in lines:
        results.fold(decode(line))
    outcomes, listed = results.outcomes(), text_of(run_result(decode(lines[-1])))
    bad = {f"{len(outcomes[word])} {word}" for word in BAD_WORDS & outcomes.keys()}
    assert {count for count in listed.split(", ") if not count.endswith(" ok")} == bad
    store = store_from(lines)
    troubled = {store.grid.rows[row].target for each in find_problems(store) for row in each.rows}
    assert troubled == {name for word in BAD_WORDS for name in outcomes.get(word, ())}
    return {name: word for word, names in outcomes.items() for name in names}


async def home_targets(site):
    overview = load_overview(site.folder)
    found = await assess(overview.project, overview.targets, PluginSearch())
    return [replace(each, assessment=found[each.host.name]) for each in overview.targets]


@pytest.mark.parametrize("seed", range(6))
async def test_every_view_agrees_on_each_machine(tmp_path, monkeypatch, seed):
    rng, site = random.Random(seed), make_site(tmp_path)
    monkeypatch.chdir(tmp_path)
    for step in range(4):
        chosen = rng.sample(MACHINES, rng.randint(2, 4))
        for name in chosen:
            fault = rng.choice(["broken", "dark", "none"])
            for old in ("broken", "dark"):
                (tmp_path / f"{old}-{name}").unlink(missing_ok=True)
            site.write(f"{fault}-{name}", "")
        site.write("page", str(rng.randrange(2)))
        preflight(tmp_path, "apply", "site.yml", "-t", ",".join(chosen), "--run-id", f"run-{step}")
        last_report = report_words(site, f"run-{step}")

        targets, status = await home_targets(site), site.run("status")
        table = TargetTable(targets, 160, 0)
        for target in targets:
            name, verdict = target.host.name, verdict_of(target, None)
            row = text_of(table.row(target, 0))
            (line,) = [line for line in status.splitlines() if line.startswith(f"{name} ")]
            assert row.split()[:2] == [verdict.symbol, name]
            assert verdict.word in line
            assert verdict.word in row or verdict.word == "not seen"
            if name in last_report:
                is_bad = last_report[name] in BAD_WORDS
                assert (verdict.symbol == "✗") == is_bad, (row, last_report)
                assert not is_bad or (last_report[name] in row and last_report[name] in line)
                recent = text_of(recent_runs(target, [], 0)[0].line)
                for word in BAD_WORDS:
                    assert (word in recent) == (last_report[name] == word)
        for answer, counts in totals(targets).items():
            assert f"{answer}: {', '.join(text_of(each.parts) for each in counts)}" in status


def test_the_reason_begins_with_the_finding_whatever_the_check_is_called(tmp_path):
    site = make_site(tmp_path)
    site.playbook(
        sh("true"),
        health=[{"name": "Hall: player runs", **sh("echo frozen >&2; exit 1")}],
        targets="a",
    )
    site.run("health", "site.yml", code=1)
    assert re.search(r'  frozen [^:]*, in "Hall: player runs"', site.run("status", "a"))
    (target,) = json.loads(preflight(tmp_path, "status", "a", "--output", "json").out)
    assert [*target["health"]] == ["verdict", "reason", "at", "run_id", "playbook"]
