"""The built-in actions that set up a Windows PC and its desktop."""

from importlib.resources import files
from pathlib import Path

import pytest
import yaml

from preflight.project.actions import find_action
from preflight.templating.scope import Scope
from preflight.templating.template import evaluate_condition, render
from tests.support.windows.machine import literal
from tests.support.windows.scripts import script
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")

ACTIONS = files("preflight.builtin_actions")


def tasks_of(action):
    tasks = yaml.safe_load(find_action(f"preflight/{action}", Path()).read_text())["tasks"]
    return {task["name"]: task for task in tasks}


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


@pytest.mark.parametrize(("disable", "skips"), [(True, ["yes"]), (False, ["no"]), (None, [])])
async def test_one_step_at_most_switches_startup_repair(disable, skips):
    scope = Scope(vars={"disable_startup_repair": disable})
    steps = [task for name, task in tasks_of("windows-machine").items() if "Repair" in name]
    chosen = [step["powershell"] for step in steps if evaluate_condition(step["when"], scope)]
    assert [render(step, scope)["env"]["SKIP_REPAIR"] for step in chosen] == skips
