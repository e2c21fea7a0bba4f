"""The example plugins over WinRM, from the command line."""

import signal

from tests.support.command import RunningCommand
from tests.support.windows.targets import write_project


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
