"""``sync`` on POSIX, and the digests that it shares with ``file``."""

import hashlib
import os
import shlex
import subprocess

import pytest

from preflight.errors import ModuleError, PreflightError
from preflight.interfaces.effects import CHANGES_ANYTHING
from preflight.interfaces.transfers import LARGE_BYTES, Transfers
from preflight.transfers.digests import known_digests, remember_digests
from preflight.transfers.excludes import Excludes
from preflight.transfers.names import match_names
from preflight.transfers.posix import PosixFolders
from preflight.transfers.staging import staged_name
from preflight.transfers.tree import Entry, Tree
from tests.support.bare import bare_path, needs_busybox
from tests.support.folders import read_tree, write_tree
from tests.support.stub_programs import first_on_path, write_program

FILES = {"a.mp4": b"one", "-n/it's $(x) \\ é*": b"two", "-n/deep/empty": b"", "void": None}


@pytest.fixture(autouse=True)
def private_cache(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))


@pytest.fixture
def src(tmp_path):
    return write_tree(tmp_path / "src", FILES)


@pytest.fixture
def dest(tmp_path):
    return tmp_path / "the 'kiosk'" / "films"


@pytest.fixture
def task(src, dest):
    return {"src": "src", "dest": str(dest), "delete": True}


@pytest.mark.full_for("False-remote_src")
@pytest.mark.parametrize("param", ["src", "remote_src"])
@pytest.mark.parametrize("busybox", [False, pytest.param(True, marks=needs_busybox)])
async def test_copies_and_repairs(bench, src, dest, param, busybox, monkeypatch):
    if busybox:
        tools = "find stat xargs tar dd sha256sum date df rmdir"
        monkeypatch.setenv("PATH", bare_path(bench.folder / "bin", *tools.split()))
    task = {param: str(src), "dest": f"{dest}/", "delete": True}
    assert (await bench.check("sync", **task)).needs_change
    assert not dest.parent.exists()
    await bench.converge("sync", **task)
    assert read_tree(dest) == read_tree(src)
    (dest / "void").rmdir()
    (dest / "-n/deep/empty").unlink()
    write_tree(dest, {"a.mp4": b"ONE", "void": b"", "-n/deep/empty/x": b"", "a\nb/\udcff\n": b""})
    await bench.converge("sync", **task)
    assert read_tree(dest) == read_tree(src)


async def test_excluded_files_are_neither_copied_nor_deleted(bench, src, dest, task):
    write_tree(
        src, {"x/a.PSD": b"", "x/cache": b"", "x/drafts": b"", "drafts/a": b"", ".git/a": b""}
    )
    write_tree(dest, {"old/b.psd": b"", "old/c": b"", "cache/d": b""})
    await bench.converge("sync", **task, exclude=["*.psd", "drafts/", "/cache"])
    files = {name for name, data in read_tree(dest).items() if data is not None}
    assert files - FILES.keys() == {"x/cache", "x/drafts", "old/b.psd", "cache/d"}


async def test_player_keeps_reading_the_whole_old_film(bench, dest, task):
    write_tree(dest, {"a.mp4": b"the old film"})
    with (dest / "a.mp4").open("rb") as playing:
        await bench.apply("sync", **task)
        assert playing.read() == b"the old film"
    assert (dest / "a.mp4").read_bytes() == FILES["a.mp4"]


async def test_links_are_never_followed(bench, src, dest, task):
    outside = write_tree(bench.folder / "outside", {"precious": b"1"})
    dest.mkdir(parents=True)
    for name in ("extra", "-n", ".preflight-partial"):
        (dest / name).symlink_to(outside)
    (dest / "a.mp4").symlink_to(outside / "precious")
    with pytest.raises(ModuleError, match=r"the link .* is in the way"):
        await bench.check("sync", **task | {"delete": False})
    await bench.converge("sync", **task)
    assert read_tree(dest) == read_tree(src)

    write_tree(dest, {"late/precious": b"2"})
    bench.change_context(checked_state=(await bench.check("sync", **task)).state)
    (dest / "late").rename(bench.folder / "moved")
    (dest / "late").symlink_to(outside)
    with pytest.raises(ModuleError, match="replaced by a link"):
        await bench.apply("sync", **task)
    assert read_tree(outside) == {"precious": b"1"}


