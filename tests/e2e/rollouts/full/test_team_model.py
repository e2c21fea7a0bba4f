"""The expensive tests of ``../test_team_model.py``."""

import os
import re
import shlex
from random import Random

import pytest
from hypothesis import HealthCheck, Phase, settings
from hypothesis.stateful import run_state_machine_as_test

from tests.e2e.rollouts.test_team_model import NAMES, apply_with, cancel_in_soak, restarted
from tests.e2e.rollouts.test_team_model import new_team as new_team
from tests.e2e.rollouts.test_team_model import waiting as waiting


def test_generated_histories(new_team):
    limits = settings(
        max_examples=int(os.environ.get("PREFLIGHT_TEST_INPUTS", "4")),
        stateful_step_count=5,
        derandomize=True,
        phases=[Phase.generate],  # shrinking would take minutes
        database=None,
        deadline=None,
        suppress_health_check=list(HealthCheck),
    )
    run_state_machine_as_test(new_team, settings=limits)


def live_through_a_day(team, random):
    """Let the laptop apply or check something, while some machines are switched off."""
    team.switched_off = {name for name in NAMES if random.random() < 0.2}
    team.has_waves = random.random() < 0.8
    if effect := random.choice([None, "mends", f"darkens {NAMES}", f"silences {NAMES}"]):
        team.edit(effect)
    team.command("laptop", random.choice(["apply", "apply", "check"]), "site.yml")
    team.switched_off, team.has_waves = set(), True
    team.repaired |= {(name, team.content(name)) for name in NAMES}


@pytest.mark.parametrize("seed", range(int(os.environ.get("PREFLIGHT_TEST_INPUTS", "6"))))
def test_a_fresh_clone_is_told_of_a_halt_as_the_first_checkout_is(new_team, seed):
    team, random = new_team(), Random(seed)
    for _ in range(random.randrange(3)):
        live_through_a_day(team, random)
    team.edit("mends")
    team.apply("laptop")
    team.edit(f"{random.choice(['darkens', 'silences'])} {NAMES}")
    team.apply("laptop")
    (broken,) = team.having(team.wanted)
    team.switched_off = set(random.sample(NAMES, random.randrange(2)))

    def answers(*words):
        outputs, contents = zip(*(team.try_out(by, *words) for by in ("laptop", "ci")), strict=True)
        said = [set(re.findall(r"rollout stopped at (\w+)|(Halted)", each)) for each in outputs]
        assert said[0] == said[1], outputs
        assert contents[0] == contents[1]
        return said[0], contents[0].count(team.wanted)

    assert answers("check", "site.yml") == ({(broken, "")}, 1)
    assert answers("apply", "site.yml")[1] == 1
    team.has_waves = False
    assert answers("check", "site.yml") == ({(broken, "")}, 1)
    assert answers("apply", "site.yml")[0] == {(broken, "")}
    if not team.switched_off:
        for offer in re.findall(
            r"^Next: preflight (.*)", team.try_out("ci", "check", "site.yml")[0], re.M
        ):
            assert answers(*shlex.split(offer))[1] == 1, "the advice breaks no second machine"
    assert team.try_out("ci", "apply", "site.yml")[1].count(team.wanted) == 1

    team.has_waves, team.switched_off = True, set()
    team.repaired.add((broken, team.wanted))
    team.edit("mends")
    team.apply("ci")
    assert answers("check", "site.yml")[0] == set()
    assert "rollout" not in team.command("ci", "apply", "site.yml")[1].replace(str(team.folder), "")


@pytest.mark.parametrize("seed", range(int(os.environ.get("PREFLIGHT_TEST_INPUTS", "4"))))
def test_a_check_that_reaches_no_machine_changes_no_word_for_playbooks(new_team, seed):
    team, random = new_team(), Random(seed)
    for _ in range(5):
        live_through_a_day(team, random)
        before, team.switched_off = team.words_for_playbooks(), set(NAMES)
        team.command("laptop", "check", "site.yml")
        assert team.words_for_playbooks() == before


def test_a_missed_apply_stays_known_after_a_run_with_other_tags(new_team):
    team = new_team()
    team.page = "new"
    team.apply("laptop")
    team.edit()
    team.switched_off = {"b"}
    team.apply("laptop")
    team.switched_off = set()
    team.command("laptop", "apply", "site.yml", "--tags", "content")
    assert team.words_for_playbooks() == ["up_to_date", "behind", "up_to_date"]


@pytest.mark.parametrize("harm", ["darkens", "silences"])
def test_a_revert_reaches_the_machines_that_had_passed(new_team, harm):
    team = new_team()
    team.a_change_breaks_only_the_last_machine(harm, "laptop")
    assert team.having(team.wanted) == [*NAMES]
    team.revert_and_follow_the_offer(with_repair=True)
    assert team.having("version 0") == [*NAMES]


