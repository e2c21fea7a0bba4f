"""The expensive tests of ``../test_shared_markers.py``."""

import pytest

from tests.e2e.modules.test_shared_markers import COMMAND, NAME, apply, block, blocks
from tests.e2e.modules.test_shared_markers import site as site


@pytest.mark.parametrize("text", ["films", "{{ facts.os.family }}"])
def test_block_of_another_playbook_is_kept_and_the_advice_works(site, text):
    apply(site, "films.yml", {"name": "Films", **block(site, text)})
    first = blocks(site)
    output = apply(site, "sounds.yml", block(site, "sounds"), code=1)
    assert "block of 'Films' in films.yml" in output
    assert blocks(site) == first
    apply(site, "sounds.yml", block(site, "sounds", marker="# {mark} sounds"))
    assert blocks(site) == [*first, "sounds"]


def test_removal_keeps_the_block_of_another_playbook(site):
    apply(site, "films.yml", block(site, "films"))
    assert NAME in apply(site, "tidy.yml", block(site, "printer", ensure="absent"), code=1)
    assert blocks(site) == ["films"]
    apply(site, "tidy.yml", block(site, "films", ensure="absent"))
    assert blocks(site) == []


def test_worker_process_knows_the_other_playbook(site):
    site.targets("a", "b")
    apply(site, "films.yml", block(site, "films"))
    flags = ("--processes", "2")
    assert NAME in apply(site, "sounds.yml", block(site, "sounds"), code=1, flags=flags)
    assert blocks(site) == ["films"]


def test_the_same_name_lets_another_playbook_replace_the_block(site):
    apply(site, "site.yml", {"name": "Servers", **block(site, "old")})
    output = apply(site, "try.yml", {"name": "Other", **block(site, "new")}, code=1)
    assert "its own marker" in output
    assert "the same name" in output
    apply(site, "try.yml", {"name": "Servers", **block(site, "new")})
    assert blocks(site) == ["new"]


def test_the_same_name_counts_unless_both_tasks_run_in_one_apply(site):
    day, night = ({"name": "Mode", "tags": [tag], **block(site, tag)} for tag in ("day", "night"))
    site.playbook(day, COMMAND, night)
    site.apply("--tags", "day")
    site.apply("--tags", "night")
    assert blocks(site) == ["night"]
    assert NAME in site.apply(code=1)
    assert blocks(site) == ["night"]
