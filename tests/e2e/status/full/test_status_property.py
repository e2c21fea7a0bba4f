"""Whenever ``status`` says none, a check of every playbook meant for the target finds nothing."""

import os
import shutil
from contextlib import closing

import pytest

from tests.support.command import preflight
from tests.support.fleet_model import Fleet

_STEPS = 12


def assert_checks_agree(fleet, targets):
    """Check the targets that are up to date, then undo what the checks added to the evidence."""
    in_order = [name for name, target in targets.items() if target["pending"] == 0]
    checks = {}
    for name in in_order:
        named = [fleet.site] if fleet.targets and "hall" in fleet.hosts[name]["groups"] else []
        used = [
            playbook
            for playbook in (fleet.site, "base.yml", "other.yml")
            if (playbook, name) in fleet.selected and not (playbook == fleet.site and fleet.targets)
        ]
        for playbook in {*named, *used, *targets[name]["playbooks"]}:
            checks.setdefault(playbook, []).append(name)
    print(f"{len(in_order)} of {len(targets)} up to date after: {fleet.log[-1]}")
    records, copy = fleet.folder / ".preflight", fleet.folder / ".before"
    if checks:
        shutil.copytree(records, copy, ignore=shutil.ignore_patterns("*.sock"))
        for playbook, names in checks.items():
            outcome = preflight(
                fleet.folder, "check", playbook, "-t", ",".join(names), "--exit-code"
            )
            assert outcome.code == 0, "\n".join([*fleet.log, outcome.out, outcome.err])
        shutil.rmtree(records)
        copy.rename(records)


@pytest.mark.parametrize("seed", range(int(os.environ.get("PREFLIGHT_TEST_INPUTS", 1))))
def test_none_is_never_contradicted_by_a_check(tmp_path, seed):
    with closing(Fleet(tmp_path, seed)) as fleet:
        fleet.apply_fully()
        targets = fleet.status()
        assert [target["pending"] for target in targets.values()] == [0, 0]
        for _ in range(_STEPS):
            fleet.step()
            assert_checks_agree(fleet, fleet.status())