async def test_refuses_dangerous_tasks(bench, src, dest, task, monkeypatch):
    write_tree(dest, {"film": b"1"})
    write_tree(bench.folder, {"hollow/inner": None, "linked": None, "home": None})
    (bench.folder / "linked/loop").symlink_to(src)
    monkeypatch.setenv("HOME", str(bench.folder / "home"))
    for change, message in (
        ({"src": "missing"}, "cannot read src 'missing' on the controller"),
        ({"src": "hollow"}, "has no files"),
        ({"exclude": ["[!f]*"]}, "has no files"),
        ({"src": "linked"}, "link to a folder"),
        ({"src": None, "remote_src": f"{src}/missing"}, "not found on the target"),
        ({"src": None, "remote_src": f"{src}/void"}, "has no files"),
        ({"dest": f"{src}/void"}, "overlap"),
        ({"dest": f"{dest}/film/x"}, "is not a directory"),
        ({"dest": f"{bench.folder}/home"}, "never deletes"),
        ({"owner": "no-such-account"}, "user no-such-account not found"),
    ):
        with pytest.raises(ModuleError, match=message):
            await bench.apply("sync", **task | change)
    assert read_tree(dest) == {"film": b"1"}


async def test_modes_and_extra_files(bench, src, dest):
    task = {"src": "src", "dest": str(dest)}
    write_tree(src, {"run": b""}).joinpath("run").chmod(0o4777)
    write_tree(dest, {"a.mp4": b"old", "extra": b""}).joinpath("a.mp4").chmod(0o600)

    def modes():
        return [(dest / name).stat().st_mode & 0o7777 for name in ("run", "a.mp4", "void")]

    await bench.converge("sync", **task)
    assert modes() == [0o755, 0o600, 0o755]
    await bench.converge("sync", **task, mode="0640")
    assert modes() == [0o640, 0o640, 0o755]
    assert (dest / "extra").exists()


async def test_large_source_that_changes_after_the_check_is_not_installed(bench, src, dest, task):
    write_tree(dest, {"a.mp4": b"old"})
    bench.change_context(checked_state=(await bench.check("sync", **task)).state)
    write_tree(src, {"a.mp4": bytes(LARGE_BYTES)})
    with pytest.raises(ModuleError, match="changed while it was sent"):
        await bench.apply("sync", **task)
    assert (dest / "a.mp4").read_bytes() == b"old"


async def test_damaged_and_outdated_leftovers_are_replaced(bench, src, dest, task):
    write_tree(src, {"film": os.urandom(200_000)})
    first = await bench.check("sync", **task)
    name = staged_name("film", first.state.source.entries["film"].sha256)
    write_tree(dest / ".preflight-partial", {name: bytes(150_000), "outdated": b"1"})
    second = await bench.converge("sync", **task)
    assert (second.message, second.changes) == (first.message, first.changes)  # as reviewed
    assert read_tree(dest) == read_tree(src)
    assert "damaged" in bench.lines[0][1]


@pytest.mark.parametrize("module", ["sync", "file"])
async def test_digests_are_reused_until_the_file_changes(bench, src, dest, task, module):
    write_tree(src, {"film": bytes(LARGE_BYTES)})
    if module == "file":
        task = {"src": "src/film", "dest": str(dest / "film")}
    await bench.converge(module, **task)

    known = known_digests(task["dest"], bench.ctx)
    wrong = {name: (signature, "0" * 64) for name, (signature, _) in known.items()}
    remember_digests(task["dest"], wrong, bench.ctx)
    assert (await bench.check(module, **task)).needs_change  # so the file was not read
    for checksum in (True, False):
        bench.change_context(transfers=Transfers(checksum=checksum))
        assert not (await bench.check(module, **task)).needs_change

    before = (dest / "film").stat()
    with (dest / "film").open("r+b") as file:
        file.write(b"!")
    os.utime(dest / "film", ns=(before.st_atime_ns, before.st_mtime_ns))
    await bench.converge(module, **task)


