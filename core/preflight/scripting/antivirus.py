"""Recognise that antivirus software on a Windows target has blocked or ended a script.

There are two kinds of evidence. PowerShell says so when any product refuses a script. A process
that is ended or denied its start says nothing, so only Defender's event log can tell. That log also
has the detection's name.
"""

from __future__ import annotations

import asyncio
import re
import time
from collections.abc import Awaitable, Callable
from contextlib import suppress
from html import unescape

from preflight.errors import PreflightError, Reason, TargetError

LOG_DELAY_S = 2.0
"""The time that Defender gets to write its event."""
_LOOKUP_S = 15.0
_SLACK_S = 10.0  # for the query to reach the target

# PowerShell 5.1 prints the error's ID in every language. PowerShell 7 prints only the sentence.
_REFUSAL = re.compile(
    r"ScriptContainedMaliciousContent"
    r"|blocked\s+by\s+your\s+antivirus\s+software"
    r"|file\s+contains\s+a\s+virus\s+or\s+potentially"
    r"|0x800700E1"
)
_FIELD = re.compile(r"""<Data Name=['"]([^'"]+)['"]>([^<]*)""")
_OURS = re.compile(r"powershell|pwsh|preflight-", re.IGNORECASE)

RunCommand = Callable[[str], Awaitable[bytes]]
"""Runs a command line on the target, in cmd.exe or PowerShell, and returns its output."""


class BlockedError(TargetError):
    """Antivirus software blocked or ended something. ``detection`` is its name, if known."""

    def __init__(self, event: str, detection: str, reason: Reason = Reason.ANTIVIRUS) -> None:
        name = f": Defender reports {detection}" if detection else ""
        super().__init__(f"antivirus software {event}{name} (preflight help antivirus)", reason)
        self.detection = detection


def mentions_block(error_text: str) -> bool:
    """Return whether an error of PowerShell or Windows says that antivirus software caused it."""
    return _REFUSAL.search(error_text) is not None


async def find_detection(run: RunCommand, started: float) -> str:
    """Return the name of Defender's latest detection in PowerShell since ``started``, or "".

    ``started`` is a monotonic time. The query uses an age, so the target's clock may be wrong.
    """
    with suppress(PreflightError, TimeoutError):
        async with asyncio.timeout(_LOOKUP_S):
            for delay_s in (0, LOG_DELAY_S):
                await asyncio.sleep(delay_s)
                log = await run(_query(time.monotonic() - started + _SLACK_S))
                if b"<Events" not in log:
                    break  # there is no Defender, or this account may not read its log
                if name := _detection_in(log.decode("utf-8", "replace")):
                    return name
    return ""


def _query(age_s: float) -> str:
    """Event 1116 is a detection, and 1121 a block by an attack surface reduction rule."""
    recent = f"TimeCreated[timediff(@SystemTime) <= {age_s * 1000:.0f}]"
    return (
        'wevtutil.exe qe "Microsoft-Windows-Windows Defender/Operational" '
        f'"/q:*[System[(EventID=1116 or EventID=1121) and {recent}]]" /rd:true /c:10 /e:Events'
    )


def _detection_in(log: str) -> str:
    # The output is in the console's code page, which an XML parser would reject.
    for event in log.split("</Event>"):
        fields: dict[str, str] = dict(_FIELD.findall(event))
        if _OURS.search(fields.get("Path", "") + fields.get("Process Name", "")):
            rule = f"the attack surface reduction rule {fields.get('ID', '')}"
            return unescape(fields.get("Threat Name", rule))[:200]
    return ""
