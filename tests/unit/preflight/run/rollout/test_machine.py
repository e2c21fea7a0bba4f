"""Each rule of a rollout, on the state machine alone."""

import pytest

from preflight.events import (
    CheckOutcome,
    Counts,
    Diagnostic,
    HealthChecked,
    PlannedWave,
    RolloutChanged,
    RolloutPlan,
    TargetJudged,
    WaveChanged,
)
from preflight.run.rollout.judging import TargetResult
from preflight.run.rollout.machine import RolloutMachine
from preflight.run.rollout.states import WATCHED, Phase, TargetState
from preflight.run.scheduling.content import Content

UNREACHABLE = HealthChecked(phase="soak", verdict="unknown", reason="unreachable")


def health(verdict="healthy", **others):
    verdicts = {"look": verdict, **others}
    checks = [CheckOutcome(key=key, name=key, verdict=each) for key, each in verdicts.items()]
    worst = next(each for each in ("unhealthy", "unknown", "healthy") if each in verdicts.values())
    return HealthChecked(phase="soak", verdict=worst, checks=checks)


def planned_wave(text, passed):
    """Each letter is a target. ``ab`` is a group, ``AB`` is resumed, and ``2ab`` has a size."""
    if text[0].isdigit():
        return PlannedWave(name=text, kind="size", size=int(text[0]), targets=[*text[1:]])
    return PlannedWave(
        name=text,
        kind="resumed" if text.isupper() else "group",
        targets=[*text],
        passed=[name for name in text if name in passed],
    )


class Rollout(RolloutMachine):
    """A started rollout."""

    def __init__(self, *waves, has_console=True, max_failed=0, soak_ms=1, passed=""):
        planned = [planned_wave(wave, passed) for wave in waves]
        plan = RolloutPlan(waves=planned, soak_ms=soak_ms, max_failed=max_failed)
        self.events = []
        super().__init__(plan, self.events.append, lambda: has_console)
        self.advance()

    def begin(self, name, *parts, checks=("look",), **sources):
        content = Content(dict.fromkeys(["task", *parts], "Task"), sources, frozenset(checks))
        return self.offer(name, content)

    def end(self, name, **fields):
        usual = {"status": "ok", "counts": Counts(changed=1), "before": health(), "after": health()}
        self.finished(name, TargetResult(**usual | fields))

    def change(self, name, *parts, **fields):
        assert self.begin(name, *parts)
        self.end(name, **fields)

    def soak(self):
        self.soak_time_is_up()
        self.checked_all()

    def told(self, kind):
        return [event for event in self.events if isinstance(event, kind)]

    @property
    def called(self):
        return "".join(self.names(TargetState.CALLED))


def after_the_canary(*later, **options):
    rollout = Rollout("a", *later, **options)
    rollout.change("a")
    rollout.soak()
    return rollout


def test_the_first_wave_gets_its_content_at_once_and_so_does_a_proved_one():
    rollout = Rollout("ab", "cd")
    assert [rollout.begin(name) for name in "ab"] == [True, True]
    rollout.end("a")
    rollout.end("b")
    assert rollout.called == ""
    rollout.soak()
    assert [rollout.begin(name) for name in "cd"] == [True, True]


def test_a_part_that_the_canary_did_not_get_goes_to_one_target_first():
    rollout = after_the_canary("bcdef")
    parts = {"b": "film", "c": "film", "d": "film", "e": "own name", "f": "task"}
    assert [name for name, part in parts.items() if rollout.begin(name, part)] == ["b", "e", "f"]
    for name in "bef":
        rollout.end(name)
    assert (rollout.phase, rollout.called) == (Phase.SOAKING, "")
    rollout.soak()
    assert [rollout.begin(name, "film") for name in "cd"] == [True, True]


@pytest.mark.parametrize("fields", [{"counts": Counts()}, {"status": "failed"}])
def test_if_that_target_proves_nothing_only_the_next_one_follows(fields):
    rollout = after_the_canary("bcd", max_failed=1)
    assert [name for name in "bcd" if rollout.begin(name, "film")] == ["b"]
    rollout.end("b", **fields)
    assert rollout.called == "c"


def test_proof_counts_only_for_the_checks_that_applied():
    rollout = after_the_canary("bcd")
    checks = {"b": ["look", "screen"], "c": ["screen"], "d": []}
    assert [name for name in "bcd" if rollout.begin(name, checks=checks[name])] == ["b", "d"]


def test_proof_ends_when_its_target_fails():
    rollout = after_the_canary("bc", max_failed=1)
    rollout.checked("a", health("unhealthy"))
    assert [name for name in "bc" if rollout.begin(name)] == ["b"]


