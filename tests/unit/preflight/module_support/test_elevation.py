"""The tasks that need an elevated process on Windows."""

import pytest

from preflight.modules import BUILTINS


@pytest.mark.parametrize(
    ("module", "args", "expected"),
    [
        ("service", {"name": "Spooler"}, True),
        ("shell", {"cmd": "hostname"}, False),
        ("powershell", {"script": "#requires -RunAsAdministrator\nexit"}, True),
        ("powershell", {"file": "setup.ps1"}, False),
        ("environment", {}, True),
        ("environment", {"scope": "user"}, False),
        ("registry", {"path": r"HKLM:\Software\Exhibit"}, True),
        ("registry", {"path": r"Registry::hkey_current_user\Software\Exhibit"}, False),
        ("registry", {"path": r"HKCU\Software\Exhibit", "user": "kiosk"}, True),
        ("registry", {"path": r"HKCU:\Software\Policies\Microsoft"}, True),
        ("reboot", {}, True),
        ("scheduled_task", {}, True),
        ("scheduled_task", {"trigger": "daily"}, False),
        ("scheduled_task", {"trigger": "daily", "run_level": "highest"}, True),
        ("winget_package", {"packages": [{"scope": "user"}]}, False),
        ("winget_package", {"packages": [{"scope": "user"}, {}]}, True),
        ("remove_appx_packages", {"packages": [{"scope": "current_user"}]}, False),
        ("file", {"dest": "c:/program files/player/a.ini"}, True),
        ("file", {"dest": r"C:\Windows\Temp\a"}, False),
        ("file_line", {"path": r"C:\Windows\System32\drivers\etc\hosts"}, True),
        ("directory", {"path": r"C:\WindowsExhibit"}, False),
    ],
)
def test_depends_on_the_params(module, args, expected, monkeypatch):
    monkeypatch.setenv("SYSTEMROOT", r"C:\Windows")
    monkeypatch.setenv("PROGRAMFILES", r"C:\Program Files")
    rule = BUILTINS[module].elevation
    assert (rule is not None and rule.applies(args)) is expected
