"""The expensive tests of ``../test_network_trial.py``."""

import signal

import pytest

from tests.e2e.modules.test_network_trial import NEW, OLD
from tests.e2e.modules.test_network_trial import machine as machine
from tests.e2e.modules.test_network_trial import pytestmark as pytestmark


@pytest.mark.parametrize(
    ("is_stopped", "reason"),
    [
        (False, "no apply got through within 300 s"),
        (True, "it was stopped, or the machine restarted"),
    ],
    ids=["timeout", "stopped"],
)
def test_settings_that_nobody_confirms_are_undone(machine, is_stopped, reason):
    with machine.trial() as unit:
        assert unit.stdout.readline() == "waiting\n"
        assert machine.settings() == (NEW, OLD)
        if is_stopped:
            unit.send_signal(signal.SIGTERM)
    assert machine.settings() == (OLD, OLD)
    assert machine.run("keep") == (1, f"the trial was undone: {reason}\n")


@pytest.mark.parametrize(
    ("fault", "reason"), [("no-connection", "did not connect"), ("no-gateway", "did not answer")]
)
def test_settings_that_do_not_work_are_undone_at_once(machine, fault, reason):
    (machine.folder / fault).touch()
    with machine.trial() as unit:
        assert unit.stdout.readline() == "undoing the settings of test0\n"
    code, error = machine.run("keep")
    assert (code, machine.settings()) == (1, (OLD, OLD))
    assert reason in error