def test_a_fix_goes_to_one_of_the_resumed_targets_first():
    rollout = Rollout("AB", "c")
    assert [name for name in "AB" if rollout.begin(name)] == ["A"]


def test_an_edited_source_halts_before_the_next_target_or_task():
    rollout = after_the_canary("bc")
    assert rollout.begin("b", film="not there yet")
    assert rollout.edited_source({"film": "one"}) == ""
    assert not rollout.begin("c", film="two")
    assert rollout.halt.reason == (
        "film was edited during the rollout: "
        "use apply, since a retry leaves the old version on finished targets"
    )
    assert rollout.edited_source({"film": "two"}) == "film"


@pytest.mark.parametrize(
    ("fields", "reason"),
    [
        ({"has_unreviewed_change": True}, "differs from the review"),
        ({"status": "cancelled"}, "was cancelled"),
        ({"counts": Counts(failed=1), "status": "failed"}, "failed"),
        ({"after": health("unhealthy"), "status": "failed"}, "is unhealthy"),
        ({"after": health("unhealthy"), "status": "failed", "counts": Counts()}, "is unhealthy"),
        ({"after": health("unknown"), "status": "failed"}, "no console"),
        ({"before": health("unhealthy"), "after": UNREACHABLE, "status": "failed"}, "no console"),
        (
            {
                "before": health("unhealthy", screen="healthy"),
                "after": health("unhealthy", screen="unhealthy"),
                "status": "failed",
            },
            "is unhealthy: screen",
        ),
    ],
)
def test_a_bad_result_halts(fields, reason):
    rollout = Rollout("a", "b", has_console=False)
    rollout.change("a", **fields)
    assert reason in rollout.halt.reason
    assert rollout.called == ""


@pytest.mark.parametrize(("name", "halts"), [("a", False), ("A", True)])
def test_an_unreachable_target_counts_only_if_an_earlier_run_changed_it(name, halts):
    rollout = Rollout(name, "b")
    rollout.finished(name, TargetResult(status="unreachable"))
    assert (rollout.halt is not None, rollout.called) == (halts, "" if halts else "b")


def test_a_target_that_passed_in_the_retried_run_may_be_off_and_does_not_soak_again():
    rollout = Rollout("ABC", "d", passed="ABC")
    rollout.finished("A", TargetResult(status="unreachable"))
    rollout.went_offline("B")
    rollout.change("C", counts=Counts())
    assert rollout.called == "d"
    assert rollout.state_of("C") is TargetState.PROVEN


def test_nobody_goes_on_while_a_resumed_target_is_offline():
    rollout = Rollout("A", "b")
    rollout.went_offline("A")
    assert rollout.called == ""
    rollout.came_online("A")
    assert rollout.called == "A"


def test_an_accepted_target_still_fails_if_it_turns_unhealthy():
    rollout = Rollout("a", "b")
    rollout.change("a", after=health("unknown"), status="failed")
    rollout.obey("accept")
    rollout.checked("a", health("unknown"))
    assert not rollout.is_blocked
    rollout.checked("a", health("unhealthy"))
    assert rollout.halt is not None


@pytest.mark.parametrize("situation", ["next wave", "pause", "question", "waiting"])
def test_a_target_of_a_passed_wave_is_watched_in_every_situation(situation):
    rollout = after_the_canary("b", "c")
    if situation == "pause":
        rollout.obey("pause")
    elif situation == "question":
        rollout.change("b", after=health("unknown"), status="failed")
    elif situation == "waiting":
        rollout.went_offline("b")
        rollout.went_offline("c")
    assert "a" in rollout.names(*WATCHED)
    rollout.checked("a", health("unhealthy"))
    assert "a is unhealthy" in rollout.halt.reason


def test_a_passed_target_that_is_off_spoils_the_exit_code_but_one_without_a_screen_asks():
    rollout = after_the_canary("b")
    rollout.checked("a", UNREACHABLE)
    assert (rollout.is_blocked, rollout.members.by_name["a"].is_lapsed) == (False, True)
    rollout.checked("a", health("unknown"))
    assert rollout.is_blocked


def test_a_target_that_was_unhealthy_is_watched_for_new_failures():
    rollout, old = Rollout("a", "b"), health("unhealthy", screen="healthy")
    rollout.change("a", before=old, after=old, status="failed")
    rollout.checked("a", old)
    assert rollout.halt is None
    rollout.checked("a", health("unhealthy", screen="unhealthy"))
    assert rollout.halt is not None


