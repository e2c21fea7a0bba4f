"""The expensive tests of ``../test_powershell.py``."""

from __future__ import annotations

import pytest

from preflight.errors import ModuleError
from tests.support.labs import require_lab
from tests.support.modules import Workbench


async def test_works_with_real_pwsh(bench: Workbench, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", str(require_lab("pwsh") / "powershell"), prepend=":")
    monkeypatch.setenv("DOTNET_SYSTEM_GLOBALIZATION_INVARIANT", "1")
    marker = bench.folder / "marker"
    check = f"'looking'; @{{ needs_change = -not (Test-Path '{marker}'); message = 'm' }}"
    script = f"New-Item '{marker}' | Out-Null; \"$($args[0])|$env:A\""
    first = await bench.check("powershell", script=script, check_script=check)
    assert (first.needs_change, first.message) == (True, "m")
    done = await bench.apply("powershell", script=script, args=["it's $x"], env={"A": "é"})
    assert done.message == "it's $x|é"
    assert not (await bench.check("powershell", script=script, check_script=check)).needs_change
    with pytest.raises(ModuleError, match="exit code 3"):
        await bench.apply("powershell", script="sh -c 'exit 3'")
    with pytest.raises(ModuleError, match="exit code 255"):
        await bench.apply("powershell", script="exit 256")
