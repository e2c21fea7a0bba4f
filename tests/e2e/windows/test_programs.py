"""``Target.exec``: users' scripts, each in its own PowerShell process, over each transport."""

import pytest

from preflight.interfaces.target import Script
from preflight.targets.windows import scripts
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-agent")
one_transport = pytest.mark.parametrize("shared_agent", ["local"], indirect=True)


@one_transport
async def test_slow_link_does_not_truncate_the_output_of_an_exited_program(target):
    scenario = """
        $ChunkBytes = 1
        $result = @{ frames = 0 }
        function Send-Frame { $result.frames += 1; Start-Sleep -Milliseconds 300 }
        function Complete-Program { $result.done = $true }
        $source = New-Source ([IO.MemoryStream]::new([byte[]]::new(4))) 'out'
        $program = @{ Process = @{ HasExited = $true }; Sources = @($source) }
        while (-not $result.done) { Watch-Program $program }
        Send-PreflightResult $result
    """
    script = Script(name="drain", text=f"& {{\n{scripts.load('programs').text}{scenario}}}")
    assert (await target.call(script, {}))["frames"] == 4
