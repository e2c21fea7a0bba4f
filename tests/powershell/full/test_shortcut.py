"""The expensive tests of ``../test_shortcut.py``."""

import json

import pytest

from preflight.modules.windows.support import scripted
from tests.powershell.test_shortcut import pytestmark as pytestmark
from tests.support.windows.scripts import script


async def test_creates_and_removes_a_shortcut(bench, machine):
    args = {
        "destination": "%PUBLIC%/Desktop/Exhibit [1].lnk",
        "target": r"C:\Exhibit\app.exe",
        "args": "--kiosk %PUBLIC%",
        "icon": r"C:\Exhibit\app.ico",
    }
    path = machine.path(r"C:\Users\Public\Desktop\Exhibit [1].lnk")
    assert await bench.converge("shortcut", **args) == [
        rf"{path}: None -> leads to C:\Exhibit\app.exe"
    ]
    assert json.loads(path.read_text())["Arguments"] == "--kiosk %PUBLIC%"
    other_case = {**args, "target": r"c:\exhibit\APP.exe"}
    assert not (await bench.check("shortcut", **other_case)).needs_change
    await bench.converge("shortcut", destination=args["destination"], ensure="absent")
    assert not path.exists()


@pytest.mark.parametrize(
    ("target", "differs"),
    [("C:/Windows/app.exe", False), ("app.exe", False), (r"D:\app.exe", True)],
)
async def test_target_is_compared_as_windows_stores_it(bench, machine, target, differs):
    machine.write("C:/a.lnk", json.dumps({"TargetPath": r"C:\Windows\app.exe"}).encode())
    result = await bench.check("shortcut", destination=str(machine.path("C:/a.lnk")), target=target)
    assert result.needs_change == differs


async def test_characters_outside_the_code_page_use_the_shell_object(bench, machine):
    """PowerShell 7's code page is UTF-8, so only a lone surrogate is outside it."""
    link = {"target": "", "args": "-x", "icon": r"C:\a.ico,-3", "working_dir": r"C:\w"}
    path = str(machine.path("C:/a.lnk"))
    for phase in ("apply", "check"):
        text = scripted.script(f"shortcut-{phase}").text
        body = f"$Params.target = [string][char]0xD83D; & {{\n{text}}} $Params"
        result = await bench.target.call(
            script(phase, body), {**link, "path": path, "destination": path}
        )
    assert {**result["actual"], "target": ""} == link


async def test_keeps_arguments_unless_specified(bench, machine):
    path = machine.path("C:/a.lnk")
    path.write_text(json.dumps({"TargetPath": "old.exe", "Arguments": "--kiosk"}))
    args = {"destination": str(path), "target": "new.exe"}
    assert await bench.converge("shortcut", **args) == [f"{path} (target): old.exe -> new.exe"]
    assert await bench.converge("shortcut", **args, args="") == [f"{path} (args): --kiosk -> "]
