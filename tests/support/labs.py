"""Locate the optional test labs (PowerShell, Mono, Wine, QEMU) that ``tests/labs/*.sh`` install."""

from __future__ import annotations

import os
from pathlib import Path

import pytest

LABS = Path(os.environ.get("PREFLIGHT_LABS") or Path.home() / ".cache" / "preflight-labs")

QUICK_PWSH = {
    "POWERSHELL_TELEMETRY_OPTOUT": "1",
    "POWERSHELL_UPDATECHECK": "Off",
    "DOTNET_EnableWriteXorExecute": "0",
    # Optimising code costs these short-lived processes more than it saves.
    "DOTNET_JITMinOpts": "1",
    "DOTNET_TC_CallCountingDelayMs": "FFFFFF",  # hexadecimal: nothing is recompiled for hours
    "DOTNET_TieredPGO": "0",
}
"""Environment variables that save PowerShell's CPU time without changing what scripts do."""


def require_lab(name: str) -> Path:
    """Return the directory of a lab. A missing lab skips the test, or fails it in CI."""
    if (LABS / name / ".ready").exists():
        return LABS / name
    script, _, variant = name.partition("-")
    reason = f"the {name} lab is not installed: run tests/labs/{script}.sh {variant}".rstrip()
    if os.environ.get("PREFLIGHT_REQUIRE_LABS"):
        pytest.fail(reason, pytrace=False)
    pytest.skip(reason)
