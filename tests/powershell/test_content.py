"""``download``, ``archive``, ``symlink``, ``authorized_key`` and ``validate`` on Windows."""

import asyncio
import os

import pytest

from preflight.errors import ModuleError
from preflight.interfaces.target import ExecResult
from tests.support.content import CHECKSUM, FILM, public_key, web, write_archive
from tests.support.windows.machine import KIOSK_SID
from tests.support.windows.targets import shares_powershell

__all__ = ["web"]

pytestmark = shares_powershell("powershell-modules")


@pytest.mark.full_for("a.zip")
@pytest.mark.parametrize("name", ["a.zip", "a.tar.gz"])
async def test_archive_repairs_drift(bench, machine, name):
    write_archive(machine.drive / name, {"bin\\größe [1]": b"one"})
    args, file = (
        {"remote_src": f"C:\\{name}", "dest": r"C:\App"},
        machine.path(r"C:\App\bin\größe [1]"),
    )
    for _ in range(2):
        assert (await bench.check("archive", **args)).needs_change
        await bench.apply("archive", **args)
        assert not (await bench.check("archive", **args)).needs_change
        assert (file.read_text(), os.listdir(machine.drive / "App")) == ("one", ["bin"])
        file.write_text("two")
    assert ("through the controller" in str(bench.output)) == (name != "a.zip")


async def test_symlink_repairs_drift_and_keeps_its_destination(bench, machine):
    path, file = r"C:\App [1]\current", r"C:\v1\film"
    machine.write(file, b"data")
    await bench.converge("symlink", path=path, to=file)
    with pytest.raises(ModuleError, match="same file"):
        await bench.apply("symlink", path=file, to=path, force=True)
    with pytest.raises(ModuleError, match="does not exist"):
        await bench.check("symlink", path=path, to="missing")
    machine.path(path).unlink()
    machine.path(path).symlink_to("missing")
    await bench.converge("symlink", path=path, to=r"..\v1")
    assert os.readlink(machine.path(path)) == "../v1"
    await bench.converge("symlink", path=path, ensure="absent")
    assert (machine.path(file).read_text(), os.listdir(machine.path(path).parent)) == ("data", [])


@pytest.mark.full_for("False")
@pytest.mark.parametrize("is_admin", [True, False])
async def test_authorized_key_chooses_and_protects_the_file(bench, machine, is_admin):
    machine["users"] = {"kiosk": {"member": ["S-1-5-32-544"] * is_admin}}
    profiles = r"HKEY_LOCAL_MACHINE\SOFTWARE\Microsoft\Windows NT\CurrentVersion\ProfileList"
    profile = {"ProfileImagePath": ["String", str(machine.drive / "kiosk")]}
    machine["registry"] = {rf"{profiles}\{KIOSK_SID}": profile}
    file = machine.drive / (
        "ProgramData/ssh/administrators_authorized_keys"
        if is_admin
        else "kiosk/.ssh/authorized_keys"
    )

    def icacls(request):
        path, *arguments = request["arguments"]
        machine["acl"] = {
            path: [[grant[1:-2], "Allow", 0x1F01FF] for grant in arguments if grant.endswith(":F")]
        }
        return ExecResult()

    bench.target.program = icacls
    args = {"user": "kiosk", "key": public_key("anna")}
    for _ in range(2):
        assert (await bench.check("authorized_key", **args)).needs_change
        await bench.apply("authorized_key", **args)
        assert not (await bench.check("authorized_key", **args)).needs_change
        assert file.read_text() == args["key"] + "\n"
        assert (KIOSK_SID in str(machine["acl"])) != is_admin
        file.write_text("")
        machine["acl"] = {}
    assert bench.target.programs[-1]["arguments"][-2:] == ["/remove:g", "*S-1-5-32-545"]
    if is_admin:
        with pytest.raises(ModuleError, match="all administrators"):
            await bench.check("authorized_key", **args, exclusive=True)


async def test_download_of_a_lost_run_gives_way(bench, machine, web):
    args = {"dest": r"C:\Films\film", "checksum": CHECKSUM}
    lost = asyncio.create_task(bench.apply("download", url=f"{web.url}/stall", **args))
    assert await asyncio.to_thread(web.stalled.wait, 60)
    (claim,) = machine.path(r"C:\Films").glob(".*/*.*")
    claim.unlink()  # as the next run does
    with pytest.raises(ModuleError, match="another run has taken over"):
        await lost
    await bench.apply("download", url=web.url, **args)
    assert [file.read_bytes() for file in machine.path(r"C:\Films").iterdir()] == [FILM]
