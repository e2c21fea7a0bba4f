"""What a transfer tells the operator. The local machine stands in for a remote one."""

import hashlib
import os
import shutil
import subprocess
from unittest import mock

import pytest

from preflight.errors import ModuleError, PreflightError, TargetUnreachable
from preflight.events import TargetOpCancelled, TransferProgress
from preflight.interfaces import transfers
from preflight.interfaces.effects import Effects, on_path
from preflight.interfaces.module import RunEnvironment
from preflight.interfaces.target import UNCONFIRMED, KillReport
from preflight.transfers import listed_files, saved_source, small_files, staging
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


async def test_partial_file_of_an_earlier_release_resumes(bench, task, cut_once):
    key = ascii(("new.mp4", hashlib.sha256(FILM).hexdigest()))
    name = hashlib.sha256(key.encode()).hexdigest()[:16]
    write_tree(bench.folder / "dest/.preflight-partial", {name: FILM[:MIB]})
    assert (await bench.apply("sync", **task)).message.endswith(", 1.0 MB sent")


@pytest.fixture
def program(bench, task):
    """A file on the target whose source has become executable."""
    write_tree(bench.folder, {"src/run": b"1", "dest/run": b"1", "dest/new.mp4": FILM})
    (bench.folder / "src/run").chmod(0o755)
    (bench.folder / "dest/run").chmod(0o640)
    return bench.folder / "dest/run"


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
