"""The rules of alerts, on generated histories of a small fleet and of a destination."""

import os
from contextlib import suppress
from dataclasses import dataclass

from hypothesis import HealthCheck, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, rule

from preflight.watch.outbox import DeliveryError, deliver
from preflight.watch.problems import QUIET_PASSES
from tests.support.alerts import Passes, observe, offline

NAMES = ["k0", "k1", "k2", "k3", "k4", "k5"]
names = st.sampled_from(NAMES)


@dataclass
class Machine:
    is_online: bool = True
    is_player_dead: bool = False
    is_busy: bool = False  # with an apply
    is_disk_full: bool = False
    is_in_inventory: bool = True


class Fleet(RuleBasedStateMachine):
    @initialize(alert_after=st.integers(1, 2))
    def set_up(self, alert_after):
        self.machines = {name: Machine() for name in NAMES}
        self.passes = Passes(alert_after=alert_after, audience=NAMES)
        self.destination = "up"
        self.open_alerts, self.closed_alerts = {}, set()

    @rule(
        name=names,
        what=st.sampled_from(
            ["is_online", "is_player_dead", "is_busy", "is_disk_full", "is_in_inventory"]
        ),
    )
    def toggle(self, name, what):
        setattr(self.machines[name], what, not getattr(self.machines[name], what))

    async def receive(self, message):
        if self.destination == "down":
            raise DeliveryError("down", "destination")
        if self.destination == "picky" and (
            len(message.notices) > 2 or any(notice.target == "k0" for notice in message.notices)
        ):
            raise DeliveryError("refused", "message")
        for notice in message.notices:
            assert notice.alert_id not in self.closed_alerts, "rule 4: closed once"
            assert (notice.event == "alert") == (notice.alert_id not in self.open_alerts), "rule 4"
            self.open_alerts[notice.alert_id] = notice
            if notice.is_closing:
                del self.open_alerts[notice.alert_id]
                self.closed_alerts.add(notice.alert_id)

    def failing_checks(self, name):
        failing = {
            "Disk": self.machines[name].is_disk_full,
            "Player": self.machines[name].is_player_dead,
        }
        return {check for check, fails in failing.items() if fails}

    def watchable(self):
        busy = [name for name in NAMES if self.machines[name].is_busy]
        return [name for name in NAMES if self.machines[name].is_in_inventory and name not in busy]

    def make_pass(self):
        seen = {}
        for name in self.watchable():
            verdicts = {"Disk": "healthy", "Player": "healthy"}
            verdicts |= dict.fromkeys(self.failing_checks(name), "unhealthy")
            seen[name] = observe(**verdicts) if self.machines[name].is_online else offline()
        removed = [name for name in NAMES if not self.machines[name].is_in_inventory]
        self.passes.record(seen, removed=removed)
        with suppress(StopIteration):  # it never has to wait
            deliver(self.passes.queue, self.receive, lambda: None).send(None)

    @rule(destination=st.sampled_from(["up", "down", "picky"]))
    def watch_once(self, destination):
        self.destination = destination
        self.make_pass()

    @rule(destination=st.sampled_from(["up", "picky"]))
    def watch_until_quiet(self, destination):
        """The open alerts are then exactly the problems, except those that are refused (rule 5)."""
        self.destination = destination
        for _ in range(QUIET_PASSES):
            self.make_pass()
        for name in NAMES[1:] if destination == "picky" else NAMES:
            machine = self.machines[name]
            kinds = [each.problem for each in self.open_alerts.values() if each.target == name]
            if not machine.is_in_inventory:
                assert kinds == []
            elif name in self.watchable() and not machine.is_online:
                assert kinds.count("offline") == 1
            elif name in self.watchable():
                failing = self.failing_checks(name)
                assert set(kinds) == ({"unhealthy"} if failing else set())
                assert len(kinds) <= len(failing)
                told = [each.detail for each in self.open_alerts.values() if each.target == name]
                assert all(check in " ".join(told) for check in failing), "rule 4"


TestRules = Fleet.TestCase
TestRules.settings = settings(
    max_examples=int(os.environ.get("PREFLIGHT_TEST_INPUTS", "50")),
    stateful_step_count=40,
    derandomize=True,
    database=None,
    deadline=None,
    suppress_health_check=list(HealthCheck),
)
