"""Only guards refuse a saved review or a bundle, and a review's commands run once on a machine."""

import json

import pytest

from tests.support.releases import Release
from tests.support.site import Site, sh


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path)
    site.targets("a", "b")
    return site


def set_levels(site, **levels):
    config = json.loads(site.read("preflight.yml"))
    site.write("preflight.yml", json.dumps(config | {"warnings": levels}))


@pytest.mark.parametrize("flags", [[], ["--processes", "2"]], ids=["one", "workers"])
def test_review_and_its_retry_only_warn_of_a_mistake(site, flags):
    site.playbook(
        sh("test -e mended"),
        {"file": {"dest": f"{site.folder}/*.log", "ensure": "absent"}},
        sh("touch done-{{ target.name }}"),
        targets=["all"],
    )
    set_levels(site, literal_wildcard="warn")
    site.run("check", "site.yml", "--save", "review.json")
    set_levels(site)
    site.run("apply", "--reviewed", "review.json", *flags, code=1)
    site.write("mended", "")
    assert "[literal_wildcard]" in site.run("retry", *flags)
    assert site.read("done-a") == site.read("done-b") == ""


def test_review_runs_its_commands_once_on_each_machine(site):
    script = "test ! -e broken-{{ target.name }} && echo ran >>{{ target.name }}"
    site.playbook(sh(script), targets=["all"])
    site.run("check", "site.yml", "--save", "review.json")
    apply = "apply", "--reviewed", "review.json"
    broken = site.write("broken-b", "")
    site.run(*apply, code=1)
    broken.unlink()
    output = site.run(*apply, "--processes", "2", code=1)
    assert "Left alone" in output
    assert "--ignore-warning review_already_applied" in output
    assert (site.read("a"), site.read("b")) == ("ran\n", "ran\n")
    site.run(*apply, "--ignore-warning", "review_already_applied")
    assert site.read("a") == "ran\nran\n"


def test_review_without_commands_may_be_applied_again(site):
    site.playbook({"file": {"dest": f"{site.folder}/page", "content": "new"}}, targets=["a"])
    site.run("check", "site.yml", "--save", "review.json")
    site.run("apply", "--reviewed", "review.json")
    (site.folder / "page").unlink()
    assert "review_already_applied" not in site.run("apply", "--reviewed", "review.json")
    assert site.read("page") == "new"


def test_bundle_of_0_16_only_warns_of_a_mistake(site, tmp_path_factory):
    site.playbook({"file": {"dest": f"{site.folder}/*.log", "ensure": "absent"}}, sh("touch done"))
    assert "[literal_wildcard]" in site.apply("-t", "a", code=2)
    old = Release("0.16.0", tmp_path_factory.mktemp("release"))
    assert old.preflight(site.folder, "stage", "site.yml", "-t", "a").code == 0
    (bundle,) = site.folder.glob("dist/bundles/*.zip")
    assert "[literal_wildcard]" in site.run("apply", "--bundle", str(bundle), "-t", "a")
    assert site.read("done") == ""
