"""Each rule about triggers and half-applied commands, with events fed straight to the recorder."""

import asyncio
import json

import pytest
from msgspec.structs import replace

from preflight.engine.abandoned_triggers import abandoned_triggers
from preflight.errors import Reason
from preflight.events import Counts, ItemFinished, TargetFinished, TaskFinished, TaskStarted
from preflight.module_support.effects import guard_path_of
from preflight.notes.answers import NotedHandler
from preflight.project.playbook.model import TaskSpec
from preflight.run.state import files
from preflight.run.state.digests import Digests
from preflight.run.state.recorder import StateRecorder
from tests.support.waiting import default_timeout

DIGESTS = Digests(b"key")
CONF = TaskSpec(key="conf", name="conf", module="file", params={"dest": "conf"})
RESTART = TaskSpec(
    key="restart", name="restart", module="service", params={"name": "a"}, on_change=["conf"]
)
SETUP = TaskSpec(key="setup", name="setup", module="shell", params={"creates": "db"})


@pytest.fixture(autouse=True)
def durable_writes(monkeypatch):
    """Skip the slow flush to disk, and list whether each write asked for it."""
    asked = []

    def write(path, data, *, durable):
        asked.append(durable)
        path.write_bytes(data)

    monkeypatch.setattr(files, "atomic_write", write)
    monkeypatch.setattr(files, "sync_directory", lambda _folder: None)
    return asked


class Run:
    """One run on the target ``pc``. Other runs count as dead unless they are in ``alive``."""

    def __init__(self, folder, tasks=(CONF, RESTART, SETUP), *, name="run", alive=(), **options):
        paths = files.StatePaths(folder, folder, None, single_target=True)
        self.path = paths.of("pc", "site.yml")
        self.warnings = []
        self.recorder = StateRecorder(
            paths,
            "site.yml",
            tasks,
            DIGESTS,
            guard_paths={
                task.key: guard
                for task in tasks
                if (guard := guard_path_of(task.params)) is not None
            },
            run_id=name,
            is_active=alive.__contains__,
            emit=lambda event: self.warnings.append(event.summary),
            **{"read_only": False, **options},
        )

    async def begin(self, task, items=(), paths=()):
        if task == "setup":
            paths = dict(paths) or {0: "db"}
            await self.recorder.before_check("pc", task, {}, paths)
        problem = await self.recorder.before_change("pc", task, dict(items), dict(paths))
        if not problem:
            self.recorder(
                TaskStarted(target="pc", task=task, name=task, module="", index=0, phase="apply")
            )
        return problem

    def finish_item(self, task, index, status, **fields):
        self.recorder(ItemFinished(target="pc", task=task, index=index, status=status, **fields))

    def finish(self, task, status, **fields):
        self.recorder(TaskFinished(target="pc", task=task, status=status, **fields))

    async def apply(self, task, status="changed", **fields):
        await self.begin(task)
        self.finish(task, status, **fields)

    def end(self):
        self.recorder(TargetFinished(target="pc", status="ok", counts=Counts()))

    async def is_due(self, handler="restart"):
        return await self.recorder.adopt("pc", handler, NotedHandler()) is not None

    async def unfinished(self):
        return (await self.recorder.unfinished("pc")).half_applied

    @property
    def stored_due(self):
        return files.read_state(self.path, "pc", DIGESTS).due


async def test_trigger_is_flushed_to_disk_before_the_change(tmp_path, durable_writes):
    run = Run(tmp_path)
    assert await run.begin("conf") == ""
    assert (run.stored_due, durable_writes) == (["restart"], [True])


@pytest.mark.parametrize("obstacle", ["file in the way", "damaged state", "no key"])
async def test_trigger_that_cannot_be_saved_forbids_the_change(tmp_path, obstacle):
    run = Run(tmp_path)
    if obstacle == "file in the way":
        (tmp_path / ".preflight").touch()
    elif obstacle == "damaged state":
        run.path.parent.mkdir(parents=True)
        run.path.write_text("{")
    else:
        run = Run(tmp_path, read_only=True, key_problem="key: Permission denied")
    assert (await run.begin("conf")).startswith("cannot save the state: ")
    assert (await run.begin("setup")).startswith("cannot save the state: ")  # it has creates
    assert await run.begin("other") == ""  # a later run need not know of it


