"""The expensive tests of ``../test_antivirus.py``."""

import os

import pytest

from preflight.errors import Reason, TargetError
from preflight.interfaces.target import ExecResult
from preflight.modules.capture import capture
from preflight.scripting.antivirus import BlockedError
from preflight.targets.windows.target import WindowsTarget
from tests.e2e.windows.test_antivirus import (
    COMMAND_LINE,
    ENGLISH,
    GERMAN,
    log_detection,
    start_error,
)
from tests.e2e.windows.test_antivirus import no_log_delay as no_log_delay
from tests.support.site import Site
from tests.support.windows.machine import Machine, literal
from tests.support.windows.scripts import script
from tests.support.windows.targets import TRANSPORTS, connect, write_project

SCREENSHOT = "HackTool:PowerShell/EmpireGetScreenshot.C"
# What PowerShell throws when the scan of a script finds something.
REFUSAL = """
$refusal = [Management.Automation.Language.ParseError]::new(
    {}.Ast.Extent, 'ScriptContainedMaliciousContent', 'blockiert')
$errors = [Management.Automation.Language.ParseError[]]$refusal
throw [Management.Automation.ParseException]::new($errors)
"""


async def test_blocks_during_a_run(server):
    queries = log_detection(server.machine, COMMAND_LINE)
    async with connect(server) as target:
        assert (await target.exec(f"{literal(ENGLISH)}; exit 1")).exit_code == 1
        with pytest.raises(TargetError, match=r"^disk full"):
            await target.call(script("fail", "throw 'disk full'"), {})
        assert not queries.exists()

        with pytest.raises(BlockedError, match=f"blocked a script.*{COMMAND_LINE}"):
            await target.call(script("refused", REFUSAL), {})
        with pytest.raises(BlockedError, match="blocked a script"):
            await target.exec(f"[Console]::Error.WriteLine({literal(GERMAN)})")
        with pytest.raises(BlockedError, match="ended the script"):
            await target.exec("exit 225")
        with pytest.raises(BlockedError, match=f"ended PowerShell.*{COMMAND_LINE}") as caught:
            await target.call(script("end", "Stop-Process -Id $PID"), {})
        assert caught.value.reason is Reason.UNKNOWN_OUTCOME


def test_blocked_capture_is_unknown_and_repeated_only_on_request_or_after_a_day(server, tmp_path):
    machine, site = server.machine, Site(tmp_path)
    write_project(tmp_path, server)
    site.playbook({"debug": {"msg": "hello"}}, health=[{"screen": {}}])
    queries = log_detection(machine, SCREENSHOT)
    refusal = literal(f"[Console]::Error.WriteLine({literal(ENGLISH)})")
    machine.install_powershell(f"""
        function Save-Scanned($Name, $Text) {{
            & ${{function:Save-Script}} $Name ($Text -match 'CopyFromScreen' ? {refusal} : $Text)
        }}
        ${{alias:Save-Script}} = 'Save-Scanned'
    """)

    def attempts_after(*command):
        output = site.run(*command, code=1)
        assert SCREENSHOT in output
        assert "unhealthy" not in output
        return len(queries.read_text().splitlines())

    assert attempts_after("health", "site.yml") == 1
    assert attempts_after("watch", "site.yml") == 1
    assert attempts_after("screenshot", "-t", "kiosk") == 2
    os.utime(machine.folder / "temp/preflight-blocked-capture.txt", (0, 0))
    assert attempts_after("health", "site.yml") == 3


async def test_capture_that_is_ended_on_the_desktop_is_named(server, monkeypatch):
    real_exec = WindowsTarget.exec

    async def without_picture(target, text, **options):
        if "CopyFromScreen" in text:
            return ExecResult(exit_code=0, stdout=b"\r\n")
        return await real_exec(target, text, **options)

    monkeypatch.setattr(WindowsTarget, "exec", without_picture)
    async with connect(server) as target:
        with pytest.raises(TargetError, match="ended without an image"):
            await capture(target)
        log_detection(server.machine, SCREENSHOT)
        with pytest.raises(BlockedError, match=f"blocked the capture.*{SCREENSHOT}"):
            await capture(target)


@pytest.mark.parametrize("transport", TRANSPORTS)
@pytest.mark.parametrize("start", ["exit 1", "echo 'Zugriff verweigert' >&2; exit 5"])
async def test_ended_or_denied_start_is_named_from_the_log(tmp_path, transport, start):
    machine = Machine(tmp_path)
    machine.install("powershell.exe", start)
    log_detection(machine, COMMAND_LINE)
    error = await start_error(machine, transport)
    assert f"blocked PowerShell: Defender reports {COMMAND_LINE}" in error.message
    assert error.reason is Reason.ANTIVIRUS


@pytest.mark.parametrize("command", ["apply site.yml", "doctor kiosk", "screenshot -t kiosk"])
def test_commands_name_the_detection(server, tmp_path, command):
    site = Site(tmp_path)
    write_project(tmp_path, server, {"shell": {"script": "1"}})
    server.machine.install("powershell.exe", "exit 1")
    log_detection(server.machine, COMMAND_LINE)
    assert COMMAND_LINE in site.run(*command.split(), code=1)
