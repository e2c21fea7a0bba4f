"""Release 0.4.0 skipped a task that differed from its review. Its record reads like today's."""

from preflight.records.run_folders import list_runs
from preflight_tui.views.status.recent_runs import run_result
from preflight_tui.views.store import Store
from preflight_tui.views.text.clock import EngineClock
from preflight_tui.views.text.parts import text_of
from tests.support.releases import Release
from tests.support.site import Site


def test_skipped_task_is_read_as_a_failure(tmp_path, tmp_path_factory):
    old, site = Release("0.4.0", tmp_path_factory.mktemp("old")), Site(tmp_path)
    site.targets("a", "b")
    sign = {"name": "Sign", "file": {"dest": "{{ target.name }}.sign", "content": "new"}}
    site.playbook(sign, targets="all")
    assert old.preflight(tmp_path, "check", "site.yml", "--save", "review.json").code == 0
    site.write("a.sign", "edited")
    assert old.preflight(tmp_path, "apply", "--reviewed", "review.json", "--run-id", "r").code == 3
    run = list_runs(tmp_path)[0]
    stored = run.record.read_text()

    assert text_of(run_result(run.finished)) == "1 ok, 1 refused"
    console = Store(EngineClock())
    console.feed_all(stored.encode().splitlines())
    assert console.outcomes.statuses == {"a": "failed", "b": "ok"}
    text = site.run("replay", "r", "--output", "text", code=3)
    assert "Sign FAILED not-as-reviewed" in text
    assert "targets 1 ok, 1 refused; tasks 1 changed, 1 failed;" in text
    assert '<failure type="not-as-reviewed"' in site.run("replay", "r", "--output", "junit", code=3)
    assert "it differed from the review" in site.run("status")
    assert '"status":"skipped"' in site.run("replay", "r", "--output", "json", code=3)
    assert run.record.read_text() == stored
