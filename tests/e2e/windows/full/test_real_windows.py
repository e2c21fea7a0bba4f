"""The expensive tests of ``../test_real_windows.py``."""

import getpass
import io
import json
import re
import socket
from pathlib import Path

import pytest
import yaml

from preflight.project.actions import find_action
from tests.e2e.windows.test_real_windows import PLANNED_STEPS, SIMULATED_STEPS, WINE_STEPS
from tests.real_windows import __main__ as script
from tests.real_windows import app_cycle, restart, steps
from tests.real_windows.report import run_steps
from tests.real_windows.trial import ADMINISTRATOR, HERE, CannotRun, StepFailed, Trial
from tests.support.windows.trials import PASSWORD, PlanningTrial, simulated_trial
from tests.support.wine import ROOT, TIMEOUT_S, windows_path, wine_prefix
from tests.support.wine import wine as wine

COMPUTER = socket.gethostname()


def results_in(logs):
    """Return the report's outcome for each step."""
    lines = re.findall(
        r"(?m)^(ok|FAILED|NOT RUN) +([a-z ]+[a-z])", (logs / "report.txt").read_text()
    )
    return {name.replace(" ", "_"): outcome for outcome, name in lines}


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


@pytest.mark.parametrize(
    ("is_administrator", "argv", "typed", "starts"),
    [
        (True, [], None, False),
        (True, [], "", False),
        (True, [], "yes\n", False),
        (True, ["--confirm", ""], None, False),
        (True, ["--confirm", f"not-{COMPUTER}"], None, False),
        (False, ["--confirm", COMPUTER], None, False),
        (True, ["--confirm", COMPUTER.upper()], None, True),
        (True, [], f"{COMPUTER}\n", True),
    ],
    ids=["pipe", "eof", "yes", "empty", "other-pc", "not-elevated", "flag", "typed"],
)
def test_starts_only_with_the_name_of_the_pc(
    monkeypatch, capsys, is_administrator, argv, typed, starts
):
    stdin, started = io.StringIO(f"{COMPUTER}\n" if typed is None else typed), []
    stdin.isatty = lambda: typed is not None
    monkeypatch.setattr("sys.stdin", stdin)
    monkeypatch.setattr(script, "is_windows_administrator", lambda: is_administrator)
    monkeypatch.setattr(script, "run_trial", lambda logs, *_, **__: started.append(logs) or 0)
    assert script.main(argv) == (0 if starts else 3)
    assert bool(started) == starts
    assert "signs in by itself" in capsys.readouterr().out


def replace_programs(monkeypatch, error):
    """Run no program, fail the kiosk's apply with ``error``, and return the names of the logs."""
    names = []

    def run(trial, name, _command, _env):
        names.append(name)
        trial.large_mb = 0
        if name == "kiosk":
            raise error(f"refused {trial.passwords['windows-login']}")
        return f"output of {name}"

    monkeypatch.setattr(Trial, "run", run)
    monkeypatch.setattr("tests.real_windows.desktop.Desktop.exists", lambda _: False)
    monkeypatch.delenv("RUNNER_ENVIRONMENT", raising=False)
    return names


@pytest.mark.parametrize("error", [StepFailed, ValueError])
def test_report_has_every_step_after_a_failure_and_no_password(monkeypatch, tmp_path, error):
    names = replace_programs(monkeypatch, error)
    assert script.run_trial(tmp_path, steps.STEPS) == 1
    report, results = (tmp_path / "report.txt").read_text(), results_in(tmp_path)
    assert set(results) == {step.__name__ for step in SIMULATED_STEPS + WINE_STEPS + PLANNED_STEPS}
    assert results["apply_kiosk"] == "FAILED"
    assert {results[step.__name__] for step in PLANNED_STEPS} == {"NOT RUN"}
    assert "output of describe-defender" in report
    assert "Aa1-" not in report
    assert "restart" not in names


def test_what_a_hosted_runner_cannot_do_neither_passes_nor_fails(monkeypatch, tmp_path):
    names = replace_programs(monkeypatch, CannotRun)
    monkeypatch.setenv("RUNNER_ENVIRONMENT", "github-hosted")
    assert script.run_trial(tmp_path, [steps.apply_kiosk], restart=True) == 0
    report = (tmp_path / "report.txt").read_text()
    assert "NOT RUN  restart with reboot module\n         A hosted runner cannot restart" in report
    assert report.endswith("Finished: 2 steps passed, 0 failed, 8 did not run.\n")
    assert "restart" not in names


def test_interrupt_disables_the_administrator_and_does_not_restart(monkeypatch, tmp_path):
    names = replace_programs(monkeypatch, KeyboardInterrupt)
    with pytest.raises(KeyboardInterrupt):
        script.run_trial(tmp_path, steps.STEPS, restart=True)
    assert names[-2:] == ["disable-administrator", "list-detections"]
    assert "restart" not in names


def test_failed_restart_leaves_no_startup_task_and_no_administrator(monkeypatch, tmp_path):
    names = replace_programs(monkeypatch, StepFailed)
    assert script.run_trial(tmp_path, [], restart=True) == 1
    assert names[:4] == [
        "add-startup-task",
        "restart",
        "remove-startup-task",
        "disable-administrator",
    ]
    assert results_in(tmp_path)["capture_screen"] == "NOT RUN"


def test_one_report_spans_the_restart(monkeypatch, tmp_path):
    names = replace_programs(monkeypatch, StepFailed)
    run_steps(Trial(tmp_path / "project", tmp_path), [steps.apply_kiosk])
    monkeypatch.setattr(steps, "STEPS_AFTER_RESTART", [restart.capture_screen])
    assert script.main(["--resume", str(tmp_path)]) == 1
    report = (tmp_path / "report.txt").read_text()
    assert report.endswith("Finished: 3 steps passed, 1 failed, 0 did not run.\n")
    assert names == ["kiosk", "screenshot", "disable-administrator", "list-detections"]
