"""The expensive tests of ``../ci/test_assessment.py``."""

import json

import pytest

from preflight.events import Counts, TargetFinished, encode
from preflight.records.run_folders import list_runs
from preflight_tui.views.status.fleet import reason_for
from tests.support.site import sh
from tests.unit.preflight.status.ci.test_assessment import FINE, IN_ORDER, NOTE, PAGE, RELOAD
from tests.unit.preflight.status.ci.test_assessment import site as site


async def test_a_target_goes_from_unchecked_to_pending_to_in_order(site):
    assert await site.verdict() == ("unchecked", [], {})
    site.playbook(NOTE, RELOAD, targets="here")
    assert await site.verdict() == ("unchecked", [], {"unchecked": ["note"]})
    await site.check()
    assert await site.verdict() == ("pending", ["note", "reload"], {})
    await site.apply()
    assert await site.verdict() == IN_ORDER


async def test_a_change_voids_what_was_found_with_other_variables(site):
    await site.apply()
    await site.apply(overrides=["text=b"])
    assert await site.verdict() == ("unchecked", [], {"variables": ["note"]})


@pytest.mark.parametrize("options", [{}, {"delete": True, "exclude": ["*.own"]}])
@pytest.mark.parametrize(
    ("later", "undoes"),
    [
        ({"file_line": {"path": "copy/sub/conf", "line": "b"}}, True),
        ({"file": {"dest": "copy/sub/conf", "content": "b"}}, True),
        ({"file": {"dest": "copy/sub/conf", "ensure": "absent"}}, True),
        ({"directory": {"path": "copy/sub", "ensure": "absent"}}, True),
        ({"file": {"dest": "copy/sub/conf.own", "content": "b"}}, False),
    ],
)
async def test_a_sync_is_overwritten_with_one_of_its_own_files(site, options, later, undoes):
    site.write("source/sub/conf", "a\n")
    tasks = [{"name": "Copy", "sync": {"src": "source", "dest": "copy", **options}}, later]
    site.playbook(*json.loads(json.dumps(tasks).replace('"copy', f'"{site.folder}/copy')))
    await site.apply()
    overwritten = ("unchecked", [], {"overwritten": ["copy"]})
    assert await site.verdict() == (overwritten if undoes else IN_ORDER)
    await site.check()
    if "content" in later.get("file", {}):  # the sync leaves that file to the later task
        assert await site.verdict() == IN_ORDER
    else:
        assert (await site.verdict())[1] == ["copy"]


async def test_a_killed_apply_voids_the_evidence_before_it(site):
    await site.apply()
    await site.apply()
    site.kill_before("task_started")
    assert await site.verdict() == ("failed", [], {"died": ["note"]})


async def test_a_killed_check_voids_nothing(site):
    await site.apply()
    await site.check()
    site.kill_before("task_started")
    assert await site.verdict() == IN_ORDER


async def test_a_command_without_a_guard_is_pending_only_until_it_has_run(site):
    always = {"name": "Always", "register": "said", **sh("test ! -e broken")}
    reader = {"name": "Read", "file": {"dest": "said", "content": "{{ said.stdout }}"}}
    site.playbook(always, RELOAD | {"on_change": ["Always"]}, reader)
    await site.check()
    assert (await site.verdict())[:2] == ("pending", ["always", "reload"])
    for run in (site.apply, site.check, site.check):
        await run()
        assert await site.verdict() == IN_ORDER
    site.write("broken", "")
    await site.apply()
    assert (await site.verdict())[0] == "failed"
    await site.check()
    assert (await site.verdict())[:2] == ("pending", ["always", "reload"])


async def test_a_builtin_action_is_one_change_that_one_apply_settles(site, monkeypatch):
    look = {"register": "seen", "read_only": True, **sh("true")}
    steps = [look, FINE | {"when": "seen.rc == 0"}, NOTE | {"register": "note"}]
    steps += [PAGE | {"when": "note.changed"}]
    site.write("actions/ours/action.yml", json.dumps({"name": "ours", "tasks": steps}))
    monkeypatch.setattr("preflight.status.assessment.BUILTIN_PREFIX", "ours")  # real ones need root
    monkeypatch.setattr("preflight.status.state_diff.BUILTIN_PREFIX", "ours")  # real ones need root
    site.playbook({"name": "Kiosk", "uses": "ours"})
    await site.check()
    assert reason_for(await site.status(), 0) == "1 change: Kiosk"
    await site.apply()
    assert await site.verdict() == IN_ORDER
    site.other({"file": {"dest": "unrelated", "content": "x"}})
    await site.apply("other.yml")
    assert await site.verdict() == IN_ORDER


