"""The two state machines of a rollout: one for each target, and one for the rollout as a whole."""

# A rollout keeps three promises.
#
# 1. Proof belongs to the content. A target's content is a set of parts (see scheduling/content.py).
#    A part is proved by a target that is PROVEN: it was changed, had the part, and stayed healthy
#    through a soak. That counts only for the health checks that applied to it. After the first
#    wave, an unproved part is on one target at a time; others that need it are HELD before their
#    first task. No proof is stored: it is read off the states, so it ends when its target fails,
#    and a retry starts without any.
#
# 2. Someone goes first. A wave runs in rounds, and takes further targets until it has as many
#    proofs as its size. The targets that an earlier run changed without proof form the first wave.
#    In a retry it also has those that passed a wave. They have no tasks, and so prove no part.
#
# 3. A changed target is always watched. It is checked in all of the WATCHED states, in every phase.
#    While it is CHANGING its own run checks it, and once it has FAILED it is left to `watch`.
#
# The usual way of a target is the top line:
#
#     QUEUED ──▶ CALLED ──▶ CHANGING ──▶ ON_TRIAL ──▶ PROVEN
#        ▲        │  ▲▼        │  │         ▲▼          ▲▼
#     OFFLINE ◀───┘ HELD       │  └────▶ IN_DOUBT    PROVEN_IN_DOUBT
#                              └──▶ CURED ──▶ NO_PROOF
#
# It can fail at any time, and end as UNCHANGED at any time before it has been changed.
#
# The rollout goes round two loops until no target is left, and can be stopped anywhere:
#
#     RUNNING ◀──▶ CHOOSING ──▶ SOAKING ──▶ SOAKED ◀──▶ CONFIRMING ──▶ (CHOOSING)
#                     └──▶ FINAL_CHECK ──▶ DONE
#
# A pause or an open question is not a phase. Both only block the steps that would put another
# target at risk or accept a proof, so everything else, the checks above all, goes on.
#
# A transition that is not in a table is a bug, and raises KeyError.

from __future__ import annotations

from enum import Enum, auto


class TargetState(Enum):
    QUEUED = auto()  # a wave may take it
    OFFLINE = auto()  # under --wait-for-targets
    CALLED = auto()  # in the current round, but before its first task
    HELD = auto()  # it needs a part that another target is trying
    CHANGING = auto()
    ON_TRIAL = auto()  # changed and healthy, but not soaked
    IN_DOUBT = auto()  # the operator must judge its unknown health
    PROVEN = auto()
    PROVEN_IN_DOUBT = auto()
    CURED = auto()  # it was unhealthy before, so it proves nothing, but it soaks with its wave
    NO_PROOF = auto()  # changed, and watched for new failures only
    UNCHANGED = auto()
    FAILED = auto()


class TargetEvent(Enum):
    CALL = auto()
    GO_OFFLINE = auto()
    COME_ONLINE = auto()
    HOLD = auto()
    BEGIN = auto()
    END_HEALTHY = auto()
    END_CURED = auto()  # healthy after its tasks, but not before them
    END_UNHEALTHY_AS_BEFORE = auto()
    END_UNCHANGED = auto()
    SOAK_PASSED = auto()
    RELAPSE = auto()  # a cured target is unhealthy again
    DOUBT = auto()  # a check could not tell whether it is healthy
    ACCEPT = auto()  # the operator vouches for it nevertheless
    FAIL = auto()


_BEFORE_A_CHANGE = {
    TargetEvent.END_UNCHANGED: TargetState.UNCHANGED,
    TargetEvent.FAIL: TargetState.FAILED,
}

