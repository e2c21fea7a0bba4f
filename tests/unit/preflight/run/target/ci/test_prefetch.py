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
from preflight.run.target import prefetch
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


async def test_commands_are_batched_again_once_a_change_has_satisfied_them(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(check_batching, "_TIMEOUT_S", None)
    paths = [tmp_path / str(number) for number in range(20)]
    tasks = guarded_touch(*paths), *map(guarded_touch, paths[1:])
    # The first batch, the command, and then batches of 1, 4 and 14 checks.
    assert await run(tmp_path, *tasks) == (["changed"] + ["ok"] * 19, 5)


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


async def test_pipe_is_not_hashed_with_the_files(tmp_path: Path) -> None:
    for name in "ab":
        (tmp_path / name).write_text("x")
    os.mkfifo(tmp_path / "pipe")
    tasks = [file_task(tmp_path / name, "x") for name in ("a", "b", "pipe")]
    assert await run(tmp_path, *tasks) == (["ok", "ok", "failed"], 2)


def file_loop(folder: Path, count: int) -> dict[str, object]:
    return {**file_task(folder / "{{ item }}", "{{ item }}\n"), "for_each": list(range(count))}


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


@pytest.mark.parametrize(
    ("keys", "scripts"), [({}, 1), ({"for_each": [1, 2]}, 1), ({"barrier": True}, 2)]
)
async def test_skipped_tasks_cost_nothing_except_a_barrier(tmp_path, satisfied, keys, scripts):
    skipped = [{"shell": {"cmd": "false"}, "when": "1 == 2", **keys}] * 35
    expected = ["ok", *["skipped"] * 35, "ok"]
    assert await run(tmp_path, satisfied, *skipped, satisfied) == (expected, scripts)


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


@pytest.mark.parametrize("when", ["first.stdout == 'news'", "first.stdout_lines[0] == 'news'"])
async def test_step_that_the_forecast_skips_still_runs(tmp_path, satisfied, when):
    first = own_reading("echo news", register="first")
    keys = {"when": when, "reads": [0], "check_ahead": True}
    say = {"debug": {"msg": "hello"}, **keys}
    assert await run(tmp_path, first, say, satisfied) == (["ok"] * 3, 1)
    remove = {"shell": {"script": f"rm {tmp_path}/a", "unless": ["false"]}, **keys}
    assert (await run(tmp_path, first, remove, satisfied))[0] == ["ok", "changed", "changed"]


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


async def test_dry_run_repeats_only_the_check_that_warns(tmp_path, monkeypatch):
    monkeypatch.setattr(check_batching, "_TIMEOUT_S", None)
    target, edits, events = CountedTarget(), [], []
    for name in "abcd":
        (file := tmp_path / name).write_text("volume=1\nvolume=2\n")
        edits.append({"file_line": {"path": str(file), "line": "volume=3", "like": "volume=*"}})
    await run_tasks(target, tmp_path, *edits, dry_run=True, sink=events.append)
    assert [event.task for event in events if isinstance(event, Diagnostic)] == list("0123")
    assert sum(f"{tmp_path}/d" in script for script in target.scripts) == 2