@pytest.mark.parametrize(
    ("status", "fields", "stays"),
    [
        ("changed", {}, True),
        ("cancelled", {}, True),
        ("failed", {"reason": Reason.TIMEOUT}, True),
        ("failed", {"reason": Reason.TARGET_UNREACHABLE}, True),
        ("failed", {"reason": Reason.UNKNOWN_OUTCOME}, True),
        ("failed", {"reason": Reason.PLUGIN_CRASHED}, True),
        ("failed", {"reason": Reason.MODULE_ERROR, "partly_applied": True}, True),
        ("failed", {"reason": Reason.MODULE_ERROR}, False),
        ("ok", {}, False),
    ],
)
async def test_trigger_stays_if_its_cause_may_have_changed(tmp_path, status, fields, stays):
    await Run(tmp_path).apply("conf", status, **fields)  # the run dies here
    assert await Run(tmp_path).is_due() == stays


async def test_one_changed_item_keeps_the_trigger_of_a_failed_loop(tmp_path):
    run = Run(tmp_path, [CONF, replace(RESTART, reads={"conf": "made"})])
    await run.begin("conf", items={0: "a", 1: "b", 2: "c"})
    for index, status in enumerate(["changed", "ok", "failed"]):
        run.finish_item("conf", index, status)
    run.finish("conf", "failed")
    run.end()
    later = Run(tmp_path, [CONF, replace(RESTART, reads={"conf": "made"})])
    assert await later.recorder.adopt("pc", "restart", NotedHandler()) == {"conf": ["a", "c"]}


@pytest.mark.parametrize("status", ["ok", "changed", "failed", "ignored", "cancelled", "skipped"])
async def test_only_a_handler_that_succeeds_clears_its_trigger(tmp_path, status):
    run = Run(tmp_path)
    await run.apply("conf")
    assert await run.is_due()
    run.finish("restart", status)
    assert run.stored_due == ([] if status in ("ok", "changed") else ["restart"])


async def test_inherited_trigger_outlasts_a_cause_that_is_now_in_order(tmp_path):
    await Run(tmp_path).apply("conf")
    later = Run(tmp_path)
    assert await later.is_due()
    later.finish("conf", "ok")
    later.finish("restart", "failed")
    later.end()
    assert later.stored_due == ["restart"]


async def test_trigger_belongs_to_its_run_until_that_finishes_the_target(tmp_path):
    owner = Run(tmp_path, name="owner")
    await owner.apply("conf")
    other = Run(tmp_path, alive=["owner"])
    assert not await other.is_due()
    other.finish("restart", "changed")
    other.end()
    assert other.stored_due == ["restart"]
    owner.end()
    assert await Run(tmp_path, name="heir", alive=["owner"]).is_due()
    assert not await Run(tmp_path, alive=["heir"]).is_due()


async def test_dry_run_sees_a_trigger_and_leaves_it(tmp_path):
    await Run(tmp_path).apply("conf")
    check = Run(tmp_path, read_only=True)
    stored = check.path.read_bytes()
    assert await check.is_due()
    check.finish("restart", "changed")
    check.end()
    assert check.path.read_bytes() == stored


@pytest.mark.parametrize(
    ("cause", "reason", "is_due"),
    [
        (CONF, Reason.MODULE_ERROR, True),
        (replace(CONF, ignore_errors=True), Reason.UNKNOWN_VALUE, True),
        (replace(CONF, ignore_errors=True), Reason.MODULE_ERROR, False),
    ],
)
async def test_dry_run_shows_the_handler_of_a_task_it_cannot_check(tmp_path, cause, reason, is_due):
    check = Run(tmp_path, [cause, RESTART], read_only=True)
    check.finish("conf", "ignored", reason=reason)
    assert await check.is_due() == is_due


@pytest.mark.parametrize(
    "edits",
    [
        {"key": "renamed", "on_change": ["setup"]},
        {"params": {"name": "b"}},
        {"key": "renamed", "params": {"name": "b"}},
    ],
)
async def test_trigger_follows_an_edited_handler(tmp_path, edits):
    await Run(tmp_path).apply("conf")
    handler = replace(RESTART, **edits)
    assert await Run(tmp_path, [CONF, SETUP, handler]).is_due(handler.key)


async def test_trigger_of_a_deleted_handler_is_reported(tmp_path):
    await Run(tmp_path).apply("conf")
    later = Run(tmp_path, [CONF])
    later.finish("conf", "ok")
    later.end()
    assert "'restart' was pending on pc but is no longer in the playbook" in later.warnings[0]


@pytest.mark.parametrize(
    ("status", "fields", "is_unfinished"),
    [
        ("changed", {}, False),
        ("failed", {}, True),
        ("cancelled", {}, True),
        ("failed", {"never_started": True}, False),
    ],
)
async def test_command_that_did_not_succeed_is_unfinished(tmp_path, status, fields, is_unfinished):
    await Run(tmp_path).apply("setup", status, **fields)
    assert ("setup" in await Run(tmp_path).unfinished()) == is_unfinished


