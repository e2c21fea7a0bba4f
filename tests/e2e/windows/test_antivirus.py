"""Each reported form of an antivirus block is named. No antivirus software runs here.

The forms follow riedyw/PoshFunctions#3 (PowerShell 7), ChrisTitusTech/winutil#612 (5.1),
mondoohq/mql#9802 (an ended process) and mpgn/CrackMapExec#85 (a denied start).
"""

from shlex import quote

import pytest

from preflight.errors import PreflightError
from preflight.scripting.antivirus import BlockedError
from tests.support.windows.machine import Machine
from tests.support.windows.targets import connect, open_target
from tests.support.wsman.shells import ACCESS_DENIED

COMMAND_LINE = "Trojan:Win32/Commando.A!ml"
ENGLISH = "This script contains malicious content and has been blocked by your antivirus software."
GERMAN = "… schädliche Inhalte.\n + FullyQualifiedErrorId : ScriptContainedMaliciousContent"
QUARANTINED = "because the file contains a virus or potentially\r\nunwanted software."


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


async def test_start_that_winrm_denies_is_named(fake_server):
    fake_server.inject("Command", ACCESS_DENIED)
    log_detection(fake_server.machine, COMMAND_LINE)
    with pytest.raises(BlockedError, match=f"blocked PowerShell.*{COMMAND_LINE}"):
        async with connect(fake_server):
            pass
