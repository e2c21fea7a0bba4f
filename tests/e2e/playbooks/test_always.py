"""``always`` runs a task after a failure."""

import json

import pytest

from tests.support.site import Site, sh


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path)
    site.targets("a")
    return site


def log(name, then="true", **keys):
    return {**sh(f"printf '{name} ' >>log; {then}"), "name": name, **keys}


def test_in_an_action_it_runs_only_if_the_action_has_begun(site, tmp_path):
    action = tmp_path / "actions" / "work" / "action.yml"
    action.parent.mkdir(parents=True)
    action.write_text(json.dumps({"tasks": [log("work", "false"), log("undo", always=True)]}))
    site.playbook({"uses": "work", "ignore_errors": True}, {"uses": "work"}, {"uses": "work"})
    site.apply(code=1)
    assert site.read("log") == "work undo work undo "
