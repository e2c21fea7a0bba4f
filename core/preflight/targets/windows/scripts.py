"""Load the agent's PowerShell source, and build the command line that starts it."""

from __future__ import annotations

import base64
from functools import cache
from importlib.resources import files

from preflight.interfaces.target import Script
from preflight.notes.storage import powershell_functions

_AGENT_PARTS = (
    *("protocol", "temporary", "process-tree", "environment", "calls", "programs"),
    *("pipes", "files", "parts", "requests", "loop"),
)
_OPTIONS = "-NoLogo -NoProfile -NonInteractive -ExecutionPolicy Bypass -OutputFormat Text"


@cache
def load(name: str) -> Script:
    """Return ``agent/<name>.ps1``."""
    resource = files("preflight.targets.windows") / "agent" / f"{name}.ps1"
    return Script(name=name, text=resource.read_text(encoding="ascii"))


def boot_arguments(pipe: str = "") -> str:
    """Return the PowerShell arguments that read the agent from stdin, or from a named pipe."""
    # Comments are dropped because cmd.exe limits a command line to 8191 characters.
    lines = [line.strip() for line in load("boot").text.splitlines()]
    code = [f"$PreflightName = '{pipe}'", *(line for line in lines if not line.startswith("#"))]
    encoded = base64.b64encode("\n".join(code).encode("utf-16-le")).decode("ascii")
    return f"{_OPTIONS} -EncodedCommand {encoded}"


@cache
def boot_command() -> str:
    """Return the command line that starts a session."""
    return f"powershell.exe {boot_arguments()}"


@cache
def agent_source() -> bytes:
    """Return the agent, which is the payload of a session's first request."""
    parts = [powershell_functions(), *(load(name).text for name in _AGENT_PARTS)]
    return "\n".join(parts).encode("ascii")
