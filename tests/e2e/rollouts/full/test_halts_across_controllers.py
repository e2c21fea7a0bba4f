"""Halts, restarts and reviews outlast a change of preflight's release or of the platform."""

import json
import shutil
from pathlib import Path

import pytest

import preflight as engine
from tests.support.command import environment, preflight
from tests.support.releases import Release
from tests.support.site import Site, sh

pytestmark = pytest.mark.xdist_group("two-controllers")  # compile the releases once

WAVES = ("--waves", "1,rest", "--soak", "0")
HEALTH = [sh("! grep -qs bad {{ target.name }}.title {{ target.name }}.page")]


class Fleet(Site):
    def __init__(self, folder):
        super().__init__(folder)
        self.targets("a", "b")
        self.edit("preflight.yml", '{"inv', '{warnings: {rollout_stopped: error}, "inv')

    def show(self, title="good", page="good"):
        self.write("page.html", page)
        inputs = {"title": "{{ heading }}", "page": "page.html"}
        sign = {"name": "Sign", "uses": "preflight/sign", "with": inputs}
        self.playbook(sign, vars={"heading": title}, health=HEALTH, targets="all")

    def run_on(self, path, *args, code=0):
        env = environment(self.folder, PYTHONPATH=str(path), PYTHONWARNINGS="ignore")
        outcome = preflight(self.folder, *args, env=env)
        assert outcome.code == code, outcome.out + outcome.err
        return " ".join((outcome.out + outcome.err).split())

    def apply_on(self, path, *flags, code=0):
        return self.run_on(path, "apply", "site.yml", *flags, code=code)


def add_action(package, word):
    """Give a release a built-in action whose steps and inputs are named after ``word``."""
    title, page = f"Title {word}", f"Page {word}"
    restart = sh("[ ! -e stuck ] && echo " + word + " >>{{ target.name }}.restarts")
    tasks = [
        {"name": title, "file": {"dest": "{{ target.name }}.title", "content": "{{ title }}"}},
        {"name": page, "file": {"dest": "{{ target.name }}.page", "src": "{{ page }}"}},
        {"name": "Script", "file": {"dest": "script", "src": "script.sh", "create_only": True}},
        {"name": f"Restart {word}", "on_change": [title, page], **restart},
    ]
    inputs = {name: {"default": ""} for name in ("title", "page", word)}
    folder = package / "builtin_actions/sign"
    folder.mkdir()
    (folder / "script.sh").write_text(word)
    (folder / "action.yml").write_text(json.dumps({"inputs": inputs, "tasks": tasks}))


@pytest.fixture(scope="module")
def releases(tmp_path_factory):
    """Two copies of today's engine, as ``PYTHONPATH``."""
    roots = [tmp_path_factory.mktemp("release") for _ in range(2)]
    for number, root in enumerate(roots):
        package = shutil.copytree(Path(engine.__file__).parent, root / "preflight")
        add_action(package, f"v{number}")
        init = package / "__init__.py"
        init.write_text(init.read_text().replace(engine.__version__, f"9.{number}.0"))
    return roots


@pytest.fixture(scope="module")
def release_0_12(tmp_path_factory):
    root = tmp_path_factory.mktemp("release")
    path = Release("0.12.0", root).path
    add_action(root / "core/preflight", "v0")
    return path


@pytest.fixture
def fleet(tmp_path):
    fleet = Fleet(tmp_path)
    for name in ("a.title", "a.page", "b.title", "b.page", "script"):
        fleet.write(name, "good")
    return fleet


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


@pytest.mark.parametrize("part", ["title", "page"])
def test_a_halt_outlasts_an_upgrade(fleet, releases, part):
    earlier, later = releases
    fleet.show(**{part: "bad"})
    fleet.apply_on(earlier, *WAVES, code=1)
    status = fleet.run_on(later, "status", "--output", "json")
    assert '"edited"' not in status
    assert "last ran with another release" in status
    assert "a halt is open at a" in fleet.apply_on(later, code=1)
    assert fleet.read(f"b.{part}") == "good"
    fleet.show(**{part: "fixed"})
    fleet.apply_on(later, *WAVES)
    assert fleet.read(f"b.{part}") == "fixed"


@pytest.mark.parametrize("ending", ["revert", "without", "ignore"])
def test_halt_of_0_12_lasts_until_a_rollout_ends_it(fleet, releases, release_0_12, ending):
    later = releases[1]
    fleet.show("bad")
    fleet.apply_on(release_0_12, *WAVES, code=1)
    assert "a halt is open at a" in fleet.apply_on(later, code=1)
    assert fleet.read("b.title") == "good"
    if ending != "ignore":
        fleet.show("good" if ending == "revert" else "fixed")
        fleet.apply_on(later, *WAVES, *(["-t", "!a"] if ending == "without" else []))
    fleet.show("next", "next")
    fleet.apply_on(later, *(["--ignore-warning", "rollout_stopped"] if ending == "ignore" else []))
    assert fleet.read("b.title") == "next"
