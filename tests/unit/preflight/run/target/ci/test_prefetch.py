"""Prefetched checks save round trips and never return stale results."""

from __future__ import annotations

import os
import random
import shutil
from pathlib import Path

import pytest
from msgspec import structs

from preflight.errors import TargetError
from preflight.events import Diagnostic, ItemFinished, TaskFinished, TaskOutput
from preflight.plan.review_formats import EXEMPT_IN_TASK
from preflight.project.playbook.model import TaskSpec
from preflight.run.inputs import task_basis
from preflight.run.state.digests import significant_fields
from preflight.run.task import check_batching, task_setup
from tests.support.builtin_run import run_tasks
from tests.support.modules import CountedTarget


async def run(
    folder: Path, *tasks: dict[str, object], dry_run: bool = False
) -> tuple[list[str], int]:
    """Run tasks locally; return their statuses and the number of scripts executed."""
    finished, count = await outcomes(folder, *tasks, dry_run=dry_run)
    return [event.status for event in finished], count


async def outcomes(
    folder: Path, *tasks: dict[str, object], dry_run: bool = False
) -> tuple[list[TaskFinished], int]:
    target = CountedTarget()
    finished = await run_tasks(target, folder, *tasks, dry_run=dry_run)
    return finished, target.exec_count - 1  # without the probe


def file_task(path: Path, text: str) -> dict[str, object]:
    return {"file": {"dest": str(path), "content": text}}


