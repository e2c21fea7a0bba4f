"""The expensive tests of ``../test_transfer_reports.py``."""

import asyncio
import hashlib
import os
import shutil
import sys
import tempfile
from pathlib import Path

import pytest

from preflight.errors import ModuleError, TargetUnreachable
from preflight.events import TransferProgress
from preflight.transfers import listed_files, saved_source, staging
from preflight.transfers.posix import PosixFolders
from preflight.warnings import WarningPolicy
from tests.contract.preflight.modules.test_transfer_reports import FILM, MIB, write_video
from tests.contract.preflight.modules.test_transfer_reports import before_upload as before_upload
from tests.contract.preflight.modules.test_transfer_reports import clock as clock
from tests.contract.preflight.modules.test_transfer_reports import cut_once as cut_once
from tests.contract.preflight.modules.test_transfer_reports import events as events
from tests.contract.preflight.modules.test_transfer_reports import program as program
from tests.contract.preflight.modules.test_transfer_reports import task as task
from tests.support.folders import read_tree, write_tree


async def test_slow_verification_is_reported_once(bench, task, monkeypatch):
    progress, is_told, read_back = [], asyncio.Event(), PosixFolders.read_back

    def emit(event):
        if isinstance(event, TransferProgress):
            progress.append(event.describe())
            if "verifying" in progress[-1]:
                is_told.set()

    async def slow_read_back(*args):
        await asyncio.wait_for(is_told.wait(), 10)
        return await read_back(*args)

    monkeypatch.setattr(PosixFolders, "read_back", slow_read_back)
    bench.change_context(emit=emit)
    await bench.apply("sync", **task)
    assert progress[-2:] == ["2.1 MB of 2.1 MB sent, verifying", "2.1 MB of 2.1 MB sent"]
    assert sum("verifying" in text for text in progress) == 1


@pytest.mark.parametrize("gives_up", [False, True])
async def test_short_film_is_staged_after_a_cut(bench, task, cut_once, monkeypatch, gives_up):
    plain_uploads = []

    async def cut(path, *_args, **_options):
        plain_uploads.append(path)
        raise TargetUnreachable("the line was cut")

    bench.target.put_file = bench.target.put_file_then = cut
    file = {"src": "src/new.mp4", "dest": f"{task['dest']}/new.mp4"}
    if gives_up:
        monkeypatch.setattr(staging, "RECONNECT_S", 0)
        with pytest.raises(TargetUnreachable, match="resumes in the next run"):
            await bench.apply("file", **file)
    await bench.apply("file", **file)
    # After a cut in the same run, a second plain upload only removes what the first has left.
    assert plain_uploads == [file["dest"]] * (1 if gives_up else 2)
    assert os.listdir(task["dest"]) == ["new.mp4"]
    assert (bench.folder / "dest/new.mp4").read_bytes() == FILM


@pytest.mark.parametrize("edit", ["append", "overwrite", "touch", "replace", "unrelated"])
@pytest.mark.parametrize("module", ["sync", "file", "archive"])
async def test_source_that_is_being_written_does_not_go_live(
    bench, task, monkeypatch, module, edit
):
    files = {"src/new.mp4": FILM * 2, "dest/new.mp4": b"old", "src/a": b"a", "dest/a": b"a"}
    write_tree(bench.folder, files)
    source, dest = bench.folder / "src/new.mp4", bench.folder / "dest/new.mp4"
    if module == "file":
        task = {"src": str(source), "dest": str(dest)}
    elif module == "archive":
        task["src"] = shutil.make_archive(bench.folder / "films", "tar", source.parent)
        source = bench.folder / "films.tar"
    os.utime(source, (1, 1))
    read_back = PosixFolders.read_back

    async def edit_and_read_back(*args):
        if edit == "touch":
            source.touch()
        elif edit == "replace":
            (bench.folder / "src/a").replace(source)
        else:
            path = bench.folder / "src/a" if edit == "unrelated" else source
            with path.open("r+b" if edit == "overwrite" else "ab") as file:
                file.write(b"more")
        return await read_back(*args)

    monkeypatch.setattr(PosixFolders, "read_back", edit_and_read_back)
    if edit in ("append", "overwrite"):
        with pytest.raises(ModuleError, match=f"{source.name} changed while it was sent"):
            await bench.apply(module, **task)
        assert dest.read_bytes() == b"old"
    else:
        await bench.apply(module, **task)
        assert dest.read_bytes() == FILM * 2


async def test_growing_log_does_not_stop_a_sync(bench, task, monkeypatch):
    write_tree(bench.folder, {"src/debug.log": b"one"})
    read_back = PosixFolders.read_back

    async def grow_and_read_back(*args):
        with (bench.folder / "src/debug.log").open("ab") as file:
            file.write(b"more")
        return await read_back(*args)

    monkeypatch.setattr(PosixFolders, "read_back", grow_and_read_back)
    await bench.apply("sync", **task)
    assert (bench.folder / "src/debug.log").read_bytes() != b"one"
    assert (bench.folder / "dest/debug.log").read_bytes() == b"one"


