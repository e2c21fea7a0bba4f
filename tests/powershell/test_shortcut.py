"""The ``shortcut`` module on Windows."""

import json

from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")


async def test_non_ascii_target_and_icon_index(bench, machine):
    path = machine.path(r"C:\a.lnk")
    await bench.converge(
        "shortcut", destination=str(path), target=r"C:\展示.exe", icon=r"C:\a.ico,-3"
    )
    link = json.loads(path.read_bytes())
    assert (link["TargetPath"], link["IconLocation"]) == (r"C:\展示.exe", r"C:\a.ico,-3")
