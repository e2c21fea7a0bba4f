"""The tags ``never`` and ``always`` select tasks as they do in Ansible."""

import pytest

from preflight.engine.preparation import prepare
from preflight.request import Request
from tests.support.site import Site, sh


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path)
    motd = {"name": "motd", "file": {"dest": str(tmp_path / "motd"), "content": "hello"}}
    reset = {"name": "reset", **sh(f"touch {tmp_path}/reset"), "tags": ["never", "reset"]}
    handler = {"name": "dump", **sh(f"touch {tmp_path}/dump"), "on_change": ["motd"]}
    check = {"name": "deep", "assert": {"that": False}, "tags": ["never", "deep"]}
    site.playbook(
        {**motd, "id": "motd"},
        reset,
        {**handler, "tags": ["never"]},
        health=[{"assert": {"that": True}}, check],
    )
    return site


def test_own_tag_named_all_stays_an_ordinary_tag(site):
    site.playbook({"name": "tagged", **sh("true"), "tags": ["all"]}, sh("true"))
    (plan,) = prepare(Request(playbook=site.folder / "site.yml", tags=["all"])).plans
    assert [task.name for task in plan.tasks if task.key not in plan.skipped_by_tag] == ["tagged"]


def test_run_with_only_the_tag_all_is_a_plain_run(site):
    assert not prepare(Request(playbook=site.folder / "site.yml", tags=["all"])).request.tags


def test_tag_that_stage_left_out_is_explained(site):
    site.run("stage", "site.yml")
    (bundle,) = site.folder.rglob("*.zip")
    output = site.run("apply", "--bundle", str(bundle), "-t", "here", "--tags", "reset", code=2)
    assert "no task of this bundle has the tag 'reset'" in output
    assert "valid tags: none. A bundle has only the tasks that stage selected" in output
    assert "site.yml" not in output
