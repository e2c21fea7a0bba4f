"""The built-in actions that set up a Windows PC and its desktop."""

import struct
from importlib.resources import files
from pathlib import Path

import pytest
import yaml

from preflight.errors import ModuleError, TargetError
from preflight.project.actions import find_action
from preflight.templating.scope import Scope
from preflight.templating.template import evaluate_condition, render
from tests.support.windows.machine import KIOSK_SID, literal
from tests.support.windows.scripts import script
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")

ACTIONS = files("preflight.builtin_actions")
WINDOWS_10 = {"os": {"name": "Windows 10"}}
PROFILES = r"HKEY_LOCAL_MACHINE\SOFTWARE\Microsoft\Windows NT\CurrentVersion\ProfileList"


def tasks_of(action):
    tasks = yaml.safe_load(find_action(f"preflight/{action}", Path()).read_text())["tasks"]
    return {task["name"]: task for task in tasks}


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


@pytest.mark.parametrize("hide", [False, True])
async def test_taskbar_before_the_first_sign_in_warns_only_if_it_should_hide(bench, hide):
    warnings = []
    bench.change_context(
        folder=ACTIONS / "windows-shell", on_warning=lambda warning: warnings.append(str(warning))
    )
    task = tasks_of("windows-shell")["Hide or show the taskbar"]["registry"]
    args = render(task, Scope(vars={"user": "", "taskbar_auto_hide": hide}))
    assert not (await bench.check("registry", **args)).needs_change
    assert ["apply again" in text for text in warnings] == [True] * hide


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


@pytest.mark.full_for("timezone.ps1-Set-TimeZone")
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


async def test_error_reporting_stops_before_its_policy_is_written():
    names = list(tasks_of("windows-quiet-mode"))
    assert names.index("Stop error reporting") < names.index("Set the policies of the machine")


@pytest.mark.parametrize(("build", "host"), [(17763, ""), (22631, "conhost.exe --headless ")])
async def test_launcher_has_no_window(build, host):
    task = tasks_of("windows-launcher")["Start the launcher at sign-in"]["scheduled_task"]
    scope = Scope(vars={"name": "show"}, facts={"os": {"build": build}})
    line = " ".join(render(task[name], scope).strip() for name in ("execute", "arguments"))
    expected = rf"{host}WindowsPowerShell\v1.0\powershell.exe -NoProfile "
    assert line.replace("%SystemRoot%\\System32\\", "").startswith(expected)
    assert line.endswith(r'-File "C:\Program Files\Preflight Apps\preflight-app.ps1" run show')


@pytest.mark.full_for("windows-quiet-mode-DisableAutomaticRestartSignOn")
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


@pytest.mark.parametrize("action", ["windows-shell", "windows-quiet-mode"])
async def test_cosmetic_action_tolerates_a_denial_in_each_task(action):
    strict = [
        name
        for name, task in tasks_of(action).items()
        if not (task.get("ignore_errors") or task.get("registry", {}).get("if_denied") == "warn")
    ]
    assert strict in (["Write the list of Start pins"], ["Set the sign-in after an update"])


async def test_wifi_setting_is_found(bench, tmp_path):
    settings = tmp_path / "SYSTEM/CurrentControlSet/Control/Power/PowerSettings"
    wifi = "19cbb8fa-5279-450e-9fac-8a3d5fedd0c1/12bbebe6-58d6-4636-95bb-3217ef867c1a"
    (settings / wifi).mkdir(parents=True)
    body = (
        f"$null = New-PSDrive HKLM FileSystem {literal(tmp_path)}\n"
        f"$output = & {{\n{(ACTIONS / 'windows-power/wifi.ps1').read_text()}}}\n"
        "Send-PreflightResult @{ output = $output }"
    )
    assert await bench.target.call(script("wifi", body), {}) == {"output": "present"}


async def test_windows_keys_are_blocked_and_freed(bench, machine):
    await apply_action(bench, "windows-input")
    (blocked,) = await apply_action(bench, "windows-input", disable_windows_key=True)
    table = bytes.fromhex(blocked.after.removeprefix("binary "))
    assert struct.unpack("<6I", table) == (0, 0, 3, 0xE05B0000, 0xE05C0000, 0)
    assert await apply_action(bench, "windows-input") == []
    (freed,) = await apply_action(bench, "windows-input", disable_windows_key=False)
    assert (freed.path, freed.after) == (blocked.path, None)


@pytest.mark.parametrize(("disable", "skips"), [(True, ["yes"]), (False, ["no"]), (None, [])])
async def test_one_step_at_most_switches_startup_repair(disable, skips):
    scope = Scope(vars={"disable_startup_repair": disable})
    steps = [task for name, task in tasks_of("windows-machine").items() if "Repair" in name]
    chosen = [step["powershell"] for step in steps if evaluate_condition(step["when"], scope)]
    assert [render(step, scope)["env"]["SKIP_REPAIR"] for step in chosen] == skips
