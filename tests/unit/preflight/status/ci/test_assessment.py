"""Each rule of the status, after real runs in this process."""

import json

import pytest
from msgspec.structs import replace

from preflight.engine.lifecycle import Engine
from preflight.engine.preparation import prepare
from preflight.events import Counts, TargetFinished, encode
from preflight.history.target_history import summary_path
from preflight.plugins.discovery import PluginSearch
from preflight.project.inventory.loader import find_project
from preflight.records.last_seen import LastSeenRecorder
from preflight.records.run_folders import list_runs
from preflight.request import Request
from preflight.status.assessment import assess
from preflight.status.state import state_of
from preflight.status.targets import fleet_status
from preflight_tui.views.status.fleet import reason_for
from tests.support.site import Site, sh

NOTE = {"name": "Note", "file": {"dest": "note", "content": "{{ vars.text }}"}}
PAGE = {"name": "Page", "file": {"dest": "page", "src": "page.txt"}}
RELOAD = {"name": "Reload", "on_change": ["Note"], **sh("true")}
FINE = {"name": "Fine", "assert": {"that": "true"}}
IN_ORDER = ("in_order", [], {})


class Project(Site):
    def playbook(self, *tasks, **keys):
        super().playbook(*tasks, vars={"text": "a"}, **keys)

    def other(self, *tasks, **keys):
        self.write("other.yml", json.dumps({"tasks": tasks, **keys}))

    async def apply(self, playbook="site.yml", **options):
        request = Request(playbook=self.folder / playbook, folder=self.folder, **options)
        async with Engine(prepare(request)) as engine:
            await engine.run()

    async def check(self, playbook="site.yml", **options):
        await self.apply(playbook, dry_run=True, **options)

    def rewrite_record(self, change):
        record = list_runs(self.folder)[0].record
        record.write_text(change(record.read_text()))
        summary_path(self.folder).unlink(missing_ok=True)

    def kill_before(self, event):
        """Make the newest run look as if it had died before its first event of this type."""
        self.rewrite_record(lambda text: text[: text.index(f'{{"type":"{event}"')])

    async def status(self, name="here"):
        project = find_project(self.folder)
        hosts = [host for host in project.hosts if host.name == name]
        (status,) = fleet_status(self.folder, hosts, list_runs(self.folder))
        assessments = await assess(project, [status], PluginSearch())
        return replace(status, assessment=assessments[name])

    async def verdict(self, name="here"):
        """Return the state, the pending tasks, and the uncertain ones by cause."""
        status = await self.status(name)
        uncertain = {each.cause: [*each.tasks] for each in status.assessment.uncertainties}
        return state_of(status), [task.key for task in status.assessment.pending], uncertain