@pytest.mark.parametrize("size", [1, 4 * MIB])
async def test_saved_page_never_goes_live_without_its_new_file(bench, task, monkeypatch, size):
    source, dest, put_parts = bench.folder / "src", bench.folder / "dest", bench.target.put_parts
    old = {"index.html": b"old.js", "old.js": b""}
    write_tree(dest, old)
    write_tree(source, old | {"index.html": b"old.js, edited"})
    saved = {"index.html": b"js/new.js", "js/new.js": bytes(size)}

    async def send_and_save(*args, **options):
        bench.target.put_parts = put_parts
        await put_parts(*args, **options)
        write_tree(source, saved)
        (source / "old.js").unlink()

    bench.target.put_parts = send_and_save
    monkeypatch.setattr(saved_source, "_REST_S", 0)
    if size == 1:
        await bench.apply("sync", **task)
        assert read_tree(dest) == old | saved | {"js": None, "new.mp4": FILM}
    else:
        with pytest.raises(ModuleError, match=r"js/new\.js appeared .* nothing was replaced"):
            await bench.apply("sync", **task)
        assert (dest / "index.html").read_bytes() == b"old.js"


@pytest.mark.parametrize("has_copy", [False, True])
@pytest.mark.parametrize("temporary", [".index.html.swp", "index.html.tmp"])
async def test_vanished_file_is_left_out(bench, task, before_upload, temporary, has_copy):
    source = write_tree(bench.folder / "src", {"index.html": b"first", temporary: FILM[:99_000]})
    copy = {temporary: b"old"} if has_copy else {}
    dest = write_tree(bench.folder / "dest", {"index.html": b"old", "retired": b""} | copy)

    @before_upload
    def save_and_quit():
        (source / "index.html").write_bytes(b"the second")
        (source / temporary).unlink()

    await bench.apply("sync", **task)
    assert read_tree(dest) == {"index.html": b"the second", "new.mp4": FILM} | copy


@pytest.mark.skipif(sys.platform != "linux", reason="needs /proc")
@pytest.mark.parametrize("module", ["sync", "file"])
async def test_small_source_is_watched_only_while_it_is_open(bench, task, monkeypatch, module):
    dest = bench.folder / "dest/new.mp4"
    if module == "file":
        task = {"src": "src/new.mp4", "dest": str(dest)}
    monkeypatch.setattr(listed_files, "_QUIET_S", 600)
    monkeypatch.setattr(saved_source, "_REST_S", 0)
    with (bench.folder / "src/new.mp4").open("ab", buffering=0) as export:
        export.write(b"1")
        monkeypatch.setattr(listed_files, "stop_if_cancelled", lambda: export.write(b"2"))
        with pytest.raises(ModuleError, match="mp4 changed while it was sent"):
            await bench.apply(module, **task)
    assert not dest.exists()
    await bench.apply(module, **task)
    assert dest.read_bytes() == (bench.folder / "src/new.mp4").read_bytes()


@pytest.mark.parametrize(("dates", "wait_s"), [([998, 999, 1000], 5), ([990, 1002, 2000], 0)])
async def test_finished_videos_share_one_wait(bench, task, clock, dates, wait_s):
    for date in dates:
        write_video(bench.folder / f"src/{date}.mp4", date)
    for dest in (bench.folder / "first", bench.folder / "second"):
        await bench.apply("sync", src="src", dest=str(dest))
        assert read_tree(dest) == read_tree(bench.folder / "src")
    assert clock.time() - 1000 == pytest.approx(wait_s, abs=0.1)


async def test_check_tells_new_files_from_changed_ones(bench, task):
    write_tree(bench.folder, {"src/a.mp4": bytes(MIB), "dest/a.mp4": b"old"})
    check = await bench.check("sync", **task)
    assert (check.to_send_bytes, check.to_update_bytes) == (3 * MIB, MIB)
    for name, to_update in (("a.mp4", MIB), ("b.mp4", 0)):
        check = await bench.check("file", src="src/a.mp4", dest=f"{task['dest']}/{name}")
        assert (check.to_send_bytes, check.to_update_bytes) == (MIB, to_update)


@pytest.mark.parametrize("is_dropped", [False, True])
async def test_upload_of_an_excluded_film_is_kept(bench, task, request, is_dropped):
    name = staging.staged_name("", hashlib.sha256(FILM).hexdigest())
    partial = write_tree(bench.folder / "dest/.preflight-partial", {name: FILM[:MIB], "old": b"1"})
    write_tree(bench.folder, {"src/caption.txt": b"1"})
    await bench.converge("sync", **task, exclude=["*.mp4"])
    assert os.listdir(partial) == [name]
    if is_dropped:
        (bench.folder / "src/new.mp4").unlink()
        await bench.apply("sync", **task, exclude=["*.mp4"])
    else:
        request.getfixturevalue("cut_once")  # which counts the bytes
        assert (await bench.apply("sync", **task)).message.endswith(", 1.0 MB sent")
    assert not partial.exists()


