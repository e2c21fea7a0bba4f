"""``fetch`` reads small files together, and still treats each unusual one as if it were alone."""

import asyncio
import os
from pathlib import Path
from unittest import mock

import pytest

from preflight.fetch import download, packs
from preflight.fetch.download import Fetch
from preflight.fetch.listing import RemoteFile
from preflight.project.inventory.loader import find_project
from tests.e2e.fetch.test_fetch import contents, copy_of, create, ssh_entry, write_inventory
from tests.support.ssh_fixtures import folder as folder
from tests.support.ssh_fixtures import servers as servers
from tests.support.windows.timeouts import long_agent_timeouts as long_agent_timeouts

FILES = {"a": b"first", "b": b"second", "c": b"third", "empty": b""}


@pytest.fixture
def alone(monkeypatch):
    """Return a function that lists the names of the files that were downloaded alone."""
    copy = mock.create_autospec(Fetch._copy, side_effect=Fetch._copy)
    monkeypatch.setattr(Fetch, "_copy", copy)
    return lambda: [call.args[2].names[-1] for call in copy.call_args_list]


@pytest.fixture
def here(tmp_path):
    """A project whose target is this machine."""
    write_inventory(tmp_path, {"name": "there", "transport": "local"})
    return tmp_path


def fetch_of(project, *paths, become=False):
    hosts = find_project(project).hosts
    return Fetch(hosts, list(map(str, paths)), project / "fetched", become=become)


async def fetched(project, *paths, become=False):
    fetch = fetch_of(project, *paths, become=become)
    await fetch.run(project, 1)
    return fetch.results[0]


def after_listing(monkeypatch, change):
    async def list_and_change(*args, list_files=download.list_files):
        listing = await list_files(*args)
        change()
        return listing

    monkeypatch.setattr(download, "list_files", list_and_change)


async def test_file_that_has_become_a_pipe_is_not_opened(here, folder, monkeypatch):
    create(folder, FILES)
    after_listing(monkeypatch, lambda: ((folder / "b").unlink(), os.mkfifo(folder / "b")))
    (error,) = (await fetched(here, folder)).errors
    assert "not a regular file" in error


async def test_unreadable_file_fails_alone_unless_root_reads_it(servers, folder, tmp_path, alone):
    write_inventory(tmp_path, ssh_entry(servers.isolated(), "free"))
    create(folder, FILES)
    for name in ("b", "empty"):
        (folder / name).chmod(0o600)
    errors = (await fetched(tmp_path, folder)).errors
    assert [error.endswith("Permission denied") for error in errors] == [True, True]
    assert set(contents(copy_of(tmp_path, folder))) == {"a", "c"}
    assert (await fetched(tmp_path, folder, become=True)).errors == []
    assert contents(copy_of(tmp_path, folder)) == FILES
    assert alone() == ["b", "empty"]


@pytest.mark.skipif(not Path("/proc/version").exists(), reason="needs Linux")
async def test_files_without_a_true_size_are_read_to_their_end(here, folder):
    create(folder, FILES)
    version = Path("/proc/version")
    assert (await fetched(here, folder, version)).errors == []
    assert copy_of(here, version).read_bytes() == version.read_bytes()


async def test_name_that_is_not_utf8_is_kept(here, folder):
    wanted = FILES | {os.fsdecode(b"caf\xe9"): b"latin"}
    create(folder, wanted)
    assert (await fetched(here, folder)).errors == []
    assert contents(copy_of(here, folder)) == wanted


async def test_cancel_stops_between_the_files_of_a_pack(here, folder):
    create(folder, FILES)
    fetch = fetch_of(here, folder)
    running = asyncio.create_task(fetch.run(here, 1))

    class CancellingList(list):
        def append(self, path):
            super().append(path)
            running.cancel()

    fetch.results[0].files = CancellingList()
    with pytest.raises(asyncio.CancelledError):
        await running
    saved = contents(copy_of(here, folder))
    assert 0 < len(saved) < len(FILES)
    assert saved.items() <= FILES.items()


@pytest.mark.parametrize(
    ("size", "name", "targets", "group_size"),
    [(0, "a", 1, 1000), (2**16, "a", 1, 32), (2**16, "a", 256, 4), (0, "a" * 1022, 1, 80)],
    ids=["files", "bytes", "bytes of many targets", "paths"],
)
def test_packs_are_bounded(size, name, targets, group_size):
    files = [RemoteFile(f"/{name}", [name], size, 0)] * (2 * group_size + 1)
    assert list(map(len, packs.split(files, targets))) == [group_size, group_size, 1]
