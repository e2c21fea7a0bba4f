"""The expensive tests of ``../test_powershell.py``."""

import pytest

from preflight.errors import ModuleError
from tests.powershell.test_powershell import pytestmark as pytestmark


async def test_script_file_takes_named_arguments(bench, tmp_path):
    text = 'param([string]$Name, [switch]$Loud, [switch]$Off)\n"ä $Name $Loud $Off"'
    (tmp_path / "a.ps1").write_text(text, encoding="utf-8-sig")
    await bench.apply("powershell", file="a.ps1", args=["-Name", "a b", "-Off:$false", "-Loud"])
    assert bench.output == [("out", "ä a b True False")]


async def test_continues_after_a_non_terminating_error(bench):
    text = "[Console]::Error.WriteLine('bad'); [int]'x'\n\"$env:A $PWD\""
    await bench.apply(
        "powershell", script=text, env={"A": "é"}, working_dir="/", stop_on_error=False
    )
    assert {("out", "é /"), ("err", "bad")} <= set(bench.output)


async def test_any_error_fails_check_script(bench):
    with pytest.raises(ModuleError, match="check_script"):
        await bench.check("powershell", script="a", check_script="[int]'x'\n$true")


SIGNATURE = "\r\n# SIG # Begin signature block\r\n# MIIF\r\n# SIG # End signature block\r\n"


@pytest.mark.parametrize(
    ("text", "params"),
    [
        ("'ran'; sh -c 'exit 3'" + SIGNATURE, {"stop_on_error": True}),
        ("param($A) begin { $A } end { sh -c 'exit 3' }", {"args": ["-A", "ran"]}),
    ],
)
async def test_signed_script_and_named_blocks_run_unchanged(bench, text, params):
    with pytest.raises(ModuleError, match="code 3"):
        await bench.apply("powershell", script=text, **params)
    assert bench.output == [("out", "ran")]


async def test_script_that_cannot_start_fails(bench):
    with pytest.raises(ModuleError, match="code 1"):
        await bench.apply("powershell", script="param([Parameter(Mandatory)]$A) 'ran'")


async def test_reason_is_the_message_of_the_last_classic_error_record(bench):
    text = "$global:ErrorView = 'NormalView'; Get-Item /first; Get-Item /second -EA Stop"
    with pytest.raises(ModuleError, match=r"^Get-Item : Cannot find path '/second'[^+]*exist. \("):
        await bench.apply("powershell", script=text, stop_on_error=False)
