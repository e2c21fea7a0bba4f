"""The expensive tests of ``../test_cancel.py``."""

import random

import pytest

from preflight_ansible.folders import MAX_PROCESSES
from tests.e2e.ansible.test_cancel import cancel
from tests.support.ansible_site import FIRST_TASK_S
from tests.support.processes import sleepers, unique_duration
from tests.support.waiting import wait_until


def test_a_cancel_stops_a_local_command_in_a_session_of_its_own(site):
    duration = unique_duration()
    site.role({"shell": f"setsid sleep {duration} & wait", "delegate_to": "localhost"})
    with site.start() as run:
        wait_until(lambda: sleepers(duration), timeout_s=FIRST_TASK_S)
        cancel(site, run)
    assert not sleepers(duration)


@pytest.mark.parametrize("seed", range(6))
def test_a_cancel_at_a_random_moment_leaves_no_process(site, seed):
    steps = [
        {"copy": {"content": "x", "dest": "THERE/file"}},
        {"command": "true", "delegate_to": "localhost"},
        {"command": "true", "become": True},
    ]
    site.role(*steps, {"raw": "sleep 600"})
    with site.start() as run:
        wait_until(site.processes, timeout_s=FIRST_TASK_S)
        # The moment is a number of looks at the processes, so it scales with the machine's load.
        for _ in range(random.Random(seed).randrange(150)):
            site.processes()
        cancel(site, run)


def test_further_targets_wait_for_a_free_process_and_can_be_cancelled_meanwhile(site):
    site.machines(*(f"pc{number}" for number in range(MAX_PROCESSES + 2)))
    site.role({"raw": "echo > THERE/{{ inventory_hostname }}; sleep 600"})
    with site.start() as run:
        wait_until(lambda: len(site.made()) == MAX_PROCESSES, timeout_s=FIRST_TASK_S)
        parents = {process.ppid() for process in site.processes()}
        plugins = parents - {process.pid for process in site.processes()}
        assert len(plugins) == MAX_PROCESSES
        cancel(site, run)
    assert sum(line.startswith("waiting: ") for line in run.lines()) == 2
    assert len(site.made()) == MAX_PROCESSES
