"""The expensive tests of ``../test_line_loops.py``."""

import gc

from preflight.events import ItemFinished
from preflight.modules.file_writes.editor import EditedFile
from preflight.run.task.check_batching import MAX_BATCH
from tests.e2e.modules.test_line_loops import LARGE, Downloads, loop
from tests.e2e.modules.test_line_loops import hosts as hosts
from tests.support.builtin_run import run_tasks


async def test_unchanged_loop_downloads_a_large_file_once(hosts):
    target, single = Downloads(), Downloads()
    await run_tasks(single, hosts.parent, loop(hosts, ["host0"]))
    (result,) = await run_tasks(target, hosts.parent, loop(hosts, LARGE.split()[: 3 * MAX_BATCH]))
    assert (result.status, target.count) == ("ok", 1)
    assert target.exec_count == single.exec_count + 2  # one for each further batch


async def test_check_keeps_no_version_of_the_file_for_each_item(tmp_path):
    lines = [f"line{number}" for number in range(5 * MAX_BATCH)]
    kept = []

    def count_files(event):
        if isinstance(event, ItemFinished) and event.index == len(lines) - 1:
            gc.collect()
            kept.append(sum(type(each) is EditedFile for each in gc.get_objects()))

    task = loop(tmp_path / "new", lines)
    await run_tasks(Downloads(), tmp_path, task, dry_run=True, sink=count_files)
    assert kept[0] < 3 * MAX_BATCH