TARGET_TRANSITIONS: dict[TargetState, dict[TargetEvent, TargetState]] = {
    TargetState.QUEUED: {
        TargetEvent.CALL: TargetState.CALLED,
        **_BEFORE_A_CHANGE,
    },
    TargetState.OFFLINE: {
        TargetEvent.COME_ONLINE: TargetState.QUEUED,
        **_BEFORE_A_CHANGE,
    },
    TargetState.CALLED: {
        TargetEvent.GO_OFFLINE: TargetState.OFFLINE,
        TargetEvent.HOLD: TargetState.HELD,
        TargetEvent.BEGIN: TargetState.CHANGING,
        **_BEFORE_A_CHANGE,
    },
    TargetState.HELD: {
        TargetEvent.CALL: TargetState.CALLED,
        **_BEFORE_A_CHANGE,
    },
    TargetState.CHANGING: {
        TargetEvent.END_HEALTHY: TargetState.ON_TRIAL,
        TargetEvent.END_CURED: TargetState.CURED,
        TargetEvent.END_UNHEALTHY_AS_BEFORE: TargetState.NO_PROOF,
        TargetEvent.END_UNCHANGED: TargetState.UNCHANGED,
        TargetEvent.DOUBT: TargetState.IN_DOUBT,
        TargetEvent.FAIL: TargetState.FAILED,
    },
    TargetState.ON_TRIAL: {
        TargetEvent.SOAK_PASSED: TargetState.PROVEN,
        TargetEvent.DOUBT: TargetState.IN_DOUBT,
        TargetEvent.FAIL: TargetState.FAILED,
    },
    TargetState.IN_DOUBT: {
        TargetEvent.ACCEPT: TargetState.ON_TRIAL,
        TargetEvent.FAIL: TargetState.FAILED,
    },
    TargetState.PROVEN: {
        TargetEvent.DOUBT: TargetState.PROVEN_IN_DOUBT,
        TargetEvent.FAIL: TargetState.FAILED,
    },
    TargetState.PROVEN_IN_DOUBT: {
        TargetEvent.ACCEPT: TargetState.PROVEN,
        TargetEvent.FAIL: TargetState.FAILED,
    },
    TargetState.CURED: {
        TargetEvent.SOAK_PASSED: TargetState.NO_PROOF,
        TargetEvent.RELAPSE: TargetState.NO_PROOF,
        TargetEvent.FAIL: TargetState.FAILED,
    },
    TargetState.NO_PROOF: {
        TargetEvent.FAIL: TargetState.FAILED,
    },
    TargetState.UNCHANGED: {},
    TargetState.FAILED: {},
}

WAITING = (TargetState.QUEUED, TargetState.OFFLINE, TargetState.HELD)
IN_ROUND = (TargetState.CALLED, TargetState.CHANGING)
TRYING = (*IN_ROUND, TargetState.ON_TRIAL, TargetState.IN_DOUBT)
SOAKING = (TargetState.ON_TRIAL, TargetState.CURED)
DOUBTED = (TargetState.IN_DOUBT, TargetState.PROVEN_IN_DOUBT)
WATCHED = (*SOAKING, *DOUBTED, TargetState.PROVEN, TargetState.NO_PROOF)


class Phase(Enum):
    CHOOSING = auto()  # what to do next; it rests here while it waits for targets or the operator
    RUNNING = auto()  # a round, whose targets share their barriers
    SOAKING = auto()
    SOAKED = auto()  # the time is up, but a pause or a question prolongs the soak
    CONFIRMING = auto()  # one more check of every changed target
    FINAL_CHECK = auto()  # the same, before the exit code is decided
    DONE = auto()
    STOPPED = auto()  # by a halt or a cancel


class Step(Enum):
    CALL_ROUND = auto()
    END_ROUND = auto()
    BEGIN_SOAK = auto()
    ABANDON_SOAK = auto()  # all its targets have failed
    TIME_IS_UP = auto()
    CONFIRM = auto()
    PROLONG = auto()
    CHECKED_ALL = auto()
    CHECK_FINALLY = auto()
    FINISH = auto()
    STOP = auto()


PHASE_TRANSITIONS: dict[Phase, dict[Step, Phase]] = {
    Phase.CHOOSING: {
        Step.CALL_ROUND: Phase.RUNNING,
        Step.BEGIN_SOAK: Phase.SOAKING,
        Step.CHECK_FINALLY: Phase.FINAL_CHECK,
        Step.FINISH: Phase.DONE,
        Step.STOP: Phase.STOPPED,
    },
    Phase.RUNNING: {
        Step.END_ROUND: Phase.CHOOSING,
        Step.STOP: Phase.STOPPED,
    },
    Phase.SOAKING: {
        Step.TIME_IS_UP: Phase.SOAKED,
        Step.ABANDON_SOAK: Phase.CHOOSING,
        Step.STOP: Phase.STOPPED,
    },
    Phase.SOAKED: {
        Step.CONFIRM: Phase.CONFIRMING,
        Step.STOP: Phase.STOPPED,
    },
    Phase.CONFIRMING: {
        Step.CHECKED_ALL: Phase.CHOOSING,
        Step.PROLONG: Phase.SOAKED,
        Step.STOP: Phase.STOPPED,
    },
    Phase.FINAL_CHECK: {
        Step.CHECKED_ALL: Phase.DONE,
        Step.STOP: Phase.STOPPED,
    },
    Phase.DONE: {},
    Phase.STOPPED: {},
}