@pytest.fixture
def site(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    site = Project(tmp_path)
    site.playbook(NOTE)
    site.write("page.txt", "one")
    return site


async def test_an_edit_voids_only_the_evidence_that_it_affects(site):
    site.playbook(NOTE, PAGE)
    await site.apply()
    for file, old, new, uncertain in [
        ("site.yml", '"text": "a"', '"text": "b"', {"variables": ["note"]}),
        ("site.yml", '"dest": "page"', '"dest": "other"', {"edited": ["page"]}),
        ("site.yml", '"tasks": [', f'"tasks": [{json.dumps(FINE)}, ', {"edited": ["fine"]}),
        ("page.txt", "one", "three", {"sources": ["page"]}),
        ("preflight.yml", '"local"', '"ssh"', {"address": ["note", "page"]}),
    ]:
        site.edit(file, old, new)
        assert await site.verdict() == ("unchecked", [], uncertain)
        site.edit(file, new, old)
    site.edit("site.yml", '"Page"', '"Renamed"')
    assert await site.verdict() == IN_ORDER


async def test_a_task_that_another_overwrote_is_uncertain(site):
    site.other({"name": "Undo", "file": {"dest": "note", "content": "other"}})
    await site.apply()
    await site.apply("other.yml")
    assert await site.verdict() == ("unchecked", [], {"overwritten": ["note"]})


async def test_in_order_says_that_a_later_check_never_started_on_the_target(site):
    await site.apply()
    await site.check()
    site.kill_before("target_started")
    left_out = TargetFinished(target="here", status="not_started", counts=Counts())
    site.rewrite_record(lambda text: text + encode(left_out).decode())
    assert await site.verdict() == IN_ORDER
    assert "before a run that stopped short of it" in reason_for(await site.status(), 0)
    await site.check()
    assert reason_for(await site.status(), 0) == ""


async def test_a_change_that_never_reported_stays_pending(site):
    await site.apply()
    site.kill_before("task_finished")
    site.playbook(NOTE, FINE | {"tags": ["other"]})
    await site.check(tags=["other"])
    assert await site.verdict() == ("failed", ["note"], {"died": ["note"]})


@pytest.mark.parametrize(
    ("outcome", "uncertain"),
    [('"cancelled"', {"cancelled": ["note"]}), ('"skipped","reason":"not-as-reviewed"', {})],
)
async def test_a_change_that_was_cancelled_or_withheld_stays_pending(site, outcome, uncertain):
    await site.apply()
    site.rewrite_record(lambda text: text.replace('"status":"changed"', f'"status":{outcome}'))
    assert await site.verdict() == ("pending", ["note"], uncertain)


async def test_a_half_applied_task_in_the_state_is_pending(site, monkeypatch):
    await site.apply()
    monkeypatch.setattr("preflight.status.assessment.owed_tasks", lambda *_: {"note"})
    assert await site.verdict() == ("pending", ["note"], {})


async def test_a_run_that_is_still_going_has_not_died(site, monkeypatch):
    await site.apply()
    site.kill_before("task_finished")
    for module in ("assessment", "targets"):
        monkeypatch.setattr(f"preflight.status.{module}.is_listening", lambda _: True)
    assert await site.verdict() == ("running", ["note"], {"running": ["note"]})


async def test_a_command_that_a_reading_guards_is_pending_again_when_needed(site):
    stat = {"register": "seen", "stat": {"path": "made"}}
    site.playbook(stat, {"name": "Make", "when": "not seen.exists", **sh("touch made")})
    await site.apply()
    (site.folder / "made").unlink()
    await site.check()
    assert await site.verdict() == ("pending", ["make"], {})


async def test_an_ignored_failure_is_named_and_leaves_nothing_pending(site):
    fails = {"name": "Try", **sh("false")}
    site.playbook(fails | {"ignore_errors": True})
    await site.apply()
    assert await site.verdict() == IN_ORDER
    assert reason_for(await site.status(), 0) == 'ignored: sh ended with exit code 1, in "Try"'
    await site.check()
    assert await site.verdict() == IN_ORDER
    site.write("actions/extra/action.yml", json.dumps({"name": "extra", "tasks": [fails, FINE]}))
    site.playbook({"uses": "extra", "ignore_errors": True})
    await site.apply()
    assert await site.verdict() == IN_ORDER


async def test_the_machines_that_wait_behind_a_halt_are_pending(site, monkeypatch):
    site.targets("first", "second", "done")
    make = sh("test ! -e broken && touch {{ target.name }}", creates="{{ target.name }}")
    site.playbook(make, rollout={"waves": [1, "rest"]})
    await site.apply()
    (site.folder / "first").unlink()
    (site.folder / "second").rename("broken")
    await site.apply()
    waiting = await site.status("second")
    assert (state_of(waiting), waiting.needs_apply, waiting.pending) == ("pending", True, None)
    assert reason_for(waiting, 0) == (
        "the rollout of site.yml stopped before this machine: after any fix, apply again"
    )
    assert await site.verdict("done") == IN_ORDER
    (site.folder / "broken").unlink()
    await site.apply()
    assert await site.verdict("second") == IN_ORDER
    site.rewrite_record(lambda text: text[: text.index('"state":"passed"')])
    for module in ("assessment", "targets"):
        monkeypatch.setattr(f"preflight.status.{module}.is_listening", lambda _: True)
    first = await site.status("first")
    assert reason_for(first, 0) == "got site.yml, whose rollout is still running"
    assert state_of(await site.status("first")) == "running"
    assert reason_for(await site.status("second"), 0) == "waits for its wave of site.yml"


async def test_an_unnamed_app_goes_by_the_name_of_the_app(site):
    site.playbook({"uses": "preflight/linux-app", "with": {"name": "quiz"}}, targets="here")
    assert [each.action for each in (await site.status()).uncertainties] == ["linux-app quiz"]


async def test_a_task_that_used_the_result_of_a_change_needs_a_check(site):
    site.playbook(NOTE | {"register": "note"}, PAGE | {"when": "not note.changed"})
    await site.apply()
    assert await site.verdict() == ("unchecked", [], {"unverified": ["page"]})


async def test_a_task_that_used_an_outdated_reading_needs_a_check(site):
    stat = {"register": "seen", "stat": {"path": "note"}}
    site.playbook(stat, PAGE | {"when": "seen.exists"}, NOTE)
    await site.apply()
    assert await site.verdict() == ("unchecked", [], {"unverified": ["page"]})


@pytest.mark.parametrize(
    ("outcome", "expected"),
    [
        ("unreachable", ("unchecked", [], {"missed": ["note"]})),
        ("refused", ("unknown", [], {"refused": [], "unchecked": ["note"]})),
    ],
)
async def test_an_apply_that_did_not_get_to_the_tasks_is_named(site, outcome, expected):
    site.playbook(NOTE, FINE | {"tags": ["other"]})
    await site.apply(tags=["other"])
    site.rewrite_record(lambda text: text.replace('"ok","counts"', f'"{outcome}","counts"'))
    assert await site.verdict() == expected


async def test_a_refused_login_is_not_in_order(site):
    await site.apply()
    recorder = LastSeenRecorder(site.folder)
    recorder.record_failure("here", "the host key has changed", login_failed=True)
    recorder.save()
    assert await site.verdict() == ("no_login", [], {"no_login": []})


async def test_a_due_restart_is_not_in_order(site):
    await site.apply()
    finished = '"type":"task_finished"'
    site.rewrite_record(lambda text: text.replace(finished, f'{finished},"needs_restart":true'))
    assert await site.verdict() == ("pending", [], {"restart": []})


async def test_a_broken_playbook_concerns_those_it_names_or_ran_on(site):
    site.targets("here", "there")
    await site.apply(targets=["here"])
    site.edit("site.yml", '"tasks"', '"tusks"')
    assert await site.verdict() == ("unknown", [], {"invalid": []})
    assert await site.verdict("there") == ("unchecked", [], {})
    site.write("site.yml", "targets: [there]\ntasks: [{")
    assert await site.verdict() == ("unchecked", [], {})
    assert await site.verdict("there") == ("unknown", [], {"invalid": []})


async def test_an_import_counts_once_and_not_alone(site):
    site.playbook(NOTE, targets="here")
    site.other(**{"import": ["site.yml"]})
    await site.check("other.yml")
    assert [*(await site.status()).assessment.playbooks] == ["other.yml"]
    await site.check()
    assert await site.verdict() == ("pending", ["note"], {})


async def test_healthy_does_not_cover_a_check_that_never_ran(site):
    site.playbook(NOTE, health=[FINE, FINE | {"name": "Off", "when": "false"}])
    await site.apply()
    assert (await site.status()).verdict == "healthy"
    site.playbook(NOTE, health=[FINE, FINE | {"name": "New"}])
    assert await site.verdict() == ("unknown", [], {})
    assert "a new health check has not run yet: New" in reason_for(await site.status(), 0)


async def test_a_task_does_not_outdate_the_reading_that_guards_it(site):
    stat = {"register": "seen", "stat": {"path": "note"}}
    site.playbook(stat, NOTE | {"when": "not seen.exists"})
    await site.apply()
    assert await site.verdict() == IN_ORDER


async def test_a_task_that_used_the_result_of_another_run_needs_a_check(site):
    stat = {"register": "seen", "tags": ["look"], "stat": {"path": "flag"}}
    site.playbook(stat, PAGE | {"when": "seen.exists"})
    await site.check()
    await site.check(tags=["look"])
    assert await site.verdict() == ("unchecked", [], {"unverified": ["page"]})


@pytest.mark.parametrize(("when", "content"), [("true", "a"), ("false", "other")])
async def test_the_same_value_or_a_disabled_task_is_not_overwritten(site, when, content):
    site.playbook(NOTE | {"when": when})
    site.other({"name": "Again", "file": {"dest": "note", "content": content}})
    await site.apply()
    site.write("note", "drift")
    await site.apply("other.yml")
    assert await site.verdict() == IN_ORDER


async def test_a_handler_whose_condition_is_false_is_not_pending(site):
    site.playbook(NOTE, RELOAD | {"when": "vars.text == 'b'"})
    await site.check()
    assert await site.verdict() == ("pending", ["note"], {})


async def test_a_real_failure_is_not_hidden_by_an_ignored_one(site):
    ignored = {"name": "Try", "ignore_errors": True, "assert": {"that": "1 == 2"}}
    site.playbook(ignored, {"name": "Must", "assert": {"that": "false"}})
    await site.apply()
    (uncertainty,) = (await site.status()).uncertainties
    assert (uncertainty.is_failure, [*uncertainty.tasks]) == (True, ["must"])


async def test_a_damaged_state_is_not_in_order(site):
    await site.apply()
    site.write(".preflight/state/here/site.yml.json", "{")
    assert await site.verdict() == ("unknown", [], {"invalid": []})


async def test_a_pending_task_has_its_rendered_name_and_the_run_that_found_it(site):
    site.playbook(NOTE | {"name": "Note {{ vars.text }}"})
    await site.check()
    (task,) = (await site.status()).assessment.pending
    assert (task.name, task.run_id) == ("Note a", list_runs(site.folder)[0].run_id)


async def test_a_killed_check_is_named_for_the_tasks_that_it_never_examined(site):
    await site.check()
    site.kill_before("task_started")
    assert await site.verdict() == ("failed", [], {"died": ["note"]})


async def test_a_due_handler_that_was_found_disabled_is_not_pending(site):
    reload = RELOAD | {"when": "facts.hostname == ''"}
    site.playbook(NOTE, reload)
    await site.check()
    assert await site.verdict() == ("pending", ["note"], {})


async def test_only_a_run_that_never_started_on_the_target_has_left_it_out(site):
    site.playbook(NOTE, FINE | {"tags": ["other"]})
    await site.apply()
    await site.check(tags=["other"])
    assessment = (await site.status()).assessment
    assert not assessment.was_left_out
    assert assessment.playbooks["site.yml"]


async def test_each_ignored_failure_is_quoted(site):
    site.playbook(*({"ignore_errors": True, "assert": {"that": f"1 == {n}"}} for n in (2, 3)))
    await site.apply()
    first, second = (await site.status()).assessment.ignored
    assert "1 == 2" in first.detail
    assert "1 == 3" in second.detail