def test_a_pause_during_the_last_check_prolongs_the_soak():
    rollout = Rollout("a", "b")
    rollout.change("a")
    rollout.soak_time_is_up()
    rollout.obey("pause")
    rollout.checked_all()
    rollout.obey("continue")
    assert rollout.phase is Phase.CONFIRMING
    assert not any(isinstance(e, WaveChanged) and e.state == "passed" for e in rollout.events)


def test_all_changed_targets_are_checked_at_the_end():
    without_soak = Rollout("a", soak_ms=0)
    without_soak.change("a")
    assert without_soak.phase is Phase.FINAL_CHECK

    after_waiting = Rollout("ab")
    after_waiting.went_offline("b")
    after_waiting.change("a")
    after_waiting.soak()
    after_waiting.finished("b", TargetResult(status="unreachable"))
    assert after_waiting.phase is Phase.FINAL_CHECK


@pytest.mark.parametrize("changed", [1, 0], ids=["next wave", "substitute"])
def test_a_pause_calls_nobody(changed):
    rollout = Rollout("a", "b", soak_ms=0)
    rollout.obey("pause")
    rollout.change("a", counts=Counts(changed=changed))
    assert rollout.called == ""
    rollout.obey("continue")
    assert rollout.called == "b"


def test_a_target_that_no_check_applies_to_is_judged_with_that_reason():
    rollout = Rollout("ab")
    rollout.change("a", after=HealthChecked(phase="after", verdict=None))
    rollout.change("b")
    reasons = {
        each.target: each.reason for each in rollout.events if isinstance(each, TargetJudged)
    }
    assert reasons == {"a": "has no health check that applies to it", "b": ""}


@pytest.mark.parametrize(
    ("waves", "unchanged", "substitutes"),
    [
        (["2ab", "3cde"], "a", "c"),
        (["2ab", "3cde"], "ab", "cd"),
        (["2ab", "cd", "1e"], "ab", "e"),  # a later group keeps its targets
        (["2ab", "cd"], "a", ""),
        (["2ab", "cd"], "ab", "c"),  # unless the wave has no proof at all
        (["ab", "cd"], "a", ""),
        (["ab", "cd", "1e"], "ab", "c"),
    ],
)
def test_a_wave_takes_as_many_further_targets_as_it_lacks_proofs(waves, unchanged, substitutes):
    rollout = Rollout(*waves)
    for name in "ab":
        rollout.change(name, counts=Counts(changed=int(name not in unchanged)))
    assert rollout.called == substitutes


def test_a_size_before_groups_that_hold_all_targets_is_taken_from_the_first():
    assert Rollout("2", "abc", "d").called == "ab"


def test_late_targets_go_in_waves_of_the_last_size():
    rollout = Rollout("1a", "1b", "1c", soak_ms=0)
    rollout.went_offline("a")
    rollout.went_offline("b")
    rollout.change("c")
    rollout.obey("pause")
    rollout.came_online("a")
    rollout.came_online("b")
    rollout.obey("continue")
    assert rollout.called == "a"


def test_a_wave_without_proof_waits_for_its_offline_target():
    rollout = Rollout("ab")
    rollout.went_offline("a")
    rollout.change("b", counts=Counts())
    assert {event.state for event in rollout.told(WaveChanged)} == {"running"}


def test_a_target_that_passed_in_the_retried_run_is_no_proof_when_it_comes_late():
    rollout = Rollout("A", "b", "c", passed="A")
    rollout.went_offline("A")
    rollout.came_online("A")
    rollout.change("b", counts=Counts())
    assert rollout.called == "A"
    rollout.change("A", counts=Counts())
    assert rollout.called == "c"
    assert rollout.told(WaveChanged)[-1].wave == 2


def test_proof_includes_a_check_that_applied_only_after_the_change():
    rollout = Rollout("a", "bc")
    rollout.change("a", after=health(screen="healthy"))
    rollout.soak()
    assert [rollout.begin(name, checks=["screen"]) for name in "bc"] == [True, True]


def test_the_target_that_goes_first_is_named_once():
    rollout = after_the_canary("bcd")
    for name in "bcd":
        rollout.begin(name, "film")
    (note,) = rollout.told(Diagnostic)
    assert note.summary.startswith("b goes first: 'Task' has not yet been tried")


def test_a_soak_ends_early_if_all_its_targets_have_failed():
    rollout = Rollout("a", "b", max_failed=1)
    rollout.change("a")
    rollout.checked("a", health("unhealthy"))
    assert rollout.called == "b"


