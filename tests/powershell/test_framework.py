"""What the scripts need from .NET must exist in Windows PowerShell 5.1.

That has .NET Framework 4 and a compiler for C# 5, whereas the other tests run on today's .NET.
``tests/support/windows/framework.ps1`` explains what is compared.
"""

import ast
import json
import os
import subprocess
from pathlib import Path

import pytest

from tests.support.labs import QUICK_PWSH, require_lab

pytestmark = pytest.mark.xdist_group("framework")

ROOT = Path(__file__).parents[2]
MEMBER_FAULTS = {
    "[Text.Json.JsonSerializer]": "no type Text.Json.JsonSerializer",
    "New-Object -TypeName Text.Rune": "no type Text.Rune",
    "[IO.Path]::GetRelativePath($a, $b)": "Path has no GetRelativePath with 2 arguments",
    "[IO.File]::Move($a, $b, $true)": "File has no Move with 3 arguments",
    "[Environment]::ProcessId": "Environment has no ProcessId",
    "New-Object IO.FileSystemWatcher 1, 2, 3": "FileSystemWatcher has no .ctor with 3 arguments",
    "$s = New-Object Diagnostics.ProcessStartInfo; $s.ArgumentList": (
        "ProcessStartInfo has no ArgumentList"
    ),
    "$p = [Diagnostics.Process]::Start($s); $p.Kill($true)": "Process has no Kill with 1 arguments",
    "if ($PSVersionTable.PSEdition -eq 'Desktop') { [Half] } else { [Text.Rune] }": "no type Half",
    "if ($PSVersionTable.PSEdition -eq 'Core') { [Half] } else { [Index] }": "no type Index",
    "function F([IO.Stream]$In) { $In.ReadExactly($b, 0, 1) }": (
        "Stream has no ReadExactly with 3 arguments"
    ),
}
CSHARP_FAULTS = {
    'public static string F(int a) { return $"{a}"; }': "CS1644",  # C# 6
    "public static int F() { return Environment.ProcessId; }": "CS0117",  # .NET 5
    "public static void F() { int unused; }": "CS0168",  # a warning
}


def add_type(members):
    return f"Add-Type -Name Fault -MemberDefinition '{members}'"


def shipped_scripts():
    """Return the script files, and the strings in Python files that use a static member."""
    files = [
        *ROOT.glob("core/**/*.ps1"),
        *ROOT.glob("tests/real_windows/*.ps1"),
        ROOT / "preflight_tui/command/completion_scripts/powershell",
    ]
    scripts = {str(file.relative_to(ROOT)): file.read_text("utf-8") for file in files}
    for file in (*ROOT.glob("core/**/*.py"), *ROOT.glob("plugins/preflight-plugin-*")):
        if not file.is_file() or "]::" not in (source := file.read_text("utf-8")):
            continue
        for node in ast.walk(ast.parse(source)):
            if isinstance(node, ast.Constant) and "]::" in str(node.value):
                scripts[f"{file.relative_to(ROOT)}:{node.lineno}:{node.col_offset}"] = node.value
    return scripts


@pytest.fixture(scope="module")
def analysed(tmp_path_factory):
    """The results for all scripts and faults, from one PowerShell process."""
    faults = [*MEMBER_FAULTS, *map(add_type, CSHARP_FAULTS)]
    file = tmp_path_factory.mktemp("framework") / "scripts.json"
    file.write_text(json.dumps(shipped_scripts() | {text: text for text in faults}))
    pwsh = require_lab("pwsh") / "powershell/pwsh"
    analyser = ROOT / "tests/support/windows/framework.ps1"
    result = subprocess.run(
        [pwsh, "-NoProfile", "-File", analyser, require_lab("mono"), file],
        env={**os.environ, **QUICK_PWSH, "DOTNET_SYSTEM_GLOBALIZATION_INVARIANT": "1"},
        capture_output=True,
        text=True,
        check=False,
    )
    assert result.returncode == 0, result.stderr
    return json.loads(result.stdout)


def test_scripts_use_only_members_of_net_framework(analysed):
    results = {name: analysed[name] for name in shipped_scripts()}
    problems = [f"{name} {text}" for name, result in results.items() for text in result["problems"]]
    # lib/access.ps1 and shared-folder.ps1 use this type only where the method of 5.1 is missing.
    fallbacks = [text for text in problems if "no type IO.FileSystemAclExtensions" in text]
    assert problems == fallbacks
    assert len(fallbacks) == 2
    assert sum(result["members"] for result in results.values()) > 500
