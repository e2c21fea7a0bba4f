"""The verdict on a watched service. The jobs ``systemd-service-*`` ask the real systemd."""

from datetime import UTC, datetime
from types import SimpleNamespace

import pytest

from preflight.errors import TargetError
from preflight.events import TargetInfo
from preflight.interfaces.target import ExecResult
from preflight.run.target import services
from preflight.run.target.services import ServiceWatch
from preflight.templating.scope import Scope
from tests.unit.preflight.plan.test_planner import make_playbook, plans
from tests.unit.preflight.plan.test_watched_services import service

NOW = 1_800_000_000


def ago(seconds):
    return datetime.fromtimestamp(NOW - seconds, UTC).strftime("%a %Y-%m-%d %H:%M:%S UTC")


def unit(up_for=5, **properties):
    running = {"LoadState": "loaded", "ActiveState": "active", "SubState": "running"}
    times = {"ExecMainStartTimestamp": ago(up_for), "ActiveExitTimestamp": ago(up_for)}
    return running | times | {"Restart": "always", "Result": "success"} | properties


def crash_at(seconds_ago, *lines):
    failure = f"{NOW - seconds_ago}.5 pc systemd[1]: player.service: Failed with result 'signal'."
    return "\n".join([failure, "1", *lines])


class Machine:
    """Answers with each of ``states`` in turn, and then with the last one."""

    def __init__(self, *states, journal="\n1\n", init="systemd"):
        self.states, self.journal, self.requests = list(states), journal, []
        self.info = TargetInfo(init=init, runtime_kind="posix-shell")
        tasks = (service(name, name=name, become={}) for name in ("player", "sign"))
        self.watch = ServiceWatch(plans(make_playbook(*tasks))[0])

    async def exec(self, script, become=None):
        self.requests.append(become)
        if "journalctl" in script:
            if self.journal is None:
                raise TargetError("sudo: a password is required")
            return ExecResult(stdout=self.journal.encode())
        state = self.states.pop(0) if len(self.states) > 1 else self.states[0]
        block = "".join(f"{name}={value}\n" for name, value in state.items())
        return ExecResult(stdout=f"{block}\nLoadState=not-found\n--- next ---\n{NOW}\n".encode())

    async def check(self, *, ends_tasks=False, is_changed=False):
        context = SimpleNamespace(
            target=self, scope=Scope(), hide=str, mask=lambda text: text.replace("s3cret", "***")
        )
        return await self.watch.check(context, (), ends_tasks=ends_tasks, is_changed=is_changed)


@pytest.mark.parametrize(
    ("state", "journal", "verdict"),
    [
        (unit(NRestarts=3), crash_at(5), "unhealthy"),
        (unit(NRestarts=3, up_for=61), crash_at(61), "healthy"),
        (unit(NRestarts=3), "\n1\n", "healthy"),  # it has exited with 0
        (unit(NRestarts=3), crash_at(900), "healthy"),
        (unit(NRestarts=0), crash_at(5), "healthy"),  # somebody has restarted it
        (unit(NRestarts=3, Restart="on-failure"), None, "unhealthy"),
        (unit(SubState="auto-restart", Result="signal", up_for=900), None, "unhealthy"),
        (unit(ActiveState="failed", Result="start-limit-hit", up_for=900), None, "unhealthy"),
        (unit(ActiveState="failed", Result="exit-code", ExecMainStatus=143), None, "healthy"),
        (unit(ActiveState="inactive", NRestarts=3), crash_at(5), "healthy"),
        (unit(ActiveState="failed", Result="exit-code", Type="oneshot"), None, None),
    ],
)
async def test_the_verdict(state, journal, verdict):
    outcome = await Machine(state, journal=journal).check()
    assert (outcome and outcome.verdict) == verdict


@pytest.mark.parametrize(("init", "requests"), [("systemd", [None]), ("", [])])
async def test_healthy_services_cost_one_request_without_root(init, requests):
    machine = Machine(unit(), init=init)
    await machine.check(ends_tasks=True, is_changed=True)
    assert machine.requests == requests


async def test_the_journal_is_masked_and_stays_out_of_the_message():
    outcome = await Machine(unit(NRestarts=1), journal=crash_at(5, "b s3cret", "a")).check()
    assert outcome.journal == ["a", "b ***"]
    assert outcome.message == "player.service has crashed and has not yet stayed up for a minute"


async def test_the_journal_shows_only_the_run_that_has_crashed():
    run = ["Started player.service.", "no GPU", "player.service: Failed with result 'signal'."]
    newest_first = reversed([*run, *run, "Started player.service.", "loading"])
    outcome = await Machine(unit(NRestarts=2), journal=crash_at(5, *newest_first)).check()
    assert outcome.journal == run


async def test_in_a_soak_one_crash_counts_although_it_has_stayed_up_since():
    machine = Machine(unit(), unit(NRestarts=1, up_for=90, Restart="on-failure"))
    assert (await machine.check(ends_tasks=True)).verdict == "healthy"
    assert (await machine.check()).message == "player.service has crashed since the last task"


@pytest.mark.parametrize(
    ("later", "verdict"), [({"up_for": 61}, "healthy"), ({"NRestarts": 4}, "unhealthy")]
)
async def test_a_crashing_service_must_show_that_a_change_has_fixed_it(monkeypatch, later, verdict):
    monkeypatch.setattr(services, "_POLL_S", 0)
    crashing = {"NRestarts": 3, "Restart": "on-failure"}
    machine = Machine(unit(**crashing), unit(**crashing), unit(**crashing | later))
    assert (await machine.check(ends_tasks=True, is_changed=True)).verdict == verdict
