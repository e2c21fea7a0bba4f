"""The targets of a rollout, and the state of each.

    CHECKING ─▶ QUEUED ─▶ CALLED ─▶ RUNNING ─▶ SOAKING ─▶ PASSED
       ▲▼                   ▲          │         ▲▼         │
    OFFLINE                 └─ HELD ◀──┘      IN_DOUBT ◀────┘

A target that ends before its first change is UNCHANGED. After that, it can only pass or fail.
"""

from __future__ import annotations

from collections.abc import Iterator
from enum import Enum, auto

import msgspec

from preflight.events import HealthChecked, RolloutPlan
from preflight.run.rollout.gate import FirstCheckResult


class State(Enum):
    CHECKING = auto()
    OFFLINE = auto()  # under --wait-for-targets
    QUEUED = auto()
    CALLED = auto()  # it waits for a slot
    RUNNING = auto()
    HELD = auto()  # before a change that another target is trying
    SOAKING = auto()
    IN_DOUBT = auto()  # the operator must judge its unknown health
    PASSED = auto()
    UNCHANGED = auto()
    FAILED = auto()


WAITING = (State.CHECKING, State.OFFLINE, State.QUEUED, State.HELD)
IN_ROUND = (State.CALLED, State.RUNNING)
ON_TRIAL = (State.SOAKING, State.IN_DOUBT)
WATCHED = (*ON_TRIAL, State.PASSED)


class Member(msgspec.Struct, eq=False):
    """One target."""

    name: str
    is_resumed: bool  # an earlier rollout broke it, or ended during its soak
    passed_earlier: bool  # in the retried run, so it is only watched
    is_awaited: bool = False  # a halt is open there, so the others wait until it has passed
    state: State = State.CHECKING
    first_check: FirstCheckResult = FirstCheckResult()
    has_reported: bool = False  # its first check has ended
    health: HealthChecked | None = None  # the latest
    health_before: HealthChecked | None = None  # in its first check
    may_await_change: bool = False  # its faults in that check do not show that it was broken
    is_changed: bool = False
    is_released: bool = False  # other runs may change it, so its health is not watched
    status: str = ""  # once its run has ended
    reason: str = ""  # for its state; it reads on from the name

    @property
    def is_unhealthy_or_unknown(self) -> bool:
        return self.health is not None and self.health.verdict in ("unhealthy", "unknown")

    @property
    def is_unhealthy(self) -> bool:
        return self.health is not None and self.health.verdict == "unhealthy"

    @property
    def check_keys(self) -> frozenset[str]:
        return frozenset(check.key for check in self.health.checks) if self.health else frozenset()


class Members:
    """All targets in the order of the plan, indexed by name and by state."""

    def __init__(self, plan: RolloutPlan) -> None:
        self._by_name: dict[str, Member] = {}
        for wave in plan.waves:
            for name in wave.targets:
                passed = name in wave.passed
                self._by_name[name] = Member(name, wave.kind == "resumed" and not passed, passed)
        self._by_state: dict[State, dict[str, Member]] = {state: {} for state in State}
        self._by_state[State.CHECKING].update(self._by_name)

    def __getitem__(self, name: str) -> Member:
        return self._by_name[name]

    def __iter__(self) -> Iterator[Member]:
        return iter(self._by_name.values())

    def having(self, *states: State) -> list[Member]:
        return [member for state in states for member in self._by_state[state].values()]

    def watched(self) -> list[Member]:
        """Return the changed members whose health still tells about this rollout."""
        return [member for member in self.having(*WATCHED) if not member.is_released]

    def count(self, *states: State) -> int:
        return sum(len(self._by_state[state]) for state in states)

    def move(self, member: Member, state: State) -> None:
        del self._by_state[member.state][member.name]
        self._by_state[state][member.name] = member
        member.state = state
