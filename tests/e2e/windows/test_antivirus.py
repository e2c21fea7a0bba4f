"""Each reported form of an antivirus block is named. No antivirus software runs here.

The forms follow riedyw/PoshFunctions#3 (PowerShell 7), ChrisTitusTech/winutil#612 (5.1),
mondoohq/mql#9802 (an ended process) and mpgn/CrackMapExec#85 (a denied start).
"""

import os
from shlex import quote

import pytest

from preflight.errors import PreflightError, Reason, TargetError
from preflight.interfaces.target import ExecResult
from preflight.modules.capture import capture
from preflight.scripting.antivirus import BlockedError
from preflight.targets.windows.target import WindowsTarget
from tests.support.site import Site
from tests.support.windows.machine import Machine, literal
from tests.support.windows.scripts import script
from tests.support.windows.targets import TRANSPORTS, connect, open_target, write_project
from tests.support.wsman.shells import ACCESS_DENIED

SCREENSHOT = "HackTool:PowerShell/EmpireGetScreenshot.C"
COMMAND_LINE = "Trojan:Win32/Commando.A!ml"
ENGLISH = "This script contains malicious content and has been blocked by your antivirus software."
GERMAN = "… schädliche Inhalte.\n + FullyQualifiedErrorId : ScriptContainedMaliciousContent"
QUARANTINED = "because the file contains a virus or potentially\r\nunwanted software."
# What PowerShell throws when the scan of a script finds something.
REFUSAL = """
$refusal = [Management.Automation.Language.ParseError]::new(
    {}.Ast.Extent, 'ScriptContainedMaliciousContent', 'blockiert')
$errors = [Management.Automation.Language.ParseError[]]$refusal
throw [Management.Automation.ParseException]::new($errors)
"""


@pytest.fixture(autouse=True)
def no_log_delay(monkeypatch):
    monkeypatch.setattr("preflight.scripting.antivirus.LOG_DELAY_S", 0)


def log_detection(machine, name, path=r"CmdLine:_C:\Windows\powershell.exe", field="Threat Name"):
    """Install a ``wevtutil.exe`` with one event, and return the file that counts its queries."""
    data = f"<Data Name='{field}'>{name}</Data><Data Name='Path'>{path}</Data>"
    log = quote(f"<Events><Event><EventData>{data}</EventData></Event></Events>")
    queries = machine.folder / "queries"
    machine.install("wevtutil.exe", f'[ $# = 6 ] && echo "$3" >> {queries} && echo {log}')
    return queries


async def start_error(machine, transport="local"):
    with pytest.raises(PreflightError) as caught:
        async with open_target(machine, transport):
            pass
    return caught.value


@pytest.mark.tier(
    "full", "echo 'Zugriff verweigert' >&2; exit 5-winrm", "exit 1-ssh", "exit 1-winrm"
)
@pytest.mark.parametrize("transport", TRANSPORTS)
@pytest.mark.parametrize("start", ["exit 1", "echo 'Zugriff verweigert' >&2; exit 5"])
async def test_ended_or_denied_start_is_named_from_the_log(tmp_path, transport, start):
    machine = Machine(tmp_path)
    machine.install("powershell.exe", start)
    log_detection(machine, COMMAND_LINE)
    error = await start_error(machine, transport)
    assert f"blocked PowerShell: Defender reports {COMMAND_LINE}" in error.message
    assert error.reason is Reason.ANTIVIRUS


async def test_rule_that_denies_a_local_start_is_named(tmp_path):
    machine = Machine(tmp_path)
    (machine.bin / "powershell.exe").chmod(0o644)
    log_detection(machine, "5BEB7EFE", field="ID")
    assert "attack surface reduction rule 5BEB7EFE" in (await start_error(machine)).message


async def test_detection_of_something_else_is_not_blamed(tmp_path):
    machine = Machine(tmp_path)
    machine.install("powershell.exe", "exit 1")
    log_detection(machine, "Virus:DOS/EICAR_Test_File", r"file:_E:\game.exe")
    assert (await start_error(machine)).message == "PowerShell exited with code 1"


@pytest.mark.parametrize("text", [ENGLISH, GERMAN, QUARANTINED])
async def test_refused_agent_is_named_without_defender(tmp_path, text):
    machine = Machine(tmp_path)
    machine.install("powershell.exe", f"echo {quote(text)} >&2; exit 1")
    assert "antivirus software blocked a script" in (await start_error(machine)).message


@pytest.mark.tier("full")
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


@pytest.mark.parametrize("command", ["apply site.yml", "doctor kiosk", "screenshot -t kiosk"])
def test_commands_name_the_detection(server, tmp_path, command):
    site = Site(tmp_path)
    write_project(tmp_path, server, {"shell": {"script": "1"}})
    server.machine.install("powershell.exe", "exit 1")
    log_detection(server.machine, COMMAND_LINE)
    assert COMMAND_LINE in site.run(*command.split(), code=1)


@pytest.mark.tier("full")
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


@pytest.mark.tier("full")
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


async def test_start_that_winrm_denies_is_named(fake_server):
    fake_server.inject("Command", ACCESS_DENIED)
    log_detection(fake_server.machine, COMMAND_LINE)
    with pytest.raises(BlockedError, match=f"blocked PowerShell.*{COMMAND_LINE}"):
        async with connect(fake_server):
            pass