async def test_large_file_is_written_through_a_link_and_keeps_its_mode(bench, dest):
    write_tree(bench.folder, {"film": bytes(LARGE_BYTES)})
    write_tree(dest, {"real": b"old"}).joinpath("real").chmod(0o640)
    (bench.folder / "link").symlink_to(dest.relative_to(bench.folder) / "real")
    await bench.converge("file", src="film", dest=str(bench.folder / "link"))
    assert read_tree(dest) == {"real": bytes(LARGE_BYTES)}
    assert (dest / "real").stat().st_mode & 0o777 == 0o640


@pytest.mark.skipif(os.getuid() != 0, reason="only root can mount")
async def test_small_and_nested_file_systems(bench, src, dest, task):
    disk = write_tree(dest, {"void": None}) / "void"
    if subprocess.run(
        ["mount", "-t", "tmpfs", "-o", "size=1m", "none", disk], check=False
    ).returncode:
        pytest.skip("mounting is not permitted")
    try:
        write_tree(bench.folder, {"large/film": bytes(LARGE_BYTES)})
        with pytest.raises(ModuleError, match=r"4\.2 MB needed, 1\.0 MB free"):
            await bench.check("sync", src="large", dest=str(disk / "new"))
        with pytest.raises(ModuleError, match=r"4\.2 MB needed, 1\.0 MB free"):
            await bench.apply("file", src="large/film", dest=str(disk / "film"))
        film = {"src": "large/film", "dest": str(disk / "new/film")}
        bench.change_context(dry_run=True)
        with pytest.raises(ModuleError, match=r"4\.2 MB needed, 1\.0 MB free"):
            await bench.check("file", **film)
        bench.change_context(unapplied=[CHANGES_ANYTHING])
        await bench.check("file", **film)
        assert bench.lines.pop()[1].endswith("unless an earlier task does")
        bench.change_context(dry_run=False, unapplied=())
        assert read_tree(disk) == {}
        write_tree(src, {"void/small": b"1"})
        await bench.converge("sync", **task)
        assert read_tree(dest) == read_tree(src)
    finally:
        subprocess.run(["umount", "--lazy", disk], check=True)


@pytest.mark.parametrize(
    ("naming", "names", "message"),
    [
        ("posix", ["a\nb"], "control character"),
        ("posix", ["é" * 128], "longer than 255"),
        ("posix", ["a/" * 2050 + "a"], "longer than 4095"),
        ("caseless", ["é", "E\u0301"], "same file"),
        ("fat", ["a?"], "contains"),
        ("windows", ["a:b"], "contains"),
        ("windows", ["a."], "ends with"),
        ("windows", ["Aux.mp4"], "device"),
        ("windows", ["a" * 255], "longer than 259"),
    ],
)
def test_refuses_names(naming, names, message):
    with pytest.raises(ModuleError, match=message):
        match_names(names, Tree(root="/kiosk", naming=naming))


def test_keeps_the_spelling_of_the_target():
    dest = Tree(root="C:\\", naming="windows", entries={"EN": Entry(kind="directory")})
    assert match_names(["en", "en/a"], dest) == {"en": "EN", "en/a": "EN/a"}


async def test_doubled_leading_slash_does_not_hide_a_home(bench, dest, task, monkeypatch):
    execute = type(bench.ctx).exec

    def in_bash(ctx, script, **options):  # the sh of Fedora and macOS
        return execute(ctx, shlex.join(["bash", "--posix", "-c", script]), **options)

    monkeypatch.setattr(type(bench.ctx), "exec", in_bash)
    write_tree(dest, {"precious": b"1"})
    monkeypatch.setenv("HOME", str(dest))
    with pytest.raises(ModuleError, match="never deletes"):
        await bench.apply("sync", **task | {"dest": f"/{dest}"})
    assert read_tree(dest) == {"precious": b"1"}


async def test_refuses_the_parent_of_a_missing_folder(bench, dest, task):
    write_tree(dest, {"a.mp4": b"old"})
    with pytest.raises(ModuleError) as error:
        await bench.apply("sync", **task | {"dest": f"{dest}/missing/.."})
    assert read_tree(dest) == {"a.mp4": b"old"}
    assert "follows a missing folder" in error.value.message


