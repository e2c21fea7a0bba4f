"""The expensive tests of ``../test_halt_views.py``."""

from tests.e2e.rollouts.test_halt_views import offer, status
from tests.e2e.rollouts.test_halt_views import site as site
from tests.support.halted_site import FLAGS, OPEN, halted_site


def test_a_refused_apply_offers_a_rollout_that_goes_on_after_a_false_alarm(site):
    site.write("false-alarm", "")
    output = site.apply(code=1)
    assert "! Left alone: b, c" in output
    assert OPEN in output
    assert status(site)["b"]["state"] != "failed"
    assert offer(output) == ["apply", "site.yml", *FLAGS]
    site.run(*offer(output))
    assert [row["halts"] for row in status(site).values()] == [[], [], []]


def test_no_rollout_is_offered_that_overlooks_the_broken_machine(site):
    assert offer(site.run("check", "site.yml", "-t", "b,c", code=1)) == ["check", "site.yml"]
    assert offer(site.apply("-t", "b,c", code=1)) == ["check", "site.yml"]
    assert offer(site.apply("-t", "!a", code=1)) == ["apply", "site.yml", "-t", "!a", *FLAGS]


def test_after_a_colleagues_repair_neither_verdict_nor_halt_nor_flags_remain(site):
    site.apply(*FLAGS, code=1)
    site.run("check", "site.yml", code=1)
    assert status(site)["a"]["condition"] == "unhealthy"
    site.edit("site.yml", "volume=bad", "volume=5")
    records = (site.folder / ".preflight").rename(site.folder / ".own")
    site.apply(*FLAGS)
    (site.folder / ".preflight").rename(site.folder / ".colleague")
    records.rename(site.folder / ".preflight")
    site.edit("site.yml", "volume=5", "volume=6")
    assert offer(site.run("check", "site.yml")) == ["apply", "site.yml"]
    row = status(site)["a"]
    assert (row["condition"], row["halts"]) == ("unknown", [])
    assert "preflight health site.yml" in site.run("status")
    site.run("health", "site.yml")
    assert "preflight health" not in site.run("status")


def test_a_rollout_that_halts_again_names_the_earlier_change(site):
    site.edit("site.yml", "home", "news")
    output = site.apply(*FLAGS, code=1)
    assert "a halt is open at a, where a rollout with Page, Player stopped" in site.run("status")
    assert "if the earlier rollout's change is not the cause" in output
    assert offer(output) == ["apply", "site.yml", *FLAGS]
    site.edit("site.yml", "volume=bad", "volume=5")
    assert "A halt is open" not in site.apply(*FLAGS)


def test_a_broken_machine_goes_last_once_others_have_gone_on_and_is_still_named(tmp_path):
    site = halted_site(tmp_path / "site", old_page="old")
    site.edit("site.yml", "volume=bad", "volume=4")
    site.apply("-t", "!a", *FLAGS)
    site.edit("site.yml", "home", "news")
    output = site.apply("--tags", "page", *FLAGS, code=1)
    assert "wave 1 starts: b" in output
    assert "Still unhealthy since an earlier rollout: a" in output
