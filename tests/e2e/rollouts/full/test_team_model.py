"""The expensive tests of ``../test_team_model.py``."""

import hashlib
import os
import re
import shlex
from contextlib import contextmanager
from random import Random

import pytest
from hypothesis import HealthCheck, Phase, settings
from hypothesis.stateful import run_state_machine_as_test

from preflight.notes.changes import ChangeTracker
from preflight.run.rollout.driver import Rollout
from preflight.warnings import Warn
from tests.e2e.rollouts.test_team_model import NAMES, apply_with
from tests.e2e.rollouts.test_team_model import new_team as new_team
from tests.e2e.rollouts.test_team_model import waiting as waiting


def cancel_in_soak(team, checkout):
    """Roll out a change whose harm shows only after the first soak was cancelled."""
    soak, grace = Rollout._soak, team.folder / "no-harm-yet"

    async def cancelled(rollout):
        rollout._control.cancel("", "operator")
        await soak(rollout)

    grace.touch()
    with team.monkeypatch.context() as patch:
        patch.setattr(Rollout, "_soak", cancelled)
        assert apply_with(team, "--soak", "1m", by=checkout)[0] == 130
    grace.unlink()


@contextmanager
def restarted(team):
    """Let the dark screens look healthy, until a soak begins."""
    soak, grace = Rollout._soak, team.folder / "no-harm-yet"

    async def crashing(rollout):
        grace.unlink(missing_ok=True)
        await soak(rollout)

    grace.touch()
    with team.monkeypatch.context() as patch:
        patch.setattr(Rollout, "_soak", crashing)
        yield
    grace.unlink(missing_ok=True)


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


@pytest.mark.parametrize("second", ["laptop", "ci"])
@pytest.mark.parametrize("way_on", ["leave it out", "switch it on"])
def test_a_machine_that_was_only_switched_off_in_its_soak_blocks_nothing_for_good(
    new_team, second, way_on
):
    team = new_team()
    team.edit("silences a")
    team.apply("laptop")
    _, output = team.apply(second)
    assert "a halt is open at a, so the others wait" in output
    assert team.having(team.wanted) == ["a"]
    if way_on == "leave it out":
        assert team.command(second, "apply", "site.yml", "-t", "!a")[0] == 0
    team.repaired.add(("a", team.wanted))
    team.apply(second)
    assert team.having(team.wanted) == [*NAMES]


@pytest.fixture
def halted(new_team):
    """A team whose laptop has cut off the first machine."""
    team = new_team()
    team.edit(f"silences {NAMES}")
    team.apply("laptop")
    return team


@pytest.mark.parametrize("checkout", ["laptop", "ci"])
def test_a_halt_outlasts_other_tags_and_other_targets(halted, checkout):
    halted.page = "new"
    halted.command(checkout, "apply", "site.yml", "--tags", "content")
    assert halted.content("b.page") == halted.content("c.page") == "new"
    _, report = halted.command(checkout, "check", "site.yml", "-t", "c")
    assert "A halt is open: an earlier rollout stopped at a\n" in report
    halted.apply(checkout)
    assert halted.having(halted.wanted) == ["a"]
    _, output = halted.command(checkout, "apply", "site.yml", "-t", "c")
    assert "To go on without a: " in output
    assert halted.having(halted.wanted) == ["a"]


def test_a_checkout_without_the_bad_change_does_not_release_it(halted):
    bad, halted.wanted, halted.page = halted.wanted, halted.last_good, "new"
    halted.apply("ci")
    halted.wanted = bad
    halted.apply("ci")
    assert halted.having(bad) == ["a"]


def test_a_repaired_machine_with_a_newer_commit_is_not_taken_for_silent(halted, monkeypatch):
    def compare(_tracker, _account):
        return Warn.NEWER_COMMIT.saying("run `git pull` first") if warned.pop(0) else None

    (halted.folder / "a").write_text(halted.last_good)
    warned = [True, False, False]
    monkeypatch.setattr(ChangeTracker, "compare", compare)
    _, output = halted.command("laptop", "apply", "site.yml", "--concurrency", "1")
    assert "fix the error that kept this run from checking a" in output
    assert "!a" not in output
    assert "back online" not in output
    assert halted.having(halted.wanted) == []


@pytest.mark.parametrize("seed", range(int(os.environ.get("PREFLIGHT_TEST_INPUTS", "6"))))
def test_a_bad_change_and_all_wrong_fixes_break_one_machine(new_team, seed):
    team, random = new_team(), Random(seed)
    team.page = "first"
    team.edit(f"darkens {NAMES}")
    has_halted = False
    for day in range(7):
        checkout = random.choice(["laptop", "ci"])
        if random.random() < 0.5:
            team.page = f"day {day}"
        else:
            team.edit(f"darkens {NAMES}")
        # An interrupted soak alone keeps nobody waiting, so a is absent only after a halt.
        event = random.choice(["cancel", "apply", *["off", "unselected"] * has_halted])
        team.switched_off = {"a"} if event == "off" else set()
        if event == "cancel":
            cancel_in_soak(team, checkout)
        else:
            flags = ["-t", "b,c"] if event == "unselected" else []
            code, output = apply_with(team, *flags, by=checkout)
            assert code == 1
            assert "-t '!a'" in output
            has_halted = True
        assert [name for name in NAMES if team.suffers(name, "darkens")] == ["a"], (day, event)
    team.switched_off = set()
    team.edit("mends")
    assert team.apply("ci")[0] == 0


def replace_machine(team, name):
    """Put a blank computer in the machine's place."""
    (team.folder / name).write_text("blank")
    key = repr(["", "site.yml", name]).encode()
    (note,) = (team.folder / "notes").rglob(f"{hashlib.sha256(key).hexdigest()[:32]}.json")
    note.unlink()


