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


def set_random_permissions(random, paths):
    is_folder = paths[0].is_dir()
    uid, gid = random.choice([0, 0, 1201]), random.choice([0, 0, 1202, 1203])
    modes = [0o755, 0o2775, 0o700] if is_folder else [0o644, 0o600, 0o755, 0o664, 0o4755, 0o2755]
    mode = random.choice(modes)
    rules = (
        ["d:u:1204:rw", "d:g:1205:r,d:o::-", "d:g::rwx"] if is_folder else ["u:1206:rw", "g:7:r"]
    )
    rule = random.choice([*rules, None, None])
    for path in paths:
        os.chown(path, uid, gid)
        path.chmod(mode)
    if rule:
        subprocess.run(["setfacl", "-m", rule, *paths], check=True)


def permissions_in(root):
    listing = subprocess.check_output(["getfacl", "-Rn", "."], cwd=root, text=True)
    return sorted(listing.split("\n\n"))


@pytest.mark.full_except("0", "13", "1", "2")
@pytest.mark.skipif(os.getuid() != 0 or not shutil.which("setfacl"), reason="needs root and acl")
@pytest.mark.parametrize("seed", range(INPUTS))
async def test_permissions_are_what_file_sets(bench, tmp_path, seed):
    random = Random(seed)
    old = {".": None, "sub": None, "old": b"0", "sub/old": b"0", "sub/same": b"1"}
    dest, expected = write_tree(tmp_path / "dest", old), write_tree(tmp_path / "expected", old)
    for name in old:
        set_random_permissions(random, [dest / name, expected / name])
    names = random.sample(["old", "new", "sub/old", "sub/new", "sub/same", "sub/made/new"], 3)
    write_tree(tmp_path / "src", dict.fromkeys(names, b"1"))
    choices = {"mode": ["0640", "0755", "4750"], "owner": [0, 1207], "group": [0, 1208]}
    args = {key: random.choice(values) for key, values in choices.items() if random.random() < 0.3}

    await bench.apply("sync", src="src", dest=str(dest), **args)
    for name in names:
        await bench.apply("file", content="1", dest=str(expected / name), **args)

    def of_files(root):  # only sync gives folders to the owner
        return [text for text in permissions_in(root) if text.split("\n")[0][8:] in names]

    assert len(of_files(dest)) == len(names)
    assert of_files(dest) == of_files(expected), args
