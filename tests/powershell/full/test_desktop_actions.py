"""The expensive tests of ``../test_desktop_actions.py``."""

import struct

import pytest
import yaml

from preflight.errors import ModuleError, TargetError
from preflight.templating.scope import Scope
from preflight.templating.template import evaluate_condition, render
from tests.powershell.test_desktop_actions import ACTIONS, tasks_of
from tests.powershell.test_desktop_actions import pytestmark as pytestmark
from tests.support.windows.machine import CONTROL_KEY, KIOSK_SID
from tests.support.windows.scripts import script

WINDOWS_10 = {"os": {"name": "Windows 10"}}
PROFILES = r"HKEY_LOCAL_MACHINE\SOFTWARE\Microsoft\Windows NT\CurrentVersion\ProfileList"


async def apply_action(bench, action, **inputs):
    """Apply an action's tasks for the registry and the power plan, and return their changes."""
    declared = yaml.safe_load((ACTIONS / action / "action.yml").read_text())["inputs"]
    variables = {name: spec.get("default") for name, spec in declared.items()} | inputs
    scope, changes = Scope(vars=variables), []
    for task in tasks_of(action).values():
        for module in {"registry", "power_plan"} & task.keys():
            for item in render(task.get("for_each", [None]), scope):
                own = Scope(vars=variables, facts=WINDOWS_10, item={"item": item})
                if not evaluate_condition(task.get("when", "true"), own):
                    continue
                args = render(task[module], own)
                if found := (await bench.check(module, **args)).changes:
                    await bench.apply(module, **args)
                    changes += found
    return changes


async def test_debloat_writes_telemetry_under_its_policy_key(bench, machine):
    await apply_action(bench, "debloat")
    policy = r"HKEY_LOCAL_MACHINE\SOFTWARE\Policies\Microsoft\Windows\DataCollection"
    assert machine["registry"][policy] == {"AllowTelemetry": ["DWord", 0]}


async def test_power_action_lets_a_woken_machine_stay_awake(bench, machine):
    inputs = yaml.safe_load((ACTIONS / "windows-power/action.yml").read_text())["inputs"]
    scope = Scope(vars={name: spec.get("default") for name, spec in inputs.items()})
    tasks = tasks_of("windows-power")
    fast_startup = tasks["Turn Fast Startup off"]
    assert evaluate_condition(fast_startup["when"], scope)
    await bench.converge("registry", **fast_startup["registry"])
    power = machine["registry"][rf"{CONTROL_KEY}\Session Manager\Power"]
    assert power == {"HiberbootEnabled": ["DWord", 0]}
    await bench.converge(
        "power_plan", **render(tasks["Set up the power plan"]["power_plan"], scope)
    )
    unattended = r"238c9fa8-0aad-41ed-83f4-97be242c8f20\7bc4a2f9-d8fc-4469-b07b-33eb785aaca0"
    timeouts = [values for key, values in machine["registry"].items() if key.endswith(unattended)]
    assert timeouts == [{"ACSettingIndex": ["DWord", 0], "DCSettingIndex": ["DWord", 0]}]


async def test_switched_off_settings_are_not_written_but_taken_back(bench, machine):
    inputs = yaml.safe_load((ACTIONS / "windows-quiet-mode/action.yml").read_text())["inputs"]
    all_off = {name: False for name, spec in inputs.items() if spec.get("default") is True}
    assert await apply_action(bench, "windows-quiet-mode", **all_off) == []
    written = await apply_action(bench, "windows-quiet-mode")
    removed = await apply_action(bench, "windows-quiet-mode", **all_off)
    assert written
    assert [(change.path, change.after) for change in removed] == [
        (change.path, None) for change in written
    ]


def plan_values(machine, setting):
    (values,) = (values for key, values in machine["registry"].items() if setting in key)
    return values["ACSettingIndex"][1], values["DCSettingIndex"][1]