async def test_running_command_is_unfinished_once_its_run_is_dead(tmp_path, durable_writes):
    await Run(tmp_path, name="owner").begin("setup")
    assert durable_writes == [True]
    assert await Run(tmp_path, alive=["owner"]).unfinished() == {}
    assert "setup" in await Run(tmp_path).unfinished()
    edited = Run(tmp_path, [replace(SETUP, params={"creates": "other"})])
    assert (await edited.unfinished())["setup"].incomplete_paths == ["db"]


@pytest.mark.parametrize("earlier", ["failed", "killed"])
async def test_only_an_apply_settles_an_unfinished_command(tmp_path, earlier):
    first = Run(tmp_path)
    await first.begin("setup")
    if earlier == "failed":
        first.finish("setup", "failed")
    second = Run(tmp_path)
    await second.unfinished()
    second.finish("setup", "failed")  # in its check
    second.end()
    third = Run(tmp_path)
    assert "setup" in await third.unfinished()
    await third.apply("setup")
    assert await Run(tmp_path).unfinished() == {}


async def test_loop_remembers_the_paths_that_are_still_incomplete(tmp_path):
    first = Run(tmp_path)
    await first.begin("setup", paths=enumerate("abcd"))
    first.finish_item("setup", 0, "changed")
    first.finish_item("setup", 1, "failed", never_started=True)
    first.finish_item("setup", 2, "failed")
    second = Run(tmp_path)
    assert (await second.unfinished())["setup"].incomplete_paths == ["c", "d"]
    await second.begin("setup", paths=enumerate("de"))
    second.finish_item("setup", 0, "changed")
    assert (await Run(tmp_path).unfinished())["setup"].incomplete_paths == ["c", "e"]


@pytest.mark.parametrize(
    ("inventory", "targets", "current", "missing"),
    [
        (["pc"], ["pc"], "site.yml", ""),
        (["pc"], ["pc"], "renamed.yml", "playbook site.yml"),
        (["pc", "other"], ["other"], "renamed.yml", ""),
        (["other"], ["other"], "site.yml", "that target"),
    ],
)
async def test_trigger_under_a_name_that_is_gone_is_reported(
    tmp_path, inventory, targets, current, missing
):
    await Run(tmp_path).apply("conf")
    paths = files.StatePaths(tmp_path, tmp_path, None, single_target=True)
    warnings = abandoned_triggers(
        paths, DIGESTS, root=tmp_path, current=current, inventory=inventory, targets=targets
    )
    expected = (
        [f"on_change tasks are still pending on pc (restart), but {missing}"] if missing else []
    )
    assert [warning.text.partition(" was not found")[0] for warning in warnings] == expected


async def test_mark_of_a_killed_command_outlasts_a_run_that_leaves_it_out(tmp_path):
    await Run(tmp_path).begin("setup")
    later = Run(tmp_path)
    await later.unfinished()
    later.finish("conf", "ok")
    later.end()
    assert "setup" in await Run(tmp_path).unfinished()


async def test_result_is_saved_before_the_target_finishes(tmp_path, monkeypatch):
    written = asyncio.Event()
    write = files.atomic_write

    def write_and_tell(path, data, *, durable):
        write(path, data, durable=durable)
        written.set()

    monkeypatch.setattr(files, "atomic_write", write_and_tell)
    run = Run(tmp_path)
    run.finish("conf", "ok")
    async with default_timeout():
        await written.wait()
    assert files.read_state(run.path, "pc", DIGESTS).tasks["conf"].status == "ok"


async def test_cause_that_is_cancelled_before_its_change_leaves_no_trigger(tmp_path):
    run = Run(tmp_path)
    await run.recorder.before_change("pc", "conf", {}, {})
    run.recorder(TaskStarted(target="pc", task="conf", name="", module="", index=0, phase="check"))
    run.finish("conf", "cancelled")
    assert run.stored_due == []


@pytest.mark.parametrize(("reads", "causes"), [({}, ["conf"]), ({"key": "it"}, ["conf", "key"])])
async def test_second_cause_is_saved_only_if_the_handler_reads_its_result(tmp_path, reads, causes):
    handler = replace(RESTART, on_change=["conf", "key"], reads=reads)
    tasks = [CONF, replace(CONF, key="key"), handler]
    run = Run(tmp_path, tasks)
    await run.apply("conf")
    await run.apply("key")
    assert (
        sorted(await Run(tmp_path, tasks).recorder.adopt("pc", "restart", NotedHandler())) == causes
    )


