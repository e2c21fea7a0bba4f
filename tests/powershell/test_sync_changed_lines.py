"""The changed lines of synced files on Windows, in real PowerShell."""

from preflight.interfaces.transfers import Transfers
from preflight.modules.folders import changed_lines
from preflight.sources.sync_memory import SyncMemory
from tests.support.applied_versions import remember_as_applied
from tests.support.folders import write_tree
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")

USERS_READ = [["S-1-5-32-545", "Allow", 0x1200A9]]
ONLY_ADMINISTRATORS = [["S-1-5-32-544", "Allow", 0x1F01FF]]


async def test_only_public_files_show_their_lines(bench, machine, monkeypatch):
    names = ["[en]/it's $x é.js", "closed.ini", "empty", "gone", "linked"]
    old = dict.fromkeys(names, b"same\r\nold\r\n") | {"empty": b""}
    dest = write_tree(machine.path(r"C:\App"), old)
    src = write_tree(bench.folder / "src", dict.fromkeys(names, b"same\r\nnewer\r\n"))
    for name in names:
        (src / name).chmod(0o644)
    acls = {str(dest / name): USERS_READ for name in names}
    machine["acl"] = acls | {str(dest / "closed.ini"): ONLY_ADMINISTRATORS}

    remember_as_applied(bench.folder, bench.target.name, dest)

    async def change_after_the_hashing(*args, read=changed_lines._read_on_windows):
        (dest / "gone").unlink()
        (dest / "linked").unlink()
        (dest / "linked").symlink_to(dest / "closed.ini")
        return await read(*args)

    monkeypatch.setattr(changed_lines, "_read_on_windows", change_after_the_hashing)
    bench.change_context(transfers=Transfers(estimates=True, memory=SyncMemory(bench.folder)))
    check = await bench.check("sync", src="src", dest=r"C:\App")
    page, closed, empty, gone, linked = bench.ctx.visible_changes(check)
    assert page.lines == "@@ -2 +2 @@\n-old\r\n+newer\r"
    assert (closed.before_kind, bool(closed.lines)) == ("hidden", False)
    assert check.redacted[0].before_kind == "hidden"  # which saved reviews depend on
    assert empty.lines == "@@ -0,0 +1,2 @@\n+same\r\n+newer\r"
    assert "could not be read" in gone.why_no_lines
    assert "could not be read" in linked.why_no_lines
    assert sum("contents" in name for name in bench.target.calls) == 1


async def test_the_copy_of_a_builds_link_to_a_dotfile_shows_no_lines(bench, machine):
    write_tree(machine.path(r"C:\App"), {"settings": b"old\n"})
    src = write_tree(bench.folder / "src", {".env": b"newer\n"})
    (src / "settings").symlink_to(".env")
    bench.change_context(transfers=Transfers(estimates=True, memory=SyncMemory(bench.folder)))
    check = await bench.check("sync", src="src", dest=r"C:\App", build=True, app="quiz")
    assert check.with_lines[-1].why_no_lines == "a copy of a dotfile"
