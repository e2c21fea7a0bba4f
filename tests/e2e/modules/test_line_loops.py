"""The cost of a loop of ``file_line`` items on one file, in counts instead of times."""

import pytest

from preflight.events import ItemFinished
from tests.support.builtin_run import run_tasks
from tests.support.modules import CountedTarget

LARGE = "".join(f"host{number}\n" for number in range(10_000))


class Downloads(CountedTarget):
    def __init__(self):
        super().__init__()
        self.count = 0

    async def get_file(self, *args, **options):
        self.count += 1
        return await super().get_file(*args, **options)


@pytest.fixture
def hosts(tmp_path):
    path = tmp_path / "hosts"
    path.write_text(LARGE)
    return path


ONE_BY_ONE = {"validate": ["true", "%s"]}


def loop(path, lines, **params):
    return {"for_each": lines, "file_line": {"path": str(path), "line": "{{ item }}", **params}}


async def test_loop_does_not_download_what_it_has_written(hosts, monkeypatch):
    monkeypatch.setattr(
        "preflight.modules.file_writes.editor._MAX_SEARCHED_BYTES", 1
    )  # a write for each item
    target = Downloads()
    (result,) = await run_tasks(target, hosts.parent, loop(hosts, ["a", "b", "c"]))
    assert (result.status, target.count, target.put_count) == ("changed", 1, 3)
    assert hosts.read_text() == LARGE + "a\nb\nc\n"


@pytest.mark.parametrize("can_hash", [True, False])
async def test_edit_by_someone_else_between_two_items_is_kept(hosts, monkeypatch, can_hash):
    if not can_hash:
        monkeypatch.setattr("preflight.module_support.paths.inspection.script.SUM", "sum=")

    def edit_in_place(event):
        if isinstance(event, ItemFinished) and event.index == 0:
            hosts.write_text(hosts.read_text().replace("host0\n", "other\n"))  # the same size

    task = loop(hosts, ["a", "b"], **ONE_BY_ONE)
    await run_tasks(Downloads(), hosts.parent, task, sink=edit_in_place)
    assert hosts.read_text() == LARGE.replace("host0\n", "other\n") + "a\nb\n"
