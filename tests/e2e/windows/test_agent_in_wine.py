"""Agent behaviour that depends on Windows handles, file locks and attributes."""

import io
import os

import pytest
import pytest_asyncio

from preflight.errors import TargetError
from preflight.interfaces.target import Script
from tests.support.folders import read_tree, write_tree
from tests.support.windows.modules import module_bench
from tests.support.windows.targets import shares_powershell
from tests.support.wine import wine as wine

pytestmark = shares_powershell("wine-agent")


@pytest_asyncio.fixture(scope="module", loop_scope="session")
async def target(wine):
    async with wine.target() as target:
        yield target


async def call(target, code, **params):
    return await target.call(Script(name=code, text=f"param($Params)\n{code}"), params)


async def test_gathers_facts_without_wmi(target):
    facts = await target.facts()
    assert facts["os"]["name"] == "Windows 10"
    assert facts["memory"]["total_gb"] > 0
    assert "C:\\" in [disk["path"] for disk in facts["disks"]]


async def test_a_timestamp_param_stays_text(target):
    text = "2026-01-02T03:04:05+02:00"
    assert await call(target, 'Send-PreflightResult @{ t = "$($Params.t)" }', t=text) == {"t": text}


async def test_explains_a_read_only_destination(target, wine):
    await target.put_file("C:\\protected\\f", b"old")
    await call(target, r"[IO.File]::SetAttributes('C:\protected\f', 'ReadOnly')")
    with pytest.raises(TargetError, match=r"read-only: .* attrib -R$"):
        await target.put_file("C:\\protected\\f", b"new")
    assert [path.read_bytes() for path in (wine.drive_c / "protected").iterdir()] == [b"old"]


@pytest.mark.full_for('Remove-Item "$PSScriptRoot/*.*" -ErrorAction Stop')
@pytest.mark.parametrize(
    "script", ["[Environment]::Exit(0)", 'Remove-Item "$PSScriptRoot/*.*" -ErrorAction Stop']
)
async def test_an_abrupt_exit_or_emptied_temp_folder_is_a_success(target, script):
    assert (await target.exec(script)).exit_code == 0


async def test_upload_fails_if_the_source_changes(target, wine, tmp_path):
    class RewrittenFile(io.FileIO):
        def read(self, size):
            if self.tell() > 1_000_000:
                os.pwrite(self.fileno(), b"edited", 0)
            return super().read(size)

    (tmp_path / "source").write_bytes(bytes(2_000_000))
    os.utime(tmp_path / "source", (0, 0))
    await target.put_file("C:\\changing\\f", b"old")
    with (
        RewrittenFile(tmp_path / "source", "r+") as source,
        pytest.raises(TargetError, match="changed while it was sent"),
    ):
        await target.put_file("C:\\changing\\f", source)
    assert [path.read_bytes() for path in (wine.drive_c / "changing").iterdir()] == [b"old"]


async def test_sync_ignores_case_and_the_read_only_attribute(wine, target, tmp_path):
    write_tree(tmp_path / "src", {"en/film": b"new", "de/film": b"neu"})
    dest = write_tree(wine.drive_c / "Synced", {"EN/film": b"old", "extra/film": b""})
    (dest / "extra/film").chmod(0o444)
    (dest / "EN/film").chmod(0o444)
    async with module_bench(target, tmp_path) as bench:
        await bench.apply("sync", src="src", dest="C:\\Synced\\", delete=True)
    assert read_tree(dest) == {"EN": None, "EN/film": b"new", "de": None, "de/film": b"neu"}


async def test_follows_the_stored_environment(target):
    read = "Send-PreflightResult @{ path = $env:Path; user = $env:USERNAME }"
    before = await call(target, f"$env:Path = 'C:\\own;' + $env:Path; {read}")
    install = r"""
        $key = [Microsoft.Win32.Registry]::CurrentUser.CreateSubKey('Environment')
        $key.SetValue('Path', '%TOOL%\bin', 'ExpandString')
        $key.SetValue('TOOL', 'C:\%USERNAME%', 'ExpandString')
        $key.SetValue('USERNAME', 'SYSTEM')
    """
    await call(target, install)
    after = await call(target, read)
    entries = after["path"].split(";")
    assert set(entries) == {*before["path"].split(";"), rf"C:\{before['user']}\bin"} - {""}
    assert (entries[0], after["user"]) == (r"C:\own", before["user"])
