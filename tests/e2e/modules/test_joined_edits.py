"""Neighbouring items of a ``file_line`` loop share a write, and end as single edits would."""

import asyncio
import random

import pytest

from preflight.errors import TargetError
from preflight.events import ItemFinished
from preflight.modules.file_writes import write
from preflight.modules.file_writes.editor import FileEditor
from tests.support import builtin_run
from tests.support.builtin_run import run_tasks
from tests.support.modules import CountedTarget

LINES = ["a=1", "a=2", "b=1", "  b=2", "# a=3", "[pi4]", "Host lobby", "Match User kiosk", "User é"]
PATTERNS = ["a=*", "b=*", "User *", "Match User kiosk", "missing"]
PARAMS = ("path", "ensure", "line", "like", "after", "regex", "replace", "block", "marker")
PLAIN = dict.fromkeys(PARAMS) | {"ensure": "present"}


def loop(path, lines, **params):
    return {"for_each": lines, "file_line": {"path": str(path), "line": "{{ item }}", **params}}


async def run_items(target, folder, *tasks, **options):
    items = []

    def keep(event):
        if isinstance(event, ItemFinished):
            items.append(event)

    await run_tasks(target, folder, *tasks, sink=keep, **options)
    return sorted(items, key=lambda item: (item.task, item.index))


def random_edit(rng, paths):
    line, pattern = rng.choice(LINES), rng.choice(PATTERNS)
    edit = rng.choice(
        [
            *[{"line": line}] * 3,
            {"line": line, "like": pattern},
            {"line": line, "after": pattern},
            {"line": line, "ensure": "absent"},
            {"regex": rng.choice("12a"), "replace": rng.choice(["1", "2", "aa"])},
            {"block": line, "marker": f"# {{mark}} {rng.randrange(2)}"},
        ]
    )
    return PLAIN | {"path": str(rng.choice(paths))} | edit


@pytest.mark.full_except("10", "13")
@pytest.mark.parametrize("seed", range(24))
async def test_joined_edits_end_as_single_edits_do(tmp_path, monkeypatch, seed):
    rng = random.Random(seed)
    main, other = tmp_path / rng.choice(["conf", "ssh_config"]), tmp_path / "other"
    ending = rng.choice(["\n", "\r\n"])
    start = ending.join(rng.choices(LINES, k=rng.randrange(8))) + rng.choice(["", ending])
    edits = [random_edit(rng, [main] * 9 + [other]) for _ in range(10)]
    edits += [PLAIN | {"path": str(main), "line": f"# {word}"} for word in ("x", "y")]
    task = {"for_each": edits, "file_line": {name: f"{{{{ item.{name} }}}}" for name in PARAMS}}

    async def outcome():
        other.unlink(missing_ok=True)
        main.write_bytes(start.encode())
        target = CountedTarget()
        items = await run_items(target, tmp_path, task)
        results = [(each.status, each.message, each.error, each.changes) for each in items]
        return target.put_count, (results, [p.exists() and p.read_bytes() for p in (main, other)])

    joined_writes, joined = await outcome()
    monkeypatch.delattr(FileEditor, "open_draft")
    single_writes, single = await outcome()
    assert joined == single
    is_refused = {status for status, *_ in single[0]} == {"skipped"}  # by a warning of the check
    assert joined_writes < single_writes or is_refused


@pytest.fixture
def conf(tmp_path):
    path = tmp_path / "conf"
    path.write_text("first\n")
    return path


async def test_failed_item_stops_no_other(conf):
    conf.chmod(0o640)
    edits = [["a", "first"], ["b", "missing"], ["c", "a"]]
    task = loop(conf, edits, line="{{ item[0] }}", after="{{ item[1] }}")
    target = CountedTarget()
    items = await run_items(target, conf.parent, task)
    assert [item.status for item in items] == ["changed", "failed", "changed"]
    assert (conf.read_text(), target.put_count) == ("first\na\nc\n", 1)
    assert conf.stat().st_mode & 0o777 == 0o640


async def test_new_file_is_created_by_its_first_item(tmp_path):
    target = CountedTarget()
    await run_items(target, tmp_path, loop(tmp_path / "new", list("abcd")))
    assert ((tmp_path / "new").read_text(), target.put_count) == ("a\nb\nc\nd\n", 2)


def wrap_writes(monkeypatch, wrapper):
    """Call ``wrapper`` with the new content and a function that writes it."""
    put_content = write.put_content

    async def put(path, content, mode, ctx, then, old, precondition):
        return await wrapper(content.data, lambda: put_content(path, content, mode, ctx))

    monkeypatch.setattr(write, "put_content", put)


async def test_write_that_one_item_spoils_is_repeated_item_by_item(conf, monkeypatch):
    async def small_disk(data, write):
        if len(data) > 20:
            raise TargetError("no space left on device")
        return await write()

    wrap_writes(monkeypatch, small_disk)
    items = await run_items(CountedTarget(), conf.parent, loop(conf, ["a", "b" * 30, "c", "a"]))
    assert [item.status for item in items] == ["changed", "failed", "changed", "ok"]
    assert conf.read_text() == "first\na\nc\n"


async def test_items_fail_together_if_a_failed_write_has_changed_the_file(conf, monkeypatch):
    async def lose_answer(_data, write):
        await write()
        raise TargetError("no answer")

    wrap_writes(monkeypatch, lose_answer)
    items = await run_items(CountedTarget(), conf.parent, loop(conf, ["a", "b"]))
    assert [(item.status, item.error) for item in items] == [("failed", "no answer")] * 2


async def test_only_the_edit_that_another_program_undoes_fails(conf, monkeypatch):
    async def undo_one(_data, write):
        written = await write()
        conf.write_text(conf.read_text().replace("b\n", ""))
        return written

    wrap_writes(monkeypatch, undo_one)
    items = await run_items(CountedTarget(), conf.parent, loop(conf, ["a", "b", "c"]))
    assert [item.status for item in items] == ["changed", "failed", "changed"]


async def test_no_item_is_reported_as_changed_if_the_write_is_cancelled(conf, monkeypatch):
    async def cancel(path, content, mode, ctx, then, old, precondition):
        controls[0].cancel("here/0", "operator")
        await asyncio.Event().wait()

    controls, make_control = [], builtin_run.RunControl
    monkeypatch.setattr(
        builtin_run, "RunControl", lambda bus: controls.append(make_control(bus)) or controls[0]
    )
    monkeypatch.setattr(write, "put_content", cancel)
    items = await run_items(CountedTarget(), conf.parent, loop(conf, ["a", "b", "c"]))
    assert [item.status for item in items] == ["cancelled"] * 3
    assert conf.read_text() == "first\n"


async def test_later_task_sees_all_edits(conf):
    tasks = loop(conf, ["a", "b"]), loop(conf, ["b", "c"])
    items = await run_items(CountedTarget(), conf.parent, *tasks)
    assert [item.status for item in items] == ["changed", "changed", "ok", "changed"]
