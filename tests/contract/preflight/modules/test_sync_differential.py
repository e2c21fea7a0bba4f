"""``sync`` against ``rsync`` for content and excludes, and against ``file`` for permissions."""

import os
import re
import shutil
import subprocess
from random import Random

import pytest

from preflight.errors import ModuleError
from tests.support.folders import describe_tree, random_tree, read_tree, wide_tree, write_tree

INPUTS = int(os.environ.get("PREFLIGHT_TEST_INPUTS", "15"))
# No capitals, as patterns deliberately ignore case.
NAMES = ["a", "b", "ab", "a1", "cache", "x.tmp", ".x", "-n", "[a]", "a*", "it's $x", "ö ", "^"]
PARTS = [
    *("a", "b", "cache", "*.tmp", "a*", "*b", ".*", "a?", "[ab]", "[!a]", "[^a]", "a[0-9]", "[a]"),
    *("a[[:digit:]]", "[[]a]", "a[*]", "[]a]", "[!a-]", "ö*", "-n", "it's $x", "a**b", "*"),
]


def random_pattern(random):
    part, other = random.choice(PARTS), random.choice(PARTS)
    shapes = [part, part, f"/{part}", f"{part}/{other}", f"**/{part}", f"{part}/**/{other}"]
    return random.choice([*shapes, f"/{part}/***"]) + random.choice(["", "", "/"])


def for_rsync(pattern):
    """Spell out that a slash deliberately anchors a pattern, and lets ``*`` match slashes."""
    if "/" not in pattern.rstrip("/"):
        return pattern
    anchor = "" if pattern.startswith(("/", "**/")) else "/"
    return anchor + re.sub(r"(?<![*[])\*(?!\*)", "**", pattern)


@pytest.mark.full_for("9-small", "0-small", "2-small", "0-wide", "1-wide")
@pytest.mark.full_except("0-small", "1-small", "2-small", "9-small", "0-wide", "1-wide")
@pytest.mark.skipif(not shutil.which("rsync"), reason="needs rsync")
@pytest.mark.parametrize("shape", ["small", "wide"])
@pytest.mark.parametrize("seed", range(INPUTS))
async def test_content_is_what_rsync_leaves(bench, tmp_path, seed, shape):
    random = Random(seed)
    names = random.sample(NAMES, 5)
    src = write_tree(tmp_path / "src", {"film": b"1"} | random_tree(random, names, 12))
    old = {".": None} | random_tree(random, names, 12)
    if shape == "wide":
        write_tree(src, wide_tree(random, names, "new") | wide_tree(random, names[:2], "both"))
        old |= wide_tree(random, names, "old") | wide_tree(random, names[2:], "both")
    dest, expected = write_tree(tmp_path / "dest", old), write_tree(tmp_path / "expected", old)
    exclude = [random_pattern(random).replace("***/", "***") for _ in range(random.randrange(4))]
    delete = random.random() < 0.7
    options = [f"--exclude={for_rsync(pattern)}" for pattern in exclude] + ["--delete"] * delete
    judge = subprocess.run(["rsync", "-rcq", *options, f"{src}/", expected], check=False)

    source, before = random.choice(["src", "remote_src"]), read_tree(dest)
    args = {source: str(src), "dest": str(dest), "exclude": exclude, "delete": delete}
    refusal = None
    try:
        await bench.apply("sync", **args)
    except ModuleError as exc:
        refusal = exc
    after = read_tree(expected)
    if refusal is None:
        assert (judge.returncode, describe_tree(dest)) == (0, describe_tree(expected)), exclude
        return
    assert read_tree(dest) == before
    if not refusal.obstacle:  # deliberate: everything is excluded, so delete would empty dest
        assert delete
        assert "has no files" in refusal.message
        assert "film" not in after
    else:  # deliberate: rsync also replaces an entry of another kind if it may not delete it
        name = os.path.relpath(refusal.obstacle, dest)
        assert judge.returncode or (before[name] is None) != (after[name] is None)
        assert judge.returncode or not delete or exclude
