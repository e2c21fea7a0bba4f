"""What must hold on any platform when checkouts share a folder, and in which order it changes."""

import os
import random

import pytest

from preflight.errors import ModuleError, PreflightError
from preflight.interfaces.transfers import Transfers
from preflight.sources.sync_memory import SyncMemory
from preflight.transfers.posix import PosixFolders
from tests.support.folders import read_tree, write_tree

FILM = random.Random(1).randbytes(3 * 65536)
ARRIVED = 2 * 65536


class CancelledByOperatorError(Exception):
    pass


class Team:
    """Checkouts that sync to the folder ``dest``, over a line that counts the bytes."""

    def __init__(self, bench, monkeypatch, dest, dest_on_target):
        self.bench, self.dest, self.dest_on_target = bench, dest, dest_on_target
        self.staging = dest / ".preflight-partial"
        self.sent = 0
        self.meanwhile = None  # called once, when ARRIVED bytes of a large file are there
        self._put_parts = bench.ctx.target.put_parts
        for name in ("XDG_CACHE_HOME", "XDG_STATE_HOME"):
            monkeypatch.setenv(name, str(bench.folder / name))
        monkeypatch.setattr(bench.ctx.target, "is_local", False, raising=False)
        monkeypatch.setattr(bench.ctx.target, "put_parts", self._send)
        stage_archive = PosixFolders.stage_archive

        async def stage_small_files(*args):  # these travel with a script, and not as parts
            staged = await stage_archive(*args)
            meanwhile, self.meanwhile = self.meanwhile, None
            if meanwhile:
                await meanwhile()
            return staged

        monkeypatch.setattr(PosixFolders, "stage_archive", stage_small_files)

    def checkout(self, name, files):
        folder = write_tree(self.bench.folder / name, {".git/HEAD": b""})
        write_tree(folder / "films", {"list": b"1"} | files)
        return folder

    def _task(self, checkout):
        self.bench.change_context(transfers=Transfers(memory=SyncMemory(checkout)))
        return {"src": f"{checkout}/films", "dest": self.dest_on_target}

    async def is_pending(self, checkout):
        return (await self.bench.check("sync", **self._task(checkout))).needs_change

    async def apply(self, checkout, **params):
        self.sent = 0
        await self.bench.apply("sync", **self._task(checkout), **params)

    async def cancel(self, checkout):
        async def stop():
            raise CancelledByOperatorError

        self.meanwhile = stop
        with pytest.raises(CancelledByOperatorError):
            await self.apply(checkout)

    async def _send(self, folder, parts, *, become=None):
        if self.meanwhile:
            meanwhile, self.meanwhile = self.meanwhile, None
            begun = [part._replace(size=min(part.size, ARRIVED)) for part in parts]
            await self._put_parts(folder, begun, become=become)
            await meanwhile()
            parts = [part._replace(offset=ARRIVED) for part in parts if part.size > ARRIVED]
        self.sent += sum(part.size - part.offset for part in parts)
        await self._put_parts(folder, parts, become=become)


async def check_cancelled_upload_stays(team):
    anna, ci = team.checkout("anna", {"a.mp4": FILM}), team.checkout("ci", {})
    await team.apply(ci)
    await team.cancel(anna)
    assert not await team.is_pending(ci)
    for text in (b"22", b"333"):
        new = {"list": text, "a.txt": text, "b.txt": text}
        await team.apply(team.checkout("ci", new))
        assert not await team.is_pending(ci)
        assert len(os.listdir(team.staging)) == 2  # the film, and the trace of the last update
    await team.apply(team.checkout("anna", new))
    assert team.sent == len(FILM) - ARRIVED
    assert read_tree(team.dest) == read_tree(anna / "films")


async def check_overtaken_upload_is_not_sent_again(team):
    anna, ci = team.checkout("anna", {"a.mp4": FILM}), team.checkout("ci", {})
    await team.apply(ci)
    team.meanwhile = lambda: team.apply(team.checkout("ci", {"list": b"22"}))
    with pytest.raises(ModuleError, match=r"^another run has updated .* during the upload"):
        await team.apply(anna)
    assert sorted(os.listdir(team.dest)) == [".preflight-partial", "list"]
    await team.apply(team.checkout("anna", {"list": b"22"}))
    assert team.sent == 0
    assert read_tree(team.dest) == {"list": b"22", "a.mp4": FILM}


async def check_upload_goes_on_after_the_same_change(team):
    await team.apply(team.checkout("ci", {}))
    anna = team.checkout("anna", {"a.mp4": FILM, "list": b"22"})
    team.meanwhile = lambda: team.apply(team.checkout("ci", {"list": b"22"}))
    await team.apply(anna)
    assert team.sent < len(FILM)  # since the CI job
    assert read_tree(team.dest) == {"list": b"22", "a.mp4": FILM}


async def check_overtaken_upload_undoes_nothing(team):
    await team.apply(team.checkout("ci", {}))
    for theirs in {"list": b"333"}, {"list": b"22", "new.txt": b""}:
        anna = team.checkout("anna", {"a.mp4": FILM + theirs["list"], "list": b"22"})
        team.meanwhile = lambda files=theirs: team.apply(team.checkout("ci", files))
        with pytest.raises(ModuleError, match=r"^another run has updated .* during the upload"):
            await team.apply(anna, delete=True)
        assert read_tree(team.dest).items() >= theirs.items()
        assert not (team.dest / "a.mp4").exists()


async def check_abandoned_upload_goes(team):
    ci = team.checkout("ci", {})
    await team.apply(ci)
    await team.cancel(team.checkout("anna", {"a.mp4": FILM}))
    (part,) = team.staging.iterdir()
    written = part.stat().st_mtime
    for days in (6, 8):
        os.utime(part, (written, written - days * 86400))
        assert not await team.is_pending(ci)
        await team.apply(team.checkout("ci", {"list": bytes(days)}))
        assert team.staging.exists() == part.exists() == (days == 6)


async def check_new_files_come_first(team):
    """A new script cannot be put in place, so the page must still be the old one."""
    old = {"index.html": b"old", "js/old.js": b"0"}
    site = team.checkout("site", old)
    await team.apply(site)
    (site / "films/js/old.js").unlink()
    team.checkout("site", {"a.js": b"1", "index.html": b"new", "js/b.js": b"2", "js/c.js": b"3"})

    async def obstruct():
        (team.dest / "js/c.js").mkdir()

    team.meanwhile = obstruct
    with pytest.raises(PreflightError, match=r"c\.js"):
        await team.apply(site, delete=True)
    assert read_tree(team.dest).items() >= old.items()
    await team.apply(site, delete=True)
    assert read_tree(team.dest) == read_tree(site / "films")
