"""The expensive tests of ``../test_waves.py``."""

from tests.e2e.rollouts.test_waves import LOOK, WRITE
from tests.e2e.rollouts.test_waves import site as site
from tests.support.site import sh


def test_a_handler_that_is_due_waits_for_its_wave_and_survives_a_halt(site):
    restart = {**sh("test -e fixed && echo x >> ran-{{ target.name }}"), "on_change": ["Write"]}
    site.playbook(WRITE, restart, vars={"value": 1})
    site.apply(code=1)
    assert "untouched: b, c" in site.apply("--waves", "1", "--soak", "0", code=1)
    site.write("fixed", "")
    site.apply("--waves", "1", "--soak", "0")
    assert [site.read(f"ran-{name}") for name in "abc"] == ["x\n"] * 3


def test_suggests_the_same_waves_until_a_rollout_has_closed_the_halt(site):
    site.playbook(WRITE, health=[LOOK], vars={"value": "bad"})
    site.apply("--waves", "1", "--soak", "0", code=1)
    report = site.run("check", "site.yml", code=1)
    assert "an earlier rollout stopped at a\n" in report
    assert "[rollout_stopped]" in report
    assert "apply site.yml --waves 1 --soak 0\n" in report
    assert "--reviewed r.json --waves 1 --soak 0\n" in site.run(
        "check", "site.yml", "--save", "r.json", "--ignore-warning", "rollout_stopped"
    )
    assert "[rollout_stopped]" in site.apply("-e", "value=good", code=1)
    site.apply("-e", "value=good", "--waves", "1", "--soak", "0")
    assert "stopped at" not in site.run("check", "site.yml")