@pytest.mark.parametrize("seed", range(int(os.environ.get("PREFLIGHT_TEST_INPUTS", "8"))))
def test_no_history_breaks_a_second_machine_and_the_offers_lead_to_the_fix(new_team, seed):
    team, random = new_team(), Random(seed)
    team.checks_version = seed % 2 == 1
    team.page = "first"
    team.add_secret()
    team.edit(f"darkens {NAMES}")
    bad, diary = team.wanted, []
    if has_halted := random.random() < 0.6:
        apply_with(team, by="laptop")
    else:
        cancel_in_soak(team, "laptop")
    events = ["edit", "rename", "rekey", "revert", "cancel", "off", "replace", "single"]
    for day, event in enumerate(random.sample(events, len(events))):
        # Only the laptop knows of a cancelled soak while its machine is off or has been replaced.
        needs_record = event in ("off", "replace", "single", "revert") and not has_halted
        checkout = "laptop" if needs_record else random.choice(["laptop", "ci"])
        diary.append((event, checkout))
        team.switched_off = {"a", random.choice(NAMES)} if event == "off" else set()
        if event == "edit":
            team.page = f"day {day}"
            team.edit(f"darkens {NAMES}")
            bad = team.wanted
        elif event == "rename":
            team.task_name = f"Show {day}"
        elif event == "rekey":
            team.vault.run("secret", "rekey")
        elif event == "revert":  # and somebody restores the change before a has had the revert
            team.wanted = team.last_good
            apply_with(team, "-t", "b,c", by=checkout)
            team.wanted = bad
        elif event == "replace":
            replace_machine(team, "a")
        if event == "cancel":
            cancel_in_soak(team, checkout)
        else:
            assert apply_with(team, *["-t", "b"] * (event == "single"), by=checkout)[0] == 1, diary
            has_halted |= event not in ("off", "single")
        assert [name for name in NAMES if team.suffers(name, "darkens")] == ["a"], diary

    team.switched_off, checkout = set(random.choice(["", "a"])), "laptop"
    team.edit("mends")
    code, output = apply_with(team, by=checkout)
    if code:
        (offer,) = re.findall(r"^To go on without a: preflight (.*)", output, re.MULTILINE)
        assert team.command(checkout, *shlex.split(offer))[0] == 0, diary
        team.switched_off = set()
        team.apply("ci")
    assert team.having(team.wanted) == [*NAMES], diary
    assert "A halt is open" not in team.command("ci", "check", "site.yml")[1], diary


def test_a_cancelled_soak_opens_a_halt(new_team):
    team = new_team()
    team.edit(f"darkens {NAMES}")
    cancel_in_soak(team, "laptop")
    team.switched_off = {"a"}
    for team.has_waves in (True, False):
        assert "a halt is open at a" in apply_with(team, by="laptop")[1]
    assert team.having(team.wanted) == ["a"]


def test_a_replacement_that_already_has_the_change_must_pass_its_soak(waiting):
    replace_machine(waiting, "a")
    waiting.switched_off = set()
    (waiting.folder / "a").write_text(waiting.wanted)
    with restarted(waiting):
        assert "halted in wave 1: a is unhealthy" in " ".join(
            apply_with(waiting)[1].lower().split()
        )
    assert waiting.having(waiting.wanted) == ["a"]


def test_a_machine_that_a_rollout_did_not_change_owes_no_soak(new_team):
    team = new_team()
    team.edit()
    (team.folder / "a").write_text(team.wanted)
    assert "wave 1" in team.apply("ci")[1]
    assert "wave 1" not in team.apply("ci")[1]


def test_a_broken_machine_that_comes_online_late_still_goes_first(waiting, monkeypatch):
    emit_plan = Rollout._emit_plan

    def switch_on(rollout):
        emit_plan(rollout)
        waiting.switched_off = set()

    monkeypatch.setattr(Rollout, "_emit_plan", switch_on)
    assert "wave 1 starts: a\n" in apply_with(waiting, "--wait-for-targets", "5m")[1]
    assert waiting.having(waiting.wanted) == ["a"]


@pytest.mark.parametrize("checkout", ["laptop", "ci"])
def test_an_apply_all_at_once_never_waits(waiting, checkout):
    apply_with(waiting, "--waves", "rest", "--soak", "0", by=checkout)
    assert "b" in waiting.having(waiting.wanted)


def test_nobody_waits_for_a_machine_that_a_revert_has_repaired(waiting):
    waiting.wanted, waiting.switched_off = waiting.last_good, set()
    waiting.apply("ci")
    waiting.edit()
    assert apply_with(waiting, "-t", "b,c")[0] == 0


@pytest.mark.parametrize("is_edited", [True, False])
def test_a_refusal_for_an_unselected_machine_offers_a_command_that_goes_on(waiting, is_edited):
    if not is_edited:
        waiting.wanted = waiting.content("a")
    _, output = apply_with(waiting, "-t", "b,c", by="laptop")
    report = output[output.index("\n! ") :]
    assert report.count("so the others wait") == 1
    (offer,) = re.findall("To go on without a: preflight (.*)", report)
    waiting.command("laptop", *shlex.split(offer))
    assert "b" in waiting.having(waiting.wanted)


@pytest.mark.parametrize("is_revert", [True, False])
def test_no_warning_once_another_checkout_has_ended_the_halt(waiting, is_revert):
    waiting.wanted, waiting.switched_off = waiting.last_good if is_revert else "mended", set()
    assert waiting.apply("ci")[0] == 0
    waiting.edit()
    code, output = apply_with(waiting, "-t", "b,c", by="laptop")
    assert code == 0
    assert not re.search(r"\bhalt", output)  # the name of the test's folder has "_halt"
