"""The item of a ``file_line`` loop records only the part of the file that it edits."""

import random
import re
import subprocess

import pytest

from preflight.events import Change, ItemFinished
from preflight.events.masking import Secrets
from preflight.run.task.excerpts import excerpt
from preflight_tui.views.changes.diff import diff_lines
from tests.support.builtin_run import run_tasks
from tests.support.modules import CountedTarget


def shown(change):
    return [line[0][0] for line in diff_lines([change])[1:-1]]


async def changes_of_loop(path, lines, **params):
    events = []
    task = {"for_each": lines, "file_line": {"path": str(path), "line": "{{ item }}", **params}}
    await run_tasks(CountedTarget(), path.parent, task, sink=events.append)
    return [event.changes[0] for event in events if isinstance(event, ItemFinished)]


@pytest.mark.parametrize("length", [30, 20_000])
async def test_diff_has_the_line_numbers_of_the_file(tmp_path, length):
    old, new = tmp_path / "old", tmp_path / "new"
    text = "".join(f"line{number}\n" for number in range(length))
    new.write_text(text)
    old.write_text(text.replace("line20\n", "line20\na\n"))
    _, change = await changes_of_loop(new, ["a", "b"], after="line20")
    expected = subprocess.run(["diff", "-u", old, new], capture_output=True, text=True, check=False)
    assert shown(change) == expected.stdout.splitlines()[2:]
    assert (change.first_line, change.before.count("\n")) == (19, 6)


def test_excerpt_is_shown_like_the_whole_diff():
    rng = random.Random(0)
    for _ in range(500):
        old = [f"{number}\f" + rng.choice(["\n", "\r\n"]) for number in range(rng.randrange(20))]
        new = list(old)
        for edit in range(rng.randint(1, 3)):
            start = rng.randint(0, len(new))
            new[start : start + rng.randrange(3)] = [f"new{edit}\n"] * rng.randrange(2)
        before, after = ("".join(side).removesuffix(rng.choice(["", "\n"])) for side in (old, new))
        if before != after:
            change = Change(path="file", before=before, after=after)
            assert shown(excerpt(change, str)) == shown(change)


@pytest.mark.parametrize("lines_above", [0, 20_000])
async def test_part_of_a_private_key_is_not_recorded(tmp_path, lines_above):
    path = tmp_path / "key"
    key = "-----BEGIN PRIVATE KEY-----\n" + "madeUpKeyPart\n" * 8
    path.write_text("other\n" * lines_above + key)
    changes = await changes_of_loop(path, ["a", "b"])
    assert [change.after_kind for change in changes] == ["hidden", "hidden"]


def test_part_of_a_secret_of_several_lines_is_not_recorded():
    secret = "\n".join(f"p{number}" for number in range(8))
    change = Change(path="file", before=f"{secret}\n", after=f"{secret}\nnew\n")
    mask = Secrets([secret]).mask
    cut = excerpt(change, mask)
    assert not re.search(r"p\d", mask(cut.before) + mask(cut.after))