@pytest.mark.parametrize("busybox", [False, pytest.param(True, marks=needs_busybox)])
async def test_does_not_enter_excluded_folders(bench, dest, busybox, monkeypatch):
    if busybox:
        monkeypatch.setenv("PATH", bare_path(bench.folder / "bin", "find", "stat", "date", "df"))
    excluded = ["top", "en/Drafts", "en/a.tmp", "en/v1", "it's $x", ".preflight-partial/left"]
    write_tree(dest, {f"{name}/x": b"" for name in (*excluded, "en/top", "é")})
    patterns = ["/top", "drafts/", "en/*.tmp", "v[0-9]", "it's $x", "[!x][!n]"]
    tree = await PosixFolders(bench.ctx).scan(str(dest), Excludes(patterns))
    assert {name for name in tree.entries if name.endswith("/x")} == {"en/top/x", "é/x"}


async def test_unreadable_folder_matters_only_if_it_would_change(
    bench, src, dest, task, monkeypatch
):
    write_tree(dest, {"locked/x": b""}).joinpath("locked").chmod(0)
    if os.getuid() == 0:
        drop = "setpriv --bounding-set=-dac_override,-dac_read_search"
        write_program(bench.folder / "bin/find", f'exec {drop} /usr/bin/find "$@"')
        first_on_path(bench.folder / "bin", monkeypatch)
    await bench.converge("sync", **task | {"delete": False})
    copy = {"remote_src": str(dest), "dest": str(bench.folder / "copy")}
    for args in (task, copy):
        with pytest.raises(ModuleError, match="locked: Permission denied"):
            await bench.check("sync", **args)
    write_tree(src, {"locked/x": b""})
    with pytest.raises(ModuleError, match="locked: Permission denied"):
        await bench.check("sync", **task | {"delete": False})
    (dest / "locked").chmod(0o700)


async def test_hides_the_digests_of_private_files(bench, src, dest, task):
    write_tree(dest, {"a.mp4": b"ONE", "-n": None})
    (dest / "a.mp4").chmod(0o600)
    (dest / "-n").chmod(0o750)
    write_tree(src, {"public": b""})
    check = await bench.check("sync", **task)
    assert [change.path for change in check.redacted if "sha256" in str(change)] == [
        f"{dest}/public"
    ]
    assert hashlib.sha256(b"one").hexdigest()[:32] in str(check.changes)  # a review binds these

    write_tree(src, {f"{n}": b"" for n in range(210)})
    before = await bench.check("sync", **task, mode="0600")
    write_tree(src, {"a.mp4": b"two"})
    after = await bench.check("sync", **task, mode="0600")
    assert before.changes != after.changes
    assert before.redacted == after.redacted
    assert "sha256" not in str(after.redacted)


async def test_removes_the_temporary_file_of_a_killed_run(bench, src, dest, task):
    write_tree(dest, FILES | {"void/.preflight-moved": b"half"})
    await bench.converge("sync", **task | {"delete": False})
    assert read_tree(dest) == read_tree(src)


async def test_refuses_a_very_deep_source(bench, src, task):
    write_tree(src, {"a/" * 201: None})
    with pytest.raises(ModuleError, match="more than 200 folders deep"):
        await bench.check("sync", **task)