async def test_checks_do_not_push_out_the_last_apply(site, monkeypatch):
    monkeypatch.setattr("preflight.history.target_history._MAX_RESULTS", 2)
    for run in (site.apply, site.check, site.check, site.check):
        await run(settings={"keep_runs": 1})
    assert [run.started.mode for run in list_runs(site.folder)] == ["check", "apply"]
    assert [result.mode for result in (await site.status()).history.results] == ["check", "apply"]


async def test_a_handler_that_was_left_out_is_pending(site):
    site.playbook(NOTE, RELOAD | {"tags": ["late"]})
    await site.apply(skip_tags=["late"])
    assert await site.verdict() == ("pending", ["reload"], {})


async def test_a_failure_is_named_and_outlasts_other_playbooks(site):
    look = {"name": "Look", "read_only": True}
    site.playbook(look | sh("echo no desktop is installed >&2; exit 1"))
    site.other(FINE)
    await site.apply()
    await site.apply("other.yml")
    assert await site.verdict() == ("failed", [], {"failed": ["look"]})
    reason = reason_for(await site.status(), 0)
    assert reason.startswith('no desktop is installed (sh ended with exit code 1), in "Look"')
    assert "no desktop is installed" in reason
    site.other({"name": "Newer", **sh("false")})
    await site.apply("other.yml")
    reason = reason_for(await site.status(), 0, limit=1)
    assert reason.startswith('sh ended with exit code 1, in "Newer" (other.yml, just now); 2 more')


@pytest.mark.parametrize("tasks", [[NOTE | {"file": PAGE["file"]}], [NOTE, PAGE]])
async def test_a_renamed_playbook_is_known_by_its_keys_or_by_a_task(site, tasks):
    await site.apply()
    (site.folder / "site.yml").unlink()
    site.other(*tasks, vars={"text": "a"})
    assert [*(await site.status()).assessment.playbooks] == ["other.yml"]


@pytest.mark.parametrize(
    ("targets", "is_meant"), [([], True), (["hall"], True), (["shop"], False), (["old"], False)]
)
async def test_a_new_machine_needs_what_its_groups_got(site, targets, is_meant):
    def inventory(**groups):
        hosts = [{"name": n, "transport": "local", "groups": g} for n, g in groups.items()]
        config = {"inventory": {"groups": {"hall": {}, "shop": {}}, "hosts": hosts}}
        site.write("preflight.yml", json.dumps(config))

    inventory(old=["hall", "shop"])
    site.other(FINE)
    await site.apply(targets=targets)
    inventory(old=["hall", "shop"], new=["hall"])
    assert (await site.status("new")).assessment.playbooks == {}
    await site.apply("other.yml", targets=["new"])
    unchecked = ("unchecked", [], {"unchecked": ["note"]})
    assert await site.verdict("new") == (unchecked if is_meant else IN_ORDER)


async def test_another_address_inherits_no_contact_result_or_health(site):
    site.playbook(NOTE, health=[FINE])
    await site.apply()
    site.edit("preflight.yml", '"local"', '"local", "address": "127.0.0.1"')
    status = await site.status()
    assert (status.contact, status.last_result, status.verdict) == (None, None, "unknown")
    await site.check()
    status = await site.status()
    assert (status.contact, status.last_result.mode, status.verdict) == ("up", "check", "unknown")
    await site.apply()
    assert await site.verdict() == IN_ORDER


@pytest.mark.parametrize("had_verdict", [False, True])
async def test_a_kill_before_the_verdict_leaves_health_unknown(site, had_verdict):
    site.playbook(NOTE, health=[FINE])
    if had_verdict:
        await site.apply()
        site.write("note", "drift")
    await site.apply()
    site.kill_before("health_checked")
    assert await site.verdict() == ("unknown", [], {})


async def test_a_cured_target_is_not_failed_by_its_unhealthy_run(site):
    health = [{"register": "up", "stat": {"path": "up"}}, {"assert": {"that": "up.exists"}}]
    site.playbook({"name": "Always", **sh("true")}, health=health)
    await site.apply()
    assert (await site.verdict())[0] == "unhealthy"
    site.playbook(NOTE, health=health)
    site.write("up", "")
    await site.check(health="only")
    assert (await site.verdict())[0] == "unchecked"


async def test_a_task_may_use_a_reading_that_only_unrelated_tasks_follow(site):
    site.write("flag", "")
    stat = {"name": "Look", "register": "seen", "stat": {"path": "flag"}}
    site.playbook(stat, PAGE | {"when": "seen.exists"}, NOTE)
    await site.apply()
    assert await site.verdict() == IN_ORDER


async def test_a_command_may_have_read_anything_that_changed_later(site):
    look = {"name": "Look", "register": "seen", "read_only": True, **sh("true")}
    site.playbook(look, PAGE | {"when": "seen.rc != 0"}, NOTE)
    await site.apply()
    reason = reason_for(await site.status(), 0)
    assert (
        reason == "the task 'Page' needs a check: "
        "it uses the result of 'Look', and Note has changed the machine since"
    )
    assert await site.verdict() == ("unchecked", [], {"unverified": ["page"]})
    await site.check()
    assert await site.verdict() == IN_ORDER


