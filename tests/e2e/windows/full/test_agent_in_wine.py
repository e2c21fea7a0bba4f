"""The expensive tests of ``../test_agent_in_wine.py``."""

import asyncio
import base64
import io
import os
import threading

import pytest

from preflight.errors import TargetError
from preflight.targets.windows import scripts
from preflight.targets.windows.local import ProcessLink
from tests.e2e.windows.test_agent_in_wine import call
from tests.e2e.windows.test_agent_in_wine import pytestmark as pytestmark
from tests.e2e.windows.test_agent_in_wine import target as target
from tests.support.folders import read_tree, write_tree
from tests.support.processes import LineCollector, wait_for_exit
from tests.support.two_releases import UPDATE_BYTES, two_releases
from tests.support.waiting import eventually
from tests.support.windows.modules import module_bench
from tests.support.wine import wine as wine


async def hold_open(target, path):
    await call(target, "$global:held = [IO.File]::Open($Params.p, 'Open', 'Read', 'Read')", p=path)


async def release(target):
    await call(target, "$global:held.Close()")


async def test_reads_stdin_through_a_file_stream(wine):
    """Wine cannot reproduce the hang of the console stream under sshd, only show its avoidance."""
    agent = base64.b64encode(b"$PreflightIn.BaseStream.GetType().Name").decode()
    result = wine.run("pwsh.exe", *scripts.boot_arguments().split(), input=f"1 0 agent {agent};\n")
    assert result.stdout == "FileStream\n"
    assert len(scripts.boot_command()) < 8191


async def test_upload_waits_for_a_file_in_use(target, wine, monkeypatch):
    await target.put_file("C:\\busy\\f", b"old")
    await hold_open(target, "C:\\busy\\f")
    with pytest.raises(TargetError, match=r"another program has the file open: .* first$"):
        await target.put_file("C:\\busy\\f", b"new")
    folder = wine.drive_c / "busy"  # Wine's ReplaceFile leaves files of its own here
    assert [path.read_bytes() for path in folder.glob("f*")] == [b"old"]

    # This agent keeps retrying, however long the release takes.
    source = scripts.agent_source().replace(b"$FileInUseSeconds = 5", b"$FileInUseSeconds = 600")
    monkeypatch.setattr(scripts, "agent_source", lambda: source)
    async with wine.target() as uploader:
        upload = asyncio.create_task(uploader.put_file("C:\\busy\\f", b"new"))
        await eventually(lambda: b"new" in [path.read_bytes() for path in folder.glob("f*")])
        await release(target)
        await upload
    assert [path.read_bytes() for path in folder.glob("f*")] == [b"new"]


async def test_a_script_held_open_keeps_its_exit_code(target, wine):
    watch = LineCollector()
    script = r"$PSCommandPath; while (-not [IO.File]::Exists('C:\go')) { Start-Sleep -m 50 }"
    running = asyncio.create_task(target.exec(script, on_line=watch))
    await watch.wait(lambda seen: seen.of("out"))
    await hold_open(target, watch.of("out")[0])
    (wine.drive_c / "go").touch()
    assert (await running).exit_code == 0
    await release(target)


async def test_a_script_that_never_started_is_not_a_success(target, wine):
    console_host = wine.drive_c / "windows/system32/conhost.exe"
    original = console_host.rename(console_host.with_suffix(".saved"))
    console_host.write_bytes(b"not a program")
    try:
        with pytest.raises(TargetError, match="exited without running the script"):
            await target.exec("exit 7")
    finally:
        original.replace(console_host)
    assert (await target.exec("exit 7")).exit_code == 7


async def test_next_session_removes_the_files_of_a_killed_agent_only(target, wine):
    resume, folder = threading.Event(), wine.drive_c / "cut"

    class StalledSource(io.BytesIO):
        def read(self, size):
            if self.tell() > 500_000:
                resume.wait()
            return super().read(size)

    def start_upload(target, name):
        source = StalledSource(bytes(1_000_000))
        return asyncio.create_task(target.put_file(f"C:\\cut\\{name}", source))

    others = wine.processes()
    try:
        async with wine.target() as victim:
            live, killed = start_upload(target, "live"), start_upload(victim, "killed")
            await eventually(lambda: len(list(folder.glob("*.preflight-*"))) == 2)
            (agent,) = set(wine.processes()) - set(others)
            agent.kill()
            await wait_for_exit(agent.pid)
        assert len(os.listdir(folder)) == 2
        async with wine.target():
            assert [path.stem for path in folder.iterdir()] == ["live"]
            assert len(list(wine.drive_c.glob("users/**/preflight-*"))) == 1
    finally:
        resume.set()
    await live
    with pytest.raises(TargetError, match="outcome is unknown"):
        await killed
    assert os.listdir(folder) == ["live"]


async def test_update_reuses_a_file_that_the_exhibit_has_open(wine, target, tmp_path, monkeypatch):
    old, new = two_releases()
    sent, write = [], ProcessLink.write
    write_tree(wine.drive_c / "Show", {"main.js": old["main.js"]})  # so it gets no chunk list
    write_tree(tmp_path / "old", old)
    write_tree(tmp_path / "new", new)

    async def count(link, data):
        sent.append(len(data))
        await write(link, data)

    async with module_bench(target, tmp_path) as bench:
        await bench.apply("sync", src="old", dest="C:\\Show")
        await call(
            target, r"$global:held = [IO.File]::Open('C:\Show\v1.pak', 'Open', 'ReadWrite', 'Read')"
        )
        monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "another controller"))
        monkeypatch.setattr(ProcessLink, "write", count)
        await bench.apply("sync", src="new", dest="C:\\Show")
        await release(target)
    assert 0 < sum(sent) < UPDATE_BYTES
    assert read_tree(wine.drive_c / "Show") == old | new


async def test_gathers_facts_without_wmi(target):
    facts = await target.facts()
    assert facts["os"]["name"] == "Windows 10"
    assert facts["memory"]["total_gb"] > 0
    assert "C:\\" in [disk["path"] for disk in facts["disks"]]


async def test_explains_a_read_only_destination(target, wine):
    await target.put_file("C:\\protected\\f", b"old")
    await call(target, r"[IO.File]::SetAttributes('C:\protected\f', 'ReadOnly')")
    with pytest.raises(TargetError, match=r"read-only: .* attrib -R$"):
        await target.put_file("C:\\protected\\f", b"new")
    assert [path.read_bytes() for path in (wine.drive_c / "protected").iterdir()] == [b"old"]


@pytest.mark.parametrize(
    "script", ["[Environment]::Exit(0)", 'Remove-Item "$PSScriptRoot/*.*" -ErrorAction Stop']
)
async def test_an_abrupt_exit_or_emptied_temp_folder_is_a_success(target, script):
    assert (await target.exec(script)).exit_code == 0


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
