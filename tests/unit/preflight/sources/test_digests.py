"""Digests of files and folders on the controller."""

import asyncio
import hashlib
import os
import threading
from unittest.mock import patch

from preflight.sources import digests as sources
from preflight.sources.digests import UNREADABLE, hash_source, source_digest
from preflight.system.threads import run_in_thread
from tests.support.waiting import eventually


async def test_large_file_is_hashed_once_until_it_changes(tmp_path):
    film = tmp_path / "film"
    with patch("hashlib.file_digest", wraps=hashlib.file_digest) as spy:
        for version in (1, 2):
            data = bytes(100_000 * version)
            film.write_bytes(data)
            digests = await asyncio.gather(*(hash_source(film) for _ in range(8)))
            assert set(digests) == {hashlib.sha256(data).hexdigest()}
            assert spy.call_count == version


def test_folder_digest_covers_names_and_content(tmp_path):
    (tmp_path / "inner").mkdir()
    (tmp_path / "inner/cycle").symlink_to(tmp_path)
    file = tmp_path / "inner/a"
    digests = {source_digest(tmp_path)}
    for text in "12":
        file.write_text(text)
        digests.add(source_digest(tmp_path))
    file.rename(file.with_name("b"))
    assert len(digests | {source_digest(tmp_path)}) == 4


def test_fifo_and_missing_file_are_unreadable(tmp_path):
    os.mkfifo(tmp_path / "fifo")
    assert source_digest(tmp_path / "fifo") == source_digest(tmp_path / "missing") == UNREADABLE


def test_later_runs_reuse_a_digest_unless_they_reread(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    monkeypatch.setattr(sources, "TIMESTAMP_RESOLUTION_S", -1)
    film = tmp_path / "film"
    film.write_bytes(bytes(100_000))
    with patch("hashlib.file_digest", wraps=hashlib.file_digest) as spy:
        for reread, reads in ((False, 1), (False, 1), (True, 2)):
            run = sources.SourceDigests()
            run.reread = reread
            assert run.of(str(film), film.stat()) == hashlib.sha256(bytes(100_000)).hexdigest()
            run.save()
            assert spy.call_count == reads


async def test_cancel_stops_the_hashing(tmp_path):
    with (tmp_path / "film").open("wb") as file:
        file.truncate(10**12)
    started, ended = threading.Event(), threading.Event()

    def work():
        started.set()
        try:
            source_digest(tmp_path)
        finally:
            ended.set()

    hashing = asyncio.create_task(run_in_thread(work))
    await eventually(started.is_set)
    hashing.cancel()
    await eventually(ended.is_set)
    (tmp_path / "film").unlink()
