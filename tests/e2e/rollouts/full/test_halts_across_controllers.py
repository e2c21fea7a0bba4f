"""The expensive tests of ``../test_halts_across_controllers.py``."""

import shutil

import pytest

from tests.e2e.rollouts.test_halts_across_controllers import HEALTH, WAVES
from tests.e2e.rollouts.test_halts_across_controllers import fleet as fleet
from tests.e2e.rollouts.test_halts_across_controllers import release_0_12 as release_0_12
from tests.e2e.rollouts.test_halts_across_controllers import releases as releases

PLUGIN = """#!/usr/bin/env python3
from preflight_sdk import ApplyResult, CheckResult, serve
class Lights:
    name, version = "lights", "1.0.0"
    def check(self, ctx, args, handle): return CheckResult(True)
    def apply(self, ctx, args, handle): return ApplyResult()
serve(Lights)  # built for """


def test_rollout_after_an_upgrade_breaks_no_second_machine(fleet, releases, release_0_12):
    fleet.edit("preflight.yml", "}]", "}, {name: c, transport: local}]")
    fleet.show("bad")
    fleet.apply_on(release_0_12, *WAVES, code=1)
    for flags in (WAVES, (*WAVES, "-t", "b", "-t", "c"), ()):
        assert "no longer in" not in fleet.apply_on(releases[1], *flags, code=1)
        assert fleet.read("b.title") == "good"


def test_recorded_halt_counts_after_an_upgrade(fleet, releases):
    fleet.show("bad")
    fleet.apply_on(releases[0], *WAVES, code=1)
    (notes,) = fleet.folder.rglob("preflight-tui/notes")
    shutil.rmtree(notes)
    assert "a halt is open at a" in fleet.apply_on(releases[1], code=1)
    assert fleet.read("b.title") == "good"


@pytest.mark.parametrize("checkout", ["same", "other"])
def test_due_restart_outlasts_renamed_steps(fleet, releases, checkout):
    fleet.show("new", "new")
    stuck = fleet.write("stuck", "")
    fleet.apply_on(releases[0], "-t", "a", code=1)
    stuck.unlink()
    if checkout == "other":
        shutil.rmtree(fleet.folder / ".preflight")
    output = fleet.apply_on(releases[1], "-t", "a")
    assert output.count("is pending") == (checkout == "other")
    fleet.apply_on(releases[1], "-t", "a")
    assert fleet.read("a.restarts") == "v1\n"


@pytest.fixture
def platforms(fleet):
    """Give the fleet a plugin with two builds, and return a ``PYTHONPATH`` for each processor."""
    for arch in ("amd64", "arm64"):
        fleet.write(
            f"{arch}/sitecustomize.py", f"import platform as p; p.machine = lambda: {arch!r}"
        )
        fleet.write(f"plugins/linux-{arch}/preflight-plugin-lights", PLUGIN + arch).chmod(0o755)
    page = {"file": {"dest": "{{ target.name }}.page", "content": "bad"}}
    fleet.playbook({"module": "lights"}, page, health=HEALTH, targets="all")
    return fleet.folder / "amd64", fleet.folder / "arm64"


def test_halt_outlasts_another_platform_and_a_new_build(fleet, platforms):
    fleet.apply_on(platforms[0], *WAVES, code=1)
    assert "a halt is open at a" in fleet.apply_on(platforms[1], code=1)
    assert fleet.read("b.page") == "good"
    fleet.edit("plugins/linux-amd64/preflight-plugin-lights", "built", "rebuilt")
    assert "a halt is open at a" in fleet.apply_on(platforms[1], code=1)
    assert fleet.read("b.page") == "good"


def test_review_binds_the_builds_of_all_platforms(fleet, platforms):
    build, apply = "plugins/linux-arm64/preflight-plugin-lights", ("apply", "--reviewed", "r.json")
    fleet.playbook({"module": "lights"}, targets="a")
    fleet.run_on(platforms[0], "check", "site.yml", "--save", "r.json")
    fleet.edit(build, "built", "rebuilt")
    assert "the plugin lights" in fleet.run_on(platforms[1], *apply, code=3)
    fleet.edit(build, "rebuilt", "built")
    assert "1 changed" in fleet.run_on(platforms[1], *apply)


def test_plugin_digests_of_0_12_match_on_their_platform(fleet, platforms, release_0_12):
    earlier = f"{platforms[0]}:{release_0_12}"
    fleet.apply_on(earlier, *WAVES, code=1)
    assert "a halt is open at a" in fleet.apply_on(platforms[0], code=1)
    fleet.playbook({"module": "lights"}, targets="b")
    fleet.run_on(earlier, "check", "site.yml", "--save", "r.json")
    apply = platforms[0], "apply", "--reviewed", "r.json"
    assert "a halt is open at a" in fleet.run_on(*apply, code=1)  # whatever was edited
    assert "1 changed" in fleet.run_on(*apply, "--ignore-warning", "rollout_stopped")