@pytest.mark.skipif(os.getuid() != 0, reason="only root can mount")
async def test_failed_transfer_does_not_leave_the_disk_full(bench, src, dest):
    disk = write_tree(dest, {"void": None}) / "void"
    if subprocess.run(
        ["mount", "-t", "tmpfs", "-o", "size=1m", "none", disk], check=False
    ).returncode:
        pytest.skip("mounting is not permitted")
    try:
        write_tree(bench.folder, {"many/" + str(n): b"1" for n in range(300)})
        with pytest.raises(ModuleError, match="No space left for"):
            await bench.check("sync", src="many", dest=str(disk))

        growing = {"remote_src": str(src), "dest": str(disk)}
        bench.change_context(checked_state=(await bench.check("sync", **growing)).state)
        write_tree(src, {"a.mp4": bytes(LARGE_BYTES)})
        with pytest.raises(PreflightError, match="No space left"):
            await bench.apply("sync", **growing)
        assert read_tree(disk) == {}

        write_tree(src, {"void/film": bytes(LARGE_BYTES)})
        with pytest.raises(ModuleError, match="No space left"):
            await bench.apply("sync", src="src", dest=str(dest))
        assert read_tree(disk) == {}

        write_tree(disk, {"summer.mp4": b"s" * 600_000})
        write_tree(bench.folder, {"films/winter.mp4": b"w" * 600_000})
        with pytest.raises(ModuleError, match="free up space"):  # it would keep the old film
            await bench.check("sync", src="films", dest=str(disk))
        with pytest.raises(ModuleError, match=r"old files are in the way.*: summer\.mp4$"):
            await bench.check("sync", src="films", dest=str(disk), delete=True)
        (disk / "summer.mp4").unlink()
        mirror = {"src": "films", "dest": str(disk), "delete": True}
        await bench.converge("sync", **mirror)

        films = write_tree(bench.folder / "films", {"en/note": b"1"})
        (films / "winter.mp4").rename(films / "en/it's.mp4")
        with pytest.raises(ModuleError, match=r"rename them.*: winter\.mp4 to en/it's\.mp4$"):
            await bench.check("sync", **mirror, mode="0600")
        assert (await bench.converge("sync", **mirror)).message.endswith("1 renamed")
        assert read_tree(disk) == read_tree(films)

        write_tree(disk, {".preflight-partial-0123abcd/part": b"1"})
        for module, source, to in (("file", "src/a.mp4", disk / "a.mp4"), ("sync", "src", disk)):
            with pytest.raises(ModuleError, match=r"unfinished uploads[^,]*partial-0123abcd$"):
                await bench.apply(module, src=source, dest=str(to))
    finally:
        subprocess.run(["umount", "--lazy", disk], check=True)


async def test_deletes_read_only_folders(bench, src, dest, task, monkeypatch):
    if os.getuid() == 0:  # make root obey the modes
        program = 'exec setpriv --bounding-set -dac_override /bin/rm "$@"'
        write_program(bench.folder / "bin/rm", program)
        first_on_path(bench.folder / "bin", monkeypatch)
    write_tree(dest, {"old/disc/film": b"", "a.mp4/film": b""})
    for name in ("old/disc", "old", "a.mp4"):
        (dest / name).chmod(0o555)
    await bench.converge("sync", **task)
    assert read_tree(dest) == read_tree(src)


async def test_failed_step_names_its_folder(bench, dest, task, monkeypatch):
    write_tree(dest, {"old/film": None})
    write_program(bench.folder / "bin/rmdir", 'echo "$1 is busy" >&2; exit 1')
    first_on_path(bench.folder / "bin", monkeypatch)
    with pytest.raises(ModuleError) as caught:
        await bench.apply("sync", **task)
    problem = f"cannot update {dest}/old: ./film is busy"
    assert caught.value.message == f"{problem}; some of the new files may already be in place"
    assert len(os.listdir(dest)) > 1


async def test_dangling_link_in_the_source_is_named_as_one(bench):
    (write_tree(bench.folder / "films", {"list": b""}) / "a.mp4").symlink_to("gone.mp4")
    with pytest.raises(ModuleError, match=r"a\.mp4 is a link to gone\.mp4, which cannot be found"):
        await bench.check("sync", src="films", dest=str(bench.folder / "player"))


@pytest.mark.parametrize(
    ("params", "shown"),
    [({"mode": "0644"}, [("0600", "0644")]), ({"mode": "0600"}, []), ({}, [])],
)
async def test_diff_shows_the_new_mode_of_a_replaced_file(bench, dest, task, params, shown):
    write_tree(dest, {"a.mp4": b"old"})
    (dest / "a.mp4").chmod(0o600)
    check = await bench.check("sync", **task, **params)
    assert [(change.before, change.after) for change in check.implied] == shown
    assert not any(change.attribute for change in check.changes)  # which stored reviews have hashed