async def test_copy_on_the_target_is_no_stall(bench, task, monkeypatch):
    reports, texts, copy = asyncio.Queue(), [], PosixFolders.copy

    async def slow_copy(*args):
        while not reports.empty():
            reports.get_nowait()
        texts.append((await reports.get()).describe())
        await copy(*args)

    monkeypatch.setattr(PosixFolders, "copy", slow_copy)
    bench.change_context(emit=reports.put_nowait)
    check = await bench.converge("sync", remote_src=str(bench.folder / "src"), dest=task["dest"])
    assert texts == ["0 B of 2.1 MB, preparing files"]
    assert check.to_send_bytes == 0


async def test_warns_of_a_discarded_upload(bench, task):
    write_tree(bench.folder / "dest/.preflight-partial", {"other": FILM})
    await bench.apply("sync", **task)
    assert "removed 2.1 MB of an unfinished upload" in bench.lines.pop()[1]


@pytest.mark.parametrize("case", ["same", "edited", "only scripts"])
@pytest.mark.parametrize("module", ["sync", "archive"])
async def test_file_becomes_executable_with_its_source(bench, task, program, module, case):
    if case == "edited":
        program.write_text("2")
    elif case == "only scripts":
        task["exclude"] = ["*.mp4"]
    if module == "archive":
        task["src"] = shutil.make_archive(bench.folder / "app", "tar", bench.folder / "src")
    inode = program.stat().st_ino
    change = (await bench.converge(module, **task)).changes[-1]
    assert (change.path, change.before, change.after) == (f"{program} (mode)", "0640", "0750")
    assert program.stat().st_mode & 0o777 == 0o750
    assert (program.stat().st_ino == inode) == (case != "edited")
    assert not bench.lines


async def test_private_file_stays_so_in_an_archive_or_as_advised(bench, task):
    secret = write_tree(bench.folder / "src", {".env": b"1"}) / ".env"
    secret.chmod(0o600)
    await bench.apply("sync", **task)
    bench.lines.clear()
    file = {"src": str(secret), "dest": f"{task['dest']}/.env", "owner": os.getuid()}
    await bench.converge("file", **file, mode="0600")
    await bench.apply("sync", **task, exclude=[".env"])
    packed = shutil.make_archive(bench.folder / "app", "tar", secret.parent)
    await bench.converge("archive", src=packed, dest=str(bench.folder / "unpacked"))
    for folder in ("dest", "unpacked"):
        assert (bench.folder / folder / ".env").stat().st_mode & 0o777 == 0o600
    assert not bench.lines


async def test_warns_of_private_files_that_become_readable(bench, task, request):
    public = tempfile.TemporaryDirectory(dir="/tmp")  # no other account can enter tmp_path
    request.addfinalizer(public.cleanup)
    Path(public.name).chmod(0o755)
    dest = Path(public.name, "dest")
    task["dest"] = str(dest)
    bench.ctx.run.warning_gate.policy = WarningPolicy({"private_source": "warn"})
    src = write_tree(bench.folder / "src", {".env": b"1", "keys/k.pem": b"2"})
    (src / ".env").chmod(0o600)
    (src / "keys").chmod(0o700)
    await bench.check("sync", **task, mode="0644")
    for run in (bench.check, bench.apply):
        assert not bench.lines
        await run("sync", **task)
        assert f"could read the copy in {dest}: .env, keys/k.pem;" in bench.lines.pop()[1]
    assert (dest / ".env").stat().st_mode & 0o777 == 0o644

    (dest / ".env").chmod(0o600)
    (src / ".env").write_text("3")
    await bench.check("sync", **task)
    assert not bench.lines

    for name in ("new.mp4", "keys/k.pem"):  # a wholly private folder counts too
        (src / name).chmod(0o600)
    await bench.check("sync", src="src", dest=str(dest.with_name("other")))
    assert ".env, keys/k.pem, new.mp4;" in bench.lines.pop()[1]


@pytest.mark.parametrize(("size", "to_send"), [(64_000, 0), (63_999, 63_999)])
async def test_check_leaves_out_renames_that_are_not_sent(bench, task, size, to_send):
    write_tree(bench.folder, dict.fromkeys(["src/new.mp4", "dest/new.mp4"], FILM[:size]))
    await bench.check("sync", **task)
    (bench.folder / "src/new.mp4").rename(bench.folder / "src/final.mp4")
    assert (await bench.check("sync", **task)).to_send_bytes == to_send
    write_tree(bench.folder, {"dest/new.mp4": bytes(size)})
    assert (await bench.check("sync", **task)).to_send_bytes == size
