"""The expensive tests of ``../test_shell.py``."""

import pytest

from preflight.builtin_actions import BUILTIN_FOLDERS
from preflight.errors import ModuleError
from tests.powershell.test_shell import pytestmark as pytestmark


async def test_passes_arguments_and_environment_unchanged(bench):
    args = ["-c", 'printf "%s|" "$A" "$@"', "sh", "a b", 'say "hi"', "$x", 8]
    result = await bench.apply("shell", cmd="sh", args=args, env={"A": "é"})
    assert result.message == 'é|a b|say "hi"|$x|8|'
    assert bench.output == [("out", result.message)]
    assert bench.target.programs[0]["line"].endswith(r'"a b" "say \"hi\"" $x 8')


async def test_finds_a_relative_program_in_the_working_directory(bench, machine):
    machine.install("tool", "pwd")
    result = await bench.apply("shell", cmd="./tool", working_dir=str(machine.bin))
    assert result.message == str(machine.bin)


async def test_argument_that_looks_like_a_date_stays_text(bench):
    text = "2030-05-01T03:00:00Z"
    assert (await bench.apply("shell", cmd="echo", args=[text])).message == text


async def test_runs_a_cmdlet(bench):
    assert (await bench.apply("shell", cmd="Write-Output", args=["a b"])).message == "a b"


async def test_a_thrown_error_hides_a_credential(bench):
    with pytest.raises(ModuleError, match=r"^denied: token=\*{6} \("):
        await bench.apply("powershell", script="throw 'denied: token=hunter2'")


async def test_script_is_powershell_and_stops_at_an_error(bench):
    script = "$args[0], $env:A | Sort-Object | Select-Object -Last 1"
    assert (
        await bench.apply("shell", script=script, args=["z z"], env={"A": "a"})
    ).message == "z z"
    for script in ("Get-Item /no/such; 'on'", "sh -c 'exit 3'"):
        with pytest.raises(ModuleError, match="the script ended with exit code"):
            await bench.apply("shell", script=script)
    assert ("out", "on") not in bench.output
    with pytest.raises(ModuleError, match=r"^bad \(.*; see line 1$"):
        await bench.apply("shell", script="$global:ErrorView = 'NormalView'; throw 'bad'")


async def test_exit_code_of_a_script_on_the_path_counts(bench, machine):
    (machine.bin / "fails.ps1").write_text("exit 3")
    with pytest.raises(ModuleError, match="exit code 3"):
        await bench.apply("shell", cmd="fails.ps1")


async def test_exit_124_is_not_mistaken_for_a_missing_powershell(bench):
    with pytest.raises(ModuleError, match=r"^the script ended with exit code 124$"):
        await bench.apply("powershell", script="exit 124")


async def test_unless_that_cannot_start_is_no_answer(bench, machine):
    program = machine.bin / "not-executable"
    program.write_text("")
    with pytest.raises(ModuleError, match="unless: cannot start"):
        await bench.check("shell", cmd="true", unless=[str(program)])


async def test_an_error_names_no_line_of_a_script_that_the_user_did_not_write(bench):
    bench.change_context(folder=BUILTIN_FOLDERS[0] / "windows-app")
    with pytest.raises(ModuleError, match=r"^bad \(the script ended with exit code 1\)$"):
        await bench.apply("shell", script="throw 'bad'")


@pytest.mark.parametrize("stream", [1, 2])
async def test_a_program_in_a_script_fails_with_its_likely_cause(bench, stream):
    script = f"sh -c 'echo Access denied >&{stream}; echo See the manual >&2; exit 3'"
    with pytest.raises(ModuleError, match=r"^Access denied \(the script ended with exit code 3\)$"):
        await bench.apply("powershell", script=script)


@pytest.mark.parametrize(
    ("args", "message"),
    [
        ({"cmd": "no-such-program"}, "executable 'no-such-program' not found"),
        ({"cmd": "sh", "working_dir": "/no/such"}, "working_dir"),
        (
            {"cmd": "sh", "args": ["-c", "cat; echo too bad >&2; exit 3"]},
            r"too bad \(sh ended with exit code 3\)",
        ),
    ],
)
async def test_reports_the_cause_of_a_failure(bench, args, message):
    with pytest.raises(ModuleError, match=message):
        await bench.apply("shell", **args)