async def test_idle_on_change_task_does_not_stop_prefetching(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(check_batching, "_TIMEOUT_S", None)
    first, last = (file_task(tmp_path / name, "") for name in ("first", "last"))
    handler: dict[str, object] = {"shell": {"cmd": "true"}, "on_change": ["0"]}
    assert await run(tmp_path, first, handler, last) == (["changed", "changed", "changed"], 5)
    assert await run(tmp_path, first, handler, last) == (["ok", "skipped", "ok"], 1)


async def test_change_discards_prefetched_results(tmp_path: Path) -> None:
    path, other = tmp_path / "a", tmp_path / "b"
    path.write_text("last")
    other.write_text("")
    tasks = (
        file_task(other, ""),
        file_task(path, "first"),
        file_task(other, ""),
        file_task(path, "last"),
    )
    statuses, _ = await run(tmp_path, *tasks)
    assert statuses == ["ok", "changed", "ok", "changed"]
    assert path.read_text() == "last"


async def test_new_files_share_one_check(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(check_batching, "_TIMEOUT_S", None)
    tasks = [file_task(tmp_path / str(number), "x") for number in range(6)]
    assert await run(tmp_path, *tasks) == (["changed"] * 6, 1 + 6)  # each is verified


async def test_creates_is_batched_but_unless_never_runs_early(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(check_batching, "_TIMEOUT_S", None)
    done: dict[str, object] = {"cmd": "false", "creates": str(tmp_path)}
    assert await run(tmp_path, *[{"shell": done}] * 3) == (["ok"] * 3, 1)
    log = tmp_path / "log"
    guarded = {**done, "unless": ["sh", "-c", f"echo ran >>{log}"]}
    await run(tmp_path, file_task(tmp_path / "a", ""), {"shell": guarded})
    assert log.read_text() == "ran\n"


async def test_no_check_crosses_a_command(tmp_path: Path) -> None:
    path = tmp_path / "a"
    path.write_text("x")
    script = {"shell": {"cmd": "sh", "args": ["-c", f"echo more >>{path}"]}}
    statuses, _ = await run(tmp_path, file_task(path, "x"), script, file_task(path, "x"))
    assert statuses == ["ok", "changed", "changed"]


def guarded_touch(path: Path, *more: Path) -> dict[str, object]:
    return {"shell": {"cmd": "touch", "args": [*map(str, (path, *more))], "creates": str(path)}}


async def test_commands_are_batched_again_once_a_change_has_satisfied_them(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(check_batching, "_TIMEOUT_S", None)
    paths = [tmp_path / str(number) for number in range(20)]
    tasks = guarded_touch(*paths), *map(guarded_touch, paths[1:])
    # The first batch, the command, and then batches of 1, 4 and 14 checks.
    assert await run(tmp_path, *tasks) == (["changed"] + ["ok"] * 19, 5)


async def test_prefetched_failure_is_reported_in_order(tmp_path: Path) -> None:
    (tmp_path / "a").write_text("x")
    tasks = file_task(tmp_path / "a", "x"), file_task(tmp_path, "x"), file_task(tmp_path / "b", "x")
    assert (await run(tmp_path, *tasks))[0] == ["ok", "failed", "skipped"]


async def test_batch_timeout_falls_back_to_individual_checks(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(check_batching, "_TIMEOUT_S", 0)
    tasks = [file_task(tmp_path / "a", "")] * 6
    (tmp_path / "a").touch()
    assert (await run(tmp_path, *tasks))[0] == ["ok"] * 6


async def test_no_check_crosses_a_skipped_barrier(tmp_path: Path) -> None:
    (tmp_path / "a").touch()
    task = file_task(tmp_path / "a", "")
    barrier = {"shell": {"cmd": "true"}, "on_change": ["0"], "barrier": True}
    assert await run(tmp_path, task, barrier, task) == (["ok", "skipped", "ok"], 2)


async def test_pipe_is_not_hashed_with_the_files(tmp_path: Path) -> None:
    for name in "ab":
        (tmp_path / name).write_text("x")
    os.mkfifo(tmp_path / "pipe")
    tasks = [file_task(tmp_path / name, "x") for name in ("a", "b", "pipe")]
    assert await run(tmp_path, *tasks) == (["ok", "ok", "failed"], 2)


def file_loop(folder: Path, count: int) -> dict[str, object]:
    return {**file_task(folder / "{{ item }}", "{{ item }}\n"), "for_each": list(range(count))}


async def test_slow_batch_of_items_is_repeated_one_by_one(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(check_batching, "_TIMEOUT_S", 0)
    (tmp_path / "1").write_text("1\n")
    (finished,), _ = await outcomes(tmp_path, file_loop(tmp_path, 3))
    assert finished.message == "2 changed, 1 ok"


@pytest.mark.full_for("0", "2")
@pytest.mark.parametrize("seed", range(4))
async def test_batching_does_not_alter_item_events(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, seed: int
) -> None:
    rng, root = random.Random(seed), tmp_path / "root"
    names = ["file", "folder", "link", "new", "folder/new", "gone/new", "file/new", "folder/"]
    path = f"{root}/{{{{ item.name }}}}"
    params = [
        {"file": {"dest": path, "content": "{{ item.text }}"}},
        {"file": {"dest": path, "content": "x", "owner": "{{ item.owner }}"}},
        {"file_line": {"path": path, "line": "{{ item.text }}"}},
        {"directory": {"path": path, "ensure": "{{ item.ensure }}"}},
        {"symlink": {"path": path, "to": "{{ item.text }}"}},
        {"shell": {"cmd": "touch", "args": [path], "creates": path}},
    ]
    items = [
        {
            "name": rng.choice(names),
            "text": rng.choice("xy"),
            "owner": rng.choice([str(os.getuid()), "nobody-here"]),
            "ensure": rng.choice(["present", "absent"]),
        }
        for _ in range(6)
    ]

    async def item_events(task: dict[str, object], can_batch) -> list[ItemFinished]:
        monkeypatch.setattr(task_setup, "can_batch", can_batch)
        shutil.rmtree(root, ignore_errors=True)
        (root / "folder").mkdir(parents=True)
        (root / "file").write_text("x")
        (root / "link").symlink_to("nowhere")
        events, loop = [], {**task, "for_each": items}
        await run_tasks(CountedTarget(), tmp_path, loop, dry_run=seed % 2 == 1, sink=events.append)
        finished = (event for event in events if isinstance(event, ItemFinished))
        return [structs.replace(event, seq=0, ts="") for event in finished]

    for task in params:
        expected = await item_events(task, lambda *_: False)
        assert len(expected) == len(items)
        assert await item_events(task, check_batching.can_batch) == expected


async def test_discarded_check_does_not_warn(tmp_path: Path) -> None:
    mended, ambiguous, events = tmp_path / "a", tmp_path / "b", []
    edits = []
    for file in (mended, ambiguous):
        file.write_text("volume=1\nvolume=2\n")
        edits.append({"file_line": {"path": str(file), "line": "volume=3", "like": "volume=*"}})
    rewrite = file_task(mended, "volume=1\n")
    await run_tasks(CountedTarget(), tmp_path, rewrite, *edits, sink=events.append)
    assert [event.task for event in events if isinstance(event, Diagnostic)] == ["2"]
    assert [event.task for event in events if isinstance(event, TaskOutput)] == ["2"]


async def test_item_never_runs_once_an_earlier_one_has_made_its_path(tmp_path: Path) -> None:
    script = "echo {{ item }} | tee a >b"
    task = {"script": script, "creates": "{{ item }}", "working_dir": str(tmp_path)}
    (finished,), _ = await outcomes(tmp_path, {"shell": task, "for_each": ["a", "b"]})
    assert (finished.message, (tmp_path / "b").read_text()) == ("1 changed, 1 ok", "a\n")


async def test_every_item_reports_the_failure_of_its_batch(tmp_path: Path) -> None:
    class BrokenTarget(CountedTarget):
        async def exec(self, script, **options):
            if str(tmp_path) in script:
                raise TargetError("the shell is gone")
            return await super().exec(script, **options)

    events = []
    await run_tasks(BrokenTarget(), tmp_path, file_loop(tmp_path, 3), sink=events.append)
    items = [(event.status, event.error) for event in events if isinstance(event, ItemFinished)]
    assert items == [("failed", "the shell is gone")] * 3


async def test_command_that_ends_ok_discards_the_results(tmp_path: Path) -> None:
    first = guarded_touch(tmp_path / "a", tmp_path / "b") | {"changed_when": "false"}
    assert (await run(tmp_path, first, guarded_touch(tmp_path / "b")))[0] == ["ok", "ok"]


@pytest.mark.parametrize("dry_run", [False, True])
async def test_waiting_loop_discards_the_results(tmp_path: Path, dry_run: bool) -> None:
    """The new folder's footprint spares the result of the last task."""
    first, last = ({"directory": {"path": str(tmp_path / name)}} for name in "ab")
    waiting = {"shell": {"script": f"mkdir {tmp_path}/b & wait"}, "read_only": True}
    waiting |= {"on_change": ["0"], "for_each": [1]}
    statuses, _ = await run(tmp_path, first, waiting, last, dry_run=dry_run)
    assert statuses == ["changed", "ok", "ok"]


@pytest.fixture
def satisfied(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> dict[str, object]:
    """Return a task that finds the file ``a`` up to date."""
    monkeypatch.setattr(check_batching, "_TIMEOUT_S", None)
    (tmp_path / "a").write_text("x")
    return file_task(tmp_path / "a", "x")


async def test_task_joins_a_batch_once_its_results_are_there(tmp_path, satisfied):
    first = satisfied | {"register": "first"}
    reader = satisfied | {"when": "not first.changed", "reads": [0]}
    assert await run(tmp_path, first, reader, reader, reader) == (["ok"] * 4, 2)
    command = {"shell": {"script": f"rm {tmp_path}/a"}, "when": "not first.changed", "reads": [0]}
    assert (await run(tmp_path, first, command, satisfied))[0] == ["ok", "changed", "changed"]


async def test_own_guards_share_a_script_and_report_as_if_alone(tmp_path, satisfied):
    text = "it's $(a) `text`"
    warn = "echo 'preflight-warning: desktop_missing: none' >&2"
    guards = [
        {"shell": {"script": 'echo "$A"', "env": {"A": text}}, "read_only": True, "register": "a"},
        {"shell": {"cmd": "false", "unless": ["sh", "-c", f'{warn}; [ -z "$A" ]']}},
        {"shell": {"script": "echo broken; exit 3"}, "read_only": True, "ignore_errors": True},
    ]
    show = {"debug": {"msg": "{{ a.stdout }}"}, "reads": [1]}

    async def report(**keys):
        target, events = CountedTarget(), []
        tasks = satisfied, *(guard | keys for guard in guards), show
        finished = await run_tasks(target, tmp_path, *tasks, sink=events.append)
        assert finished[-1].message == text
        output = [each for each in events if isinstance(each, TaskOutput)]  # grouped by time
        return target.exec_count - 1, (
            [(each.status, each.message, each.error) for each in finished],
            [(each.task, each.summary) for each in events if isinstance(each, Diagnostic)],
            [(each.task, line) for each in output for line in each.lines],
        )

    scripts, alone = await report()
    assert scripts == 4
    assert await report(check_ahead=True) == (1, alone)


async def test_change_discards_the_answer_of_an_own_guard(tmp_path):
    path = str(tmp_path / "new")
    remove = {"cmd": "rm", "args": [path], "unless": ["test", "!", "-e", path]}
    tasks = file_task(Path(path), ""), {"shell": remove, "check_ahead": True}
    assert (await run(tmp_path, *tasks))[0] == ["changed", "changed"]


def own_reading(script, **keys):
    return {"shell": {"script": script}, "read_only": True, "check_ahead": True, **keys}


@pytest.mark.parametrize(("printed", "scripts"), [("", 1), ("news", 2)])
async def test_wrong_forecast_of_a_result_costs_only_a_script(
    tmp_path, satisfied, printed, scripts
):
    first = own_reading(f"echo {printed}", register="first")
    second = own_reading("echo [{{ first.stdout }}]", register="second", reads=[0])
    show = {"debug": {"msg": "{{ second.stdout }}"}, "reads": [1]}
    finished, count = await outcomes(tmp_path, first, second, satisfied, show)
    assert (finished[-1].message, count) == (f"[{printed}]", scripts)


@pytest.mark.parametrize("is_first", [True, False])
async def test_second_request_of_a_marked_step_waits_for_its_turn(tmp_path, satisfied, is_first):
    step = own_reading(f"echo ran >>{tmp_path}/log")
    step["shell"]["unless"] = ["false"]
    tasks = (step, satisfied) if is_first else (satisfied, step)
    assert (await run(tmp_path, *tasks))[0] == ["ok", "ok"]
    assert (tmp_path / "log").read_text() == "ran\n"


@pytest.mark.parametrize("exempt", [EXEMPT_IN_TASK, task_basis._EXEMPT], ids=["review", "basis"])
def test_mark_of_an_own_guard_voids_no_stored_digest(exempt):
    plain = TaskSpec(key="a", name="a", module="shell", params={})
    marked = structs.replace(plain, check_ahead=True)
    assert significant_fields(marked, exempt) == significant_fields(plain, exempt)


async def test_dry_run_repeats_only_the_check_that_warns(tmp_path, monkeypatch):
    monkeypatch.setattr(check_batching, "_TIMEOUT_S", None)
    target, edits, events = CountedTarget(), [], []
    for name in "abcd":
        (file := tmp_path / name).write_text("volume=1\nvolume=2\n")
        edits.append({"file_line": {"path": str(file), "line": "volume=3", "like": "volume=*"}})
    await run_tasks(target, tmp_path, *edits, dry_run=True, sink=events.append)
    assert [event.task for event in events if isinstance(event, Diagnostic)] == list("0123")
    assert sum(f"{tmp_path}/d" in script for script in target.scripts) == 2
