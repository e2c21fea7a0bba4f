"""The expensive tests of ``../test_shared_staging.py``."""

import os

import pytest

from preflight.transfers.delta import sender
from preflight.transfers.posix import PosixFolders
from tests.contract.preflight.modules.test_shared_staging import team as team
from tests.support import shared_staging
from tests.support.folders import read_tree
from tests.support.shared_staging import ARRIVED, FILM


async def test_cancelled_upload_stays(team):
    await shared_staging.check_cancelled_upload_stays(team)


async def test_upload_goes_on_after_the_same_change(team):
    await shared_staging.check_upload_goes_on_after_the_same_change(team)


async def test_overtaken_upload_undoes_nothing(team):
    await shared_staging.check_overtaken_upload_undoes_nothing(team)


async def test_abandoned_upload_goes(team):
    await shared_staging.check_abandoned_upload_goes(team)


async def test_new_files_come_first(team):
    await shared_staging.check_new_files_come_first(team)


async def test_checkout_removes_only_its_own_upload(team):
    anna = team.checkout("anna", {"a.mp4": FILM})
    ben = team.checkout("ben", {"b.mp4": FILM[::-1], "1.txt": b"1", "2.txt": b"2"})
    await team.apply(team.checkout("ci", {}))
    await team.cancel(anna)
    of_anna = os.listdir(team.staging)
    await team.cancel(ben)
    for name in ("b.mp4", "1.txt", "2.txt"):
        (ben / "films" / name).unlink()
    assert await team.is_pending(ben)
    await team.apply(ben)
    assert os.listdir(team.staging) == of_anna
    (anna / "films/a.mp4").unlink()
    assert await team.is_pending(anna)
    await team.apply(anna)
    assert not team.staging.exists()


@pytest.mark.parametrize("content", [FILM, FILM.hex().encode()], ids=["film", "compressed"])
async def test_new_clone_resumes_the_same_files(team, content, monkeypatch):
    monkeypatch.setattr(sender, "LARGE_BYTES", 100_000)
    files = {"large": content, "1.txt": bytes(30_000), "2.txt": b"2"}
    ci = team.checkout("ci", {})
    await team.apply(ci)
    await team.cancel(team.checkout("first", files))
    await team.apply(team.checkout("ci", {"page": b"1"}))
    assert not await team.is_pending(ci)
    await team.apply(team.checkout("second", files))
    assert 0 < team.sent < ARRIVED
    assert read_tree(team.dest) == files | {"list": b"1", "page": b"1"}


async def test_upload_of_another_gives_way_if_its_space_is_needed(team, monkeypatch):
    await team.cancel(team.checkout("anna", {"a.mp4": FILM}))
    parse = PosixFolders._parse

    def on_small_disk(self, output):
        tree = parse(self, output)
        tree.free_bytes = 250_000 - sum(len(data or b"") for data in read_tree(team.dest).values())
        return tree

    monkeypatch.setattr(PosixFolders, "_parse", on_small_disk)
    await team.apply(team.checkout("ben", {"b.mp4": FILM[::-1]}))
    assert sorted(os.listdir(team.dest)) == ["b.mp4", "list"]
