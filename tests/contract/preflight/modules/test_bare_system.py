"""Modules on a minimal system such as OpenWrt: only BusyBox, without stat and base64."""

from __future__ import annotations

import os
import socket
from pathlib import Path

import pytest

from preflight.targets.posix.files import WRITE
from tests.support.bare import BUSYBOX, bare_path, needs_busybox
from tests.support.modules import Workbench
from tests.support.waiting import default_timeout

pytestmark = needs_busybox


@pytest.fixture
def bare(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", bare_path(tmp_path / "bin", "nc"))


@pytest.mark.usefixtures("bare")
async def test_port_check_uses_busybox_nc(bench: Workbench) -> None:
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))
        args = {"condition": "port_open", "target": f"127.0.0.1:{server.getsockname()[1]}"}
        assert (await bench.check("wait", **args)).needs_change
        server.listen()
        async with default_timeout():
            assert (await bench.apply("wait", **args)).message.endswith("is open")


async def test_exiting_nc_is_not_mistaken_for_another_connection(bench, monkeypatch):
    stubs = {
        "nc": '[ "$1" != -z ] || { echo BusyBox; exit 1; }; exec /bin/sleep 600',
        "readlink": "exit 1",  # as if nc had just closed its descriptors
        "sleep": ":",
    }
    monkeypatch.setenv("PATH", bare_path(bench.folder / "bin", own=stubs))
    with socket.create_server(("127.0.0.1", 0)) as server:
        address = server.getsockname()
        with socket.create_connection(address):
            result = await bench.check("wait", condition="port_open", target=address[1])
    assert result.needs_change


async def test_wait_works_without_fractional_sleep(
    bench: Workbench, monkeypatch: pytest.MonkeyPatch
) -> None:
    sleeps, path = bench.folder / "sleeps", bench.folder / "there"
    integer_sleep = f"""echo "$1" >>{sleeps}
case $1 in *.*) echo "sleep: invalid number '$1'" >&2; exit 1 ;; esac
touch {path}"""
    monkeypatch.setenv(
        "PATH", bare_path(bench.folder / "bin", "touch", own={"sleep": integer_sleep})
    )
    await bench.apply("wait", condition="file_exists", target=str(path), interval="100ms")
    assert sleeps.read_text().split() == ["0.10", "1"]


@pytest.mark.parametrize("applets", [(), ("df",)])
async def test_facts_are_gathered(
    bench: Workbench, monkeypatch: pytest.MonkeyPatch, applets: tuple[str, ...]
) -> None:
    monkeypatch.setenv("PATH", bare_path(bench.folder / "bin", *applets))
    facts = await bench.target.facts()
    assert facts["cpus"] == os.cpu_count()
    assert bool(facts["disks"]) == bool(applets)


async def test_a_link_is_followed_without_readlink_f(
    bench: Workbench, monkeypatch: pytest.MonkeyPatch
) -> None:
    old_mac = f"""case $1 in -*) echo "readlink: illegal option -- f" >&2; exit 1 ;; esac
exec {BUSYBOX} readlink "$1" """
    path = bare_path(bench.folder / "bin", own={"readlink": old_mac})
    monkeypatch.setenv("PATH", path)
    (bench.folder / "real").mkdir()
    for name, to in (("one", "two"), ("two", f"{bench.folder}/real/three"), ("lost", "no/where")):
        (bench.folder / name).symlink_to(to)
    assert (await bench.check("file", dest=str(bench.folder / "one"), content="x")).needs_change
    for name, code in (("one", 0), ("lost", 90)):
        env = {"P": str(bench.folder / name), "M": "", "T": ".new", "S": "3"}
        assert (await bench.target.exec(WRITE, stdin=b"new", env=env)).exit_code == code
    assert (bench.folder / "real/three").read_text() == "new"
    assert (bench.folder / "one").is_symlink()
