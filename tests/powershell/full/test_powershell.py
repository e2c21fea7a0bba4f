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


@pytest.mark.parametrize(
    ("value", "needs_change", "message"),
    [
        ("$true", True, "would run the script"),
        ("$false", False, "check_script finds nothing to do"),
        ("@{ needs_change = $true; message = 'old' }", True, "old"),
    ],
)
async def test_last_output_of_check_script_is_its_result(bench, value, needs_change, message):
    result = await bench.check("powershell", script="a", check_script=f"'note'\n{value}")
    assert (result.needs_change, result.message) == (needs_change, message)
    assert bench.output == [("out", "note")]


async def test_script_of_a_builtin_action_continues_after_an_error(bench):
    bench.change_context(builtin_inputs=())
    await bench.apply("powershell", script="Get-Item /no/such\n'after'")
    assert ("out", "after") in bench.output


async def test_script_ends_at_a_failed_cmdlet(bench):
    text = "using namespace System.IO\nparam($Other, $Name)\n$Name\nGet-Item /no/such\n'after'"
    with pytest.raises(ModuleError, match="code 1"):
        await bench.apply("powershell", script=text, args=["-Name", "a b"])
    assert [line for stream, line in bench.output if stream == "out"] == ["a b"]


async def test_handled_errors_and_a_programs_stderr_do_not_fail_the_task(bench):
    text = "Get-Item /no/such -EA SilentlyContinue; sh -c 'echo remote: 5% >&2'"
    text += "; $null = sh -c 'echo redirected >&2' 2>&1"
    await bench.apply("powershell", script=text)
    assert bench.output == [("err", "remote: 5%")]


@pytest.mark.parametrize(
    ("params", "error"),
    [
        ({"script": "[int]'x'\nthrow \"très`nmal\""}, r"^très mal \(.*1\); see line 2$"),
        ({"script": "1\nthrow 'bad'", "args": ["a"]}, r"^bad \(.*; see line 2$"),
        ({"script": "1", "check_script": "1\n1/0"}, r"^Attempted to .*; see line 2$"),
        ({"script": "1\nwhile [ x"}, r"^Missing .*; see line 2$"),
        ({"script": "try { throw 'handled' } catch {}; exit 3"}, r"^the script .* code 3$"),
        ({"script": "1/0; [Console]::Error.Write('later'); exit 3"}, r"^later \(.* code 3\)$"),
        ({"script": "1\n1/0\nexit 67"}, r"67\); it continued after that error in line 2$"),
    ],
    ids=["throw", "args", "check", "syntax", "handled", "superseded", "harmless"],
)
async def test_message_and_line_come_from_the_record(bench, params, error):
    run = bench.check if "check_script" in params else bench.apply
    with pytest.raises(ModuleError, match=error):
        await run("powershell", **params, stop_on_error=False)
    assert "error-record" not in str(bench.output)
