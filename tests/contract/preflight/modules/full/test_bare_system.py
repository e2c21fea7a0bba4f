"""The expensive tests of ``../test_bare_system.py``."""

from __future__ import annotations

import os
import stat
from typing import cast

import pytest

from preflight.targets.posix.files import WRITE
from tests.contract.preflight.modules.test_bare_system import bare as bare
from tests.contract.preflight.modules.test_bare_system import pytestmark as pytestmark
from tests.support.bare import bare_path
from tests.support.modules import Workbench


@pytest.mark.usefixtures("bare")
@pytest.mark.parametrize("mode", ["0600", "4755", "2750", "1777", "7000"])
async def test_permissions_are_read_and_kept(bench: Workbench, mode: str) -> None:
    path = bench.folder / "a file"
    await bench.converge("file", dest=str(path), content="old", mode=mode)
    assert stat.S_IMODE(path.stat().st_mode) == int(mode, 8)
    owner = path.stat()
    env = {"P": str(path), "M": "", "T": ".new", "S": "3"}
    result = await bench.target.exec(WRITE, stdin=b"new", env=env)
    assert (result.exit_code, path.read_text()) == (0, "new")
    actual = path.stat()
    assert stat.S_IMODE(actual.st_mode) == int(mode, 8)
    assert (actual.st_uid, actual.st_gid) == (owner.st_uid, owner.st_gid)


@pytest.mark.usefixtures("bare")
async def test_creates_and_removes_directories(bench: Workbench) -> None:
    path = str(bench.folder / "some/where")
    await bench.converge("directory", path=path, mode="0750", owner=os.getuid())
    await bench.converge("directory", path=path, mode="2750")
    await bench.converge("directory", path=path, mode="0750")
    await bench.converge("directory", path=path, ensure="absent")


IP = """cat <<END
1: lo    inet 127.0.0.1/8 scope host lo
3: eth0    inet 10.0.4.3/24 brd 10.0.4.255 scope global eth0
3: eth0    inet6 fe80::1/64 scope link
3: eth0    inet6 fd00::3/64 scope global
END"""
IFCONFIG = """cat <<END
lo0: flags=8049<UP,LOOPBACK> mtu 16384
\tinet 127.0.0.1 netmask 0xff000000
eth0: flags=8863<UP,BROADCAST> mtu 1500
\tether 02:FC:00:00:00:01
\tinet6 fe80::1%eth0 prefixlen 64 scopeid 0x4
\tinet 10.0.4.3 netmask 0xffffff00 broadcast 10.0.4.255
\tinet6 fd00::3 prefixlen 64
END"""


@pytest.mark.parametrize("tool", [{"ip": IP}, {"ifconfig": IFCONFIG}, {}], ids=list)
async def test_reports_network_interfaces(
    bench: Workbench, monkeypatch: pytest.MonkeyPatch, tool: dict[str, str]
) -> None:
    monkeypatch.setenv("PATH", bare_path(bench.folder / "bin", own=tool))
    actual = cast("list[dict[str, object]]", (await bench.target.facts())["network"])
    expected = [("eth0", ["10.0.4.3", "fd00::3"])] if tool else []
    assert [(card["name"], card["addresses"]) for card in actual] == expected
    if "ifconfig" in tool:  # on Linux this comes from the kernel
        assert actual[0]["mac"] == "02:fc:00:00:00:01"
