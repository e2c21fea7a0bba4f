"""The expensive tests of ``../test_repeated_checks.py``."""

from unittest import mock

import pytest

from preflight.run.rollout import first_answers
from preflight.run.target import services, target_run
from preflight.targets.local.target import LocalTarget
from tests.e2e.rollouts.test_repeated_checks import CHANGE, COUNT, ROLLOUT
from tests.e2e.rollouts.test_repeated_checks import apply_here as apply_here
from tests.e2e.rollouts.test_repeated_checks import site as site
from tests.support.site import sh

SETTING = {"file": {"dest": "setting", "content": "right"}}


def once(script):
    return sh(f"[ -e done ] || {{ touch done; {script}; }}")


def test_a_turn_does_not_ask_again_about_a_task_that_was_up_to_date(site, apply_here, monkeypatch):
    scripts = mock.create_autospec(LocalTarget.exec, side_effect=LocalTarget.exec)
    monkeypatch.setattr(LocalTarget, "exec", scripts)
    monkeypatch.setattr("preflight.run.rollout.turn._AT_ONCE_S", 3600)
    site.playbook(SETTING, CHANGE, rollout=ROLLOUT)
    assert apply_here() == 0
    assert site.read("a") == "new"
    assert sum("./setting" in call.args[1] for call in scripts.call_args_list) == 1


def test_a_task_that_needs_a_change_looks_again(site):
    create = {"file": {"dest": "notes", "content": "ours", "create_only": True}}
    site.playbook(create, health=[once("printf theirs >notes")], rollout=ROLLOUT)
    site.apply()
    assert site.read("notes") == "theirs"


@pytest.mark.parametrize(
    "earlier",
    [
        {"file": {"dest": "link", "content": "wrong"}},
        sh("printf wrong >setting; touch made", creates="made"),
        sh("[ ! -e done ] || printf wrong >setting") | {"read_only": True},
    ],
    ids=["write through a link", "command", "read-only command"],
)
def test_a_task_looks_again_after_what_may_have_changed_it(site, earlier):
    (site.folder / "link").symlink_to("setting")
    site.playbook(earlier, SETTING, CHANGE, health=[once("true")], rollout=ROLLOUT)
    site.apply()
    assert site.read("setting") == "right"


def test_a_task_looks_again_after_a_wait_for_the_wave(site):
    """Machine a keeps its login while the first check of b goes on."""
    site.targets("a", "b")
    edit = "[ {{ target.name }} = a ] || [ -e done ] || { sleep 2; touch done; echo >setting; }"
    site.playbook(
        SETTING | {"when": "target.name == 'a'"}, CHANGE, health=[sh(edit)], rollout=ROLLOUT
    )
    site.apply()
    assert site.read("setting") == "right"


def test_a_task_looks_again_after_a_minute(site, apply_here, monkeypatch):
    monkeypatch.setattr(first_answers, "MAX_AGE_S", 0)
    site.playbook(SETTING, CHANGE, health=[once("echo >setting")], rollout=ROLLOUT)
    assert apply_here() == 0
    assert site.read("setting") == "right"


@pytest.mark.parametrize("flags", [[], ["--processes", "2"]])
def test_without_a_soak_only_the_earlier_waves_are_checked_at_the_end(site, flags):
    site.targets("a", "b")
    site.playbook(CHANGE, health=[COUNT], rollout=ROLLOUT)
    site.apply(*flags)
    assert (site.read("checks-a"), site.read("checks-b")) == ("xxx", "xx")


def test_a_service_that_has_crashed_since_its_check_fails_a_rollout_without_a_soak(
    site, apply_here, monkeypatch, capfd
):
    async def check_services(_run, _context, phase):
        return services._outcome("unhealthy" if phase == "soak" else "healthy", "it has crashed")

    monkeypatch.setattr(target_run.TargetRun, "_check_services", check_services)
    site.playbook(CHANGE, health=[COUNT], rollout=ROLLOUT)
    assert apply_here() == 1
    assert "it has crashed" in capfd.readouterr().out
