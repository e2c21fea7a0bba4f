"""An apply that died, or left a change undone, never leads to a false ``up to date``."""

import pytest

from preflight.events import Counts, TargetFinished
from preflight.history.evidence import Ledger, Run
from tests.unit.preflight.status.ci.test_assessment import FINE, NOTE, Project


@pytest.fixture
def site(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    site = Project(tmp_path)
    site.playbook(NOTE)
    site.write("page.txt", "a file, so nothing can be written below it")
    return site


def test_an_apply_is_unfinished_until_it_ends_whatever_runs_meanwhile():
    ledger = Ledger()
    apply, check = (Run(mode, mode, "site.yml", frozenset(), {}) for mode in ("apply", "check"))
    for run in (apply, check):
        ledger.begin_run(run, "", None)
        assert ledger.unfinished_applies() == {"apply": 1}
    ledger.finish_target(apply, TargetFinished(status="ok", counts=Counts()))
    assert ledger.unfinished_applies() == {}


async def test_a_failed_change_does_not_restore_an_overwritten_task(site):
    await site.apply()
    for content in ("other", "a"):
        site.other({"name": "Again", "file": {"dest": "note", "content": content}})
        await site.apply("other.yml")
    site.rewrite_record(lambda text: text.replace('"status":"changed"', '"status":"failed"'))
    site.other(FINE)
    await site.apply("other.yml")
    assert await site.verdict() == ("unchecked", [], {"overwritten": ["note"]})
