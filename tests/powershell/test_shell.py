"""The ``shell`` module on Windows."""

import pytest

from preflight.interfaces.target import ExecResult
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")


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
