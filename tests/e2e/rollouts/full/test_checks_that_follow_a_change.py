"""A health check that fails before the change: does it await the change, or show a fault?"""

import json
import re
import shlex
import shutil

import pytest

from tests.support.site import Site, sh

WAVES = "--waves", "1,rest", "--soak", "0"
BAD = "-e", "version=2", "-e", "extra=bad"
PAGE = {"file": {"dest": "{{ target.name }}", "content": "v{{ version }}{{ extra }}"}}
STYLE = {"file": {"dest": "{{ target.name }}.css", "content": "{{ style }}"}}
SHOWS = sh("test ! -e {{ target.name }}.dead && grep -qx v{{ version }} {{ target.name }}")


class Screens(Site):
    def show(self, version="1", extra=""):
        values = {"version": version, "extra": extra, "style": "old"}
        self.playbook(PAGE, STYLE, health=[SHOWS], vars=values)

    def pages(self):
        return [self.read(name) for name in "abc"]

    def clone_anew(self):
        shutil.rmtree(self.folder / ".preflight")


@pytest.fixture
def site(tmp_path):
    site = Screens(tmp_path)
    site.targets(*"abc")
    site.show()
    site.apply(*WAVES)
    return site


@pytest.mark.parametrize(
    ("is_fresh", "flags"), [(False, ()), (True, ()), (True, ("--processes", "2"))]
)
def test_a_halt_opens_although_the_canary_failed_for_want_of_the_change(site, is_fresh, flags):
    if is_fresh:
        site.clone_anew()
    site.show("2", "bad")
    site.apply(*WAVES, *flags, code=1)
    assert "a halt is open at a" in site.apply(code=1)
    site.clone_anew()
    events = map(json.loads, site.run("check", "site.yml", "--output", "json", code=1).splitlines())
    kinds = {e["target"]: e["halts"][0]["kind"] for e in events if e["type"] == "target_finished"}
    assert kinds == {"a": "broken", "b": "held", "c": "held"}
    site.apply(code=1)
    assert site.pages() == ["v2bad", "v1", "v1"]

    site.show("2")
    (offer,) = re.findall(r"^(?:Next|To close).*?: preflight (.*)", site.apply(code=1), re.M)
    site.run(*shlex.split(offer))
    assert site.pages() == ["v2"] * 3
    assert "halt is open" not in site.apply()


def test_a_pass_counts_for_nothing_after_a_colleague_has_changed_the_machine(site):
    (site.folder / ".preflight").rename(site.folder / "mine")
    site.apply(*WAVES, "-e", "version=2")
    site.clone_anew()
    (site.folder / "mine").rename(site.folder / ".preflight")
    site.show("1", "bad")
    site.apply(*WAVES, code=1)
    site.apply(code=1)
    assert site.pages() == ["v1bad", "v2", "v2"]


def test_a_machine_that_passes_because_it_has_the_page_excuses_no_other(site):
    site.write("c", "v2")
    tasks = {**PAGE, "when": "target.name != 'c'"}, STYLE
    site.playbook(*tasks, health=[SHOWS], vars={"version": "2", "extra": "bad", "style": "new"})
    site.apply(*WAVES, code=1)
    site.apply(code=1)
    assert site.pages() == ["v2bad", "v1", "v2"]


@pytest.mark.parametrize(("dead", "is_fresh"), [("abc", False), ("ab", True)])
def test_a_machine_that_was_broken_before_opens_no_halt(site, dead, is_fresh):
    for name in dead:
        site.write(f"{name}.dead", "")
    if is_fresh:
        site.clone_anew()
    output = site.apply("--waves", "1", "--soak", "0", "-e", "style=new", code=1)
    assert "halted" in output.lower()
    assert (site.read("a.css"), site.read("b.css")) == ("new", "old")
    site.clone_anew()
    assert "halt is open" not in site.apply("-e", "style=new", code=1)
    assert site.read("b.css") == "new"


def test_a_machine_that_an_earlier_rollout_broke_goes_last_and_is_not_blamed_again(site):
    site.apply(*WAVES, *BAD, code=1)
    site.write("a.dead", "")
    site.apply(*WAVES, "-e", "version=2", "-t", "!a")
    for version in "34":
        site.clone_anew()
        site.apply(*WAVES, "-e", f"version={version}", code=1)
        assert site.pages() == [f"v{version}"] * 3