async def test_devices_and_the_power_button_change_only_when_asked(bench, machine):
    settings = ("48e6b7a6", "12bbebe6", "7648efa3")
    await apply_action(bench, "windows-power")
    assert not [setting for setting in settings if setting in str(machine["registry"])]
    for awake, button, expected in [
        (True, "shut_down", [(0, 0), (0, 0), (3, 3)]),
        (False, "nothing", [(1, 1), (0, 2), (0, 0)]),
    ]:
        inputs = {"keep_usb_awake": awake, "keep_network_awake": awake, "power_button": button}
        await apply_action(bench, "windows-power", wifi={"stdout": "present"}, **inputs)
        assert await apply_action(bench, "windows-power") == []
        assert [plan_values(machine, setting) for setting in settings] == expected


async def test_system_sounds_are_silenced_and_restored(bench, machine):
    event = r"HKEY_CURRENT_USER\AppEvents\Schemes\Apps\.Default\DeviceConnect\.Current"
    windows = r"HKEY_LOCAL_MACHINE\SOFTWARE\Microsoft\Windows\CurrentVersion"
    startup = {
        rf"{windows}\Authentication\LogonUI\BootAnimation": "DisableStartupSound",
        rf"{windows}\EditionOverrides": "UserSetting_DisableStartupSound",
    }
    for disable, file in [(True, ""), (False, r"%SystemRoot%\media\Windows Hardware Insert.wav")]:
        await apply_action(bench, "windows-quiet-mode", disable_system_sounds=disable)
        assert machine["registry"][event] == {"": ["ExpandString", file]}
        for key, name in startup.items():
            assert machine["registry"][key] == ({name: ["DWord", 1]} if disable else {})


def script_task(path, **env):
    text = (ACTIONS / path).read_text()
    return {"script": text, "check_script": text, "args": ["change"], "env": env}


async def test_startup_repair_is_skipped_and_restored(bench, machine):
    machine["boot_options"] = usual = {"recoveryenabled": "Yes"}
    skipping = {"recoveryenabled": "No", "bootstatuspolicy": "IgnoreAllFailures"}
    for skip, options in [("yes", skipping), ("no", usual)]:
        task = script_task("windows-machine/startup-repair.ps1", SKIP_REPAIR=skip)
        await bench.converge("powershell", **task)
        assert machine["boot_options"] == options


async def test_refused_boot_option_fails(bench, machine):
    machine["faults"] = {"denied": ["bootstatuspolicy"]}
    task = script_task("windows-machine/startup-repair.ps1", SKIP_REPAIR="yes")
    with pytest.raises(ModuleError, match="Elementdaten"):
        await bench.apply("powershell", **task)


async def test_adapters_stay_awake_and_keep_wake_on_lan(bench, machine):
    saving = ("LAN [1]|*EEE", "USB|*SelectiveSuspend")
    others = {"LAN [1]|*WakeOnMagicPacket": "1", "LAN [1]|AdvancedEEE": "1"}
    machine["adapters"] = dict.fromkeys(saving, "1") | others
    for awake, value in [("yes", "0"), ("no", "1")]:
        task = script_task("windows-power/adapters.ps1", STAY_AWAKE=awake)
        await bench.converge("powershell", **task)
        assert machine["adapters"] == dict.fromkeys(saving, value) | others


async def run_for_kiosk(bench, path, argument=""):
    """Run an action's script where the stand-ins are loaded, and return its output."""
    body = (
        f"$env:WHO = 'kiosk'; $output = & {{\n{(ACTIONS / path).read_text()}}} {argument}\n"
        "Send-PreflightResult @{ output = $output }"
    )
    return (await bench.target.call(script(path + argument, body), {}))["output"]


async def test_debloat_matches_store_names_and_tolerates_an_unremovable_app(bench, machine):
    names = ("4DF9E0F8.Netflix", "BytedancePte.Ltd.TikTok", "Museum.Complex")
    machine["apps"] = {name: {"name": name} for name in names}
    task = tasks_of("debloat")["Remove apps"]
    await bench.converge("remove_appx_packages", **task["remove_appx_packages"])
    assert list(machine["apps"]) == ["Museum.Complex"]
    assert task["ignore_errors"]


