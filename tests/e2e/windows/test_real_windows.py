"""Keep ``tests/real_windows`` working, although it needs a real PC.

Each of its steps is in one of three lists: those that run on the simulated PC, those that run in
Wine, and those that need a second account's desktop, whose commands are only validated and planned.
"""

from urllib.request import urlopen

import yaml

from preflight.project.actions import builtin_actions, find_action
from tests.real_windows import app_cycle, edge, restart, steps
from tests.real_windows.trial import HERE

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


def test_page_for_edge_serves_a_sound_and_collects_results():
    with edge.serving_page() as (url, results):
        for path, start in (("", b"<!doctype"), ("sound", b"RIFF"), ("result/playing", b"")):
            with urlopen(url + path) as response:
                assert response.read().startswith(start)
    assert results == ["playing"]
