"""The expensive tests of ``../test_packs.py``."""

import random

import pytest

from tests.e2e.fetch.test_fetch import contents, copy_of, create
from tests.e2e.fetch.test_fetch import project as project
from tests.e2e.fetch.test_packs import FILES, after_listing, fetched
from tests.e2e.fetch.test_packs import alone as alone
from tests.e2e.fetch.test_packs import here as here
from tests.support.ssh_fixtures import folder as folder
from tests.support.ssh_fixtures import servers as servers
from tests.support.stub_programs import write_program
from tests.support.windows.timeouts import long_agent_timeouts as long_agent_timeouts


async def test_small_files_arrive_together_and_unchanged(project, folder, alone):
    logs, rng = folder / "logs", random.Random(1)
    plain = {f"{n % 3}/{n}.log": rng.randbytes(rng.choice([0, 1, 3000])) for n in range(30)}
    plain |= {"title": f"\n==> {logs}/0/0.log <==\nx\n".encode(), "lines": b"\n\r\n\0\n"}
    names = 'it\'s $(id) `id` "[1]" *', "-n", "two\nlines", "Größe", "title <==\nx", " "
    odd = {name: name.encode() for name in names}  # which some versions of head quote
    wanted = plain | odd | {"large": rng.randbytes(300_000)}
    create(logs, wanted)
    result = await fetched(project, logs)
    assert result.errors == []
    assert contents(copy_of(project, logs)) == wanted
    assert result.files == [str(copy_of(project, logs / name)) for name in sorted(wanted)]
    assert result.received_bytes == result.listed_bytes
    assert set(alone()) - odd.keys() == {"large"}


async def test_file_that_changes_after_the_listing_goes_alone(project, folder, alone, monkeypatch):
    logs = folder / "logs"
    create(logs, FILES | dict.fromkeys(["gone", "grown", "shrunk"], b"the longest"))
    create(copy_of(project, logs), {"gone": b"earlier"})
    changed = {"grown": b"the longest, and more", "shrunk": b"the", "empty": b"no more"}

    def change():
        (logs / "gone").unlink()
        create(logs, changed)

    after_listing(monkeypatch, change)
    (error,) = (await fetched(project, logs)).errors
    assert f"can't read '{logs}/gone'" in error
    assert contents(copy_of(project, logs)) == FILES | changed | {"gone": b"earlier"}
    assert alone() == ["empty", "gone", "grown", "shrunk"]


@pytest.mark.parametrize(
    ("script", "repeated"),
    [
        ("exit 127", list(FILES)),
        ('/usr/bin/head "$@" | sed s/second/sec/', ["b"]),
        ('/usr/bin/head "$@" | sed /third/q', ["c", "empty"]),
        ('/usr/bin/head "$@"; exit 1', ["empty"]),
        ('/usr/bin/head "$@"; /usr/bin/head -c 3000000 /dev/zero', list(FILES)),
    ],
    ids=["missing", "loses data", "ends early", "fails to read", "floods"],
)
async def test_broken_head_costs_only_time(here, folder, alone, monkeypatch, script, repeated):
    create(folder / "logs", FILES)
    write_program(folder / "head", script)
    monkeypatch.setenv("PATH", f"{folder}:/usr/bin:/bin")
    assert (await fetched(here, folder / "logs")).errors == []
    assert contents(copy_of(here, folder / "logs")) == FILES
    assert alone() == repeated
