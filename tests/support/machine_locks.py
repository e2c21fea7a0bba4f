"""Use a machine's lock as an apply does, without running a playbook."""

from datetime import UTC, datetime

from preflight.notes.changes import ChangeNote, ChangeSettings
from preflight.plan.planner import TargetPlan
from preflight.project.checkout import Checkout
from preflight.project.inventory.hosts import Host
from preflight.run.target.machine_lock import MachineLock
from tests.support.waiting import default_timeout


def lock_of(target, run, project="p", **settings):
    """Return the lock as the apply ``run`` sees it after its login. It fails on any warning."""
    note = ChangeNote(
        project=project, playbook="it's.yml", run=run, user="né", at=datetime.now(UTC)
    )
    tasks = {"certain_tasks": frozenset(), "uncertain_tasks": frozenset()}
    changes = ChangeSettings(note=note, checkout=Checkout(), **tasks, **settings)
    plan = TargetPlan(host=Host(name=target.name), vars={}, tasks=[])

    def warn(warning):
        assert "not waiting" in warning.text

    return MachineLock(target, plan, changes, lambda _: None, warn)


async def is_held(target):
    """Return whether a new apply has to wait for a holder. The login's files must be current."""
    lock = lock_of(target, "looking", if_locked="leave")
    if await lock.try_to_hold():
        await lock.release()
        return False
    return True


async def wait_until_free(target):
    """Wait as an apply does, after a login that has found the lock taken."""
    async with default_timeout():
        await lock_of(target, "waiting").wait()
