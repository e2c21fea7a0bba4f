"""Tests for the inputs and PowerShell scripts of the built-in actions."""

import json
from pathlib import Path
from typing import Any
from zipfile import ZipFile

import pytest
import yaml

from preflight.errors import ConfigError
from preflight.project.actions import builtin_actions, find_action
from tests.support.command import preflight
from tests.support.folders import write_tree

# The inputs documented by Preflight 1.0, all of which must be accepted.
INPUTS = {
    "autologin": "username password domain",
    "debloat": "user",
    "git-sync": (
        "repo dest ref remote local_branch detach fetch prune fetch_tags reset clean clean_ignored "
        "submodules lfs depth git_path create_parent set_remote_url safe_directory http_username "
        "http_password ssh_private_key ssh_known_hosts ssh_strict_host_key_checking"
    ),
    "windows-app": "",
    "windows-launcher": "",
    "windows-browser": "url username browser package private",
    "windows-input": (
        "user disable_edge_gestures disable_touch_feedback disable_touch_gestures "
        "text_scale_percent disable_accessibility_shortcuts"
    ),
    "windows-machine": (
        "computer_name timezone enable_long_paths ps1_execution_policy disable_new_network_prompt"
    ),
    "windows-power": (
        "user plan_name plan_base activate_plan display_timeout_ac display_timeout_dc "
        "sleep_timeout_ac sleep_timeout_dc disable_screensaver"
    ),
    "windows-quiet-mode": (
        "user disable_notifications disable_news_and_interests disable_error_reporting "
        "disable_windows_setup_prompt disable_app_restore_on_boot disable_app_suggestions"
    ),
    "windows-shell": (
        "user clear_desktop_background clear_desktop_shortcuts taskbar_auto_hide theme_mode "
        "transparency_effects hide_recycle_bin show_hidden_files show_file_extensions "
        "show_empty_drives show_sync_provider_notifications aero_shake launch_to_this_pc "
        "show_item_check_boxes taskbar_allow_resize taskbar_on_all_displays taskbar_allow_multimon "
        "hide_this_pc_folders disable_network_folder_thumbnails show_store_apps_on_taskbar "
        "clear_start_pins start_pins_json"
    ),
    "windows-update-lockdown": (
        "disable_windows_update disable_windows_update_service disable_update_auto_reboot "
        "disable_store_auto_download"
    ),
}

LINUX_ACTIONS = (
    "linux-app",
    "linux-autologin",
    "linux-browser",
    "linux-desktop",
    "linux-git-sync",
    "linux-hours",
    "linux-kiosk",
    "linux-network",
    "linux-screen",
    "linux-updates",
)


def read(name: str) -> dict[str, Any]:
    return yaml.safe_load(find_action(f"preflight/{name}", Path()).read_text(encoding="utf-8"))


def test_all_builtin_actions_are_listed() -> None:
    assert builtin_actions() == sorted(f"preflight/{name}" for name in (*INPUTS, *LINUX_ACTIONS)), (
        f'add the new action to LINUX_ACTIONS, or for Windows to INPUTS with "", in {__file__}'
    )


@pytest.mark.parametrize("name", INPUTS)
def test_preflight_1_inputs_are_accepted(name: str) -> None:
    assert set(INPUTS[name].split()) <= set(read(name)["inputs"])


@pytest.mark.parametrize("name", INPUTS)
def test_check_and_apply_share_a_script_file(name: str) -> None:
    for task in read(name)["tasks"]:
        params = task.get("powershell", {"file": "action.yml", "check_file": "action.yml"})
        assert not {"script", "check_script"} & set(params)
        assert params.get("check_file") == (None if task.get("read_only") else params["file"])
        assert find_action(f"preflight/{name}", Path()).with_name(params["file"]).is_file()


def test_a_playbook_with_all_windows_actions_is_planned(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").write_text("{}\n")
    required_inputs = {
        "autologin": "{username: kiosk}",
        "windows-browser": "{url: 'http://127.0.0.1/'}",
        "windows-app": "{name: show, username: kiosk, command: show.exe}",
        "windows-launcher": "{name: other, username: kiosk}",
        "git-sync": r"{repo: 'https://x.example/a', dest: 'C:\a'}",
    }
    tasks = [
        f"  - {{name: {name}, uses: preflight/{name}, with: {required_inputs.get(name, '{}')}}}"
        for name in INPUTS
    ]
    (tmp_path / "play.yml").write_text("tasks:\n" + "\n".join(tasks) + "\n")
    validated = preflight(tmp_path, "validate", "play.yml")
    assert validated.code == 0, (
        f"{validated.err}\nGive a new input a default. "
        f"Add those that a new action requires to required_inputs in {__file__}"
    )
    planned = preflight(tmp_path, "plan", "play.yml")
    assert planned.code == 0
    assert all(f"preflight/{name} " in planned.out for name in INPUTS)


@pytest.mark.parametrize(("build", "file"), [("build", "build/show"), ("show.zip", "show.zip")])
def test_bundle_has_the_build_of_an_app(tmp_path, build, file):
    host = {"name": "pc", "address": "127.0.0.1", "platform": {"os": "linux", "arch": "amd64"}}
    inputs = {"name": "show", "username": "kiosk", "command": "show", "build": build}
    task = {"uses": "preflight/linux-app", "with": inputs}
    write_tree(tmp_path, {file: b"1"})
    (tmp_path / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": [host]}}))
    (tmp_path / "play.yml").write_text(json.dumps({"tasks": [task]}))
    outcome = preflight(tmp_path, "stage", "play.yml")
    assert outcome.code == 0, outcome.err
    with ZipFile(tmp_path / outcome.out.strip()) as bundle:
        assert any(name.endswith(file) for name in bundle.namelist())


def test_project_action_cannot_use_the_builtin_prefix(tmp_path: Path) -> None:
    mine = tmp_path / "actions" / "preflight" / "mine" / "action.yml"
    mine.parent.mkdir(parents=True)
    mine.write_text("tasks: []\n")
    with pytest.raises(ConfigError, match=r"cannot use actions/preflight/mine: .* move it to"):
        find_action("preflight/mine", tmp_path)


def test_users_guard_waits_for_its_turn_despite_our_mark(tmp_path: Path) -> None:
    log = tmp_path / "log"
    guard = {"cmd": "false", "unless": ["sh", "-c", f"echo ran >>{log}"]}
    tasks = [{"directory": {"path": str(tmp_path / "new")}}, {"shell": guard, "_check_ahead": True}]
    (tmp_path / "preflight.yml").write_text("inventory: {hosts: [{name: a, transport: local}]}")
    (tmp_path / "site.yml").write_text(json.dumps({"tasks": tasks}))
    assert preflight(tmp_path, "apply", "site.yml").code == 0
    assert log.read_text() == "ran\n"


def test_bundle_leaves_out_the_mark_of_our_guards(tmp_path: Path) -> None:
    host = "{name: a, transport: local, platform: {os: linux, arch: amd64}}"
    (tmp_path / "preflight.yml").write_text(f"inventory: {{hosts: [{host}]}}")
    (tmp_path / "site.yml").write_text("tasks: [{uses: preflight/linux-screen}]")
    outcome = preflight(tmp_path, "stage", "site.yml")
    assert outcome.code == 0, outcome.err
    with ZipFile(tmp_path / outcome.out.strip()) as bundle:
        plans = [bundle.read(name) for name in bundle.namelist() if name.endswith(".json")]
    assert any(b"Find the desktop" in plan for plan in plans)
    assert not any(b"check_ahead" in plan for plan in plans)