def halt_at_a(team):
    """An earlier halt, which a fix has ended, is in the notes too."""
    team.page = "first"
    for effect in (f"darkens {NAMES}", "mends", f"darkens {NAMES}"):
        team.edit(effect)
        team.apply("laptop")
    return team


LOOKS = ("plain apply", "plain page", "other tags", "page without soak", "check", "health", "none")


def look_at_the_machines(team, look, checkout):
    team.has_waves = not look.startswith("plain")
    if "page" in look:
        team.page += " edited"
    match look:
        case "plain apply" | "plain page":
            apply_with(team, by=checkout)
        case "other tags" | "page without soak":
            apply_with(team, "--tags", "content", "--soak", "0", by=checkout)
        case "check" | "health":
            assert team.command(checkout, look, "site.yml")[0] in (0, 1)
    team.has_waves = True


@pytest.mark.parametrize("seed", range(int(os.environ.get("PREFLIGHT_TEST_INPUTS", "7"))))
def test_a_restart_ends_no_halt_whoever_sees_the_machine_healthy(new_team, seed):
    team, random = halt_at_a(new_team()), Random(seed)

    def anyone():
        return random.choice(["laptop", "ci", "ci"])

    for looks in ([LOOKS[seed % len(LOOKS)]], [], random.choices(LOOKS, k=2)):
        with restarted(team):
            for look in looks:
                look_at_the_machines(team, look, anyone())
            flags = random.choice([[], ["--skip-tags", "content"]])
            code, output = apply_with(team, *flags, by=anyone())
        assert (code, team.having(team.wanted)) == (1, ["a"]), (looks, flags, output)

    team.wanted = random.choice([team.content("b"), "mended"])
    assert team.apply(anyone())[0] == 0
    assert "wave 1" not in team.apply("ci")[1], "a fix or a revert leaves no soak to do"


def test_the_others_still_wait_for_a_restarted_machine_that_other_tags_saw_healthy(new_team):
    team = halt_at_a(new_team())
    with restarted(team):
        look_at_the_machines(team, "other tags", "ci")
    team.switched_off = {"a"}
    team.edit(f"darkens {NAMES}")
    apply_with(team)
    assert team.having(team.wanted) == []


def test_other_tags_neither_wait_nor_end_the_wait(waiting):
    for waiting.page in ("b,c", "!a"):
        assert apply_with(waiting, "--tags", "content", "-t", waiting.page)[0] == 0
    apply_with(waiting)
    assert waiting.having(waiting.wanted) == []


def test_leaving_the_machine_out_once_ends_the_halt_for_every_checkout(waiting):
    assert apply_with(waiting, "-t", "!a,!c")[0] == 0
    waiting.edit("darkens a")
    assert waiting.try_out("ci", "apply", "site.yml")[1].count(waiting.wanted) == 2
    waiting.switched_off = set()
    for command in ("check", "apply"):
        assert "A halt is open" not in waiting.command("laptop", command, "site.yml")[1]
    assert waiting.having(waiting.wanted) == [*NAMES]


def test_an_interrupted_soak_is_unknown_to_other_checkouts_and_ends_when_the_others_go_on(new_team):
    team = new_team()
    team.edit("darkens a")
    cancel_in_soak(team, "laptop")
    assert "A halt is open" not in team.command("ci", "check", "site.yml")[1]
    assert apply_with(team, "-t", "b,c")[0] == 0
    team.edit("darkens a")
    apply_with(team)
    assert team.having(team.wanted) == [*NAMES]


def test_a_failure_in_the_last_wave_opens_no_halt(new_team):
    team = new_team()
    team.a_change_breaks_only_the_last_machine("darkens", "ci")
    assert "A halt is open" not in team.command("ci", "check", "site.yml")[1]
    team.edit()
    assert apply_with(team, "-t", "a,b")[0] == 0


@pytest.mark.parametrize(("halted_by", "page"), [("laptop", ""), ("ci", ""), ("ci", "new")])
def test_a_halt_after_an_interrupted_soak_makes_the_others_wait(new_team, halted_by, page):
    team = new_team()
    team.edit("darkens a")
    cancel_in_soak(team, "laptop")
    team.page = page
    assert "halted in wave 1" in apply_with(team, by=halted_by)[1]
    team.switched_off, team.page = {"a"}, ""
    for checkout in ("laptop", "ci"):
        assert "-t '!a'" in apply_with(team, by=checkout)[1]
        assert team.having(team.wanted) == ["a"]
    assert apply_with(team, "-t", "!a")[0] == 0
    team.switched_off = set()
    team.edit("darkens a")
    apply_with(team)
    assert team.having(team.wanted) == [*NAMES]
