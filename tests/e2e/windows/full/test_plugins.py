"""The example plugins over WinRM, from the command line."""

import os
import signal
from pathlib import Path

import pytest

from tests.support.command import RunningCommand
from tests.support.probe_plugin import copying, events, probe, run, write
from tests.support.processes import sleepers, unique_duration
from tests.support.waiting import wait_until
from tests.support.windows.machine import count_sleeping, sh
from tests.support.windows.targets import write_project


def test_marker_file_is_written_once(server, tmp_path):
    path = f"{server.machine.drive}/ProgramData/it's \u2018[here]\u2019.txt"
    params = {"path": path, "content": "é\n"}
    args = write_project(tmp_path, server, {"name": "M", "module": "marker_file", "params": params})
    for status in ("changed", "ok"):
        with RunningCommand(tmp_path, args, events=True) as command:
            assert command.wait_for("task_finished")["status"] == status
            assert command.finish() == 0
    written = server.folder / "C/ProgramData/it's \u2018[here]\u2019.txt"
    assert written.read_text(encoding="utf-8") == "é\n"


def sync_task(folder: Path, files: dict[str, bytes]) -> dict[str, object]:
    """Create the files and return a task that copies them. Its dest is also a valid UNC path."""
    source = folder / "media"
    for name, data in files.items():
        (source / name).parent.mkdir(parents=True, exist_ok=True)
        (source / name).write_bytes(data)
    params = {"source": str(source), "dest": f"/{folder}/machine/C/ProgramData/it's here"}
    return {"name": "S", "module": "signage_sync", "params": params}


def test_signage_sync_copies_a_folder_once(server, tmp_path):
    files = {"menu.txt": b"new", "a b/it's \u2019\u00fc [1].txt": b"odd", "film": b"f" * 300_000}
    dest = server.folder / "C/ProgramData/it's here"
    (dest / "gone").mkdir(parents=True)
    for name in ("menu.txt", "gone/\u00e4.png"):
        (dest / name).write_bytes(b"old")
    args = write_project(tmp_path, server, sync_task(tmp_path, files))
    for status in ("changed", "ok"):
        with RunningCommand(tmp_path, args, events=True) as command:
            assert command.wait_for("task_finished")["status"] == status
            assert command.finish() == 0
    written = {path for path in dest.rglob("*") if path.is_file()}
    assert {path.relative_to(dest).as_posix(): path.read_bytes() for path in written} == files


def test_cancelled_signage_sync_keeps_the_folder(server, tmp_path):
    dest = server.folder / "C/ProgramData/it's here"
    dest.mkdir(parents=True)
    (dest / "film").write_bytes(b"old")
    args = write_project(tmp_path, server, sync_task(tmp_path, {"film": os.urandom(30_000_000)}))
    with RunningCommand(tmp_path, args, events=True) as command:
        wait_until(lambda: any(dest.glob(".signage_sync.staging/0.*")))
        command.send(signal.SIGINT)
        assert command.finish() == 130
    assert (dest / "film").read_bytes() == b"old"
    assert not any(path.is_file() for path in dest.glob(".signage_sync.staging/*"))


@pytest.mark.parametrize("mode", ["polite", "stubborn"])
def test_cancelled_slow_probe_leaves_no_process(server, tmp_path, mode):
    task = {"name": "P", "module": "slow_probe", "params": {"mode": mode, "seconds": 600}}
    with RunningCommand(tmp_path, write_project(tmp_path, server, task), events=True) as command:
        wait_until(lambda: count_sleeping(server.machine.processes()))
        command.send(signal.SIGINT)
        assert command.finish() == 130
        assert not count_sleeping(server.machine.processes())
        cancelled = command.wait_for("target_op_cancelled")
        # A PowerShell that is still starting can miss the Ctrl-C, and is then killed.
        assert cancelled["how"] in ("SIGINT", "SIGKILL")
        assert not cancelled.get("survivors")


def test_cancelled_script_leaves_no_process(server, tmp_path):
    seconds = unique_duration()
    params = {"script": sh(f"sleep {seconds}")}
    args = write_project(tmp_path, server, {"name": "P", "module": "powershell", "params": params})
    with RunningCommand(tmp_path, args, events=True) as command:
        wait_until(lambda: bool(sleepers(seconds)))
        command.send(signal.SIGINT)
        wait_until(lambda: not sleepers(seconds))
        assert command.finish() == 130
        assert command.wait_for("task_finished")["status"] == "cancelled"


def test_copy_and_file_errors(server, tmp_path):
    drive, folder = server.machine.drive, server.folder / "C/ProgramData"
    folder.mkdir(parents=True, exist_ok=True)
    (tmp_path / "media").mkdir()
    (tmp_path / "media/film").write_text("new")
    reads = [f"{drive}/ProgramData{name}" for name in ("/it's \u2019gone", "/no/folder", "")]
    names = f"' '.join(kind(handle.get_file, p) for p in {reads})"
    kinds = probe(f"CheckResult(False, {names}, changes=[Change({reads[0]!r}, None, 'text')])")
    copies = [copying(f"{drive}/ProgramData/{name}", repr(name)) for name in ("media", "site.yml")]
    write(tmp_path, kinds, *copies)
    write_project(tmp_path, server, kinds, *copies)
    for status in ("changed", "ok"):
        first, *rest = events(run(tmp_path), "task_finished")
        assert first["message"] == "NotFound NotFound HandleError"
        assert first["changes"][0]["after"] == "text"
        assert [event["status"] for event in rest] == [status] * 2, rest
    assert (folder / "media/film").read_text() == "new"


def test_cancelled_marker_file_is_complete_or_absent(server, tmp_path):
    params = {"path": f"{server.machine.drive}/marker", "content": "x" * 900_000}
    args = write_project(tmp_path, server, {"name": "M", "module": "marker_file", "params": params})
    with RunningCommand(tmp_path, args, events=True) as command:
        command.wait_for("task_output")
        command.send(signal.SIGINT)
        assert command.finish() in (0, 130)  # it may have been done by then
    files = [path for path in (server.folder / "C").rglob("*") if path.is_file()]
    left = [path for path in files if path.parent.name != "notes"]  # the tracking files
    assert [(path.name, path.stat().st_size) for path in left] in ([], [("marker", 900_000)])
