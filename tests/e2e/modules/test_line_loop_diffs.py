"""The diff of a ``file_line`` task or item has only the lines that it changes."""

import re

import pytest

from preflight.events import Change, ItemFinished
from preflight.events.changed_lines import without_context
from preflight.events.masking import Secrets
from tests.support.builtin_run import run_tasks
from tests.support.modules import CountedTarget


async def changes_of_loop(path, lines, **params):
    events = []
    task = {"for_each": lines, "file_line": {"path": str(path), "line": "{{ item }}", **params}}
    await run_tasks(CountedTarget(), path.parent, task, sink=events.append)
    return [event.changes[0] for event in events if isinstance(event, ItemFinished)]


def test_text_is_not_shown_next_to_a_digest():
    change = Change(path="file", before="sha256 00", before_kind="digest", after="pwd=Otter\n")
    assert "Otter" not in repr(without_context(change, str))


@pytest.mark.parametrize("lines_above", [0, 20_000])
async def test_part_of_a_private_key_is_not_recorded(tmp_path, lines_above):
    path = tmp_path / "key"
    key = "-----BEGIN PRIVATE KEY-----\n" + "madeUpKeyPart\n" * 8
    path.write_text("other\n" * lines_above + key)
    changes = await changes_of_loop(path, ["a", "b"])
    assert [change.after_kind for change in changes] == ["hidden", "hidden"]


def test_part_of_a_secret_of_several_lines_is_not_recorded():
    secret = "\n".join(f"p{number}" for number in range(8))
    change = Change(path="file", before=f"{secret}\n", after="p7\nnew\n")
    mask = Secrets([secret]).mask
    cut = without_context(change, mask)
    assert not re.search(r"p[0-6]", f"{cut.before}{cut.after}{cut.lines}")
