"""The expensive tests of ``../test_line_loop_diffs.py``."""

import random
import subprocess

import pytest

from preflight.events import Change
from preflight.events.changed_lines import without_context
from preflight_tui.views.changes.diff import diff_lines
from tests.e2e.modules.test_line_loop_diffs import changes_of_loop


def shown(change):
    return [line[0][0] for line in diff_lines([change])[1:-1]]


@pytest.mark.parametrize("length", [30, 20_000])
async def test_diff_has_the_line_numbers_of_the_file(tmp_path, length):
    old, new = tmp_path / "old", tmp_path / "new"
    text = "".join(f"line{number}\n" for number in range(length))
    new.write_text(text)
    old.write_text(text.replace("line20\n", "line20\na\n"))
    _, change = await changes_of_loop(new, ["a", "b"], after="line20")
    diff = subprocess.run(["diff", "-U0", old, new], capture_output=True, text=True, check=False)
    assert shown(change) == diff.stdout.splitlines()[2:]
    assert (change.before, change.after) == ("", "b\n")


def test_patch_turns_the_old_file_into_the_new_one(tmp_path):
    rng, path = random.Random(0), tmp_path / "file"
    for _ in range(150):
        old = [f"{number}\f" + rng.choice(["\n", "\r\n"]) for number in range(rng.randrange(20))]
        old = ["\n"] * rng.randrange(3) + old
        new = list(old)
        for edit in range(rng.randint(1, 3)):
            start = rng.randint(0, len(new))
            new[start : start + rng.randrange(3)] = [f"new{edit}\n"] * rng.randrange(2)
        before, after = "".join(old), "".join(new).removesuffix(rng.choice(["", "\n"]))
        if before == after:
            continue
        change = without_context(Change(path="file", before=before, after=after), str)
        path.write_bytes(before.encode())
        patch = f"--- a\n+++ b\n{change.lines}\n".encode()
        subprocess.run(["patch", "--binary", "--silent", path], input=patch, check=True)
        assert path.read_bytes().decode() == after
        kept = set(before.split("\n")[:-1]) & set(after.split("\n")[:-1]) - {""}
        assert kept.isdisjoint(f"{change.before}\n{change.after}".split("\n"))
