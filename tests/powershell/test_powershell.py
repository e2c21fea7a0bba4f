"""The ``powershell`` module on Windows."""

import pytest

from preflight.errors import ModuleError
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")


@pytest.mark.full_except("'gr\\xfc\\xdfe'\\nexit 4-4-gr\\xfc\\xdfe")
@pytest.mark.parametrize(
    ("text", "code", "output"),
    [
        ("'grüße'\nexit 4", 4, "grüße"),
        ("throw 'too bad'", 1, "too bad"),
        ("'a'\nwhile [ x", 1, "while"),
    ],
)
async def test_failing_script_fails_the_task(bench, text, code, output):
    with pytest.raises(ModuleError, match=f"code {code}"):
        await bench.apply("powershell", script=text)
    assert output in str(bench.output)


@pytest.mark.full_for(
    "$false-False-check_script finds nothing to do",
    "@{ needs_change = $true; message = 'old' }-True-old",
)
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


@pytest.mark.full_for("args", "check", "syntax", "throw")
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
