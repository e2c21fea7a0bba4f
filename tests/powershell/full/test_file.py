"""The expensive tests of ``../test_file.py``."""

import subprocess

import pytest

from preflight.errors import ModuleError
from preflight.events.warning_gate import WarningGate
from preflight.interfaces.module import RunEnvironment
from preflight.interfaces.transfers import Transfers
from preflight.sources.sync_memory import SyncMemory
from preflight.warnings.policy import WarningPolicy
from tests.powershell.test_file import pytestmark as pytestmark
from tests.support.folders import write_tree


async def test_creates_changes_and_removes_a_file(bench, tmp_path):
    dest = r"C:\Exhibit [1]\it's $x.txt"
    assert await bench.converge("file", dest=dest, content="a") == [f"{dest}: None -> a"]
    (tmp_path / "b.txt").write_text("b")
    assert await bench.converge("file", dest=dest, src="b.txt") == [f"{dest}: a -> b"]
    assert not (await bench.check("file", dest=dest)).needs_change
    assert await bench.converge("file", dest=dest, ensure="absent") == [f"{dest}: a file -> None"]


async def test_older_version_is_held_back_by_the_note_of_a_sync(bench, machine, tmp_path):
    gate = WarningGate()
    gate.policy = WarningPolicy({"older_version": "error"})
    machine.write(r"C:\Show\Intro.mp4", b"bob")
    for name in "anna", "bob":
        files = {".gitignore": b"*.mp4", "films/list": b"", "films/Intro.mp4": name.encode()}
        subprocess.run(["git", "init", "-q", write_tree(tmp_path / name, files)], check=True)
    bench.change_context(transfers=Transfers(memory=SyncMemory(tmp_path / "anna")))
    await bench.apply("sync", src="anna/films", dest=r"C:\Show")
    bench.change_context(transfers=Transfers(memory=SyncMemory(tmp_path / "bob")))
    bench.change_context(run=RunEnvironment(warning_gate=gate))
    check = await bench.check("file", src="bob/films/Intro.mp4", dest=r"C:\Show\Intro.mp4")
    assert not check.needs_change
    assert "your version is older" in check.message


async def test_clone_sets_aside_a_film_that_was_copied_by_hand(bench, machine, tmp_path):
    for name, films in ("anna", {"films/Intro.mp4": b"anna"}), ("job", {}):
        files = {".gitignore": b"*.mp4", "films/list": b""} | films
        subprocess.run(["git", "init", "-q", write_tree(tmp_path / name, files)], check=True)
        bench.change_context(transfers=Transfers(memory=SyncMemory(tmp_path / name)))
        task = {"src": f"{name}/films", "dest": r"C:\Show", "delete": True}
        machine.write(r"C:\Show\cached.mp4", b"gone before it is saved")
        bench.change_context(checked_state=(await bench.check("sync", **task)).state)
        machine.path(r"C:\Show\cached.mp4").unlink()
        await bench.apply("sync", **task)
        if films:
            machine.write(r"C:\Show\de\Speech.mp4", b"the only copy")
    assert {path.name for path in machine.path(r"C:\Show").iterdir()} == {"Intro.mp4", "list"}
    (saved,) = machine.path(r"C:\Show.saved").glob("*/de/Speech.mp4")
    assert saved.read_bytes() == b"the only copy"


@pytest.mark.parametrize("param", ["mode", "owner", "group"])
@pytest.mark.parametrize("module", ["file", "directory"])
async def test_rejects_posix_permissions(bench, module, param):
    path = {"dest" if module == "file" else "path": r"C:\x"}
    with pytest.raises(ModuleError, match=f"{param} is not supported on Windows"):
        await bench.check(module, **path, **{param: "0644" if param == "mode" else "bo"})


async def test_file_line_keeps_utf16_and_line_endings(bench, machine):
    path = r"C:\player.ini"
    machine.write(path, "[größe]\r\n;volume=1\r\n".encode("utf-16"))
    await bench.converge("file_line", path=path, line="volume=7", like="volume=*")
    assert machine.path(path).read_bytes() == "[größe]\r\nvolume=7\r\n".encode("utf-16")


async def test_file_key_edits_and_creates_settings(bench, machine):
    ini, json = r"C:\Player.INI", r"C:\app\settings.json"
    machine.write(ini, "[Größe]\r\nFolder=C:\\a\\\r\nVolume=1\r\n".encode("utf-16"))
    await bench.converge("file_key", path=ini, values={"größe": {"volume": 7, "b": "ü"}})
    expected = "[Größe]\r\nFolder=C:\\a\\\r\nVolume=7\r\nb=ü\r\n"
    assert machine.path(ini).read_bytes() == expected.encode("utf-16")
    await bench.converge("file_key", path=json, values={"folder": "C:\\a"})
    assert machine.path(json).read_bytes() == b'{\n  "folder": "C:\\\\a"\n}\n'


async def test_file_line_edits_a_large_file(bench, machine):
    path, comments = r"C:\php.ini", b"; a comment\r\n" * 10_000
    machine.write(path, comments + b"memory=1\r\n")
    await bench.converge("file_line", path=path, line="memory=2", like="memory=*")
    assert machine.path(path).read_bytes() == comments + b"memory=2\r\n"


ADMINISTRATORS = ["S-1-5-32-544", "Allow", 0x1F01FF]
USERS_READ = ["S-1-5-32-545", "Allow", 0x1200A9]


@pytest.mark.parametrize(
    ("acl", "shown"),
    [
        ([ADMINISTRATORS, USERS_READ], True),
        ([["S-1-1-0", "Allow", -0x80000000]], True),
        ([ADMINISTRATORS], False),
        ([["S-1-5-11", "Allow", 0x116]], False),
        ([USERS_READ, ["S-1-5-4", "Deny", 1]], False),
        ("unreadable", False),
    ],
    ids=["users", "generic read", "administrators", "write only", "denied", "unknown"],
)
async def test_diff_shows_content_only_if_ordinary_users_can_read_it(bench, machine, acl, shown):
    path = r"C:\app\config"
    machine.write(path, b"key=hunter2\n")
    machine["acl"] = {str(machine.path(path)): acl, str(machine.path(r"C:\app")): acl}
    for result in (
        await bench.check("file", dest=path, content="x"),
        await bench.check("file_line", path=path, line="key=x", like="key=*"),
        await bench.check("file", dest=r"C:\app\new\config", content="hunter2"),
    ):
        assert result.redacted
        assert ("hunter2" in str(result.redacted)) == shown
    requested = await bench.check("file", dest=path, content="x", show_diff=True)
    assert "hunter2" in str(requested.redacted)
