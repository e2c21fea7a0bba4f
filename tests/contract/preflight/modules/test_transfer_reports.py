"""What a transfer tells the operator. The local machine stands in for a remote one."""

import asyncio
import hashlib
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from unittest import mock

import pytest

from preflight.errors import ModuleError, PreflightError, TargetUnreachable
from preflight.events import TargetOpCancelled, TransferProgress
from preflight.interfaces import transfers
from preflight.interfaces.effects import Effects, on_path
from preflight.interfaces.module import RunEnvironment
from preflight.interfaces.target import UNCONFIRMED, KillReport
from preflight.transfers import listed_files, saved_source, small_files, staging
from preflight.transfers.posix import PosixFolders
from preflight.warnings import WarningPolicy
from tests.support.folders import read_tree, write_tree

MIB = 2**20
FILM = os.urandom(2 * MIB)


@pytest.fixture
def task(bench, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.setattr(transfers, "_REPORT_S", 0.002)
    bench.target.is_local = False
    write_tree(tmp_path, {"src/new.mp4": FILM})
    return {"src": "src", "dest": str(tmp_path / "dest"), "delete": True}


@pytest.fixture
def events(bench):
    events = []
    bench.change_context(emit=events.append)
    return events


@pytest.fixture
def cut_once(bench):
    """The line takes the whole film, but at first delivers only half."""

    async def put_parts(folder, parts, *, become):
        (part,), meter = parts, transfers.current_meter()
        await meter.admit(part.size - part.offset)
        write_tree(bench.folder / folder, {part.name: FILM if part.offset else FILM[:MIB]})
        if not part.offset:
            meter.report_kill(KillReport(op="exec", pid=1, how=UNCONFIRMED, elapsed_ms=0))
            raise TargetUnreachable("the line was cut")

    bench.target.put_parts = put_parts


async def test_resumed_transfer_counts_what_crossed_the_line(bench, task, events, cut_once):
    write_tree(bench.folder, dict.fromkeys(["dest/a.mp4", "src/b.mp4"], os.urandom(3 * MIB)))
    sent = []
    bench.change_context(on_sent=sent.append)
    assert (await bench.check("sync", **task)).to_send_bytes == 5 * MIB
    assert (await bench.apply("sync", **task)).message.endswith(", 2.1 MB sent")
    progress = [event for event in events if isinstance(event, TransferProgress)]
    assert progress[-1].describe() == "2.1 MB of 2.1 MB sent"
    assert sent == [len(FILM)]
    assert not any(isinstance(event, TargetOpCancelled) for event in events)
    assert bench.ctx.scope.is_confirmed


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


async def test_transfer_that_gives_up_resumes_after_a_rename(
    bench, task, events, cut_once, monkeypatch
):
    monkeypatch.setattr(staging, "RECONNECT_S", 0)
    with pytest.raises(TargetUnreachable):
        await bench.apply("sync", **task)
    assert any(isinstance(event, TargetOpCancelled) for event in events)
    (bench.folder / "src/new.mp4").rename(bench.folder / "src/final.mp4")
    assert (await bench.check("sync", **task)).to_send_bytes == MIB
    assert (await bench.apply("sync", **task)).message.endswith(", 1.0 MB sent")
    assert read_tree(bench.folder / "dest") == read_tree(bench.folder / "src")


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


@pytest.mark.full_except("archive-unrelated", "file-touch", "sync-append")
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


@pytest.mark.parametrize("size", [48, MIB])
async def test_small_source_that_grows_does_not_go_live(bench, task, monkeypatch, size):
    monkeypatch.setattr(saved_source, "_REST_S", 0)
    write_tree(bench.folder, {"src/new.mp4": FILM[:size], "dest/new.mp4": b"old"})
    run = bench.target.exec

    async def grow_and_run(*args, **options):
        with (bench.folder / "src/new.mp4").open("ab") as file:
            file.write(b"more")
        return await run(*args, **options)

    bench.target.exec = grow_and_run
    with pytest.raises(ModuleError, match="mp4 changed while it was sent"):
        await bench.apply("file", src="src/new.mp4", dest=f"{task['dest']}/new.mp4")
    assert (bench.folder / "dest/new.mp4").read_bytes() == b"old"


@pytest.mark.parametrize("is_reviewed", [False, True])
@pytest.mark.parametrize("save", ["in place", "by rename"])
async def test_small_source_that_is_saved_is_read_again(
    bench, task, monkeypatch, save, is_reviewed
):
    write_tree(bench.folder, {"src/a.jpg": FILM, "dest/a.jpg": b"old", "saved": FILM[::-1]})
    source, saved, dest = (bench.folder / name for name in ("src/a.jpg", "saved", "dest/a.jpg"))
    os.utime(source, (1, 1))
    run = bench.target.exec

    async def save_and_run(*args, **options):
        bench.target.exec = run
        if save == "in place":
            source.write_bytes(saved.read_bytes())
        else:
            saved.replace(source)
        return await run(*args, **options)

    bench.target.exec = save_and_run
    monkeypatch.setattr(saved_source, "_REST_S", 0)
    if is_reviewed:
        bench.change_context(review=mock.Mock(is_enforced=True, authorize_change=mock.AsyncMock()))
        with pytest.raises(PreflightError, match="changed while it was sent"):
            await bench.apply("file", src="src/a.jpg", dest=str(dest))
    else:
        result = await bench.apply("file", src="src/a.jpg", dest=str(dest))
        assert hashlib.sha256(FILM[::-1]).hexdigest() in result.check.changes[0].after
        assert "saved during the upload" in bench.lines.pop()[1]
    assert dest.read_bytes() == (b"old" if is_reviewed else FILM[::-1])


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


@pytest.fixture
def before_upload(bench, monkeypatch):
    """Register what happens to the source between its listing and its upload."""
    monkeypatch.setattr(saved_source, "_REST_S", 0)
    actions = []

    def after_actions(upload):
        def act_and_upload(*args, **options):
            while actions:
                actions.pop()()
            return upload(*args, **options)

        return act_and_upload

    bench.target.put_parts = after_actions(bench.target.put_parts)
    monkeypatch.setattr(small_files, "small_archive", after_actions(small_files.small_archive))
    return actions.append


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


async def test_nothing_is_changed_if_the_only_new_file_vanishes(bench, task, before_upload):
    source = write_tree(bench.folder / "src", {".swp": b"swap"})
    dest = write_tree(bench.folder / "dest", {"new.mp4": FILM})
    before_upload((source / ".swp").unlink)
    assert not (await bench.apply("sync", **task)).changed
    assert read_tree(dest) == {"new.mp4": FILM}


async def test_saved_file_may_stay_open(bench, task, before_upload, monkeypatch):
    monkeypatch.setattr(listed_files, "_QUIET_S", 0.1)
    with (bench.folder / "src/.swp").open("wb", buffering=0) as swap:
        before_upload(lambda: swap.write(b"edit"))
        await bench.apply("sync", **task)
    assert read_tree(bench.folder / "dest") == {".swp": b"edit", "new.mp4": FILM}


@pytest.mark.parametrize(
    "script",
    [
        "rm -r src",
        "rm -r src/*",
        "rm -r src/dist",
        "rm -r src/dist/*",
        "rm -r src/dist; mkdir src/dist; echo half > src/dist/index.html",
        "rm src/large.mp4",
        "rm src/.htaccess src/dist/2.js",
    ],
)
async def test_vanished_files_never_lead_to_deletions(bench, task, before_upload, script):
    hidden = {".htaccess": b"", "dist/.git/HEAD": b""}
    new = {"dist/index.html": b"2.js", "dist/2.js": b"2", "large.mp4": os.urandom(4 * MIB)}
    write_tree(bench.folder / "src", hidden | new)
    dest = write_tree(bench.folder / "dest", {"dist/index.html": b"1.js", "dist/1.js": b"1"})
    old = read_tree(dest)
    before_upload(lambda: subprocess.run(["sh", "-c", script], cwd=bench.folder, check=True))
    with pytest.raises(ModuleError, match=r"(2\.js|large\.mp4).* vanished from"):
        await bench.apply("sync", **task)
    shutil.rmtree(dest / ".preflight-partial")
    assert read_tree(dest) == old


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


@pytest.fixture
def clock(monkeypatch):
    """Watch large sources as outside the tests, on a clock that only the waiting advances."""
    clock = mock.Mock()
    clock.time.return_value = 1000.0
    clock.sleep.side_effect = lambda s: setattr(clock.time, "return_value", clock.time() + s)
    monkeypatch.setattr(listed_files, "time", clock)
    monkeypatch.setattr(listed_files, "_ALWAYS_WATCHED_BYTES", transfers.LARGE_BYTES)
    return clock


def write_video(path, written_at):
    path.write_bytes(os.urandom(transfers.LARGE_BYTES))
    os.utime(path, (written_at, written_at))


@pytest.mark.parametrize("module", ["sync", "file"])
async def test_large_source_that_grows_unseen_is_held_back(bench, task, clock, monkeypatch, module):
    source, dest = bench.folder / "src/new.mp4", bench.folder / "dest/new.mp4"
    if module == "file":
        task = {"src": "src/new.mp4", "dest": str(dest)}
    write_video(source, 1000)

    def write_after_a_pause():
        if clock.time() > 1004:
            with source.open("ab") as export:
                export.write(b"more")

    monkeypatch.setattr(listed_files, "stop_if_cancelled", write_after_a_pause)
    with pytest.raises(ModuleError, match="mp4 changed while it was sent"):
        await bench.apply(module, **task)
    assert not dest.exists()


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


async def test_partial_file_of_an_earlier_release_resumes(bench, task, cut_once):
    key = ascii(("new.mp4", hashlib.sha256(FILM).hexdigest()))
    name = hashlib.sha256(key.encode()).hexdigest()[:16]
    write_tree(bench.folder / "dest/.preflight-partial", {name: FILM[:MIB]})
    assert (await bench.apply("sync", **task)).message.endswith(", 1.0 MB sent")


async def test_warns_of_a_discarded_upload(bench, task):
    write_tree(bench.folder / "dest/.preflight-partial", {"other": FILM})
    await bench.apply("sync", **task)
    assert "removed 2.1 MB of an unfinished upload" in bench.lines.pop()[1]


@pytest.fixture
def program(bench, task):
    """A file on the target whose source has become executable."""
    write_tree(bench.folder, {"src/run": b"1", "dest/run": b"1", "dest/new.mp4": FILM})
    (bench.folder / "src/run").chmod(0o755)
    (bench.folder / "dest/run").chmod(0o640)
    return bench.folder / "dest/run"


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


async def test_mode_stays_if_the_source_does_not_decide_it(bench, task, program):
    alone = {"exclude": ["*.mp4"]}
    for params in ({"mode": "0640", **alone}, {"keep": ["run"]}):
        assert not (await bench.check("sync", **task, **params)).needs_change
    for mode, params in ((0o755, {}), (0o777, alone)):  # as on FAT, and in WSL
        for path in (bench.folder / "src").iterdir():
            path.chmod(mode)
        assert not (await bench.check("sync", **task, **params)).needs_change
    assert not bench.lines


@pytest.mark.parametrize("obstacle", ["other task", "old review", "setuid", "disk"])
async def test_warns_of_a_program_that_stays_as_it_is(bench, task, program, obstacle, monkeypatch):
    if obstacle == "other task":
        bench.change_context(
            run=RunEnvironment(planned_effects=lambda: [Effects(on_path("writes", str(program)))])
        )
    elif obstacle == "old review":
        bench.change_context(transfers=transfers.Transfers(has_old_review=True))
    elif obstacle == "setuid":
        program.chmod(0o4640)
    else:
        monkeypatch.setattr("preflight.transfers.posix_commit._chmod", lambda _: "true")
    await bench.apply("sync", **task)
    assert program.stat().st_mode & 0o777 == 0o640
    assert (": run; run chmod +x" in str(bench.lines)) == (obstacle != "other task")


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