async def test_debloat_removes_onedrive_of_the_named_account(bench, machine):
    profile = machine.path("C:/Users/kiosk")
    machine["registry"] |= {
        rf"{PROFILES}\{KIOSK_SID}": {"ProfileImagePath": ["String", str(profile)]}
    }
    machine.write("C:/Users/kiosk/AppData/Local/Microsoft/OneDrive/OneDrive.exe")
    machine.write("C:/Users/kiosk/OneDrive/film.mp4")
    (profile / "AppData/Local/Microsoft/OneDrive/link").symlink_to(profile / "OneDrive")
    assert await run_for_kiosk(bench, "debloat/onedrive.ps1") is True
    await run_for_kiosk(bench, "debloat/onedrive.ps1", "remove")
    assert await run_for_kiosk(bench, "debloat/onedrive.ps1") is False
    assert (profile / "OneDrive/film.mp4").exists()


@pytest.mark.parametrize("path", ["debloat/onedrive.ps1", "windows-shell/shortcuts.ps1"])
async def test_account_without_a_profile_has_nothing_to_remove(bench, path):
    assert await run_for_kiosk(bench, path) is False


@pytest.mark.parametrize(
    ("file", "cmdlet"), [("name.ps1", "Rename-Computer"), ("timezone.ps1", "Set-TimeZone")]
)
async def test_refused_machine_setting_fails(bench, file, cmdlet):
    # Both cmdlets report a refusal as a non-terminating error.
    text = f"function {cmdlet} {{ Write-Error refused }}\n$args = @('change')\n"
    with pytest.raises(ModuleError, match="refused"):
        await bench.apply(
            "powershell",
            script=text + (ACTIONS / "windows-machine" / file).read_text(),
            stop_on_error=False,
        )


async def test_debloat_switches_off_both_calls_of_the_game_bar(bench, machine):
    (task,) = (task for task in tasks_of("debloat").values() if "GameDVR" in str(task))
    for item in task["for_each"]:
        if "Game" in item["path"]:
            scope = Scope(vars={"user": ""}, item={"item": item})
            await bench.converge("registry", **render(task["registry"], scope))
    registry, user = machine["registry"], "HKEY_CURRENT_USER"
    assert registry[rf"{user}\System\GameConfigStore"] == {"GameDVR_Enabled": ["DWord", 0]}
    capture = rf"{user}\Software\Microsoft\Windows\CurrentVersion\GameDVR"
    assert registry[capture] == {"AppCaptureEnabled": ["DWord", 0]}


@pytest.mark.parametrize(
    ("action", "value"),
    [
        ("windows-update-lockdown", "NoAutoUpdate"),
        ("windows-quiet-mode", "DisableAutomaticRestartSignOn"),
        ("windows-input", "AllowEdgeSwipe"),
        ("windows-input", "TouchGestureSetting"),
        ("windows-machine", "ExecutionPolicy"),
        ("debloat", "AllowTelemetry"),
    ],
)
async def test_denied_setting_that_matters_fails(bench, machine, action, value):
    machine["faults"] = {"denied": [value]}
    with pytest.raises(TargetError, match=rf"Windows denies .* \[{value}\].*verweigert"):
        await apply_action(bench, action)


async def test_windows_keys_are_blocked_and_freed(bench, machine):
    await apply_action(bench, "windows-input")
    (blocked,) = await apply_action(bench, "windows-input", disable_windows_key=True)
    table = bytes.fromhex(blocked.after.removeprefix("binary "))
    assert struct.unpack("<6I", table) == (0, 0, 3, 0xE05B0000, 0xE05C0000, 0)
    assert await apply_action(bench, "windows-input") == []
    (freed,) = await apply_action(bench, "windows-input", disable_windows_key=False)
    assert (freed.path, freed.after) == (blocked.path, None)
