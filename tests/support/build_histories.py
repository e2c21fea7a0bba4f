"""Generated histories of builds, foreign files, edits and reverts, and the rules that they obey."""

import itertools
import shutil
from random import Random

from tests.support.folders import random_tree, read_tree, write_tree

NAMES = ["a", "b", "it's ä", "kept.ini"]


def files_in(folder):
    return {name: content for name, content in read_tree(folder).items() if content is not None}


def is_kept(name):
    return name.startswith("config/")


def clashes(name, build):
    """Return whether a build needs the path of a file, or has a file where its folder is."""
    return name in build or any(
        name.startswith(f"{other}/") for other, content in build.items() if content is not None
    )


async def check_history(seed, bench, sources, dest, task, restarts, steps=6):
    """``task`` has the params that name ``dest``. ``restarts`` counts those of the app so far."""
    random, serial = Random(seed), itertools.count()
    builds, installed = [], {}
    saved = dest.with_suffix(".saved")
    dest.mkdir(parents=True)

    def write_on_target():
        tree = read_tree(dest)
        folder = random.choice(["", *(f"{name}/" for name in sorted(tree) if tree[name] is None)])
        new = folder + random.choice([*NAMES, "saves/slot"])
        name = random.choice([new, random.choice([new, *sorted(files_in(dest))])])
        if not (dest / name).is_dir():  # an edit may keep the size
            write_tree(dest, {name: (b"edit %d" % next(serial)).ljust(len(tree.get(name, b"")))})

    for _ in range(steps):
        for _ in range(random.choice([0, 1, 4])):
            write_on_target()
        if not builds or random.random() < 0.5:
            defaults = {f"config/{random.choice(NAMES)}": random.randbytes(3)}
            builds.append({"start": b"go", **random_tree(random, NAMES, 7), **defaults})
        build = random.choice([builds[-1], random.choice(builds)])
        shutil.rmtree(sources / "build", ignore_errors=True)
        module, source = "sync", write_tree(sources / "build", build)
        if random.random() < 0.4:
            module, source = "archive", shutil.make_archive(source, "zip", source)
        args = {**task, "src": str(source), "build": True, "keep": ["/config/"]}

        before, restarts_before = read_tree(dest), restarts()
        old_files, old_saves = files_in(dest), set(saved.glob("*"))
        await bench.apply(module, **args)

        written = {n: data for n, data in old_files.items() if installed.get(n) != data}
        kept = {name: data for name, data in old_files.items() if is_kept(name)}
        foreign = {
            name: data
            for name, data in written.items()
            if name not in installed and not clashes(name, build)
        }
        expected = {n: data for n, data in build.items() if data is not None} | foreign | kept
        assert files_in(dest) == expected
        folders = {name for name, data in read_tree(dest).items() if data is None}
        assert folders >= {name for name, data in build.items() if data is None}
        assert all(any((dest / name).iterdir()) for name in folders & (installed.keys() - build))
        displaced = {name: data for name, data in written.items() if expected.get(name) != data}
        new_saves = [files_in(folder) for folder in set(saved.glob("*")) - old_saves]
        assert new_saves == ([displaced] if displaced else [])
        assert restarts() - restarts_before == (read_tree(dest) != before)

        write_tree(dest, {"__pycache__/app.pyc": b"%d" % next(serial)})
        assert not (await bench.check(module, **args)).needs_change
        installed = {name: data for name, data in build.items() if not is_kept(name)}
