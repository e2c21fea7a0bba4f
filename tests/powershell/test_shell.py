"""The ``shell`` module on Windows."""

import pytest

from preflight.errors import ModuleError
from preflight.interfaces.target import ExecResult
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")


@pytest.mark.full_for(args={"cmd": "no-such-program"})
@pytest.mark.full_for(message="working_dir")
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


@pytest.mark.parametrize("module", ["shell", "powershell"])
async def test_creates_is_relative_to_the_working_directory(bench, module, machine):
    command = {"cmd": "app"} if module == "shell" else {"script": "app"}
    args = {**command, "creates": "done.txt", "working_dir": r"C:\work"}
    assert (await bench.check(module, **args)).needs_change
    machine.write(r"C:\work\done.txt")
    assert not (await bench.check(module, **args)).needs_change


@pytest.mark.parametrize(
    ("args", "line"),
    [
        (["/c", r'type "C:\a b"'], r'/s /c "type "C:\a b""'),
        (["/d", "/C", r"C:\a b.exe", "c d"], r'/s /d /C ""C:\a b.exe" "c d""'),
        (["/c", "echo a"], '/c "echo a"'),
    ],
)
async def test_cmd_gets_its_own_quoting(bench, args, line):
    bench.target.program = lambda _: ExecResult()
    await bench.apply("shell", cmd="CMD.exe", args=args)
    assert bench.target.programs[0]["line"] == line
