"""What each form of command needs from a machine, and what it leaves there."""

from __future__ import annotations

import asyncio
from pathlib import Path

import pytest

from tests.support.modules import Workbench, workbench
from tests.support.processes import (
    start_daemon,
    unique_duration,
)
from tests.support.sshd import sudo_skip_reason
from tests.support.waiting import default_timeout

pytestmark = pytest.mark.skipif(bool(sudo_skip_reason()), reason=sudo_skip_reason() or "-")


async def run_as(form: str, bench: Workbench, script: str, **params: object) -> None:
    if form.startswith("plugin"):
        await bench.ctx.exec(script, stdin=b"input" * (form == "plugin-input"), stream=True)
        return
    if form.endswith("creates"):
        params["creates"] = str(bench.folder / "never")
    if form == "cmd":
        await bench.apply("shell", cmd="sh", args=["-c", script], **params)
    else:
        line = "#!/bin/bash\n" if form.startswith("shebang") else ""
        await bench.apply("shell", script=line + script, **params)


def stubborn(seconds: str, *, has_daemon: bool = True, has_mark: bool = False) -> str:
    """Return a script that ends only with SIGKILL."""
    daemon = start_daemon(f"sleep {seconds}") if has_daemon else ":"
    env = "" if has_mark else "env -i"
    return f"""trap '' TERM HUP; ({daemon})
        exec {env} /bin/sh -c 'echo "ready $0"; exec sleep {seconds}' "$0" """


def script_folder(bench: Workbench, form: str) -> Path | None:
    if not form.startswith("shebang"):
        return None
    file = Path(bench.lines[0][1].removeprefix("ready "))
    assert file.is_file()
    return file.parent


async def test_local_cancel_removes_the_file_of_a_killed_script(folder) -> None:
    """No process is left to search for."""
    async with default_timeout(), workbench(folder) as bench:
        script = stubborn(unique_duration(), has_daemon=False)
        running = asyncio.create_task(run_as("shebang", bench, script))
        await bench.wait_for_line("ready")
        stored = script_folder(bench, "shebang")
        running.cancel()
        with pytest.raises(asyncio.CancelledError):
            await running
        assert stored is not None
        assert not stored.exists()
