"""The expensive tests of ``../test_real_windows.py``."""

import getpass
import json
import re
from pathlib import Path

import pytest
import yaml

from preflight.project.actions import find_action
from tests.e2e.windows.test_real_windows import (
    PLANNED_STEPS,
    SIMULATED_STEPS,
    WINE_STEPS,
    results_in,
)
from tests.real_windows import app_cycle, restart, steps
from tests.real_windows.report import run_steps
from tests.real_windows.trial import ADMINISTRATOR, HERE, StepFailed, Trial
from tests.support.windows.trials import PASSWORD, PlanningTrial, simulated_trial
from tests.support.wine import ROOT, TIMEOUT_S, windows_path, wine_prefix
from tests.support.wine import wine as wine

# Wine has no WinRM server and one account, so "shop" is the local machine, and becomes itself.
IN_WINE = """
import ctypes, json, sys
from pathlib import Path
from tests.real_windows import __main__ as script
from tests.real_windows import desktop, report, steps
from tests.real_windows.trial import Trial

def run_trial(logs, _steps, restart):
    logs.mkdir(parents=True)
    trial = Trial(Path("C:/project"), logs, winrm={"transport": "local"})
    scheduler = {"tasks": {}, "log": [], "rights": "SeBatchLogonRight = backup", "result": 0x41301}
    scheduler["password"] = trial.passwords["kiosk-password"]
    Path("C:/scheduler.json").write_text(json.dumps(scheduler))
    def become(trial):
        steps.become(trial, sys.argv[1])
    chosen = [become if name == "become" else getattr(steps, name) for name in sys.argv[2:]]
    assert trial.desktop.exists()
    # Wine cannot start a program as another account. These are the sizes on 64-bit Windows.
    assert [*map(ctypes.sizeof, (desktop.StartupInfo, desktop.ProcessInformation))] == [104, 24]
    return 0 if report.run_steps(trial, chosen) else 1

script.run_trial = run_trial
assert script.main([]) == 3 and not Path("windows-logs").exists()
sys.exit(script.main(["--confirm", script.socket.gethostname()]))
"""


@pytest.mark.timeout(1200)
def test_steps_on_the_simulated_pc(monkeypatch, tmp_path, capsys):
    monkeypatch.setattr(restart, "SHUTDOWN_S", 0)
    with simulated_trial(monkeypatch, tmp_path) as (trial, machine):
        old_project = tmp_path / "old-project"
        old_project.mkdir()

        def forget_the_project(trial):
            """The real test has a new project after the restart, and deletes the old one."""
            assert (trial.logs / restart.OLD_PROJECT).read_text() == str(trial.project)
            (trial.logs / restart.OLD_PROJECT).write_text(str(old_project))
            machine["startup_tasks"] = {"preflight-ci-resume": True}

        after = SIMULATED_STEPS.index(steps.RESTART) + 1
        run_steps(trial, [*SIMULATED_STEPS[:after], forget_the_project, *SIMULATED_STEPS[after:]])
        command = trial.fixture("print-launcher-command", app="Browser")

    report, results = capsys.readouterr().out, results_in(trial.logs)
    # The simulated PC restarts without its controller, and its Defender does not scan.
    expected = dict.fromkeys(results, "ok")
    expected |= {"restart_with_reboot_module": "FAILED", "list_detections": "NOT RUN"}
    assert results == expected, report
    assert "reported a restart, but this process has survived it" in report
    assert (machine["boot"]["minute"], machine["startup_tasks"]) == (5, {})
    assert not old_project.exists()

    assert command.endswith(r'"C:\Program Files\Preflight Apps\preflight-app.ps1" run Browser')
    assert machine["users"]["kiosk"] == {"password": PASSWORD, "member": ["S-1-5-32-545"]}  # Users
    assert machine["users"][ADMINISTRATOR]["disabled"]
    assert set(machine["users"]) == {"kiosk", ADMINISTRATOR}
    assert machine["lsa"] == {"DefaultPassword": PASSWORD}
    assert machine["services"]["wuauserv"]["startup"] == "Disabled"
    assert len(machine["share_logins"]["attempts"]) >= 2
    assert not machine.path("C:/Share").is_symlink()
    assert not [log for log in trial.logs.iterdir() if PASSWORD.encode() in log.read_bytes()]

    monkeypatch.setattr(trial, "apply", lambda *_: trial.logs / "actions.ndjson")
    with pytest.raises(StepFailed, match=r"the second apply changed .*\bshell/"):
        steps.apply_actions_again(trial)


def test_failed_actions_fail_their_step_although_the_playbook_goes_on(monkeypatch, tmp_path):
    trial = Trial(tmp_path / "project", tmp_path)
    tasks = [
        {"name": name, "assert": {"that": False, "fail_msg": f"no {name}"}, "ignore_errors": True}
        for name in "ab"
    ]
    (trial.project / "actions.yml").write_text(json.dumps({"targets": "local", "tasks": tasks}))
    with pytest.raises(StepFailed, match=r"a: .*no a\nb: .*no b"):
        steps.apply_actions(trial)
    actions = yaml.safe_load((HERE / "actions.yml").read_text())["tasks"]
    assert all(action["ignore_errors"] for action in actions)


@pytest.mark.timeout(300)
def test_steps_that_need_a_desktop_are_validated_and_planned(tmp_path, capsys):
    trial = PlanningTrial(tmp_path / "project", tmp_path)
    for step in PLANNED_STEPS:
        trial.commands.clear()
        assert run_steps(trial, [step]), capsys.readouterr().out
        assert trial.commands, step
    # The other expected texts come from the apps themselves.
    launcher = find_action("preflight/windows-launcher", HERE).with_name("preflight-app.ps1")
    source = launcher.read_text() + Path(app_cycle.__file__).read_text().split("class App")[0]
    texts = {re.sub(r"^Error: | \d$", "", text) for text in trial.expected_failures}
    assert texts
    assert not [text for text in texts if text not in source]


@pytest.mark.timeout(2 * TIMEOUT_S)
def test_confirmation_become_and_bundle_in_wine(wine):
    env = {"PSModulePath": windows_path(ROOT / "tests/support/windows/wine_modules")}
    names = [step.__name__ for step in WINE_STEPS if step is not steps.next_task_sees_the_new_path]
    result = wine.python("-c", IN_WINE, getpass.getuser(), *names, env=env)
    assert result.returncode == 0, result.stdout + result.stderr
    assert "register" in json.loads((wine.drive_c / "scheduler.json").read_text())["log"]
    (logs,) = (wine.drive_c / "windows-logs").iterdir()
    assert {"become.log", "become.ndjson", "bundle.log"} <= {log.name for log in logs.iterdir()}
    assert list(logs.glob("bundle/runs/*/events.ndjson"))


@pytest.mark.timeout(2 * TIMEOUT_S)
def test_new_path_in_wine(tmp_path):
    with wine_prefix(tmp_path / "prefix") as wine:
        step = steps.next_task_sees_the_new_path.__name__
        result = wine.python("-c", IN_WINE, getpass.getuser(), step)
    assert result.returncode == 0, result.stdout + result.stderr