def test_a_pause_does_not_prolong_the_last_soak():
    rollout = Rollout("a")
    rollout.change("a")
    rollout.obey("pause")
    rollout.soak()
    assert rollout.phase is Phase.DONE


def test_a_question_prolongs_even_the_last_soak():
    rollout = Rollout("a")
    rollout.change("a")
    rollout.checked("a", health("unknown"))
    rollout.soak_time_is_up()
    assert rollout.phase is Phase.SOAKED
    rollout.checked("a", health("unknown"))
    rollout.obey("accept")
    assert rollout.phase is Phase.CONFIRMING


def test_an_acceptance_ends_once_the_target_is_healthy_again():
    rollout = Rollout("a", "b")
    rollout.change("a", after=health("unknown"), status="failed")
    rollout.obey("accept")
    rollout.checked("a", health())
    rollout.checked("a", health("unknown"))
    assert rollout.is_blocked


def test_nobody_is_asked_about_a_passed_target_when_no_target_is_left():
    rollout = Rollout("a", soak_ms=0)
    rollout.change("a")
    rollout.checked("a", health("unknown"))
    assert (rollout.is_blocked, rollout.members.by_name["a"].is_lapsed) == (False, True)


@pytest.mark.parametrize(("verdict", "soaks"), [("unknown", True), ("unhealthy", False)])
def test_a_cured_target_soaks_until_it_relapses(verdict, soaks):
    rollout = Rollout("a")
    rollout.change("a", before=health("unhealthy"))
    rollout.checked("a", health(verdict))
    assert (rollout.phase is Phase.SOAKING, rollout.halt) == (soaks, None)


def test_a_resumed_target_has_no_old_failures_to_be_excused_for():
    rollout = Rollout("A", "b")
    rollout.change("A", before=health("unhealthy"))
    rollout.checked("A", health("unhealthy"))
    assert rollout.halt is not None


def test_a_changed_target_that_is_cancelled_has_failed():
    rollout = after_the_canary("b")
    rollout.check_cancelled("a")
    assert rollout.halt.reason == "a was cancelled"
    assert rollout.members.by_name["a"].is_lapsed


def test_a_target_fails_only_once():
    rollout = after_the_canary("b", max_failed=1)
    for _ in range(2):
        rollout.checked("a", health("unhealthy"))
    rollout.check_cancelled("a")
    assert [each.judgement for each in rollout.told(TargetJudged)] == ["proving", "failed"]


@pytest.mark.parametrize(
    ("max_failed", "reason"),
    [
        (0, "a failed"),
        (2, "more than 2 failed: a failed; b failed; c failed"),
        (3, "more than 3 failed: a failed; b failed; c failed; and 1 more"),
    ],
)
def test_a_halt_names_the_first_failures(max_failed, reason):
    rollout = Rollout("abcde", max_failed=max_failed)
    for name in "abcde":
        rollout.finished(name, TargetResult(status="failed"))
    assert (rollout.halt.reason, rollout.halt.by_operator) == (reason, False)


def test_each_change_of_state_is_announced_once_with_the_wave_that_ran_last():
    rollout = Rollout("a", "b", soak_ms=0)
    rollout.obey("pause")
    rollout.change("a")
    rollout.checked("a", health("unknown"))
    for command in ("pause", "accept", "continue", "halt", "continue", "halt"):
        rollout.obey(command)
    assert [(event.state, event.wave) for event in rollout.told(RolloutChanged)] == [
        ("paused", 1),
        ("asking", 1),
        ("paused", 1),
        ("running", 1),
        ("halted", 2),
    ]
    assert rollout.halt.by_operator
    assert not rollout.begin("b")


def test_a_resumed_wave_takes_no_target_of_a_later_one():
    rollout = Rollout("A", "b", max_failed=1)
    rollout.change("A", status="failed")
    assert (rollout.called, rollout.told(WaveChanged)[-1].wave) == ("b", 2)


def test_a_resumed_wave_does_not_wait_for_an_offline_target_once_another_has_passed():
    rollout = Rollout("AB", "c")
    rollout.went_offline("A")
    rollout.change("B")
    assert rollout.phase is Phase.SOAKING


def test_a_wave_passes_with_the_names_of_its_own_provers():
    rollout = after_the_canary("bc")
    rollout.change("b")
    rollout.change("c", counts=Counts())
    rollout.soak()
    passed = [event.targets for event in rollout.told(WaveChanged) if event.state == "passed"]
    assert passed == [["a"], ["b"]]


def test_a_target_that_never_started_is_not_judged():
    rollout = Rollout("ab")
    rollout.finished("a", TargetResult(status="not_started"))
    assert rollout.told(TargetJudged) == []
