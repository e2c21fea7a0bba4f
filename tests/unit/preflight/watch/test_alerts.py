"""Which passes lead to which messages."""

import pytest

from preflight.project.watch import Destination
from tests.support.alerts import Passes, observe, offline


def watch(letters, **options):
    """Make a pass for each letter, and return what was told: the pass, the event and the kind."""
    passes = Passes(**options)
    return ", ".join(
        f"{number} {notice.event} {notice.problem}"
        for number, letter in enumerate(letters)
        for notice in passes.of_letter(letter)
    )


@pytest.mark.parametrize(
    ("letters", "told"),
    [
        ("o.u.", ""),
        ("oooo...", "1 alert offline, 5 recovery offline"),
        ("oouu..", "1 alert offline, 3 recovery offline, 3 alert unhealthy, 5 recovery unhealthy"),
        ("ddod", "1 alert drift"),
        ("ddoo..", "1 alert drift, 3 alert offline, 5 recovery offline, 5 recovery drift"),
        ("o__o.", ""),
        ("oo__o..", "1 alert offline, 6 recovery offline"),
        ("obbo", "3 alert offline"),
    ],
)
def test_two_bad_passes_raise_an_alert_and_two_good_ones_close_it(letters, told):
    assert sorted(watch(letters).split(", ")) == sorted(told.split(", "))


@pytest.mark.parametrize(("pattern", "first"), [("u.", 2), ("uu.", 1), ("u..", 3), ("u.....", 6)])
def test_a_flapping_target_gives_one_alert(pattern, first):
    assert watch(pattern * 20) == f"{first} alert unhealthy"
    assert watch(pattern * 20 + "." * 20).count("recovery") == 1


def test_a_problem_that_returns_soon_after_its_recovery_stays_open():
    told = "0 alert unhealthy, 1 recovery unhealthy, 2 alert unhealthy"
    assert watch("u." * 20, alert_after=1) == told


def test_rare_bad_passes_do_not_add_up():
    assert watch("o......" * 5) == ""
    assert watch("oo..o......").count("alert") == 1


@pytest.mark.parametrize("blind", "o?")
def test_a_check_that_cannot_be_seen_has_not_recovered(blind):
    assert "recovery" not in watch("uu" + blind * 10)
    assert "unwatched" not in watch("uu" + blind * 10)


@pytest.mark.parametrize("letter", ["x", "r"], ids=["check deleted", "target removed"])
def test_an_alert_that_nobody_watches_is_closed_once(letter):
    assert watch("uu" + letter * 10) == "1 alert unhealthy, 2 unwatched unhealthy"


def test_a_second_check_gets_its_own_alert_and_the_first_recovery_is_no_all_clear():
    passes = Passes(alert_after=1)
    (disk,) = passes.make({"a": observe(Disk="unhealthy", Player="healthy")})
    (player,) = passes.make({"a": observe(Disk="unhealthy", Player="unhealthy")})
    assert (player.event, player.detail) == ("alert", "Player: broken")
    notices = passes.make({"a": observe(Disk="healthy", Player="unhealthy")})
    assert [(notice.event, notice.alert_id) for notice in notices] == [
        ("recovery", disk.alert_id),
        ("reminder", player.alert_id),
    ]


def test_checks_that_fail_together_are_one_alert_until_the_last_passes():
    passes = Passes(alert_after=1)
    (alert,) = passes.make({"a": observe(Page="unhealthy", Screen="unhealthy")})
    assert alert.detail == "Page: broken; also failed: Screen"
    assert passes.make({"a": observe(Page="healthy", Screen="unhealthy")}) == []
    (recovery,) = passes.make({"a": observe(Page="healthy", Screen="healthy")})
    assert (recovery.event, recovery.alert_id) == ("recovery", alert.alert_id)


def test_a_destination_hears_the_end_of_exactly_what_it_was_told():
    desk = Destination(problems=["unhealthy"])
    assert watch("uuoo..", destination=desk) == "1 alert unhealthy, 5 recovery unhealthy"
    assert watch("oodd..", destination=desk) == ""


def test_who_asks_for_unhealthy_also_hears_of_a_screen_that_cannot_be_seen():
    assert watch("??", destination=Destination(problems=["unhealthy"])) == "1 alert unknown"
    assert watch("??", destination=Destination(problems=["offline"])) == ""


def test_a_destination_hears_only_of_its_targets_but_always_of_the_end():
    passes = Passes(alert_after=1, audience=["a"])
    told = passes.make({name: observe(Player="unhealthy") for name in "ab"})
    assert [notice.target for notice in told] == ["a"]
    passes.audience = []
    told = passes.make({name: observe(Player="healthy") for name in "ab"})
    assert [(notice.event, notice.target) for notice in told] == [("recovery", "a")]


def test_reminders_wait_for_opening_time():
    told = "1 alert offline, 3 reminder offline, 7 reminder offline"
    assert watch("ooooo__oo", remind="2h") == told


def test_a_reminder_is_not_sent_early():
    assert watch("oooo", remind="3h") == "1 alert offline"
    assert watch("ooooo", remind="3h") == "1 alert offline, 4 reminder offline"


def test_one_reminder_covers_the_younger_alerts_too():
    passes = Passes(alert_after=1, audience="ab", remind="2h")
    passes.make({"a": offline()})
    passes.make({"a": offline(), "b": offline()})
    told = passes.make({"a": offline(), "b": offline()})
    assert [(each.event, each.target) for each in told] == [("reminder", "a"), ("reminder", "b")]


def test_a_recovery_does_not_remind_of_drift():
    passes = Passes(alert_after=1)
    passes.make({"a": observe(Player="unhealthy", drift=True)})
    (notice,) = passes.make({"a": observe(Player="healthy", drift=True)})
    assert (notice.event, notice.problem) == ("recovery", "unhealthy")


@pytest.mark.parametrize(
    ("letters", "since"),
    [
        (".uu", ["02"]),
        ("u.u", ["01"]),
        ("uu..uu", ["01", "01", "05"]),
        ("uu.u......", ["01", "01"]),
    ],
)
def test_an_alert_dates_from_the_first_bad_pass_since_the_last_recovery(letters, since):
    passes = Passes()
    told = [notice for letter in letters for notice in passes.of_letter(letter)]
    assert [notice.since.partition("T")[2][:2] for notice in told] == since


@pytest.mark.parametrize(
    ("letters", "end"),
    [("uu.x", "3 recovery"), ("uu.uxxxxxx", "9 unwatched"), ("uu.u.xxxxx", "9 recovery")],
)
def test_a_deleted_check_has_recovered_only_if_it_last_passed(letters, end):
    assert watch(letters) == f"1 alert unhealthy, {end} unhealthy"


def test_closing_time_forgets_suspicions_but_not_alerts():
    assert watch("u_u") == ""
    assert watch("uu_u") == "1 alert unhealthy"


def test_a_problem_that_returns_before_its_recovery_must_stay_away_for_long():
    assert watch("uu.u......") == "1 alert unhealthy, 9 recovery unhealthy"
