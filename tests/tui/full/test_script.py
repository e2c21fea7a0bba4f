"""The expensive tests of ``../test_script.py``."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

from preflight.events import RunStarted, TargetStarted, encode
from preflight.request import Request
from tests.support.wsman.server import PASSWORD, USER, wsman
from tests.tui.harness import Opener
from tests.tui.test_script import create_run


async def test_windows_target_runs_the_script_in_powershell(
    console: Opener, tmp_path: Path
) -> None:
    (tmp_path / "site.yml").write_text("tasks: []\n")
    options = create_run(tmp_path, Request(playbook=tmp_path / "site.yml"))
    run = RunStarted(
        mode="apply", playbook="site", path="site.yml", targets=["till", "desk"], version="1"
    )
    till = TargetStarted(target="till", transport="winrm", address="127.0.0.1", tasks=[])
    desk = TargetStarted(target="desk", transport="local", address="", tasks=[])
    lines = [encode(event).rstrip(b"\n") for event in (run, till, desk)]
    async with console(lines, options=options) as ui:
        await ui.press("a", "exclamation_mark", *"exit 3", "enter")
        await ui.sees("PowerShell on till", "sh on desk", "Run it on all 2")
        await ui.press("escape", "escape", "space", "exclamation_mark")
        await ui.press(*"Write-Output 'it''s {{ x }}'", "enter")
        await ui.sees("PowerShell on till")
        await ui.press("r")
        await ui.until(lambda: ui.app.next_command)
    with wsman(tmp_path / "machine") as server:
        host = {"name": "till", "transport": "winrm", "address": "127.0.0.1", "port": server.port}
        inventory = {"hosts": [{**host, "username": USER, "password": PASSWORD}]}
        (tmp_path / "preflight.yml").write_text(json.dumps({"inventory": inventory}))
        line = [
            sys.executable,
            "-m",
            "preflight_tui",
            "--no-ui",
            *(ui.app.next_command or []),
            "-v",
        ]
        result = subprocess.run(line, capture_output=True, text=True, check=False, cwd=tmp_path)
    assert result.returncode == 0, result.stderr
    assert "it's {{ x }}\n" in result.stdout
