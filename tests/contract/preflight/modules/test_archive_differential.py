"""``archive`` against ``tar`` and ``unzip``, on archives that the real tools made."""

import os
import shutil
import subprocess
from random import Random

import pytest

from preflight.errors import ModuleError
from tests.support.folders import describe_tree, random_tree, write_tree

pytestmark = [
    pytest.mark.skipif(
        not all(map(shutil.which, ["bsdtar", "zip", "unzip"])), reason="needs bsdtar and zip"
    ),
]

INPUTS = int(os.environ.get("PREFLIGHT_TEST_INPUTS", "20"))
NAMES = [
    *("a", "A", "bin", "Köln.mp4", "Ko\u0308ln.mp4", "映画", "🎬", "9.41\u202fAM", "no\xa0break"),
    *("-n", " lead", "trail ", "dot.", "...", "..a", ".hidden", "it's", '"q"', "$(x)", "%s", "{}"),
    *("a*", "[1]", "a?", "10:30", r"a\x2db", "~", "#", "PKG", "BZh91", "._a", "x.log", "é" * 60),
]
PACKERS = [
    *(f"tar --format={name} -cf" for name in ("gnu", "pax")),
    *("tar -czf", "tar -cjf", "tar -cJf", "tar --sparse -cf"),
    *("bsdtar -cf", "bsdtar --format=pax -czf", "bsdtar --format=gnutar -cf"),
    *("bsdtar --format=zip -cf", "zip -qry -nw", "zip -qryD0 -nw", "zip -qry -nw -fz"),
    "zip -qry -nw -Z bzip2",
]


def run(*argv, cwd):
    environment = os.environ | {"LC_ALL": "C.UTF-8"}
    subprocess.run(argv, cwd=cwd, env=environment, check=True, umask=0o022)


def write_source(random, top):
    entries = {"first": b"1"} | random_tree(random, NAMES, 9)
    write_tree(top, entries)
    files = [top / name for name, content in entries.items() if content is not None]
    for name, content in entries.items():
        modes = [0o755, 0o700, 0o750] if content is None else [0o644, 0o600, 0o755, 0o444]
        (top / name).chmod(random.choice(modes))
    file = random.choice(files)
    if random.random() < 0.5:
        file.with_name("link").symlink_to(random.choice([file.name, random.choice(NAMES)]))
    if random.random() < 0.3:
        file.with_name("hard").hardlink_to(file)
    if random.random() < 0.1:
        os.truncate(file, 100_000)


@pytest.mark.full_except("0", "12", "1", "2")
@pytest.mark.parametrize("seed", range(INPUTS))
async def test_unpacks_what_the_real_tools_unpack(bench, tmp_path, seed):
    random, packer = Random(seed), PACKERS[seed % len(PACKERS)]
    top, archive = tmp_path / "in/top", tmp_path / "packed.bin"
    write_source(random, top)
    cwd, operands = random.choice(
        [(top, ["."]), (top.parent, ["top"]), (top.parent, ["./top/"]), (top, os.listdir(top))]
    )
    operands = sorted(f"./{name}" if name.startswith("-") else name for name in operands)
    quoting = ["--no-unquote"] if packer.startswith("tar") else []
    run(*packer.split(), archive, *quoting, *operands, cwd=cwd)
    strip = random.choice([0, 1, 1, 2]) if len(operands) == 1 else 0
    exclude = random.choice([[], [], ["*.log"], ["._*", "bin"]])
    is_zip = "zip" in packer
    # Unlike unzip, bsdtar composes accents and splits at backslashes.
    if is_zip and any({"\u0308", "\\"} & set(path.name) for path in top.rglob("*")):
        strip, exclude = 0, []

    expected = write_tree(tmp_path, {"expected": None}) / "expected"
    if is_zip and not strip and not exclude:
        run("unzip", "-q", archive, cwd=expected)
    else:  # unzip cannot strip
        judge = "bsdtar" if is_zip else "tar"
        options = [f"--strip-components={strip}"] * bool(strip)
        run(judge, "-xf", archive, *options, *(f"--exclude={x}" for x in exclude), cwd=expected)

    source, dest = random.choice(["src", "remote_src"]), tmp_path / "dest"
    args = {source: str(archive), "dest": str(dest), "strip_components": strip, "exclude": exclude}
    if not os.listdir(expected):  # deliberate: tar would succeed and do nothing
        with pytest.raises(ModuleError, match="no entries are left"):
            await bench.apply("archive", **args)
        return
    try:
        await bench.apply("archive", **args)
    except ModuleError:  # deliberate: tar would let one entry overwrite another
        depth = strip - (len(operands[0].rstrip("/").split("/")))
        names = [path.relative_to(top).parts[depth:] for path in top.rglob("*")]
        if depth < 1 or all(names.count(name) == 1 for name in names if name):
            raise
        assert not dest.exists()
        return
    assert describe_tree(dest, 0o7777) == describe_tree(expected, 0o7777)
    assert bench.lines == []  # the target's own tools were used for remote_src