async def test_line_edits_go_together_only_within_one_run(site):
    def line(text):
        return {"name": text, "file_line": {"path": "conf", "line": text}}

    site.playbook(line("a"), line("b"))
    site.other(line("c"))
    await site.apply()
    assert await site.verdict() == IN_ORDER
    await site.apply("other.yml")
    assert await site.verdict() == ("unchecked", [], {"overwritten": ["a", "b"]})


async def test_a_handler_that_failed_is_pending_and_named(site):
    site.playbook(NOTE, RELOAD | sh("false"))
    await site.apply()
    assert await site.verdict() == ("failed", ["reload"], {"failed": ["reload"]})


@pytest.mark.parametrize(
    ("event", "expected"),
    [("unfinished", ("failed", ["note"], {})), ("unreachable", ("pending", ["note"], {}))],
)
async def test_a_check_that_did_not_get_to_a_pending_task_adds_no_doubt(site, event, expected):
    await site.check()
    await site.check()
    site.kill_before("task_started")
    if event == "unreachable":
        missed = TargetFinished(target="here", status="unreachable", counts=Counts())
        site.rewrite_record(lambda text: text + encode(missed).decode())
    assert await site.verdict() == expected


async def test_a_reading_that_was_left_out_or_disabled_outdates_nothing(site):
    stat = {"name": "Look", "register": "seen", "stat": {"path": "note"}}
    site.playbook(stat | {"when": "false"}, PAGE | {"when": "seen is defined"}, NOTE)
    await site.apply()
    assert await site.verdict() == IN_ORDER
    site.playbook(stat | {"stat": {"path": "page"}}, NOTE)
    assert await site.verdict() == ("unchecked", [], {"edited": ["look"]})


async def test_a_task_that_two_playbooks_share_is_uncertain_once(site):
    site.playbook(NOTE, targets="here")
    site.other(targets="here", **{"import": ["site.yml"]})
    await site.check()
    await site.check("other.yml")
    site.edit("site.yml", '"dest": "note"', '"dest": "other"')
    assert [[*each.tasks] for each in (await site.status()).uncertainties] == [["note"]]


async def test_a_later_write_adds_no_doubt_to_a_task_that_is_pending_anyway(site):
    site.other({"name": "Undo", "file": {"dest": "note", "content": "other"}})
    await site.check()
    await site.apply("other.yml")
    assert await site.verdict() == ("pending", ["note"], {})


RUNS = {"name": "Runs", **sh("test -e {{ vars.flag }}")}
IMPORTS = {"import": ["other.yml"]}


@pytest.mark.parametrize(
    ("first", "second"), [("other.yml", "site.yml"), ("site.yml", "other.yml")]
)
async def test_latest_verdict_on_the_same_checks_counts(site, first, second):
    site.other(health=[RUNS], vars={"flag": "up"})
    site.playbook(NOTE, **IMPORTS)
    await site.apply(first)
    assert (await site.status()).verdict == "unhealthy"
    site.write("up", "")
    await site.apply(second)
    assert (await site.status()).verdict == "healthy"
    (site.folder / "up").unlink()
    await site.apply(first)
    assert (await site.status()).verdict == "unhealthy"


async def test_repaired_verdict_does_not_return_with_another_failure(site):
    site.other(health=[RUNS], vars={"flag": "up"})
    site.playbook(NOTE, health=[{"name": "Own", **sh("test ! -e broken")}], **IMPORTS)
    await site.apply("other.yml")
    for name in ("up", "broken"):
        site.write(name, "")
        await site.apply()
    assert [health.playbook for health in (await site.status()).verdicts] == ["site.yml"]


@pytest.mark.parametrize("cause", ["variable", "namesake", "tags", "removed", "imported later"])
async def test_unhealthy_stays_if_its_check_did_not_run_again(site, cause):
    site.other(health=[FINE, RUNS | {"tags": ["slow"]}], vars={"flag": "up"})
    await site.apply("other.yml")
    own = {"health": [FINE, FINE | {"name": "Runs"}]}
    if cause == "variable":
        site.write(
            "site.yml", json.dumps({"tasks": [NOTE], "vars": {"flag": ".", "text": "a"}, **IMPORTS})
        )
    elif cause == "namesake":
        site.playbook(NOTE, **own)
    elif cause == "imported later":
        site.playbook(NOTE, health=[FINE])
    else:
        site.playbook(NOTE, **IMPORTS)
    if cause == "removed":
        site.other(health=[FINE])
    await site.apply(skip_tags=["slow"] if cause == "tags" else [])
    if cause == "imported later":
        site.playbook(NOTE, **IMPORTS)
    status = await site.status()
    assert (status.verdict, status.health.playbook) == ("unhealthy", "other.yml")
