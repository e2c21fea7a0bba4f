"""The expensive tests of ``../ci/test_prefetch.py``."""

from __future__ import annotations

import os
import random
import shutil
from pathlib import Path

import pytest
from msgspec import structs

from preflight.events import TaskFinished
from preflight.run.target import prefetch
from preflight.run.task import check_batching
from tests.support.builtin_run import run_tasks
from tests.support.modules import CountedTarget
from tests.unit.preflight.run.target.ci.test_prefetch import (
    file_loop,
    file_task,
    guarded_touch,
    outcomes,
    own_reading,
    run,
)
from tests.unit.preflight.run.target.ci.test_prefetch import satisfied as satisfied


async def test_satisfied_tasks_share_one_script(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(check_batching, "_TIMEOUT_S", None)
    tasks = [file_task(tmp_path / str(number), f"{number}\n") for number in range(20)]
    for number in range(20):
        (tmp_path / str(number)).write_text(f"{number}\n")
    assert await run(tmp_path, *tasks) == (["ok"] * 20, 1)
    for number in range(20):
        (tmp_path / str(number)).unlink()
    assert await run(tmp_path, *tasks, dry_run=True) == (["changed"] * 20, 1)


async def test_new_file_is_seen_under_its_other_paths(tmp_path: Path) -> None:
    (tmp_path / "alias").symlink_to(".")
    (tmp_path / "link").symlink_to("c")
    statuses, _ = await run(
        tmp_path,
        file_task(tmp_path / "a", "x"),
        file_task(tmp_path / "alias/a", "x"),
        file_task(tmp_path / "b", "x"),
        {"file": {"dest": str(tmp_path / "alias/b"), "ensure": "absent"}},
        file_task(tmp_path / "c", "x"),
        file_task(tmp_path / "link", "x"),
        {"directory": {"path": str(tmp_path / "d")}},
        {"shell": {"cmd": "false", "creates": str(tmp_path / "d")}},
    )
    assert statuses == ["changed", "ok", "changed", "changed", "changed", "ok", "changed", "ok"]


async def test_batch_ends_with_a_command_that_was_found_due(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    sizes: list[int] = []

    async def counting(batch, known):
        sizes.append(len(batch))
        return await check_batching.check_batch(batch, known)

    monkeypatch.setattr(check_batching, "_TIMEOUT_S", None)
    monkeypatch.setattr(prefetch, "check_batch", counting)
    tasks: list[dict[str, object]] = []
    for number in range(3):
        tasks += [file_task(tmp_path / f"{number}{side}", "x") for side in "ab"]
        tasks.append(guarded_touch(tmp_path / f"done-{number}"))
    assert (await run(tmp_path, *tasks))[0] == ["changed"] * 9
    assert sizes == [9, 2, 2]  # all tasks, and then each later second file with its command


@pytest.mark.parametrize("seed", range(4))
async def test_prefetching_does_not_alter_events(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, seed: int
) -> None:
    rng, root = random.Random(seed), tmp_path / "root"
    names = ["file", "folder", "link", "new", "folder/new", "gone/new", "file/new"]
    tasks: list[dict[str, object]] = []
    for _ in range(12):
        path = str(root / rng.choice(names))
        tasks.append(
            rng.choice(
                [
                    {"file": {"dest": path, "content": rng.choice(["", "x"])}},
                    {"file": {"dest": path, "content": "x", "mode": "0600"}},
                    {"file": {"dest": path, "content": "\0\1\xff\n\n"}},
                    {"file": {"dest": path, "content": "", "owner": "nobody-here"}},
                    {"file": {"dest": path, "ensure": "absent"}},
                    {"directory": {"path": path}},
                    {"directory": {"path": path, "mode": "0750"}},
                    {"directory": {"path": path, "ensure": "absent"}},
                    {"shell": {"cmd": "true"}},
                    {"shell": {"cmd": "touch", "args": [path], "creates": path}},
                ]
            )
        )
    for dry_run in (True, False):
        results: list[list[TaskFinished]] = []
        for batch_size in (0, 15):
            monkeypatch.setattr(prefetch, "_MIN_BATCH", batch_size)
            monkeypatch.setattr(prefetch, "MAX_BATCH", batch_size)
            shutil.rmtree(root, ignore_errors=True)
            (root / "folder").mkdir(parents=True)
            (root / "file").write_text("x")
            (root / "link").symlink_to("nowhere")
            os.utime(root / "file", (0, 0))  # a fingerprint binds the time of what it deletes
            finished, _ = await outcomes(tmp_path, *tasks, dry_run=dry_run)
            results.append(
                [structs.replace(event, seq=0, ts="", elapsed_ms=0) for event in finished]
            )
        assert results[0] == results[1]


async def test_files_hashed_together_get_their_own_results(tmp_path: Path) -> None:
    """Each file has the content that its neighbour should have, or its own."""
    names = ["a", "a b", "ab", "b/a", "*", "[a]", "it's", "back\\slash", "line\nbreak", "-", "é"]
    (tmp_path / "b").mkdir()
    tasks = [file_task(tmp_path / name, str(number)) for number, name in enumerate(names)]
    for parity in (0, 1):
        for number, name in enumerate(names):
            (tmp_path / name).write_text(str(number ^ (number % 2 == parity)))
        statuses, _ = await run(tmp_path, *tasks, dry_run=True)
        assert statuses == ["changed" if n % 2 == parity else "ok" for n in range(len(names))]


async def test_loop_items_share_scripts(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(check_batching, "_TIMEOUT_S", None)
    for number in range(62):
        (tmp_path / str(number)).write_text(f"{number}\n")
    assert await run(tmp_path, file_loop(tmp_path, 62)) == (["ok"], 3)
    for number in (0, 29, 30, 61):
        (tmp_path / str(number)).write_text("drift")
    (finished,), _ = await outcomes(tmp_path, file_loop(tmp_path, 62))
    assert finished.message == "4 changed, 58 ok"
    assert all((tmp_path / str(number)).read_text() == f"{number}\n" for number in range(62))


@pytest.mark.parametrize("old", ["old", None])
async def test_item_waits_for_the_one_that_writes_its_source(tmp_path: Path, old) -> None:
    (tmp_path / "a").write_text("new")
    for name in "bcd" if old else ():
        (tmp_path / name).write_text(old)
    copy = {"remote_src": f"{tmp_path}/{{{{ item[0] }}}}", "dest": f"{tmp_path}/{{{{ item[1] }}}}"}
    loop = {"file": copy, "for_each": ["ab", "bc", "cd"]}
    assert (await run(tmp_path, loop, dry_run=True))[0] == ["changed"]
    assert (await run(tmp_path, loop))[0] == ["changed"]
    assert [(tmp_path / name).read_text() for name in "bcd"] == ["new"] * 3


@pytest.mark.parametrize(
    ("keys", "scripts"), [({}, 1), ({"for_each": [1, 2]}, 1), ({"barrier": True}, 2)]
)
async def test_skipped_tasks_cost_nothing_except_a_barrier(tmp_path, satisfied, keys, scripts):
    skipped = [{"shell": {"cmd": "false"}, "when": "1 == 2", **keys}] * 35
    expected = ["ok", *["skipped"] * 35, "ok"]
    assert await run(tmp_path, satisfied, *skipped, satisfied) == (expected, scripts)


@pytest.mark.parametrize("when", ["first.stdout == 'news'", "first.stdout_lines[0] == 'news'"])
async def test_step_that_the_forecast_skips_still_runs(tmp_path, satisfied, when):
    first = own_reading("echo news", register="first")
    keys = {"when": when, "reads": [0], "check_ahead": True}
    say = {"debug": {"msg": "hello"}, **keys}
    assert await run(tmp_path, first, say, satisfied) == (["ok"] * 3, 1)
    remove = {"shell": {"script": f"rm {tmp_path}/a", "unless": ["false"]}, **keys}
    assert (await run(tmp_path, first, remove, satisfied))[0] == ["ok", "changed", "changed"]


def with_handlers(folder: Path, count: int, handler: dict[str, object]) -> list[dict[str, object]]:
    """Return tasks for ``count`` outdated files, each followed by its handler."""
    tasks: list[dict[str, object]] = []
    for number in range(count):
        (folder / str(number)).write_text("old")
        tasks += [
            file_task(folder / str(number), "new"),
            handler | {"on_change": [str(len(tasks))]},
        ]
    return tasks


@pytest.mark.parametrize(
    ("handler", "own_scripts"),
    [
        ({"shell": {"cmd": "false"}}, 0),
        ({"shell": {"cmd": "false"}, "for_each": [1, 2], "timeout": 600}, 0),
        ({"shell": {"cmd": "false", "creates": "/no/such/path"}}, 1),
        ({"shell": {"cmd": "false", "creates": "/no/such/{{ item }}"}, "for_each": [1, 2]}, 1),
    ],
)
async def test_dry_run_keeps_results_past_a_handler_that_it_only_reports(
    tmp_path, monkeypatch, handler, own_scripts
):
    """The first batch is sent twice, because it could not know that changes are pending."""
    monkeypatch.setattr(check_batching, "_TIMEOUT_S", None)
    target, tasks = CountedTarget(), with_handlers(tmp_path, 12, handler)
    finished = await run_tasks(target, tmp_path, *tasks, dry_run=True)
    assert [event.status for event in finished] == ["changed"] * 24
    assert sum(f"{tmp_path}/11" in script for script in target.scripts) == 2
    assert target.exec_count - 1 == 2 + 12 * own_scripts


async def status_after_handler(folder: Path, handler: dict[str, object], *, dry_run: bool) -> str:
    """Return the status of a file that is put right after its prefetch, as the handler ends."""
    last = folder / "last"
    last.write_text("old")
    tasks = with_handlers(folder, 2, {"shell": {"cmd": "true"}})
    tasks[-1] = handler | {"on_change": ["2"]}

    def repair(event) -> None:
        if isinstance(event, TaskFinished) and event.task == "3":
            last.write_text("new")

    tasks.append(file_task(last, "new"))
    finished = await run_tasks(CountedTarget(), folder, *tasks, dry_run=dry_run, sink=repair)
    assert finished[3].status in ("ok", "changed")
    return finished[-1].status


@pytest.mark.parametrize(
    "handler",
    [
        {"shell": {"cmd": "true"}, "read_only": True},
        {"shell": {"cmd": "true", "unless": ["false"]}},
        {"shell": {"cmd": "true"}, "barrier": True},
        {"wait": {"condition": "file_exists", "target": "/"}},
    ],
    ids=["read_only", "unless", "barrier", "wait"],
)
async def test_handler_that_runs_or_waits_in_a_dry_run_discards_the_results(tmp_path, handler):
    assert await status_after_handler(tmp_path, handler, dry_run=True) == "ok"


@pytest.mark.parametrize(("dry_run", "status"), [(True, "changed"), (False, "ok")])
async def test_only_a_dry_run_keeps_results_past_a_command(tmp_path, monkeypatch, dry_run, status):
    monkeypatch.setattr(check_batching, "_TIMEOUT_S", None)
    handler = {"shell": {"cmd": "true"}}
    assert await status_after_handler(tmp_path, handler, dry_run=dry_run) == status


@pytest.mark.parametrize("count", [1, 3])
async def test_check_after_a_handler_knows_of_the_changes_before_it(tmp_path, count):
    """The copy equals its source now, but the dry run would change that source."""
    tasks = with_handlers(tmp_path, count, {"shell": {"cmd": "true"}})
    (tmp_path / "copy").write_text("old")
    copy = {"file": {"remote_src": f"{tmp_path}/{count - 1}", "dest": f"{tmp_path}/copy"}}
    assert (await run(tmp_path, *tasks, copy, dry_run=True))[0][-1] == "ignored"