async def test_each_handler_has_its_own_trigger(tmp_path):
    reload = replace(RESTART, key="reload", params={"name": "b"})
    tasks = [CONF, RESTART, reload, replace(RESTART, key="other", params={}, on_change=["setup"])]
    await Run(tmp_path, tasks).apply("conf")
    later = Run(tmp_path, tasks, name="later")
    assert not await later.is_due("other")
    assert await later.is_due()
    later.finish("restart", "changed")
    assert later.stored_due == ["reload"]
    assert await Run(tmp_path, tasks, alive=["later"]).is_due("reload")


async def test_adoption_leaves_the_trigger_of_a_live_run_for_the_same_handler(tmp_path):
    await Run(tmp_path, name="live").apply("conf")
    await Run(tmp_path, alive=["live"]).apply("conf")
    heir = Run(tmp_path, alive=["live"])
    assert await heir.is_due()
    heir.finish("restart", "changed")
    assert heir.stored_due == ["restart"]


async def test_damaged_state_neither_invents_nor_hides_the_work_of_this_run(tmp_path):
    run = Run(tmp_path, read_only=True)
    run.path.parent.mkdir(parents=True)
    run.path.write_text("{")
    assert (await run.is_due(), await run.unfinished()) == (False, {})
    run.finish("conf", "changed")
    assert await run.is_due()


async def test_state_of_another_playbook_is_kept_and_reported_once(tmp_path):
    first = Run(tmp_path)
    await first.apply("conf")
    foreign = first.path.read_text().replace("site.yml", "other.yml")
    first.path.write_text(foreign)
    run = Run(tmp_path)
    assert "holds the state of other.yml" in await run.begin("conf")
    run.end()
    assert (len(run.warnings), run.path.read_text()) == (1, foreign)


@pytest.mark.parametrize(
    ("handlers", "due"),
    [
        ({"restart": "b", "moved": "a"}, ["moved"]),  # as after adding an unnamed one before it
        ({"old": "b", "new": "c"}, ["new"]),
        ({"old": "a", "new": "a"}, ["new"]),
        ({"old": "b"}, []),
    ],
)
async def test_trigger_goes_to_the_same_definition_or_else_a_new_handler(tmp_path, handlers, due):
    first = Run(tmp_path, [CONF, RESTART, replace(CONF, key="old")])
    first.finish("old", "ok")
    await first.apply("conf")
    first.end()
    specs = [replace(RESTART, key=key, params={"name": name}) for key, name in handlers.items()]
    later = Run(tmp_path, [CONF, *specs])
    assert [key for key in handlers if await later.is_due(key)] == due


async def test_only_work_that_is_due_is_reported_as_abandoned(tmp_path):
    paths = files.StatePaths(tmp_path, tmp_path, None, single_target=False)
    for target, playbook, due in [
        ("a", "gone.yml", ["not selected"]),
        ("b", "a.yml", ["still there"]),
        ("b", "done.yml", []),
        ("b", "gone.yml", ["restart"]),
    ]:
        of_release_0_1 = {"version": 3, "target": target, "playbook": playbook, "due": due}
        with files.lock_state(paths.of(target, playbook)):
            paths.of(target, playbook).write_text(json.dumps(of_release_0_1))
    (tmp_path / "a.yml").touch()
    (warning,) = abandoned_triggers(
        paths, DIGESTS, root=tmp_path, current="site.yml", inventory=["a", "b"], targets=["b"]
    )
    assert "pending on b (restart), but playbook gone.yml was not found" in warning.text


async def test_loop_keeps_its_progress_when_it_fails(tmp_path):
    run = Run(tmp_path, [replace(SETUP, for_each=[*"abc"])])
    await run.begin("setup", paths=enumerate("abc"))
    for index, status in enumerate(["changed", "failed", "ok"]):
        run.finish_item("setup", index, status)
    run.finish("setup", "failed")
    partial = files.read_state(run.path, "pc", DIGESTS).tasks["setup"].partial
    assert partial.incomplete_paths == ["b"]


async def test_another_run_does_not_clear_the_mark_of_a_running_command(tmp_path):
    await Run(tmp_path, name="owner").begin("setup")
    other = Run(tmp_path, alive=["owner"])
    await other.unfinished()
    other.finish("setup", "ok")
    other.end()
    assert "setup" in await Run(tmp_path).unfinished()


async def test_run_decodes_the_state_only_after_another_run_has_written_it(tmp_path, monkeypatch):
    decoded, decode = [], files._decode
    monkeypatch.setattr(files, "_decode", lambda *args: decoded.append(args) or decode(*args))
    run = Run(tmp_path, alive=["other"])
    for _ in range(20):
        await run.apply("setup")
        assert not await run.is_due()
    assert len(decoded) == 0

    await Run(tmp_path, name="other").begin("conf")
    decoded.clear()
    await run.apply("setup")
    assert len(decoded) == 1
    assert run.stored_due == ["restart"]
