"""Keep ``tests/real_windows`` working, although it needs a real PC.

Each of its steps is in one of three lists: those that run on the simulated PC, those that run in
Wine, and those that need a second account's desktop, whose commands are only validated and planned.
"""

import io
import re
import socket
from urllib.request import urlopen

import pytest
import yaml

from preflight.project.actions import builtin_actions, find_action
from tests.real_windows import __main__ as script
from tests.real_windows import app_cycle, edge, restart, steps
from tests.real_windows.report import run_steps
from tests.real_windows.trial import HERE, CannotRun, StepFailed, Trial

WINE_STEPS = [steps.become, steps.apply_bundle, steps.next_task_sees_the_new_path]
PLANNED_STEPS = [
    edge.edge_plays_sound_as_standard_account,
    edge.idle_edge_starts_afresh_without_a_crash,
    *app_cycle.STEPS,
    restart.app_has_started_at_sign_in,
    restart.capture_screen,
]
SIMULATED_STEPS = [
    steps.describe_windows,
    steps.describe_defender,
    steps.prepare_for_winrm,
    steps.doctor_over_winrm,
    steps.create_standard_account,
    steps.apply_kiosk,
    steps.apply_kiosk_again,
    steps.failed_task_leaves_no_hive_loaded,
    steps.cancel_process_tree,
    steps.copy_from_share,
    steps.fetch_over_winrm,
    steps.apply_large_file_over_winrm,
    steps.prepare_for_openssh,
    steps.doctor_over_openssh,
    steps.fetch_over_openssh,
    steps.apply_large_file_over_openssh,
    steps.apply_actions,
    steps.apply_actions_again,
    steps.apply_git_sync_twice,
    restart.restart_with_reboot_module,
    restart.pc_is_back_from_reboot_module,
    restart.kiosk_is_signed_in_and_runs_edge,
    restart.clean_up_after_restart,
    steps.disable_administrator,
    steps.list_detections,
]
COMPUTER = socket.gethostname()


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


def test_every_step_is_simulated_run_in_wine_or_planned():
    job = {*steps.STEPS, steps.RESTART, *steps.STEPS_AFTER_RESTART, *steps.FINAL_STEPS}
    assert job == {*SIMULATED_STEPS, *WINE_STEPS, *PLANNED_STEPS}


def actions_in(file):
    """Return the actions that a playbook or an action uses, also through other actions."""
    tasks = yaml.safe_load(file.read_text("utf-8"))["tasks"]
    names = {task["uses"] for task in tasks if "uses" in task}
    return names.union(*(actions_in(find_action(name, HERE)) for name in names))


def test_every_builtin_action_for_windows_is_applied():
    expected = {name for name in builtin_actions() if not name.startswith("preflight/linux-")}
    assert actions_in(HERE / "actions.yml") | actions_in(HERE / "git-sync.yml") == expected, (
        "add a task that uses the new action to tests/real_windows/actions.yml"
    )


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


def results_in(logs):
    """Return the report's outcome for each step."""
    lines = re.findall(
        r"(?m)^(ok|FAILED|NOT RUN) +([a-z ]+[a-z])", (logs / "report.txt").read_text()
    )
    return {name.replace(" ", "_"): outcome for outcome, name in lines}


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


def test_page_for_edge_serves_a_sound_and_collects_results():
    with edge.serving_page() as (url, results):
        for path, start in (("", b"<!doctype"), ("sound", b"RIFF"), ("result/playing", b"")):
            with urlopen(url + path) as response:
                assert response.read().startswith(start)
    assert results == ["playing"]
