"""The expensive tests of ``../test_system_settings.py``."""

import pytest

from tests.powershell.test_system_settings import pytestmark as pytestmark


@pytest.mark.parametrize(
    ("module", "params", "hive"),
    [
        ("hostname", {"name": "foyer"}, "SYSTEM"),
        ("timezone", {"name": "Tokyo Standard Time"}, "SYSTEM"),
        ("firewall_rule", {"name": "Web", "ports": 80}, "SYSTEM"),
        ("service", {"name": "player", "execute": r"C:\player.exe"}, "SYSTEM"),
        ("group", {"name": "media"}, "SAM"),
        ("user", {"name": "guide"}, "SAM"),
        ("registry", {"path": r"HKLM:\SOFTWARE\A", "values": {"B": 1}}, r"SOFTWARE\A"),
        (
            "environment",
            {"name": "A", "value": "1"},
            r"SYSTEM\CurrentControlSet\Control\Session Manager\Environment",
        ),
        ("automatic_logon", {"username": "kiosk"}, "SOFTWARE"),
        ("power_plan", {"name": "Show"}, "SYSTEM"),
        ("scheduled_task", {"name": "A", "execute": "a.exe"}, "SOFTWARE"),
    ],
)
async def test_change_is_flushed(bench, machine, module, params, hive):
    with machine.edit("registry") as registry:
        registry[r"HKEY_LOCAL_MACHINE\SAM"] = registry[r"HKEY_LOCAL_MACHINE\SOFTWARE"] = {}
    await bench.apply(module, **params)
    hives = [hive, "SOFTWARE"] if module == "user" else [hive]  # the list of profiles
    assert machine["flushed_keys"] == {rf"HKEY_LOCAL_MACHINE\{name}": True for name in hives}


@pytest.mark.parametrize(
    ("path", "flushed"),
    [
        (r"HKEY_LOCAL_MACHINE\SOFTWARE\A", [r"HKEY_LOCAL_MACHINE\SOFTWARE"]),
        (r"HKEY_CURRENT_USER\Exhibit", ["HKEY_CURRENT_USER"]),
        (r"HKEY_CLASSES_ROOT\.film", ["HKEY_CLASSES_ROOT", r"HKEY_LOCAL_MACHINE\SOFTWARE"]),
    ],
)
async def test_removed_key_is_flushed_through_its_parent(bench, machine, path, flushed):
    machine["registry"] |= {path: {}, r"HKEY_LOCAL_MACHINE\SOFTWARE": {}}
    await bench.apply("registry", path=path, ensure="absent")
    assert sorted(machine["flushed_keys"]) == flushed
