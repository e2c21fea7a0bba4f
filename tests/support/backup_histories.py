"""Generated months of a folder that is synced with ``backup``, for any kind of target."""

import shutil
import time
from contextlib import suppress
from itertools import count, islice
from random import Random
from types import SimpleNamespace

from preflight.errors import PreflightError, TargetUnreachable
from preflight.modules.folders import saving
from preflight.transfers import posix_commit
from preflight.transfers.windows.folders import WindowsFolders
from tests.support.folders import read_tree, write_tree

DAY_S = 86400
NAMES = ["a.mp4", "it's [2].mp4", "en/a.mp4", "en"]  # the last is a file or a folder
FOREIGN = {"001_2020-01-01/a.mp4": b"1", "20200101-120000-ab12/a.mp4": b"2", "2020-01-01/a": b"3"}


def set_clock(monkeypatch, now):
    clock = SimpleNamespace(time=lambda: now, strftime=time.strftime, gmtime=time.gmtime)
    monkeypatch.setattr(saving, "time", clock)


def cut_the_line(monkeypatch, share):
    """End the change of the folder after this share of its steps."""
    commands, run = posix_commit.commit_commands, WindowsFolders._run

    def first_commands(dest, steps, survey):
        lines = list(commands(dest, steps, survey))
        return [*lines[: int(share * len(lines))], "false"]

    async def run_first_steps(self, root, steps, saves=None):
        if saves is None:
            return await run(self, root, steps)
        await run(self, root, steps[: int(share * len(steps))], saves)
        raise TargetUnreachable("the line is cut")

    monkeypatch.setattr(posix_commit, "commit_commands", first_commands)
    monkeypatch.setattr(WindowsFolders, "_run", run_first_steps)


def contents(folder):
    files = read_tree(folder).items()
    return {data for name, data in files if data and ".preflight-partial" not in name}


async def check_history(bench, dest, folder, monkeypatch, seed, steps):
    """Apply to ``dest``, which is at ``folder`` here. It may lose no recent version."""
    random, now, source = Random(seed), time.time(), bench.folder / "films"
    versions = (b"version %d" % number for number in count())
    saved = write_tree(folder.with_name(f"{folder.name}.saved"), FOREIGN)
    task = {"src": "films", "dest": dest, "delete": True, "backup": True}
    wanted, last_held, has_expired = {}, {}, False

    def copy_by_hand():
        path = folder / random.choice([*NAMES[:2], "speech.mp4"])
        if path.exists():
            del last_held[path.read_bytes()]  # no task has overwritten it
        write_tree(folder, {path.name: next(versions)})
        last_held.update(dict.fromkeys(contents(folder), now))

    for _ in range(steps):
        now += random.choice([0, 1, 12, 20]) * DAY_S
        set_clock(monkeypatch, now)
        wanted = {name: data for name, data in wanted.items() if random.random() < 0.6}
        wanted |= zip(random.sample(NAMES, 2), islice(versions, 2), strict=True)
        wanted.pop("en/a.mp4" if "en" in wanted else "en", None)
        shutil.rmtree(source, ignore_errors=True)
        write_tree(source, wanted)
        last_held.update(dict.fromkeys(contents(folder), now))
        if random.random() < 0.5:
            copy_by_hand()
        before = contents(folder)
        if random.random() < 0.4:
            with monkeypatch.context() as patches, suppress(PreflightError):
                cut_the_line(patches, random.random())
                await bench.apply("sync", **task)
        else:
            await bench.apply("sync", **task)
            assert read_tree(folder) == read_tree(source)
            if before - contents(folder):
                limit = time.strftime("%Y-%m-%dT%H%M%SZ", time.gmtime(now - 30 * DAY_S))
                assert min(path.name for path in saved.glob("*Z")) >= limit
        recent = {data for data, held in last_held.items() if now - held <= 30 * DAY_S}
        assert recent <= contents(folder) | contents(saved)
        assert FOREIGN.items() <= read_tree(saved).items()
        has_expired |= not last_held.keys() <= contents(folder) | contents(saved)
    assert has_expired
