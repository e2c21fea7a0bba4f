"""Static checks of every PowerShell script that is sent to Windows."""

import re
from pathlib import Path

import pytest

from tests.support.powershell_rules import problems

ROOT = Path(__file__).parents[2]
SCRIPTS = sorted([*ROOT.glob("core/**/*.ps1"), *ROOT.glob("tests/real_windows/*.ps1")])
CALLED = sorted(
    path
    for path in ROOT.glob("core/preflight/*/windows/scripts/*.ps1")
    if not path.name.startswith("run-")
)


@pytest.mark.parametrize("path", SCRIPTS, ids=lambda path: path.stem)
def test_script_is_compatible_with_powershell_5(path: Path):
    assert problems(path.read_text(encoding="utf-8")) == []


@pytest.mark.parametrize("path", CALLED, ids=lambda path: path.stem)
def test_called_script_takes_params_and_sends_one_result(path: Path):
    text = path.read_text(encoding="utf-8")
    code = [line for line in text.splitlines() if not line.startswith("#")]
    assert code[0] == "param([psobject]$Params)"
    assert text.startswith("# "), "a script starts with a comment on its purpose"
    assert not re.search(r"^\s*exit\b", text, re.MULTILINE), "exit would end the agent"
    results = text.count("\nSend-PreflightResult ")
    assert results == 1 if path.stem.endswith("-check") else results <= 1


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("if ($a) {\n  'x'\n", "line 2"),
        ("Get-Process | where { $_ }", "where is an alias"),
        ("gci -LiteralPath x", "gci is an alias"),
        ("Get-Item $path", "-LiteralPath"),
        ("Test-Path -Path $path", "-LiteralPath"),
        ("Invoke-Expression $text", "runs text"),
        ("$a = $b ?? 1", "??"),
        ("Get-Item -LiteralPath a && Get-Process", "&&"),
        ("$a = $b ? 1 : 2", "grammar"),
        ("ConvertFrom-Json -InputObject $a -AsHashtable", "-AsHashtable"),
        ("'ä'", "ASCII"),
        ("$ErrorActionPreference = 'Stop'\n& net.exe use", "stderr"),
        ("[Security.Cryptography.SHA256]::Create()", "FIPS"),
        ("$host = 'a'", "read-only"),
        ("param([string]$Host)", "read-only"),
    ],
)
def test_rules_detect_violations(text: str, message: str):
    assert message in " ".join(problems(text))
