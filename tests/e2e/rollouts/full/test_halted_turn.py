"""The expensive tests of ``../test_halted_turn.py``."""

from xml.etree import ElementTree

import pytest

from tests.e2e.rollouts.test_halted_turn import ASK, LAST, NOTE, WRITE, events_of, halt


@pytest.mark.parametrize("flags", [(), ("--processes", "2")], ids=len)
def test_machine_without_a_change_is_untouched(tmp_path, flags):
    site, output, broken, waiting = halt(tmp_path, ASK, WRITE, LAST, flags=flags)
    assert f"untouched: {waiting}\n" in output
    assert "1 not started" in output
    assert "Write failed" not in output

    [end] = events_of(site, waiting, "target_finished")
    assert (end["status"], end["reason"], end["counts"]["failed"]) == ("not_started", "halted", 0)
    junit = ElementTree.fromstring(site.run("replay", "--output", "junit", code=1))
    suite = junit.find(f"testsuite[@name='{waiting}']")
    assert (suite.get("failures"), suite.get("errors")) == ("0", "0")
    assert suite.find("properties/property").get("value") == "not started"
    assert "failed" not in site.run("status", "-t", waiting, code=0)

    site.edit("site.yml", '"bad"', '"good"')
    output = site.run("retry")
    assert f"wave 1 starts: {broken}\n" in output
    assert (site.read(waiting), site.read(f"{waiting}.last")) == ("good\n", "x")


def test_machine_with_some_of_its_changes_has_failed(tmp_path):
    site, output, _, waiting = halt(tmp_path, ASK, NOTE, WRITE, LAST)
    assert f"Write failed on {waiting}" in output
    assert "untouched" not in output
    assert events_of(site, waiting, "target_finished")[0]["status"] == "failed"
